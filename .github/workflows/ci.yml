# SPDX-License-Identifier: ISC
# This passes actionlint, but no forge has run it.
name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12 # has clang-format 14
      # The tests create namespaces and cgroups.  An init reaps their orphans.
      options: --privileged --init
    steps:
      # Without git, the checkout has no history.
      - run: apt-get update && apt-get install -y git ca-certificates
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build old releases
          persist-credentials: false
      # The checkout's directory belongs to the runner's user, not to root.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

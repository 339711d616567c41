# SPDX-License-Identifier: ISC
"""The host that runs the tests: its privileges, namespaces and processes."""

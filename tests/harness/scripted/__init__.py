# SPDX-License-Identifier: ISC
"""Targets that run in the test's process, and behave as the test says."""

# SPDX-License-Identifier: ISC
"""The sandbox, faults of the host and its clock, and the test tools."""

# SPDX-License-Identifier: ISC
"""The sandbox, and faults of the host and its clock."""

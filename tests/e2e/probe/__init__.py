# SPDX-License-Identifier: ISC
"""The probe command."""

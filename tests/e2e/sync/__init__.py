# SPDX-License-Identifier: ISC
"""Zone synchronisation."""

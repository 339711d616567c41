# SPDX-License-Identifier: ISC
"""The manuals and guides match the programs."""

# SPDX-License-Identifier: ISC
"""Interoperability with other DNS software."""

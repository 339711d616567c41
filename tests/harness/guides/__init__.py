# SPDX-License-Identifier: ISC
"""Follows the guides word for word, on hosts that are made of namespaces."""

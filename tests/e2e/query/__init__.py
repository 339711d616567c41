# SPDX-License-Identifier: ISC
"""The query and zone transfer proxies."""

# SPDX-License-Identifier: ISC
"""ddns-muxctl: compare, sync, init, export and genkey."""

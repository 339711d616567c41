# SPDX-License-Identifier: ISC
"""The commands that ddns-muxctl carries out itself."""

# SPDX-License-Identifier: ISC
"""The control socket, and the commands that the daemon carries out."""

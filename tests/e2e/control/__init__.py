# SPDX-License-Identifier: ISC
"""The control socket and graceful restart."""

# SPDX-License-Identifier: ISC
"""Start-up, supervision, reload and shutdown."""

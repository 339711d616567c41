# SPDX-License-Identifier: ISC
"""Targets: transports, response validation and health."""

# SPDX-License-Identifier: ISC
"""Metrics, alerts and the status page."""

# SPDX-License-Identifier: ISC
"""UPDATE forwarding and RCODE aggregation."""

-- SPDX-License-Identifier: ISC
-- The index for subzone-gpgsql.conf.  Run this once in the PostgreSQL
-- database of each PowerDNS server; see doc/SERVERS.md 1.4.
CREATE INDEX records_reversed_idx ON records
  (domain_id, (reverse(name) COLLATE "C"));
ANALYZE records;

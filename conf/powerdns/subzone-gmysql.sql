-- SPDX-License-Identifier: ISC
-- The index for subzone-gmysql.conf.  Run this once in the MariaDB
-- database of each PowerDNS server; see doc/SERVERS.md 1.4.
ALTER TABLE records
  ADD reversed VARCHAR(255) AS (reverse(name)) STORED INVISIBLE,
  ADD INDEX records_reversed_idx (domain_id, reversed);

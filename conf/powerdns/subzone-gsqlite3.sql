-- SPDX-License-Identifier: ISC
-- The index for subzone-gsqlite3.conf.  Run this once in the SQLite
-- database of each PowerDNS server; see doc/SERVERS.md 1.4.
CREATE INDEX records_depth_idx ON records
  (domain_id, length(name) - length(replace(name, '.', '')), name)
  WHERE instr(name, '._ddns-mux.') = 0;

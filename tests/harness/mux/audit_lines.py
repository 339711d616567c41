# SPDX-License-Identifier: ISC
"""A strict parser for the audit log, as ddns-mux(8) describes it."""
import re

FIELD = r' ([^ ="]+)=(?:"((?:[^"\\]|\\["\\])*)"|([^ ="]+))'


def entries(log_lines):
    """Returns a dict for each record, with its parts joined."""
    records = {}
    for line in log_lines:
        _, found, text = line.partition(": notice: audit")
        if not found:
            continue
        assert re.fullmatch(f"(?:{FIELD})+", text), line
        pairs = [(key, plain or re.sub(r"\\(.)", r"\1", quoted))
                 for key, quoted, plain in re.findall(FIELD, text)]
        fields = dict(pairs)
        assert len(fields) == len(pairs), line
        identity = {key: fields.pop(key) for key in ("id", "record")}
        record = records.setdefault(tuple(identity.values()), identity)
        assert fields.pop("part", "1") == record.pop("next", "1"), line
        assert ("client" in record) == (" part=" in text), line
        if fields.pop("more", None):
            record["next"] = str(int(dict(pairs).get("part", 1)) + 1)
        for key, value in fields.items():
            record[key] = record.get(key, "") + value
    return list(records.values())

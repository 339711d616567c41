"a.org."
"b.org."

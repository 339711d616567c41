"a.org."

"""Countries as the archive numbers them: 2000 plus the number in ISO 3166.

Source: recorded answers, and a public list.
"""

import re

from babel.core import get_global

_OFFSET = 2000
_CHANGED = {"DE": 276, "ET": 231, "FR": 250, "SD": 736, "YE": 887}
"""Countries that had other numbers before."""
_EXCEPTIONS = {"XK": 2900}
_ALSO = {2729: "SD", 20_340: "IM"}
"""Numbers in a public list; recorded answers use others."""
_NO_COUNTRY = re.compile("AA|EU|ZZ|Q[M-Z]|X.")
"""Codes that ISO leaves to everybody's own use."""


def _read_numbers() -> dict[str, int]:
    aliases = get_global("territory_aliases")
    numbers = {
        codes[0]: int(alias)
        for alias, codes in aliases.items()
        if alias.isdigit() and len(codes) == 1 and not _NO_COUNTRY.fullmatch(codes[0])
    }
    return {code: _OFFSET + number for code, number in (numbers | _CHANGED).items()} | _EXCEPTIONS


REGIONS = _read_numbers()
"""The archive's number of each country, by ISO code."""
COUNTRIES = {region: code for code, region in REGIONS.items()} | _ALSO
"""The ISO code of each country, by the archive's number."""

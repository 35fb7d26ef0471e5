"""Countries as the archive numbers them: 2000 plus the number in ISO 3166.

Source: recorded answers, and a public list.
"""

import re
from functools import cache

from babel.core import get_global

from ppcfetch.errors import InvalidFilter
from ppcfetch.text.folding import fold
from ppcfetch.words import _, country

_OFFSET = 2000
_CHANGED = {"DE": 276, "ET": 231, "FR": 250, "SD": 736, "YE": 887}
"""Countries that had other numbers before."""
_EXCEPTIONS = {"XK": 2900}
_ALSO = {2729: "SD", 20_340: "IM"}
"""Numbers in a public list; recorded answers use others."""
_NO_COUNTRY = re.compile("AA|EU|ZZ|Q[M-Z]|X.")
"""Codes that ISO leaves to everybody's own use."""
_OTHER_NAMES = {
    "AE": ("UAE", "Emirates"),
    "BA": ("Bosnia",),
    "CD": ("DRC", "DR Congo", "Democratic Republic of the Congo"),
    "CG": ("Republic of the Congo",),
    "CI": ("Ivory Coast",),
    "CV": ("Cabo Verde",),
    "CZ": ("Czech Republic",),
    "GB": ("UK", "Britain", "Great Britain"),
    "HK": ("Hong Kong",),
    "IE": ("Republic of Ireland",),
    "KR": ("Republic of Korea",),
    "MM": ("Myanmar", "Burma"),
    "MO": ("Macao", "Macau"),
    "NL": ("Holland",),
    "PS": ("Palestine",),
    "RU": ("Russian Federation",),
    "SA": ("KSA",),
    "SZ": ("Swaziland",),
    "TL": ("East Timor",),
    "TR": ("Turkey",),
    "US": ("United States of America",),
}
"""Common names beside those that the site shows."""
_PLACEHOLDER = re.compile(r"\W*(?:\w\s*[/\\]\s*\w|n[\W_]+a|[#<]na)\W*", re.IGNORECASE)
"""Stands for a missing value, like n/a, n.a. or s/o, but would be a code without punctuation."""
_QUOTED = 40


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


def parse_country(typed: str) -> str:
    """Return the two-letter code for a country's English name or ISO code, such as AT for AUT.

    Case, accents and punctuation do not matter. Raises: InvalidFilter, which quotes the text.
    """
    if (code := _codes_by_name().get(_name_key(typed))) and not _PLACEHOLDER.fullmatch(typed):
        return code
    problem = _("{} is not a country; use names or ISO codes, such as Germany, US or GB.")
    raise InvalidFilter(problem.format(repr(typed.strip()[:_QUOTED])))


@cache
def _codes_by_name() -> dict[str, str]:
    three_letters = {
        alias: codes[0]
        for alias, codes in get_global("territory_aliases").items()
        if re.fullmatch("[A-Z]{3}", alias) and len(codes) == 1 and codes[0] in REGIONS
    }
    names = {
        name: code
        for code in REGIONS
        for name in (code, country(code), *_OTHER_NAMES.get(code, ()))
    }
    return {_name_key(name): code for name, code in (three_letters | names).items()}


def _name_key(name: str) -> str:
    words = fold(name.replace("&", " and ")).removeprefix("the ")
    return words.replace("saint ", "st ").replace(" ", "")

"""Converts between country names, ISO codes and the ad archive's region numbers.

A region number is 2000 plus the ISO 3166 numeric code: Germany (276) is 2276. This is known from
recorded responses and a public list.
"""

import re
from functools import cache

from babel.core import get_global

from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, country
from ppcfetch.text.folding import fold_text

_OFFSET = 2000
_RENUMBERED = {"DE": 276, "ET": 231, "FR": 250, "SD": 736, "YE": 887}
"""The ISO number to use for each country that has had several."""
_EXCEPTIONS = {"XK": 2900}
_ALTERNATIVE_NUMBERS = {2729: "SD", 20_340: "IM"}
"""These numbers appear in the public list, although recorded responses use others."""
_RESERVED_PATTERN = re.compile("AA|EU|ZZ|Q[M-Z]|X.")
"""Matches ISO codes that are reserved or for private use."""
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
_PLACEHOLDER_PATTERN = re.compile(r"\W*(?:\w\s*[/\\]\s*\w|n[\W_]+a|[#<]na)\W*", re.IGNORECASE)
"""Matches "no value" markers such as n/a or s/o, which would otherwise parse as NA or SO."""
_MAX_QUOTED_LENGTH = 40


def _build_region_numbers() -> dict[str, int]:
    # Babel's aliases include the ISO numbers, such as "040": ["AT"].
    aliases = get_global("territory_aliases")
    numbers = {
        codes[0]: int(alias)
        for alias, codes in aliases.items()
        if alias.isdigit() and len(codes) == 1 and not _RESERVED_PATTERN.fullmatch(codes[0])
    }
    regions = {code: _OFFSET + number for code, number in (numbers | _RENUMBERED).items()}
    return regions | _EXCEPTIONS


REGIONS = _build_region_numbers()
"""The archive's number of each country, by ISO code."""
COUNTRIES = {region: code for code, region in REGIONS.items()} | _ALTERNATIVE_NUMBERS
"""The ISO code of each country, by the archive's number."""


def parse_country(typed: str) -> str:
    """Return the two-letter code for a country's English name or ISO code, such as AT for AUT.

    Case, accents and punctuation do not matter. Raises: InvalidFilter, which quotes the text.
    """
    code = _codes_by_name().get(_name_key(typed))
    if code and not _PLACEHOLDER_PATTERN.fullmatch(typed):
        return code
    problem = _("{} is not a country; use names or ISO codes, such as Germany, US or GB.")
    raise InvalidFilter(problem.format(repr(typed.strip()[:_MAX_QUOTED_LENGTH])))


@cache
def _codes_by_name() -> dict[str, str]:
    alpha3_codes = {
        alias: codes[0]
        for alias, codes in get_global("territory_aliases").items()
        if re.fullmatch("[A-Z]{3}", alias) and len(codes) == 1 and codes[0] in REGIONS
    }
    names = {
        name: code
        for code in REGIONS
        for name in (code, country(code), *_OTHER_NAMES.get(code, ()))
    }
    return {_name_key(name): code for name, code in (alpha3_codes | names).items()}


def _name_key(name: str) -> str:
    """Normalise a name for look-up: "St. Kitts & Nevis" equals "Saint Kitts and Nevis"."""
    normalised = fold_text(name.replace("&", " and ")).removeprefix("the ")
    return normalised.replace("saint ", "st ").replace(" ", "")

"""Placements: the countries and platforms that a search of the archive can be limited to.

A placement is an ISO code such as ``DE``, or the name of a platform such as ``youtube``.
"""

import re
from collections.abc import Collection, Mapping
from datetime import date, timedelta

from ppcfetch.archive.ad import Query
from ppcfetch.archive.details import Platform
from ppcfetch.archive.regions import REGIONS, parse_country
from ppcfetch.days import start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, country

PLATFORM_NAMES: Mapping[str, str] = {
    Platform.SEARCH: _("Google Search"),
    Platform.YOUTUBE: _("YouTube"),
    Platform.SHOPPING: _("Google Shopping"),
}
"""The platforms that we filter by. The archive accepts the others too, but may ignore them."""
PLATFORMS_BEGIN = start_of(date(2023, 9, 4))
"""A search by platform omits ads that were last shown before this time."""
PLACEMENT_RECHECK_DELAY = timedelta(days=1)
"""After this delay, a user may search again for an ad in a placement where it was not found."""
ALL_COUNTRIES = "*"
"""The wildcard for every country, in the list of placements already searched for an ad."""
COUNTRY_NAMES: Mapping[str, str] = {code: country(code) for code in sorted(REGIONS, key=country)}
"""The names of the searchable countries by ISO code, sorted by name."""
_SPACED_CODES_PATTERN = re.compile(r"\s*(?:[A-Za-z]{2}\b\s*)*")
"""Matches codes such as "de at ch", which are split at spaces, unlike "New Zealand"."""
_MAX_QUOTED_LENGTH = 40


def parse_platform(typed: str) -> Platform:
    """Parse a platform's name. Raises: InvalidFilter unless it is in `PLATFORM_NAMES`."""
    name = typed.strip().lower()
    if name not in PLATFORM_NAMES:
        problem = _("{} is not a platform to filter by; use search, youtube or shopping.")
        raise InvalidFilter(problem.format(repr(typed[:_MAX_QUOTED_LENGTH])))
    return Platform(name)


def parse_countries(typed: str) -> tuple[str, ...]:
    """Parse input such as ``Germany, us`` into unique ISO codes. Raises: InvalidFilter."""
    codes: list[str] = []
    for part in typed.split(","):
        names = part.split() if _SPACED_CODES_PATTERN.fullmatch(part) else [part]
        codes.extend(parse_country(name) for name in names)
    return tuple(dict.fromkeys(codes))


def is_platform(placement: str) -> bool:
    """Return whether a placement is a platform rather than a country."""
    return placement.islower()


def is_looked_up(placement: str, looked_up: Collection[str]) -> bool:
    """Return whether `looked_up`, the placements already searched for an ad, covers `placement`."""
    return placement in looked_up or (ALL_COUNTRIES in looked_up and not is_platform(placement))


def placement_query(domain: DomainName, placement: str) -> Query:
    """Return the search for the ads of a domain that were shown in a placement."""
    if is_platform(placement):
        return Query(domain, platform=placement)
    return Query(domain, region=placement)

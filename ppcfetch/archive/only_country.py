"""Parsing and user-facing text for PPCFETCH_ONLY_COUNTRY, which restricts a site to one country.

Throughout, `code` is that country's ISO code, or None for no restriction. The archive's filter
selects ads that were ever shown in a country, but their first and last dates remain worldwide. So
no sentence may claim that an ad runs, began or stopped in that country.
"""

from collections.abc import Iterable

from ppcfetch.archive.placements import is_platform
from ppcfetch.archive.regions import parse_country
from ppcfetch.formatting import _, country

_WITH_ARTICLE = frozenset(
    ("AE", "BQ", "BS", "CF", "DO", "GB", "GM", "IM", "IO", "KM", "MV", "NL", "PH", "PS", "TF", "US")
)


def parse_only_country(typed: str) -> str | None:
    """Parse user input into an ISO country code, or None for "all". Raises: InvalidFilter."""
    if means_all_countries(typed):
        return None
    return parse_country(typed)


def means_all_countries(typed: str) -> bool:
    """Return whether the user's input is empty or "all"."""
    return typed.strip().lower() in {"", "all", "all countries"}


def country_phrase(code: str | None) -> str:
    """Return a country's name for use in a sentence, such as "the Netherlands"."""
    if code is None:
        return _("all countries")
    name = country(code)
    if code in _WITH_ARTICLE or name.endswith("Islands"):
        return _("the {}").format(name)
    return name


def country_note(code: str | None) -> str:
    """Return the sentence that says which ads are counted."""
    if code is None:
        return _("All countries.")
    note = _("Only ads that were shown in {} at some time; their dates are worldwide.")
    return note.format(country_phrase(code))


def no_ads_note(code: str | None) -> str:
    """Return the sentence for a check that has found no ads."""
    if code is None:
        return _("The archive lists no ads.")
    return _("The archive lists no ads that were shown in {}.").format(country_phrase(code))


def placement_restriction(code: str | None, placement: str) -> str:
    """Return why the site cannot search in `placement` (a country or platform), or "" if it can."""
    if code in {None, placement} or is_platform(placement):
        return ""
    reason = _("This site reads only ads that were shown in {}, so it looks up no other country.")
    return reason.format(country_phrase(code))


def allowed_placements(code: str | None, placements: Iterable[str]) -> list[str]:
    """Return the countries and platforms that a site restricted to `code` can search in."""
    return [placement for placement in placements if not placement_restriction(code, placement)]

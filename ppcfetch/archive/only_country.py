"""What people are told about an installation that reads the ads of only one country.

The archive's filter selects the ads that were ever shown in a country, but their first and last
days remain those of all countries. So no sentence may say that an ad runs, began or stopped there.
"""

from collections.abc import Iterable

from ppcfetch.archive.placements import is_platform
from ppcfetch.archive.regions import parse_country
from ppcfetch.words import _, country

_WITH_ARTICLE = frozenset(
    ("AE", "BQ", "BS", "CF", "DO", "GB", "GM", "IM", "IO", "KM", "MV", "NL", "PH", "PS", "TF", "US")
)


def parse_only_country(typed: str) -> str | None:
    """Return the ISO code of a typed country, or None for "all". Raises: InvalidFilter."""
    return None if means_all_countries(typed) else parse_country(typed)


def means_all_countries(typed: str) -> bool:
    """Return whether a typed choice of the only country is empty or "all"."""
    return typed.strip().lower() in {"", "all", "all countries"}


def country_phrase(code: str | None) -> str:
    """Return a country as a sentence names it, such as "the Netherlands"; None is all countries."""
    if code is None:
        return _("all countries")
    name = country(code)
    return _("the {}").format(name) if code in _WITH_ARTICLE or name.endswith("Islands") else name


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


def why_no_look_up(code: str | None, placement: str) -> str:
    """Return why an installation for `code` cannot search a country or platform; else nothing."""
    if code in {None, placement} or is_platform(placement):
        return ""
    reason = _("This site reads only ads that were shown in {}, so it looks up no other country.")
    return reason.format(country_phrase(code))


def allowed_placements(code: str | None, placements: Iterable[str]) -> list[str]:
    """Return those countries and platforms that an installation for `code` can look up."""
    return [placement for placement in placements if not why_no_look_up(code, placement)]

"""Resolve search filters such as `advertiser:Acme` to stored domains, IDs and country codes."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.archive.regions import parse_country
from ppcfetch.catalogue.search.names import find_advertisers, find_domains
from ppcfetch.catalogue.search.query import FILTERS, Filter, SearchWords
from ppcfetch.catalogue.search.reference import ArchiveReference
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, InvalidFilter
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot

MAX_NAMED = 50
"""One filter expands to at most this many domains or advertisers."""

_NO_MATCH_NOTES = {
    "domain": _("“{}” matches no domain stored here."),
    "advertiser": _("“{}” matches no advertiser stored here."),
    "country": _("“{}” names no country. Use a code such as US or DE."),
}


@dataclass(frozen=True, slots=True)
class ResolvedFilters:
    """The filters of a search as stored names, IDs and codes."""

    values: Mapping[str, Sequence[str]]
    """Keyed by filter name, with ``not_`` before an exclusion: ``{"not_country": ["DE"]}``."""
    notes: Sequence[str]

    def allows(self, name: str, value: str) -> bool:
        """Return whether `value` passes the filters called `name`, such as "domain"."""
        is_wanted = value in self.values.get(name, [value])
        return is_wanted and value not in self.values.get(f"not_{name}", ())


def resolve_filters(connection: Connection, search: SearchWords) -> ResolvedFilters:
    """Resolve each filter, with a note for the user if it matches nothing or too many names."""
    values: dict[str, list[str]] = {}
    notes = []
    known_filters = [filter_ for filter_ in search.filters if filter_.name in FILTERS]
    matches_by_filter = _resolve_each(connection, known_filters)
    for filter_ in known_filters:
        matches = matches_by_filter[filter_]
        key = f"not_{filter_.name}" if filter_.excludes else filter_.name
        values.setdefault(key, []).extend(matches[:MAX_NAMED])
        if not matches:
            notes.append(_NO_MATCH_NOTES[filter_.name].format(filter_))
        elif len(matches) > MAX_NAMED:
            notes.append(
                _("“{}” matches many names; only {} were used.").format(filter_, MAX_NAMED)
            )
    if search.listed is not None:
        allowed = set(values.get("domain", search.listed))
        values["domain"] = [domain for domain in search.listed if domain in allowed]
    if search.unlisted:
        values.setdefault("not_domain", []).extend(search.unlisted)
    return ResolvedFilters(values, notes)


@once_per_snapshot
def _resolve_each(
    connection: Connection, filters: Collection[Filter]
) -> Mapping[Filter, Sequence[str]]:
    return {filter_: _resolve_filter(connection, filter_) for filter_ in filters}


def _resolve_filter(connection: Connection, filter_: Filter) -> Sequence[str]:
    if filter_.name == "country":
        return _resolve_country(filter_.value)
    if filter_.name == "advertiser":
        return _resolve_advertiser(connection, filter_.value)
    domains = _resolve_domain(connection, filter_.value)
    if filter_.excludes and not domains:
        with suppress(InvalidDomain):  # never looked up, but an advertiser's ads may name it
            return [DomainName.parse(filter_.value).name]
    return domains


def _resolve_domain(connection: Connection, name: str) -> Sequence[str]:
    """Return the domain with exactly this name, or else the domains that contain the name."""
    with suppress(InvalidDomain):
        name = DomainName.parse(name).unicode
    matches = [hit.domain for hit in find_domains(connection, name, MAX_NAMED + 1)]
    exact = [domain for domain in matches if name.lower() in {domain.name, domain.unicode}]
    return [domain.name for domain in exact or matches]


def _resolve_advertiser(connection: Connection, name: str) -> Sequence[str]:
    reference = ArchiveReference.parse(name)
    if reference and reference.advertiser_id:
        return [reference.advertiser_id]
    return [hit.advertiser_id for hit in find_advertisers(connection, name, MAX_NAMED + 1)]


def _resolve_country(name: str) -> Sequence[str]:
    try:
        return [parse_country(name)]
    except InvalidFilter:
        return []

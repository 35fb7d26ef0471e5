"""Which domains, advertisers and countries the filters of a search stand for."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.archive.regions import parse_country
from ppcfetch.catalogue.search.names import find_advertisers, find_domains
from ppcfetch.catalogue.search.query import FILTERS, ArchiveReference, SearchWords
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, InvalidFilter
from ppcfetch.words import _

MAX_NAMED = 50
"""Domains or advertisers that a filter may mean."""

_NOTHING = {
    "domain": _("“{}” matches no domain stored here."),
    "advertiser": _("“{}” matches no advertiser stored here."),
    "country": _("“{}” names no country. Use a code such as US or DE."),
}


@dataclass(frozen=True, slots=True)
class Resolved:
    """The filters of a search as stored names, IDs and codes."""

    values: Mapping[str, Sequence[str]]
    """By the name of the filter; exclusions begin with ``not_``."""
    notes: Sequence[str]

    def allows(self, name: str, value: str) -> bool:
        """Return whether a domain or an advertiser passes the filters of its kind."""
        is_wanted = value in self.values.get(name, [value])
        return is_wanted and value not in self.values.get(f"not_{name}", ())


def resolve_filters(connection: Connection, search: SearchWords) -> Resolved:
    """Look up what each filter means, with a note if that is nothing or too much."""
    values: dict[str, list[str]] = {}
    notes = []
    for one in search.filters:
        if one.name not in FILTERS:
            continue
        find = _domains if one.name == "domain" else _advertisers
        found = _countries(one.value) if one.name == "country" else find(connection, one.value)
        if one.name == "domain" and one.excludes and not found:
            with suppress(InvalidDomain):  # never looked up, but an advertiser's ads may name it
                found = [DomainName.parse(one.value).name]
        values.setdefault("not_" * one.excludes + one.name, []).extend(found[:MAX_NAMED])
        if not found:
            notes.append(_NOTHING[one.name].format(one))
        elif len(found) > MAX_NAMED:
            notes.append(_("“{}” matches many names; only {} were used.").format(one, MAX_NAMED))
    if search.listed is not None:
        named = set(values.get("domain", search.listed))
        values["domain"] = [domain for domain in search.listed if domain in named]
    if search.unlisted:
        values.setdefault("not_domain", []).extend(search.unlisted)
    return Resolved(values, notes)


def _domains(connection: Connection, named: str) -> Sequence[str]:
    """Return the domain with exactly this name, or those with a part of it."""
    with suppress(InvalidDomain):
        named = DomainName.parse(named).unicode
    found = [hit.domain for hit in find_domains(connection, named, MAX_NAMED + 1)]
    exact = [one for one in found if named.lower() in {one.name, one.unicode}]
    return [one.name for one in exact or found]


def _advertisers(connection: Connection, named: str) -> Sequence[str]:
    reference = ArchiveReference.parse(named)
    if reference and reference.advertiser_id:
        return [reference.advertiser_id]
    return [hit.advertiser_id for hit in find_advertisers(connection, named, MAX_NAMED + 1)]


def _countries(named: str) -> Sequence[str]:
    try:
        return [parse_country(named)]
    except InvalidFilter:
        return []

"""Everything that a search finds, and what is suggested while somebody types."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection, text

from ppcfetch.catalogue.search.ads import AdHits, find_ads, read_coverage, read_gaps
from ppcfetch.catalogue.search.filters import resolve_filters
from ppcfetch.catalogue.search.names import (
    AdvertiserHit,
    DomainHit,
    find_advertisers,
    find_domains,
    similar_domains,
)
from ppcfetch.catalogue.search.query import ArchiveReference, SearchWords
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.search.spelling import corrected
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import wordings
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain
from ppcfetch.words import _

NAMES = 10
"""Domains and advertisers that a search lists."""
MIN_LENGTH = 2
SUGGESTED_DOMAINS, SUGGESTED_ADVERTISERS, SUGGESTED_ADS = 4, 2, 2
FEW_MATCHES = 100
"""Ads that are looked at for a suggestion."""

_NAMES_COMPARED = 10
_HOLDS = {
    "domain": "SELECT EXISTS (SELECT FROM domains WHERE domain = :domain)",
    "advertiser": "SELECT EXISTS (SELECT FROM advertisers WHERE advertiser_id = :advertiser)",
    "ad": """
        SELECT EXISTS (
            SELECT FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative
        )
    """,
}
_ADVERTISER_OF = text("SELECT advertiser_id FROM ad_content WHERE creative_id = :creative LIMIT 1")


@dataclass(frozen=True, slots=True)
class Results:
    """What a search has found."""

    search: SearchWords
    domains: Sequence[DomainHit] = ()
    advertisers: Sequence[AdvertiserHit] = ()
    ads: AdHits = AdHits()  # noqa: RUF009 - frozen
    meant: Sequence[DomainHit] = ()
    """Domains with a similar name."""
    rephrased: str | None = None
    """The words with their spelling corrected, if nothing has them as they were typed."""
    notes: Sequence[str] = ()
    """What was not understood, and why ads may be missing."""
    coverage: tuple[int, int] | None = None
    """Of how many ads the words are known, and how many there are; None if too many to count."""


@dataclass(frozen=True, slots=True)
class Suggestions:
    """What somebody may be looking for who has typed this."""

    domains: Sequence[DomainHit] = ()
    advertisers: Sequence[AdvertiserHit] = ()
    ads: Sequence[StoredAd] = ()
    """One for each wording."""


def look_up_words(connection: Connection, search: SearchWords, count: int) -> Results:
    """Return the same for a search that has been parsed."""
    name = search.name
    domains, advertisers = _named(connection, name, NAMES, NAMES)
    ads = find_ads(connection, search, count)
    meant = () if domains or " " in name else similar_domains(connection, name, 1)
    rephrased = None
    if not (domains or advertisers or ads.count or meant or signs_in(search.typed)):
        rephrased = _rephrased(connection, search)
    resolved = resolve_filters(connection, search)
    notes = [*search.notes, *resolved.notes]
    if search.is_specific:
        notes += read_gaps(connection, search, resolved, is_cut=ads.is_cut)
    elif search.filters or search.excluded or search.signs:
        notes.append(
            _("Nothing was searched: add a word, a number, a domain:, an advertiser: or a list:.")
        )
    return Results(
        search,
        [hit for hit in domains if resolved.allows("domain", hit.domain.name)],
        [hit for hit in advertisers if resolved.allows("advertiser", hit.advertiser_id)],
        ads,
        meant,
        rephrased,
        notes,
        read_coverage(connection, resolved) if search.is_specific else None,
    )


def _rephrased(connection: Connection, search: SearchWords) -> str | None:
    """Return the search with its spelling corrected, and with all its operators."""
    meant = corrected(connection, [word for phrase in search.phrases for word in phrase])
    if meant is None:
        return None
    words = iter(meant.split())
    parts = [_quoted([next(words) for _word in phrase]) for phrase in search.phrases]
    parts += [f"-{_quoted(phrase)}" for phrase in search.excluded]
    return replace(search, typed=" ".join(parts)).written()


def _quoted(phrase: Sequence[str]) -> str:
    return phrase[0] if len(phrase) == 1 else f'"{" ".join(phrase)}"'


def suggest(connection: Connection, typed: str) -> Suggestions:
    """Return the few most likely results."""
    search = SearchWords.parse(typed)
    name = "" if search.filters else typed  # no name contains a filter
    named = _named(connection, name, SUGGESTED_DOMAINS, SUGGESTED_ADVERTISERS)
    found = find_ads(connection, search, FEW_MATCHES, most=FEW_MATCHES)
    return Suggestions(*named, [same.face for same in wordings(found.ads)[:SUGGESTED_ADS]])


def meant_instead(connection: Connection, domain: DomainName) -> DomainHit | None:
    """Return the domain with ads that was probably meant, None if this one was looked up before."""
    if connection.scalar(text(_HOLDS["domain"]), {"domain": domain.name}):
        return None
    return next(iter(similar_domains(connection, domain.unicode, 1)), None)


def is_advertiser_name(connection: Connection, typed: str, domain: DomainName) -> bool:
    """Return whether a domain that nobody has looked up is part of a name, such as Dr.Pizza."""
    if connection.scalar(text(_HOLDS["domain"]), {"domain": domain.name}):
        return False
    name = typed.strip().casefold()
    hits = find_advertisers(connection, name, _NAMES_COMPARED)
    return any(name in (hit.name or "").casefold().replace(",", " ").split() for hit in hits)


def resolve(connection: Connection, reference: ArchiveReference) -> ArchiveReference | None:
    """Return the part of a reference to the archive that has a page here, None without one.

    An ad is found without its advertiser if its preview was read.
    """
    advertiser, creative = reference.advertiser_id, reference.creative_id
    if creative and not advertiser:
        advertiser = connection.scalar(_ADVERTISER_OF, {"creative": creative})
    values = {"advertiser": advertiser, "creative": creative}
    if creative and connection.scalar(text(_HOLDS["ad"]), values):
        return ArchiveReference(advertiser, creative)
    if advertiser and connection.scalar(text(_HOLDS["advertiser"]), values):
        return ArchiveReference(advertiser)
    return ArchiveReference(domain=reference.domain) if reference.domain else None


def _named(
    connection: Connection, name: str, domains: int, advertisers: int
) -> tuple[Sequence[DomainHit], Sequence[AdvertiserHit]]:
    if len(name) < MIN_LENGTH:
        return (), ()
    try:
        part = DomainName.parse(name).unicode
    except InvalidDomain:
        part = name
    return find_domains(connection, part, domains), find_advertisers(connection, name, advertisers)

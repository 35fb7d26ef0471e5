"""Run the site's search over stored domains, advertisers and ads, and provide autocompletion.

A user types "oak tents". The results page lists the domains and advertisers with such a name
(`names`) and the ads with these words (`ads`). If it finds nothing, it asks "did you mean"
(`spelling`). The search views call this module.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.catalogue.search.ads import AdHits, find_ads, read_coverage, read_gaps
from ppcfetch.catalogue.search.filters import resolve_filters
from ppcfetch.catalogue.search.names import (
    AdvertiserHit,
    DomainHit,
    find_advertisers,
    find_domains,
    similar_domains,
)
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.reference import ArchiveReference
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.search.spelling import correct_spelling
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import wordings
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.sql import run_sql

MAX_NAME_HITS = 10
"""A search lists at most this many domains, and as many advertisers."""
MIN_LENGTH = 2
SUGGESTED_DOMAINS, SUGGESTED_ADVERTISERS, SUGGESTED_ADS = 4, 2, 2
MAX_COMPLETION_MATCHES = 100
"""Autocompletion picks its ads from at most this many matches."""

_MAX_NAMES_COMPARED = 10


@dataclass(frozen=True, slots=True)
class Results:
    """The contents of the search results page."""

    search: SearchWords
    domains: Sequence[DomainHit] = ()
    advertisers: Sequence[AdvertiserHit] = ()
    ads: AdHits = AdHits()  # noqa: RUF009 - frozen
    meant: Sequence[DomainHit] = ()
    """Similarly spelled domains to offer if no domain matches."""
    rephrased: str | None = None
    """The search with its spelling corrected, to offer if nothing matches."""
    notes: Sequence[str] = ()
    """Messages for the user on input that was not understood, and on why ads may be missing."""
    coverage: tuple[int, int] | None = None
    """(Ads whose text is searchable, all ads) within the filters; None if too many to count."""
    stored_ads: int | None = None
    """The number of all stored matches, if a search without words has found only some of them."""
    only_domain: str | None = None
    """The domain to which the search is limited, if there is just one."""


@dataclass(frozen=True, slots=True)
class Completions:
    """The completions that are offered while a user types."""

    domains: Sequence[DomainHit] = ()
    advertisers: Sequence[AdvertiserHit] = ()
    ads: Sequence[StoredAd] = ()
    """One representative ad per distinct text."""


def run_search(connection: Connection, search: SearchWords, count: int) -> Results:
    """Run a parsed search, returning matching domains, advertisers and up to `count` ads."""
    name = search.name
    domains, advertisers = _search_names(connection, name, MAX_NAME_HITS, MAX_NAME_HITS)
    ads = find_ads(connection, search, count)

    # "Did you mean": first try a similar domain, if the search could be a domain's name.
    similar: Sequence[DomainHit] = ()
    if not domains and " " not in name:
        similar = similar_domains(connection, name, 1)
    has_results = bool(domains or advertisers or ads.count or similar)
    corrected_search = None
    # A correction is built from the words alone, so it would lose signs such as % and €.
    if not has_results and not signs_in(search.typed):
        corrected_search = _correct_search(connection, search)

    filters = resolve_filters(connection, search)
    coverage = None
    notes = [*search.notes, *filters.notes]
    if search.is_specific:  # It has a word, advertiser, domain or list, so ads were searched.
        notes += read_gaps(connection, search, filters, is_cut=ads.is_cut)
        coverage = read_coverage(connection, filters)
    elif search.filters or search.excluded or search.signs:
        notes.append(
            _("Nothing was searched: add a word, a number, a domain:, an advertiser: or a list:.")
        )

    # Without words or countries, every stored ad matches. But only those with content are found.
    stored_ads = None
    has_words = search.phrases or search.excluded or search.signs
    has_countries = "country" in filters.values or "not_country" in filters.values
    if coverage and ads.count < coverage[1] and not (has_words or has_countries or ads.is_cut):
        stored_ads = coverage[1]
        note = _("This search finds {} of {}. It finds only ads that have been read.")
        notes.append(note.format(number(ads.count), count_ads(stored_ads)))
    searched_domains = filters.values.get("domain", ())

    return Results(
        search,
        domains=[hit for hit in domains if filters.allows("domain", hit.domain.name)],
        advertisers=[hit for hit in advertisers if filters.allows("advertiser", hit.advertiser_id)],
        ads=ads,
        meant=similar,
        rephrased=corrected_search,
        notes=notes,
        coverage=coverage,
        stored_ads=stored_ads,
        only_domain=searched_domains[0] if len(searched_domains) == 1 else None,
    )


def _correct_search(connection: Connection, search: SearchWords) -> str | None:
    """Return the search text with typos corrected and operators kept; None if nothing changes."""
    words = [word for phrase in search.phrases for word in phrase]
    correction = correct_spelling(connection, words)
    if correction is None:
        return None

    # The correction has one word per original word, so cut it into phrases of the same lengths.
    remaining_words = correction.split()
    parts = []
    for phrase in search.phrases:
        parts.append(_format_phrase(remaining_words[: len(phrase)]))
        remaining_words = remaining_words[len(phrase) :]
    parts += [f"-{_format_phrase(phrase)}" for phrase in search.excluded]
    return replace(search, typed=" ".join(parts)).written()


def _format_phrase(phrase: Sequence[str]) -> str:
    if len(phrase) == 1:
        return phrase[0]
    return '"' + " ".join(phrase) + '"'


def suggest(connection: Connection, typed: str) -> Completions:
    """Return the few likeliest results for a partly typed search."""
    search = SearchWords.parse(typed)
    name = "" if search.filters else typed  # no name contains a filter
    domains, advertisers = _search_names(connection, name, SUGGESTED_DOMAINS, SUGGESTED_ADVERTISERS)
    ad_hits = find_ads(
        connection, search, MAX_COMPLETION_MATCHES, max_matches=MAX_COMPLETION_MATCHES
    )
    # `wordings` groups ads with the same text, and one `representative` stands for each group.
    groups = wordings(ad_hits.ads)[:SUGGESTED_ADS]
    return Completions(domains, advertisers, [group.representative for group in groups])


def find_intended_domain(connection: Connection, domain: DomainName) -> DomainHit | None:
    """Return a similarly spelled domain with ads, if one exists and `domain` is not stored."""
    if _is_stored(connection, domain):
        return None
    hits = similar_domains(connection, domain.unicode, 1)
    return hits[0] if hits else None


def is_advertiser_name(connection: Connection, typed: str, domain: DomainName) -> bool:
    """Return whether an unknown domain is really a word of an advertiser's name, like Dr.Pizza."""
    if _is_stored(connection, domain):
        return False
    name = typed.strip().casefold()
    hits = find_advertisers(connection, name, _MAX_NAMES_COMPARED)
    return any(name in (hit.name or "").casefold().replace(",", " ").split() for hit in hits)


def resolve_reference(
    connection: Connection, reference: ArchiveReference
) -> ArchiveReference | None:
    """Reduce pasted IDs or a URL from Google's ad archive to the most specific page on this site.

    Prefer a stored ad, then a stored advertiser, then the domain; otherwise return None. An ad's ID
    alone is enough if its content has been downloaded.
    """
    advertiser_id, creative_id = reference.advertiser_id, reference.creative_id
    if creative_id and not advertiser_id:
        owner_query = t"""
            SELECT advertiser_id FROM ad_content WHERE creative_id = {creative_id} LIMIT 1
        """
        advertiser_id = run_sql(connection, owner_query).scalar()

    if creative_id:
        ad_query = t"""
            SELECT EXISTS (
                SELECT FROM ads
                WHERE advertiser_id = {advertiser_id} AND creative_id = {creative_id}
            )
        """
        if run_sql(connection, ad_query).scalar():
            return ArchiveReference(advertiser_id, creative_id)
    if advertiser_id:
        advertiser_query = t"""
            SELECT EXISTS (SELECT FROM advertisers WHERE advertiser_id = {advertiser_id})
        """
        if run_sql(connection, advertiser_query).scalar():
            return ArchiveReference(advertiser_id)
    if reference.domain:
        return ArchiveReference(domain=reference.domain)
    return None


def _is_stored(connection: Connection, domain: DomainName) -> bool:
    query = t"SELECT EXISTS (SELECT FROM domains WHERE domain = {domain.name})"
    return bool(run_sql(connection, query).scalar())


def _search_names(
    connection: Connection, name: str, max_domains: int, max_advertisers: int
) -> tuple[Sequence[DomainHit], Sequence[AdvertiserHit]]:
    if len(name) < MIN_LENGTH:
        return (), ()
    try:
        domain_text = DomainName.parse(name).unicode
    except InvalidDomain:
        domain_text = name
    domains = find_domains(connection, domain_text, max_domains)
    return domains, find_advertisers(connection, name, max_advertisers)

"""Sum up a search by domain: which domains' ads have the words, and which do not.

Ada searches her list for "free delivery". One rival has 300 matching ads and another has 2, so a
page of the newest ads may show only the first. A third has no match, which means little if none of
its ads were read. The tool `search` for AI assistants reports all three.

A search is *scoped* if `list:` or `domain:` limits it to some domains.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import Enum, auto

from sqlalchemy import Connection

from ppcfetch.catalogue.search.ads import (
    AdHits,
    AdKey,
    find_ads,
    has_untested_candidates,
    read_newest,
)
from ppcfetch.catalogue.search.filters import resolve_filters
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import run_sql

MAX_REPEATS = 2
"""A scoped search with too many matches is repeated this often, without the domains found."""


@dataclass(frozen=True, slots=True)
class DomainMatches:
    """The matching ads of one domain."""

    domain: str
    """An advertiser's ID instead, for ads that are stored under it and name no domain."""
    count: int
    is_cut: bool
    """Whether the search stopped early, so that there may be more."""
    last_shown: datetime | None
    newest: AdKey
    """The most recently shown."""


class NoMatch(Enum):
    """Why a domain of a scoped search has no matching ad."""

    ADS_UNKNOWN = auto()
    """It was never checked, or its checks have ended before they found an ad."""
    WORDS_UNKNOWN = auto()
    """It has ads, but the words of none were read."""
    SEARCH_CUT = auto()
    NOT_FOUND = auto()
    """The search has seen all of its ads whose words are known."""


@dataclass(frozen=True, slots=True)
class SearchByDomain:
    """What a search found on each domain."""

    matched: Sequence[DomainMatches]
    unmatched: dict[str, NoMatch]
    """The other domains of a scoped search, in alphabetical order."""
    is_cut: bool
    """Whether a domain that is not among `matched` may have matches that were not reached."""
    examples: Sequence[StoredAd]
    """The newest match of each domain that has none among the search's own ads."""


def sum_up_by_domain(connection: Connection, search: SearchWords, hits: AdHits) -> SearchByDomain:
    """Count by domain the `hits` of a search, and look for the domains that they crowded out."""
    filters = resolve_filters(connection, search)
    scope = {name for name in filters.values.get("domain", ()) if filters.allows("domain", name)}
    is_cut = hits.is_cut or has_untested_candidates(connection, search, filters)
    matched = _count_by_domain(connection, hits.keys, is_cut=is_cut)
    remaining = scope - {matches.domain for matches in matched}

    for _repeat in range(MAX_REPEATS):
        # Without a domain to leave out, the search would stop at the same place again.
        if not (is_cut and remaining and matched):
            break
        narrowed = replace(search, listed=sorted(remaining))
        further_hits = find_ads(connection, narrowed, count=0)
        filters = resolve_filters(connection, narrowed)
        is_cut = further_hits.is_cut or has_untested_candidates(connection, narrowed, filters)
        matched += _count_by_domain(connection, further_hits.keys, is_cut=is_cut)
        remaining -= {matches.domain for matches in matched}
    if scope and not remaining:
        is_cut = False

    loaded_domains = {(stored.leads_to or stored.domain).name for stored in hits.ads}
    example_keys = [matches.newest for matches in matched if matches.domain not in loaded_domains]
    return SearchByDomain(
        matched=matched,
        unmatched=_explain_no_match(connection, sorted(remaining), is_cut=is_cut),
        is_cut=is_cut,
        examples=read_newest(connection, example_keys, len(example_keys)),
    )


def _count_by_domain(
    connection: Connection, keys: Sequence[AdKey], *, is_cut: bool
) -> list[DomainMatches]:
    if not keys:
        return []
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    # One row per domain, with the key of its most recently shown match.
    select_newest = t"""
        SELECT DISTINCT ON (leads_to) leads_to, count(*) OVER (PARTITION BY leads_to) AS ads,
            last_shown, domain, advertiser_id, creative_id
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertisers} AS text[]), CAST({creatives} AS text[])
        ) AS matches (domain, advertiser_id, creative_id)
        CROSS JOIN LATERAL (
            SELECT last_shown,
                -- An ad that is stored under its advertiser counts for the domain in its URL.
                CASE WHEN {is_domain_sql(t"ads.domain")} THEN ads.domain ELSE (
                    SELECT coalesce(named_domain, domain) FROM ad_content
                    WHERE domain = ads.domain AND advertiser_id = ads.advertiser_id
                        AND creative_id = ads.creative_id
                ) END AS leads_to
            FROM ads
            WHERE domain = matches.domain AND advertiser_id = matches.advertiser_id
                AND creative_id = matches.creative_id
            OFFSET 0  -- Forces one index look-up for each match.
        ) ad
        ORDER BY leads_to, last_shown DESC NULLS LAST, advertiser_id, creative_id
    """
    matched = []
    for row in run_sql(connection, select_newest, plan_once=True):
        newest = AdKey(row.domain, row.advertiser_id, row.creative_id)
        matched.append(DomainMatches(row.leads_to, row.ads, is_cut, row.last_shown, newest))
    return matched


def _explain_no_match(
    connection: Connection, domains: list[str], *, is_cut: bool
) -> dict[str, NoMatch]:
    if not domains:
        return {}
    select_states = t"""
        SELECT domain, ads,
            EXISTS (
                SELECT FROM ad_content
                WHERE ad_content.domain = domains.domain AND length(search) > 0
                OFFSET 0  -- Forces one index look-up for each domain.
            ) AS has_words
        FROM domains
        WHERE domain = ANY(CAST({domains} AS text[])) AND (checked_at IS NOT NULL OR ads > 0)
    """
    reasons = dict.fromkeys(domains, NoMatch.ADS_UNKNOWN)
    for row in run_sql(connection, select_states):
        if row.ads and not row.has_words:
            reasons[row.domain] = NoMatch.WORDS_UNKNOWN
        elif is_cut:
            reasons[row.domain] = NoMatch.SEARCH_CUT
        else:
            reasons[row.domain] = NoMatch.NOT_FOUND
    return reasons

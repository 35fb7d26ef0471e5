"""Find stored domains and advertisers by part of their name, and domains despite typos.

A user who types "tent" into the site's search is offered `oaktents.example` and "Tent Hire Ltd".
One who types `oaktnets.example` is asked whether they meant `oaktents.example`.

Names are indexed by their *trigrams*, the runs of three letters that the SQL function `pieces`
returns. Each search reads a limited number of rows. A domain's *label* is the part before its
first dot: `oak` in `oak.example`.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import IS_PARTIAL_SQL, Extent, read_extents
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import ads_once_sql, is_domain_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.folding import edit_distance

MAX_CANDIDATES = 200
"""Each index scan returns at most this many names for ranking."""
TRIGRAM_LENGTH = 3
MIN_LENGTH, MAX_LENGTH = 3, 60
"""Typos are corrected only in labels whose length is in this range."""
LONG_NAME = 9
"""From this length on, two letters may be wrong instead of one."""
_MAX_TYPOS = 2


@dataclass(frozen=True, slots=True)
class DomainHit:
    """A domain in search results. `checked_at` is the time of its last complete check."""

    domain: DomainName
    ads: int
    checked_at: datetime | None
    extent: Extent = Extent()  # noqa: RUF009 - frozen

    @property
    def size(self) -> str:
        """The number of ads in words, such as "at least 300 ads", or why it is not known."""
        is_count_complete = self.checked_at is not None and not self.extent.is_lower_bound
        if self.ads or is_count_complete:
            return self.extent.at_least(count_ads(self.ads))
        if self.extent.is_partial:
            return _("no ads found so far")
        return _("not checked yet")


@dataclass(frozen=True, slots=True)
class AdvertiserHit:
    """An advertiser in search results, with its totals over all stored domains."""

    advertiser_id: str
    name: str | None
    ads: int
    domains: int
    last_shown: datetime | None
    is_partial: bool = False
    """Whether only a part of the ads is stored for the advertiser or any of its domains."""

    @property
    def size(self) -> str:
        """The number of ads in words, such as "at least 300 ads"."""
        ads = count_ads(self.ads)
        if self.is_partial:
            return _("at least {}").format(ads)
        return ads


_LABEL_END_PATTERN = re.compile(r"[^\w-]")
_LAST_CHARACTER = chr(0x10FFFF)


def find_domains(connection: Connection, words: str, count: int) -> Sequence[DomainHit]:
    """Return domains whose name contains the words, exact label matches first.

    Domains have no spaces, so "oak tents" searches for `oak-tents` and `oaktents`.
    """
    words = words.lower()
    hits: list[DomainHit] = []
    for spelling in sorted({words.replace(" ", "-"), words.replace(" ", "")}):
        hits += _domains_containing(connection, spelling, count)
    distinct_hits = list(dict.fromkeys(hits))
    return _with_extents(connection, distinct_hits[:count])


def find_advertisers(connection: Connection, words: str, count: int) -> Sequence[AdvertiserHit]:
    """Return advertisers with all these words in their name, those with the most ads first."""
    search_words = words.lower().split()
    if not search_words:
        return []
    trigrams = {trigram for word in search_words for trigram in _trigrams(word)}
    # Words under three letters are used for the index only if there is no longer word.
    full_trigrams = [trigram for trigram in trigrams if len(trigram) == TRIGRAM_LENGTH]
    index_keys = full_trigrams or list(trigrams)
    # One row per advertiser, with the fields of `AdvertiserHit` as its columns.
    query = t"""
        SELECT matches.advertiser_id,
            matches.name,
            {ads_once_sql(t"domain_advertisers")} AS ads,
            count(*) FILTER (WHERE {is_domain_sql(t"domain_advertisers.domain")}) AS domains,
            max(domain_advertisers.last_shown) AS last_shown,
            EXISTS (
                -- Look up the advertiser's domains one by one, until one has only part of its ads.
                SELECT FROM unnest(array_agg(domain_advertisers.domain)) AS advertised (name)
                WHERE (SELECT {IS_PARTIAL_SQL} FROM domains WHERE domain = advertised.name)
            ) AS is_partial
        FROM (
            SELECT advertiser_id, name FROM advertisers
            WHERE pieces(coalesce(name, '')) @> CAST({index_keys} AS text[])
                -- The trigrams only narrow the candidates. No word may be missing from the name.
                AND NOT EXISTS (
                    SELECT FROM unnest(CAST({search_words} AS text[])) AS word
                    WHERE strpos(lower(name), word) = 0
                )
            LIMIT {MAX_CANDIDATES}
        ) matches
        LEFT JOIN domain_advertisers USING (advertiser_id)
        GROUP BY matches.advertiser_id, matches.name
        ORDER BY ads DESC, matches.advertiser_id
        LIMIT {count}
    """
    with without_table_scans(connection):
        return [AdvertiserHit(*row) for row in run_sql(connection, query)]


def similar_domains(connection: Connection, typed: str, count: int) -> Sequence[DomainHit]:
    """Return domains with ads whose label is one typo from `typed`, or two for a long label."""
    label = _LABEL_END_PATTERN.split(typed.lower())[0]
    if not MIN_LENGTH <= len(label) <= MAX_LENGTH:
        return []

    hits = _domains_within_one_typo(connection, label)
    if not hits and len(label) >= LONG_NAME:
        # If two letters are wrong, one third of the name is right. Search for each third.
        size = len(label) // 3
        for third in (label[:size], label[size : 2 * size], label[2 * size :]):
            hits.update(_domains_containing(connection, third, MAX_CANDIDATES))

    typos = {hit: edit_distance(label, hit.domain.unicode.partition(".")[0]) for hit in hits}
    close_hits = [hit for hit in hits if hit.ads and typos[hit] <= _MAX_TYPOS]
    close_hits.sort(key=lambda hit: (typos[hit], -hit.ads, hit.domain.name))
    return _with_extents(connection, close_hits[:count])


def _domains_within_one_typo(connection: Connection, label: str) -> set[DomainHit]:
    # The SQL function `shortened` returns a word and its variants with one letter removed. Words
    # that are one typo apart have a variant in common: "tent" and "tant" both give "tnt".
    query = t"""
        SELECT domain, ads, checked_at FROM domains
        WHERE shortened(split_part(domain, '.', 1)) && shortened({label}) AND ads > 0
    """
    with without_table_scans(connection):
        rows = run_sql(connection, query).all()

    hits = set()
    for row in rows:
        # The query also finds a few labels with two typos.
        if edit_distance(label, row.domain.partition(".")[0]) <= 1:
            hits.add(_hit_from_row(row))
    return hits


def find_parts(name: str, words: str) -> Iterator[tuple[str, bool]]:
    """Split a name for highlighting: yield (segment, whether it is one of the search words)."""
    longest_first = sorted(words.split(), key=len, reverse=True)
    segments = [name]
    if longest_first:
        pattern = "|".join(re.escape(word) for word in longest_first)
        segments = re.split(f"({pattern})", name, flags=re.IGNORECASE)
    # `re.split` puts the matches at the odd positions.
    return ((segment, index % 2 == 1) for index, segment in enumerate(segments) if segment)


def _with_extents(connection: Connection, hits: Sequence[DomainHit]) -> Sequence[DomainHit]:
    with without_table_scans(connection):
        extents = read_extents(connection, [hit.domain for hit in hits])
    return [replace(hit, extent=extents[hit.domain]) for hit in hits]


def _domains_containing(connection: Connection, part: str, count: int) -> Iterator[DomainHit]:
    """Return the domains whose label is `part`, or whose name begins with or contains it."""
    trigrams = sorted(_trigrams(part))
    # Each of the three kinds of match has its own limit, so that hundreds of names that contain
    # "oak" cannot crowd out oak.example. `title` is the Unicode form of an international name.
    query = t"""
        WITH containing AS MATERIALIZED (
            -- Without materialising, the planner would read all names in order to feed the UNION.
            SELECT domain, title, ads, checked_at FROM domains
            WHERE pieces(coalesce(title, domain)) @> CAST({trigrams} AS text[])
                AND strpos(lower(coalesce(title, domain)), {part}) > 0
                AND {is_domain_sql(t"domain")}
            LIMIT {MAX_CANDIDATES}
        )
        SELECT domain, ads, checked_at FROM (
            (
                SELECT domain, title, ads, checked_at FROM domains
                -- The label is `part`: the name sorts between "oak." and "oak/", because the slash
                -- is the character after the dot.
                WHERE domain > CAST({part} AS text) || '.' AND domain < CAST({part} AS text) || '/'
                ORDER BY domain LIMIT {MAX_CANDIDATES}
            ) UNION (
                SELECT domain, title, ads, checked_at FROM domains
                -- The name begins with `part`.
                WHERE domain >= {part} AND domain < CAST({part} AS text) || {_LAST_CHARACTER}
                ORDER BY domain LIMIT {MAX_CANDIDATES}
            ) UNION
            SELECT * FROM containing
        ) matches
        ORDER BY split_part(coalesce(title, domain), '.', 1) = {part} DESC, ads DESC, domain
        LIMIT {count}
    """
    with without_table_scans(connection):
        rows = run_sql(connection, query).all()
    return map(_hit_from_row, rows)


def _trigrams(part: str) -> set[str]:
    """Split text like the SQL function `pieces`: "tents" gives "ten", "ent" and "nts"."""
    return {
        part[start : start + TRIGRAM_LENGTH]
        for start in range(max(1, len(part) - TRIGRAM_LENGTH + 1))
    }


def _hit_from_row(row: Row[Any]) -> DomainHit:
    return DomainHit(DomainName(row.domain), row.ads, row.checked_at)

"""Find stored domains and advertisers by part of their name, and domains despite typos.

The site's search uses this. Names are indexed by trigram (`pieces` in SQL), and each search reads a
limited number of rows. A domain's label is the part before its first dot: `oak` in `oak.example`.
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
        if self.ads or (self.checked_at and not self.extent.is_lower_bound):
            return self.extent.at_least(count_ads(self.ads))
        return _("no ads found so far") if self.extent.is_partial else _("not checked yet")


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
        return _("at least {}").format(ads) if self.is_partial else ads


_LABEL_END_PATTERN = re.compile(r"[^\w-]")
_LAST_CHARACTER = chr(0x10FFFF)


def find_domains(connection: Connection, words: str, count: int) -> Sequence[DomainHit]:
    """Return domains whose name contains the words, exact label matches first.

    Domains have no spaces, so "oak tents" searches for `oak-tents` and `oaktents`.
    """
    words = words.lower()
    hits: dict[DomainHit, None] = {}
    for part in sorted({words.replace(" ", "-"), words.replace(" ", "")}):
        hits |= dict.fromkeys(_domains_containing(connection, part, count))
    return _with_extents(connection, list(hits)[:count])


def find_advertisers(connection: Connection, words: str, count: int) -> Sequence[AdvertiserHit]:
    """Return advertisers with all these words in their name, those with the most ads first."""
    parts = words.lower().split()
    if not parts:
        return []
    trigrams = {trigram for part in parts for trigram in _trigrams(part)}
    # Words under three letters are used for the index only if there is no longer word.
    full_trigrams = [trigram for trigram in trigrams if len(trigram) == TRIGRAM_LENGTH]
    pieces = full_trigrams or list(trigrams)
    # One row per advertiser whose name contains all parts. The trigrams only narrow the candidates.
    query = t"""
        SELECT named.advertiser_id, named.name, {ads_once_sql(t"own")} AS ads,
            count(*) FILTER (WHERE {is_domain_sql(t"own.domain")}) AS domains,
            max(own.last_shown) AS last_shown,
            EXISTS (
                SELECT FROM unnest(array_agg(own.domain)) AS paid (name)
                WHERE (SELECT {IS_PARTIAL_SQL} FROM domains WHERE domain = paid.name)
            ) AS is_partial
        FROM (
            SELECT advertiser_id, name FROM advertisers
            WHERE pieces(coalesce(name, '')) @> CAST({pieces} AS text[])
                AND NOT EXISTS (
                    SELECT FROM unnest(CAST({parts} AS text[])) AS part
                    WHERE strpos(lower(name), part) = 0
                )
            LIMIT {MAX_CANDIDATES}
        ) named LEFT JOIN domain_advertisers own USING (advertiser_id)
        GROUP BY 1, 2 ORDER BY ads DESC, 1 LIMIT {count}
    """
    with without_table_scans(connection):
        return [AdvertiserHit(*row) for row in run_sql(connection, query)]


def similar_domains(connection: Connection, typed: str, count: int) -> Sequence[DomainHit]:
    """Return domains with ads whose label is one typo from `typed`, or two for a long label."""
    label = _LABEL_END_PATTERN.split(typed.lower())[0]
    if not MIN_LENGTH <= len(label) <= MAX_LENGTH:
        return []
    # Finds all labels with one typo, and a few with two. `shortened` returns a word and its
    # variants with one letter removed; words that are one typo apart have a variant in common.
    query = t"""
        SELECT domain, ads, checked_at FROM domains
        WHERE shortened(split_part(domain, '.', 1)) && shortened({label}) AND ads > 0
    """
    with without_table_scans(connection):
        rows = run_sql(connection, query).all()
    hits = {
        _hit_from_row(row)
        for row in rows
        if edit_distance(label, row.domain.partition(".")[0]) <= 1
    }
    if len(label) >= LONG_NAME and not hits:
        # If two letters are wrong, one third of the name is right.
        size = len(label) // 3
        for part in (label[:size], label[size : 2 * size], label[2 * size :]):
            hits.update(_domains_containing(connection, part, MAX_CANDIDATES))
    distances = {hit: edit_distance(label, hit.domain.unicode.partition(".")[0]) for hit in hits}
    close = [hit for hit in hits if hit.ads and distances[hit] <= 2]  # noqa: PLR2004 - see above
    close.sort(key=lambda hit: (distances[hit], -hit.ads, hit.domain.name))
    return _with_extents(connection, close[:count])


def find_parts(name: str, words: str) -> Iterator[tuple[str, bool]]:
    """Split a name for highlighting: yield (segment, whether it is one of the search words)."""
    pattern = "|".join(map(re.escape, sorted(words.split(), key=len, reverse=True)))
    parts = re.split(f"({pattern})", name, flags=re.IGNORECASE) if pattern else [name]
    return ((part, bool(index % 2)) for index, part in enumerate(parts) if part)


def _with_extents(connection: Connection, hits: Sequence[DomainHit]) -> Sequence[DomainHit]:
    with without_table_scans(connection):
        extents = read_extents(connection, [hit.domain for hit in hits])
    return [replace(hit, extent=extents[hit.domain]) for hit in hits]


def _domains_containing(connection: Connection, part: str, count: int) -> Iterator[DomainHit]:
    """Return the domains whose label is `part`, or whose name begins with or contains it."""
    pieces = sorted(_trigrams(part))
    # `title` is the Unicode form of an international name.
    query = t"""
        WITH containing AS MATERIALIZED (
            -- Without materialising, the planner would read all names in order to feed the UNION.
            SELECT domain, title, ads, checked_at FROM domains
            WHERE pieces(coalesce(title, domain)) @> CAST({pieces} AS text[])
                AND strpos(lower(coalesce(title, domain)), {part}) > 0
                AND {is_domain_sql(t"domain")}
            LIMIT {MAX_CANDIDATES}
        )
        SELECT domain, ads, checked_at FROM (
            (
                SELECT domain, title, ads, checked_at FROM domains
                -- The index range of this label. The slash is the character after the dot.
                WHERE domain > CAST({part} AS text) || '.' AND domain < CAST({part} AS text) || '/'
                ORDER BY domain LIMIT {MAX_CANDIDATES}
            ) UNION (
                SELECT domain, title, ads, checked_at FROM domains
                WHERE domain >= {part} AND domain < CAST({part} AS text) || {_LAST_CHARACTER}
                ORDER BY domain LIMIT {MAX_CANDIDATES}
            ) UNION
            SELECT * FROM containing
        ) named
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

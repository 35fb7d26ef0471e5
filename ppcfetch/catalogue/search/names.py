"""Find domains and advertisers by any part of their names, also if it is spelled slightly wrong.

Each search reads a limited number of rows, however much is stored.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import ads_once_sql, is_domain_sql
from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.text.folding import distance

MAX_CANDIDATES = 200
"""Rows with a part of the name that are compared."""
PIECE = 3
"""The length of the pieces in the index."""
MIN_LENGTH, MAX_LENGTH = 3, 60
"""Other names are not corrected."""
LONG_NAME = 9
"""From this length on, two letters may be wrong instead of one."""


@dataclass(frozen=True, slots=True)
class DomainHit:
    """A domain that was looked up."""

    domain: DomainName
    ads: int
    checked_at: datetime | None


@dataclass(frozen=True, slots=True)
class AdvertiserHit:
    """An advertiser, with its ads on all domains that were looked up."""

    advertiser_id: str
    name: str | None
    ads: int
    domains: int
    last_shown: datetime | None


# Names with exactly this label, names that begin with it, and names that contain it. The last are
# planned on their own: for the sake of the union, the planner would read all names in their order.
_DOMAINS = text(f"""
WITH containing AS MATERIALIZED (
    SELECT domain, title, ads, checked_at FROM domains
    WHERE pieces(coalesce(title, domain)) @> CAST(:pieces AS text[])
        AND strpos(lower(coalesce(title, domain)), :part) > 0 AND {is_domain_sql("domain")}
    LIMIT :most
)
SELECT domain, ads, checked_at FROM (
    (
        SELECT domain, title, ads, checked_at FROM domains
        WHERE domain > CAST(:part AS text) || '.' AND domain < CAST(:part AS text) || '/'
        ORDER BY domain LIMIT :most
    ) UNION (
        SELECT domain, title, ads, checked_at FROM domains
        WHERE domain >= :part AND domain < CAST(:part AS text) || :last
        ORDER BY domain LIMIT :most
    ) UNION
    SELECT * FROM containing
) named
ORDER BY split_part(coalesce(title, domain), '.', 1) = :part DESC, ads DESC, domain
LIMIT :count
""")  # noqa: S608 -- our own names

# All names with one wrong letter, and a few with two.
_SPELLED_ALIKE = text("""
SELECT domain, ads, checked_at FROM domains
WHERE shortened(split_part(domain, '.', 1)) && shortened(:label) AND ads > 0
""")

_ADVERTISERS = text(f"""
SELECT named.advertiser_id, named.name, {ads_once_sql("held")} AS ads,
    count(*) FILTER (WHERE {is_domain_sql("held.domain")}) AS domains,
    max(held.last_shown) AS last_shown
FROM (
    SELECT advertiser_id, name FROM advertisers
    WHERE pieces(coalesce(name, '')) @> CAST(:pieces AS text[])
        AND NOT EXISTS (
            SELECT FROM unnest(CAST(:parts AS text[])) AS part WHERE strpos(lower(name), part) = 0
        )
    LIMIT :most
) named LEFT JOIN domain_advertisers held USING (advertiser_id)
GROUP BY 1, 2 ORDER BY ads DESC, 1 LIMIT :count
""")  # noqa: S608 -- our own names

_NOT_IN_NAMES = re.compile(r"[^\w-]")
_LAST_CHARACTER = chr(0x10FFFF)


def find_domains(connection: Connection, words: str, count: int) -> Sequence[DomainHit]:
    """Return domains with these words in their name, the ones named exactly so first.

    Names have hyphens or nothing where people type spaces.
    """
    words = words.lower()
    hits: dict[DomainHit, None] = {}
    for part in sorted({words.replace(" ", "-"), words.replace(" ", "")}):
        hits |= dict.fromkeys(_domains(connection, part, count))
    return list(hits)[:count]


def find_advertisers(connection: Connection, words: str, count: int) -> Sequence[AdvertiserHit]:
    """Return advertisers with all these words in their name, those with the most ads first."""
    parts = words.lower().split()
    pieces = {piece for part in parts for piece in _pieces(part)}
    values = {
        "parts": parts,
        "pieces": [piece for piece in pieces if len(piece) == PIECE] or list(pieces),
        "most": MAX_CANDIDATES,
        "count": count,
    }
    if not parts:
        return []
    with without_table_scans(connection):
        return [AdvertiserHit(*row) for row in connection.execute(_ADVERTISERS, values)]


def similar_domains(connection: Connection, typed: str, count: int) -> Sequence[DomainHit]:
    """Return domains with ads that were probably meant: one letter is wrong, or two of many."""
    meant = _NOT_IN_NAMES.split(typed.lower())[0]
    if not MIN_LENGTH <= len(meant) <= MAX_LENGTH:
        return []
    with without_table_scans(connection):
        alike = connection.execute(_SPELLED_ALIKE, {"label": meant}).all()
    hits = {_domain(row) for row in alike if distance(meant, row.domain.partition(".")[0]) <= 1}
    if len(meant) >= LONG_NAME and not hits:
        # If two letters are wrong, one third of the name is right.
        size = len(meant) // 3
        for part in (meant[:size], meant[size : 2 * size], meant[2 * size :]):
            hits.update(_domains(connection, part, MAX_CANDIDATES))
    wrong = {hit: distance(meant, hit.domain.unicode.partition(".")[0]) for hit in hits}
    close = [hit for hit in hits if hit.ads and wrong[hit] <= 2]  # noqa: PLR2004 - see above
    return sorted(close, key=lambda hit: (wrong[hit], -hit.ads, hit.domain.name))[:count]


def find_parts(name: str, words: str) -> Iterator[tuple[str, bool]]:
    """Yield the parts of a name, each with whether it was searched for."""
    wanted = "|".join(map(re.escape, sorted(words.split(), key=len, reverse=True)))
    parts = re.split(f"({wanted})", name, flags=re.IGNORECASE) if wanted else [name]
    return ((part, bool(place % 2)) for place, part in enumerate(parts) if part)


def _domains(connection: Connection, part: str, count: int) -> Iterator[DomainHit]:
    with without_table_scans(connection):
        return map(_domain, connection.execute(_DOMAINS, _values(part, count)).all())


def _values(part: str, count: int) -> dict[str, object]:
    return {
        "part": part,
        "pieces": sorted(_pieces(part)),
        "last": _LAST_CHARACTER,
        "most": MAX_CANDIDATES,
        "count": count,
    }


def _pieces(part: str) -> set[str]:
    """Return every piece that a name with this part has, as the function `pieces` cuts it."""
    return {part[place : place + PIECE] for place in range(max(1, len(part) - PIECE + 1))}


def _domain(row: Row[Any]) -> DomainHit:
    return DomainHit(DomainName(row.domain), row.ads, row.checked_at)

"""Find ads by their words, however many are stored."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.search import filters
from ppcfetch.catalogue.search.query import IN_TEXT, SearchWords
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.targets import ads_once_sql, is_domain_sql
from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.words import _, number

MAX_MATCHES = 2_000
"""Ads with the words that are looked at. The index cannot return the newest first."""
MAX_LOOKED_AT = 10_000
"""Ads with all words in any order that are looked at to find a phrase, or to leave out others."""

# Texts are only read where the index leaves a doubt.
_CANDIDATES = """
SELECT domain, advertiser_id, creative_id,
    CASE WHEN CAST(:certain AS text) <> '' AND (search @@ CAST(:certain AS tsquery)) IS NOT TRUE
        THEN array_remove(
            ARRAY[headline, description, business, display_url, call_to_action, picture_text]
                || sitelinks,
            NULL
        )
    END AS texts
FROM (SELECT * FROM ad_content WHERE {conditions} LIMIT :looked_at) nearly
WHERE CAST(:unwanted AS text) = '' OR NOT search @@ CAST(:unwanted AS tsquery)
LIMIT :most
"""

_NEWEST = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
FROM (
    SELECT ads.* FROM unnest(
        CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[])
    ) AS found (domain, advertiser_id, creative_id)
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = found.domain AND advertiser_id = found.advertiser_id
            AND creative_id = found.creative_id
        OFFSET 0
    ) ads
    ORDER BY last_shown DESC NULLS LAST, domain, advertiser_id, creative_id LIMIT :count
) kept
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = kept.advertiser_id OFFSET 0
) advertisers ON true
{WITH_CONTENT}
ORDER BY last_shown DESC NULLS LAST, kept.domain, kept.advertiser_id, kept.creative_id
""")  # noqa: S608 -- our own names

_BASIS = f"""
SELECT count(*) AS ads, count(*) FILTER (WHERE length(search) > 0) AS with_words,
    count(*) FILTER (
        WHERE '{ALL_COUNTRIES}' = ANY(looked_up) OR looked_up @> CAST(:asked AS text[])
            OR countries && CAST(:asked AS text[])
    ) AS with_countries
FROM (
    SELECT countries, looked_up, search FROM ad_content WHERE {{conditions}} LIMIT :looked_at
) nearly
"""  # noqa: S608 -- our own names
_ESTIMATED = text("SELECT reltuples FROM pg_class WHERE oid = CAST('ad_content' AS regclass)")
_STORED = f"""
SELECT CAST(coalesce(sum(ads), 0) AS bigint) FROM (
    SELECT {ads_once_sql("held")} AS ads FROM domain_advertisers held WHERE {{conditions}}
    GROUP BY advertiser_id
) counted
"""  # noqa: S608 -- our own names

# An ad that is stored both under its advertiser and under its domain is found under the domain.
_ONCE = f"""({is_domain_sql("domain")} OR NOT EXISTS (
    SELECT FROM ad_content twin
    WHERE twin.creative_id = ad_content.creative_id AND {is_domain_sql("twin.domain")}
    OFFSET 0
))"""
_NOT_NAMED = f"""(
    {is_domain_sql("domain")} OR coalesce(named_domain, '') <> ALL(CAST(:not_domain AS text[]))
)"""

_CONDITIONS = {
    "words": "search @@ CAST(:words AS tsquery)",
    "country": "countries && CAST(:country AS text[])",
    "domain": "domain = ANY(CAST(:domain AS text[]))",
    "advertiser": """
        advertiser_id = ANY(CAST(:advertiser AS text[])) AND domain = ANY(ARRAY(
            SELECT domain FROM domain_advertisers
            WHERE advertiser_id = ANY(CAST(:advertiser AS text[]))
        ))
    """,
    "not_country": "(countries && CAST(:not_country AS text[])) IS NOT TRUE",
    "not_domain": "domain <> ALL(CAST(:not_domain AS text[]))",
    "not_advertiser": "advertiser_id <> ALL(CAST(:not_advertiser AS text[]))",
}
_COUNTRIES = frozenset({"country", "not_country"})


@dataclass(frozen=True, slots=True)
class AdHits:
    """Ads that say what was searched for."""

    ads: Sequence[StoredAd] = ()
    """The most recently shown."""
    count: int = 0
    """How many there are; `MAX_MATCHES` stands for that many or more."""
    is_cut: bool = False
    """Whether there may be more than were counted."""


def find_ads(
    connection: Connection, search: SearchWords, count: int, most: int = MAX_MATCHES
) -> AdHits:
    """Return the ads with all the words of a search that pass its filters.

    At most `most` are looked at to find the most recently shown ones.
    """
    if not search.is_specific:
        return AdHits()
    with without_table_scans(connection):
        found = _matching(connection, search, most)
    only_text = IN_TEXT in search.filters
    values = {
        "domains": [row.domain for row in found],
        "advertisers": [row.advertiser_id for row in found],
        "creatives": [row.creative_id for row in found],
        "count": most if only_text else count,
    }
    ads = [stored_ad(row) for row in connection.execute(_NEWEST, values)] if found else []
    if only_text:
        ads = [stored for stored in ads if says(stored, search)]
    return AdHits(ads[:count], len(ads) if only_text else len(found), is_cut=len(found) >= most)


def _matching(connection: Connection, search: SearchWords, most: int) -> Sequence[Row[Any]]:
    """Return the keys of up to `most` ads that match, in no order."""
    values = _values(search, filters.resolve_filters(connection, search))
    statement = text(_CANDIDATES.format(conditions=_content(values)))
    values |= {"certain": search.expression, "unwanted": search.unwanted_words}
    found: list[Row[Any]] = []
    for limit in (most, MAX_LOOKED_AT):  # mostly, the first are enough
        rows = connection.execute(statement, {**values, "most": limit}).all()
        matches = (row for row in rows if row.texts is None or search.is_said_in(row.texts))
        found = list(islice(matches, most))
        if len(found) == most or len(rows) < limit:
            break
    return found


def says(stored: StoredAd, search: SearchWords) -> bool:
    """Return whether an ad has the words in its text, apart from its address and business name."""
    words = stored.content.words
    texts = (words.headline, words.description, words.call_to_action, *words.sitelinks)
    return search.is_said_in([*filter(None, (*texts, stored.content.picture_text))])


def read_coverage(connection: Connection, resolved: filters.Resolved) -> tuple[int, int] | None:
    """Return of how many ads the words are known, and how many the filters leave.

    That is None if there are too many to count for each search.
    """
    values = _values(SearchWords(), resolved)
    names = [name for name in values if name not in _COUNTRIES]
    is_narrowed = "domain" in names or "advertiser" in names
    if not is_narrowed and connection.scalar(_ESTIMATED) >= MAX_LOOKED_AT:
        return None
    read = _count(connection, names, values)
    if read.ads >= MAX_LOOKED_AT:
        return None
    stored = connection.scalar(text(_STORED.format(conditions=_where(names))), values)
    return read.with_words, max(stored, read.with_words)


def read_gaps(
    connection: Connection, search: SearchWords, resolved: filters.Resolved, *, is_cut: bool = False
) -> Iterator[str]:
    """Yield a sentence for each reason why a search may have missed ads that were read.

    With `is_cut`, the results already say that there are more than were counted.
    """
    values = _values(search, resolved)
    if not is_cut and (
        search.excluded
        or signs_in(search.typed)
        or any(len(phrase) > 1 for phrase in search.phrases)
    ):
        nearly = _count(connection, values, values)
        if nearly.ads >= MAX_LOOKED_AT:
            note = _("Only {} ads with these words were looked at. Add a word or a filter.")
            yield note.format(number(MAX_LOOKED_AT))
    if _COUNTRIES & values.keys():
        anywhere = _count(connection, [name for name in values if name not in _COUNTRIES], values)
        if anywhere.with_countries < anywhere.ads:
            yield _(
                "Countries are known for {} of the {} ads looked at. They are collected only when"
                " somebody asks on the page of a domain or an ad, or the operator has chosen some."
            ).format(number(anywhere.with_countries), number(anywhere.ads))


def _count(connection: Connection, names: Collection[str], values: dict[str, object]) -> Row[Any]:
    """Count the read ads that pass the named conditions, up to `MAX_LOOKED_AT`."""
    statement = text(_BASIS.format(conditions=_content(names)))
    with without_table_scans(connection):
        return connection.execute(statement, values).one()


def _values(search: SearchWords, resolved: filters.Resolved) -> dict[str, object]:
    words = {"words": search.wanted_words} if search.phrases else {}
    asked = [code for name in _COUNTRIES for code in resolved.values.get(name, ())]
    return {**words, **resolved.values, "asked": asked, "looked_at": MAX_LOOKED_AT}


def _content(names: Collection[str]) -> str:
    """Return the conditions for rows of `ad_content`."""
    return f"{_where(names)} AND {_NOT_NAMED if 'not_domain' in names else 'true'} AND {_ONCE}"


def _where(names: Iterable[str]) -> str:
    return " AND ".join(_CONDITIONS[name] for name in names if name in _CONDITIONS) or "true"

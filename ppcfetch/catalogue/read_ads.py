"""All ads of a domain that were read, however old, with equal ones as one row.

The work grows with the ads that were read, never with those that are only stored.
"""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.figures import AsOf, end_of
from ppcfetch.catalogue.period import OVERLAPS
from ppcfetch.catalogue.views import Content, ContentState, DomainQuery, StoredAd

MOST_DIFFERENT = 10_000
"""Different ads that a page counts; the most recently shown come first."""

_FROM_ADS = """
(SELECT * FROM ads WHERE domain = :domain AND {chosen} OFFSET 0) ad
CROSS JOIN LATERAL (
    SELECT * FROM ad_content
    WHERE domain = :domain AND advertiser_id = ad.advertiser_id AND creative_id = ad.creative_id
    OFFSET 0
) content
WHERE true
"""
FROM_CONTENT = """
ad_content content
CROSS JOIN LATERAL (
    SELECT format, first_shown, last_shown, days_shown FROM ads
    WHERE domain = :domain AND advertiser_id = content.advertiser_id
        AND creative_id = content.creative_id
    OFFSET 0
) ad
WHERE domain = :domain AND {chosen}
"""
"""The rows of `ad_content` whose ads meet the conditions of `conditions_of`."""

_GROUPS = f"""
SELECT kept.*, advertisers.name, {CONTENT}, same.ids, same.first, same.last, same.days
FROM (
    SELECT content.advertiser_id, max(last_shown) AS last, max(days_shown) AS days,
        CASE WHEN count(first_shown) = count(*) THEN min(first_shown) END AS first,
        array_agg(
            content.creative_id
            ORDER BY picture IS NULL, last_shown DESC NULLS LAST, content.creative_id
        ) AS ids
    FROM {{source}}
        AND (state <> 'waiting' OR num_nonnulls(wording, look, countries, platforms) > 0)
    GROUP BY content.advertiser_id, format, wording, headline COLLATE "C", state, source, countries,
        CASE WHEN wording IS NULL THEN look END, split_part(landing_url, '?', 1) COLLATE "C",
        CASE WHEN content.domain = content.advertiser_id THEN named_domain END, platforms, looked_up
    ORDER BY last DESC NULLS LAST, ids LIMIT :most
) same
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = :domain AND advertiser_id = same.advertiser_id AND creative_id = same.ids[1]
    OFFSET 0
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY same.last DESC NULLS LAST, kept.advertiser_id, kept.creative_id
"""  # noqa: S608 -- our own text

_CONDITIONS = {
    "formats": "format = ANY(CAST(:formats AS smallint[]))",
    "advertiser": "advertiser_id = :advertiser",
    "first_after": "first_shown > :first_after",
    "first_until": "(first_shown > :first_until) IS NOT TRUE",
    "last_after": "last_shown > :last_after",
    "last_until": "(last_shown <= :last_until OR last_shown IS NULL)",
    "period": OVERLAPS,
}


def read_groups(
    connection: Connection, query: DomainQuery, as_of: AsOf, *, is_short: bool
) -> Sequence[StoredAd]:
    """Return the read ads of the query's period, format and advertiser, each with its copies.

    A period `is_short` if it has fewer ads than were read in all: then older ones are not touched.
    """
    chosen, values = conditions_of(query, as_of)
    is_recent = values["first_after"] or values["last_after"]
    source = _FROM_ADS if is_short and query.on is None and is_recent else FROM_CONTENT
    statement = text(_GROUPS.format(source=source.format(chosen=chosen)))
    return [_group(row) for row in connection.execute(statement, values | {"most": MOST_DIFFERENT})]


def conditions_of(query: DomainQuery, as_of: AsOf) -> tuple[str, dict[str, Any]]:
    """Return SQL for the time, format and advertiser of a query, and the values that it needs."""
    values = {
        **asdict(as_of.bounds(query.shown)),
        "first_until": end_of(as_of.until),
        "formats": format_codes(query.format),
        "advertiser": query.advertiser_id,
        "period": True if query.period else None,
    }
    chosen = " AND ".join(_CONDITIONS[name] for name, value in values.items() if value is not None)
    return chosen, {**values, **query.period.values, "domain": query.domain.name}


def format_codes(ad_format: AdFormat | None) -> list[int]:
    """Return the stored code of a format, or those of all."""
    return sorted(FORMATS) if ad_format is None else [FORMAT_CODES[ad_format]]


def is_blank(content: Content) -> bool:
    """Return whether nothing is known of an ad, so that `read_groups` leaves it out."""
    known = (content.wording, content.look, content.countries, content.platforms)
    return content.state is ContentState.WAITING and all(one is None for one in known)


def _group(row: Row[Any]) -> StoredAd:
    face, copies = stored_ad(row), tuple(row.ids[1:])
    if not copies:
        return face
    ad = replace(face.ad, first_shown=row.first, last_shown=row.last, days_shown=row.days)
    return replace(face, ad=ad, copies=copies)

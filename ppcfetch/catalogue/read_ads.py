"""All ads of a domain that were read, however old, with equal ones as one row.

The work grows with the ads that were read, never with those that are only stored. So they are
read as outlines, which cost a fifth as much as whole ads.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.activity.running import IS_LISTED
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.archive.content import Words
from ppcfetch.catalogue.ads import AD, CONTENT, WITH_CONTENT, stored_ads
from ppcfetch.catalogue.figures import AsOf, end_of
from ppcfetch.catalogue.period import OVERLAPS
from ppcfetch.catalogue.views import Content, ContentState, DomainQuery, Outline, StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once

MOST_DIFFERENT = 10_000
"""Different ads that a page counts; the most recently shown come first."""
_LATEST_CHECK = 2**63 - 1
"""The last check of a stand-in: ads that have left the archive were already sorted out."""
_NO_PREVIEW = Preview(PreviewKind.NONE)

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
    SELECT format, first_shown, last_shown, days_shown, last_fetch_id FROM ads
    WHERE domain = :domain AND advertiser_id = content.advertiser_id
        AND creative_id = content.creative_id
    OFFSET 0
) ad
WHERE domain = :domain AND {chosen}
"""
"""The rows of `ad_content` whose ads meet the conditions of `conditions_of`."""

# The columns are the fields of `Outline`.
_OUTLINES = """
SELECT content.advertiser_id,
    string_agg(
        content.creative_id, ' '
        ORDER BY picture IS NULL, last_shown DESC NULLS LAST, content.creative_id
    ) AS ids,
    format, CASE WHEN count(first_shown) = count(*) THEN min(first_shown) END AS first,
    max(last_shown) AS last, max(days_shown) AS days, state, wording, headline COLLATE "C",
    CASE WHEN wording IS NULL THEN look END AS wordless_look, count(picture) > 0 AS has_picture,
    CASE WHEN content.domain = content.advertiser_id THEN named_domain END AS named,
    split_part(landing_url, '?', 1) COLLATE "C" AS landing, countries, platforms, looked_up,
    NULL AS stored, max(first_shown) AS newest_start
FROM {source}
    AND (state <> 'waiting' OR num_nonnulls(wording, look, countries, platforms) > 0)
GROUP BY content.advertiser_id, format, wording, headline COLLATE "C", state, source, countries,
    wordless_look, landing, named, platforms, looked_up
ORDER BY last DESC NULLS LAST, content.advertiser_id, ids LIMIT :most
"""

_WHOLE = planned_once(f"""
SELECT {AD}, advertisers.name, {CONTENT}
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = :domain AND advertiser_id = ad.advertiser AND creative_id = ad.creative
    OFFSET 0
) kept
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = kept.advertiser_id OFFSET 0
) advertisers ON true
{WITH_CONTENT}
""")  # noqa: S608 -- our own names

_CONDITIONS = {
    "formats": "format = ANY(CAST(:formats AS smallint[]))",
    "advertiser": "advertiser_id = :advertiser",
    "first_after": "first_shown > :first_after",
    "first_until": "(first_shown > :first_until) IS NOT TRUE",
    "last_after": "last_shown > :last_after",
    "last_until": "(last_shown <= :last_until OR last_shown IS NULL)",
    "period": OVERLAPS,
    "is_listed": IS_LISTED,
}


def read_outlines(
    connection: Connection, query: DomainQuery, as_of: AsOf, *, is_short: bool
) -> Sequence[Outline]:
    """Return the read ads of the query's period, format and advertiser, each with its copies.

    A period `is_short` if it has fewer ads than were read in all: then older ones are not touched.
    """
    chosen, values = conditions_of(query, as_of)
    is_recent = values["first_after"] or values["last_after"]
    source = _FROM_ADS if is_short and query.on is None and is_recent else FROM_CONTENT
    statement = text(_OUTLINES.format(source=source.format(chosen=chosen)))
    rows = connection.execute(statement, values | {"most": MOST_DIFFERENT}).all()
    return [Outline(advertiser, ids.split(" "), *rest) for advertiser, ids, *rest in rows]


def read_whole(
    connection: Connection, domain: DomainName, outlines: Sequence[Outline]
) -> Sequence[StoredAd]:
    """Return the ads of some outlines, in their order."""
    missing = [one for one in outlines if one.stored is None]
    values = {
        "domain": domain.name,
        "advertisers": [one.advertiser_id for one in missing],
        "creatives": [one.ids[0] for one in missing],
    }
    rows = connection.execute(_WHOLE, values).all() if missing else ()
    faces = {(face.ad.advertiser_id, face.ad.creative_id): face for face in stored_ads(rows)}
    return [one.stored or _group(faces[one.advertiser_id, one.ids[0]], one) for one in outlines]


def stand_in(domain: DomainName, outline: Outline) -> StoredAd:
    """Return an ad with no more than its outline says: to be counted, and never to be shown."""
    creative, *copies = outline.ids
    shown = outline.first_shown, outline.last_shown, outline.days_shown
    ad = Ad(outline.advertiser_id, creative, None, FORMATS[outline.format], *shown, _NO_PREVIEW)
    content = Content(
        state=ContentState(outline.state),
        words=Words(outline.headline, display_url=outline.named, landing_url=outline.landing_url),
        wording=outline.wording,
        countries=None if outline.countries is None else tuple(outline.countries),
        platforms=None if outline.platforms is None else tuple(outline.platforms),
        looked_up=tuple(outline.looked_up),
    )
    return StoredAd(domain, ad, 0, _LATEST_CHECK, None, content, tuple(copies))


def conditions_of(query: DomainQuery, as_of: AsOf) -> tuple[str, dict[str, Any]]:
    """Return SQL for the time, format and advertiser of a query, and the values that it needs."""
    bounds = as_of.bounds(query.shown)
    values = {
        "first_after": bounds.first_after,
        "last_after": bounds.last_after,
        "last_until": bounds.last_until,
        "is_listed": True if bounds.listing else None,
        "first_until": end_of(as_of.until),
        "formats": format_codes(query.format),
        "advertiser": query.advertiser_id,
        "period": True if query.period else None,
    }
    chosen = " AND ".join(_CONDITIONS[name] for name, value in values.items() if value is not None)
    listing = bounds.listing.values if bounds.listing else {}
    return chosen, {**values, **listing, **query.period.values, "domain": query.domain.name}


def format_codes(ad_format: AdFormat | None) -> list[int]:
    """Return the stored code of a format, or those of all."""
    return sorted(FORMATS) if ad_format is None else [FORMAT_CODES[ad_format]]


def is_blank(content: Content) -> bool:
    """Return whether nothing is known of an ad, so that `read_outlines` leaves it out."""
    known = (content.wording, content.look, content.countries, content.platforms)
    return content.state is ContentState.WAITING and all(one is None for one in known)


def _group(face: StoredAd, outline: Outline) -> StoredAd:
    if len(outline.ids) == 1:
        return face
    ad = replace(
        face.ad,
        first_shown=outline.first_shown,
        last_shown=outline.last_shown,
        days_shown=outline.days_shown,
    )
    return replace(face, ad=ad, copies=tuple(outline.ids[1:]), newest_start=outline.newest_start)

"""Load all of a domain's ads whose content has been downloaded ("read"), merging duplicates.

The domain's page groups and counts these ads, however old they are. The work grows with their
number, not with all stored ads, so they are loaded as outlines: just the fields needed to count,
group and sort, at a fifth of the cost. `read_full_ads` then loads the ads to be displayed.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.ad_volume.running import IS_LISTED
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.archive.content import Words
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ads
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.period import IN_PERIOD_SQL
from ppcfetch.catalogue.views import ContentState, DomainQuery, Outline, StoredAd, StoredContent
from ppcfetch.days import ACTIVE_PERIOD, end_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once

MAX_DISTINCT_ADS = 10_000
"""A page counts at most this many distinct ads, the most recently shown first."""
_MAX_CHECK_ID = 2**63 - 1
"""Makes a placeholder ad count as still in the archive; the query already excluded removed ads."""
_NO_PREVIEW = Preview(PreviewKind.NONE)

READ_SINCE_SQL = f"""(
    SELECT least(max(last_shown), now()) - interval '{ACTIVE_PERIOD.days + 1} days'
    FROM domain_advertisers WHERE domain = :domain
)"""  # noqa: S608 -- our own names
"""Ads shown after this time are read by `ad_content.window`, and news of wordings waits for them.
It is measured from the domain's newest ad, not from today. The extra day allows for whole days."""

# The same join in two orders: starting from `ads`, and from `ad_content`. OFFSET 0 keeps the
# planner from reordering it. Both end in a WHERE clause, so that callers can append `AND …`.
_FROM_ADS_SQL = """
(SELECT * FROM ads WHERE domain = :domain AND {conditions} OFFSET 0) ad
CROSS JOIN LATERAL (
    SELECT * FROM ad_content
    WHERE domain = :domain AND advertiser_id = ad.advertiser_id AND creative_id = ad.creative_id
    OFFSET 0
) content
WHERE true
"""
FROM_CONTENT_SQL = """
ad_content content
CROSS JOIN LATERAL (
    SELECT format, first_shown, last_shown, days_shown, last_fetch_id FROM ads
    WHERE domain = :domain AND advertiser_id = content.advertiser_id
        AND creative_id = content.creative_id
    OFFSET 0
) ad
WHERE domain = :domain AND {conditions}
"""
"""Joins `ad_content` to `ads`. Fill in `{conditions}` with the SQL from `ad_filter_sql`."""

# One row per group of duplicate ads, with the fields of `Outline` as its columns. Duplicates have
# the same text (`wording`) or, without text, the same picture hash (`look`), and agree on format,
# advertiser, landing page, countries and platforms.
_SELECT_OUTLINES = """
SELECT content.advertiser_id,
    -- The first ID represents the group. It is the most recently shown, preferably with a picture.
    string_agg(
        content.creative_id, ' '
        ORDER BY picture IS NULL, last_shown DESC NULLS LAST, content.creative_id
    ) AS ids,
    -- The start of the group is NULL if any start is unknown.
    format, CASE WHEN count(first_shown) = count(*) THEN min(first_shown) END AS first,
    max(last_shown) AS last, max(days_shown) AS days, state, wording, headline COLLATE "C",
    CASE WHEN wording IS NULL THEN look END AS wordless_look, count(picture) > 0 AS has_picture,
    -- For an ad that is stored under its advertiser, this is the domain in its URL.
    CASE WHEN content.domain = content.advertiser_id THEN named_domain END AS named,
    split_part(landing_url, '?', 1) COLLATE "C" AS landing, countries, platforms, looked_up,
    NULL AS stored, max(first_shown) AS newest_start,
    CASE WHEN wording IS NULL THEN nullif(picture_text, '') END COLLATE "C" AS in_picture
FROM {source}
    AND (state <> 'waiting' OR num_nonnulls(wording, look, countries, platforms) > 0)
GROUP BY content.advertiser_id, format, wording, headline COLLATE "C", state, source, countries,
    wordless_look, landing, named, platforms, looked_up, in_picture
ORDER BY last DESC NULLS LAST, content.advertiser_id, ids LIMIT :most
"""

_SELECT_FULL_ADS = planned_once(f"""
SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = :domain AND advertiser_id = ad.advertiser AND creative_id = ad.creative
    OFFSET 0
) kept
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = kept.advertiser_id OFFSET 0
) advertisers ON true
{JOIN_CONTENT_SQL}
""")  # noqa: S608 -- our own names

_CONDITION_BY_FILTER = {
    "formats": "format = ANY(CAST(:formats AS smallint[]))",
    "advertiser": "advertiser_id = :advertiser",
    "first_after": "first_shown > :first_after",
    "first_until": "(first_shown > :first_until) IS NOT TRUE",
    "last_after": "last_shown > :last_after",
    "last_until": "(last_shown <= :last_until OR last_shown IS NULL)",
    "period": IN_PERIOD_SQL,
    "is_listed": IS_LISTED,
}


def read_outlines(
    connection: Connection, query: DomainQuery, as_of: AsOf, *, has_few_matches: bool
) -> Sequence[Outline]:
    """Return an outline per group of duplicates within the query's time, format and advertiser.

    `has_few_matches` means that fewer ads match the time filter than the domain has read ads. The
    join can then start from the recent ads and skip older ones.
    """
    conditions, parameters = ad_filter_sql(query, as_of)
    has_lower_bound = parameters["first_after"] or parameters["last_after"]
    starts_from_ads = has_few_matches and query.on is None and has_lower_bound
    source = _FROM_ADS_SQL if starts_from_ads else FROM_CONTENT_SQL
    statement = text(_SELECT_OUTLINES.format(source=source.format(conditions=conditions)))
    rows = connection.execute(statement, parameters | {"most": MAX_DISTINCT_ADS}).all()
    return [Outline(advertiser, ids.split(" "), *fields) for advertiser, ids, *fields in rows]


def read_full_ads(
    connection: Connection, domain: DomainName, outlines: Sequence[Outline]
) -> Sequence[StoredAd]:
    """Load the full ad for each outline that lacks it, and return all ads in the same order."""
    missing = [outline for outline in outlines if outline.stored is None]
    parameters = {
        "domain": domain.name,
        "advertisers": [outline.advertiser_id for outline in missing],
        "creatives": [outline.ids[0] for outline in missing],
    }
    rows = connection.execute(_SELECT_FULL_ADS, parameters).all() if missing else ()
    ads_by_key = {
        (stored.ad.advertiser_id, stored.ad.creative_id): stored for stored in stored_ads(rows)
    }
    return [
        outline.stored or _with_copies(ads_by_key[outline.advertiser_id, outline.ids[0]], outline)
        for outline in outlines
    ]


def placeholder_ad(domain: DomainName, outline: Outline) -> StoredAd:
    """Build a placeholder ad from an outline. It is fit for counting, but not for display."""
    creative_id, *copies = outline.ids
    ad = Ad(
        advertiser_id=outline.advertiser_id,
        creative_id=creative_id,
        advertiser_name=None,
        format=FORMATS_BY_CODE[outline.format],
        first_shown=outline.first_shown,
        last_shown=outline.last_shown,
        days_shown=outline.days_shown,
        preview=_NO_PREVIEW,
    )
    content = StoredContent(
        state=ContentState(outline.state),
        words=Words(outline.headline, display_url=outline.named, landing_url=outline.landing_url),
        wording=outline.wording,
        countries=None if outline.countries is None else tuple(outline.countries),
        platforms=None if outline.platforms is None else tuple(outline.platforms),
        looked_up=tuple(outline.looked_up),
    )
    return StoredAd(domain, ad, 0, _MAX_CHECK_ID, None, content, tuple(copies))


def ad_filter_sql(query: DomainQuery, as_of: AsOf) -> tuple[str, dict[str, Any]]:
    """Return an SQL condition for the query's time, format and advertiser, and its parameters."""
    # A category such as "new" becomes date bounds. Each parameter that is set adds its condition.
    bounds = as_of.bounds(query.shown)
    parameters = {
        "first_after": bounds.first_after,
        "last_after": bounds.last_after,
        "last_until": bounds.last_until,
        "is_listed": True if bounds.listing else None,
        "first_until": end_of(as_of.until),
        "formats": format_codes(query.format),
        "advertiser": query.advertiser_id,
        "period": True if query.period else None,
    }
    conditions = " AND ".join(
        _CONDITION_BY_FILTER[name] for name, value in parameters.items() if value is not None
    )
    listing = bounds.listing.values if bounds.listing else {}
    return conditions, {**parameters, **listing, **query.period.values, "domain": query.domain.name}


def format_codes(ad_format: AdFormat | None) -> list[int]:
    """Return a list with the format's database code, or with all codes for None."""
    return sorted(FORMATS_BY_CODE) if ad_format is None else [FORMAT_CODES[ad_format]]


def is_blank(content: StoredContent) -> bool:
    """Return whether nothing is known of an ad's content. `read_outlines` omits such ads."""
    fields = (content.wording, content.look, content.countries, content.platforms)
    return content.state is ContentState.WAITING and all(field is None for field in fields)


def _with_copies(representative: StoredAd, outline: Outline) -> StoredAd:
    """Give an ad the IDs of its duplicates, and dates that span the whole group."""
    if len(outline.ids) == 1:
        return representative
    ad = replace(
        representative.ad,
        first_shown=outline.first_shown,
        last_shown=outline.last_shown,
        days_shown=outline.days_shown,
    )
    return replace(
        representative, ad=ad, copies=tuple(outline.ids[1:]), newest_start=outline.newest_start
    )

"""Load all of a domain's *read* ads, whose text or picture has been downloaded.

A domain's page says which texts and landing pages are the most frequent, so it has to group and
count all read ads, however old they are. There may be thousands, of which the page shows a few.

They are therefore loaded as *outlines*: just the fields needed to count, group and sort, with one
outline for a whole group of duplicates, at a fifth of the cost. `read_full_ads` then loads the ads
to be displayed. The work grows with the number of read ads, not with all stored ads.

In these queries, `OFFSET 0` keeps the planner from reordering a join.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.ad_volume.running import is_listed_sql
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.archive.content import Words
from ppcfetch.catalogue.ads import (
    CONTENT_COLUMNS,
    EDITED_AT_SQL,
    JOIN_CONTENT_SQL,
    STORED_AD_COLUMNS,
    stored_ads,
)
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.period import in_period_sql
from ppcfetch.catalogue.views import ContentState, DomainQuery, Outline, StoredAd, StoredContent
from ppcfetch.days import ACTIVE_PERIOD, end_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import join_sql, run_sql

MAX_DISTINCT_ADS = 10_000
"""A page counts at most this many distinct ads, the most recently shown first."""
_MAX_CHECK_ID = 2**63 - 1
"""Makes a placeholder ad count as still in the archive; the query already excluded removed ads."""
_NO_PREVIEW = Preview(PreviewKind.NONE)


def read_since_sql(domain: str) -> Template:
    """Return SQL for the time from which a domain's ads have their content downloaded.

    `ad_content.window` downloads the ads that were last shown after this time, and news of changed
    ad texts waits for those downloads. It is 31 days before the domain's newest ad, not before
    today.
    """
    period = ACTIVE_PERIOD + timedelta(days=1)  # "Active" counts whole days, so allow one more.
    return t"""(
        SELECT least(max(last_shown), now()) - {period:literal}
        FROM domain_advertisers WHERE domain = {domain}
    )"""


def read_outlines(
    connection: Connection, query: DomainQuery, as_of: AsOf, *, has_few_matches: bool
) -> Sequence[Outline]:
    """Return an outline per group of duplicates within the query's time, format and advertiser.

    `has_few_matches` means that fewer ads match the time filter than the domain has read ads. The
    join can then start from the recent ads and skip older ones.
    """
    bounds = as_of.bounds(query.shown)
    has_lower_bound = bounds.first_after or bounds.last_after
    if has_few_matches and query.on is None and has_lower_bound:
        matching_ads = _from_ads_sql(query, as_of)
    else:
        matching_ads = from_content_sql(query, as_of)
    # One row per group of duplicate ads. The columns are the fields of `Outline`, in their order.
    # Duplicates have the same text (`wording`) or, without text, the same picture hash (`look`),
    # and agree on format, advertiser, landing page, countries and platforms.
    # COLLATE "C" compares texts byte by byte, which is faster than by the rules of a language.
    statement = t"""
        SELECT content.advertiser_id,
            -- The first ID represents the group. It is the most recently shown, preferably with a
            -- picture.
            string_agg(
                content.creative_id, ' '
                ORDER BY picture IS NULL, last_shown DESC NULLS LAST, content.creative_id
            ) AS ids,
            format,
            -- The start of the group is NULL if any start is unknown.
            CASE WHEN count(first_shown) = count(*) THEN min(first_shown) END AS group_first_shown,
            max(last_shown) AS group_last_shown,
            max(days_shown) AS group_days_shown,
            state,
            wording,
            headline COLLATE "C",
            CASE WHEN wording IS NULL THEN look END AS wordless_look,
            count(picture) > 0 AS has_picture,
            -- For an ad that is stored under its advertiser, this is the domain in its URL.
            CASE WHEN content.domain = content.advertiser_id THEN named_domain END AS named_in_url,
            split_part(landing_url, '?', 1) COLLATE "C" AS landing_without_query,
            countries,
            platforms,
            looked_up,  -- The countries and platforms in which we have searched for the ad.
            NULL AS stored,  -- The full ad is not loaded.
            max(first_shown) AS newest_start,
            CASE WHEN wording IS NULL THEN nullif(picture_text, '') END COLLATE "C" AS in_picture,
            max({EDITED_AT_SQL}) AS edited_at
        FROM {matching_ads}  -- This fragment ends in a WHERE clause.
            -- Leave out the ads of which nothing is known yet, as `is_blank` defines them.
            AND (state <> 'waiting' OR num_nonnulls(wording, look, countries, platforms) > 0)
        GROUP BY content.advertiser_id, format, wording, headline COLLATE "C", state, source,
            countries, wordless_look, landing_without_query, named_in_url, platforms, looked_up,
            in_picture
        ORDER BY group_last_shown DESC NULLS LAST, content.advertiser_id, ids
        LIMIT {MAX_DISTINCT_ADS}
    """
    rows = run_sql(connection, statement).all()
    return [Outline(advertiser, ids.split(" "), *fields) for advertiser, ids, *fields in rows]


def read_full_ads(
    connection: Connection, domain: DomainName, outlines: Sequence[Outline]
) -> Sequence[StoredAd]:
    """Load the full ad for each outline that lacks it, and return all ads in the same order."""
    missing = [outline for outline in outlines if outline.stored is None]
    ads_by_key = {}
    for stored in _read_representatives(connection, domain, missing):
        ads_by_key[stored.ad.advertiser_id, stored.ad.creative_id] = stored

    full_ads = []
    for outline in outlines:
        if outline.stored:
            full_ads.append(outline.stored)
        else:
            representative = ads_by_key[outline.advertiser_id, outline.ids[0]]
            full_ads.append(_with_copies(representative, outline))
    return full_ads


def _read_representatives(
    connection: Connection, domain: DomainName, outlines: Sequence[Outline]
) -> Sequence[StoredAd]:
    """Load the first ad of each outline, in no particular order."""
    if not outlines:
        return []
    advertiser_ids = [outline.advertiser_id for outline in outlines]
    creative_ids = [outline.ids[0] for outline in outlines]
    # The imported fragments expect the ads under the name `selected`.
    query = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(CAST({advertiser_ids} AS text[]), CAST({creative_ids} AS text[]))
            AS ad (advertiser, creative)
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = {domain.name} AND advertiser_id = ad.advertiser
                AND creative_id = ad.creative
            OFFSET 0
        ) selected
        LEFT JOIN LATERAL (
            SELECT name FROM advertisers WHERE advertiser_id = selected.advertiser_id OFFSET 0
        ) advertisers ON true
        {JOIN_CONTENT_SQL}
    """
    return stored_ads(run_sql(connection, query, plan_once=True).all())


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
        words=Words(
            outline.headline, display_url=outline.named_domain, landing_url=outline.landing_url
        ),
        wording=outline.wording,
        countries=None if outline.countries is None else tuple(outline.countries),
        platforms=None if outline.platforms is None else tuple(outline.platforms),
        looked_up=tuple(outline.looked_up),
        edited_at=outline.edited_at,
    )
    return StoredAd(
        domain,
        ad,
        first_check_id=0,
        last_check_id=_MAX_CHECK_ID,
        changed_check_id=None,
        content=content,
        copies=tuple(copies),
    )


def from_content_sql(query: DomainQuery, as_of: AsOf) -> Template:
    """Return a join of `ad_content` to the `ads` that pass `ad_filter_sql`.

    It ends in a WHERE clause, so that callers can append `AND …`.
    """
    return t"""
        ad_content content
        CROSS JOIN LATERAL (
            SELECT format, first_shown, last_shown, days_shown, last_fetch_id FROM ads
            WHERE domain = {query.domain.name} AND advertiser_id = content.advertiser_id
                AND creative_id = content.creative_id
            OFFSET 0
        ) ad
        WHERE domain = {query.domain.name} AND {ad_filter_sql(query, as_of)}
    """


def _from_ads_sql(query: DomainQuery, as_of: AsOf) -> Template:
    """Return the join of `from_content_sql` in the other order, starting from `ads`."""
    conditions = ad_filter_sql(query, as_of)
    return t"""
        (SELECT * FROM ads WHERE domain = {query.domain.name} AND {conditions} OFFSET 0) ad
        CROSS JOIN LATERAL (
            SELECT * FROM ad_content
            WHERE domain = {query.domain.name} AND advertiser_id = ad.advertiser_id
                AND creative_id = ad.creative_id
            OFFSET 0
        ) content
        WHERE true
    """


def ad_filter_sql(query: DomainQuery, as_of: AsOf) -> Template:
    """Return an SQL condition for the query's time, format and advertiser."""
    # A category such as "new" becomes date bounds.
    bounds = as_of.bounds(query.shown)
    conditions = []
    if bounds.first_after:
        conditions.append(t"first_shown > {bounds.first_after}")
    if bounds.last_after:
        conditions.append(t"last_shown > {bounds.last_after}")
    if bounds.last_until:
        conditions.append(t"(last_shown <= {bounds.last_until} OR last_shown IS NULL)")
    if bounds.listing:
        conditions.append(is_listed_sql(bounds.listing))
    if first_until := end_of(as_of.until):
        conditions.append(t"(first_shown > {first_until}) IS NOT TRUE")
    conditions.append(t"format = ANY(CAST({format_codes(query.format)} AS smallint[]))")
    if query.advertiser_id is not None:
        conditions.append(t"advertiser_id = {query.advertiser_id}")
    if query.period:
        conditions.append(in_period_sql(query.period))
    return join_sql(t" AND ", conditions)


def format_codes(ad_format: AdFormat | None) -> list[int]:
    """Return a list with the format's database code, or with all codes for None."""
    if ad_format is None:
        return sorted(FORMATS_BY_CODE)
    return [FORMAT_CODES[ad_format]]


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
        representative,
        ad=ad,
        content=replace(representative.content, edited_at=outline.edited_at),
        copies=tuple(outline.ids[1:]),
        newest_start=outline.newest_start,
    )

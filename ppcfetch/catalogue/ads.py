"""Read a domain's stored ads, a page at a time, and turn their rows into `StoredAd` records.

A visitor browses the ads of oak.example, newest first, and clicks "Older". That link has a *page
token*, which names the last ad that the visitor saw, and `list_ads` returns the ads after that one.
`ad_scan` builds the SQL that finds them, at the same cost however many ads the domain has.

Other modules that select ads use `STORED_AD_COLUMNS`, `CONTENT_COLUMNS` and `JOIN_CONTENT_SQL` with
`stored_ad`. Their query must give its ads the alias `selected`. The join then adds their text
as `content`, and their pictures as `image`.
"""

from collections.abc import Sequence
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE, PREVIEW_KINDS_BY_CODE
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.catalogue.ad_scan import AdScan, SortKey, is_small_advertiser
from ppcfetch.catalogue.page_token import LOWEST_ID, PageToken, read_page_token
from ppcfetch.catalogue.period import MAX_SCANNED_ADS
from ppcfetch.catalogue.views import (
    AdList,
    AdQuery,
    AdSort,
    ContentState,
    StoredAd,
    StoredContent,
    StoredPicture,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.rows import as_named_tuple, as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql

MAX_COLLECTED_ADS = 50_000
"""An advertiser's ads are collected and sorted without the indexes only up to this number."""

_MAX_DOMAINS = 100
"""At most this many domains are listed for one ad. Usually there is only one."""

_UNREAD_CONTENT = StoredContent()

STORED_AD_COLUMNS = t"""
selected.domain, selected.advertiser_id, selected.creative_id, selected.format,
selected.first_shown, selected.last_shown, selected.days_shown, selected.preview_kind,
selected.preview_url, selected.preview_width, selected.preview_height, selected.first_fetch_id,
selected.last_fetch_id, selected.changed_fetch_id
"""
"""The columns of `ads`, under the alias `selected`, that `stored_ad` needs."""

EDITED_AT_SQL = t"CAST(content.earlier -> -1 ->> 'until' AS timestamptz)"
"""When an ad's latest edit was found. `earlier` is a JSON array of the ad's former texts."""

CONTENT_COLUMNS = t"""
content.state, content.problem, content.source, content.headline, content.description,
content.display_url, content.business, content.call_to_action, content.sitelinks,
content.landing_url, content.language, content.video_id, content.look, content.wording,
content.countries, content.platforms, content.looked_up, content.picture_text, content.read_by,
content.unread, image.hash, image.width, image.height, {EDITED_AT_SQL} AS edited_at
"""
"""The text and picture columns that `stored_ad` needs. They require `JOIN_CONTENT_SQL`."""

# OFFSET 0 forces one index look-up per ad, because the planner cannot know how few they are.
JOIN_CONTENT_SQL = t"""
LEFT JOIN LATERAL (
    SELECT * FROM ad_content
    WHERE domain = selected.domain AND advertiser_id = selected.advertiser_id
        AND creative_id = selected.creative_id
    OFFSET 0
) content ON true
LEFT JOIN LATERAL (
    SELECT hash, width, height FROM pictures WHERE hash = content.picture OFFSET 0
) image ON true
"""
"""Joins the ads in `selected` to their text (alias `content`) and their picture (alias `image`)."""


def list_ads(
    connection: Connection,
    query: AdQuery,
    limit: int,
    *,
    max_collected: int = MAX_COLLECTED_ADS,
    max_scanned: int = MAX_SCANNED_ADS,
) -> AdList:
    """Return one page of ads. An invalid page token is ignored.

    The ads of an advertiser with at most `max_collected` ads in the domain are collected first.
    With a period, only about `max_scanned` ads are scanned, so a short or empty page need not be
    the last.
    """
    is_small = is_small_advertiser(connection, query, max_collected)
    # One ad more than a page shows whether another page follows.
    scan = AdScan(query, count=limit + 1, is_small_advertiser=is_small)

    if not query.after and (end := _read_sort_key(query.before, query.sort)):
        newer_page = _list_newer_ads(connection, scan, end, limit, max_scanned=max_scanned)
        if newer_page is not None:
            return newer_page
        # At most one page of ads precedes the token, so return the whole first page instead.
    return _list_older_ads(connection, scan, limit, max_scanned)


def _list_newer_ads(
    connection: Connection, scan: AdScan, end: SortKey, limit: int, *, max_scanned: int
) -> AdList | None:
    """Return the page that ends just before `end`; None if no ad is newer than that page."""
    horizon = scan.find_newer_horizon(connection, end, max_ads=max_scanned)
    rows = _read_rows(connection, scan, scan.newer_ads_sql(end, horizon))
    if len(rows) <= limit:
        return None
    page_rows = rows[1:]  # The extra ad is the newest.
    return AdList(
        ads=tuple(stored_ads(page_rows)),
        older=_encode_token(page_rows[-1], scan.query.sort),
        newer=_encode_token(page_rows[0], scan.query.sort),
    )


def _list_older_ads(connection: Connection, scan: AdScan, limit: int, max_scanned: int) -> AdList:
    """Return the page that follows the query's token `after`, or else the first page."""
    query = scan.query
    start = _read_sort_key(query.after, query.sort)
    horizon = scan.find_older_horizon(connection, start, max_ads=max_scanned)
    rows = _read_rows(connection, scan, scan.older_ads_sql(start, horizon))
    page_rows = rows[:limit]

    newer_token = None
    if page_rows and start is not None:
        newer_token = _encode_token(page_rows[0], query.sort)
    older_token = None
    if len(rows) > limit:
        older_token = _encode_token(page_rows[-1], query.sort)
    elif horizon is not None:
        # The scan gave up at the time `horizon`. The next page begins with the first possible ad
        # of that time.
        older_token = PageToken(query.sort, horizon, LOWEST_ID, LOWEST_ID).encoded()
    return AdList(ads=tuple(stored_ads(page_rows)), older=older_token, newer=newer_token)


def newest_ads(
    connection: Connection, query: AdQuery, count: int, *, before: datetime | None = None
) -> Sequence[StoredAd]:
    """Return up to `count` ads in the query's order, going back from `before` if given."""
    start = None
    if before is not None:
        start = SortKey(before, advertiser_id="", creative_id="")
    is_small = is_small_advertiser(connection, query, MAX_COLLECTED_ADS)
    scan = AdScan(query, count, is_small)
    return stored_ads(_read_rows(connection, scan, scan.older_ads_sql(start)))


def unread_or_young_ads(
    connection: Connection, query: AdQuery, count: int, young_from: datetime
) -> Sequence[StoredAd]:
    """Filter `newest_ads` to ads whose content is unread or that began since `young_from`."""
    is_small = is_small_advertiser(connection, query, MAX_COLLECTED_ADS)
    scan = AdScan(query, count, is_small)
    is_unread_or_young = t"coalesce(state, 'waiting') = 'waiting' OR first_shown >= {young_from}"
    rows = _read_rows(connection, scan, scan.older_ads_sql(start=None), is_unread_or_young)
    return stored_ads(rows)


def read_ad_records(
    connection: Connection, advertiser_id: str, creative_id: str
) -> Sequence[StoredAd]:
    """Return an ad, once for each domain that it leads to. Raises: NotFound."""
    query = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS} FROM (
            SELECT * FROM ads WHERE advertiser_id = {advertiser_id} AND creative_id = {creative_id}
            ORDER BY domain LIMIT {_MAX_DOMAINS}
        ) selected LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY selected.domain
    """
    rows = run_sql(connection, query, plan_once=True).all()
    if not rows:
        raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
    return tuple(map(stored_ad, rows))


def _read_rows(
    connection: Connection, scan: AdScan, select_ads: Template, condition: Template = t"true"
) -> Sequence[Row[Any]]:
    """Run one of a scan's queries, and return its ads with their content, newest first.

    `condition` filters the ads that the scan has found, and may use their content.
    """
    select_with_content = t"""
        {scan.with_clause_sql()}
        SELECT selected.*, advertisers.name, {CONTENT_COLUMNS}
        FROM ({select_ads}) selected
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
        WHERE {condition}
        ORDER BY {scan.sort_column} DESC NULLS LAST, selected.advertiser_id, selected.creative_id
    """
    return run_sql(connection, select_with_content).all()


def _read_sort_key(token_text: str | None, sort: AdSort) -> SortKey | None:
    token = read_page_token(token_text, sort)
    if token is None:
        return None
    return SortKey(token.shown, token.advertiser_id, token.creative_id)


def _encode_token(row: Row[Any], sort: AdSort) -> str:
    shown = row.last_shown if sort is AdSort.LAST_SHOWN else row.first_shown
    return PageToken(sort, shown, row.advertiser_id, row.creative_id).encoded()


def stored_ad(row: Row[Any]) -> StoredAd:
    """Build an ad from a row's `STORED_AD_COLUMNS`, `CONTENT_COLUMNS` and the advertiser's name."""
    return _ad_from_row(as_named_tuple(row))


def stored_ads(rows: Sequence[Row[Any]]) -> list[StoredAd]:
    """Apply `stored_ad` to rows that all come from the same statement."""
    return list(map(_ad_from_row, as_named_tuples(rows)))


def _ad_from_row(row: Row[Any]) -> StoredAd:
    preview = PREVIEW_KINDS_BY_CODE.get(row.preview_kind, PreviewKind.NONE)
    return StoredAd(
        domain=DomainName(row.domain),
        ad=Ad(
            advertiser_id=row.advertiser_id,
            creative_id=row.creative_id,
            advertiser_name=row.name,
            format=FORMATS_BY_CODE.get(row.format, AdFormat.UNKNOWN),
            first_shown=row.first_shown,
            last_shown=row.last_shown,
            days_shown=row.days_shown,
            preview=Preview(preview, row.preview_url, row.preview_width, row.preview_height),
        ),
        first_check_id=row.first_fetch_id,
        last_check_id=row.last_fetch_id,
        changed_check_id=row.changed_fetch_id,
        content=_content_from_row(row),
    )


def _content_from_row(row: Row[Any]) -> StoredContent:
    if not row.state:  # The ad has no row in `ad_content`.
        return _UNREAD_CONTENT
    picture = None
    if row.hash is not None:
        picture = StoredPicture(row.hash, row.width, row.height)
    return StoredContent(
        state=ContentState(row.state),
        problem=row.problem,
        source=None if row.source is None else TextOrigin(row.source),
        words=Words(
            headline=row.headline,
            description=row.description,
            display_url=row.display_url,
            business=row.business,
            call_to_action=row.call_to_action,
            sitelinks=tuple(row.sitelinks),
            landing_url=row.landing_url,
            language=row.language,
            video_id=row.video_id,
        ),
        picture=picture,
        look=row.look,
        wording=row.wording,
        countries=None if row.countries is None else tuple(row.countries),
        picture_text=row.picture_text or None,
        platforms=None if row.platforms is None else tuple(row.platforms),
        looked_up=tuple(row.looked_up),
        read_by=row.read_by,
        unread=row.unread,
        edited_at=row.edited_at,
    )

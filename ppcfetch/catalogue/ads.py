"""Paginate a domain's stored ads. A page costs the same, however many ads the domain has.

The indexes sort each ad format separately, newest first and undated ads last. Starting at the page
token, a query reads a few dated and a few undated rows per format and merges them, so filters do
not scan ads that they discard. The ads of a platform, or of an advertiser with few of the domain's
ads, are collected into a temporary set first; a large advertiser's ads use the indexes directly.

A period filter limits one date through the index, but must test the other row by row. To bound that
work, a page ends at a *horizon*, the day by which it has scanned enough ads, even if it is not
full.
"""

import base64
import binascii
import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, timedelta
from functools import partial
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.running import is_listed_sql
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE, PREVIEW_KINDS_BY_CODE
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.catalogue.period import MAX_SCANNED_ADS, in_period_sql
from ppcfetch.catalogue.views import (
    AdList,
    AdQuery,
    AdSort,
    ContentState,
    StoredAd,
    StoredContent,
    StoredPicture,
)
from ppcfetch.days import archive_day_sql, end_of, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.rows import as_named_tuple, as_named_tuples
from ppcfetch.infrastructure.database.sql import join_sql, run_sql

MAX_COLLECTED_ADS = 50_000
"""An advertiser's ads are collected and sorted without the indexes only up to this number."""

_MAX_DOMAINS = 100
"""At most this many domains are listed for one ad. Usually there is only one."""


MAX_TOKEN_LENGTH = 400
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_ID_PATTERN = re.compile(r"[\x21-\x7e]{1,64}")
_LOWEST_ID = "!"
_TOKEN_PART_COUNT = 4
_UNREAD_CONTENT = StoredContent()
_SORT_COLUMNS = {AdSort.FIRST_SHOWN: t"first_shown", AdSort.LAST_SHOWN: t"last_shown"}

STORED_AD_COLUMNS = t"""
kept.domain, kept.advertiser_id, kept.creative_id, kept.format, kept.first_shown, kept.last_shown,
kept.days_shown, kept.preview_kind, kept.preview_url, kept.preview_width, kept.preview_height,
kept.first_fetch_id, kept.last_fetch_id, kept.changed_fetch_id
"""
"""The columns of `ads`, under the alias `kept`, that `stored_ad` needs."""

CONTENT_COLUMNS = t"""
said.state, said.problem, said.source, said.headline, said.description, said.display_url,
said.business, said.call_to_action, said.sitelinks, said.landing_url, said.language, said.video_id,
said.look, said.wording, said.countries, said.platforms, said.looked_up, said.picture_text,
said.read_by, said.unread, seen.hash, seen.width, seen.height,
CAST(said.earlier -> -1 ->> 'until' AS timestamptz) AS edited_at
"""
"""The text and picture columns that `stored_ad` needs. They require `JOIN_CONTENT_SQL`."""

# OFFSET 0 forces one index look-up per ad, because the planner cannot know that `kept` is small.
JOIN_CONTENT_SQL = t"""
LEFT JOIN LATERAL (
    SELECT * FROM ad_content
    WHERE domain = kept.domain AND advertiser_id = kept.advertiser_id
        AND creative_id = kept.creative_id
    OFFSET 0
) said ON true
LEFT JOIN LATERAL (
    SELECT hash, width, height FROM pictures WHERE hash = said.picture OFFSET 0
) seen ON true
"""
"""Joins the ads in `kept` to their text (alias `said`) and their picture (alias `seen`)."""


@dataclass(frozen=True, slots=True)
class PageToken:
    """A pagination cursor: the sort key of the ad at which a listing continues."""

    sort: AdSort
    shown: datetime | None
    """None if the ad's date is unknown. Such ads come last."""
    advertiser_id: str
    creative_id: str

    def encoded(self) -> str:
        """Return the token as text for a link."""
        shown = None if self.shown is None else (self.shown - _EPOCH) // _MICROSECOND
        parts = [self.sort.value, shown, self.advertiser_id, self.creative_id]
        raw = json.dumps(parts, separators=(",", ":")).encode()
        return base64.urlsafe_b64encode(raw).decode("ascii").rstrip("=")


@dataclass(frozen=True, slots=True)
class _DateRange:
    """The range of the sort column to scan, and whether to add ads that lack that date."""

    since: datetime | None
    """This bound is exclusive."""
    until: datetime | None
    with_undated: bool


@dataclass(frozen=True, slots=True)
class _Scan:
    """What a listing reads of each ad format, and where it starts."""

    ads: Template
    """A query for the filtered ads of `wanted.format`. It ends in a WHERE clause."""
    column: Template
    """The date by which the ads are sorted."""
    date_range: _DateRange
    count: int
    is_dated: bool
    """False after an undated token, which only undated ads follow."""
    shown: datetime | str
    """The date at which to start, which may be "infinity" or "-infinity"."""
    key: Template
    """The advertiser ID and creative ID at which to start among the ads of that date."""


def read_page_token(text: str | None, sort: AdSort) -> PageToken | None:
    """Decode a page token. Return None if it is missing, invalid or for another sort order."""
    if text is None or len(text) > MAX_TOKEN_LENGTH or not text.isascii():
        return None
    try:
        parts = json.loads(base64.b64decode(text + "=" * (-len(text) % 4), b"-_", validate=True))
        return _token_from_json(parts, sort)
    except binascii.Error, ValueError, OverflowError, RecursionError:
        return None


def list_ads(
    connection: Connection,
    query: AdQuery,
    limit: int,
    *,
    max_collected: int = MAX_COLLECTED_ADS,
    looked_at: int = MAX_SCANNED_ADS,
) -> AdList:
    """Return one page of ads. An invalid page token is ignored.

    The ads of an advertiser with at most `max_collected` ads in the domain are collected first.
    With a period, only about `looked_at` ads are scanned, so a short or empty page need not be
    the last.
    """
    collect = _is_small_advertiser(connection, query, max_collected)
    read = partial(_read_rows, connection, query, collect=collect, count=limit + 1)
    find_horizon = partial(_find_horizon, connection, query, max_ads=looked_at)
    before = None if query.after else read_page_token(query.before, query.sort)
    if before is not None:
        until = None if collect else find_horizon(before, is_backwards=False)
        rows = read(_newer_ads_sql, before, date_range=_date_range(query, until=until))
        if len(rows) > limit:
            page_rows = rows[1:]
            return _build_page(page_rows, query.sort, newer=page_rows[0], older=page_rows[-1])
        # Less than a page is left before the token: return the whole first page.
    after = read_page_token(query.after, query.sort)
    since = None if collect else find_horizon(after, is_backwards=True)
    rows = read(_older_ads_sql, after, date_range=_date_range(query, since=since))
    page_rows = rows[:limit]
    page = _build_page(
        page_rows,
        query.sort,
        newer=page_rows[0] if page_rows and after is not None else None,
        older=page_rows[-1] if len(rows) > limit else None,
    )
    if since is None or page.older:
        return page
    # The scan stopped at the horizon, so the next page continues from there.
    return replace(page, older=PageToken(query.sort, since, _LOWEST_ID, _LOWEST_ID).encoded())


def newest_ads(
    connection: Connection, query: AdQuery, count: int, *, before: datetime | None = None
) -> Sequence[StoredAd]:
    """Return up to `count` ads in the query's order, going back from `before` if given."""
    start = None if before is None else PageToken(query.sort, before, "", "")
    collect = _is_small_advertiser(connection, query, MAX_COLLECTED_ADS)
    rows = _read_rows(connection, query, _older_ads_sql, start, collect=collect, count=count)
    return stored_ads(rows)


def unread_or_young_ads(
    connection: Connection, query: AdQuery, count: int, young_from: datetime
) -> Sequence[StoredAd]:
    """Filter `newest_ads` to ads whose content is unread or that began since `young_from`."""
    collect = _is_small_advertiser(connection, query, MAX_COLLECTED_ADS)
    where = t"WHERE coalesce(state, 'waiting') = 'waiting' OR first_shown >= {young_from}"
    rows = _read_rows(
        connection, query, _older_ads_sql, None, collect=collect, count=count, where=where
    )
    return stored_ads(rows)


def read_ad_records(
    connection: Connection, advertiser_id: str, creative_id: str
) -> Sequence[StoredAd]:
    """Return an ad, once for each domain that it leads to. Raises: NotFound."""
    query = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS} FROM (
            SELECT * FROM ads WHERE advertiser_id = {advertiser_id} AND creative_id = {creative_id}
            ORDER BY domain LIMIT {_MAX_DOMAINS}
        ) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY kept.domain
    """
    rows = run_sql(connection, query, plan_once=True).all()
    if not rows:
        raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
    return tuple(map(stored_ad, rows))


def _date_range(
    query: AdQuery, *, since: datetime | None = None, until: datetime | None = None
) -> _DateRange:
    """Return the range of sort dates that the query covers; `since` and `until` are horizons."""
    bounds, period = query.bounds, query.period
    if query.sort is AdSort.FIRST_SHOWN:
        since = since or bounds.first_after
        return _DateRange(since, until or period.end, with_undated=since is None)
    # Sorted by last showing. The lower bound is exclusive, so it lies just before the period.
    since = since or bounds.last_after
    before_period = period.start - _MICROSECOND if period.start else None
    lower_bound = max(filter(None, [since, before_period]), default=None)
    return _DateRange(lower_bound, until or bounds.last_until, with_undated=since is None)


def _find_horizon(
    connection: Connection,
    query: AdQuery,
    token: PageToken | None,
    *,
    max_ads: int,
    is_backwards: bool,
) -> datetime | None:
    """Return the time at which a scan has passed `max_ads` ads, or None if no limit is needed."""
    by_first_shown = query.sort is AdSort.FIRST_SHOWN
    # A horizon is needed only if the period limits the date that the index is not sorted by.
    unindexed_bound = query.period.first if by_first_shown else query.period.last
    if query.platform or not unindexed_bound:
        return None
    token_date = token.shown if token else None
    if is_backwards and token and not token_date:  # Only undated ads are left.
        return None
    date_range = _date_range(query)
    if is_backwards:
        since, until = date_range.since, token_date or date_range.until
    else:
        since, until = token_date, date_range.until
    since_day = archive_day_sql(t"CAST({since or '-infinity'} AS timestamptz)")
    until_day = archive_day_sql(t"CAST({until or 'infinity'} AS timestamptz)")
    advertiser_id = query.advertiser_id or ""
    direction = -1 if is_backwards else 1
    # The day comes from a running total of the daily counters. Only whole days count, so that the
    # result is always inside the range.
    statement = t"""
        SELECT day FROM (
            SELECT day, sum(sum(CASE WHEN {by_first_shown} THEN started ELSE ended END))
                OVER (ORDER BY (day - date 'epoch') * {direction}) AS passed
            FROM ad_days
            WHERE domain = {query.domain.name} AND advertiser_id = {advertiser_id}
                AND day > {since_day} AND day < {until_day}
            GROUP BY day
        ) days
        WHERE passed > {max_ads} ORDER BY passed, (day - date 'epoch') * {direction} LIMIT 1
    """
    day: date | None = run_sql(connection, statement).scalar()
    if day is None:
        return None
    return start_of(day) - _MICROSECOND if is_backwards else end_of(day)


def _read_rows(  # noqa: PLR0913 - keywords with defaults
    connection: Connection,
    query: AdQuery,
    scan_sql: Callable[[_Scan], Template],
    token: PageToken | None,
    *,
    collect: bool,
    count: int,
    date_range: _DateRange | None = None,
    where: Template = t"",
) -> Sequence[Row[Any]]:
    """Return the ads that `scan_sql` finds from a token on, newest first, with their content.

    `collect` gathers the advertiser's ads first. `where` filters the `count` ads that were found.
    """
    with_clause, source = _source_sql(query, collect=collect)
    scan = _plan_scan(query, source, token, date_range or _date_range(query), count=count)
    formats = sorted(FORMATS_BY_CODE) if query.format is None else [FORMAT_CODES[query.format]]
    statement = t"""
        {with_clause}
        SELECT kept.*, advertisers.name, {CONTENT_COLUMNS} FROM (
            SELECT found.* FROM unnest(CAST({formats} AS smallint[])) AS wanted (format)
            {scan_sql(scan)}
        ) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
        {where}
        ORDER BY {scan.column} DESC NULLS LAST, kept.advertiser_id, kept.creative_id
    """
    return run_sql(connection, statement).all()


def _source_sql(query: AdQuery, *, collect: bool) -> tuple[Template, Template]:
    """Return a WITH clause, which may be empty, and the table in which to look for the ads."""
    if query.platform:
        collected = t"""
            SELECT ad.* FROM ad_content content CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE domain = {query.domain.name} AND advertiser_id = content.advertiser_id
                    AND creative_id = content.creative_id
                OFFSET 0
            ) ad
            WHERE content.domain = {query.domain.name}
                AND CAST({query.platform} AS text) = ANY(platforms)
        """
    elif collect:
        collected = t"""
            SELECT * FROM ads
            WHERE domain = {query.domain.name} AND advertiser_id = {query.advertiser_id}
        """
    else:
        return t"", t"ads"
    return t"WITH collected AS MATERIALIZED ({collected})", t"collected"


def _plan_scan(
    query: AdQuery, source: Template, token: PageToken | None, date_range: _DateRange, *, count: int
) -> _Scan:
    conditions = [t"domain = {query.domain.name} AND format = wanted.format"]
    if query.advertiser_id is None:
        conditions.append(t"true")
    else:
        conditions.append(t"advertiser_id = {query.advertiser_id}")
    if query.bounds.listing:
        conditions.append(is_listed_sql(query.bounds.listing))
    if query.period:
        conditions.append(in_period_sql(query.period))

    if token is None:  # All ads qualify.
        shown, advertiser_id, creative_id = date_range.until or "infinity", "", ""
    else:
        shown = token.shown or "-infinity"
        advertiser_id, creative_id = token.advertiser_id, token.creative_id
    return _Scan(
        ads=t"SELECT * FROM {source} WHERE {join_sql(t' AND ', conditions)}",
        column=_SORT_COLUMNS[query.sort],
        date_range=date_range,
        count=count,
        is_dated=token is None or token.shown is not None,
        shown=shown,
        key=t"({advertiser_id}, {creative_id})",
    )


def _older_ads_sql(scan: _Scan) -> Template:
    """Return the join and sorting by which `_read_rows` finds the ads after the page token."""
    column, since = scan.column, scan.date_range.since or "-infinity"
    return t"""
        CROSS JOIN LATERAL (
            (
                {scan.ads} AND {column} > {since} AND {column} <= {scan.shown}
                    AND ({column} < {scan.shown} OR (advertiser_id, creative_id) > {scan.key})
                ORDER BY {column} DESC NULLS LAST, advertiser_id, creative_id LIMIT {scan.count}
            ) UNION ALL (
                -- Undated ads come last. After a dated token, they are read from their start.
                {scan.ads} AND {scan.date_range.with_undated} AND {column} IS NULL
                    AND ({scan.is_dated} OR (advertiser_id, creative_id) > {scan.key})
                ORDER BY advertiser_id, creative_id LIMIT {scan.count}
            )
        ) found
        ORDER BY {column} DESC NULLS LAST, advertiser_id, creative_id LIMIT {scan.count}
    """


def _newer_ads_sql(scan: _Scan) -> Template:
    """Return the join and sorting for the ads that directly precede the page token."""
    column, until = scan.column, scan.date_range.until or "infinity"
    return t"""
        CROSS JOIN LATERAL (
            (
                {scan.ads} AND NOT {scan.is_dated} AND {column} IS NULL
                    AND (advertiser_id, creative_id) < {scan.key}
                ORDER BY advertiser_id DESC, creative_id DESC LIMIT {scan.count}
            ) UNION ALL (
                {scan.ads} AND {column} >= {scan.shown} AND {column} <= {until}
                    AND ({column} > {scan.shown} OR (advertiser_id, creative_id) < {scan.key})
                ORDER BY {column} NULLS FIRST, advertiser_id DESC, creative_id DESC
                LIMIT {scan.count}
            )
        ) found
        ORDER BY {column} NULLS FIRST, advertiser_id DESC, creative_id DESC LIMIT {scan.count}
    """


def _is_small_advertiser(connection: Connection, query: AdQuery, max_collected: int) -> bool:
    """Return whether the query's advertiser has at most `max_collected` ads, and no majority."""
    if query.advertiser_id is None:
        return False
    # If an advertiser has most of the domain's ads, scanning the domain's index is faster.
    statement = t"""
        SELECT advertiser.ads <= least({max_collected}, domains.ads - advertiser.ads)
        FROM domain_advertisers advertiser JOIN domains USING (domain)
        WHERE domain = {query.domain.name} AND advertiser_id = {query.advertiser_id}
    """
    return run_sql(connection, statement, plan_once=True).scalar() is not False


def _build_page(
    rows: Sequence[Row[Any]], sort: AdSort, *, newer: Row[Any] | None, older: Row[Any] | None
) -> AdList:
    return AdList(
        ads=tuple(stored_ads(rows)),
        older=None if older is None else _encode_token(older, sort),
        newer=None if newer is None else _encode_token(newer, sort),
    )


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
        content=_content_from_row(row) if row.state else _UNREAD_CONTENT,
    )


def _content_from_row(row: Row[Any]) -> StoredContent:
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
        picture=None if row.hash is None else StoredPicture(row.hash, row.width, row.height),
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


def _token_from_json(parts: object, sort: AdSort) -> PageToken | None:
    if not isinstance(parts, list) or len(parts) != _TOKEN_PART_COUNT or parts[0] != sort.value:
        return None
    _, shown, advertiser, creative = parts
    if not (_is_id(advertiser) and _is_id(creative)):
        return None
    if shown is None:
        return PageToken(sort, None, advertiser, creative)
    if type(shown) is not int:
        return None
    return PageToken(sort, _EPOCH + shown * _MICROSECOND, advertiser, creative)


def _is_id(value: object) -> bool:
    return isinstance(value, str) and _ID_PATTERN.fullmatch(value) is not None

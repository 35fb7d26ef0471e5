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
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, timedelta
from functools import cache, partial
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_volume.running import IS_LISTED
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE, PREVIEW_KINDS_BY_CODE
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.catalogue.period import IN_PERIOD_SQL, MAX_SCANNED_ADS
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
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuple, as_named_tuples

MAX_COLLECTED_ADS = 50_000
"""An advertiser's ads are collected and sorted without the indexes only up to this number."""

_MAX_DOMAINS = 100
"""At most this many domains are listed for one ad. Usually there is only one."""

_cached_text = cache(text)

MAX_TOKEN_LENGTH = 400
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_ID_PATTERN = re.compile(r"[\x21-\x7e]{1,64}")
_LOWEST_ID = "!"
_TOKEN_PART_COUNT = 4
_UNREAD_CONTENT = StoredContent()

STORED_AD_COLUMNS = """
kept.domain, kept.advertiser_id, kept.creative_id, kept.format, kept.first_shown, kept.last_shown,
kept.days_shown, kept.preview_kind, kept.preview_url, kept.preview_width, kept.preview_height,
kept.first_fetch_id, kept.last_fetch_id, kept.changed_fetch_id
"""
"""The columns of `ads`, under the alias `kept`, that `stored_ad` needs."""

CONTENT_COLUMNS = """
said.state, said.problem, said.source, said.headline, said.description, said.display_url,
said.business, said.call_to_action, said.sitelinks, said.landing_url, said.language, said.video_id,
said.look, said.wording, said.countries, said.platforms, said.looked_up, said.picture_text,
said.read_by, said.unread, seen.hash, seen.width, seen.height,
CAST(said.earlier -> -1 ->> 'until' AS timestamptz) AS edited_at
"""
"""The text and picture columns that `stored_ad` needs. They require `JOIN_CONTENT_SQL`."""

# OFFSET 0 forces one index look-up per ad, because the planner cannot know that `kept` is small.
JOIN_CONTENT_SQL = """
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

# One row per ad after the page token, newest first by the date column {shown}. The token is a date
# (:shown), an advertiser ID (:after) and an ad ID (:creative). {source} is `ads` or the `collected`
# ads, and {conditions} holds the other filters.
_SELECT_OLDER_ADS = """
SELECT kept.*, advertisers.name, {content} FROM (
    SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {conditions}
                AND {shown} > :since AND {shown} <= :shown
                AND ({shown} < :shown OR (advertiser_id, creative_id) > (:after, :creative))
            ORDER BY {shown} DESC NULLS LAST, advertiser_id, creative_id LIMIT :count
        ) UNION ALL (
            -- Undated ads come last. If the token is still dated, they are read from their start.
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {conditions}
                AND :with_undated AND {shown} IS NULL
                AND (:dated OR (advertiser_id, creative_id) > (:after, :creative))
            ORDER BY advertiser_id, creative_id LIMIT :count
        )
    ) found
    ORDER BY {shown} DESC NULLS LAST, advertiser_id, creative_id LIMIT :count
) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{with_content}
ORDER BY {shown} DESC NULLS LAST, kept.advertiser_id, kept.creative_id
"""

_UNREAD_OR_YOUNG_SQL = "WHERE coalesce(state, 'waiting') = 'waiting' OR first_shown >= :young_from"

# One row per ad that directly precedes the page token, also newest first.
_SELECT_NEWER_ADS = """
SELECT kept.*, advertisers.name, {content} FROM (
    SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {conditions}
                AND NOT :dated AND {shown} IS NULL
                AND (advertiser_id, creative_id) < (:after, :creative)
            ORDER BY advertiser_id DESC, creative_id DESC LIMIT :count
        ) UNION ALL (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {conditions}
                AND {shown} >= :shown AND {shown} <= :until
                AND ({shown} > :shown OR (advertiser_id, creative_id) < (:after, :creative))
            ORDER BY {shown} NULLS FIRST, advertiser_id DESC, creative_id DESC LIMIT :count
        )
    ) found
    ORDER BY {shown} NULLS FIRST, advertiser_id DESC, creative_id DESC LIMIT :count
) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{with_content}
ORDER BY {shown} DESC NULLS LAST, kept.advertiser_id, kept.creative_id
"""

_ADVERTISER_ADS_SQL = """
WITH collected AS MATERIALIZED (
    SELECT * FROM ads WHERE domain = :domain AND advertiser_id = :advertiser
)
"""

_PLATFORM_ADS_SQL = """
WITH collected AS MATERIALIZED (
    SELECT ad.* FROM ad_content content CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = :domain AND advertiser_id = content.advertiser_id
            AND creative_id = content.creative_id
        OFFSET 0
    ) ad
    WHERE content.domain = :domain AND CAST(:platform AS text) = ANY(platforms)
)
"""

# If an advertiser has most of the domain's ads, scanning the domain's index is faster.
_SELECT_IS_SMALL_ADVERTISER = planned_once("""
SELECT advertiser.ads <= least(:few, domains.ads - advertiser.ads)
FROM domain_advertisers advertiser JOIN domains USING (domain)
WHERE domain = :domain AND advertiser_id = :advertiser
""")

# The day by which a scan has passed :most ads, from a running total of the daily counters.
# :is_first means sorted by first showing, and a :direction of -1 goes back in time. Only whole days
# count, so that the result is always inside the range.
_SELECT_HORIZON = text(f"""
SELECT day FROM (
    SELECT day, sum(sum(CASE WHEN :is_first THEN started ELSE ended END))
        OVER (ORDER BY (day - date 'epoch') * :direction) AS passed
    FROM ad_days
    WHERE domain = :domain AND advertiser_id = :advertiser
        AND day > {archive_day_sql("CAST(:since AS timestamptz)")}
        AND day < {archive_day_sql("CAST(:until AS timestamptz)")}
    GROUP BY day
) days
WHERE passed > :most ORDER BY passed, (day - date 'epoch') * :direction LIMIT 1
""")  # noqa: S608 -- our own text

_SELECT_AD_PER_DOMAIN = planned_once(f"""
SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS} FROM (
    SELECT * FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative
    ORDER BY domain LIMIT :count
) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{JOIN_CONTENT_SQL}
ORDER BY kept.domain
""")  # noqa: S608 -- our own names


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
        rows = read(_SELECT_NEWER_ADS, before, date_range=_date_range(query, until=until))
        if len(rows) > limit:
            page_rows = rows[1:]
            return _build_page(page_rows, query.sort, newer=page_rows[0], older=page_rows[-1])
        # Less than a page is left before the token: return the whole first page.
    after = read_page_token(query.after, query.sort)
    since = None if collect else find_horizon(after, is_backwards=True)
    rows = read(_SELECT_OLDER_ADS, after, date_range=_date_range(query, since=since))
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
    rows = _read_rows(connection, query, _SELECT_OLDER_ADS, start, collect=collect, count=count)
    return stored_ads(rows)


def unread_or_young_ads(
    connection: Connection, query: AdQuery, count: int, young_from: datetime
) -> Sequence[StoredAd]:
    """Filter `newest_ads` to ads whose content is unread or that began since `young_from`."""
    collect = _is_small_advertiser(connection, query, MAX_COLLECTED_ADS)
    statement = _SELECT_OLDER_ADS.replace("{with_content}", "{with_content}" + _UNREAD_OR_YOUNG_SQL)
    rows = _read_rows(
        connection, query, statement, None, collect=collect, count=count, young_from=young_from
    )
    return stored_ads(rows)


def read_ad_records(
    connection: Connection, advertiser_id: str, creative_id: str
) -> Sequence[StoredAd]:
    """Return an ad, once for each domain that it leads to. Raises: NotFound."""
    parameters = {"advertiser": advertiser_id, "creative": creative_id, "count": _MAX_DOMAINS}
    rows = connection.execute(_SELECT_AD_PER_DOMAIN, parameters).all()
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
    parameters = {
        "domain": query.domain.name,
        "advertiser": query.advertiser_id or "",
        "is_first": by_first_shown,
        "since": since or "-infinity",
        "until": until or "infinity",
        "direction": -1 if is_backwards else 1,
        "most": max_ads,
    }
    day: date | None = connection.scalar(_SELECT_HORIZON, parameters)
    if day is None:
        return None
    return start_of(day) - _MICROSECOND if is_backwards else end_of(day)


def _read_rows(
    connection: Connection,
    query: AdQuery,
    statement: str,
    token: PageToken | None,
    *,
    collect: bool,
    count: int,
    date_range: _DateRange | None = None,
    **extra_parameters: object,
) -> Sequence[Row[Any]]:
    """Fill in and run a listing statement. `collect` gathers the advertiser's ads first."""
    date_range = date_range or _date_range(query)
    until = date_range.until or "infinity"
    formats = sorted(FORMATS_BY_CODE) if query.format is None else [FORMAT_CODES[query.format]]
    parameters = {
        "domain": query.domain.name,
        "advertiser": query.advertiser_id,
        "formats": formats,
        "count": count,
        **extra_parameters,
        # Without a token, all ads qualify. After an undated token, only undated ads do.
        "dated": token is None or token.shown is not None,
        "shown": until if token is None else token.shown or "-infinity",
        "since": date_range.since or "-infinity",
        "until": until,
        "with_undated": date_range.with_undated,
        "platform": query.platform,
        **query.period.values,
        "after": token.advertiser_id if token else "",
        "creative": token.creative_id if token else "",
    }
    if query.bounds.listing:
        parameters |= query.bounds.listing.values
    sql = _listing_sql(statement, query, collect=collect)
    return connection.execute(_cached_text(sql), parameters).all()


def _listing_sql(statement: str, query: AdQuery, *, collect: bool) -> str:
    with_clause = ""
    if query.platform:
        with_clause = _PLATFORM_ADS_SQL
    elif collect:
        with_clause = _ADVERTISER_ADS_SQL
    conditions = ["true" if query.advertiser_id is None else "advertiser_id = :advertiser"]
    if query.bounds.listing:
        conditions.append(IS_LISTED)
    if query.period:
        conditions.append(IN_PERIOD_SQL)
    return with_clause + statement.format(
        source="collected" if with_clause else "ads",
        conditions=" AND ".join(conditions),
        shown=query.sort.value,
        content=CONTENT_COLUMNS,
        with_content=JOIN_CONTENT_SQL,
    )


def _is_small_advertiser(connection: Connection, query: AdQuery, max_collected: int) -> bool:
    """Return whether the query's advertiser has at most `max_collected` ads, and no majority."""
    if query.advertiser_id is None:
        return False
    parameters = {
        "domain": query.domain.name,
        "advertiser": query.advertiser_id,
        "few": max_collected,
    }
    return connection.scalar(_SELECT_IS_SMALL_ADVERTISER, parameters) is not False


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

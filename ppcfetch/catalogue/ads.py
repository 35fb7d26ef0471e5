"""Lists of ads. A page costs the same, however many ads the domain has.

The indexes keep formats apart, newest first and unknown dates last. From the page token on, a few
rows are read for each format, known and unknown dates apart, and then merged. So no filter reads
ads that it does not show. If an advertiser has few of the domain's ads, they are collected first;
otherwise the same indexes find them quickly. So are the ads of a platform.

A period limits one date through the index, and the other row by row. So a page ends at a *horizon*,
the day on which it has passed enough ads, even if it is not full.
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

from ppcfetch.activity.running import IS_LISTED
from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS, PREVIEWS
from ppcfetch.archive.content import Source, Words
from ppcfetch.catalogue.period import LOOKED_AT, OVERLAPS
from ppcfetch.catalogue.views import (
    AdList,
    AdQuery,
    AdSort,
    Content,
    ContentState,
    StoredAd,
    StoredPicture,
)
from ppcfetch.days import archive_day_sql, end_of, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuple, as_named_tuples

FEW = 50_000
"""Up to this many ads of one advertiser are collected and sorted for a list."""

_MAX_DOMAINS = 100
"""Domains that are listed for one ad. Usually there is only one."""

_parsed = cache(text)

MAX_TOKEN_LENGTH = 400
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_ID = re.compile(r"[\x21-\x7e]{1,64}")
_FIRST_ID = "!"
_PARTS = 4
_UNREAD = Content()

AD = """
kept.domain, kept.advertiser_id, kept.creative_id, kept.format, kept.first_shown, kept.last_shown,
kept.days_shown, kept.preview_kind, kept.preview_url, kept.preview_width, kept.preview_height,
kept.first_fetch_id, kept.last_fetch_id, kept.changed_fetch_id
"""
"""The columns of the ads called `kept` that `stored_ad` reads."""

CONTENT = """
said.state, said.problem, said.source, said.headline, said.description, said.display_url,
said.business, said.call_to_action, said.sitelinks, said.landing_url, said.language, said.video_id,
said.look, said.wording, said.countries, said.platforms, said.looked_up, said.picture_text,
said.read_by, said.unread, seen.hash, seen.width, seen.height
"""
"""Columns that `stored_ad` reads, with the joins of `WITH_CONTENT`."""

# One by one, since the planner cannot know that only a few ads are kept.
WITH_CONTENT = """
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
"""Joins the ads called `kept` with what they say and look like."""

_OLDER = """
SELECT kept.*, advertisers.name, {content} FROM (
    SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {chosen}
                AND {shown} > :since AND {shown} <= :shown
                AND ({shown} < :shown OR (advertiser_id, creative_id) > (:after, :creative))
            ORDER BY {shown} DESC NULLS LAST, advertiser_id, creative_id LIMIT :count
        ) UNION ALL (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {chosen}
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

_UNREAD_OR_YOUNG = "WHERE coalesce(state, 'waiting') = 'waiting' OR first_shown >= :young_from"

_NEWER = """
SELECT kept.*, advertisers.name, {content} FROM (
    SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {chosen}
                AND NOT :dated AND {shown} IS NULL
                AND (advertiser_id, creative_id) < (:after, :creative)
            ORDER BY advertiser_id DESC, creative_id DESC LIMIT :count
        ) UNION ALL (
            SELECT * FROM {source}
            WHERE domain = :domain AND format = wanted.format AND {chosen}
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

_COLLECTED = """
WITH mine AS MATERIALIZED (
    SELECT * FROM ads WHERE domain = :domain AND advertiser_id = :advertiser
)
"""

_ON_PLATFORM = """
WITH mine AS MATERIALIZED (
    SELECT ad.* FROM ad_content content CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = :domain AND advertiser_id = content.advertiser_id
            AND creative_id = content.creative_id
        OFFSET 0
    ) ad
    WHERE content.domain = :domain AND CAST(:platform AS text) = ANY(platforms)
)
"""

# An advertiser with most of the ads is found sooner among all of them.
_IS_RARE = planned_once("""
SELECT held.ads <= least(:few, domains.ads - held.ads)
FROM domain_advertisers held JOIN domains USING (domain)
WHERE domain = :domain AND advertiser_id = :advertiser
""")

# Of whole days, so that it is always within the span. A direction of -1 goes back in time.
_HORIZON = text(f"""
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

_SIGHTINGS = planned_once(f"""
SELECT {AD}, advertisers.name, {CONTENT} FROM (
    SELECT * FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative
    ORDER BY domain LIMIT :count
) kept LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY kept.domain
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class PageToken:
    """Where a list of ads continues: the position of one ad in an order."""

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
class _Span:
    """The part of an index that is read."""

    since: datetime | None
    """Not included."""
    until: datetime | None
    with_undated: bool


def read_page_token(text: str | None, sort: AdSort) -> PageToken | None:
    """Return the token that a text stands for, or None if it is not one of this order."""
    if text is None or len(text) > MAX_TOKEN_LENGTH or not text.isascii():
        return None
    try:
        parts = json.loads(base64.b64decode(text + "=" * (-len(text) % 4), b"-_", validate=True))
        return _token_of(parts, sort)
    except (binascii.Error, ValueError, OverflowError, RecursionError):
        return None


def list_ads(
    connection: Connection,
    query: AdQuery,
    limit: int,
    *,
    few: int = FEW,
    looked_at: int = LOOKED_AT,
) -> AdList:
    """Return one page of ads. An invalid page token is ignored.

    The ads of an advertiser with at most `few` ads in the domain are collected first. A page of a
    period ends after about `looked_at` ads, so it may be short or empty although another follows.
    """
    collect = _is_rare(connection, query, few)
    read = partial(_read, connection, query, collect=collect, count=limit + 1)
    before = None if query.after else read_page_token(query.before, query.sort)
    if before is not None:
        until = None if collect else _horizon(connection, query, before, looked_at, direction=1)
        rows = read(_NEWER, before, span=_span(query, until=until))
        if len(rows) > limit:
            kept = rows[1:]
            return _list(kept, query.sort, newer=kept[0], older=kept[-1])
        # Less than a page is left before the token: return the whole first page.
    after = read_page_token(query.after, query.sort)
    since = None if collect else _horizon(connection, query, after, looked_at, direction=-1)
    rows = read(_OLDER, after, span=_span(query, since=since))
    kept = rows[:limit]
    found = _list(
        kept,
        query.sort,
        newer=kept[0] if kept and after is not None else None,
        older=kept[-1] if len(rows) > limit else None,
    )
    if since is None or found.older:
        return found
    return replace(found, older=PageToken(query.sort, since, _FIRST_ID, _FIRST_ID).encoded())


def newest_ads(
    connection: Connection,
    query: AdQuery,
    count: int,
    *,
    before: datetime | None = None,
    few: int = FEW,
) -> Sequence[StoredAd]:
    """Return the newest ads in the order of the query, from a moment backwards."""
    start = None if before is None else PageToken(query.sort, before, "", "")
    collect = _is_rare(connection, query, few)
    rows = _read(connection, query, _OLDER, start, collect=collect, count=count)
    return stored_ads(rows)


def unread_or_young_ads(
    connection: Connection, query: AdQuery, count: int, young_from: datetime
) -> Sequence[StoredAd]:
    """Return those of `newest_ads` that were not read yet, or first shown from a moment on."""
    collect = _is_rare(connection, query, FEW)
    statement = _OLDER.replace("{with_content}", "{with_content}" + _UNREAD_OR_YOUNG)
    rows = _read(
        connection, query, statement, None, collect=collect, count=count, young_from=young_from
    )
    return stored_ads(rows)


def one_ad(connection: Connection, advertiser_id: str, creative_id: str) -> Sequence[StoredAd]:
    """Return an ad, once for each domain that it leads to. Raises: NotFound."""
    values = {"advertiser": advertiser_id, "creative": creative_id, "count": _MAX_DOMAINS}
    rows = connection.execute(_SIGHTINGS, values).all()
    if not rows:
        raise NotFound(f"there is no ad {creative_id} of advertiser {advertiser_id} here")
    return tuple(map(stored_ad, rows))


def _span(query: AdQuery, *, since: datetime | None = None, until: datetime | None = None) -> _Span:
    """Return where the ads of a query are in its order; `since` and `until` are horizons."""
    bounds, period = query.bounds, query.period
    if query.sort is AdSort.FIRST_SHOWN:
        since = since or bounds.first_after
        return _Span(since, until or period.end, with_undated=since is None)
    since = since or bounds.last_after
    latest = max(filter(None, [since, period.start and period.start - _MICROSECOND]), default=None)
    return _Span(latest, until or bounds.last_until, with_undated=since is None)


def _horizon(
    connection: Connection, query: AdQuery, token: PageToken | None, most: int, *, direction: int
) -> datetime | None:
    """Return where a page has passed `most` ads, or None if it needs no such limit."""
    is_first = query.sort is AdSort.FIRST_SHOWN
    if query.platform or not (query.period.first if is_first else query.period.last):
        return None
    span, shown = _span(query), token and token.shown
    if direction < 0 and token and not shown:
        return None
    since, until = (span.since, shown or span.until) if direction < 0 else (shown, span.until)
    values = {
        "domain": query.domain.name,
        "advertiser": query.advertiser_id or "",
        "is_first": is_first,
        "since": since or "-infinity",
        "until": until or "infinity",
        "direction": direction,
        "most": most,
    }
    day: date | None = connection.scalar(_HORIZON, values)
    if day is None:
        return None
    return start_of(day) - _MICROSECOND if direction < 0 else end_of(day)


def _read(
    connection: Connection,
    query: AdQuery,
    statement: str,
    token: PageToken | None,
    *,
    collect: bool,
    count: int,
    span: _Span | None = None,
    **more: object,
) -> Sequence[Row[Any]]:
    span = span or _span(query)
    period, until = query.period, span.until or "infinity"
    values = {
        "domain": query.domain.name,
        "advertiser": query.advertiser_id,
        "formats": sorted(FORMATS) if query.format is None else [FORMAT_CODES[query.format]],
        "count": count,
        **more,
        # Without a token everything follows; after one without a date, only ads without a date.
        "dated": token is None or token.shown is not None,
        "shown": until if token is None else token.shown or "-infinity",
        "since": span.since or "-infinity",
        "until": until,
        "with_undated": span.with_undated,
        "platform": query.platform,
        **period.values,
        "after": token.advertiser_id if token else "",
        "creative": token.creative_id if token else "",
    }
    collected = _ON_PLATFORM if query.platform else _COLLECTED if collect else ""
    chosen = "true" if query.advertiser_id is None else "advertiser_id = :advertiser"
    if listing := query.bounds.listing:
        chosen, values = f"{chosen} AND {IS_LISTED}", values | listing.values
    read = statement.format(
        source="mine" if collected else "ads",
        chosen=f"{chosen} AND {OVERLAPS}" if period else chosen,
        shown=query.sort.value,
        content=CONTENT,
        with_content=WITH_CONTENT,
    )
    return connection.execute(_parsed(collected + read), values).all()


def _is_rare(connection: Connection, query: AdQuery, few: int) -> bool:
    """Return whether the advertiser that is asked for has few of the domain's ads."""
    if query.advertiser_id is None:
        return False
    values = {"domain": query.domain.name, "advertiser": query.advertiser_id, "few": few}
    return connection.scalar(_IS_RARE, values) is not False


def _list(
    rows: Sequence[Row[Any]], sort: AdSort, *, newer: Row[Any] | None, older: Row[Any] | None
) -> AdList:
    return AdList(
        ads=tuple(stored_ads(rows)),
        older=None if older is None else _token(older, sort),
        newer=None if newer is None else _token(newer, sort),
    )


def _token(row: Row[Any], sort: AdSort) -> str:
    shown = row.last_shown if sort is AdSort.LAST_SHOWN else row.first_shown
    return PageToken(sort, shown, row.advertiser_id, row.creative_id).encoded()


def stored_ad(row: Row[Any]) -> StoredAd:
    """Return the ad in a row that has the columns of `ads`, its advertiser's name and `CONTENT`."""
    return _stored_ad(as_named_tuple(row))


def stored_ads(rows: Sequence[Row[Any]]) -> list[StoredAd]:
    """Return the ads in the rows of one result, which has the columns that `stored_ad` needs."""
    return list(map(_stored_ad, as_named_tuples(rows)))


def _stored_ad(row: Row[Any]) -> StoredAd:
    preview = PREVIEWS.get(row.preview_kind, PreviewKind.NONE)
    return StoredAd(
        domain=DomainName(row.domain),
        ad=Ad(
            advertiser_id=row.advertiser_id,
            creative_id=row.creative_id,
            advertiser_name=row.name,
            format=FORMATS.get(row.format, AdFormat.UNKNOWN),
            first_shown=row.first_shown,
            last_shown=row.last_shown,
            days_shown=row.days_shown,
            preview=Preview(preview, row.preview_url, row.preview_width, row.preview_height),
        ),
        first_fetch_id=row.first_fetch_id,
        last_fetch_id=row.last_fetch_id,
        changed_fetch_id=row.changed_fetch_id,
        content=_content(row) if row.state else _UNREAD,
    )


def _content(row: Row[Any]) -> Content:
    return Content(
        state=ContentState(row.state),
        problem=row.problem,
        source=None if row.source is None else Source(row.source),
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
    )


def _token_of(parts: object, sort: AdSort) -> PageToken | None:
    if not isinstance(parts, list) or len(parts) != _PARTS or parts[0] != sort.value:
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
    return isinstance(value, str) and _ID.fullmatch(value) is not None

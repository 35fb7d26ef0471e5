"""Count how many ads a domain ran on each day of the last year, for `events.activity`.

Each ad adds 1 on its first day and subtracts 1 after its last. SQL sums these changes by day, and
Python accumulates them. Days are indexes, from 0 (a year ago) to the integer `TODAY_INDEX`.

Google's archive removes ads without notice, so we must infer which are still *listed*. A check
reads from the most recently shown ad back to a certain time, its depth (`reach` in the SQL). If it
read back to 1 May without finding an ad last shown on 5 May, that ad was removed. If that was an
advertiser's latest ad, the advertiser has *vanished* with all its ads, which lets even a short
check notice.

The archive forgets an ad's pause when the ad resumes. A trigger therefore stores in `ad_pauses` the
pauses of a week or more that a check has seen. An ad stops counting three days into such a pause.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import lru_cache
from itertools import accumulate
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection

from ppcfetch.ad_volume import thresholds
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts, Series
from ppcfetch.ad_volume.running import ListedAdsFilter, RunningAds, is_listed_sql
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import archive_day_sql, start_of
from ppcfetch.infrastructure.database.sql import run_sql

_BATCH_SIZE = 200_000
"""Roughly how many ads one statement counts. Ads last shown on the same day are never split."""
_FORMATS = sorted(FORMATS_BY_CODE)
_GRACE = thresholds.LAG_DAYS
"""For this many days after its last showing, an ad counts as running, because the archive lags."""
_NON_CUMULATIVE_SERIES = frozenset({"starts", "began", "ended", "resumed", "removed"})
"""The series that do not carry a day's number over to the next."""

type _Batch = tuple[datetime, datetime | str]
"""The start and end of a range of last showings. The end of the latest batch is "infinity"."""


@dataclass(frozen=True, slots=True)
class _Depths:
    """IDs of checks in rising order, and how far back each of them or any later one has read."""

    checks: list[int]
    reaches: list[datetime | None]


def count_by_day(
    connection: Connection, domain: str, checked_on: date, gap: int, *, part: int = _BATCH_SIZE
) -> ActivityCounts:
    """Return a domain's daily series for the year up to `checked_on`.

    `gap` is the number of days since the previous count, and `part` the batch size in ads.
    """
    first_day = checked_on - timedelta(days=TODAY_INDEX)
    depths = _read_check_depths(connection, domain, start_of(first_day))
    by_format = _build_series(
        row
        for batch in _read_batches(connection, domain, first_day, part)
        for row in _read_daily_deltas(
            connection, domain, first_day, gap=gap, depths=depths, batch=batch
        )
    )
    running = _count_running(connection, domain, depths, checked_on)
    return ActivityCounts(by_format, running.by_format, running)


def group_running_ads(rows: Iterable[Sequence[Any]]) -> Mapping[str, Mapping[AdFormat, int]]:
    """Convert (advertiser ID, format code, count) rows to the mapping in `RunningAds.ads`."""
    ads = defaultdict[str, dict[AdFormat, int]](dict)
    for advertiser_id, code, count in rows:
        ads[advertiser_id][FORMATS_BY_CODE[code]] = count
    return dict(ads)


def _read_check_depths(connection: Connection, domain: str, horizon: datetime) -> _Depths:
    """Return the relevant checks, and how far back each of them or any later check has read."""
    query = t"""
        WITH trusted_checks AS (
            -- `start_mark` is the newest showing at a check.
            SELECT id, kind, until, broke_off, lag(start_mark) OVER (ORDER BY id) AS previous_mark
            FROM fetches
            WHERE domain = {domain} AND state = 'done'
                AND NOT shrunk AND NOT is_doubted -- Ignore checks that found suspiciously few ads.
                AND NOT has_recent_gap
        ), depths AS (
            -- A short check reads back to `until`.
            SELECT id, until AS reach FROM trusted_checks
            WHERE kind = 'refresh' AND until IS NOT NULL
            UNION ALL
            -- The latest full check (`walked_in`) may have ended early without any sign. It is
            -- trusted only for the ads that were running at the previous check, and back to the
            -- oldest ad that it found.
            SELECT walked_in, least(
                (
                    SELECT previous_mark - interval '72 hours' FROM trusted_checks
                    WHERE id = walked_in
                ),
                (
                    SELECT min(last_shown)
                    FROM unnest(CAST({_FORMATS} AS smallint[])) AS wanted (format)
                    CROSS JOIN LATERAL (
                        SELECT last_shown FROM ads
                        WHERE format = wanted.format AND domain = {domain}
                            AND last_shown IS NOT NULL AND last_fetch_id >= walked_in
                        ORDER BY last_shown NULLS FIRST LIMIT 1
                    ) oldest
                )
            ) FROM domains
            WHERE domain = {domain}
                AND (SELECT has_recent_gap FROM fetches WHERE id = walked_in) IS NOT true
            UNION ALL
            -- The full check before it covers the whole year.
            SELECT max(id), {horizon} FROM trusted_checks
            WHERE kind = 'full' AND NOT broke_off
                AND id < (SELECT walked_in FROM domains WHERE domain = {domain})
            UNION ALL
            -- So does the last check that found almost all ads taken down.
            SELECT max(fetch_id), {horizon} FROM events
            WHERE domain = {domain} AND kind = 'taken_down' AND advertiser_id IS NULL
        )
        SELECT id, min(reach) OVER (ORDER BY id DESC) AS reach FROM depths
        WHERE id IS NOT NULL ORDER BY id
    """
    rows = run_sql(connection, query).all()
    return _Depths([row.id for row in rows], [row.reach for row in rows])


def _depth_after_sql(check_id: Template, depths: _Depths) -> Template:
    """Return SQL for how far back the checks after `check_id` have read; NULL if there are none."""
    # `width_bucket` is a binary search in an array.
    next_check = t"width_bucket({check_id}, CAST({depths.checks} AS bigint[])) + 1"
    return t"(CAST({depths.reaches} AS timestamptz[]))[{next_check}]"


def _read_batches(
    connection: Connection, domain: str, first_day: date, part: int
) -> Iterable[_Batch]:
    # The first day of each later batch. In `ad_days`, an empty advertiser ID is the domain's total.
    query = t"""
        SELECT min(day) FROM (
            SELECT day, div(sum(sum(ended)) OVER (ORDER BY day), {part}) AS batch FROM ad_days
            WHERE domain = {domain} AND advertiser_id = '' AND day > {first_day} GROUP BY day
        ) days WHERE batch > 0 GROUP BY batch ORDER BY batch
    """
    earliest = first_day - timedelta(days=thresholds.LAG_DAYS)
    starts = [start_of(day) for day in (earliest, *run_sql(connection, query).scalars())]
    return zip(starts, [*starts[1:], "infinity"], strict=True)


def _read_daily_deltas(
    connection: Connection,
    domain: str,
    first_day: date,
    *,
    gap: int,
    depths: _Depths,
    batch: _Batch,
) -> Iterable[Sequence[Any]]:
    """Return one row per format and day, with that day's change to each field of `Series`.

    The changes are in field order. The next four functions are the steps of the query.
    """
    just_left_from = TODAY_INDEX - gap - thresholds.MONTH
    query = t"""
        WITH vanished AS MATERIALIZED (
            SELECT advertiser_id FROM domain_advertisers
            WHERE domain = {domain} AND last_shown >= {_depth_after_sql(t"seen_in", depths)}
        ),
        ad_groups AS ({_ad_groups_sql(domain, first_day, depths, batch)}),
        removal_days AS MATERIALIZED ({_removal_days_sql(domain, first_day)}),
        counted_groups AS ({_counted_groups_sql()}),
        deltas AS ({_deltas_sql()})
        SELECT format, greatest(day, 0) AS day,
            sum(delta) FILTER (WHERE is_listed AND turn = 'start' AND day >= 0) AS starts,
            sum(delta) FILTER (WHERE changes_level AND is_listed AND NOT is_rare) AS regular,
            sum(delta) FILTER (WHERE changes_level AND is_listed) AS listed,
            -- Here, removed ads never end if they have only just left the archive.
            sum(delta) FILTER (
                WHERE changes_level AND (is_listed OR turn <> 'end' OR last < {just_left_from})
            ) AS stored,
            -- Here, running ads that skip days never end.
            sum(delta) FILTER (
                WHERE changes_level AND is_listed
                    AND CASE WHEN skips_days AND is_running THEN turn <> 'end' ELSE NOT is_rare END
            ) AS drawn,
            sum(delta) FILTER (
                WHERE is_counted AND turn IN ('start', 'expiry', 'expiry in pause', 'resumption')
            ) AS running,
            sum(delta) FILTER (WHERE changes_level AND NOT is_listed AND NOT is_rare) AS unlisted,
            -- The sign is reversed, because these ads are unseen from their expiry until their
            -- removal.
            -sum(delta) FILTER (WHERE ran_until_removed AND turn IN ('expiry', 'removal'))
                AS unseen,
            sum(delta) FILTER (WHERE turn = 'start' AND day >= 0) AS began,
            sum(delta) FILTER (
                WHERE is_counted AND day >= 0
                    AND (turn = 'last' AND NOT ran_until_removed OR turn = 'last before pause')
            ) AS ended,
            sum(delta) FILTER (WHERE is_counted AND turn = 'resumption' AND day >= 0) AS resumed,
            sum(delta) FILTER (WHERE turn = 'removal' AND day >= 0) AS removed
        FROM deltas,
            LATERAL (SELECT turn IN ('start', 'end', 'pause', 'resumption') AS changes_level) kind
        WHERE day <= {TODAY_INDEX} GROUP BY 1, 2
    """
    return run_sql(connection, query)


def _ad_groups_sql(domain: str, first_day: date, depths: _Depths, batch: _Batch) -> Template:
    """Step 1. One row per group of ads with the same format, days and flags."""
    since, until = batch
    days = _starts_of_days(first_day)
    tomorrow = start_of(first_day + timedelta(days=TODAY_INDEX + 1))
    return t"""
        SELECT format, pauses, last_fetch_id, count(*) AS ads,
            -- The indexes of the first and last day. All days too early to matter get the same
            -- index.
            coalesce(width_bucket(first_shown, CAST({days} AS timestamptz[])), 0) - 1 - {_GRACE}
                AS first,
            width_bucket(last_shown, CAST({days} AS timestamptz[])) - 1 - {_GRACE} AS last,
            (days_shown < {thresholds.RARE_SHARE} * unpaused_days) IS true AS is_rare,
            (days_shown < {thresholds.DAILY_SHARE} * unpaused_days) IS true AS skips_days,
            -- Without a later check the depth is NULL, hence `IS NOT true`: the ad is still listed.
            advertiser_id NOT IN (SELECT advertiser_id FROM vanished)
                AND (last_shown >= {_depth_after_sql(t"last_fetch_id", depths)}) IS NOT true
                AS is_listed
        FROM ads
        LEFT JOIN LATERAL (
            SELECT
                array_agg(int4range(first_day - {first_day}, last_day - {first_day} + 1)) AS pauses,
                sum(last_day - first_day + 1) AS paused_days
            FROM ad_pauses
            WHERE ads.resumed_after IS NOT NULL AND domain = {domain}
                AND advertiser_id = ads.advertiser_id AND creative_id = ads.creative_id
        ) paused ON true,
        LATERAL (
            SELECT date_part('day', last_shown - first_shown) + 1 - coalesce(paused_days, 0)
                AS unpaused_days
        ) lifetime
        WHERE format = ANY(CAST({_FORMATS} AS smallint[])) AND domain = {domain}
            -- This is one batch.
            AND last_shown >= {since} AND last_shown < CAST({until} AS timestamptz)
            AND (first_shown >= {tomorrow}) IS NOT true
        GROUP BY format, pauses, last_fetch_id, first, last, is_rare, skips_days, is_listed
    """


def _removal_days_sql(domain: str, first_day: date) -> Template:
    """Step 2. One row per check that was the last to find some removed ads.

    It has the day on which those ads were last `seen`, and that on which they were first `missed`.
    """
    seen_at = t"coalesce(stored.as_of, stored.finished_at, pruned.finished_at)"
    return t"""
        SELECT last_fetch_id, seen,
            -- If retention has kept only the time of the check, the ads are missed on the following
            -- day.
            least(coalesce(missed, seen + 1), {TODAY_INDEX}) AS missed
        FROM (SELECT DISTINCT last_fetch_id FROM ad_groups WHERE NOT is_listed) unlisted
        LEFT JOIN fetches stored ON stored.id = last_fetch_id
        LEFT JOIN fetch_times pruned ON pruned.fetch_id = last_fetch_id,
        LATERAL (
            SELECT {archive_day_sql(seen_at)} - {first_day},
            (
                SELECT {archive_day_sql(t"coalesce(as_of, finished_at)")} - {first_day} FROM fetches
                WHERE domain = {domain} AND id > stored.id AND state = 'done' AND NOT has_recent_gap
                ORDER BY id LIMIT 1
            )
        ) AS check_days (seen, missed)
    """


def _counted_groups_sql() -> Template:
    """Step 3. Each group again, with whether and until when its ads count as running."""
    return t"""
        SELECT ad_groups.*, missed, last >= {TODAY_INDEX} - {_GRACE} AS is_running,
            ran_until_removed,
            -- A rarely shown ad counts only if it still runs, or did when it was removed.
            NOT is_rare OR ran_until_removed OR is_listed AND last >= {TODAY_INDEX} - {_GRACE}
                AS is_counted,
            least(last + {_GRACE} + 1, missed) AS counts_until
        FROM ad_groups
        LEFT JOIN removal_days
            ON NOT is_listed AND removal_days.last_fetch_id = ad_groups.last_fetch_id,
        LATERAL (SELECT (last >= seen - {_GRACE}) IS true AS ran_until_removed) removal
    """


def _deltas_sql() -> Template:
    """Step 4. One row per group and turning point (`turn`) in the life of its ads.

    It has the `day` and the signed number of ads (`delta`). Each series adds up the deltas of
    certain turns. Five ads shown on days 10 to 20 give: start (10, +5), last (20, +5), end (21, -5)
    and expiry (24, -5).
    """
    return t"""
        SELECT counted_groups.*, point.* FROM counted_groups, LATERAL (
            VALUES
                ('start', least(first, last), ads),
                ('end', last + 1, -ads), -- The ads leave the levels.
                ('last', last, ads), -- The last showing, which only `ended` counts.
                -- The ads leave the count.
                ('expiry', greatest(counts_until, least(first, last)), -ads)
        ) AS point (turn, day, delta)
        UNION ALL
        SELECT counted_groups.*, 'removal', missed, ads FROM counted_groups WHERE ran_until_removed
        UNION ALL
        -- A pause has the same four turns, with a resumption in place of the start.
        SELECT counted_groups.*, turn, least(day, last), delta
        FROM counted_groups, unnest(pauses) AS pause, LATERAL (
            VALUES
                ('pause', lower(pause), -ads),
                ('resumption', upper(pause), ads),
                ('last before pause', lower(pause) - 1, ads),
                ('expiry in pause', least(lower(pause) + {_GRACE}, upper(pause)), -ads)
        ) AS point (turn, day, delta)
        WHERE pauses IS NOT NULL
    """


def _count_running(
    connection: Connection, domain: str, depths: _Depths, checked_on: date
) -> RunningAds:
    """Count the ads running on the day of the check, with the same filter that pages use."""
    since = start_of(checked_on - timedelta(days=thresholds.LAG_DAYS))
    query = t"""
        SELECT advertiser_id FROM domain_advertisers
        WHERE domain = {domain} AND last_shown >= {since}
            AND last_shown >= {_depth_after_sql(t"seen_in", depths)}
    """
    vanished = tuple(run_sql(connection, query).scalars())

    # Keep only the last check for each depth. All depths before `since` are equivalent here.
    check_by_depth = {
        max(depth, since): check_id
        for check_id, depth in zip(depths.checks, depths.reaches, strict=True)
        if depth
    }
    listing = ListedAdsFilter(
        checks=tuple(check_by_depth.values()),
        reaches=tuple(check_by_depth),
        vanished=vanished,
        began_before=start_of(checked_on + timedelta(days=1)),
    )
    query = t"""
        SELECT advertiser_id, format, count(*) FROM ads
        WHERE format = ANY(CAST({_FORMATS} AS smallint[])) AND domain = {domain}
            AND last_shown >= {since} AND {is_listed_sql(listing)}
        GROUP BY advertiser_id, format
    """
    rows = run_sql(connection, query)
    return RunningAds(since, group_running_ads(rows), listing)


@lru_cache(maxsize=4)
def _starts_of_days(first_day: date) -> str:
    """Return the first instant of each day whose ads count, as an array for PostgreSQL."""
    days = range(-thresholds.LAG_DAYS, TODAY_INDEX + 1)
    instants = (start_of(first_day + timedelta(days=day)) for day in days)
    return "{" + ",".join(map(datetime.isoformat, instants)) + "}"


def _build_series(rows: Iterable[Sequence[Any]]) -> Mapping[AdFormat, Series]:
    """Turn the rows of `_read_daily_deltas` into a `Series` for each format."""
    deltas_by_format = defaultdict[AdFormat, list[list[int]]](
        lambda: [[0] * (TODAY_INDEX + 1) for _ in Series._fields]
    )
    for code, day, *day_deltas in rows:
        for series, delta in zip(deltas_by_format[FORMATS_BY_CODE[code]], day_deltas, strict=True):
            series[day] += int(delta or 0)
    return {
        ad_format: _accumulate_deltas(deltas_by_format[ad_format])
        for ad_format in AdFormat
        if ad_format in deltas_by_format
    }


def _accumulate_deltas(deltas_by_field: Sequence[list[int]]) -> Series:
    return Series._make(
        deltas if name in _NON_CUMULATIVE_SERIES else list(accumulate(deltas))
        for name, deltas in zip(Series._fields, deltas_by_field, strict=True)
    )

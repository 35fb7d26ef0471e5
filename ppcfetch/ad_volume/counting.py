"""Count how many ads a domain ran on each day of the last year, for its chart and its news.

`events.activity` calls `count_by_day` after a check. The database supplies only the *deltas*, such
as "5 more ads on day 10" and "5 fewer on day 24" (see `daily_deltas`). Their running total is the
number of ads on each day. Days are indexes, from 0 (a year ago) to `TODAY_INDEX`.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, timedelta
from itertools import accumulate, pairwise
from typing import Any

from sqlalchemy import Connection

from ppcfetch.ad_volume.check_depths import CheckDepths, read_check_depths
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts, Series
from ppcfetch.ad_volume.daily_deltas import AdBatch, daily_deltas_sql
from ppcfetch.ad_volume.running import ListedAdsFilter, RunningAds, is_listed_sql
from ppcfetch.ad_volume.thresholds import LAG_DAYS
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import start_of
from ppcfetch.infrastructure.database.sql import run_sql

_BATCH_SIZE = 200_000
"""Roughly how many ads one statement counts. Ads last shown on the same day are never split."""
_NON_CUMULATIVE_SERIES = frozenset({"listed_starts", "all_starts", "ended", "resumed", "removed"})
"""The series that say what happened on a day, and so need no running total."""

type _Deltas = dict[str, list[int]]
"""The delta of each day, by the name of a field of `Series`."""


def count_by_day(
    connection: Connection,
    domain: str,
    checked_on: date,
    days_since_count: int,
    *,
    batch_size: int = _BATCH_SIZE,
) -> ActivityCounts:
    """Return a domain's daily series for the year up to `checked_on`.

    `days_since_count` says how many days ago we last looked for volume changes, or is 0 if never.
    The longer ago that was, the older the removals that `Series.stored_level` treats as recent.
    """
    first_day = checked_on - timedelta(days=TODAY_INDEX)
    depths = read_check_depths(connection, domain, start_of(first_day))

    deltas_by_format = defaultdict[AdFormat, _Deltas](_zero_deltas)
    for batch in _read_batches(connection, domain, first_day, batch_size):
        select_deltas = daily_deltas_sql(
            domain, first_day, batch, depths, days_since_count=days_since_count
        )
        rows = run_sql(connection, select_deltas)
        _format_column, _day_column, *series_names = rows.keys()
        for format_code, day, *deltas_of_day in rows:
            deltas = deltas_by_format[FORMATS_BY_CODE[format_code]]
            for name, delta in zip(series_names, deltas_of_day, strict=True):
                deltas[name][day] += int(delta or 0)

    series_by_format = {}
    for ad_format in AdFormat:
        if ad_format in deltas_by_format:
            series_by_format[ad_format] = _accumulate(deltas_by_format[ad_format])

    running = _count_running(connection, domain, depths, checked_on)
    return ActivityCounts(series_by_format, running.by_format, running)


def _read_batches(
    connection: Connection, domain: str, first_day: date, batch_size: int
) -> list[AdBatch]:
    """Divide a domain's ads by their last showing into batches of about `batch_size`."""
    # One row for each batch after the first, with its first day.
    select_first_days = t"""
        SELECT min(day)
        FROM (
            -- The number of ads last shown up to a day, divided by the size, numbers its batch.
            SELECT day, div(sum(sum(ended)) OVER (ORDER BY day), {batch_size}) AS batch
            FROM ad_days
            WHERE domain = {domain}
                AND advertiser_id = ''  -- These rows have the domain's totals.
                AND day > {first_day}
            GROUP BY day
        ) AS days
        WHERE batch > 0
        GROUP BY batch
        ORDER BY batch
    """
    # Ads that were last shown just before the year still count on its first days.
    starts = [start_of(first_day - timedelta(days=LAG_DAYS))]
    for day in run_sql(connection, select_first_days).scalars():
        starts.append(start_of(day))

    batches = [AdBatch(since, until) for since, until in pairwise(starts)]
    batches.append(AdBatch(starts[-1], "infinity"))
    return batches


def _zero_deltas() -> _Deltas:
    return {name: [0] * (TODAY_INDEX + 1) for name in Series._fields}


def _accumulate(deltas: _Deltas) -> Series:
    fields = {}
    for name, daily_deltas in deltas.items():
        if name in _NON_CUMULATIVE_SERIES:
            fields[name] = daily_deltas
        else:
            fields[name] = list(accumulate(daily_deltas))
    return Series(**fields)


def _count_running(
    connection: Connection, domain: str, depths: CheckDepths, checked_on: date
) -> RunningAds:
    """Count the ads running on the day of the check, with the same filter that pages use."""
    since = start_of(checked_on - timedelta(days=LAG_DAYS))
    select_vanished_advertisers = t"""
        SELECT advertiser_id
        FROM domain_advertisers
        WHERE domain = {domain}
            AND last_shown >= {since}
            -- Google has removed the advertiser: a later check lacked its latest ad.
            AND {depths.proves_removal_sql(t"seen_in")}
    """
    vanished = tuple(run_sql(connection, select_vanished_advertisers).scalars())

    # A check's depth is the time back to which it has read the ads. Keep only the last check for
    # each depth. Only ads shown after `since` matter here, so all earlier depths are equivalent.
    check_by_depth = {}
    for check_id, depth in zip(depths.check_ids, depths.read_back_to, strict=True):
        if depth:
            check_by_depth[max(depth, since)] = check_id

    listing = ListedAdsFilter(
        checks=tuple(check_by_depth.values()),
        reaches=tuple(check_by_depth.keys()),
        vanished=vanished,
        began_before=start_of(checked_on + timedelta(days=1)),
    )
    count_ads = t"""
        SELECT advertiser_id, format, count(*)
        FROM ads
        WHERE format = ANY(CAST({sorted(FORMATS_BY_CODE)} AS smallint[]))
            AND domain = {domain}
            AND last_shown >= {since}
            AND {is_listed_sql(listing)}
        GROUP BY advertiser_id, format
    """
    rows = run_sql(connection, count_ads)
    return RunningAds(since, group_running_ads(rows), listing)


def group_running_ads(rows: Iterable[Sequence[Any]]) -> Mapping[str, Mapping[AdFormat, int]]:
    """Convert (advertiser ID, format code, count) rows to the mapping in `RunningAds.ads`."""
    ads = defaultdict[str, dict[AdFormat, int]](dict)
    for advertiser_id, code, count in rows:
        ads[advertiser_id][FORMATS_BY_CODE[code]] = count
    return dict(ads)

"""Read and write `domain_activity`, the table with a year of daily ad counts for each domain.

`events.activity` rewrites a domain's row after each complete check. Pages, reports and
notifications read the row instead of counting ads.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity, Completeness
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts, Series, sum_series
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.archive.ad import AdFormat
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql

_BATCH_SIZE = 500


class _StoredSeries(msgspec.Struct):
    """The JSON column `series`. The names of the fields are stored keys, and cannot change."""

    running: Mapping[AdFormat, int]
    """The running ads on the day of the check."""
    levels: Mapping[AdFormat, Sequence[int]]
    """The running ads on each earlier day."""
    starts: Mapping[AdFormat, Sequence[int]]
    """The ads that were first shown on each day."""
    regular: Sequence[int]
    """The ads that were shown on each day, without the rarely shown ones."""
    rare: Sequence[int] = ()
    """The rarely shown ads of each day that still run. `uncounted` has those that have ended."""
    ended: Sequence[int] = ()
    resumed: Mapping[int, int] = {}
    removed: Mapping[int, int] = {}
    unseen: Mapping[int, int] = {}
    """Removed ads that may have run on. Like the two fields above, this omits days with none."""
    completeness: Completeness = Completeness()
    uncounted: Sequence[int] = ()
    came_and_went: Mapping[int, int] = {}

    def to_activity(
        self, checked_on: date, tracked_from: date, last_shown_on: date | None
    ) -> Activity:
        return Activity(
            checked_on=checked_on,
            tracked_from=tracked_from,
            last_shown_on=last_shown_on,
            running_by_format=self.running,
            past_counts=self.levels,
            starts=self.starts,
            regular=self.regular,
            rare=self.rare,
            ended=self.ended,
            resumed=self.resumed,
            removed=self.removed,
            unseen=self.unseen,
            completeness=self.completeness,
            uncounted=self.uncounted,
            came_and_went=self.came_and_went,
        )


_SERIES_DECODER = msgspec.json.Decoder(_StoredSeries)
_RUNNING_ADS_DECODER = msgspec.json.Decoder(RunningAds)


def read_activity(
    connection: Connection, domains: Iterable[DomainName | str]
) -> Mapping[str, Activity]:
    """Return each domain's activity by name, omitting domains that have not been counted yet."""
    names = [str(domain) for domain in domains]
    select_activity = t"""
        SELECT domain, checked_on, tracked_from, last_shown_on, CAST(series AS text)
        FROM domain_activity
        WHERE domain = ANY(CAST({names} AS text[]))
    """
    rows = run_sql(connection, select_activity, plan_once=True)
    activities = {}
    for domain, checked_on, tracked_from, last_shown_on, series_json in rows:
        series = _SERIES_DECODER.decode(series_json)
        activities[domain] = series.to_activity(checked_on, tracked_from, last_shown_on)
    return activities


def read_each_activity(
    connection: Connection, domains: Sequence[DomainName]
) -> Iterator[tuple[str, Activity]]:
    """Yield (domain name, activity) pairs, reading in batches to limit memory use."""
    for start in range(0, len(domains), _BATCH_SIZE):
        yield from read_activity(connection, domains[start : start + _BATCH_SIZE]).items()


def read_running(connection: Connection, domain: str) -> RunningAds | None:
    """Return a domain's running ads by advertiser; None if its last count did not store them."""
    select_running = t"""
        SELECT fetch_id, CAST(running AS text)
        FROM domain_activity
        WHERE domain = {domain} AND running IS NOT NULL
    """
    row = run_sql(connection, select_running, plan_once=True).one_or_none()
    if row is None:
        return None
    running_ads = _RUNNING_ADS_DECODER.decode(row.running)
    if running_ads.fetch_id != row.fetch_id:
        return None  # The column is left over from an earlier count.
    return running_ads


def store_activity(
    connection: Connection,
    domain: str,
    counts: ActivityCounts,
    *,
    check_id: int,
    checked_on: date,
    tracked_from: date,
    completeness: Completeness,
) -> None:
    """Replace a domain's activity by what was counted after a check."""
    total = sum_series(counts.by_format.values())
    series = _series_to_store(counts, total, completeness)
    series_json = msgspec.json.encode(series).decode()
    last_shown_on = _last_day_with_ads(total, checked_on)
    activity = series.to_activity(checked_on, tracked_from, last_shown_on)
    is_minimum = is_count_minimum(activity, checked_on)

    running_json = None
    if counts.running_ads:
        running_ads = replace(counts.running_ads, fetch_id=check_id)
        running_json = msgspec.json.encode(running_ads).decode()

    upsert = t"""
        INSERT INTO domain_activity (
            domain, fetch_id, running_ads, is_minimum,
            checked_on, tracked_from, last_shown_on,
            series, running
        )
        VALUES (
            {domain}, {check_id}, {activity.running_ads}, {is_minimum},
            {checked_on}, {tracked_from}, {last_shown_on},
            CAST({series_json} AS json), CAST({running_json} AS json)
        )
        ON CONFLICT (domain) DO UPDATE SET
            fetch_id = excluded.fetch_id,
            running_ads = excluded.running_ads,
            is_minimum = excluded.is_minimum,
            checked_on = excluded.checked_on,
            tracked_from = excluded.tracked_from,
            last_shown_on = excluded.last_shown_on,
            series = excluded.series,
            running = excluded.running
    """
    run_sql(connection, upsert)


def _series_to_store(
    counts: ActivityCounts, total: Series, completeness: Completeness
) -> _StoredSeries:
    """Choose what pages need from the counted series. `total` is the sum of all formats."""
    # The day of the check is unfinished, so the daily numbers of ads end on the day before.
    past_counts = {}
    starts = {}
    for ad_format, series in counts.by_format.items():
        if any(series.running_count):
            past_counts[ad_format] = series.running_count[:TODAY_INDEX]
        if any(series.all_starts):
            starts[ad_format] = series.all_starts

    # Rarely shown ads are stored apart: those that still run, and those that have ended.
    still_running_rare = []
    ended_rare = []
    for day in range(TODAY_INDEX):
        without_ended_rare = total.regular_and_running_level[day]
        still_running_rare.append(without_ended_rare - total.regular_level[day])
        # The difference can be negative in the last days, where ads that skip days are prolonged.
        ended_rare.append(max(total.listed_level[day] - without_ended_rare, 0))

    return _StoredSeries(
        running=counts.running,
        levels=past_counts,
        starts=starts,
        regular=total.regular_and_removed_level[:TODAY_INDEX],
        rare=still_running_rare,
        ended=total.ended,
        resumed=_to_sparse(total.resumed),
        removed=_to_sparse(total.removed),
        unseen=_to_sparse(total.maybe_running),
        completeness=completeness,
        uncounted=ended_rare,
        came_and_went=_to_sparse(total.came_and_went),
    )


def _last_day_with_ads(total: Series, checked_on: date) -> date | None:
    """Return the last day on which an ad that is still in the archive was shown."""
    for days_ago, ads in enumerate(reversed(total.listed_level)):
        if ads:
            return checked_on - timedelta(days=days_ago)
    return None


def _to_sparse(series: Sequence[int]) -> Mapping[int, int]:
    """Return the non-zero values of a series, by index."""
    return {index: ads for index, ads in enumerate(series) if ads}

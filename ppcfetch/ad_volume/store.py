"""Read and write `domain_activity`, the table with a year of daily ad counts for each domain.

`events.activity` rewrites a domain's row after each complete check. Pages, reports and
notifications read the row instead of counting ads.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from operator import sub

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.ad_volume.activity import Activity, Completeness
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts, sum_series
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.archive.ad import AdFormat
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once

_BATCH_SIZE = 500

_SELECT_ACTIVITY = planned_once("""
SELECT domain, checked_on, tracked_from, last_shown_on, CAST(series AS text) FROM domain_activity
WHERE domain = ANY(CAST(:domains AS text[]))
""")

_SELECT_RUNNING_ADS = planned_once("""
SELECT fetch_id, CAST(running AS text) FROM domain_activity
WHERE domain = :domain AND running IS NOT NULL
""")

_UPSERT_ACTIVITY = text("""
INSERT INTO domain_activity (
    domain, fetch_id, running_ads, is_minimum, checked_on, tracked_from, last_shown_on, series,
    running
)
VALUES (
    :domain, :fetch, :running, :is_minimum, :checked_on, :tracked_from, :last_shown_on,
    CAST(:series AS json), CAST(:running_ads AS json)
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
""")


class _StoredSeries(msgspec.Struct):
    """The JSON column `series`. Its fields match the last fields of `Activity`, in order."""

    running: Mapping[AdFormat, int]
    levels: Mapping[AdFormat, Sequence[int]]
    starts: Mapping[AdFormat, Sequence[int]]
    regular: Sequence[int]
    rare: Sequence[int] = ()
    ended: Sequence[int] = ()
    resumed: Mapping[int, int] = {}
    removed: Mapping[int, int] = {}
    unseen: Mapping[int, int] = {}
    completeness: Completeness = Completeness()
    uncounted: Sequence[int] = ()


_SERIES_DECODER = msgspec.json.Decoder(_StoredSeries)
_RUNNING_ADS_DECODER = msgspec.json.Decoder(RunningAds)


def read_activity(
    connection: Connection, domains: Iterable[DomainName | str]
) -> Mapping[str, Activity]:
    """Return each domain's activity by name, omitting domains that have not been counted yet."""
    rows = connection.execute(_SELECT_ACTIVITY, {"domains": list(map(str, domains))})
    return {
        domain: Activity(*days, *msgspec.structs.astuple(_SERIES_DECODER.decode(series)))
        for domain, *days, series in rows
    }


def read_each_activity(
    connection: Connection, domains: Sequence[DomainName]
) -> Iterator[tuple[str, Activity]]:
    """Yield (domain name, activity) pairs, reading in batches to limit memory use."""
    for start in range(0, len(domains), _BATCH_SIZE):
        yield from read_activity(connection, domains[start : start + _BATCH_SIZE]).items()


def read_running(connection: Connection, domain: str) -> RunningAds | None:
    """Return a domain's running ads by advertiser; None if its last count did not store them."""
    row = connection.execute(_SELECT_RUNNING_ADS, {"domain": domain}).one_or_none()
    if row is None:
        return None
    running = _RUNNING_ADS_DECODER.decode(row.running)
    # Some stored rows have a `running` that is left over from an earlier count.
    return running if running.fetch_id == row.fetch_id else None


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
    formats, total = counts.by_format.items(), sum_series(counts.by_format.values())
    # `[:TODAY_INDEX]` drops the day of the check, which is unfinished.
    # Some stored names differ: `levels` has the running ads that charts show, and `starts` and
    # `regular` include ads that have since left the archive.
    series = _StoredSeries(
        running=counts.running,
        levels={name: daily.running[:TODAY_INDEX] for name, daily in formats if any(daily.running)},
        starts={name: daily.began for name, daily in formats if any(daily.began)},
        regular=total.whole[:TODAY_INDEX],
        rare=list(map(sub, total.drawn, total.regular))[:TODAY_INDEX],
        ended=total.ended,
        resumed=_to_sparse(total.resumed),
        removed=_to_sparse(total.removed),
        unseen=_to_sparse(total.unseen),
        completeness=completeness,
        # `drawn` exceeds `listed` in the last days, where it prolongs the ads that skip days.
        uncounted=[max(ads, 0) for ads in map(sub, total.listed, total.drawn)][:TODAY_INDEX],
    )
    # How many days before the check ads were shown, the most recent day first.
    showing_ages = (age for age, level in enumerate(reversed(total.listed)) if level)
    last_shown_on = next((checked_on - timedelta(days=age) for age in showing_ages), None)
    activity = Activity(checked_on, tracked_from, last_shown_on, *msgspec.structs.astuple(series))
    running = counts.running_ads and replace(counts.running_ads, fetch_id=check_id)
    parameters = {
        "domain": domain,
        "fetch": check_id,
        "running": activity.running_ads,
        "is_minimum": is_count_minimum(activity, checked_on),
        "checked_on": checked_on,
        "tracked_from": tracked_from,
        "last_shown_on": last_shown_on,
        "series": msgspec.json.encode(series).decode(),
        "running_ads": running and msgspec.json.encode(running).decode(),
    }
    connection.execute(_UPSERT_ACTIVITY, parameters)


def _to_sparse(series: Sequence[int]) -> Mapping[int, int]:
    """Return the non-zero values of a series, by index."""
    return {index: ads for index, ads in enumerate(series) if ads}

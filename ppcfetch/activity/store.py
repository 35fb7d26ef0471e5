"""The table `domain_activity`: one row for each domain, rewritten after each complete check."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from operator import sub

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.activity.counts import TODAY, Counts, add_up
from ppcfetch.activity.levels import Activity
from ppcfetch.activity.running import RunningAds
from ppcfetch.archive.ad import AdFormat
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once

_BATCH = 500

_READ = planned_once("""
SELECT domain, checked_on, tracked_from, last_shown_on, CAST(series AS text) FROM domain_activity
WHERE domain = ANY(CAST(:domains AS text[]))
""")

_READ_RUNNING = planned_once("""
SELECT fetch_id, CAST(running AS text) FROM domain_activity
WHERE domain = :domain AND running IS NOT NULL
""")

_STORE = text("""
INSERT INTO domain_activity
    (domain, fetch_id, running_ads, checked_on, tracked_from, last_shown_on, series, running)
VALUES (
    :domain, :fetch, :running, :checked_on, :tracked_from, :last_shown_on, CAST(:series AS json),
    CAST(:running_ads AS json)
)
ON CONFLICT (domain) DO UPDATE SET
    fetch_id = excluded.fetch_id,
    running_ads = excluded.running_ads,
    checked_on = excluded.checked_on,
    tracked_from = excluded.tracked_from,
    last_shown_on = excluded.last_shown_on,
    series = excluded.series,
    running = excluded.running
""")


class _StoredSeries(msgspec.Struct):
    running: Mapping[AdFormat, int]
    levels: Mapping[AdFormat, Sequence[int]]
    starts: Mapping[AdFormat, Sequence[int]]
    regular: Sequence[int]
    rare: Sequence[int] = ()
    ended: Sequence[int] = ()
    resumed: Mapping[int, int] = {}
    removed: Mapping[int, int] = {}
    unseen: Mapping[int, int] = {}


_SERIES = msgspec.json.Decoder(_StoredSeries)
_RUNNING = msgspec.json.Decoder(RunningAds)


def read_activity(
    connection: Connection, domains: Iterable[DomainName | str]
) -> Mapping[str, Activity]:
    """Return the activity of those domains that have had a complete check counted, by name."""
    rows = connection.execute(_READ, {"domains": list(map(str, domains))})
    return {
        domain: Activity(*days, *msgspec.structs.astuple(_SERIES.decode(series)))
        for domain, *days, series in rows
    }


def read_each_activity(
    connection: Connection, domains: Sequence[DomainName]
) -> Iterator[tuple[str, Activity]]:
    """Yield the items of `read_activity` for a long list, of which only a part is in memory."""
    for start in range(0, len(domains), _BATCH):
        yield from read_activity(connection, domains[start : start + _BATCH]).items()


def read_running(connection: Connection, domain: str) -> RunningAds | None:
    """Return the ads behind a domain's count; None if its last count has not stored them."""
    row = connection.execute(_READ_RUNNING, {"domain": domain}).one_or_none()
    if row is None:
        return None
    running = _RUNNING.decode(row.running)
    # A worker of an earlier release replaces the count, and leaves these figures as they were.
    return running if running.fetch_id == row.fetch_id else None


def store_activity(
    connection: Connection,
    domain: str,
    counts: Counts,
    *,
    fetch_id: int,
    checked_on: date,
    tracked_from: date,
) -> None:
    """Replace a domain's activity by what was counted after a check."""
    formats, total = counts.by_format.items(), add_up(counts.by_format.values())
    series = _StoredSeries(
        running=counts.running,
        levels={name: one.running[:TODAY] for name, one in formats if any(one.running)},
        starts={name: one.began for name, one in formats if any(one.began)},
        regular=total.whole[:TODAY],
        rare=list(map(sub, total.drawn, total.regular))[:TODAY],
        ended=total.ended,
        resumed=_by_index(total.resumed),
        removed=_by_index(total.removed),
        unseen=_by_index(total.unseen),
    )
    ages = (age for age, level in enumerate(reversed(total.listed)) if level)
    running = counts.running_ads and replace(counts.running_ads, fetch_id=fetch_id)
    values = {
        "domain": domain,
        "fetch": fetch_id,
        "running": sum(counts.running.values()),
        "checked_on": checked_on,
        "tracked_from": tracked_from,
        "last_shown_on": next((checked_on - timedelta(days=age) for age in ages), None),
        "series": msgspec.json.encode(series).decode(),
        "running_ads": running and msgspec.json.encode(running).decode(),
    }
    connection.execute(_STORE, values)


def _by_index(series: Sequence[int]) -> Mapping[int, int]:
    """Return a series without its days of zero."""
    return {index: ads for index, ads in enumerate(series) if ads}

"""Compute the rows of `offer_runs` for `offer_store`, from an offer's ads and copy changes.

A *run* is a period in which an offer was shown (see `ad_copy.runs`). Its row adds what SQL needs to
select, count and rank the offers of any period. Its events (launches, changes and endings) are
ranked by their *impact*: size times fraction of ads. `topic` is the offer's ID.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import accumulate
from typing import NamedTuple

from ppcfetch.ad_copy.copy_changes import (
    MIN_IMPACT,
    REPLACEMENT_GRACE,
    REPLACING_KINDS,
    CopyChange,
    copy_change_impact,
)
from ppcfetch.ad_copy.runs import OfferRun, join_runs
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)


class AdDays(NamedTuple):
    """The ads that began to show an offer on one day. `run` lasts until the last one stops."""

    run: OfferRun
    is_shown: bool
    """Whether any ad still shows the offer. `run` then ends on the day of the last check."""
    ads: int


class OfferEvent(NamedTuple):
    """An event that leads to an offer, leads away from it, or ends it."""

    id: int
    day: date
    change: CopyChange
    away_since: date | None = None
    """For an ending, the last day on which the offer was shown."""
    is_doubted: bool = False
    """Whether the new amount comes from one picture, which OCR may have misread."""
    ads: int = 0
    read_ads: int | None = None
    """How many of the domain's active ads had their text read; None if all did."""


@dataclass(frozen=True, slots=True)
class _RankedEvent:
    id: int
    points: float
    is_change: bool
    is_minor: bool


@dataclass(frozen=True, slots=True)
class _RunRow:
    first_day: date
    last_day: date | None
    """None while an ad shows the offer, so that an uneventful check changes no row."""
    ends_on: date | None
    """The first day on which the offer no longer runs."""
    changed_on: date | None
    """The day of a change to another amount, so recent that the old ads still count as shown."""
    is_replaced: bool
    """Whether the run ended with a change to another amount."""
    is_doubted: bool
    days: Sequence[date]
    """The days on which the number of ads changed."""
    started: Sequence[int]
    """For each of `days`, how many ads had begun to show the offer."""
    stopped: Sequence[int]
    """For each of `days`, how many of those ads no longer showed it."""
    last_ads: int
    """How many ads still show the offer."""
    move_days: Sequence[date]
    moves: Sequence[_RankedEvent]
    """For each of `move_days`, the launch of the offer or a change to its amount."""
    ending: _RankedEvent | None


def rows_of_offer(
    topic: int, ads: Sequence[AdDays], stops: Mapping[date, int], events: Sequence[OfferEvent]
) -> Iterator[_RunRow]:
    """Yield a row for each run of one advertiser's offer. `stops` counts ads by last day."""
    runs = join_runs(cohort.run for cohort in ads)
    # Ads and events belong to a run until the next run starts.
    starts = [date.min, *(run.first_day for run in runs[1:]), date.max]
    events = sorted(events, key=lambda event: (event.day, _impact(event), event.id))
    for run, start, end in zip(runs, starts, starts[1:], strict=False):
        yield _build_row(
            topic,
            run,
            [cohort for cohort in ads if start <= cohort.run.first_day < end],
            [event for event in events if start <= (event.away_since or event.day) < end],
            stopped=Counter({day + _DAY: n for day, n in stops.items() if start <= day < end}),
        )


def _build_row(
    topic: int,
    run: OfferRun,
    ads: Sequence[AdDays],
    events: Sequence[OfferEvent],
    *,
    stopped: Counter[date],
) -> _RunRow:
    """Build one run's row. `stopped` counts ads by their first day without the offer."""
    is_shown = any(cohort.is_shown for cohort in ads)
    arrivals = [event for event in events if event.change.topic == topic and _begins_offer(event)]
    # A change to another amount only counts near the run's end, and not before its last arrival.
    since = max([run.last_day - REPLACEMENT_GRACE, *(event.day for event in arrivals)])
    replacements = (
        event
        for event in events
        if event.change.old_topic == topic and event.change.kind in REPLACING_KINDS
    )
    change_days = [event.day for event in replacements if event.day >= since]
    replaced_on = None if is_shown else min(change_days, default=None)
    recent = (day for day in change_days if is_shown and day > run.last_day - ARCHIVE_LAG)
    # A replacement ends the run early, but never before the day after its last showing.
    ends_on = min(run.ends_on, max(replaced_on or date.max, run.last_day + _DAY))
    started = Counter({cohort.run.first_day: cohort.ads for cohort in ads})
    days = sorted({*started, *stopped})
    endings = [event for event in events if event.away_since == run.last_day]
    return _RunRow(
        first_day=run.first_day,
        last_day=None if is_shown else run.last_day,
        ends_on=None if is_shown else ends_on,
        changed_on=max(recent, default=None),
        is_replaced=replaced_on is not None,
        is_doubted=bool(arrivals) and arrivals[-1].is_doubted,
        days=days,
        started=list(accumulate(started[day] for day in days)),
        stopped=list(accumulate(stopped[day] for day in days)),
        last_ads=started.total() - stopped.total(),
        move_days=[event.day for event in arrivals],
        moves=list(_rank_events(arrivals)),
        ending=next(_rank_events(endings), None),
    )


def _begins_offer(event: OfferEvent) -> bool:
    is_extension = (
        event.change.kind is CopyChangeKind.OFFER_SPREAD or event.change.is_further_subject
    )
    return not (event.away_since or is_extension)


def _impact(event: OfferEvent) -> float:
    return copy_change_impact(event.change, event.ads, event.read_ads)


def _rank_events(events: Sequence[OfferEvent]) -> Iterator[_RankedEvent]:
    """Score each event with the total impact of events from the same old offer within a week."""
    daily_impact = defaultdict[tuple[int | None, date], float](float)
    for event in events:
        daily_impact[event.change.old_topic, event.day] += _impact(event)
    shifts = [_DAY * days for days in range(-RECENT_PERIOD.days, RECENT_PERIOD.days + 1)]
    for event in events:
        kind, old_topic = event.change.kind, event.change.old_topic
        impact = sum(daily_impact.get((old_topic, event.day + shift), 0) for shift in shifts)
        is_change = kind in REPLACING_KINDS or kind is CopyChangeKind.PERHAPS_CHANGED
        is_minor = event.change.is_minor or impact < MIN_IMPACT
        yield _RankedEvent(event.id, impact, is_change, is_minor)

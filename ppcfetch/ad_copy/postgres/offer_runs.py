"""Compute the rows of `offer_runs`, from which lists and reports select, count and rank offers.

Suppose that three ads say "Tents From $80" from 1 May, two more from 5 May, and all five change to
$60 on 11 May. The $80 offer gets one row: it ran from 1 to 10 May, first in three ads and then in
five, and was replaced.

- A *topic* is the ID that equivalent phrases share. Here it identifies the offer.
- A *run* is a period in which any ad showed the offer; see `ad_copy.runs`.
- An *arrival* is an event that begins the offer: its launch, or a change from another amount.
- An event's *impact* is the size of the change times the fraction of the ads that show it.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import accumulate, pairwise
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


class Cohort(NamedTuple):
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
    """An event as it is stored in JSON, under these field names."""

    id: int
    points: float
    """The impact, together with that of similar events within a week."""
    is_change: bool
    is_minor: bool


@dataclass(frozen=True, slots=True)
class _RunRow:
    """A row of `offer_runs`. The fields are named after its columns."""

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
    """The days of the arrivals, which the table calls moves."""
    moves: Sequence[_RankedEvent]
    """The arrivals, one for each of `move_days`."""
    ending: _RankedEvent | None


def rows_of_offer(
    topic: int,
    cohorts: Sequence[Cohort],
    ads_by_last_day: Mapping[date, int],
    events: Sequence[OfferEvent],
) -> Iterator[_RunRow]:
    """Yield a row for each run of one advertiser's offer."""
    runs = join_runs(cohort.run for cohort in cohorts)
    events = sorted(events, key=lambda event: (event.day, _impact(event), event.id))
    # Ads and events belong to a run until the next run starts.
    later_starts = [run.first_day for run in runs[1:]]
    periods = pairwise([date.min, *later_starts, date.max])
    for run, (start, end) in zip(runs, periods, strict=False):
        run_cohorts = [cohort for cohort in cohorts if start <= cohort.run.first_day < end]
        run_events = [event for event in events if start <= (event.away_since or event.day) < end]
        stopped = Counter[date]()
        for last_day, ad_count in ads_by_last_day.items():
            if start <= last_day < end:
                stopped[last_day + _DAY] = ad_count
        yield _build_row(topic, run, run_cohorts, run_events, stopped=stopped)


def _build_row(
    topic: int,
    run: OfferRun,
    cohorts: Sequence[Cohort],
    events: Sequence[OfferEvent],
    *,
    stopped: Counter[date],
) -> _RunRow:
    """Build one run's row. `stopped` counts ads by their first day without the offer."""
    arrivals = [event for event in events if _is_arrival(event, topic)]
    change_days = _days_of_replacements(topic, run, events, arrivals)

    last_day = ends_on = changed_on = None
    is_replaced = False
    if any(cohort.is_shown for cohort in cohorts):
        # Google reports late, so after a very recent change the old ads still count as shown.
        recent_change_days = [day for day in change_days if day > run.last_day - ARCHIVE_LAG]
        changed_on = max(recent_change_days, default=None)
    else:
        last_day = run.last_day
        ends_on = run.ends_on
        if change_days:
            # A replacement ends the run early, but never before the day after its last showing.
            is_replaced = True
            replaced_on = max(min(change_days), run.last_day + _DAY)
            ends_on = min(ends_on, replaced_on)

    started = Counter({cohort.run.first_day: cohort.ads for cohort in cohorts})
    days = sorted({*started, *stopped})
    endings = [event for event in events if event.away_since == run.last_day]
    return _RunRow(
        first_day=run.first_day,
        last_day=last_day,
        ends_on=ends_on,
        changed_on=changed_on,
        is_replaced=is_replaced,
        is_doubted=bool(arrivals) and arrivals[-1].is_doubted,
        days=days,
        started=list(accumulate(started[day] for day in days)),
        stopped=list(accumulate(stopped[day] for day in days)),
        last_ads=started.total() - stopped.total(),
        move_days=[event.day for event in arrivals],
        moves=list(_rank_events(arrivals)),
        ending=next(_rank_events(endings), None),
    )


def _is_arrival(event: OfferEvent, topic: int) -> bool:
    is_ending = event.away_since is not None
    if event.change.topic != topic or is_ending:
        return False
    # An offer that spreads to more ads or products has begun before.
    if event.change.kind is CopyChangeKind.OFFER_SPREAD:
        return False
    return not event.change.only_adds_product


def _days_of_replacements(
    topic: int, run: OfferRun, events: Sequence[OfferEvent], arrivals: Sequence[OfferEvent]
) -> list[date]:
    """Return the days of changes to another amount: near the run's end, and since all arrivals."""
    earliest = run.last_day - REPLACEMENT_GRACE
    for arrival in arrivals:
        earliest = max(earliest, arrival.day)

    days = []
    for event in events:
        replaces_offer = event.change.old_topic == topic and event.change.kind in REPLACING_KINDS
        if replaces_offer and event.day >= earliest:
            days.append(event.day)
    return days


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

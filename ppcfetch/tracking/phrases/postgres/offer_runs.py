"""The rows of `offer_runs`, worked out from the days of an offer's ads and from its moves.

`phrases.runs` decides where a run begins and ends. A row adds what SQL needs to select, count and
rank the offers of any period.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import accumulate
from typing import NamedTuple

from ppcfetch.days import LAG, RECENT
from ppcfetch.tracking.phrases.moves import (
    LEAST_REACH,
    LINGERING,
    REPLACING,
    Move,
    MoveKind,
    weigh_move,
)
from ppcfetch.tracking.phrases.runs import Run, join_runs

_DAY = timedelta(days=1)


class AdDays(NamedTuple):
    """So many ads began to show an offer on one day. The run is that of the one shown longest."""

    run: Run
    is_shown: bool
    """Whether any still shows the offer. The run then lasts until the domain's last check."""
    ads: int


class OfferMove(NamedTuple):
    """An event that leads to an offer, leads away from it, or ends it."""

    id: int
    day: date
    move: Move
    away_since: date | None = None
    is_doubted: bool = False
    """Whether the new amount rests on one picture, which may be misread."""
    ads: int = 0
    read_ads: int | None = None
    """How many of the domain's active ads were read, unless all were."""


@dataclass(frozen=True, slots=True)
class _RankedMove:
    id: int
    points: float
    is_change: bool
    is_minor: bool


@dataclass(frozen=True, slots=True)
class _Row:
    first_day: date
    last_day: date | None
    """None while an ad shows the offer, so that a check without news changes no row."""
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
    moves: Sequence[_RankedMove]
    """For each of `move_days`, the launch of the offer or a change to its amount."""
    ending: _RankedMove | None


def rows_of_offer(
    topic: int, ads: Sequence[AdDays], stops: Mapping[date, int], moves: Sequence[OfferMove]
) -> Iterator[_Row]:
    """Yield a row for each run of one advertiser's offer. `stops` counts ads by last day."""
    runs = join_runs(one.run for one in ads)
    starts = [date.min, *(run.first_day for run in runs[1:]), date.max]
    moves = sorted(moves, key=lambda one: (one.day, _reach(one), one.id))
    for run, start, end in zip(runs, starts, starts[1:], strict=False):
        yield _row(
            topic,
            run,
            [one for one in ads if start <= one.run.first_day < end],
            [one for one in moves if start <= (one.away_since or one.day) < end],
            stopped=Counter({day + _DAY: n for day, n in stops.items() if start <= day < end}),
        )


def _row(
    topic: int,
    run: Run,
    ads: Sequence[AdDays],
    moves: Sequence[OfferMove],
    *,
    stopped: Counter[date],
) -> _Row:
    is_shown = any(one.is_shown for one in ads)
    began = [one for one in moves if one.move.topic == topic and _begins_offer(one)]
    since = max([run.last_day - LINGERING, *(one.day for one in began)])
    away = (one for one in moves if one.move.old_topic == topic and one.move.kind in REPLACING)
    changes = [one.day for one in away if one.day >= since]
    replaced_on = None if is_shown else min(changes, default=None)
    recent = (day for day in changes if is_shown and day > run.last_day - LAG)
    ends_on = min(run.ends_on, max(replaced_on or date.max, run.last_day + _DAY))
    started = Counter({one.run.first_day: one.ads for one in ads})
    days = sorted({*started, *stopped})
    return _Row(
        first_day=run.first_day,
        last_day=None if is_shown else run.last_day,
        ends_on=None if is_shown else ends_on,
        changed_on=max(recent, default=None),
        is_replaced=replaced_on is not None,
        is_doubted=bool(began) and began[-1].is_doubted,
        days=days,
        started=list(accumulate(started[day] for day in days)),
        stopped=list(accumulate(stopped[day] for day in days)),
        last_ads=started.total() - stopped.total(),
        move_days=[one.day for one in began],
        moves=list(_ranked(began)),
        ending=next(_ranked([one for one in moves if one.away_since == run.last_day]), None),
    )


def _begins_offer(event: OfferMove) -> bool:
    is_more_of_it = event.move.kind is MoveKind.OFFER_SPREAD or event.move.is_further_subject
    return not (event.away_since or is_more_of_it)


def _reach(event: OfferMove) -> float:
    return weigh_move(event.move, event.ads, event.read_ads)


def _ranked(events: Sequence[OfferMove]) -> Iterator[_RankedMove]:
    """Yield each move with the reach of the same move in all wordings of its week."""
    daily = defaultdict[tuple[int | None, date], float](float)
    for one in events:
        daily[one.move.old_topic, one.day] += _reach(one)
    near = [_DAY * days for days in range(-RECENT.days, RECENT.days + 1)]
    for event_id, day, move, *_ in events:
        reach = sum(daily.get((move.old_topic, day + shift), 0) for shift in near)
        is_change = move.kind in REPLACING or move.kind is MoveKind.PERHAPS_CHANGED
        yield _RankedMove(event_id, reach, is_change, move.is_minor or reach < LEAST_REACH)

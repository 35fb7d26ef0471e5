"""Reach orders what rivals do: the size of an act, times its share of the rival's ads.

A cut of 25% in half of the ads has a reach of 0.125. An act without an amount has the fixed size of
its kind; see `news_kinds.NEWS`. A row of moves with less than `LEAST_REACH` is a minor change.
A launch or a fall also counts by its number of ads, so that 100 to 200 comes before 2 to 7.
"""

from ppcfetch.activity.acts import Act
from ppcfetch.activity.thresholds import MANY_ADS
from ppcfetch.news_kinds import MoveKind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.phrases.moves import LEAST_REACH, weigh_move

_USUAL_ADS = 20
"""An act of so many ads has the size of its kind. The largest acts have twice that size."""
_OF_ENDED_STOP = 0.2
"""A stop keeps this part of its reach once the rival is back."""


def reach_of(row: Event) -> float:
    """Return the reach of an event or a folded row; 0 if it is neither a move nor an act."""
    if row.act:
        return max([_reach_of_act(row, row.act), *map(reach_of, row.under)])
    if row.move is None:
        return 0
    if row.move.kind is MoveKind.SMALL_CHANGES:
        return row.row.size * abs(sum(map(_net_fall, row.parts)))
    if row.parts or row.steps:
        return sum(map(reach_of, row.parts)) if row.parts else max(map(reach_of, row.steps))
    return weigh_move(row.move, row.ads, row.read_ads)


def has_little_reach(row: Event) -> bool:
    """Return whether a row of moves is too small to lead anything, like a cent off a price."""
    return row.move is not None and reach_of(row) < LEAST_REACH


def _reach_of_act(event: Event, act: Act) -> float:
    share = min(1, event.ads / max(act.before, act.after, MANY_ADS))
    size = event.row.size * 2 * event.ads / (event.ads + _USUAL_ADS)
    return size * share * (_OF_ENDED_STOP if event.resumed_on else 1)


def _net_fall(change: Event) -> float:
    """Return a cut's reach, and a rise's as negative, so that a feed's ups and downs cancel out."""
    sign = 1 if change.move and change.move.is_lower else -1
    return sign * reach_of(change) + change.net_reach_of_rest

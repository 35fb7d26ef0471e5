"""Compute *reach*, the score that ranks news: a change's size times the fraction of ads affected.

A price cut of 25% in half of the ads has a reach of 0.125. A change without an amount has the fixed
size of its kind; see `news_kinds.NEWS`. A row of moves (changes to phrases or offers) below
`MIN_REACH` is minor. An act (a launch, stop or the like) is also weighted by its number of ads,
so that going from 100 to 200 ads outranks going from 2 to 7.
"""

from ppcfetch.ad_copy.moves import MIN_REACH, weigh_move
from ppcfetch.ad_volume.acts import Act
from ppcfetch.ad_volume.thresholds import MIN_LAUNCH_ADS
from ppcfetch.news.event import Event
from ppcfetch.news_kinds import MoveKind

_TYPICAL_ACT_ADS = 20
"""An act with this many ads has the size of its kind. The largest acts approach twice that size."""
_ENDED_STOP_FACTOR = 0.2
"""A stop keeps this fraction of its reach once the ads have resumed."""


def reach_of(row: Event) -> float:
    """Return the reach of an event or a folded row; 0 if it is neither a move nor an act."""
    if row.act:
        return max([_reach_of_act(row, row.act), *map(reach_of, row.under)])
    if row.move is None:
        return 0
    if row.move.kind is MoveKind.SMALL_CHANGES:
        return row.row.size * abs(sum(map(_signed_reach, row.parts)))
    if row.parts or row.steps:
        return sum(map(reach_of, row.parts)) if row.parts else max(map(reach_of, row.steps))
    return weigh_move(row.move, row.ads, row.read_ads)


def has_little_reach(row: Event) -> bool:
    """Return whether a row of moves is too small to highlight, like a cent off a price."""
    return row.move is not None and reach_of(row) < MIN_REACH


def _reach_of_act(event: Event, act: Act) -> float:
    fraction = min(1, event.ads / max(act.before, act.after, MIN_LAUNCH_ADS))
    size = event.row.size * 2 * event.ads / (event.ads + _TYPICAL_ACT_ADS)
    return size * fraction * (_ENDED_STOP_FACTOR if event.resumed_on else 1)


def _signed_reach(change: Event) -> float:
    """Return the reach, negated for a price rise, so that a product feed's changes cancel out."""
    sign = 1 if change.move and change.move.is_lower else -1
    return sign * reach_of(change) + change.net_reach_of_rest

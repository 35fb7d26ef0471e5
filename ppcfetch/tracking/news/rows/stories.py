"""An offer's moves as one story. It is worked out when events are read, for any period."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

from ppcfetch.days import RECENT
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.phrases.moves import REPLACING, Move, MoveKind

CUTS = frozenset({MoveKind.PRICE_CUT, MoveKind.LOWER_PRICE})


def number_changes(events: Iterable[Event]) -> dict[int, int]:
    """Return a number for each change of amounts, by event ID.

    Changes between the same two amounts get one number if each is within a week of the last.
    """
    numbers, latest = dict[int, int](), dict[Hashable, Event]()
    for one in sorted((one for one in events if one.move), key=lambda one: (one.day, one.id)):
        if one.move and one.move.old_topic and one.move.level:
            key = one.domain.name, one.is_owners, one.move.old_topic, one.move.topic
            last, latest[key] = latest.get(key), one
            numbers[one.id] = numbers[last.id] if last and one.day - last.day <= RECENT else one.id
    return numbers


def join_steps(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events, with the moves that continue each other as the `steps` of one.

    A cut in 42 towns that is undone in five is two stories, so that the cut stays one row.
    """
    steps = []
    for event in events:
        if event.move and _may_be_step(event, event.move):
            steps.append(event)
        else:
            yield event
    numbers, wordings = number_changes(steps), defaultdict[int, set[int]](set)
    for one in steps:
        if one.move and one.id in numbers:
            wordings[numbers[one.id]].add(one.move.wording)
    for chain in chain_moves(steps):
        stories = [chain[:1]]
        for pair in pairwise(chain):
            sides = [wordings[numbers[one.id]] for one in pair if one.id in numbers]
            if sides and sides[0] != sides[-1]:
                stories.append([])
            stories[-1].append(pair[1])
        yield from (_story(own) if own[1:] else own[0] for own in stories)


def chain_moves(events: Iterable[Event]) -> list[list[Event]]:
    """Return moves in chains, in which each goes on from the amount and the words of the last.

    "Tents $80" to "Tents $60" is continued by "Tents $60" to "Tents $80", but by no "Maps $60".
    """
    chains: list[list[Event]] = []
    ending_in: dict[tuple[str, str | None, int, int | None], list[Event]] = {}
    for event in sorted(events, key=lambda one: (one.day, one.id)):
        if not (move := event.move):
            continue
        words = event.domain.name, event.advertiser_id, move.wording
        replaced = move.old_topic if move.kind in REPLACING else None
        chain = ending_in.pop((*words, move.topic if event.away_since else replaced), [])
        if not chain:
            chains.append(chain)
        chain.append(event)
        if not event.away_since:
            ending_in[*words, move.topic] = chain
    return chains


def _may_be_step(event: Event, move: Move) -> bool:
    """Return whether a move is more than minor, a misreading, or an offer in further ads."""
    is_unclear = event.is_doubted and move.kind is MoveKind.OFFER_CHANGED
    return not (move.is_minor or is_unclear or move.kind is MoveKind.OFFER_SPREAD)


def _story(steps: list[Event]) -> Event:
    """Return the step that a story is told from: the first, or a change right after a launch."""
    first, second, *_later = steps
    is_launch = first.move and not (first.move.old_topic or first.move.kind in REPLACING)
    return replace(
        second if is_launch and not second.away_since else first,
        steps=steps,
        known_at=max(one.known_at for one in steps),
        is_doubted=any(one.is_doubted for one in steps),
    )

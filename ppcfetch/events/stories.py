"""An offer's moves as one story, and the rises that are only the end of a temporary cut.

Both are worked out when events are read, so they hold for all that is stored.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.database.reading import planned_once
from ppcfetch.events.event import Event
from ppcfetch.phrases.moves import MANY, Move, MoveKind

CUTS = frozenset({MoveKind.PRICE_CUT, MoveKind.LOWER_PRICE})
_RISES = frozenset({MoveKind.PRICE_RISE, MoveKind.HIGHER_PRICE})
_TEMPORARY = timedelta(days=30)
"""A cut that returns to its former price within this time was temporary."""

# A rise restores a price if the last move to the price that it leaves was a cut from its new price.
# An edit is dated by its check, so its day is rough unless there was a check every other day.
_RESTORING = planned_once("""
SELECT rise.id, rise.old_creative_id = ANY(rise.creative_ids) AND rise.day - cut.day > 2 * (
    SELECT count(*) FROM fetches
    WHERE domain = rise.domain AND id > cut.fetch_id AND id <= rise.fetch_id
) AS has_rough_day
FROM events rise
CROSS JOIN LATERAL (
    SELECT day, move, fetch_id FROM events
    WHERE domain || '' = rise.domain AND advertiser_id = rise.advertiser_id
        AND CAST(move ->> 'topic' AS integer) = CAST(rise.move ->> 'old_topic' AS integer)
        AND move ->> 'kind' = ANY(CAST(:cuts AS text[])) AND NOT is_withdrawn
        AND day BETWEEN rise.day - CAST(:days AS integer) AND rise.day
    ORDER BY day DESC, id DESC LIMIT 1
) cut
WHERE rise.id = ANY(CAST(:rises AS bigint[])) AND cut.move -> 'old_topic' = rise.move -> 'topic'
""")


def with_restored_prices(connection: Connection, events: list[Event]) -> list[Event]:
    """Return the events, where the end of a temporary cut is no rise."""
    rises = [one.id for one in events if one.move and one.move.kind in _RISES]
    if not rises:
        return events
    values = {"rises": rises, "cuts": list(map(str, CUTS)), "days": _TEMPORARY.days}
    restoring = {row.id: bool(row.has_rough_day) for row in connection.execute(_RESTORING, values)}
    return [
        replace(
            one,
            move=replace(one.move, kind=MoveKind.PRICE_RESTORED),
            has_rough_day=restoring[one.id],
        )
        if one.move and one.id in restoring
        else one
        for one in events
    ]


def join_steps(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events, with the moves that continue each other as the `steps` of one."""
    in_order = sorted(events, key=lambda one: (one.day, one.id))
    small = Counter(one.domain for one in in_order if one.move and one.move.is_small)
    stories: list[list[Event]] = []
    ending_in: dict[tuple[str, str | None, int | None], list[Event]] = {}
    for event in in_order:
        move, payer = event.move, (event.domain.name, event.advertiser_id)
        if not move or _stays_apart(event, move, small[event.domain]):
            yield event
            continue
        story = ending_in.pop((*payer, move.topic if event.away_since else move.old_topic), [])
        if not story:
            stories.append(story)
        story.append(event)
        if not event.away_since:
            ending_in[*payer, move.topic] = story
    for first, *later in stories:
        yield _story([first, *later]) if later else first


def _stays_apart(event: Event, move: Move, small_moves: int) -> bool:
    """Return whether a move is minor, one of many small ones, or may only be a misreading."""
    is_unclear = event.is_doubted and move.kind is MoveKind.OFFER_CHANGED
    return move.is_minor or is_unclear or (move.is_small and small_moves >= MANY)


def _story(steps: list[Event]) -> Event:
    """Return the step that a story is told from: the first, or a change right after a launch."""
    first, second, *_later = steps
    is_launch = first.move and not first.move.old_topic
    return replace(
        second if is_launch and not second.away_since else first,
        steps=steps,
        known_at=max(one.known_at for one in steps),
        is_doubted=any(one.is_doubted for one in steps),
    )

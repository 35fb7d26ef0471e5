"""How many moves become one row: one cut in 42 towns, or all the changes of a product feed."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.days import RECENT
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.reach import has_little_reach, reach_of
from ppcfetch.tracking.news.rows.stories import join_steps, number_changes
from ppcfetch.tracking.phrases.moves import MANY, Move, MoveKind


def fold_wordings(events: Sequence[Event]) -> Iterator[Event]:
    """Yield the events, with one row for the same story in several wordings."""
    changes, rows = number_changes(events), defaultdict[Hashable, list[Event]](list)
    for event in join_steps(_without_known_spreads(events)):
        move, steps = event.move, event.steps or (event,)
        if move is None or event.parts:
            yield event
            continue
        key: Hashable = next((changes[one.id] for one in steps if one.id in changes), None)
        if key is None and event.away_since:
            key = move.kind, event.away_since
        elif key is None:
            key = move.family or move.topic, move.old_topic, event.latest.away_since
        rows[event.domain.name, event.is_owners, key].append(event)
    for own in rows.values():
        yield _as_one_row(own) if own[1:] else own[0]


def fold_price_feeds(rows: Iterable[Event]) -> Iterator[Event]:
    """Yield the rows, with a domain's many price changes of little reach as one."""
    feeds = defaultdict[tuple[str, bool], list[Event]](list)
    for row in rows:
        if row.move and row.move.changes_price and has_little_reach(row):
            feeds[row.domain.name, row.is_owners].append(row)
        else:
            yield row
    for own in feeds.values():
        moves = (one for row in own for one in row.members)
        changes = biggest_first(one for one in moves if one.move and one.move.changes_price)
        first = changes[0]
        if first.move is None or (len(own) < MANY and not any(one.unread for one in changes)):
            yield from own
            continue
        move = replace(first.move, kind=MoveKind.SMALL_CHANGES, old_phrase_id=None)
        yield replace(_as_one_row(changes), move=move)


def fold_earlier_phrases(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events, with each domain's minor moves of phrases that no check saw as one."""
    earlier = defaultdict[tuple[str, bool], list[Event]](list)
    for one in events:
        if one.move and one.move.is_minor and not one.is_offer and one.position is None:
            earlier[one.domain.name, one.is_owners].append(one)
        else:
            yield one
    for own in earlier.values():
        if len(own) < MANY:
            yield from own
            continue
        first, *_ = parts = biggest_first(own)
        move = first.move and Move(MoveKind.EARLIER_PHRASES, first.move.phrase_id, first.move.topic)
        day = max(one.day for one in own)
        yield replace(
            first, kind=Kind.WORDING_NEW, parts=parts, move=move, day=day, away_since=None
        )


def without_doubted_parts(row: Event) -> Event:
    """Return a confirmed row without its unconfirmed wordings, for readers who get no doubts."""
    certain = [one for one in row.parts if not one.is_doubted]
    if row.is_doubted or len(certain) == len(row.parts):
        return row
    return replace(_as_one_row(certain), move=row.move)


def biggest_first(moves: Iterable[Event]) -> list[Event]:
    """Return the members of a row with the one to quote first: certain, and of most reach."""

    def order(one: Event) -> tuple[bool, bool, float, int, int]:
        is_minor = one.move is not None and one.move.is_minor
        return is_minor, one.is_doubted, -reach_of(one), -one.ads, one.id

    return sorted(moves, key=order)


def _without_known_spreads(events: Sequence[Event]) -> Sequence[Event]:
    """Return the events, without an offer's spread if the offer's own row counts those ads."""
    spreads = [one for one in events if one.move and one.move.kind is MoveKind.OFFER_SPREAD]
    if not spreads:
        return events
    begun = {
        (one.domain, one.move.topic): one.day
        for one in events
        if one.move and one.move.level and one.move.kind is not MoveKind.OFFER_SPREAD
        if not has_little_reach(one)
    }
    known = {
        one.id
        for one in spreads
        if one.move and abs(one.day - begun.get((one.domain, one.move.topic), date.min)) <= RECENT
    }
    return [one for one in events if one.id not in known]


def _as_one_row(members: Sequence[Event]) -> Event:
    parts = biggest_first(members)
    named = {key for one in parts for key in one.ad_keys}
    # An event names only its first ads. Wordings that share those are taken to share the rest.
    unnamed = {tuple(one.creative_ids) or one.id: one.ads - len(one.creative_ids) for one in parts}
    ads = len(named) + sum(unnamed.values())
    return replace(parts[0], parts=parts, ads=ads, known_at=max(one.known_at for one in parts))

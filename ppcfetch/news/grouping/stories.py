"""Join the successive changes of one offer into a *story*, such as $80, $60, $80.

A story becomes one news row. Stories are built when events are read, so that they fit any period. A
copy change's `topic` identifies the offer's terms, and its `wording` the text around the amount.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

from ppcfetch.ad_copy.copy_changes import REPLACING_KINDS, CopyChange
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news_kinds import CopyChangeKind

CUTS = frozenset({CopyChangeKind.PRICE_CUT, CopyChangeKind.LOWER_PRICE})


def assign_change_ids(events: Iterable[Event]) -> dict[int, int]:
    """Map the ID of each event that changes an amount to a change ID.

    Events between the same two amounts share a change ID if each is within a week of the last.
    """
    change_ids, latest_by_amounts = dict[int, int](), dict[Hashable, Event]()
    copy_changes = [event for event in events if event.copy_change]
    for event in sorted(copy_changes, key=lambda event: (event.day, event.id)):
        # Only a copy change that says something about an amount has a `level`.
        if not (event.copy_change and event.copy_change.old_topic and event.copy_change.level):
            continue
        key = (
            event.domain.name,
            event.is_owners,
            event.copy_change.old_topic,
            event.copy_change.topic,
        )
        previous = latest_by_amounts.get(key)
        if previous and event.day - previous.day <= RECENT_PERIOD:
            change_ids[event.id] = change_ids[previous.id]
        else:
            change_ids[event.id] = event.id
        latest_by_amounts[key] = event
    return change_ids


def join_steps(events: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, with the copy changes that continue each other as the `steps` of one.

    A cut in 42 towns that is undone in five is two stories, so that the cut stays one row.
    """
    steps = []
    for event in events:
        if event.copy_change and _may_be_step(event, event.copy_change):
            steps.append(event)
        else:
            yield event
    for story in _split_into_stories(steps):
        yield _build_story(story) if len(story) > 1 else story[0]


def _split_into_stories(steps: list[NewsRow]) -> list[list[NewsRow]]:
    """Chain the steps, cutting between two changes that affect different sets of wordings."""
    change_ids = assign_change_ids(steps)
    wordings_by_change = defaultdict[int, set[int]](set)
    for step in steps:
        if step.copy_change and step.id in change_ids:
            wordings_by_change[change_ids[step.id]].add(step.copy_change.wording)
    wordings = {step_id: wordings_by_change[change] for step_id, change in change_ids.items()}

    stories = []
    for chain in chain_copy_changes(steps):
        stories.append([chain[0]])
        for earlier, later in pairwise(chain):
            both_change_amounts = earlier.id in wordings and later.id in wordings
            if both_change_amounts and wordings[earlier.id] != wordings[later.id]:
                stories.append([later])
            else:
                stories[-1].append(later)
    return stories


def chain_copy_changes[E: Event](events: Iterable[E]) -> list[list[E]]:
    """Group copy changes into chains, in which each starts from the last one's amount and wording.

    "Tents $80" to "Tents $60" is continued by "Tents $60" to "Tents $80", but not by "Maps $60".
    """
    chains: list[list[E]] = []
    open_chains: dict[tuple[str, str | None, int, int | None], list[E]] = {}
    for event in sorted(events, key=lambda event: (event.day, event.id)):
        change = event.copy_change
        if change is None:
            continue
        wording_key = event.domain.name, event.advertiser_id, change.wording
        replaced_topic = change.old_topic if change.kind in REPLACING_KINDS else None
        # An ending (`away_since`) continues its own offer's chain, a change the replaced offer's.
        continued_topic = change.topic if event.away_since else replaced_topic
        chain = open_chains.pop((*wording_key, continued_topic), [])
        if not chain:
            chains.append(chain)
        chain.append(event)
        if not event.away_since:
            open_chains[*wording_key, change.topic] = chain
    return chains


def _may_be_step(event: Event, change: CopyChange) -> bool:
    """Return False for minor copy changes, possible misreadings, and offers that only spread."""
    is_unclear = event.is_doubted and change.kind is CopyChangeKind.OFFER_CHANGED
    return not (change.is_minor or is_unclear or change.kind is CopyChangeKind.OFFER_SPREAD)


def _build_story(steps: list[NewsRow]) -> NewsRow:
    """Return a story's row, led by its first step, or by the change that follows a new offer."""
    first, second, *_later = steps
    is_new_offer = first.copy_change and not (
        first.copy_change.old_topic or first.copy_change.kind in REPLACING_KINDS
    )
    return replace(
        second if is_new_offer and not second.away_since else first,
        steps=steps,
        known_at=max(step.known_at for step in steps),
        is_doubted=any(step.is_doubted for step in steps),
        # A story lies before a period only if its last step does.
        found_on=steps[-1].found_on,
        is_only_listed=steps[-1].is_only_listed,
    )

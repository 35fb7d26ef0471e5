"""Join the successive changes of one offer into a *story*, which becomes one news row.

Oak cuts "Tents $80" to "Tents $60" on Friday, and goes back on Tuesday. The user should read once
that Oak cut a price for four days. The two events are the *steps* of that story. Stories are built
when events are read, so that they fit any period.

Each copy change has two numeric keys. Its `topic` stands for the offer's terms ($60), and its
`wording` for the text around the amount ("Tents …"). If an amount has changed, `old_topic` stands
for the previous terms ($80). An event with `away_since` is an *ending*: the offer is gone.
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
    """Give the events that make the same change of amount a common ID, and return it by event ID.

    A cut from $80 to $60 in the ads for 42 towns is 42 events, but one change, provided that each
    event is within a week of the last. The change's ID is that of its first event.
    """
    change_ids: dict[int, int] = {}
    latest_by_amounts: dict[Hashable, Event] = {}
    copy_changes = [event for event in events if event.copy_change]
    for event in sorted(copy_changes, key=lambda event: (event.day, event.id)):
        change = event.copy_change
        # Only a copy change that says something about an amount has a `level` of evidence.
        if change is None or not change.old_topic or not change.level:
            continue
        key = event.domain.name, event.is_by_owner, change.old_topic, change.topic
        previous = latest_by_amounts.get(key)
        if previous and event.day - previous.day <= RECENT_PERIOD:
            change_ids[event.id] = change_ids[previous.id]
        else:
            change_ids[event.id] = event.id
        latest_by_amounts[key] = event
    return change_ids


def join_steps(events: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, with the copy changes that continue each other as the `steps` of one."""
    steps = []
    for event in events:
        if event.copy_change and _may_be_step(event, event.copy_change):
            steps.append(event)
        else:
            yield event
    for story in _split_into_stories(steps):
        yield _build_story(story)


def _may_be_step(event: Event, change: CopyChange) -> bool:
    """Return False for minor copy changes, possible misreadings, and offers that only spread."""
    may_be_misread = event.is_doubted and change.kind is CopyChangeKind.OFFER_CHANGED
    return not (change.is_minor or may_be_misread or change.kind is CopyChangeKind.OFFER_SPREAD)


def _split_into_stories(steps: list[NewsRow]) -> list[list[NewsRow]]:
    """Chain the steps, but start a new story where a change affects a different set of wordings.

    Suppose that a price is cut in the ads for 42 towns, and later raised again for five of them.
    The rise gets its own story. Otherwise the cut would be split between two rows.
    """
    change_ids = assign_change_ids(steps)
    wordings_by_change = defaultdict[int, set[int]](set)
    for step in steps:
        if step.copy_change and step.id in change_ids:
            wordings_by_change[change_ids[step.id]].add(step.copy_change.wording)

    def affect_different_wordings(first: NewsRow, second: NewsRow) -> bool:
        if first.id not in change_ids or second.id not in change_ids:
            return False
        first_change, second_change = change_ids[first.id], change_ids[second.id]
        return wordings_by_change[first_change] != wordings_by_change[second_change]

    stories = []
    for chain in chain_copy_changes(steps):
        stories.append([chain[0]])
        for previous, step in pairwise(chain):
            if affect_different_wordings(previous, step):
                stories.append([step])
            else:
                stories[-1].append(step)
    return stories


def chain_copy_changes[E: Event](events: Iterable[E]) -> list[list[E]]:
    """Group copy changes into chains, in which each starts from the last one's amount and wording.

    "Tents $80" to "Tents $60" is continued by "Tents $60" to "Tents $80", but not by "Maps $60".
    """
    chains: list[list[E]] = []
    # The chains that can be continued, by domain, advertiser, wording and current topic.
    open_chains: dict[Hashable, list[E]] = {}
    for event in sorted(events, key=lambda event: (event.day, event.id)):
        change = event.copy_change
        if change is None:
            continue
        if event.away_since:  # An ending continues the chain of the offer that ends.
            previous_topic: int | None = change.topic
        elif change.kind in REPLACING_KINDS:
            previous_topic = change.old_topic
        else:
            previous_topic = None

        wording_key = event.domain.name, event.advertiser_id, change.wording
        if (wording_key, previous_topic) in open_chains:
            chain = open_chains.pop((wording_key, previous_topic))
            chain.append(event)
        else:
            chain = [event]
            chains.append(chain)
        if not event.away_since:
            open_chains[wording_key, change.topic] = chain
    return chains


def _build_story(steps: list[NewsRow]) -> NewsRow:
    """Return a story's row, led by its first step, or by the change that follows a new offer."""
    if len(steps) == 1:
        return steps[0]
    first, second, last = steps[0], steps[1], steps[-1]
    leading_step = first
    if _is_new_offer(first) and not second.away_since:
        leading_step = second
    return replace(
        leading_step,
        steps=steps,
        known_at=max(step.known_at for step in steps),
        is_doubted=any(step.is_doubted for step in steps),
        # A story is marked as older than a report's period only if its last step is.
        found_on=last.found_on,
        cannot_lead=last.cannot_lead,
    )


def _is_new_offer(step: Event) -> bool:
    change = step.copy_change
    return change is not None and not change.old_topic and change.kind not in REPLACING_KINDS

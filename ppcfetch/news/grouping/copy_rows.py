"""Fold similar copy changes into one news row. These are steps of `ranking.merge`.

One price cut may appear in 42 *wordings* ("Tents in Leeds $60", "Tents in York $60"), and a product
feed changes many prices a day. Each case should be one row: a `NewsRow` with the merged events as
its `parts`.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.ad_copy.copy_changes import MANY, CopyChange
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news.grouping.impact import has_little_impact, impact_of
from ppcfetch.news.grouping.stories import assign_change_ids, join_steps
from ppcfetch.news_kinds import CopyChangeKind, Kind


def fold_wordings(events: Sequence[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, merging those that make the same change in different wordings."""
    change_ids = assign_change_ids(events)
    groups = defaultdict[Hashable, list[NewsRow]](list)
    for event in join_steps(_without_redundant_spreads(events)):
        if event.copy_change is None or event.parts:
            yield event
        else:
            key = _same_change_key(event, event.copy_change, change_ids)
            groups[event.domain.name, event.is_owners, key].append(event)
    for group in groups.values():
        yield _as_one_row(group) if len(group) > 1 else group[0]


def _same_change_key(event: NewsRow, change: CopyChange, change_ids: Mapping[int, int]) -> Hashable:
    """Return a key that is equal for all wordings of one change."""
    for step in event.steps or (event,):
        if step.id in change_ids:  # An amount has changed.
            return change_ids[step.id]
    if event.away_since:  # Endings belong together if they have the same last day.
        return change.kind, event.away_since
    return change.family or change.topic, change.old_topic, event.latest.away_since


def fold_price_feeds(rows: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the rows, summarising a domain's price changes of little impact if there are many."""
    feeds = defaultdict[tuple[str, bool], list[NewsRow]](list)
    for row in rows:
        if row.copy_change and row.copy_change.changes_price and has_little_impact(row):
            feeds[row.domain.name, row.is_owners].append(row)
        else:
            yield row
    for group in feeds.values():
        members = (event for row in group for event in row.members)
        changes = biggest_first(
            event for event in members if event.copy_change and event.copy_change.changes_price
        )
        biggest = changes[0].copy_change
        # `unread` counts further changes that were not loaded, which only a summary can report.
        needs_summary = len(group) >= MANY or any(event.unread for event in changes)
        if biggest and needs_summary:
            summary = replace(biggest, kind=CopyChangeKind.SMALL_CHANGES, old_phrase_id=None)
            yield replace(_as_one_row(changes), copy_change=summary)
        else:
            yield from group


def fold_earlier_phrases(events: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, summarising a domain's minor backfilled phrases (not offers) if many."""
    backfilled = defaultdict[tuple[str, bool], list[NewsRow]](list)
    for event in events:
        if (
            event.copy_change
            and event.copy_change.is_minor
            and not event.is_offer
            and event.position is None
        ):
            backfilled[event.domain.name, event.is_owners].append(event)
        else:
            yield event
    for group in backfilled.values():
        if len(group) < MANY:
            yield from group
            continue
        parts = biggest_first(group)
        first, example = parts[0], parts[0].copy_change
        summary = example and CopyChange(
            CopyChangeKind.EARLIER_PHRASES, example.phrase_id, example.topic
        )
        # An ending is dated a week after its last showing, when no ad may have been running.
        day = max(event.away_since or event.day for event in group)
        yield replace(
            first, kind=Kind.WORDING_NEW, parts=parts, copy_change=summary, day=day, away_since=None
        )


def without_doubted_parts(row: NewsRow) -> NewsRow:
    """Drop the unconfirmed parts of a confirmed row, for reports that show only certain facts."""
    confirmed = [part for part in row.parts if not part.is_doubted]
    if row.is_doubted or len(confirmed) == len(row.parts):
        return row
    return replace(_as_one_row(confirmed), copy_change=row.copy_change)


def biggest_first[E: Event](events: Iterable[E]) -> list[E]:
    """Sort copy changes with the best to quote first: not minor, confirmed, of the most impact."""

    def sort_key(event: Event) -> tuple[bool, bool, float, int, int]:
        is_minor = event.copy_change is not None and event.copy_change.is_minor
        return is_minor, event.is_doubted, -impact_of(event), -event.ads, event.id

    return sorted(events, key=sort_key)


def _without_redundant_spreads(events: Sequence[NewsRow]) -> Sequence[NewsRow]:
    """Drop "offer is in more ads" events within a week of the offer's row, which has those ads."""
    if not any(
        event.copy_change and event.copy_change.kind is CopyChangeKind.OFFER_SPREAD
        for event in events
    ):
        return events
    # When each offer (`topic`) began or changed. Endings and non-offers have no `level`.
    start_days = {
        (event.domain, event.copy_change.topic): event.day
        for event in events
        if event.copy_change
        and event.copy_change.level
        and event.copy_change.kind is not CopyChangeKind.OFFER_SPREAD
        if not has_little_impact(event)
    }

    def is_redundant(event: NewsRow) -> bool:
        if event.copy_change is None or event.copy_change.kind is not CopyChangeKind.OFFER_SPREAD:
            return False
        start_day = start_days.get((event.domain, event.copy_change.topic), date.min)
        return abs(event.day - start_day) <= RECENT_PERIOD

    return [event for event in events if not is_redundant(event)]


def _as_one_row(members: Sequence[NewsRow]) -> NewsRow:
    """Merge copy changes into a row that is led by the biggest, counting each ad once."""
    parts = biggest_first(members)
    ad_keys = {key for part in parts for key in part.ad_keys}
    # An event stores only its first ad IDs. Assume that events with equal IDs share the others too.
    ads_without_id = {
        tuple(part.creative_ids) or part.id: part.ads - len(part.creative_ids) for part in parts
    }
    ads = len(ad_keys) + sum(ads_without_id.values())
    return replace(parts[0], parts=parts, ads=ads, known_at=max(part.known_at for part in parts))

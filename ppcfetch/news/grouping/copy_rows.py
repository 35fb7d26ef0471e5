"""Fold similar copy changes into one news row. These are steps of `ranking.merge`.

A user does not want to read 42 rows that say almost the same. In three cases, several events become
the `parts` of one row:

- `fold_wordings`: one change in many *wordings*, such as "Tents in Leeds $60", "Tents in York $60".
- `fold_price_feeds`: the many small price changes of a shop whose ads come from a product feed.
- `fold_earlier_phrases`: the minor phrases that are found in a domain's past.

The last two make a *summary*: a row whose `copy_change` has a kind that no stored event has.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ppcfetch.ad_copy.copy_changes import MIN_GROUP_SIZE, CopyChange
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
            groups[event.domain.name, event.is_by_owner, key].append(event)
    for group in groups.values():
        if len(group) > 1:
            yield _as_one_row(group)
        else:
            yield group[0]


def _same_change_key(event: NewsRow, change: CopyChange, change_ids: Mapping[int, int]) -> Hashable:
    """Return a key that is equal for all wordings of one change."""
    for step in event.steps or (event,):
        if step.id in change_ids:  # An amount has changed, as from $80 to $60.
            return change_ids[step.id]
    # Phrases that have ended belong together if they were last shown on the same day.
    if event.away_since:
        return change.kind, event.away_since
    # New phrases must follow one pattern (`family`) or offer the same terms (`topic`). If they have
    # ended since, they must have the same last day too.
    similar_phrases = change.family or change.topic
    return similar_phrases, change.old_topic, event.latest.away_since


def fold_price_feeds(rows: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the rows, summarising a domain's price changes of little impact if there are many."""
    feeds = defaultdict[tuple[str, bool], list[NewsRow]](list)
    for row in rows:
        if _changes_price(row) and has_little_impact(row):
            feeds[row.domain.name, row.is_by_owner].append(row)
        else:
            yield row

    for feed_rows in feeds.values():
        price_changes = []
        for row in feed_rows:
            price_changes += [event for event in row.single_events if _changes_price(event)]
        # Only a summary can report the further changes that were counted, but not loaded.
        has_unloaded_changes = any(event.unloaded_price_changes for event in price_changes)
        if len(feed_rows) < MIN_GROUP_SIZE and not has_unloaded_changes:
            yield from feed_rows
            continue
        row = _as_one_row(price_changes)
        example = row.copy_change
        if example:
            summary = replace(example, kind=CopyChangeKind.SMALL_CHANGES, old_phrase_id=None)
            yield replace(row, copy_change=summary)


def _changes_price(event: Event) -> bool:
    return event.copy_change is not None and event.copy_change.changes_price


def fold_earlier_phrases(events: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, summarising a domain's minor backfilled phrases if it has three or more."""
    phrases_by_domain = defaultdict[tuple[str, bool], list[NewsRow]](list)
    for event in events:
        is_minor_change = event.copy_change and event.copy_change.is_minor
        if is_minor_change and not event.is_offer and event.is_backfilled:
            phrases_by_domain[event.domain.name, event.is_by_owner].append(event)
        else:
            yield event

    for phrases in phrases_by_domain.values():
        parts = biggest_first(phrases)
        example = parts[0].copy_change
        if example is None or len(phrases) < MIN_GROUP_SIZE:
            yield from phrases
            continue
        # Date the row on a day when one of the phrases was shown. An ending's own `day` is a week
        # after its last showing (`away_since`), and the domain may have had no ads then.
        last_day = max(event.away_since or event.day for event in phrases)
        yield replace(
            parts[0],
            kind=Kind.WORDING_NEW,
            parts=parts,
            copy_change=CopyChange(
                CopyChangeKind.EARLIER_PHRASES, example.phrase_id, example.topic
            ),
            day=last_day,
            away_since=None,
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
    if not any(_is_spread(event) for event in events):
        return events

    # The day on which each offer (`topic`) began or changed.
    start_days = {}
    for event in events:
        change = event.copy_change
        # Endings and phrases without an amount have no `level` of evidence.
        if change and change.level and not _is_spread(event) and not has_little_impact(event):
            start_days[event.domain, change.topic] = event.day

    remaining = []
    for event in events:
        if event.copy_change and _is_spread(event):
            start_day = start_days.get((event.domain, event.copy_change.topic))
            if start_day and abs(event.day - start_day) <= RECENT_PERIOD:
                continue
        remaining.append(event)
    return remaining


def _is_spread(event: Event) -> bool:
    return event.copy_change is not None and event.copy_change.kind is CopyChangeKind.OFFER_SPREAD


def _as_one_row(events: Sequence[NewsRow]) -> NewsRow:
    """Merge copy changes into a row that is led by the biggest, counting each ad once."""
    parts = biggest_first(events)
    known_at = max(part.known_at for part in parts)
    return replace(parts[0], parts=parts, ads=_count_distinct_ads(parts), known_at=known_at)


def _count_distinct_ads(parts: Sequence[NewsRow]) -> int:
    """Estimate the ads of several events, each of which stores the IDs of only its first ads."""
    ads_with_id = {key for part in parts for key in part.ad_keys}
    # If two events store the same IDs, assume that their other ads are the same too.
    counts_without_id: dict[Hashable, int] = {}
    for part in parts:
        if part.creative_ids:
            counts_without_id[tuple(part.creative_ids)] = part.ads - len(part.creative_ids)
        else:
            counts_without_id[part.id] = part.ads
    return len(ads_with_id) + sum(counts_without_id.values())

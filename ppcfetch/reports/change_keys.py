"""Name each row of a client report with a key, under which its author can untick it.

| Row | Key |
| --- | --- |
| a new offer with the topic (offer ID) 7 | `oak.example/wording_new7` |
| a summary of many price changes | `oak.example/prices`, to which the caller adds the month |
| anything else, by its event's ID | `oak.example/event12` |

A row's key changes if its phrases are regrouped, or if its event is merged with others. Drafts,
report choices and old links may have unticked the row under such a *former key*, and it must
stay unticked.
"""

from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import is_price_feed
from ppcfetch.news_kinds import Kind

_CHANGE_KINDS = (Kind.WORDING_NEW, Kind.WORDING_CHANGED)
_OFFER_KINDS = (*_CHANGE_KINDS, "running")
"""The kinds in the row keys of one offer. New phrase rules may turn one kind into another."""


def row_key(event: Event) -> str:
    """Return the key that an event's row has today."""
    domain, change = event.domain.name, event.copy_change
    if change is None:
        return f"{domain}/event{event.id}"
    if is_price_feed(event):
        return f"{domain}/prices"
    return f"{domain}/{event.kind}{change.family or change.topic}"


def all_row_keys(row: DetailedRow) -> list[str]:
    """Return the current and former keys of a row, and of every event that was merged into it."""
    events: list[Event] = [row, *row.steps]
    if row.copy_change:
        events += row.listed_rows
    events += row.single_events

    keys = []
    for event in events:
        keys.append(row_key(event))
        keys += _former_keys(event)
    return list(dict.fromkeys(keys))


def _former_keys(event: Event) -> list[str]:
    """Return the keys that an event's row may have had under an earlier topic or kind."""
    domain, change = event.domain.name, event.copy_change
    is_ending = event.away_since is not None
    keys = []

    if isinstance(event, DetailedRow):
        kinds = (event.kind,) if is_ending else _OFFER_KINDS
        for topic in sorted(event.former_topics):
            keys += [f"{domain}/{kind}{topic}" for kind in kinds]

    # "Tents $60" is at first a new offer, and turns into a price cut once "Tents $80" has ended.
    # So the same ID may have been used with either kind.
    if change and not is_ending:
        for key_id in (change.topic, change.family or change.topic):
            keys += [f"{domain}/{kind}{key_id}" for kind in _CHANGE_KINDS]
    return keys

"""Which events matter most, and which are told together. Every reader uses this order."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from enum import IntEnum, auto
from typing import TypeVar

from ppcfetch.events.event import Event
from ppcfetch.events.kinds import Kind
from ppcfetch.verdicts import Verdict

_Key = TypeVar("_Key", bound=Hashable)


class Weight(IntEnum):
    """How much an event matters, the worst first."""

    SOMEBODY_ELSE = auto()
    BRAND = auto()
    TAKEDOWN = auto()
    UNREVIEWED_ADVERTISER = auto()
    KNOWN_ADVERTISER = auto()
    ADS_BACK = auto()
    CHANGED = auto()
    NEW_OFFER = auto()
    NEW_WORDING = auto()
    OTHER = auto()
    """Any kind without a weight of its own."""
    GONE_QUIET = auto()
    ROUTINE = auto()


_PAYING = frozenset({Kind.ADVERTISER_ACTIVE, Kind.NEW_ADS, Kind.BRAND})
_WEIGHTS = {
    Kind.BRAND: Weight.BRAND,
    Kind.TAKEN_DOWN: Weight.TAKEDOWN,
    Kind.ADVERTISER_ACTIVE: Weight.KNOWN_ADVERTISER,
    Kind.ADS_BACK: Weight.ADS_BACK,
    Kind.WORDING_CHANGED: Weight.CHANGED,
    Kind.WORDING_NEW: Weight.NEW_WORDING,
    Kind.ADVERTISER_QUIET: Weight.GONE_QUIET,
    Kind.NEW_ADS: Weight.ROUTINE,
}


def weigh(event: Event) -> Weight:
    """Return how much an event matters to the viewer whose verdict it has."""
    if event.verdict is Verdict.OTHER and event.kind in _PAYING:
        return Weight.SOMEBODY_ELSE
    if event.verdict is None and event.kind is Kind.ADVERTISER_ACTIVE:
        return Weight.UNREVIEWED_ADVERTISER
    if event.is_offer and event.kind is Kind.WORDING_NEW:
        return Weight.NEW_OFFER
    return _WEIGHTS.get(event.kind, Weight.OTHER)


def is_warning(event: Event) -> bool:
    """Return whether somebody should look at it today."""
    return weigh(event) <= Weight.TAKEDOWN


def is_routine(event: Event) -> bool:
    """Return whether it reports only new ads that are no warning."""
    return weigh(event) is Weight.ROUTINE


def rank(events: Iterable[Event]) -> list[Event]:
    """Return the events, the worst first; of equal weight, those with the most ads, the latest."""
    return sorted(
        events,
        key=lambda one: (weigh(one), -one.ads, -one.day.toordinal(), one.domain.name, one.id),
    )


def merge(events: Iterable[Event]) -> list[Event]:
    """Return the events ranked, with the new ads of all days and checks put together.

    They go with their advertiser if it became active, or if it is somebody else. The rest become
    one event for each domain. Merge before `selection.with_details`, and only once.
    """
    latest_first = sorted(events, key=lambda one: (one.day, one.id), reverse=True)
    groups: dict[tuple[str, str | None], list[Event]] = defaultdict(list)
    merged = []
    for event in latest_first:
        key = event.domain.name, event.advertiser_id
        if event.kind is Kind.ADVERTISER_ACTIVE and key not in groups:
            groups[key].append(event)
        elif event.kind is not Kind.NEW_ADS:
            merged.append(event)
    for event in latest_first:
        if event.kind is Kind.NEW_ADS:
            key = event.domain.name, event.advertiser_id
            groups[key if key in groups or is_warning(event) else (key[0], None)].append(event)
    return rank([*merged, *map(_together, groups.values())])


def group(ranked: Iterable[Event], key: Callable[[Event], _Key]) -> dict[_Key, list[Event]]:
    """Return ranked events in groups, such as domains or lists, the group with the worst first."""
    groups: dict[_Key, list[Event]] = {}
    for event in ranked:
        groups.setdefault(key(event), []).append(event)
    return groups


def _together(parts: Sequence[Event]) -> Event:
    """Return the first of some events, standing for the new ads that follow it as well."""
    first, *others = parts
    if not others:
        return first
    whole = replace(first, parts=parts, known_at=max(one.known_at for one in parts))
    if first.kind is Kind.ADVERTISER_ACTIVE:
        later = sum(one.ads for one in others if one.fetch_id > first.fetch_id)
        return replace(whole, ads=max(first.ads + later, whole.new_ads))
    if any(one.advertiser_id != first.advertiser_id for one in others):
        return replace(whole, ads=whole.new_ads, advertiser_id=None, verdict=None)
    return replace(whole, ads=whole.new_ads)

"""Which events matter most, and which are told together. Every reader uses this order."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import TypeVar

from ppcfetch.days import ACTIVE
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import Weight as Weight  # noqa: PLC0414 - offered here too
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.act_rows import (
    fold_corrections,
    fold_payers,
    fold_returns,
    fold_stops,
    put_under_acts,
    without_launching_accounts,
)
from ppcfetch.tracking.news.rows.move_rows import (
    fold_earlier_phrases,
    fold_price_feeds,
    fold_wordings,
)
from ppcfetch.tracking.news.rows.reach import has_little_reach, reach_of
from ppcfetch.tracking.phrases.moves import MoveKind
from ppcfetch.verdicts import Verdict

_Key = TypeVar("_Key", bound=Hashable)


WARNS = Verdict.OTHER
"""The verdict that makes a paying advertiser a warning: in events, and in the rows of tables."""
BIGGEST = 3
"""The rows that a rival gets. The rest is counted."""

_PAYING = frozenset({Kind.ADVERTISER_ACTIVE, Kind.NEW_ADS, Kind.BRAND})


def weigh(event: Event) -> Weight:
    """Return how much an event matters to the viewer whose verdict it has."""
    if event.verdict is WARNS and event.kind in _PAYING:
        return Weight.SOMEBODY_ELSE
    if event.parts and event.parts[-1].finding:
        return weigh(event.parts[-1])
    if is_minor(event):
        return max(Weight.OTHER, event.row.weight)
    if event.verdict is None and event.kind is Kind.ADVERTISER_ACTIVE:
        return Weight.UNREVIEWED_ADVERTISER
    if event.is_offer and event.kind is Kind.WORDING_NEW and event.move is None:
        return Weight.NEW_OFFER
    return min(one.row.weight for one in event.steps or (event,))


def is_minor(event: Event) -> bool:
    """Return whether a row has little reach, is doubtful, is a reseller's, or is known."""
    if event.finding:
        return False
    if event.is_known and all(one.is_known for one in (*event.members, *event.under)):
        return True
    if event.move is None:
        return _is_bookkeeping(event)
    return event.move.is_minor or not event.is_owners or has_little_reach(event)


def is_pause_or_return(event: Event) -> bool:
    """Return whether one of a domain's accounts has gone quiet, or is back without a warning."""
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return (
            bool(event.away_since) and event.verdict is not WARNS and not event.domain.advertiser_id
        )
    return event.kind is Kind.ADVERTISER_QUIET and not event.domain.advertiser_id


def is_feed(event: Event) -> bool:
    """Return whether an event stands for many small price moves, as a product feed makes them."""
    return event.move is not None and event.move.kind is MoveKind.SMALL_CHANGES


def is_summary(event: Event) -> bool:
    """Return whether an event stands for many moves, and quotes one only as an example."""
    return is_feed(event) or (
        event.move is not None and event.move.kind is MoveKind.EARLIER_PHRASES
    )


def is_warning(event: Event) -> bool:
    """Return whether somebody should look at it today."""
    return weigh(event) <= Weight.TAKEDOWN


def with_clients(events: Iterable[Event], rivals: Collection[DomainName]) -> list[Event]:
    """Return the events, with the warnings and strangers marked that are not at a rival.

    `rank` puts those before anything that a rival did, also before a rival's takedown.
    """

    def concerns_client(event: Event) -> bool:
        if event.move:
            return False
        is_stranger = weigh(event) is Weight.UNREVIEWED_ADVERTISER
        return is_warning(event) or (is_stranger and not event.domain.advertiser_id)

    def marked(event: Event) -> Event:
        if event.domain in rivals and event.kind is not Kind.BRAND:
            is_lesser = event.row.weight in {Weight.OTHER, Weight.ROUTINE}
            return event if is_lesser else replace(event, is_at_rival=True)
        return replace(event, concerns_client=True) if concerns_client(event) else event

    return list(map(marked, events))


def is_routine(event: Event) -> bool:
    """Return whether it reports only new ads that are no warning."""
    return weigh(event) is Weight.ROUTINE


def rank(events: Iterable[Event]) -> list[Event]:
    """Return the events, warnings and new advertisers first, then acts and moves by their reach.

    Of the advertisers that are somebody else, the newcomers lead, the latest first.
    """

    def order(one: Event) -> tuple[object, ...]:
        weight, age = weigh(one), -one.day.toordinal()
        is_newcomer = one.kind is Kind.ADVERTISER_ACTIVE and one.away_since is None
        lead = age if is_newcomer and weight is Weight.SOMEBODY_ELSE else -reach_of(one)
        urgency = not one.concerns_client, *_tier(one, weight), bool(one.is_doubted and one.move)
        return *urgency, lead, weight, -one.ads, age, one.domain.name, one.id

    return sorted(events, key=order)


def merge(events: Iterable[Event], *, folds_moves: bool = True) -> list[Event]:
    """Return the events ranked, with the new ads of all days and checks put together.

    New ads go with the arrival that brought them, or with their advertiser if it is somebody else.
    The rest become one event for each domain.
    Ads that are back stand for the advertisers that returned with them.
    If it `folds_moves`, one act becomes one row; see `move_rows` and `act_rows`.
    The minor moves of phrases that no check saw, as before tracking began, are always one event.
    What a stop explains is left out, and so is what a return does; see `act_rows`.
    Merge before `selection.with_details`, and only once, as `read_ranked_news` does.
    """
    events = fold_returns(fold_corrections(list(events)))
    events = without_launching_accounts(events) if folds_moves else events
    latest_first = sorted(_merge_returns(events), key=lambda one: (one.day, one.id), reverse=True)
    arrivals: dict[tuple[str, str | None], list[Event]] = {}
    new_ads: dict[tuple[str, str | None], list[Event]] = defaultdict(list)
    merged = []
    for event in latest_first:
        key = event.domain.name, event.advertiser_id
        if event.kind is Kind.ADVERTISER_ACTIVE and key not in arrivals:
            arrivals[key] = [event]
        elif event.kind is not Kind.NEW_ADS:
            merged.append(event)
    for event in latest_first:
        if event.kind is Kind.NEW_ADS:
            key = event.domain.name, event.advertiser_id
            if key in arrivals and _shares_row(arrivals[key][0], event):
                arrivals[key].append(event)
            else:
                new_ads[key if is_warning(event) else (key[0], None)].append(event)
    merged = list(fold_earlier_phrases(merged))
    if folds_moves:
        merged = list(fold_price_feeds(put_under_acts(list(fold_wordings(fold_stops(merged))))))
    merged = [one for one in merged if (one.move and not folds_moves) or not _is_explained(one)]
    merged += map(_together, (*arrivals.values(), *new_ads.values()))
    return rank(_fold_findings(fold_payers(merged)) if folds_moves else merged)


def set_aside(ranked: Sequence[Event]) -> tuple[list[Event], list[Event]]:
    """Return the events that get a row, and the minor changes that are only counted."""
    return list(filterfalse(is_minor, ranked)), list(filter(is_minor, ranked))


def is_update(row: Event) -> bool:
    """Return whether a row counts in a subject and in the inbox: neither minor nor only new ads."""
    return not (is_minor(row) or is_routine(row))


def split_biggest(ranked: Iterable[Event]) -> tuple[list[Event], list[Event]]:
    """Return each domain's three biggest updates, and its further ones.

    Warnings and a client's new advertisers are always among the first, and take no place.
    """
    first, further, used = list[Event](), list[Event](), Counter[str]()
    for row in filter(is_update, ranked):
        is_limited = _tier(row, weigh(row))[0] >= Weight.CHANGED
        used[row.domain.name] += is_limited
        (further if is_limited and used[row.domain.name] > BIGGEST else first).append(row)
    return first, further


def biggest_move(events: Iterable[Event]) -> Event | None:
    """Return the move or act that a page opens with, if any is not minor."""
    return next(iter(rank(filter(_is_major, events))), None)


def group(ranked: Iterable[Event], key: Callable[[Event], _Key]) -> dict[_Key, list[Event]]:
    """Return ranked events in groups, such as domains or lists, the group with the worst first."""
    groups: dict[_Key, list[Event]] = {}
    for event in ranked:
        groups.setdefault(key(event), []).append(event)
    return groups


def _is_major(event: Event) -> bool:
    return bool(event.act or event.move) and not (is_minor(event) or event.is_only_listed)


def _is_explained(row: Event) -> bool:
    return not row.steps and all(one.is_explained for one in row.parts or (row,))


def _is_bookkeeping(event: Event) -> bool:
    """Return whether a domain only spreads its ads differently over its accounts."""
    if event.is_at_rival and is_pause_or_return(event):
        return not any(part.finding for part in event.parts)
    if event.kind is Kind.ADVERTISER_QUIET:
        return bool(event.running_ads) and event.verdict is Verdict.OWN
    is_arrival = event.is_at_rival and event.kind is Kind.ADVERTISER_ACTIVE
    return is_arrival and event.verdict is Verdict.OWN


def _tier(event: Event, weight: Weight) -> tuple[Weight, bool]:
    """Return what orders rows before their reach does. A client knows its own acts already."""
    is_rivals_account = event.is_at_rival and event.kind is Kind.ADVERTISER_ACTIVE
    first = Weight.UNREVIEWED_ADVERTISER if is_rivals_account else Weight.CHANGED
    if first <= weight < Weight.OTHER:
        return Weight.CHANGED, not event.is_at_rival
    return weight, False


def _fold_findings(rows: Sequence[Event]) -> Sequence[Event]:
    """Return the rows, with one for a stranger who both pays for a domain and uses its brand."""
    found = {
        (one.domain, one.finding.target.name): one
        for one in rows
        if one.finding and not one.finding.quotation
    }
    if not found:
        return rows
    joined, taken = [], set()
    for row in rows:
        pays = row.kind is Kind.ADVERTISER_ACTIVE or (row.kind is Kind.NEW_ADS and is_warning(row))
        finding = found.pop((row.domain, row.advertiser_id or ""), None) if pays else None
        taken.add(id(finding))
        joined.append(replace(row, parts=[*(row.parts or [row]), finding]) if finding else row)
    return [one for one in joined if id(one) not in taken]


def _merge_returns(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events, with advertisers that only a takedown had paused as parts of its end."""
    for own in group(events, lambda one: (one.domain.name, one.fetch_id)).values():
        back = next((one for one in own if one.ends_takedown), None)
        if back is None:
            yield from own
            continue
        returned = [one for one in own if _has_returned_with(back, one)]
        yield replace(back, parts=[back, *returned]) if returned else back
        yield from (one for one in own if one is not back and not _has_returned_with(back, one))


def _has_returned_with(back: Event, event: Event) -> bool:
    """Return whether an event is about an advertiser that was active until the takedown."""
    if event.kind is not Kind.ADVERTISER_ACTIVE or is_warning(event):
        return False
    taken_down, last_shown = back.away_since, event.away_since
    return taken_down is not None and last_shown is not None and last_shown > taken_down - ACTIVE


def _is_counted_in(arrival: Event, new_ads: Event) -> bool:
    """Return whether an arrival's number has some new ads: those of its check, or of its day."""
    if arrival.position is None:
        return new_ads.day == arrival.day
    return new_ads.fetch_id <= arrival.fetch_id and new_ads.day >= arrival.day


def _shares_row(arrival: Event, new_ads: Event) -> bool:
    """Return whether new ads are told with an arrival. A stranger's later ads are no routine."""
    is_stranger = is_warning(arrival) or (arrival.concerns_client and arrival.position is not None)
    is_later = new_ads.day >= arrival.day or new_ads.fetch_id > arrival.fetch_id
    return _is_counted_in(arrival, new_ads) or (is_stranger and is_later)


def _together(parts: Sequence[Event]) -> Event:
    """Return the first of some events, standing for the new ads that follow it as well."""
    first, *others = parts
    if not others:
        return first
    whole = partial(replace, first, parts=parts, known_at=max(part.known_at for part in parts))
    new_ads = sum(part.ads for part in parts if part.kind is Kind.NEW_ADS)
    if first.kind is Kind.ADVERTISER_ACTIVE:
        own = [part for part in others if _is_counted_in(first, part)]
        # The stored number has only active ads, and none if the advertiser has already left again.
        # Every period that has the arrival also has the ads of the arrival's day.
        ads = max(first.ads, sum(part.ads for part in own if part.day == first.day))
        return whole(ads=ads, later_ads=new_ads - sum(part.ads for part in own))
    if any(one.advertiser_id != first.advertiser_id for one in others):
        return whole(ads=new_ads, advertiser_id=None, verdict=None)
    return whole(ads=new_ads)

"""Merge related events into news rows and rank them, for all pages, notifications and reports.

Rows are ordered by `Weight`, where *lower* is more urgent, and then by *impact*, a change's size
times the fraction of ads affected. An *arrival* is an advertiser becoming active, and a *takedown*
the removal of almost all ads from Google's archive. `news.event` explains the other terms.

The order depends on the viewer, who follows a domain as a client or as a rival, and whose *verdict*
says whether an advertiser is the domain's own account, a partner or "somebody else".
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse

from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import Event, NewsRow, as_row
from ppcfetch.news.grouping.copy_rows import (
    fold_earlier_phrases,
    fold_price_feeds,
    fold_wordings,
)
from ppcfetch.news.grouping.impact import has_little_impact, impact_of
from ppcfetch.news.grouping.volume_rows import (
    fold_corrections,
    fold_returns,
    fold_stops,
    fold_third_party_launches,
    nest_copy_changes,
    without_launching_accounts,
)
from ppcfetch.news_kinds import CopyChangeKind, Kind, Weight
from ppcfetch.verdicts import Verdict

WARNING_VERDICT = Verdict.OTHER
"""The verdict that turns an advertiser into a warning, both in news and in tables."""
MAX_RIVAL_ROWS = 3
"""How many of a domain's rows count as its biggest, which come before all others."""

_ADVERTISING_KINDS = frozenset({Kind.ADVERTISER_ACTIVE, Kind.NEW_ADS, Kind.BRAND})


def weigh(event: Event) -> Weight:
    """Return an event's urgency for the viewer for whom it was loaded."""
    if event.verdict is WARNING_VERDICT and event.kind in _ADVERTISING_KINDS:
        return Weight.SOMEBODY_ELSE
    # A row that has absorbed a brand alert's finding is as urgent as that finding.
    if isinstance(event, NewsRow) and event.parts and event.parts[-1].finding:
        return weigh(event.parts[-1])
    if is_minor(event):
        return max(Weight.OTHER, event.news_kind.weight)
    if event.verdict is None and event.kind is Kind.ADVERTISER_ACTIVE:
        return Weight.UNREVIEWED_ADVERTISER
    if event.is_offer and event.kind is Kind.WORDING_NEW and event.copy_change is None:
        return Weight.NEW_OFFER
    # Of an offer's successive `steps`, the most urgent one counts.
    if isinstance(event, NewsRow) and event.steps:
        return min(step.news_kind.weight for step in event.steps)
    return event.news_kind.weight


def is_minor(event: Event) -> bool:
    """Return whether a row is unimportant: small, uncertain, a reseller's or already known."""
    if event.finding:
        return False
    if event.is_known:
        merged = (*event.members, *event.under) if isinstance(event, NewsRow) else ()
        if all(member.is_known for member in merged):
            return True
    if event.copy_change is None:
        return _is_account_reshuffle(event)
    return event.copy_change.is_minor or not event.is_owners or has_little_impact(event)


def is_pause_or_return(event: Event) -> bool:
    """Return whether one of a domain's accounts has gone quiet, or is back without a warning."""
    if event.domain.advertiser_id:  # The user follows this one account, not a domain.
        return False
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return event.away_since is not None and event.verdict is not WARNING_VERDICT
    return event.kind is Kind.ADVERTISER_QUIET


def is_price_feed(event: Event) -> bool:
    """Return whether a row summarises many small price changes, as from a product feed."""
    return event.copy_change is not None and event.copy_change.kind is CopyChangeKind.SMALL_CHANGES


def is_summary(event: Event) -> bool:
    """Return whether a row summarises many copy changes, and quotes one only as an example."""
    return is_price_feed(event) or (
        event.copy_change is not None and event.copy_change.kind is CopyChangeKind.EARLIER_PHRASES
    )


def is_warning(event: Event) -> bool:
    """Return whether an event is urgent: somebody else's ads, use of a brand, or a takedown."""
    return weigh(event) <= Weight.TAKEDOWN


def with_clients(events: Iterable[Event], rivals: Collection[DomainName]) -> list[Event]:
    """Set `is_at_rival` at rivals, and elsewhere `concerns_client` on events that need attention.

    Those are warnings and unreviewed advertisers. `rank` puts them before anything that a rival
    did, even before a rival's takedown.
    """
    marked = []
    for event in events:
        if event.domain in rivals and event.kind is not Kind.BRAND:
            is_unimportant = event.news_kind.weight in {Weight.OTHER, Weight.ROUTINE}
            marked.append(event if is_unimportant else replace(event, is_at_rival=True))
        elif _needs_attention(event):
            marked.append(replace(event, concerns_client=True))
        else:
            marked.append(event)
    return marked


def _needs_attention(event: Event) -> bool:
    if event.copy_change:
        return False
    is_unreviewed = weigh(event) is Weight.UNREVIEWED_ADVERTISER
    return is_warning(event) or (is_unreviewed and not event.domain.advertiser_id)


def is_routine(event: Event) -> bool:
    """Return whether an event only reports new ads, and is not a warning."""
    return weigh(event) is Weight.ROUTINE


def rank[E: Event](events: Iterable[E]) -> list[E]:
    """Return the events, warnings and new advertisers first, then changes by their impact.

    Of the advertisers that are somebody else, the newcomers lead, the latest first.
    """
    return sorted(events, key=_rank_key)


def _rank_key(event: Event) -> tuple[object, ...]:
    weight = weigh(event)
    weight_class, is_last_in_class = _tier(event, weight)
    is_unconfirmed = event.is_doubted and event.copy_change is not None
    is_newcomer = event.kind is Kind.ADVERTISER_ACTIVE and event.away_since is None
    is_ranked_by_day = is_newcomer and weight is Weight.SOMEBODY_ELSE
    newest_first = -event.day.toordinal()
    return (
        not event.concerns_client,  # False sorts before True.
        weight_class,
        is_last_in_class,
        is_unconfirmed,
        newest_first if is_ranked_by_day else -impact_of(event),
        weight,
        -event.ads,
        newest_first,
        event.domain.name,
        event.id,
    )


def merge(events: Iterable[Event], *, folds_changes: bool = True) -> list[NewsRow]:
    """Fold related events into rows, and return the rows ranked.

    - New ads join their advertiser's arrival, or get a row per advertiser that is somebody else.
      All other new ads become one row per domain.
    - The end of a takedown absorbs the advertisers that returned with it.
    - With `folds_changes`, all events of one change become one row; see `copy_rows` and
      `volume_rows`.
    - Backfilled minor copy changes are summarised even without `folds_changes`.
    - Events that a stop or a return implies are dropped; see `volume_rows`.

    Call this only once, and before `selection.with_details`, as `read_ranked_news` does.
    """
    rows = fold_returns(fold_corrections([as_row(event) for event in events]))
    if folds_changes:
        rows = without_launching_accounts(rows)
    new_ad_rows, rows = _fold_new_ads(_fold_takedown_ends(rows))
    rows = list(fold_earlier_phrases(rows))
    if not folds_changes:
        rows = [row for row in rows if row.copy_change or not _is_hidden(row)]
        return rank(rows + new_ad_rows)
    rows = list(fold_wordings(fold_stops(rows)))
    rows = list(fold_price_feeds(nest_copy_changes(rows)))
    rows = [row for row in rows if not _is_hidden(row)]
    return rank(_fold_findings(fold_third_party_launches(rows + new_ad_rows)))


def split_minor(ranked: Sequence[NewsRow]) -> tuple[list[NewsRow], list[NewsRow]]:
    """Split rows into (rows to show, minor changes that are only counted)."""
    return list(filterfalse(is_minor, ranked)), list(filter(is_minor, ranked))


def is_update(row: Event) -> bool:
    """Return whether a row counts as an update in e-mail subjects and in the inbox.

    Minor changes and routine new ads do not.
    """
    return not (is_minor(row) or is_routine(row))


def split_biggest(
    ranked: Iterable[NewsRow], limit: int = MAX_RIVAL_ROWS
) -> tuple[list[NewsRow], list[NewsRow]]:
    """Split updates into (each domain's `limit` biggest, all others).

    Warnings and a client's new advertisers are always in the first list, on top of the limit.
    """
    top, overflow, counts = list[NewsRow](), list[NewsRow](), Counter[str]()
    for row in filter(is_update, ranked):
        weight_class, _ranks_last = _tier(row, weigh(row))
        if weight_class < Weight.CHANGED:
            top.append(row)
        elif counts[row.domain.name] < limit:
            counts[row.domain.name] += 1
            top.append(row)
        else:
            overflow.append(row)
    return top, overflow


def biggest_change(events: Iterable[NewsRow]) -> NewsRow | None:
    """Return the top copy or volume change that is not minor, for a page's opening sentence."""
    return next(iter(rank(filter(_is_major, events))), None)


def group_events[E: Event, Key: Hashable](
    ranked: Iterable[E], key: Callable[[E], Key]
) -> dict[Key, list[E]]:
    """Group ranked events by `key`, keeping their order, so that the most urgent group is first."""
    groups: dict[Key, list[E]] = {}
    for event in ranked:
        groups.setdefault(key(event), []).append(event)
    return groups


def _is_major(event: Event) -> bool:
    return bool(event.volume_change or event.copy_change) and not (
        is_minor(event) or event.is_only_listed
    )


def _is_hidden(row: NewsRow) -> bool:
    """Return whether the whole row is hidden, such as an offer's end that a stop implies."""
    return not row.steps and all(part.is_hidden for part in row.parts or (row,))


def _is_account_reshuffle(event: Event) -> bool:
    """Return whether a domain only spreads its ads differently over its accounts."""
    if event.is_at_rival and is_pause_or_return(event):
        return not (isinstance(event, NewsRow) and any(part.finding for part in event.parts))
    if event.kind is Kind.ADVERTISER_QUIET:
        return bool(event.running_ads) and event.verdict is Verdict.OWN
    is_arrival = event.is_at_rival and event.kind is Kind.ADVERTISER_ACTIVE
    return is_arrival and event.verdict is Verdict.OWN


def _tier(event: Event, weight: Weight) -> tuple[Weight, bool]:
    """Return the sort key that precedes impact: (weight class, whether to rank last in it).

    Volume changes, copy changes and a rival's new advertisers share one class, so that they compete
    by impact. Rivals come first in that class, because a client already knows what it did itself.
    """
    is_rivals_account = event.is_at_rival and event.kind is Kind.ADVERTISER_ACTIVE
    min_weight = Weight.UNREVIEWED_ADVERTISER if is_rivals_account else Weight.CHANGED
    if min_weight <= weight < Weight.OTHER:
        return Weight.CHANGED, not event.is_at_rival
    return weight, False


def _fold_findings(rows: Sequence[NewsRow]) -> Sequence[NewsRow]:
    """Merge the two rows of a third party that both advertises a domain and uses its brand."""
    finding_indexes = {
        (row.domain, row.finding.target.name): index
        for index, row in enumerate(rows)
        if row.finding and not row.finding.quotation
    }
    if not finding_indexes:
        return rows
    merged = dict(enumerate(rows))
    for index, row in enumerate(rows):
        warns_of_new_ads = row.kind is Kind.NEW_ADS and is_warning(row)
        advertises = row.kind is Kind.ADVERTISER_ACTIVE or warns_of_new_ads
        key = row.domain, row.advertiser_id or ""
        if advertises and key in finding_indexes:
            finding = merged.pop(finding_indexes.pop(key))
            merged[index] = replace(row, parts=[*(row.parts or [row]), finding])
    return list(merged.values())


def _fold_takedown_ends(events: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield the events, folding advertisers that return after a takedown into its end event."""
    by_check = group_events(events, lambda event: (event.domain.name, event.check_id))
    for check_events in by_check.values():
        end = next((event for event in check_events if event.ends_takedown), None)
        if end is None:
            yield from check_events
            continue
        returned = [event for event in check_events if _has_returned_with(end, event)]
        yield replace(end, parts=[end, *returned]) if returned else end
        for event in check_events:
            if event is not end and not _has_returned_with(end, event):
                yield event


def _has_returned_with(takedown_end: Event, event: Event) -> bool:
    """Return whether an event is about an advertiser that was active until the takedown."""
    if event.kind is not Kind.ADVERTISER_ACTIVE or is_warning(event):
        return False
    taken_down_on, last_shown = takedown_end.away_since, event.away_since
    if taken_down_on is None or last_shown is None:
        return False
    return last_shown > taken_down_on - ACTIVE_PERIOD


def _fold_new_ads(events: Iterable[NewsRow]) -> tuple[list[NewsRow], list[NewsRow]]:
    """Return (the rows of new ads and of each advertiser's latest arrival, the other events)."""
    latest_first = sorted(events, key=lambda event: (event.day, event.id), reverse=True)
    arrivals: dict[tuple[str, str | None], list[NewsRow]] = {}
    new_ads, others = [], []
    for event in latest_first:
        key = event.domain.name, event.advertiser_id
        if event.kind is Kind.ADVERTISER_ACTIVE and key not in arrivals:
            arrivals[key] = [event]
        elif event.kind is Kind.NEW_ADS:
            new_ads.append(event)
        else:
            others.append(event)

    groups = defaultdict[tuple[str, str | None], list[NewsRow]](list)
    for event in new_ads:
        key = event.domain.name, event.advertiser_id
        if key in arrivals and _shares_row(arrivals[key][0], event):
            arrivals[key].append(event)
        elif is_warning(event):
            groups[key].append(event)
        else:
            groups[event.domain.name, None].append(event)
    return [_merge_new_ads(parts) for parts in (*arrivals.values(), *groups.values())], others


def _is_counted_in(arrival: Event, new_ads: Event) -> bool:
    """Return whether an arrival's ad count already includes the new ads.

    It includes the ads found up to its check or, if it was backfilled, the ads of its day.
    """
    if arrival.position is None:
        return new_ads.day == arrival.day
    return new_ads.check_id <= arrival.check_id and new_ads.day >= arrival.day


def _shares_row(arrival: Event, new_ads: Event) -> bool:
    """Return whether new ads join an arrival's row.

    Later ads join only if the advertiser is a warning, or is unreviewed at a client.
    """
    is_outsider = is_warning(arrival) or (arrival.concerns_client and arrival.position is not None)
    is_later = new_ads.day >= arrival.day or new_ads.check_id > arrival.check_id
    return _is_counted_in(arrival, new_ads) or (is_outsider and is_later)


def _merge_new_ads(parts: Sequence[NewsRow]) -> NewsRow:
    """Merge an arrival or new-ads event with the new-ads events that follow it in `parts`."""
    first, *others = parts
    if not others:
        return first
    build_row = partial(replace, first, parts=parts, known_at=max(part.known_at for part in parts))
    new_ads = sum(part.ads for part in parts if part.kind is Kind.NEW_ADS)
    if first.kind is Kind.ADVERTISER_ACTIVE:
        included = [part for part in others if _is_counted_in(first, part)]
        # The stored number has only active ads, and none if the advertiser has already left again.
        # Every period that has the arrival also has the ads of the arrival's day.
        ads = max(first.ads, sum(part.ads for part in included if part.day == first.day))
        return build_row(ads=ads, later_ads=new_ads - sum(part.ads for part in included))
    if any(part.advertiser_id != first.advertiser_id for part in others):
        return build_row(ads=new_ads, advertiser_id=None, verdict=None)
    return build_row(ads=new_ads)

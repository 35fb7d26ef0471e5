"""Merge related events into news rows and rank them, for all pages, notifications and reports.

Suppose that a known impostor starts new ads for a user's client, one rival cuts a price by a
quarter, and another takes a cent off. The inbox shows the impostor first, because that is a
*warning*. The cut is an *update*, and comes next. The cent is *minor*, and is only counted.

Rows are ordered by `Weight`, where *lower* is more urgent: warnings (up to `TAKEDOWN`), then news
of advertisers, then changes (from `CHANGED`), then minor and routine news (from `OTHER`). Changes
are ordered by *impact*, their size times the fraction of ads affected. The order depends on the
viewer, who follows a domain as a client or as a rival, and whose *verdict* says whether an
advertiser is the domain's own account, a partner or "somebody else".

An *arrival* is an advertiser becoming active; it has `away_since` if the advertiser was active
before. A *takedown* is the removal of almost all ads from Google's archive. A row keeps the events
that were merged into it as its `parts`.
"""

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from dataclasses import replace

from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import Event, NewsRow, as_row
from ppcfetch.news.grouping.copy_rows import (
    fold_earlier_phrases,
    fold_price_feeds,
    fold_wordings,
)
from ppcfetch.news.grouping.impact import has_little_impact, impact_of
from ppcfetch.news.grouping.new_ad_rows import fold_new_ads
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
_SUMMARY_KINDS = frozenset({CopyChangeKind.SMALL_CHANGES, CopyChangeKind.EARLIER_PHRASES})


def weigh(event: Event) -> Weight:
    """Return an event's urgency for the viewer for whom it was loaded."""
    if event.verdict is WARNING_VERDICT and event.kind in _ADVERTISING_KINDS:
        return Weight.SOMEBODY_ELSE
    # A row that has absorbed a brand alert's finding is as urgent as that finding.
    # `_fold_findings` makes the finding the last part.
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
    if event.is_known_to_viewer and _are_merged_events_known(event):
        return True
    if event.copy_change is None:
        return _is_account_reshuffle(event)
    return event.copy_change.is_minor or not event.is_by_owner or has_little_impact(event)


def _are_merged_events_known(event: Event) -> bool:
    if not isinstance(event, NewsRow):
        return True
    return all(merged.is_known_to_viewer for merged in (*event.single_events, *event.nested_rows))


def _is_account_reshuffle(event: Event) -> bool:
    """Return whether a domain only spreads its ads differently over its accounts."""
    # One of a rival's accounts pauses or returns. That matters only if it uses a client's brand.
    if event.is_at_rival and is_pause_or_return(event):
        has_brand_finding = isinstance(event, NewsRow) and any(part.finding for part in event.parts)
        return not has_brand_finding
    # An own account goes quiet while other accounts still run ads.
    if event.kind is Kind.ADVERTISER_QUIET:
        return event.verdict is Verdict.OWN and bool(event.running_ads)
    # A rival opens another account of its own.
    if event.kind is Kind.ADVERTISER_ACTIVE:
        return event.verdict is Verdict.OWN and event.is_at_rival
    return False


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
    return event.copy_change is not None and event.copy_change.kind in _SUMMARY_KINDS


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
            if event.news_kind.weight in {Weight.OTHER, Weight.ROUTINE}:
                marked.append(event)
            else:
                marked.append(replace(event, is_at_rival=True))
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
    """Return a row's sort key. Lower values come first, and False is lower than True."""
    weight = weigh(event)
    weight_class = _weight_class(event, weight)
    # Among changes, a rival's come first, because a client already knows what it did itself.
    is_clients_change = _competes_by_impact(event, weight) and not event.is_at_rival
    is_unconfirmed = event.is_doubted and event.copy_change is not None
    urgency = (not event.concerns_client, weight_class, is_clients_change, is_unconfirmed)

    newest_first = -event.day.toordinal()
    is_newcomer = event.kind is Kind.ADVERTISER_ACTIVE and event.away_since is None
    if is_newcomer and weight is Weight.SOMEBODY_ELSE:
        importance: float = newest_first
    else:
        importance = -impact_of(event)

    tie_breakers = (weight, -event.ads, newest_first, event.domain.name, event.id)
    return urgency, importance, tie_breakers


def _competes_by_impact(event: Event, weight: Weight) -> bool:
    """Return whether a row is a volume change, a copy change or a rival's new advertiser."""
    if event.is_at_rival and event.kind is Kind.ADVERTISER_ACTIVE:
        return Weight.UNREVIEWED_ADVERTISER <= weight < Weight.OTHER
    return Weight.CHANGED <= weight < Weight.OTHER


def _weight_class(event: Event, weight: Weight) -> Weight:
    """Return the weight by which to sort. The rows that compete by impact all get the same."""
    if _competes_by_impact(event, weight):
        return Weight.CHANGED
    return weight


def merge(events: Iterable[Event], *, folds_changes: bool = True) -> list[NewsRow]:
    """Fold related events into rows, and return the rows ranked.

    With `folds_changes`, all events of one change become one row, such as a cut in 42 towns or a
    launch with its offers. A domain's history turns that off, to list each event on its day.

    Call this only once, and before `details.with_details`, as `read_ranked_news` does.
    """
    rows = [as_row(event) for event in events]

    # First the events that would repeat or contradict each other, even in a history.
    rows = fold_corrections(rows)
    rows = fold_returns(rows)
    if folds_changes:
        rows = without_launching_accounts(rows)
    rows = _fold_takedown_ends(rows)
    new_ad_rows, rows = fold_new_ads(rows, is_warning)
    rows = list(fold_earlier_phrases(rows))
    if not folds_changes:
        rows = [row for row in rows if row.copy_change or not _is_hidden(row)]
        return rank(rows + new_ad_rows)

    # Stops and wordings come before nesting, which puts whole rows beneath whole rows.
    rows = fold_stops(rows)
    rows = list(fold_wordings(rows))
    # Only the copy changes that are not listed beneath a volume change may go into a summary.
    rows = nest_copy_changes(rows)
    rows = list(fold_price_feeds(rows))
    rows = [row for row in rows if not _is_hidden(row)]
    rows = fold_third_party_launches(rows + new_ad_rows)
    return rank(_fold_findings(rows))


def _is_hidden(row: NewsRow) -> bool:
    """Return whether the whole row is hidden, such as an offer's end that a stop implies."""
    if row.steps:
        return False
    return all(part.is_hidden for part in row.parts_or_self)


def _fold_takedown_ends(events: Iterable[NewsRow]) -> list[NewsRow]:
    """Fold the advertisers that return after a takedown into the row of the takedown's end."""
    rows = []
    by_check = group_events(events, lambda event: (event.domain.name, event.check_id))
    for check_events in by_check.values():
        ends = [event for event in check_events if event.ends_takedown]
        if not ends:
            rows += check_events
            continue
        end = ends[0]
        returned, others = [], []
        for event in check_events:
            if _has_returned_with(end, event):
                returned.append(event)
            elif event is not end:
                others.append(event)
        if returned:
            end = replace(end, parts=[end, *returned])
        rows += [end, *others]
    return rows


def _has_returned_with(takedown_end: Event, event: Event) -> bool:
    """Return whether an event is about an advertiser that was active until the takedown."""
    if event.kind is not Kind.ADVERTISER_ACTIVE or is_warning(event):
        return False
    taken_down_on, last_shown = takedown_end.away_since, event.away_since
    if taken_down_on is None or last_shown is None:
        return False
    return last_shown > taken_down_on - ACTIVE_PERIOD


def _fold_findings(rows: Sequence[NewsRow]) -> Sequence[NewsRow]:
    """Merge the two rows of a third party that both advertises a domain and uses its brand."""
    finding_indexes = {}
    for index, row in enumerate(rows):
        if row.finding and not row.finding.quotation:
            finding_indexes[row.domain, row.finding.target.name] = index
    if not finding_indexes:
        return rows

    remaining = dict(enumerate(rows))
    for index, row in enumerate(rows):
        warns_of_new_ads = row.kind is Kind.NEW_ADS and is_warning(row)
        advertises = row.kind is Kind.ADVERTISER_ACTIVE or warns_of_new_ads
        key = row.domain, row.advertiser_id or ""
        if advertises and key in finding_indexes:
            finding_index = finding_indexes.pop(key)  # A finding joins only one row.
            finding_row = remaining.pop(finding_index)
            remaining[index] = replace(row, parts=[*row.parts_or_self, finding_row])
    return list(remaining.values())


def split_minor(ranked: Sequence[NewsRow]) -> tuple[list[NewsRow], list[NewsRow]]:
    """Split rows into (rows to show, minor changes that are only counted)."""
    shown, minor = [], []
    for row in ranked:
        if is_minor(row):
            minor.append(row)
        else:
            shown.append(row)
    return shown, minor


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
    top, overflow = [], []
    counts = Counter[str]()
    for row in filter(is_update, ranked):
        if _weight_class(row, weigh(row)) < Weight.CHANGED:
            top.append(row)
        elif counts[row.domain.name] < limit:
            counts[row.domain.name] += 1
            top.append(row)
        else:
            overflow.append(row)
    return top, overflow


def biggest_change(events: Iterable[NewsRow]) -> NewsRow | None:
    """Return the top copy or volume change that is not minor, for a page's opening sentence."""
    changes = [row for row in events if row.volume_change or row.copy_change]
    candidates = [row for row in changes if not is_minor(row) and not row.cannot_lead]
    return min(candidates, key=_rank_key, default=None)


def group_events[E: Event, Key: Hashable](
    ranked: Iterable[E], key: Callable[[E], Key]
) -> dict[Key, list[E]]:
    """Group ranked events by `key`, keeping their order, so that the most urgent group is first."""
    groups: dict[Key, list[E]] = {}
    for event in ranked:
        groups.setdefault(key(event), []).append(event)
    return groups

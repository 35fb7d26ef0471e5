"""Choose the news that fits into a notification, and count what is left out.

A user who follows 200 domains may have hundreds of rows of news in a week. Each row is an *item*.
The notification shows each domain's biggest items, and only counts the others. An item is one of:

- an *update*, which is worth reading, such as a price cut;
- *routine*, if it only reports new ads;
- *minor*, and so never shown;
- an *introduction* of an advertiser who already ran ads when the domain joined the subscription.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import (
    _,
    isolate_bidi,
    number,
    plural,
)
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import (
    is_routine,
    is_update,
    is_warning,
    split_biggest,
)
from ppcfetch.news.sentences.line import EventText
from ppcfetch.news.sentences.sentences import count_rows, describe_row
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.notifications.notice import (
    MAX_DOMAINS,
    MAX_NAMES,
)


@dataclass(frozen=True, slots=True)
class NotificationItem:
    """A row of news, or an introduction, that a notification may show or only count."""

    row: NewsRow
    list_name: str = ""
    """Empty for a domain in none of the user's watched lists."""
    is_introduction: bool = False
    """Whether the item introduces an existing advertiser of a domain new to the subscription."""

    @property
    def shared_label(self) -> str:
        """The label of the row shared with similar items; empty if the item has its own row."""
        if self.is_introduction and not is_warning(self.row):
            return _("Who pays for ads to these sites, for you to review")
        if is_routine(self.row):
            return _("New ads")
        return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ShownItem(NotificationItem):
    """An item that the notification shows, with its details and its text."""

    row: DetailedRow
    line: EventText
    is_rival: bool
    """Whether the user follows the domain only as a rival, whose advertisers need no review."""


def with_item_text(
    item: NotificationItem, row: DetailedRow, now: datetime, *, is_rival: bool = False
) -> ShownItem:
    """Write the text of an item. `row` is the item's row with its details."""
    line = describe_row(row, now)
    if item.is_introduction and (label := item.shared_label):
        suffix = _(" runs {} for {}, and is not reviewed yet").format(
            count_ads(row.ads), isolate_bidi(row.title)
        )
        line = replace(line, prefix="", suffix=suffix, label=label)
    return ShownItem(
        row=row,
        list_name=item.list_name,
        is_introduction=item.is_introduction,
        line=line,
        is_rival=is_rival,
    )


def select_items(ranked: Iterable[NotificationItem], *, is_digest: bool) -> list[NotificationItem]:
    """Select the items that fit into a notification, taking only each domain's biggest updates.

    Minor changes get no row. Ordinary new ads come last, and a daily or weekly digest has them only
    if there is no update.
    """
    items = list(ranked)
    top_rows, _others = split_biggest(item.row for item in items if not item.is_introduction)
    # Rows cannot be hashed, so they are recognised by their identity.
    top_ids = {id(row) for row in _without_lesser_offers(top_rows)}
    updates = [item for item in items if item.is_introduction or id(item.row) in top_ids]
    if updates and is_digest:
        return _within_limits(updates)
    new_ads = [item for item in items if is_routine(item.row)]
    return _within_limits([*updates, *new_ads])


def _within_limits(items: Iterable[NotificationItem]) -> list[NotificationItem]:
    """Take up to `MAX_DOMAINS` items of each type: with own rows, routine, and introductions.

    The last two share rows, such as "New ads: Oak +3; Elm +1", of at most `MAX_NAMES` items each.
    """
    chosen = []
    items_by_label = Counter[str]()  # Items with a row of their own have the label "".
    names_by_row = Counter[tuple[str, str]]()
    for item in items:
        label = item.shared_label
        is_shared_row_full = label and names_by_row[label, item.list_name] >= MAX_NAMES
        if is_shared_row_full or items_by_label[label] >= MAX_DOMAINS:
            continue
        items_by_label[label] += 1
        names_by_row[label, item.list_name] += 1
        chosen.append(item)
    return chosen


def _without_lesser_offers(ranked: Iterable[Event]) -> Iterator[Event]:
    """Yield the rows, without those that add little to a bigger new offer of the same domain.

    Suppose that a grocer launches its weekly offer. It also changes a price in one ad, adds a
    slogan to another, and shows an old offer in more ads. Only the weekly offer gets a row. The
    other three changes are counted, and the user finds them in the inbox.
    """
    domains_with_offer = set[DomainName]()
    for row in ranked:
        if not (row.domain in domains_with_offer and _is_small_copy_change(row)):
            yield row
        if row.copy_change and row.copy_change.kind is CopyChangeKind.NEW_OFFER:
            domains_with_offer.add(row.domain)


def _is_small_copy_change(row: Event) -> bool:
    if not row.copy_change:
        return False
    if row.copy_change.kind in {CopyChangeKind.NEW_AMOUNT, CopyChangeKind.NEW_PHRASE}:
        return row.ads == 1
    return row.copy_change.kind is CopyChangeKind.OFFER_SPREAD


def describe_minor_news(left_out: Sequence[NewsRow]) -> str:
    """Return a sentence that counts the omitted minor changes and new ads, or "" if none."""
    counts = count_rows([row for row in left_out if not is_update(row)])
    if not counts:
        return ""
    return _("Your inbox also has {}.").format(counts)


def describe_left_out(items: Sequence[NotificationItem]) -> Iterator[str]:
    """Yield sentences that count the omitted `items`: introductions, and updates per list."""
    introductions = [item.row for item in items if item.is_introduction]
    warnings = sum(map(is_warning, introductions))
    unreviewed = len(introductions) - warnings
    if warnings:
        yield plural(warnings, "{} more warning did not fit.", "{} more warnings did not fit.")
    if unreviewed:
        yield plural(
            unreviewed,
            "{} more advertiser is not reviewed.",
            "{} more advertisers are not reviewed.",
        )
    updates = [item for item in items if is_update(item.row) and not item.is_introduction]
    lists = Counter(item.list_name or _("Not in a list") for item in updates)
    if len(lists) > 1:  # With one list, the link "See 5 more updates" says it all.
        names = [f"{isolate_bidi(name)} ({number(count)})" for name, count in lists.items()]
        if len(names) > MAX_DOMAINS:
            more = plural(len(names) - MAX_DOMAINS, "{} more list", "{} more lists")
            names = [*names[:MAX_DOMAINS], more]
        yield _("Updates that are only in your inbox: {}.").format("; ".join(names))

"""Write a notification that opens with news: show the items that fit, and count the others.

An *update* is an item worth reading, such as a price cut. A *routine* item only reports new ads.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ppcfetch.formatting import plural
from ppcfetch.lists.roles import read_rivals
from ppcfetch.news.grouping.ranking import is_routine, is_update, is_warning
from ppcfetch.news.queries.details import with_details
from ppcfetch.notifications import layout
from ppcfetch.notifications.coverage import SubscriptionCoverage
from ppcfetch.notifications.draft import Draft
from ppcfetch.notifications.items import (
    NotificationItem,
    ShownItem,
    describe_left_out,
    describe_minor_news,
    select_items,
    with_item_text,
)
from ppcfetch.notifications.notice import Notice


def write_news_notice(draft: Draft, coverage: SubscriptionCoverage) -> Notice:
    """Return the subject, opening sentence, sections and closing notes."""
    is_digest = draft.subscription.is_digest
    chosen = select_items(draft.items, is_digest=is_digest)
    chosen_ids = set(map(id, chosen))  # Items cannot be hashed.
    omitted = [item for item in draft.items if id(item) not in chosen_ids]
    omitted_news = [item.row for item in omitted if not item.is_introduction]

    shown = _write_sentences(draft, chosen)
    more_updates = [event for event in omitted_news if is_update(event)]
    notice = layout.lay_out(shown, len(more_updates), is_digest=is_digest)
    coverage_notes = coverage.notes()
    if draft.followed.total and not layout.has_lead(shown, is_digest=is_digest):
        # No item is important enough to open with, so say "We checked the 5 companies you follow."
        notice = replace(notice, subject=coverage.neutral_subject)
        if coverage.has_checks:
            about_checks = coverage.notice()
            notice = replace(notice, lead=about_checks.lead)
            coverage_notes = about_checks.notes  # They say until which day that holds.
    if warnings := [event for event in omitted_news if is_warning(event)]:
        suffix = plural(len(warnings), ", with {} warning", ", with {} warnings")
        notice = replace(notice, more=notice.more + suffix)  # "See 3 more updates, with 1 warning"
    counts = _count_omitted(omitted, shown, is_digest=is_digest)
    return replace(notice, notes=(*notice.notes, *counts, *coverage_notes))


def _count_omitted(
    omitted: Sequence[NotificationItem], shown: Sequence[NotificationItem], *, is_digest: bool
) -> Iterator[str]:
    yield from describe_left_out(omitted)  # "2 more advertisers are not reviewed."
    events = [item.row for item in omitted]
    if is_digest and any(is_update(item.row) for item in shown):
        # Beside updates, a digest does not mention new ads.
        events = [event for event in events if not is_routine(event)]
    if sentence := describe_minor_news(events):  # "Your inbox also has …"
        yield sentence


def _write_sentences(draft: Draft, items: Sequence[NotificationItem]) -> list[ShownItem]:
    """Load the names and ads that the items' sentences need, and return the items with them."""
    events = with_details(draft.connection, [item.row for item in items])
    domains = [event.domain for event in events]
    rivals = read_rivals(draft.connection, draft.subscription.user_id, domains)
    return [
        with_item_text(item, event, draft.period.now, is_rival=event.domain in rivals)
        for item, event in zip(items, events, strict=True)
    ]

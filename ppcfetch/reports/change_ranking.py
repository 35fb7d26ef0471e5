"""Decide which news about rivals a client report shows, and in which order.

A client wants to read that Elm cut a price, but not that one of Elm's advertisers has returned, or
that Elm has opened another account of its own. `changes` turns the chosen news into report rows.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news.grouping.copy_rows import fold_wordings, without_doubted_parts
from ppcfetch.news.grouping.ranking import is_minor, is_price_feed, rank
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict


def events_for_client(events: Sequence[Event]) -> list[Event]:
    """Keep the reportable events, and flag new advertisers to merge into their volume changes."""
    reportable = [event for event in events if _is_reportable(event)]
    with_volume_change = {
        (event.domain, event.advertiser_id) for event in reportable if event.volume_change
    }
    adapted = []
    for event in reportable:
        is_new_advertiser = event.kind is Kind.ADVERTISER_ACTIVE
        if is_new_advertiser and (event.domain, event.advertiser_id) in with_volume_change:
            adapted.append(replace(event, is_at_rival=True, verdict=None))  # Not a warning.
        else:
            adapted.append(event)
    return adapted


def _is_reportable(event: Event) -> bool:
    if event.kind is Kind.ADVERTISER_ACTIVE:
        has_returned = event.away_since is not None
        return not has_returned and event.verdict is not Verdict.OWN
    return event.news_kind.is_reported


def rank_major_rows(ranked_rows: Iterable[NewsRow], *, with_feeds: bool) -> Sequence[NewsRow]:
    """Return a row for each major change, with those that OCR may have misread last.

    New advertisers rank low: they are warnings in brand protection, but matter less to a client.
    Without `with_feeds`, many price changes get a row each, as links from early releases show them.
    """
    major_rows: Iterable[NewsRow]
    if with_feeds:
        major_rows = [row for row in ranked_rows if not is_minor(row)]
    else:
        major_rows = rank(_legacy_rows(ranked_rows))
    rows = [without_doubted_parts(row) for row in major_rows]
    return sorted(rows, key=lambda row: (row.is_doubted, row.kind is Kind.ADVERTISER_ACTIVE))


def _legacy_rows(merged_rows: Iterable[NewsRow]) -> Iterator[NewsRow]:
    """Yield one row per price change or ending, even if it affects few of the rival's ads."""
    for merged_row in merged_rows:
        is_ending = merged_row.copy_change and merged_row.away_since
        rows: Iterable[NewsRow]
        if is_price_feed(merged_row):
            rows = fold_wordings(merged_row.parts)
        elif is_ending and merged_row.parts:
            rows = merged_row.parts
        else:
            rows = [merged_row]

        for row in rows:
            change = row.copy_change
            was_listed = change and row.is_by_owner and not (change.is_minor or change.is_small)
            if was_listed or not is_minor(row):
                yield row

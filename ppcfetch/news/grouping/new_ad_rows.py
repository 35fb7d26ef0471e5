"""Fold the events that report new ads into a few news rows. This is a step of `ranking.merge`.

A busy shop starts ads every day, and the user should read "37 new ads" once. But two kinds of new
ads belong to a row that names their advertiser:

- those that came with the advertiser's *arrival*, its becoming active: "New advertiser: Summit, 14
  ads";
- those of an advertiser that the user has marked as somebody else, which are a *warning*.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news_kinds import Kind


def fold_new_ads(
    events: Iterable[NewsRow], is_warning: Callable[[Event], bool]
) -> tuple[list[NewsRow], list[NewsRow]]:
    """Return (the rows of new ads and of each advertiser's latest arrival, the other events)."""
    latest_arrivals: dict[tuple[str, str | None], NewsRow] = {}
    new_ad_events, other_events = [], []
    for event in sorted(events, key=lambda event: (event.day, event.id), reverse=True):
        key = event.domain.name, event.advertiser_id
        if event.kind is Kind.ADVERTISER_ACTIVE and key not in latest_arrivals:
            latest_arrivals[key] = event
        elif event.kind is Kind.NEW_ADS:
            new_ad_events.append(event)
        else:
            other_events.append(event)

    ads_by_arrival = defaultdict[tuple[str, str | None], list[NewsRow]](list)
    # By (domain, advertiser ID), with None for the row that a domain's ordinary advertisers share.
    ads_by_row = defaultdict[tuple[str, str | None], list[NewsRow]](list)
    for event in new_ad_events:
        key = event.domain.name, event.advertiser_id
        arrival = latest_arrivals.get(key)
        if arrival and _joins_arrival(arrival, event, arrival_warns=is_warning(arrival)):
            ads_by_arrival[key].append(event)
        elif is_warning(event):  # Each such advertiser gets a row.
            ads_by_row[key].append(event)
        else:  # All other advertisers of a domain share one.
            ads_by_row[event.domain.name, None].append(event)

    rows = [_arrival_row(arrival, ads_by_arrival[key]) for key, arrival in latest_arrivals.items()]
    rows += [_new_ads_row(parts) for parts in ads_by_row.values()]
    return rows, other_events


def _joins_arrival(arrival: Event, new_ads: Event, *, arrival_warns: bool) -> bool:
    if _is_counted_in(arrival, new_ads):
        return True
    # Later ads join only if the arrival is a warning, or is an unreviewed advertiser at a client.
    needs_attention = arrival_warns or (arrival.concerns_client and not arrival.is_backfilled)
    # An ad is later if it started later, or if only a later check (with a higher ID) found it.
    are_later = new_ads.day >= arrival.day or new_ads.check_id > arrival.check_id
    return needs_attention and are_later


def _is_counted_in(arrival: Event, new_ads: Event) -> bool:
    """Return whether an arrival's ad count already includes the new ads.

    It includes the ads found up to its check or, if it was backfilled, the ads of its day.
    """
    if arrival.is_backfilled:
        return new_ads.day == arrival.day
    return new_ads.check_id <= arrival.check_id and new_ads.day >= arrival.day


def _arrival_row(arrival: NewsRow, new_ad_events: Sequence[NewsRow]) -> NewsRow:
    if not new_ad_events:
        return arrival
    first_day_ads = later_ads = 0
    for event in new_ad_events:
        if not _is_counted_in(arrival, event):
            later_ads += event.ads
        elif event.day == arrival.day:
            first_day_ads += event.ads
    parts = [arrival, *new_ad_events]
    return replace(
        arrival,
        parts=parts,
        known_at=max(part.known_at for part in parts),
        # `arrival.ads` counts only ads that were still active, and is 0 if the advertiser had
        # already left. The first day's ads are a minimum that does not depend on the period.
        ads=max(arrival.ads, first_day_ads),
        later_ads=later_ads,
    )


def _new_ads_row(parts: Sequence[NewsRow]) -> NewsRow:
    latest = parts[0]
    if len(parts) == 1:
        return latest
    ads = sum(part.ads for part in parts)
    row = replace(latest, parts=parts, ads=ads, known_at=max(part.known_at for part in parts))
    if any(part.advertiser_id != latest.advertiser_id for part in parts):
        return replace(row, advertiser_id=None, verdict=None)
    return row

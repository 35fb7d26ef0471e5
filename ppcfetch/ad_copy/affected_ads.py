"""Count the ads that a copy change affects, so that big news ranks above small news.

A 25% price cut in 10 of a domain's 100 running ads has the *size* 0.25 and the *share* 0.1. Their
product, 0.025, is its *impact*. The share is measured with the old text and with the new text, and
the larger counts. Two further rules depend on these counts: an offer that was too small to report
may grow into news, and a text that one ad showed for one day is no news.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cache

from ppcfetch.ad_copy.copy_changes import (
    MIN_IMPACT,
    MIN_SPREAD_ADS,
    REPLACING_KINDS,
    copy_change_impact,
    size_for_impact,
)
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.history import (
    ALL_ADVERTISERS,
    MAX_SIGHTINGS,
    AdVersion,
    PhraseHistory,
    Sighting,
    last_seen,
)
from ppcfetch.ad_copy.offer_keys import exact_offer_hash
from ppcfetch.ad_copy.runs import OfferRun, join_runs
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)
_SHARE_DIGITS = 6


def update_ad_count(
    history: PhraseHistory, event: CopyEvent, *, added: list[Sighting], sightings: list[Sighting]
) -> None:
    """Raise an event's count of ads and its share, if the `added` sightings bring further ads.

    `sightings` are all those of the event's phrase. For a stored event, `added` are those that were
    read since it was stored. For any other event, `added` must equal `sightings`.
    """
    latest_first = sorted(added, key=lambda sighting: sighting.version.first_day, reverse=True)
    added_ads = dict.fromkeys(sighting.version.ad for sighting in latest_first)
    if event.is_stored:
        listed_ads = {(event.advertiser_id, creative_id) for creative_id in event.creative_ids}
        ad_count = event.ads + len(added_ads.keys() - listed_ads)
    else:
        ad_count = len(added_ads)
    if ad_count <= event.ads:
        return

    creative_ids = list(event.creative_ids)
    for advertiser_id, creative_id in added_ads:
        if advertiser_id == event.advertiser_id:
            creative_ids.append(creative_id)
    event.ads = ad_count
    event.creative_ids = list(dict.fromkeys(creative_ids))
    raise_share_by_ads(history, event, sightings, count_by=event.day + RECENT_PERIOD)


def raise_share_by_ads(
    history: PhraseHistory, event: CopyEvent, sightings: Sequence[Sighting], count_by: date
) -> None:
    """Raise an event's share to that of these ads, counted no later than `count_by`."""
    ad_count, counted_on = _count_shown(sightings, count_by)
    _raise_share(history, event, ad_count, counted_on)


def raise_share_by_old_ads(history: PhraseHistory, *events: CopyEvent) -> None:
    """Raise the share of each changed amount to that of the ads which showed the old amount."""

    @cache  # Thousands of changes may replace one phrase.
    def count_replaced(phrase_id: int, day: date, last_day: date) -> tuple[int, date] | None:
        old_sightings = history.sightings.get(exact_offer_hash(history.phrases[phrase_id]), ())
        replaced = [
            sighting
            for sighting in old_sightings
            if day - RECENT_PERIOD <= sighting.version.last_day <= last_day
        ]
        if not replaced:
            return None
        return _count_shown(replaced, count_by=day - _DAY)

    for event in events:
        change = event.change
        if change.kind not in REPLACING_KINDS or not change.old_phrase_id:
            continue
        last_day = max(event.day, change.old_last_day or event.day)
        if counted := count_replaced(change.old_phrase_id, event.day, last_day):
            ad_count, counted_on = counted
            _raise_share(history, event, ad_count, counted_on)


def find_grown_offer(
    history: PhraseHistory, log: CopyEventLog, day: date, sightings: Sequence[Sighting]
) -> CopyEvent | None:
    """Return an `OFFER_SPREAD` event if an offer too small to report has since grown enough."""
    offer = sightings[0].phrase
    launches = log.changes_to(offer.topic, offer.advertiser_id, since=day - ACTIVE_PERIOD)
    if not launches:
        return None
    if any(not launch.is_stored or launch.day >= day for launch in launches):
        return None  # That launch is itself new, so it counts these ads.

    # Ignore `is_single_day`: such a launch is itself reported once more ads show the offer.
    impact_so_far = sum(
        copy_change_impact(replace(launch.change, is_single_day=False)) for launch in launches
    )
    if impact_so_far >= MIN_IMPACT:
        return None  # The offer was big enough to be reported.

    ad_count = history.count_showing(offer, day)
    count_week_ago = history.count_showing(offer, day - RECENT_PERIOD)
    has_doubled = ad_count >= 2 * count_week_ago
    if ad_count < MIN_SPREAD_ADS or not has_doubled:
        return None

    # The impact is now `size * ad_count / running ads`. The comparison avoids the division.
    size = size_for_impact(launches[0].change)
    if size * ad_count < MIN_IMPACT * _count_running(history, day):
        return None
    return build_event(CopyChangeKind.OFFER_SPREAD, day, sightings, size=size)


def mark_single_day(history: PhraseHistory, event: CopyEvent) -> None:
    """Set or clear `is_single_day`: whether only one ad showed an event's text, for one day.

    The flag makes the event minor, both in the news and in the table of offers over time. A proven
    cut or rise never gets the flag.

    Google reports late, so the flag can only be set four days after the event. By then, a daily
    check may have reported the event. If the text returns within a week, the flag is cleared, and
    an event that it has held back is reported after all.
    """
    change = event.change
    if event.ads != 1 or change.has_proven_direction or change.is_minor:
        is_single_day = False
    else:
        day = event.away_since or event.day  # For an ending, the last day of the text.
        versions = [sighting.version for sighting in history.latest_sightings(change.topic)]
        run = _find_run(versions, day)
        if run is None:
            return  # The ads of that day are not loaded, so the flag stays as it is.
        # The archive may list a new ad with its first day only, although the ad still runs.
        has_stopped = day < history.today - ARCHIVE_LAG
        ads_of_day = {version.ad for version in versions if version.first_day == day}
        is_single_day = has_stopped and run.first_day == run.last_day and len(ads_of_day) == 1

    if is_single_day != change.is_single_day:
        event.change = replace(change, is_single_day=is_single_day)


def _find_run(versions: Sequence[AdVersion], day: date) -> OfferRun | None:
    """Return the period around `day` in which these ads together showed a text, if any."""
    periods = [
        OfferRun(version.first_day, version.last_day, version.longest_pause) for version in versions
    ]
    for run in join_runs(periods):
        if run.first_day <= day <= run.last_day:
            return run
    return None


def _count_shown(sightings: Sequence[Sighting], count_by: date) -> tuple[int, date]:
    """Return (ad count, day of the count). The day is `count_by` at the latest."""
    day = min(count_by, last_seen(sightings))
    # Count simultaneous ads only: successive ads with one phrase do not add impact.
    ads = set()
    for version, _phrase in sightings:
        if version.first_day <= day <= version.last_day + _DAY:
            ads.add(version.ad)
    return len(ads), day


def _raise_share(history: PhraseHistory, event: CopyEvent, ad_count: int, day: date) -> None:
    if event.is_stored and ad_count >= MAX_SIGHTINGS:
        # Only a sample of the older ads is loaded, so the stored count may be the better one.
        ad_count = max(ad_count, event.ads)
    running_count = max(ad_count, _count_running(history, day))
    share = round(ad_count / running_count, _SHARE_DIGITS)
    event.change = replace(event.change, share=max(share, event.change.share))


def _count_running(history: PhraseHistory, day: date) -> int:
    count_on_day = history.count_ads(ALL_ADVERTISERS, day)
    # The archive lists some ads late, so the count of a few days earlier may be more complete.
    earlier_count = history.count_ads(ALL_ADVERTISERS, day - ARCHIVE_LAG)
    return max(1, count_on_day, earlier_count)

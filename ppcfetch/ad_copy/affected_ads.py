"""Compute `CopyChange.share`: the fraction of a domain's ads that a copy change affects.

The fraction is measured before and after the copy change, and the larger counts. Multiplied by the
copy change's size, it gives the *impact* that ranks news.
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
from ppcfetch.ad_copy.history import MAX_SIGHTINGS, PhraseHistory, Sighting, last_seen
from ppcfetch.ad_copy.offer_keys import variant_hash
from ppcfetch.ad_copy.runs import OfferRun, join_runs
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)


def widen_share(
    history: PhraseHistory, event: CopyEvent, shown: Sequence[Sighting], by: date
) -> None:
    """Raise a copy change's `share` to that of the ads `shown`, counted no later than day `by`."""
    _raise_share(history, event, *_count_shown(shown, by))


def widen_share_by_old_ads(history: PhraseHistory, change: CopyEvent, *others: CopyEvent) -> None:
    """Raise each change's fraction to cover the ads that the change replaced."""

    @cache  # Thousands of changes may replace one phrase.
    def count_replaced(phrase_id: int, day: date, last: date) -> tuple[int, date] | None:
        shown = history.sightings.get(variant_hash(history.phrases[phrase_id]), ())
        replaced = [seen for seen in shown if day - RECENT_PERIOD <= seen.version.last_day <= last]
        return _count_shown(replaced, day - _DAY) if replaced else None

    for event in (change, *others):
        copy_change, day = event.change, event.day
        if copy_change.kind not in REPLACING_KINDS or not copy_change.old_phrase_id:
            continue
        last_day = max(day, copy_change.old_last_day or day)
        if counted := count_replaced(copy_change.old_phrase_id, day, last_day):
            _raise_share(history, event, *counted)


def find_outgrown(
    history: PhraseHistory, log: CopyEventLog, day: date, shown: Sequence[Sighting]
) -> CopyEvent | None:
    """Return an `OFFER_SPREAD` event if an offer too small to report has since grown enough."""
    offer = shown[0].phrase
    launches = log.changes_to(offer.topic, offer.advertiser_id, day - ACTIVE_PERIOD)
    is_stored = launches and all(launch.event_id and launch.day < day for launch in launches)
    # Ignore `is_single_day`: such a launch is itself reported once more ads show the offer.
    impact = sum(
        copy_change_impact(replace(launch.change, is_single_day=False)) for launch in launches
    )
    if not is_stored or impact >= MIN_IMPACT:
        return None
    size, ads = size_for_impact(launches[0].change), history.count_showing(offer, day)
    has_doubled = ads >= max(MIN_SPREAD_ADS, 2 * history.count_showing(offer, day - RECENT_PERIOD))
    # The second test is `size * ads / running ads >= MIN_IMPACT`: the offer is now big enough.
    if has_doubled and size * ads >= MIN_IMPACT * _count_running(history, day):
        return build_event(CopyChangeKind.OFFER_SPREAD, day, shown, size=size)
    return None


def mark_single_day(history: PhraseHistory, event: CopyEvent) -> None:
    """Flag a copy change whose text only one ad showed, for one day. Proven changes are exempt.

    The flag makes the copy change minor, both in the news and in the table of offers over time. It
    can only be set four days later, so a daily check may already have reported the copy change. If
    not, users are notified if the text returns within a week.
    """
    copy_change, day = event.change, event.away_since or event.day
    is_candidate = event.ads == 1 and copy_change.level != 1 and not copy_change.is_minor
    is_single_day = is_candidate and _was_single_day(history, copy_change.topic, day)
    if is_single_day is not None and is_single_day != copy_change.is_single_day:
        event.change = replace(copy_change, is_single_day=is_single_day)


def _was_single_day(history: PhraseHistory, topic: int, day: date) -> bool | None:
    """Return whether a topic's run is one ad on that day; None if the history lacks the run."""
    ads = [sighting.version for sighting in history.sample(topic)]
    runs = join_runs(OfferRun(ad.first_day, ad.last_day, ad.longest_pause) for ad in ads)
    run = next((run for run in runs if run.first_day <= day <= run.last_day), None)
    if run is None:
        return None
    # The archive may list a new ad with its first day only, although the ad still runs.
    has_stopped = day < history.today - ARCHIVE_LAG
    showing = {version.ad for version in ads if version.first_day == day}
    return has_stopped and run.first_day == run.last_day and len(showing) == 1


def _count_shown(shown: Sequence[Sighting], by: date) -> tuple[int, date]:
    """Return (ad count, day of the count). The day is `by`, or the ads' last day if earlier."""
    day = min(by, last_seen(shown))
    # Count simultaneous ads only: successive ads with one phrase do not add impact.
    ads = {
        version.ad for version, _ in shown if version.first_day <= day <= version.last_day + _DAY
    }
    return len(ads), day


def _raise_share(history: PhraseHistory, event: CopyEvent, ads: int, day: date) -> None:
    if event.event_id and ads >= MAX_SIGHTINGS:  # Only a sample of the older ads is loaded.
        ads = max(ads, event.ads)
    running = max(ads, _count_running(history, day))
    event.change = replace(event.change, share=max(round(ads / running, 6), event.change.share))


def _count_running(history: PhraseHistory, day: date) -> int:
    """Count running ads on `day` or, if more, `ARCHIVE_LAG` earlier: some ads are listed late."""
    return max(1, *(history.count_ads("", when) for when in (day, day - ARCHIVE_LAG)))

"""The share of a domain's ads that a move concerns: before or after it, whichever is larger."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cache

from ppcfetch.days import ACTIVE, LAG, RECENT
from ppcfetch.tracking.phrases.findings import Finding, Findings, finding_of
from ppcfetch.tracking.phrases.history import SAMPLE, History, Sighting, last_seen
from ppcfetch.tracking.phrases.moves import (
    LEAST_REACH,
    LEAST_SPREAD,
    REPLACING,
    MoveKind,
    size_for_reach,
    weigh_move,
)
from ppcfetch.tracking.phrases.offer_keys import variant_number
from ppcfetch.tracking.phrases.runs import Run, join_runs

_DAY = timedelta(days=1)


def widen_share(history: History, finding: Finding, shown: Sequence[Sighting], by: date) -> None:
    """Raise a move's share to that of some ads on a day, or on their last day before it."""
    _raise_share(history, finding, *_count_shown(shown, by))


def widen_share_by_old_ads(history: History, change: Finding, *others: Finding) -> None:
    """Raise the share of each change to that of the ads which the change has replaced."""

    @cache  # Thousands of changes may replace one phrase.
    def count_replaced(phrase_id: int, day: date, last: date) -> tuple[int, date] | None:
        shown = history.sightings.get(variant_number(history.phrases[phrase_id]), ())
        replaced = [one for one in shown if day - RECENT <= one.version.last_day <= last]
        return _count_shown(replaced, day - _DAY) if replaced else None

    for finding in (change, *others):
        move, day = finding.move, finding.day
        if move.kind not in REPLACING or not move.old_phrase_id:
            continue
        if counted := count_replaced(move.old_phrase_id, day, max(day, move.old_last_day or day)):
            _raise_share(history, finding, *counted)


def find_outgrown(
    history: History, found: Findings, day: date, shown: Sequence[Sighting]
) -> Finding | None:
    """Return the spread of an offer that began in too few ads for a notification."""
    offer = shown[0].phrase
    begun = found.changes_to(offer.topic, offer.advertiser_id, day - ACTIVE)
    is_stored = begun and all(one.event_id and one.day < day for one in begun)
    # After a single day, the offer's own row is told once more ads show the offer.
    reach = sum(weigh_move(replace(one.move, is_single_day=False)) for one in begun)
    if not is_stored or reach >= LEAST_REACH:
        return None
    size, ads = size_for_reach(begun[0].move), history.count_showing(offer, day)
    has_doubled = ads >= max(LEAST_SPREAD, 2 * history.count_showing(offer, day - RECENT))
    if has_doubled and size * ads >= LEAST_REACH * _count_running(history, day):
        return finding_of(MoveKind.OFFER_SPREAD, day, shown, size=size)
    return None


def mark_single_day(history: History, finding: Finding) -> None:
    """Note whether one ad showed a move's words, on one day only. A proven change is exempt."""
    move, day = finding.move, finding.away_since or finding.day
    may_be = finding.ads == 1 and move.level != 1 and not move.is_minor
    is_single_day = may_be and _was_single_day(history, move.topic, day)
    if is_single_day is not None and is_single_day != move.is_single_day:
        finding.move = replace(move, is_single_day=is_single_day)


def _was_single_day(history: History, topic: int, day: date) -> bool | None:
    """Return whether a topic's run is one ad on that day; None if the history lacks the run."""
    ads = [one.version for one in history.sample(topic)]
    runs = join_runs(Run(one.first_day, one.last_day, one.longest_pause) for one in ads)
    run = next((one for one in runs if one.first_day <= day <= one.last_day), None)
    if run is None:
        return None
    # The archive may list a new ad with its first day only, although the ad still runs.
    has_stopped = day < history.today - LAG
    showing = {one.ad for one in ads if one.first_day == day}
    return has_stopped and run.first_day == run.last_day and len(showing) == 1


def _count_shown(shown: Sequence[Sighting], by: date) -> tuple[int, date]:
    day = min(by, last_seen(shown))
    # Ads that follow each other with one phrase do not give it more reach.
    return len({one.ad for one, _ in shown if one.first_day <= day <= one.last_day + _DAY}), day


def _raise_share(history: History, finding: Finding, ads: int, day: date) -> None:
    if finding.event_id and ads >= SAMPLE:  # Of the ads that were judged before, few are loaded.
        ads = max(ads, finding.ads)
    running = max(ads, _count_running(history, day))
    finding.move = replace(finding.move, share=max(round(ads / running, 6), finding.move.share))


def _count_running(history: History, day: date) -> int:
    """The archive lists some running ads late, so the count of the last days is too low."""
    return max(1, *(history.count_ads("", one) for one in (day, day - LAG)))

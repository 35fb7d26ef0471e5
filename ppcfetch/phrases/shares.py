"""The share of a domain's ads that a move concerns: before or after it, whichever is larger."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta

from ppcfetch.days import LAG, RECENT
from ppcfetch.phrases.findings import Finding
from ppcfetch.phrases.history import SAMPLE, History, Sighting, last_seen
from ppcfetch.phrases.moves import REPLACING
from ppcfetch.phrases.offer_keys import variant_number

_DAY = timedelta(days=1)


def widen_share(history: History, finding: Finding, shown: Sequence[Sighting], by: date) -> None:
    """Raise a move's share to that of some ads on a day, or on their last day before it."""
    day = min(by, last_seen(shown))
    # Ads that follow each other with one phrase do not give it more reach.
    ads = len({one.ad for one, _ in shown if one.first_day <= day <= one.last_day + _DAY})
    if finding.event_id and ads >= SAMPLE:  # Of the ads that were judged before, few are loaded.
        ads = max(ads, finding.ads)
    # The archive lists some running ads late, so the count of the last days is too low.
    running = max(1, ads, *(history.count_ads("", one) for one in (day, day - LAG)))
    finding.move = replace(finding.move, share=max(round(ads / running, 6), finding.move.share))


def widen_share_by_old_ads(history: History, change: Finding) -> None:
    """Raise the share of a change to that of the ads which it has replaced."""
    move = change.move
    if move.kind not in REPLACING or not move.old_phrase_id:
        return
    first, last = change.day - RECENT, max(change.day, move.old_last_day or change.day)
    shown = history.sightings.get(variant_number(history.phrases[move.old_phrase_id]), ())
    if replaced := [one for one in shown if first <= one.version.last_day <= last]:
        widen_share(history, change, replaced, change.day - _DAY)

"""Notice that an old price is back because a paused ad runs again.

"Tents $80" paused in May, and a new ad said "Tents $60", which was reported as a cut. In June, the
$60 ad stops and the $80 ad resumes. No ad is new or edited, so there is no new text to evaluate,
but the price has risen again.

Below, "old" and "new" are the amounts of the original change: $80 and $60.
"""

from dataclasses import replace
from datetime import date, timedelta

from ppcfetch.ad_copy.amount_events import build_amount_event, reevaluate
from ppcfetch.ad_copy.copy_changes import REPLACING_KINDS
from ppcfetch.ad_copy.equality import names_old_price
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.evidence import new_and_old_ads
from ppcfetch.ad_copy.evidence_levels import AmountClaim, AmountSightings, strongest_claim
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, Sighting, last_seen
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)


def find_reversal(
    history: PhraseHistory, log: CopyEventLog, original: CopyEvent
) -> CopyEvent | None:
    """Return the event that reverses a change, if an ad shows the old amount again."""
    new, old = new_and_old_ads(history, original)
    resumed = _find_resumed(log, original, new, old)
    if not resumed:
        return None

    # The old ads have evidently paused, which may give the original change a direction.
    original_size = original.change.size
    reevaluate(history, log, original, has_paused=True)

    day_after_new_amount = min(history.today, last_seen(new) + _DAY)
    day = max(original.day, day_after_new_amount)
    evidence = AmountSightings(day, new=resumed, old=new, has_paused=True)
    claim = strongest_claim(history, evidence)
    if names_old_price(new[0].phrase, resumed[0].phrase):  # "Was $80, Now $60" is $80 again.
        claim = AmountClaim(CopyChangeKind.PRICE_RISE, resumed[0], new[-1], original_size)
    if not claim.old:
        return None
    reversal = build_amount_event(history, log, evidence, claim)
    reversal.change = replace(reversal.change, is_inferred=original.event_id is None)
    return reversal


def _find_resumed(
    log: CopyEventLog, original: CopyEvent, new: list[Sighting], old: list[Sighting]
) -> list[Sighting]:
    """Return the sightings of the old amount that outlast the new amount and have no event yet."""
    change = original.change
    if not new or not (change.has_proven_direction or change.follows_pause):
        return []

    has_lasted = change.kind in REPLACING_KINDS and last_seen(new) >= original.day + ARCHIVE_LAG
    if change.has_proven_direction or has_lasted:
        back_from = last_seen(new) + _DAY
    else:
        # The two amounts may only seem to alternate, so wait longer.
        back_from = last_seen(new) + ARCHIVE_LAG

    later_events = log.changes_to(change.old_topic, original.advertiser_id, original.day + _DAY)
    reported_ids = {event.change.phrase_id for event in later_events if event.change.old_topic}
    resumed = []
    for sighting in old:
        began_in_time = sighting.version.first_day <= back_from + RECENT_PERIOD
        outlasts_new_amount = _last_day_in_archive(sighting.version) >= back_from
        if began_in_time and outlasts_new_amount and sighting.phrase.id not in reported_ids:
            resumed.append(sighting)
    return resumed


def _last_day_in_archive(version: AdVersion) -> date:
    """Return the ad's last day. A fresh edit is dated when it was seen, which is a day later."""
    is_fresh_edit = version.is_edit and version.first_day == version.last_day
    if is_fresh_edit:
        return version.last_day - _DAY
    return version.last_day

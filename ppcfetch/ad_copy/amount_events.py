"""Build the event for a changed amount, and strengthen it when later ads prove more.

"Tents $60" appears while "Tents $80" still runs, so users read "now also advertises". Once the $80
ads have stopped, `reevaluate` turns the same event into a price cut.

The *evidence* is the ads with the old and the new amount, and a *claim* is what they prove; see
`evidence_levels`. An event is *doubted* while OCR may have misread one of its amounts. A *wording*
is an offer's text without its amount: "Tents #".
"""

from dataclasses import replace
from datetime import date

from ppcfetch.ad_copy.copy_changes import UNDIRECTED_KINDS
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.evidence import change_of, gather_evidence, new_and_old_ads
from ppcfetch.ad_copy.evidence_levels import AmountClaim, AmountSightings, strongest_claim
from ppcfetch.ad_copy.history import PhraseHistory, Sighting, first_seen, last_seen
from ppcfetch.ad_copy.offer_keys import wording_hash
from ppcfetch.news_kinds import CopyChangeKind


def build_amount_event(
    history: PhraseHistory, log: CopyEventLog, evidence: AmountSightings, claim: AmountClaim
) -> CopyEvent:
    """Return the event that makes a claim. The event is not added to the log."""
    event = build_event(claim.kind, evidence.day, [claim.new], size=claim.size)
    if claim.old is None:
        return event

    event = event.replacing(claim.old)
    is_confirmed = history.is_amount_confirmed(evidence.new) and history.is_amount_confirmed(
        evidence.old
    )
    event.is_doubted = not is_confirmed

    direction, _size = change_of([claim.new], [claim.old])
    is_lower = direction is CopyChangeKind.LOWER_PRICE or claim.kind is CopyChangeKind.PRICE_CUT
    old_last_seen = last_seen(evidence.old)
    is_old_still_shown = claim.kind is CopyChangeKind.ALSO_ADVERTISED
    event.change = replace(
        event.change,
        wording=_choose_series_key(log, evidence, claim, claim.old),
        is_lower=is_lower,
        follows_pause=old_last_seen < evidence.day,
        old_first_day=first_seen(evidence.old),
        old_last_day=None if is_old_still_shown else old_last_seen,
    )
    if claim.kind is CopyChangeKind.PRICE_RISE and log.undoes_cut(event):
        event.change = replace(event.change, kind=CopyChangeKind.PRICE_RESTORED)
    return event


def reevaluate(
    history: PhraseHistory, log: CopyEventLog, event: CopyEvent, *, has_paused: bool = False
) -> None:
    """Give an event a direction, or remove its doubt about OCR, if the ads now allow that.

    `has_paused` means that the ads with the old amount were observed to pause.
    """
    lacks_direction = event.change.kind in UNDIRECTED_KINDS
    if not (lacks_direction or event.is_doubted):
        return
    new, old = new_and_old_ads(history, event)

    # If the same amount has returned in a later event, the present ads belong to that event.
    if lacks_direction and new and old and log.is_latest(event):
        evidence = gather_evidence(history, event.day, new, old)._replace(has_paused=has_paused)
        claim = strongest_claim(history, evidence)
        are_parallel = claim.kind is CopyChangeKind.ALSO_ADVERTISED
        has_old_resumed = are_parallel and last_seen(old) > last_seen(new)
        if claim.old and not has_old_resumed:
            event.restate(build_amount_event(history, log, evidence, claim))

    if event.is_doubted and history.is_amount_confirmed(new):
        event.is_doubted = bool(old) and not history.is_amount_confirmed(old)


def _choose_series_key(
    log: CopyEventLog, evidence: AmountSightings, claim: AmountClaim, old: Sighting
) -> int:
    """Return the key that links successive changes in the same ads, such as $80 to $60 to $70.

    The key is stored as the change's `wording`, and is normally a hash of the wording. But ads for
    different products may word an offer alike, and then need different keys: a rise of
    "Oslo - Flights From £60" does not undo a cut to "Rome - Flights From £60".
    """
    # If an earlier change led to the old phrase, this change continues it.
    earlier_events = log.changes_to(old.phrase.topic, old.phrase.advertiser_id, since=date.min)
    earlier_changes = [event for event in earlier_events if event.change.old_topic]
    for event in reversed(earlier_changes):
        if event.change.phrase_id == old.phrase.id:
            return event.change.wording

    if claim.new.phrase.says_was:
        # "Was $80, Now $60" continues the words that it has replaced.
        wording = wording_hash(old.phrase)
    else:
        wording = wording_hash(claim.new.phrase)
    change_days = {event.day for event in earlier_changes if event.change.wording == wording}
    if not change_days or claim.kind in UNDIRECTED_KINDS:
        return wording

    # This wording has changed before. If the old ad began on the day of such a change, it was part
    # of that change, and so the series continues.
    for version, phrase in evidence.old:
        is_same_ad_or_text = version.ad == old.version.ad or phrase.id == old.phrase.id
        if is_same_ad_or_text and version.first_day in change_days:
            return wording

    # The earlier change was in other ads, so start a new series. IDs are positive and hashes are
    # negative, so this key cannot equal any hash.
    return old.phrase.id

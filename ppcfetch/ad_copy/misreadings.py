"""Distinguish a changed amount in an ad from a digit that OCR has misread.

An amount read from a single picture is *unconfirmed* until another shows it. One picture with
"Tents From $30" beside ads with "Tents From $80" yields only `PERHAPS_CHANGED`; a second picture
with $30 has the amount evaluated again.

A *sighting* is an offer in one ad. The *topic* of an offer is the ID of its amount.
"""

from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.ad_copy.changes import may_be_misread
from ppcfetch.ad_copy.copy_changes import MIN_GROUP_SIZE, SMALL_CHANGE
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.evidence import change_of, new_and_old_ads
from ppcfetch.ad_copy.history import PhraseHistory, Sighting, first_seen, is_reliably_read
from ppcfetch.ad_copy.phrase import terms_of
from ppcfetch.days import ARCHIVE_LAG
from ppcfetch.news_kinds import CopyChangeKind

_MAX_OUTVOTED_PICTURES = 2
_MIN_OUTVOTING_PICTURES = 4
"""Two pictures normally confirm an amount. Against this many, both may have the same OCR error."""


def is_misread(
    history: PhraseHistory,
    suspect: Sequence[Sighting],
    other: Sequence[Sighting],
    tolerance: float = 0,
) -> bool:
    """Return whether the amount in the `suspect` ads may be an OCR error for that in `other`."""
    if suspect[0].version.picture is None:
        return False  # The text is exact.
    is_other_running = any(history.is_running(sighting.version) for sighting in other)
    is_edit = all(sighting.version.is_edit for sighting in suspect)
    is_outvoted = (is_other_running or is_edit) and _has_far_fewer_pictures(suspect, other)
    if not is_outvoted and history.is_amount_confirmed(suspect):
        return False

    # Normally only look-alike digits, such as 3 and 8, explain an error. But if an ad seems to have
    # dropped an amount that other ads still show, any digit may be wrong.
    has_dropped_running_amount = (
        is_edit and is_other_running and first_seen(other) < first_seen(suspect)
    )
    return may_be_misread(
        terms_of(suspect[0].phrase),
        terms_of(other[0].phrase),
        tolerance=tolerance,
        any_digit=has_dropped_running_amount,
    )


def _has_far_fewer_pictures(suspect: Sequence[Sighting], other: Sequence[Sighting]) -> bool:
    pictures = {sighting.version.picture for sighting in suspect}
    if None in pictures or len(pictures) > _MAX_OUTVOTED_PICTURES:
        return False
    other_pictures = {sighting.version.picture for sighting in other}
    return len(other_pictures) >= _MIN_OUTVOTING_PICTURES


def without_misread_repeats(
    history: PhraseHistory, log: CopyEventLog, events: Sequence[CopyEvent]
) -> list[CopyEvent]:
    """Drop the events that only repeat another event, with a misread old amount.

    Suppose that many ads go from $289 to $199, and OCR has once read $239 in one of them. The
    change from $239 to $199 is then dropped. All `events` must lead to the same new amount.
    """
    return [event for event in events if not _is_misread_repeat(history, log, event, events)]


def _is_misread_repeat(
    history: PhraseHistory, log: CopyEventLog, event: CopyEvent, same_day: Sequence[CopyEvent]
) -> bool:
    if not event.change.old_topic:
        return False
    advertiser_id = event.advertiser_id
    suspect = history.latest_sightings(event.change.old_topic, advertiser_id)
    if not suspect or is_reliably_read(suspect):
        return False

    recent = log.changes_to(event.change.topic, advertiser_id, since=event.day - ARCHIVE_LAG)
    confirmed_old_topics = set()
    for other in (*same_day, *recent):
        if other.change.old_topic and not other.is_doubted and not other.change.is_minor:
            confirmed_old_topics.add(other.change.old_topic)

    # The suspect ad must have shown $289 too, since another ad may be for another product.
    suspect_ad = suspect[0].version.ad
    for topic in confirmed_old_topics:
        for sighting in history.latest_sightings(topic, advertiser_id):
            if sighting.version.ad == suspect_ad and is_misread(history, suspect, [sighting]):
                return True
    return False


def flag_misreadings(history: PhraseHistory, events: list[CopyEvent]) -> None:
    """Among a day's many small changes, flag a big change that one wrong digit would explain.

    A product feed moves many prices by a few per cent. If one of them seems to fall from $82 to
    $33, the new price is probably $83.
    """
    changes = []
    small_change_count = 0
    feed_words: set[str] = set()
    for event in events:
        if not event.change.old_topic:
            continue
        new, old = new_and_old_ads(history, event)
        if not new or not old:
            continue
        changes.append((event, new, old))
        _kind, size = change_of(new, old)
        if 0 < size <= SMALL_CHANGE:
            small_change_count += 1
            feed_words |= new[0].phrase.subject
    if small_change_count < MIN_GROUP_SIZE:
        return

    tolerance = 2 * SMALL_CHANGE
    for event, new, old in changes:
        if feed_words.isdisjoint(new[0].phrase.subject):
            continue
        if is_misread(history, new, old, tolerance) or is_misread(history, old, new, tolerance):
            event.change = replace(event.change, kind=CopyChangeKind.PERHAPS_CHANGED)


def credibility(
    history: PhraseHistory, sightings: Sequence[Sighting]
) -> tuple[bool, int, bool, int]:
    """Return a sort key: the higher it is, the likelier OCR has read an amount correctly."""
    offer = sightings[0].phrase
    # Real prices and discounts mostly end in 0, 5 or 9.
    has_usual_ending = all(
        f"{term.amount.value:f}"[-1] in "059" for term in terms_of(offer).amounts
    )
    return (
        history.is_amount_confirmed(sightings),
        len(history.latest_sightings(offer.topic)),
        has_usual_ending,
        -offer.topic,  # IDs grow with time, so the amount that we knew first wins a tie.
    )

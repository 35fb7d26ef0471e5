"""Distinguish a changed amount in an ad from a digit that OCR has misread.

An amount read from a single picture is *unconfirmed* until another shows it. One picture with
"Tents From $30" beside ads with "Tents From $80" yields only `PERHAPS_CHANGED`; a second picture
with $30 has the amount evaluated again.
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


def is_misread(
    history: PhraseHistory,
    read: Sequence[Sighting],
    other: Sequence[Sighting],
    tolerance: float = 0,
) -> bool:
    """Return whether the amount in `read` may be an OCR error for the amount in `other`."""
    if read[0].version.picture is None:
        return False
    is_other_running = any(history.is_running(sighting.version) for sighting in other)
    is_edit = all(sighting.version.is_edit for sighting in read)
    pictures = {sighting.version.picture for sighting in read}
    other_pictures = {sighting.version.picture for sighting in other}
    # Two pictures normally confirm an amount. But against four or more pictures with the other
    # amount (`MIN_GROUP_SIZE` is 3), two may well have the same OCR error.
    is_rare = (
        (is_other_running or is_edit)
        and None not in pictures
        and len(pictures) < MIN_GROUP_SIZE < len(other_pictures)
    )
    return (is_rare or not history.is_amount_confirmed(read)) and may_be_misread(
        terms_of(read[0].phrase),
        terms_of(other[0].phrase),
        tolerance=tolerance,
        any_digit=is_other_running and is_edit and first_seen(other) < first_seen(read),
    )


def without_misread_repeats(
    history: PhraseHistory, log: CopyEventLog, changes: Sequence[CopyEvent]
) -> list[CopyEvent]:
    """Drop a change from $239, read in one picture, beside a confirmed change from $289.

    All `changes` lead to one amount. The picture's ad must have shown $289 too, since another ad
    may be for another product.
    """

    def is_repeat(candidate: CopyEvent) -> bool:
        advertiser = candidate.advertiser_id
        old_ads = history.latest_sightings(candidate.change.old_topic or 0, advertiser)
        if not old_ads or is_reliably_read(old_ads):
            return False
        recent = log.changes_to(candidate.change.topic, advertiser, candidate.day - ARCHIVE_LAG)
        topics = {
            event.change.old_topic
            for event in (*changes, *recent)
            if not (event.is_doubted or event.change.is_minor)
        }
        shown = (
            seen
            for topic in topics
            if topic
            for seen in history.latest_sightings(topic, advertiser)
        )
        same_ad = (seen for seen in shown if seen.version.ad == old_ads[0].version.ad)
        return any(is_misread(history, old_ads, [sighting]) for sighting in same_ad)

    return [change for change in changes if not is_repeat(change)]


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


def credibility(history: PhraseHistory, read: Sequence[Sighting]) -> tuple[bool, int, bool, int]:
    """Return a sort key: the higher it is, the likelier OCR has read an amount correctly."""
    offer = read[0].phrase
    # Real prices and discounts mostly end in 0, 5 or 9.
    has_usual_ending = all(
        f"{term.amount.value:f}"[-1] in "059" for term in terms_of(offer).amounts
    )
    return (
        history.is_amount_confirmed(read),
        len(history.latest_sightings(offer.topic)),
        has_usual_ending,
        -offer.topic,
    )

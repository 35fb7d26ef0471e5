"""Tell a changed amount from a digit that OCR has misread.

One picture that shows "Tents From $30" beside ads with "Tents From $80" makes only a
`PERHAPS_CHANGED`. When a second picture shows $30, that amount is judged again.
"""

from collections.abc import Sequence

from ppcfetch.days import LAG
from ppcfetch.tracking.phrases.changes import may_be_misread
from ppcfetch.tracking.phrases.findings import Finding, Findings
from ppcfetch.tracking.phrases.history import History, Sighting, first_seen, is_certain
from ppcfetch.tracking.phrases.moves import MANY
from ppcfetch.tracking.phrases.phrase import terms_of


def is_misread(
    history: History, read: Sequence[Sighting], other: Sequence[Sighting], tolerance: float = 0
) -> bool:
    """Return whether the amount in some ads may be a wrong reading of the amount in others."""
    if read[0].version.picture is None:
        return False
    is_beside = any(history.is_running(one.version) for one in other)
    is_edit = all(one.version.is_edit for one in read)
    ours, theirs = ({one.version.picture for one in own} for own in (read, other))
    # Two of many pictures can have the same mistake: beside the old price, or in its place.
    is_rare = (is_beside or is_edit) and None not in ours and len(ours) < MANY < len(theirs)
    return (is_rare or not history.is_confirmed(read)) and may_be_misread(
        terms_of(read[0].phrase),
        terms_of(other[0].phrase),
        tolerance=tolerance,
        any_digit=is_beside and is_edit and first_seen(other) < first_seen(read),
    )


def without_misread_repeats(
    history: History, found: Findings, changes: Sequence[Finding]
) -> list[Finding]:
    """Drop a change from $239, read in one picture, beside a confirmed change from $289.

    All `changes` lead to one amount. The picture's ad must have shown $289 too, since another ad
    may be for another product.
    """

    def is_repeat(change: Finding) -> bool:
        move, payer = change.move, change.advertiser_id
        read = history.sample(move.old_topic or 0, payer)
        if not read or is_certain(read):
            return False
        others = (*changes, *found.changes_to(move.topic, payer, change.day - LAG))
        topics = {one.move.old_topic for one in others if not (one.is_doubted or one.move.is_minor)}
        shown = (one for topic in topics if topic for one in history.sample(topic, payer))
        same_ad = (one for one in shown if one.version.ad == read[0].version.ad)
        return any(is_misread(history, read, [one]) for one in same_ad)

    return [one for one in changes if not is_repeat(one)]


def credibility(history: History, read: Sequence[Sighting]) -> tuple[bool, int, bool, int]:
    """Return a sort key: the higher it is, the likelier OCR has read an amount correctly."""
    offer = read[0].phrase
    is_usual = all(f"{one.amount.value:f}"[-1] in "059" for one in terms_of(offer).amounts)
    return history.is_confirmed(read), len(history.sample(offer.topic)), is_usual, -offer.topic

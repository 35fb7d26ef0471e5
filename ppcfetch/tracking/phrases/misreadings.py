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


def repeats_change(
    history: History, found: Findings, change: Finding, of_day: Sequence[Finding]
) -> bool:
    """Return whether a change from $239, seen in one picture, repeats a confirmed one from $289."""
    move, payer = change.move, change.advertiser_id
    old = history.sample(move.old_topic or 0, payer)
    if not old or is_certain(old):
        return False
    others = (*of_day, *found.changes_to(move.topic, payer, change.day - LAG))
    confirmed = (
        history.phrases[one.move.old_phrase_id]
        for one in others
        if one.move.topic == move.topic and one.move.old_phrase_id and not one.is_doubted
    )
    read = old[0].phrase
    return any(
        one.own_shape == read.own_shape
        and may_be_misread(terms_of(read), terms_of(one), tolerance=0, any_digit=False)
        for one in confirmed
    )


def credibility(history: History, read: Sequence[Sighting]) -> tuple[bool, int, bool, int]:
    """Return a sort key: the higher it is, the likelier OCR has read an amount correctly."""
    offer = read[0].phrase
    is_usual = all(f"{one.amount.value:f}"[-1] in "059" for one in terms_of(offer).amounts)
    return history.is_confirmed(read), len(history.sample(offer.topic)), is_usual, -offer.topic

"""Write a notification's subject line, such as "[Rivals] Oak launched 25 ads".

The subject is a short form of an opening sentence. A long subject is shortened with care, because a
cut in the wrong place would turn "$80" into "$8".
"""

import re
from dataclasses import replace

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import (
    _,
    isolate_bidi,
    shorten,
)
from ppcfetch.news.grouping.volume_rows import is_third_party_volume_change
from ppcfetch.news.sentences.volume_changes import change_quoted_in_launch
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.entries import to_entry, with_domain
from ppcfetch.notifications.items import ShownItem

_MAX_SUBJECT_LENGTH = 100
"""The length limit of a subject, excluding the list's name and the count of further updates."""
_MAX_STOP_SUBJECT_LENGTH = 140
"""A subject about stopped ads may be longer, because its source and date come last."""
_BEFORE_AMOUNT_PATTERN = re.compile(
    r"""
    (“[^\d“”]*?)          # a quotation's first headline, which is kept
    \ -\ [^\d“”]*\ -\     # further headlines without a digit
    (?=[^“”]*\d)          # a digit must follow within the quotation
    """,
    re.VERBOSE,
)
"""Matches the start of a quotation, to shorten “Tents - Shop Now - $80” to “Tents … $80”."""
_CUT_ENDING_PATTERN = re.compile(r"\s\S{0,20}$|[\d.,]+$")
"""Matches what a cut may have left incomplete: the last word, or else any trailing digits."""
_PAIRED_MARKS = (("\N{FIRST STRONG ISOLATE}", "\N{POP DIRECTIONAL ISOLATE}"), ("“", "”"))


def write_subject_line(item: ShownItem) -> str:
    """Return the subject line of a notification whose main news is `item`."""
    entry = replace(to_entry(item), rest=_essential_ending(item))
    subject = with_domain(item, entry)
    if item.list_name:
        subject = f"[{isolate_bidi(item.list_name)}] {subject}"

    max_length = _MAX_SUBJECT_LENGTH
    if item.row.kind is Kind.ADS_STOPPED:
        max_length = _MAX_STOP_SUBJECT_LENGTH
    max_length += len(item.list_name)
    if len(subject) > max_length:
        subject = _BEFORE_AMOUNT_PATTERN.sub(r"\1 … ", subject, count=1)
    if len(subject) > max_length:
        subject = _truncate(subject, max_length)

    if item.line.is_doubted:
        subject += _(" (unconfirmed)")
    return subject


def _essential_ending(item: ShownItem) -> str:
    """Return the words that replace the sentence's ending, such as " on 15 May", in the subject."""
    event = item.row
    if quoted_change := change_quoted_in_launch(event):
        return _(", with “{}”").format(isolate_bidi(quoted_change.phrase))

    # The subject names a third party already, so add the domain for which it advertises.
    if is_third_party_volume_change(event) and event.kind not in FALL_KINDS:
        return _(" for {}").format(isolate_bidi(event.title))

    # If the row merges changes of one kind in several ads, give the number of ads.
    has_changed_repeatedly = bool(event.steps)  # Such as $80 to $60, and then back to $80.
    is_one_kind = event.parts and all(part.news_kind is event.news_kind for part in event.parts)
    if event.old_phrase and is_one_kind and event.ads > 1 and not has_changed_repeatedly:
        return _(" ({})").format(count_ads(event.ads))

    # A single change is accurate without its ending. Any other sentence needs the whole ending.
    is_single_change = event.volume_change or (event.copy_change and not has_changed_repeatedly)
    if is_single_change or not item.line.is_sentence:
        return ""
    return item.line.suffix


def _truncate(text: str, length: int) -> str:
    """Truncate text without splitting an amount, and close any open quotation or bidi isolate."""
    kept = _CUT_ENDING_PATTERN.sub("", text[:length])
    # An amount may contain spaces, so the cut can still be inside one. `shorten` then moves the cut
    # before the amount. The added space makes the text long enough to be cut in any case.
    kept = shorten(f"{text} ", len(kept) + len("…")).removesuffix("…")
    kept = kept.rstrip(" -|,")
    closing_marks = ""
    for opening, closing in _PAIRED_MARKS:
        if kept.count(opening) > kept.count(closing):
            closing_marks += closing
    return f"{kept}…{closing_marks}"

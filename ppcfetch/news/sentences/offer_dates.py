"""Write the part of a copy change's sentence that says when it happened, and what followed.

After "Oak cut a price from $80 to $60", a user may read " for four days, 12 to 15 January". A row's
`steps` are such successive changes of one offer: here the cut, and the return to $80.

An *ending* is a change with `away_since`, the day on which the offer was last seen. A change
with `is_day_approximate` happened at some time between two checks, so it was only "noticed on" its
day. A date includes its year if that differs from the year of `today`.

A `Clause` is text that remembers its events, so that a stored report can drop the text if they are
withdrawn. Text about the row's own event is a plain string, because the caller wraps it.
"""

from collections.abc import Sequence
from datetime import date, timedelta

from ppcfetch.ad_copy.copy_changes import UNDIRECTED_KINDS
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECORDS_BEGIN, archive_day
from ppcfetch.formatting import _, day_in_words, isolate_bidi, plural
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import is_summary
from ppcfetch.news.grouping.stories import CUTS
from ppcfetch.news.sentences.amounts import changed_amounts
from ppcfetch.news.sentences.clause import (
    Clause,
    clause_about,
    clause_about_any,
    format_clause,
    series_of,
)
from ppcfetch.news.sentences.line import in_quotes
from ppcfetch.news_kinds import NEWS, CopyChangeKind

_SPELLED_DAYS = _(
    "one day, two days, three days, four days, five days, six days, seven days"
).split(", ")
_FIRST_SHOWINGS = frozenset(
    {CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.NEW_PHRASE}
)
_MAX_STEPS = 3
"""The maximum number of later steps to describe. With more, all but the last are only counted."""


def may_be_older(event: Event) -> bool:
    """Return whether a seemingly new offer or message may have run in ads that were never read.

    Only the ads of the last 30 days are read. If a first check finds an offer in ads that began 45
    days ago, the ads that they replaced may have had the offer too.
    """
    change = event.copy_change
    if change is None or change.kind not in _FIRST_SHOWINGS:
        return False
    read_from = archive_day(event.known_at) - ACTIVE_PERIOD
    return change.is_earliest or (change.is_inferred and event.day - ARCHIVE_LAG < read_from)


def has_begun_and_ended(row: DetailedRow) -> bool:
    """Return whether a row is about a new offer that is already gone again."""
    is_new = row.copy_change is not None and row.copy_change.kind is CopyChangeKind.NEW_OFFER
    return is_new and bool(row.steps and row.latest.away_since)


def compares_with_older_ad(row: DetailedRow) -> bool:
    """Return whether an amount differs from an older ad's, without a proven cut or rise."""
    change = row.copy_change
    return change is not None and change.kind in UNDIRECTED_KINDS and bool(row.old_phrase)


def describe_older_ad(row: DetailedRow, today: date) -> str:
    """Quote the older ad and date both ads, if `compares_with_older_ad`. Otherwise return ""."""
    change = row.copy_change
    if change is None or not compares_with_older_ad(row):
        return ""
    if row.is_day_approximate:
        text = _on_day(row, today)
    else:
        text = _(" (since {})").format(day_in_words(row.day, today))

    if change.kind is CopyChangeKind.ALSO_ADVERTISED:
        text += _(", beside {}").format(in_quotes(row.old_phrase))
        if change.old_first_day and change.old_first_day > RECORDS_BEGIN.date():
            text += _(" (since {})").format(day_in_words(change.old_first_day, today))
    else:
        text += _(", and earlier said {}").format(in_quotes(row.old_phrase))
        if change.old_last_day and not row.is_day_approximate:
            text += _(" (until {})").format(day_in_words(change.old_last_day, today))
    return text


def describe_timing(row: DetailedRow, today: date) -> str | Clause:
    """Return when an offer was last seen, what became of it, or when an edit was noticed."""
    if row.away_since and not row.is_day_approximate:
        return _(", last seen on {}").format(day_in_words(row.away_since, today))
    if row.steps:
        return _describe_story(row, today)
    if row.is_day_approximate and not is_summary(row) and not compares_with_older_ad(row):
        return _on_day(row, today)
    return ""


def _describe_story(row: DetailedRow, today: date) -> str | Clause:
    """Describe the `steps` of a row other than the one with which its sentence begins."""
    first_step, *steps_after_first = row.steps
    if first_step.id == row.id:
        return _describe_later_steps(row, steps_after_first, today)

    # An offer began and was then changed. The sentence opens with the change, which is the second
    # step, and mentions the beginning at its end.
    steps_after_change = steps_after_first[1:]
    if first_step.is_day_approximate or may_be_older(first_step):
        template = _("; the offer was first seen on {}")
    elif compares_with_older_ad(row):
        template = _("; those words began on {}")
    else:
        template = _("; the offer began on {}")
    beginning = clause_about(first_step, template.format(day_in_words(first_step.day, today)))
    return Clause((_describe_later_steps(row, steps_after_change, today), beginning))


def _describe_later_steps(
    row: DetailedRow, later_steps: Sequence[DetailedRow], today: date
) -> str | Clause:
    """Describe how long an offer lasted, or list its later changes: ", then cut it to $60 on…"."""
    first_date = ""
    if not compares_with_older_ad(row):  # Otherwise `describe_older_ad` has given the day.
        first_date = _on_day(row, today)
    if not later_steps:
        return first_date
    if len(later_steps) == 1:
        duration = _describe_duration(row, later_steps[0], today)
        if duration:
            return clause_about(later_steps[0], duration)

    clauses = [clause_about(step, _describe_step(step, today)) for step in later_steps]
    if len(clauses) > _MAX_STEPS:
        counted_steps = later_steps[:-1]
        times = plural(len(counted_steps), "changed it {} time", "changed it {} times")
        clauses = [clause_about_any(counted_steps, times), clauses[-1]]
    return Clause((first_date, format_clause(_(", then {}"), series_of(clauses))))


def _describe_duration(row: DetailedRow, next_step: DetailedRow, today: date) -> str:
    """Return " for four days, 12 to 15 January" if an offer or cut simply ended; otherwise ""."""
    if row.is_day_approximate or next_step.is_day_approximate:
        return ""
    is_cut = row.copy_change is not None and row.copy_change.kind in CUTS
    is_cut_undone = is_cut and next_step.is_restoration
    if next_step.away_since:
        last_day = next_step.away_since
    elif is_cut_undone:
        last_day = next_step.day - timedelta(days=1)
    else:
        return ""

    if is_cut_undone or has_begun_and_ended(row):
        template = _(" for {}")
    elif row.old_phrase:
        template = _("; the new words were advertised for {}")
    else:
        template = _(", which was advertised for {}")
    return template.format(_format_duration(row.day, max(row.day, last_day), today))


def _describe_step(step: DetailedRow, today: date) -> str:
    amounts = changed_amounts(step)
    if amounts or step.away_since:
        template = step.news_kind.step
    else:
        template = NEWS[CopyChangeKind.OFFER_CHANGED].step
    action = template.format(what=in_quotes(step.phrase), now=isolate_bidi(amounts.get("now", "")))
    return action + _on_day(step, today)


def _on_day(event: Event, today: date) -> str:
    """Return " on 3 May", or " (noticed on 3 May)" if the change may be much older."""
    if event.is_day_approximate:
        return _(" (noticed on {})").format(day_in_words(event.changed_on, today))
    return _(" on {}").format(day_in_words(event.away_since or event.day, today))


def _format_duration(first: date, last: date, today: date) -> str:
    """Return a number of days with their dates: "four days, 12 to 15 January"."""
    days = (last - first).days + 1
    if days <= len(_SPELLED_DAYS):
        length = _SPELLED_DAYS[days - 1]
    else:
        length = plural(days, "{} day", "{} days")
    if first == last:
        return f"{length}, {day_in_words(last, today)}"
    if (first.year, first.month) == (last.year, last.month):
        start = str(first.day)
    else:
        start = day_in_words(first, last)
    return _("{}, {} to {}").format(length, start, day_in_words(last, today))

"""The rules for saving a report's form: which draft a period has, and how two edits are merged.

A form sends each field twice: as it was shown, and as it is now. Only the difference is saved, so a
form that was left open undoes nothing. If the saved text has changed as well, the later edit wins
and the text that it replaces is kept for the author to see.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.reporting.reports.edits import Edits
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.report import Brief

MAX_DRAFTS = 50
"""Of one person for one client of a list."""
MAX_REPLACED = 20
"""Replaced texts that wait for one person and client."""
_CARRIED_OVER = timedelta(days=4)

Fields = Mapping[str, str]
"""What a form says, by the names of its fields. An empty field is the same as a missing one."""
SET_FIELDS = ("rival", "confirmed", "pinned")
"""Checkboxes. The value of each is the ticked keys in order, with spaces between them."""
CLIENT_FIELDS = ("title", "sender", "client_name", "rival")
"""The fields that last for the client, whatever the period."""


@dataclass(frozen=True, slots=True)
class Draft:
    """The choices that hold only for the period of the report in which they were made."""

    period: Period
    comment: str
    ticked: frozenset[str]
    edits: Edits

    @classmethod
    def of(cls, brief: Brief) -> "Draft":
        """Return that part of a brief."""
        return cls(brief.period, brief.comment, frozenset(brief.ticked or ()), brief.edits)

    @classmethod
    def of_fields(cls, period: Period, fields: Fields) -> "Draft":
        """Return the draft in the fields of a form."""
        edits = Edits(
            names=_with_prefix(fields, "name:"),
            pins=frozenset(fields.get("pinned", "").split()),
            lead=fields.get("lead", ""),
            wordings=_with_prefix(fields, "words:"),
        )
        ticked = frozenset(fields.get("confirmed", "").split())
        return cls(period, fields.get("comment", ""), ticked, edits)

    @property
    def fields(self) -> Fields:
        """The draft as the fields of a form."""
        own = {"comment": self.comment, "confirmed": joined(self.ticked)}
        return without_empty(own) | edit_fields(self.edits)


@dataclass(frozen=True, slots=True)
class SavedDraft:
    """A draft, and the archive's day of its last edit."""

    draft: Draft
    edited_on: date

    def carries_over_to(self, later: Period) -> bool:
        """Return whether a period is what "the last 30 days" or "this month" has since become."""
        own = self.draft.period
        is_same_kind = (_is_30_days(own) and _is_30_days(later)) or (
            own.first == later.first and _is_month_so_far(later)
        )
        return (
            is_same_kind
            and is_moving(own, self.edited_on)
            and own.last < later.last <= self.edited_on + _CARRIED_OVER
        )


def is_moving(period: Period, today: date) -> bool:
    """Return whether a period is "the last 30 days" or "this month" of today or a recent day."""
    is_past_month = _is_whole_month(period) and period.last < today
    return (
        (_is_30_days(period) or _is_month_so_far(period))
        and period.last >= today - _CARRIED_OVER
        and not is_past_month
    )


def draft_for(period: Period, saved: Sequence[SavedDraft], today: date) -> Draft | None:
    """Return a period's own draft, or else the latest one that carries over to the period."""
    found = [one for one in saved if one.draft.period == period]
    if not found and is_moving(period, today):
        found = [one for one in saved if one.carries_over_to(period)]
    return max((one.draft for one in found), key=lambda one: one.period.last, default=None)


def first_to_go(saved: Sequence[SavedDraft]) -> Draft:
    """Return the draft that makes room for a new one. `saved` begins with the last edited.

    That is the oldest one, unless a draft is empty or lives on in a later period.
    """

    def is_spare(one: SavedDraft) -> bool:
        lives_on = any(one.carries_over_to(other.draft.period) for other in saved)
        return not one.draft.fields or (lives_on and not _is_whole_month(one.draft.period))

    return next(filter(is_spare, reversed(saved)), saved[-1]).draft


def merge(saved: Fields, was: Fields, now: Fields) -> tuple[Fields, Fields]:
    """Return the saved fields with a form's changes, and the unseen texts that those replace."""
    merged, replaced = dict(saved), {}
    for field in sorted({*was, *now}):
        theirs, before, ours = (one.get(field, "") for one in (saved, was, now))
        if field in SET_FIELDS:
            old, new = set(before.split()), set(ours.split())
            merged[field] = joined(set(theirs.split()) - (old - new) | (new - old))
        elif ours != before:
            merged[field] = ours
            if is_text(field) and theirs != before and theirs not in ours:
                replaced[field] = theirs
    return without_empty(merged), replaced


def is_text(field: str) -> bool:
    """Return whether a field holds the author's words, and not keys."""
    return field not in {*SET_FIELDS, "lead"}


def is_preset(field: str) -> bool:
    """Return whether a field lasts for the list, if one of the list's editors fills it in."""
    return field == "pinned" or field.startswith("name:")


def edit_fields(edits: Edits) -> dict[str, str]:
    """Return edits as the fields of a form."""
    return without_empty(
        {"lead": edits.lead, "pinned": joined(edits.pins)}
        | {f"name:{domain}": name for domain, name in edits.names.items()}
        | {f"words:{key}": words for key, words in edits.wordings.items()}
    )


def joined(keys: Iterable[str]) -> str:
    """Return the value of one of `SET_FIELDS`."""
    return " ".join(sorted(set(keys)))


def without_empty(fields: Fields) -> dict[str, str]:
    """Return the fields that have a value."""
    return {field: value for field, value in fields.items() if value}


def _with_prefix(fields: Fields, prefix: str) -> Fields:
    return {
        field.removeprefix(prefix): value
        for field, value in fields.items()
        if field.startswith(prefix)
    }


def _is_30_days(period: Period) -> bool:
    return period == Period.until(period.last)


def _is_month_so_far(period: Period) -> bool:
    return period == Period.month_until(period.last)


def _is_whole_month(period: Period) -> bool:
    return _is_month_so_far(period) and period.after.day == 1

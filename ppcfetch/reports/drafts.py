"""The rules for drafts of a client report: which draft a period uses, and how edits are merged.

A form submits each field twice: as it was rendered, and as it is now. Only the difference is saved,
so a stale browser tab undoes nothing. If the saved text has changed as well, the later edit wins
and the overwritten text is kept for the author to see. `saved_form` does the storing.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.reports.edits import Edits
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import ReportOptions

MAX_DRAFTS = 50
"""A user can keep this many drafts per client of a list."""
MAX_REPLACED = 20
"""At most this many overwritten texts are kept per user and client."""
_MAX_CARRY_OVER_AGE = timedelta(days=4)

type Fields = Mapping[str, str]
"""A form's values by field name. An empty field is the same as a missing one."""
SET_FIELDS = ("rival", "confirmed", "pinned")
"""The checkbox groups. Each value is the sorted, space-separated keys of the ticked boxes."""
CLIENT_FIELDS = ("title", "sender", "client_name", "rival")
"""The fields that are saved per client, and apply to every period."""


@dataclass(frozen=True, slots=True)
class ReportDraft:
    """The author's input that applies only to the report for one period."""

    period: ReportPeriod
    comment: str
    ticked: frozenset[str]
    """The keys of the form's field `confirmed`. Drafts are stored as JSON under these names."""
    edits: Edits

    @classmethod
    def of(cls, options: ReportOptions) -> ReportDraft:
        """Extract the draft from the report options."""
        return cls(
            options.period, options.comment, frozenset(options.confirmed or ()), options.edits
        )

    @classmethod
    def of_fields(cls, period: ReportPeriod, fields: Fields) -> ReportDraft:
        """Build a draft from form fields; the inverse of `fields`."""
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
        basic_fields = {"comment": self.comment, "confirmed": join_keys(self.ticked)}
        return without_empty(basic_fields) | edit_fields(self.edits)


@dataclass(frozen=True, slots=True)
class SavedDraft:
    """A draft, and the date of its last edit in its author's time zone."""

    draft: ReportDraft
    edited_on: date

    def carries_over_to(self, later: ReportPeriod) -> bool:
        """Return whether `later` is this draft's rolling period, moved on by a few days.

        A draft for "this month" written on 10 May (1 to 10 May) still applies to 1 to 12 May.
        """
        period = self.draft.period
        are_both_30_days = _is_30_days(period) and _is_30_days(later)
        is_same_month = period.first == later.first and _is_month_so_far(later)
        if not (are_both_30_days or is_same_month):
            return False
        if not is_rolling(period, self.edited_on):
            return False  # The period was already fixed in the past when the draft was written.
        return period.last < later.last <= self.edited_on + _MAX_CARRY_OVER_AGE


def is_rolling(period: ReportPeriod, today: date) -> bool:
    """Return whether a period is rolling: "the last 30 days" or "this month" as of a recent day."""
    if _is_whole_month(period) and period.last < today:
        return False  # A finished month stays as it is, even if it has 30 days.
    ended_recently = period.last >= today - _MAX_CARRY_OVER_AGE
    return ended_recently and (_is_30_days(period) or _is_month_so_far(period))


def draft_for(period: ReportPeriod, saved: Sequence[SavedDraft], today: date) -> ReportDraft | None:
    """Return a period's own draft, or else the latest one that carries over to the period."""
    matches = [entry for entry in saved if entry.draft.period == period]
    if not matches and is_rolling(period, today):
        matches = [entry for entry in saved if entry.carries_over_to(period)]
    return max(
        (entry.draft for entry in matches), key=lambda draft: draft.period.last, default=None
    )


def draft_to_evict(saved: Sequence[SavedDraft]) -> ReportDraft:
    """Return the draft to evict for a new one. `saved` is sorted by last edit, newest first.

    Prefer a draft that is empty or was carried over to a later period; otherwise take the oldest.
    """
    for entry in reversed(saved):
        if not entry.draft.fields:
            return entry.draft
        was_carried_over = any(entry.carries_over_to(other.draft.period) for other in saved)
        if was_carried_over and not _is_whole_month(entry.draft.period):
            return entry.draft
    return saved[-1].draft


def merge_fields(saved: Fields, rendered: Fields, submitted: Fields) -> tuple[Fields, Fields]:
    """Three-way merge: apply the changes from `rendered` to `submitted` to the `saved` fields.

    Return the merged fields, and the saved texts that were overwritten without having been shown.
    """
    merged = dict(saved)
    overwritten = {}
    for field in sorted({*rendered, *submitted}):
        saved_value = saved.get(field, "")
        old_value = rendered.get(field, "")
        new_value = submitted.get(field, "")
        if field in SET_FIELDS:
            old_keys, new_keys = set(old_value.split()), set(new_value.split())
            removed, added = old_keys - new_keys, new_keys - old_keys
            merged[field] = join_keys((set(saved_value.split()) - removed) | added)
        elif new_value != old_value:
            merged[field] = new_value
            # Nothing is lost if the new text contains the saved one.
            if is_text(field) and saved_value != old_value and saved_value not in new_value:
                overwritten[field] = saved_value
    return without_empty(merged), overwritten


def is_text(field: str) -> bool:
    """Return whether a field holds the author's words, and not keys."""
    return field not in {*SET_FIELDS, "lead"}


def is_preset(field: str) -> bool:
    """Return whether a field is saved for the whole domain list when a list editor sets it."""
    return field == "pinned" or field.startswith("name:")


def edit_fields(edits: Edits) -> dict[str, str]:
    """Return edits as the fields of a form."""
    return without_empty(
        {"lead": edits.lead, "pinned": join_keys(edits.pins)}
        | {f"name:{domain}": name for domain, name in edits.names.items()}
        | {f"words:{key}": words for key, words in edits.wordings.items()}
    )


def join_keys(keys: Iterable[str]) -> str:
    """Encode checkbox keys as the value of a field in `SET_FIELDS`."""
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


def _is_30_days(period: ReportPeriod) -> bool:
    return period == ReportPeriod.until(period.last)


def _is_month_so_far(period: ReportPeriod) -> bool:
    return period == ReportPeriod.month_until(period.last)


def _is_whole_month(period: ReportPeriod) -> bool:
    return _is_month_so_far(period) and period.after.day == 1

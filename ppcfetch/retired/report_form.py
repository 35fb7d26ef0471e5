"""Retired names of a report's form in `web.reports`."""

from collections.abc import Sequence

from ppcfetch.reporting.reports.edits import Edits
from ppcfetch.reporting.reports.links import ReportLink
from web.reports.saving import Form, open_form


def fields_of(edits: Edits) -> Form:
    """Return the fields of a form that begins with these edits."""
    form = Form({f"words:{key}": words for key, words in edits.wordings.items()})
    form["lead"] = edits.lead
    for prefix in ("", "was_"):
        form.update({f"{prefix}name:{domain}": name for domain, name in edits.names.items()})
        form.update([(f"{prefix}pinned", key) for key in sorted(edits.pins)])
    return form


def restore_draft(
    list_id: int,
    links: Sequence[ReportLink],
    form: Form,
    *,
    can_edit: bool,  # noqa: ARG001 - the store knows
) -> None:
    """Add to a new form the list's presets, and what was last typed for its client and period."""
    saved = form.copy()
    open_form(list_id, links, saved)
    for name, values in saved.lists():
        form.setlistdefault(name, values)

"""What a report's form starts from, and what a submission of it saves.

Beside each saved field the form has a hidden `was_` field with the value that it was shown with,
and `draft_of` names the period whose draft it shows.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256

from flask import request
from werkzeug.datastructures import MultiDict

from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.reporting.reports.drafts import (
    CLIENT_FIELDS,
    MAX_DRAFTS,
    SET_FIELDS,
    Draft,
    Fields,
    edit_fields,
    first_to_go,
    is_preset,
    is_text,
    joined,
    without_empty,
)
from ppcfetch.reporting.reports.links import Link
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.saved_form import FormEdit, FormKey, SavedForm
from ppcfetch.reporting.reports.typed import clean_line, clean_lines
from web.http.unsent import label_of
from web.http.visitor import require_user
from web.reports.edit_fields import ROW_KEY, edits_in
from web.reports.form import Ticks, report_choices, rivals_in

Form = MultiDict[str, str]
"""The fields of a submitted form, or of one that is being filled in."""

_WAS, _DRAFT_OF = "was_", "draft_of"
_LINES = ("title", "sender", "client_name")


def open_form(list_id: int, links: Sequence[Link], form: Form) -> SavedForm | None:
    """Fill a new form with what is saved for its client and period, if those are valid.

    What the address says counts as typed, and is saved with the next edit.
    """
    form[_DRAFT_OF] = ""
    try:
        client = DomainName.parse(form["client"])
        period = Period.parse(form["from"], form["to"], archive_today())
    except (InvalidDomain, NotAllowedNow):
        _note_as_shown(form, {key: one for key, one in _fields_in(form).items() if _lasts(key)})
        return None
    saved = report_choices().read_form(_key(list_id, client, period, links))
    given = {"rival" if field == "rivals" else field for field in request.args}
    was = _with_defaults(saved, form)
    _show(form, was, but=given)
    _note_as_shown(
        form, {key: one for key, one in was.items() if key not in given or not is_text(key)}
    )
    form[_DRAFT_OF] = f"{period.first}/{period.last}"
    return saved


def save_changes(
    ticks: Ticks,
    form: Form,
    unticked: Collection[str],
    links: Sequence[Link],
    *,
    always: bool = False,
) -> None:
    """Save what a valid form has changed. Raises: NotAllowedNow.

    `unticked` is what was unticked before. With `always`, the client becomes the latest one and
    gets its choices even if the form has changed nothing.
    """
    brief, shown = ticks.brief, _shown_period(form)
    was, now, period = _fields_in(form, _WAS), _fields_in(form), brief.period
    if shown and ("period" in form or "typed_before_dates" in form):
        period = shown
    elif shown != period:  # What was typed along with new dates is meant for those.
        same = {key for key, one in was.items() if now.get(key) == one and not _lasts(key)}
        now = {key: one for key, one in now.items() if key not in same}
        was = {key: one for key, one in was.items() if _lasts(key)}
    key = _key(brief.list_id, brief.client, period, links)
    if _DRAFT_OF not in form:  # A program has sent it, and means all that it says.
        saved = report_choices().read_form(key).fields
        was = {**was, **{field: saved[field] for field in {*CLIENT_FIELDS, *now} & saved.keys()}}
    edit = replace(_changed_ticks(ticks, form, unticked), was=was, now=now)
    edit = replace(edit, discard=form.get("discard", ""), submission=_submission())
    if always or not edit.is_empty:
        report_choices().save_form(key, edit)
    if "copy_draft" in form:
        _copy_draft(key, form["copy_draft"])


def save_ticks(ticks: Ticks, form: Form, unticked: Collection[str]) -> None:
    """Save the boxes of a refused form, which is shown again as if they had always been so."""
    edit, brief = _changed_ticks(ticks, form, unticked), ticks.brief
    if not edit.is_empty:
        was = {key: one for key, one in _fields_in(form, _WAS).items() if key in CLIENT_FIELDS}
        key = _key(brief.list_id, brief.client, _shown_period(form) or brief.period, ())
        report_choices().save_form(key, replace(edit, was=was, now=was))


def read_saved_form(ticks: Ticks, links: Sequence[Link]) -> SavedForm:
    """Return what is saved for the client and the period of a report."""
    brief = ticks.brief
    return report_choices().read_form(_key(brief.list_id, brief.client, brief.period, links))


def catch_up(ticks: Ticks, form: Form, links: Sequence[Link]) -> tuple[SavedForm, bool]:
    """Bring a form that was just saved up to date. Return also whether its report has changed.

    Another tab may have saved something, or the form may ask for another period.
    """
    brief, now, saved = ticks.brief, _fields_in(form), read_saved_form(ticks, links)
    fields = _with_defaults(saved, form) if _DRAFT_OF in form else now
    _show(form, fields)
    _note_as_shown(form, fields)
    form[_DRAFT_OF] = f"{brief.period.first}/{brief.period.last}"
    ticked = [key for key in form.getlist("ticked") if key not in saved.unticked]
    form.setlist("ticked", ticked)
    form.setlist("was_ticked", ticked)
    return saved, fields != now or saved.unticked != set(ticks.unticked)


def leads_to_saved_form(sent: Form) -> bool:
    """Return whether a button was pressed whose result has an address, which can be reloaded."""
    return _DRAFT_OF in sent and any(one in sent for one in ("period", "discard", "copy_draft"))


def about_saving(form: Form, saved: SavedForm | None) -> Mapping[str, object]:
    """Return the values of `reports/drafts.html`."""
    shown, drafts = _shown_period(form), saved.drafts if saved else ()
    texts = _texts_of(Draft.of_fields(shown, saved.fields)) if saved and shown else {}
    is_full = len(drafts) >= MAX_DRAFTS and all(one.draft.period != shown for one in drafts)
    return {
        "as_shown": [
            one
            for one in form.items(multi=True)
            if one[0] == _DRAFT_OF or (one[0].startswith(_WAS) and one[0] != "was_ticked")
        ],
        "revision": sha256(repr(sorted(_fields_in(form, _WAS).items())).encode()).hexdigest()[:12],
        "replaced_texts": [(label_of(one.field), one) for one in (saved.replaced if saved else ())],
        "other_drafts": [
            (one.draft.period, next(iter(words.values())))
            for one in drafts
            if (words := _texts_of(one.draft)) and words != texts and one.draft.period != shown
        ],
        "has_draft": bool(texts),
        "draft_to_go": first_to_go(drafts) if is_full else None,
        "max_drafts": MAX_DRAFTS,
    }


def _key(list_id: int, client: DomainName, period: Period, links: Sequence[Link]) -> FormKey:
    briefs = (one.brief for one in links)
    linked = next((one for one in briefs if (one.client, one.period) == (client, period)), None)
    return FormKey(require_user().id, list_id, client, period, Draft.of(linked) if linked else None)


def _shown_period(form: Form) -> Period | None:
    first, _slash, last = form.get(_DRAFT_OF, "").partition("/")
    try:
        return Period.parse(first, last, archive_today())
    except NotAllowedNow:
        return None


def _lasts(field: str) -> bool:
    return field in CLIENT_FIELDS or is_preset(field)


def _texts_of(draft: Draft) -> Fields:
    return {key: one for key, one in draft.fields.items() if is_text(key) and not _lasts(key)}


def _fields_in(whole: Form, prefix: str = "") -> dict[str, str]:
    """Return the fields that are saved: as they are now, or with `_WAS` as they were shown."""
    form = MultiDict(
        (key.removeprefix(prefix), one)
        for key, one in whole.items(multi=True)
        if key.startswith(prefix)
    )
    rivals = set()
    for typed in set(rivals_in(form)) - {whole["client"]}:
        with suppress(InvalidDomain):
            rivals.add(DomainName.parse(typed).name)
    lines = edit_fields(edits_in(form)) | {field: form.get(field, "") for field in _LINES}
    return without_empty(
        {field: clean_line(one) for field, one in lines.items()}
        | {"comment": clean_lines(form.get("comment", "")), "rival": joined(rivals)}
        | {"confirmed": joined(filter(ROW_KEY.fullmatch, form.getlist("confirmed")))}
    )


def _with_defaults(saved: SavedForm, form: Form) -> Fields:
    """Until something is saved for a client, the form's own suggestions stand in."""
    own = {key: one for key, one in _fields_in(form).items() if key in CLIENT_FIELDS}
    return saved.fields if saved.has_choices else {**own, **saved.fields}


def _show(form: Form, fields: Fields, but: Collection[str] = ()) -> None:
    """Text that differs only in its white space stays as it was typed."""
    now = _fields_in(form)
    for field in {*now, *fields}.difference(but):
        if now.get(field) != fields.get(field):
            form.setlist(field, _values(field, fields.get(field, "")))
            if field == "rival":
                form.poplist("rivals")


def _note_as_shown(form: Form, fields: Fields) -> None:
    for field in [one for one in form if one.startswith(_WAS) and one != "was_ticked"]:
        del form[field]
    for field, value in fields.items():
        form.setlist(_WAS + field, _values(field, value))


def _values(field: str, value: str) -> list[str]:
    return value.split() if field in SET_FIELDS else [value]


def _changed_ticks(ticks: Ticks, form: Form, before: Collection[str]) -> FormEdit:
    """A box that was ticked all along does not undo what another tab has unticked."""
    untick = set(ticks.unticked).difference(before)
    return FormEdit(
        {}, {}, untick, set(before).difference(ticks.unticked, form.getlist("was_ticked"))
    )


def _submission() -> str:
    """The form's token is new on each page, so only a repeated request has the same fields."""
    is_page = _DRAFT_OF in request.form
    return sha256(repr([*request.form.lists()]).encode()).hexdigest()[:16] if is_page else ""


def _copy_draft(key: FormKey, days: str) -> None:
    """Texts that the period has already are kept as replaced ones. Raises: NotAllowedNow."""
    for one in report_choices().read_form(key).drafts:
        if days == f"{one.draft.period.first}/{one.draft.period.last}":
            report_choices().save_form(key, FormEdit({}, _texts_of(one.draft)))

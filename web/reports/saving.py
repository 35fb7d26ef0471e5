"""Restore the client report form from its saved state, and save the changes of each submission.

An author who changes the title in an old tab must not undo a comment saved from a newer tab. So
each field has a hidden copy of the value that it was rendered with, its baseline (`was_title`), and
only differences from the baseline are saved.

There are three kinds of field:

- *Client fields*, such as the title and the rivals, apply to all of one client's reports.
- *Presets*, the pinned offers and the names given to domains, also apply to every period. If an
  editor of the list sets them, they are saved for the whole list.
- The others, such as the comment, form the *draft* of one period. The hidden field `draft_of` names
  the period that the page showed. A script that posts the form sends no `draft_of`.

`open_form` and `reload_form` write the saved values into the form that they are given.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256

from flask import request
from werkzeug.datastructures import MultiDict

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.reports.drafts import (
    CLIENT_FIELDS,
    MAX_DRAFTS,
    SET_FIELDS,
    Fields,
    ReportDraft,
    SavedDraft,
    draft_to_evict,
    edit_fields,
    is_preset,
    is_text,
    join_keys,
    without_empty,
)
from ppcfetch.reports.links import ReportLink
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.saved_form import FormEdit, FormKey, SavedForm, read_form
from ppcfetch.reports.user_text import clean_line, clean_lines
from web.http.unsent import label_of
from web.http.visitor import require_user, services
from web.lists.periods import parse_report_period
from web.reports.checkboxes import CheckboxState
from web.reports.edit_fields import ROW_KEY, edits_in
from web.reports.form import rivals_in

type Form = MultiDict[str, str]
"""The fields of a submitted form, or of one that is being filled in."""

_WAS_PREFIX = "was_"
_DRAFT_OF = "draft_of"
_ONE_LINE_FIELDS = ("title", "sender", "client_name")


def open_form(list_id: int, links: Sequence[ReportLink], form: Form) -> SavedForm | None:
    """Fill a new form with what is saved for its client and period, if those are valid.

    Values in the URL count as user input, and are saved with the next edit.
    """
    form[_DRAFT_OF] = ""
    try:
        client = DomainName.parse(form["client"])
        period = parse_report_period(form["from"], form["to"])
    except InvalidDomain, NotAllowedNow:
        _set_baseline(form, _fields_for_all_periods(_parse_fields(form)))
        return None
    saved = services().catalogue.read(read_form, _form_key(list_id, client, period, links))
    url_fields = set(request.args)
    if "rivals" in url_fields:  # The text area `rivals` is saved with the checkboxes `rival`.
        url_fields.add("rival")
    baseline = _with_defaults(saved, form)
    _set_fields(form, baseline, skip=url_fields)
    # A text from the URL gets no baseline, so that it will count as a change.
    url_texts = {field for field in url_fields if is_text(field)}
    _set_baseline(form, {key: value for key, value in baseline.items() if key not in url_texts})
    form[_DRAFT_OF] = f"{period.first}/{period.last}"
    return saved


def save_changes(
    checkboxes: CheckboxState,
    form: Form,
    unticked_earlier: Collection[str],
    links: Sequence[ReportLink],
    *,
    even_if_unchanged: bool = False,
) -> None:
    """Save the changes in a valid form. Raises: NotAllowedNow.

    Saving an unchanged form makes its client the most recently used one.
    """
    options = checkboxes.options
    draft_period = _period_of_typed_text(form, options.period)
    key = _form_key(options.list_id, options.client, draft_period, links)

    baseline = _parse_fields(form, _WAS_PREFIX)
    submitted = _parse_fields(form)
    if draft_period != _shown_period(form):
        # Only text that was typed along with the new dates belongs to the new period.
        submitted = _without_unchanged_draft(submitted, baseline)
        baseline = _fields_for_all_periods(baseline)
    if not _is_from_page(form):  # A script's values overwrite the saved ones.
        saved_fields = services().catalogue.read(read_form, key).fields
        for field in {*CLIENT_FIELDS, *submitted} & saved_fields.keys():
            baseline[field] = saved_fields[field]

    edit = replace(
        _checkbox_changes(checkboxes, form, unticked_earlier),
        rendered=baseline,
        submitted=submitted,
        discard=form.get("discard", ""),
        submission=_submission_id(),
    )
    if even_if_unchanged or not edit.is_empty:
        services().report_choices.save_form(key, edit)
    if "copy_draft" in form:
        _copy_draft(key, form["copy_draft"])


def _period_of_typed_text(form: Form, requested_period: ReportPeriod) -> ReportPeriod:
    """Return the period in whose draft a submitted comment or rewording belongs.

    An author who types a comment on May's page and then switches to June has written about May.
    The switch is a period's button, or new dates, for which the page sends `typed_before_dates`.
    """
    shown_period = _shown_period(form)
    if shown_period and ("period" in form or "typed_before_dates" in form):
        return shown_period
    return requested_period


def _without_unchanged_draft(submitted: Fields, baseline: Fields) -> dict[str, str]:
    """Drop the fields that merely repeat the draft of the period that the page showed."""
    return {
        field: value
        for field, value in submitted.items()
        if _is_for_all_periods(field) or value != baseline.get(field)
    }


def save_checkboxes(
    checkboxes: CheckboxState, form: Form, unticked_earlier: Collection[str]
) -> None:
    """Save only the checkboxes of a rejected form, since redisplaying it resets their baseline."""
    edit = _checkbox_changes(checkboxes, form, unticked_earlier)
    if edit.is_empty:
        return
    options = checkboxes.options
    baseline = _client_fields(_parse_fields(form, _WAS_PREFIX))
    key = _form_key(options.list_id, options.client, _shown_period(form) or options.period, ())
    services().report_choices.save_form(key, replace(edit, rendered=baseline, submitted=baseline))


def read_saved_form(checkboxes: CheckboxState, links: Sequence[ReportLink]) -> SavedForm:
    """Return what is saved for the client and the period of a report."""
    options = checkboxes.options
    return services().catalogue.read(
        read_form, _form_key(options.list_id, options.client, options.period, links)
    )


def reload_form(
    checkboxes: CheckboxState, form: Form, links: Sequence[ReportLink]
) -> tuple[SavedForm, bool]:
    """Reload a just-saved form in place. Return the saved state, and whether the form changed.

    Another tab may have saved something, or the form may have switched to another period.
    """
    period = checkboxes.options.period
    submitted = _parse_fields(form)
    saved = read_saved_form(checkboxes, links)
    fields: Fields = submitted
    if _is_from_page(form):
        fields = _with_defaults(saved, form)
    _set_fields(form, fields)
    _set_baseline(form, fields)
    form[_DRAFT_OF] = f"{period.first}/{period.last}"
    ticked = [key for key in form.getlist("ticked") if key not in saved.unticked]
    form.setlist("ticked", ticked)
    form.setlist("was_ticked", ticked)
    has_changed = fields != submitted or saved.unticked != set(checkboxes.unticked)
    return saved, has_changed


def leads_to_saved_form(sent: Form) -> bool:
    """Return whether the pressed button should redirect to the saved form's reloadable URL."""
    buttons = ("period", "discard", "copy_draft")
    return _is_from_page(sent) and any(button in sent for button in buttons)


def drafts_context(form: Form, saved: SavedForm | None) -> Mapping[str, object]:
    """Return the template context of `reports/drafts.html`."""
    period = _shown_period(form)
    drafts = saved.drafts if saved else ()
    shown_texts: Fields = {}
    if saved and period:
        shown_texts = _period_texts(ReportDraft.of_fields(period, saved.fields))

    # If there is no room for a draft of this period, saving one will delete another.
    evicted_draft = None
    if len(drafts) >= MAX_DRAFTS and all(entry.draft.period != period for entry in drafts):
        evicted_draft = draft_to_evict(drafts)

    replaced_texts = []
    if saved:
        replaced_texts = [(label_of(text.field), text) for text in saved.replaced]
    hidden_fields = []
    for field, value in form.items(multi=True):
        if field == _DRAFT_OF or _is_baseline(field):
            hidden_fields.append((field, value))
    baseline = sorted(_parse_fields(form, _WAS_PREFIX).items())
    return {
        "baseline_fields": hidden_fields,
        # Goes into a field's name, so that Chromium does not restore outdated text after Back.
        "revision": sha256(repr(baseline).encode()).hexdigest()[:12],
        "replaced_texts": replaced_texts,
        "other_drafts": _drafts_to_copy(drafts, period, shown_texts),
        "has_draft": bool(shown_texts),
        "evicted_draft": evicted_draft,
        "max_drafts": MAX_DRAFTS,
    }


def _drafts_to_copy(
    drafts: Sequence[SavedDraft], shown_period: ReportPeriod | None, shown_texts: Fields
) -> list[tuple[ReportPeriod, str]]:
    """Return the other periods whose texts the author may copy, each with its first text."""
    choices = []
    for entry in drafts:
        texts = _period_texts(entry.draft)
        if texts and texts != shown_texts and entry.draft.period != shown_period:
            choices.append((entry.draft.period, next(iter(texts.values()))))
    return choices


def _is_from_page(form: Form) -> bool:
    """Return whether the site's own page sent a form, rather than somebody's script."""
    return _DRAFT_OF in form


def _form_key(
    list_id: int, client: DomainName, period: ReportPeriod, links: Sequence[ReportLink]
) -> FormKey:
    """Return the saved form's key, with the latest matching shared link as its fallback draft."""
    draft_of_link = None
    for link in links:
        if (link.options.client, link.options.period) == (client, period):
            draft_of_link = ReportDraft.of(link.options)
            break
    return FormKey(require_user().id, list_id, client, period, draft_of_link)


def _shown_period(form: Form) -> ReportPeriod | None:
    first, _slash, last = form.get(_DRAFT_OF, "").partition("/")
    try:
        return parse_report_period(first, last)
    except NotAllowedNow:
        return None


def _is_for_all_periods(field: str) -> bool:
    return field in CLIENT_FIELDS or is_preset(field)


def _is_baseline(field: str) -> bool:
    """Return whether a field is a baseline. `was_ticked` is not: `checkboxes` owns that field."""
    return field.startswith(_WAS_PREFIX) and field != "was_ticked"


def _fields_for_all_periods(fields: Fields) -> dict[str, str]:
    return {field: value for field, value in fields.items() if _is_for_all_periods(field)}


def _client_fields(fields: Fields) -> dict[str, str]:
    return {field: value for field, value in fields.items() if field in CLIENT_FIELDS}


def _period_texts(draft: ReportDraft) -> Fields:
    return {
        key: value
        for key, value in draft.fields.items()
        if is_text(key) and not _is_for_all_periods(key)
    }


def _parse_fields(full_form: Form, prefix: str = "") -> dict[str, str]:
    """Return the normalised fields to save or, with `_WAS_PREFIX`, their baseline."""
    form: Form = MultiDict()
    for name, value in full_form.items(multi=True):
        if name.startswith(prefix):
            form.add(name.removeprefix(prefix), value)
    rivals = set()
    for typed in set(rivals_in(form)) - {full_form["client"]}:
        with suppress(InvalidDomain):
            rivals.add(DomainName.parse(typed).name)
    lines = edit_fields(edits_in(form)) | {field: form.get(field, "") for field in _ONE_LINE_FIELDS}
    fields = {field: clean_line(value) for field, value in lines.items()}
    fields["comment"] = clean_lines(form.get("comment", ""))
    fields["rival"] = join_keys(rivals)
    fields["confirmed"] = join_keys(filter(ROW_KEY.fullmatch, form.getlist("confirmed")))
    return without_empty(fields)


def _with_defaults(saved: SavedForm, form: Form) -> Fields:
    """Return the saved fields, plus the form's defaults if the client has no saved choices."""
    if saved.has_choices:
        return saved.fields
    defaults = _client_fields(_parse_fields(form))
    if saved.has_chosen_rivals:
        defaults.pop("rival", None)
    return {**defaults, **saved.fields}


def _set_fields(form: Form, fields: Fields, skip: Collection[str] = ()) -> None:
    """Write `fields` into the form. Text that differs only in white space stays as typed."""
    current = _parse_fields(form)
    for field in {*current, *fields}.difference(skip):
        if current.get(field) != fields.get(field):
            form.setlist(field, _form_values(field, fields.get(field, "")))
            if field == "rival":  # This now includes the rivals from the text area.
                form.poplist("rivals")


def _set_baseline(form: Form, fields: Fields) -> None:
    for field in [name for name in form if _is_baseline(name)]:
        del form[field]
    for field, value in fields.items():
        form.setlist(_WAS_PREFIX + field, _form_values(field, value))


def _form_values(field: str, value: str) -> list[str]:
    return value.split() if field in SET_FIELDS else [value]


def _checkbox_changes(
    checkboxes: CheckboxState, form: Form, unticked_earlier: Collection[str]
) -> FormEdit:
    """Return the keys that this submission unticks, and those that it ticks again."""
    earlier, now = set(unticked_earlier), set(checkboxes.unticked)
    # If the page showed a box as ticked, another tab has unticked it since. Leaving the box as it
    # was does not undo that.
    shown_as_ticked = set(form.getlist("was_ticked"))
    retick = earlier - now - shown_as_ticked
    return FormEdit(rendered={}, submitted={}, untick=now - earlier, retick=retick)


def _submission_id() -> str:
    """Hash the request to detect repeats. Each page has a new token, so only repeats are equal."""
    if not _is_from_page(request.form):
        return ""
    return sha256(repr(list(request.form.lists())).encode()).hexdigest()[:16]


def _copy_draft(key: FormKey, date_range: str) -> None:
    """Copy another period's texts; overwritten texts stay recoverable. Raises: NotAllowedNow."""
    for saved in services().catalogue.read(read_form, key).drafts:
        if date_range == f"{saved.draft.period.first}/{saved.draft.period.last}":
            services().report_choices.save_form(key, FormEdit({}, _period_texts(saved.draft)))

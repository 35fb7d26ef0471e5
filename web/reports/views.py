"""The views with which a user composes, previews and shares a report for a client.

An agency wants to tell oak.example what its rivals advertised in May. The author opens the form,
unticks what the client need not read, writes a comment, and creates a secret link. Each submission
saves the form, and shows it again with a preview of the report.

`form` parses the fields, `checkboxes` reads what is ticked, and `saving` stores the changes.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from urllib.parse import urlencode
from uuid import UUID

from flask import Response, g, redirect, render_template, request, url_for
from werkzeug.datastructures import MultiDict
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.errors import InvalidDomain, NotAllowedNow, NotFound
from ppcfetch.formatting import _
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.lists.roles import Roles, read_roles
from ppcfetch.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reports.edits import MAX_NAME, MAX_PINS, MAX_WORDING
from ppcfetch.reports.links import ReportLink
from ppcfetch.reports.logos import LOGO_RULE, MAX_LOGO_BYTES
from ppcfetch.reports.period import DAY
from ppcfetch.reports.report import MAX_COMMENT, MAX_COMPARED, MAX_SENDER, MAX_TITLE
from ppcfetch.reports.saved_form import SavedForm
from web.http.flash import FlashMessage, set_flash
from web.http.long_lists import open_list
from web.http.visitor import keep_private, require_user, services
from web.lists.periods import (
    describe_early_end,
    is_over,
    latest_day,
    named_periods,
    user_local_date,
)
from web.reports import blueprint
from web.reports.checkboxes import CheckboxState, read_checkboxes, require_same_notes
from web.reports.edit_fields import edits_in, unshown_fields
from web.reports.form import describe_hidden_rivals, parse_options, prefill_form, rivals_in
from web.reports.offer_search import parse_search, search_offers
from web.reports.saving import (
    drafts_context,
    leads_to_saved_form,
    open_form,
    read_saved_form,
    reload_form,
    save_changes,
    save_checkboxes,
)
from web.reports.secret_links import create_link, read_corrections, read_mailtos, report_context

_SCOPE_FIELDS = {"client", "from", "to", "rival", "rivals", "ticked", "was_ticked", "confirmed"}
"""These fields decide which rows and offers the form shows."""
_FORM_LIMITS = {
    "most_choices": MAX_COMPARED - 1,  # The client is one of the compared domains.
    "max_logo": MAX_LOGO_BYTES,
    "max_name": MAX_NAME,
    "max_pins": MAX_PINS,
    "max_wording": MAX_WORDING,
    "max_title": MAX_TITLE,
    "max_sender": MAX_SENDER,
    "max_comment": MAX_COMMENT,
    "logo_rule": LOGO_RULE,
}


@dataclass(slots=True)
class _FormPage:
    """The form's page. Each step of a request adds to it, and an error keeps what is there."""

    domain_list: UserDomainList
    roles: Roles
    links: Sequence[ReportLink]
    form: MultiDict[str, str]
    """The fields to render: those of the request, completed with defaults and saved values."""
    unticked_earlier: Collection[str]
    """The keys of the content that the author has left out, according to the saved form."""
    problem: str | None
    """An error message to show above the form."""
    is_rejected: bool = False
    """Whether the form's input was refused, so that the preview lacks the author's texts."""
    logo: UUID | None = None
    saved_form: SavedForm | None = None
    search_text: str = ""
    """What the author is looking for among the offers."""
    checkboxes: CheckboxState | None = None
    report: CompetitorReport | None = None


@blueprint.get("/lists/<int:list_id>/report")
def compose(list_id: int) -> BaseResponse | tuple[str, int]:
    """Show the form with the last saved choices, a preview, and the user's shared links."""
    return _handle_form(list_id, request.args)


@blueprint.post("/lists/<int:list_id>/report")
def preview(list_id: int) -> BaseResponse | tuple[str, int]:
    """Save and preview the form. This is a POST because its fields may not fit into a URL.

    With `print`, show the report alone, which is how a browser without scripts saves a PDF.
    """
    return _handle_form(list_id, request.form)


@blueprint.post("/lists/<int:list_id>/report/links")
def share(list_id: int) -> BaseResponse | tuple[str, int]:
    """Create a secret link with only the ticked content. On error, redisplay the user's input."""
    _require_list(list_id)
    open_list(list_id, require_user().id)
    roles = services().catalogue.read(read_roles, list_id)
    form, unticked_earlier = prefill_form(list_id, roles, request.form, is_posted=True)
    try:
        options = parse_options(list_id, request.form)
        checkboxes = read_checkboxes(options, form, unticked_earlier, with_defaults=False)
        require_same_notes(checkboxes.options, form)
        links = services().reports.of_list(list_id, require_user().id)
        save_changes(checkboxes, form, unticked_earlier, links, even_if_unchanged=True)
        if problem := describe_hidden_rivals(checkboxes.options, form):
            return _handle_form(list_id, request.form, problem)
        create_link(checkboxes.options)
    except (InvalidDomain, NotAllowedNow) as error:
        return _handle_form(list_id, request.form, str(error))
    client, period = checkboxes.options.client, checkboxes.options.period
    url = f"{_links_url(list_id)}&client={client.name}&from={period.first}&to={period.last}"
    ready = _("The link is ready: it is the first one below.")
    return _redirect_with_note(url, f"{ready} {describe_early_end(form['to'], period)}".strip())


@blueprint.post("/lists/<int:list_id>/report/links/<int:link_id>/revoke")
def revoke(list_id: int, link_id: int) -> BaseResponse:
    """Permanently delete one of the user's links."""
    _require_list(list_id)
    if services().reports.revoke(list_id, require_user().id, link_id):
        note = _("The link is revoked. It no longer opens the report.")
    else:
        note = _("You have no such link. It may have been revoked already.")
    return _redirect_with_note(_links_url(list_id), note)


@blueprint.post("/lists/<int:list_id>/report/logo")
def change_logo(list_id: int) -> BaseResponse | tuple[str, int]:
    """Replace or remove the user's logo, and show the report again with all choices."""
    _require_list(list_id)
    open_list(list_id, require_user().id)
    user, file = require_user(), request.files.get("logo")
    try:
        if "remove" in request.form:
            services().logos.remove(user.id)
        else:
            g.logo_advice = services().logos.replace(user.id, file.read() if file else b"")
    except NotAllowedNow as error:
        return _handle_form(list_id, request.form, str(error))
    return _handle_form(list_id, request.form)


@blueprint.get("/reports/logos/<uuid:secret>.webp")
def show_logo(secret: UUID) -> Response:
    """Send a logo to whoever has its URL from a report."""
    keep_private()
    body = services().logos.find(secret)
    if body is None:
        raise NotFound("there is no such logo")
    return Response(body, mimetype="image/webp")


def _handle_form(
    list_id: int, submitted: MultiDict[str, str], problem: str | None = None
) -> BaseResponse | tuple[str, int]:
    """Save the form if it was posted, and render it with its report and any error (`problem`)."""
    is_posted = request.method == "POST"
    if request.endpoint == "reports.change_logo" and "client" not in submitted:
        is_posted = False  # A logo came without the form, which must not count as an empty one.

    user = require_user()
    domain_list = open_list(list_id, user.id)
    roles = services().catalogue.read(read_roles, list_id)
    form, unticked_earlier = prefill_form(list_id, roles, submitted, is_posted=is_posted)
    links = services().reports.of_list(list_id, user.id)
    page = _FormPage(domain_list, roles, links, form, unticked_earlier, problem)
    if not is_posted:
        page.saved_form = open_form(list_id, links, form)
    page.logo = services().logos.secret_of(user.id)
    if not domain_list.domains:
        return _render_form(page)

    try:
        page.search_text = parse_search(form)
        checkboxes, report = _build_preview(page, form)
        if is_posted:
            save_changes(checkboxes, form, unticked_earlier, links)
            if other_response := _respond_to_button(page, submitted, checkboxes, report):
                return other_response
            _pick_up_other_tabs(page, checkboxes)
    except (InvalidDomain, NotAllowedNow) as error:
        page.problem = str(error)
        _keep_checkboxes_of_rejected_form(page, submitted, is_posted=is_posted)
    return _render_form(page)


def _build_preview(
    page: _FormPage, fields: MultiDict[str, str]
) -> tuple[CheckboxState, CompetitorReport]:
    """Put the checkboxes and report that `fields` describe on the page, and return both.

    Raises: InvalidDomain, NotAllowedNow.
    """
    options = parse_options(page.domain_list.id, fields)
    is_printing = "print" in fields  # A printed report has only what its author saw ticked.
    checkboxes = read_checkboxes(
        options, fields, page.unticked_earlier, with_defaults=not is_printing
    )
    read = services().catalogue.read
    report = read(read_competitor_report, checkboxes.options, is_over=is_over(options.period))
    page.checkboxes, page.report = checkboxes, report
    return checkboxes, report


def _respond_to_button(
    page: _FormPage,
    submitted: MultiDict[str, str],
    checkboxes: CheckboxState,
    report: CompetitorReport,
) -> BaseResponse | tuple[str, int] | None:
    """Return the printable report or a redirect, if the pressed button asks for either."""
    if "print" in submitted:
        page.problem = describe_hidden_rivals(checkboxes.options, page.form)
        if not page.problem:
            html = render_template(
                "reports/shared.html",
                logo=page.logo,
                back=_form_url(page),
                **report_context(report),
            )
            return html, HTTPStatus.OK
    if leads_to_saved_form(submitted):
        return redirect(_form_url(page), HTTPStatus.SEE_OTHER)
    return None


def _pick_up_other_tabs(page: _FormPage, checkboxes: CheckboxState) -> None:
    """Update the form and its preview with anything that another tab has saved meanwhile."""
    page.saved_form, has_changed = reload_form(checkboxes, page.form, page.links)
    page.unticked_earlier = page.saved_form.unticked
    if has_changed:
        _build_preview(page, page.form)


def _keep_checkboxes_of_rejected_form(
    page: _FormPage, submitted: MultiDict[str, str], *, is_posted: bool
) -> None:
    """Preview the report without the author's texts, so that an error in them loses no tick."""
    page.is_rejected = True
    if leads_to_saved_form(submitted):  # Stay on the period of the rejected text.
        page.form["from"] = submitted.get("from", "")
        page.form["to"] = submitted.get("to", "")
    without_texts: MultiDict[str, str] = MultiDict()
    for name, value in page.form.items(multi=True):
        if name in _SCOPE_FIELDS:
            without_texts.add(name, value)
    # This fails again if the error was not in a text, but in the client or period, for example.
    with suppress(InvalidDomain, NotAllowedNow):
        checkboxes, _report = _build_preview(page, without_texts)
        if is_posted:
            save_checkboxes(checkboxes, page.form, page.unticked_earlier)
            page.saved_form = read_saved_form(checkboxes, page.links)


def _render_form(page: _FormPage) -> tuple[str, int]:
    form, report, roles = page.form, page.report, page.roles
    edits = edits_in(form)
    box_keys = []
    if page.checkboxes:
        box_keys = [box.key for box in (*page.checkboxes.findings, *page.checkboxes.saved)]
    early_end, search = "", None
    if report:
        early_end = describe_early_end(form["to"], report.options.period)
        search = search_offers(report, form.get("find_in", ""), page.search_text, edits.pins)
    corrections: Mapping[int, object] = {}
    if page.links:
        corrections = read_corrections(page.domain_list.id, require_user().id)
    all_domains = (*roles.rivals, *roles.clients)

    context: dict[str, object] = {
        "kept": page.domain_list,
        "problem": page.problem,
        "is_rejected": page.is_rejected,
        # Whom and which days the report is about.
        "clients": roles.clients or roles.rivals,
        "others": [domain for domain in all_domains if domain.name != form["client"]],
        "rivals": rivals_in(form),
        "periods": named_periods(user_local_date()),
        "latest_day": latest_day(user_local_date()) + DAY,
        "early_end": early_end,
        # The author's input.
        "form": form,
        "checkboxes": page.checkboxes,
        "edits": edits,
        "unshown_fields": unshown_fields(form, report, box_keys),
        "search": search,
        "logo": page.logo,
        "logo_advice": g.get("logo_advice"),
        # The preview, and the links that were shared earlier.
        "report": report,
        "links": page.links,
        "corrections": corrections,
        "mailtos": read_mailtos(page.links, report.options) if report else {},
    }
    context.update(drafts_context(form, page.saved_form))
    if report:
        context.update(report_context(report, in_form=True))
    html = render_template("reports/compose.html", **context, **_FORM_LIMITS)
    if page.problem:
        return html, HTTPStatus.BAD_REQUEST
    return html, HTTPStatus.OK


def _form_url(page: _FormPage) -> str:
    """Return the URL of the saved form for the same client and period."""
    query = urlencode({field: page.form[field] for field in ("client", "from", "to")})
    return f"{url_for('reports.compose', list_id=page.domain_list.id)}?{query}"


def _links_url(list_id: int) -> str:
    """Return the URL of the form, with its section of shared links open."""
    return url_for("reports.compose", list_id=list_id, links="open")


def _require_list(list_id: int) -> None:
    """Raise NotFound unless the user can see the list."""
    services().lists.get(list_id, require_user().id)
    g.back = _links_url(list_id)  # If the request fails later, the error page links to this URL.


def _redirect_with_note(url: str, note: str) -> BaseResponse:
    response = redirect(url, HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(note))
    return response

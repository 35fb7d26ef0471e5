"""The views with which a user composes, previews and shares a report for a client.

The report compares one domain of a list, the client, with its rivals. The author ticks what to
include: `ticks` is the state of those checkboxes, `ticks.options` the resulting report options,
and `unticked` has the keys of the items that the author excluded on earlier visits.
"""

from collections.abc import Collection
from contextlib import suppress
from http import HTTPStatus
from urllib.parse import urlencode
from uuid import UUID

from flask import Response, g, redirect, render_template, request, url_for
from werkzeug.datastructures import MultiDict
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.days import archive_today
from ppcfetch.errors import InvalidDomain, NotAllowedNow, NotFound
from ppcfetch.formatting import _
from ppcfetch.lists.roles import read_roles
from ppcfetch.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reports.edits import MAX_NAME, MAX_PINS, MAX_WORDING
from ppcfetch.reports.logos import LOGO_RULE, MAX_LOGO_BYTES
from ppcfetch.reports.period import DAY
from ppcfetch.reports.report import MAX_COMMENT, MAX_COMPARED, MAX_SENDER, MAX_TITLE
from web.http.flash import FlashMessage, set_flash
from web.http.visitor import keep_private, require_user, services
from web.lists.periods import describe_early_end, is_over, named_periods, user_local_date
from web.reports import blueprint
from web.reports.edit_fields import edits_in, unshown_fields
from web.reports.form import (
    CheckboxState,
    describe_hidden_rivals,
    parse_options,
    prefill_form,
    read_checkboxes,
    require_same_notes,
    rivals_in,
)
from web.reports.offer_search import parse_search, search_offers
from web.reports.saving import (
    drafts_context,
    leads_to_saved_form,
    open_form,
    read_saved_form,
    reload_form,
    save_changes,
    save_ticks,
)
from web.reports.secret_links import create_link, read_corrections, report_context

_SCOPE_FIELDS = {"client", "from", "to", "rival", "rivals", "ticked", "was_ticked", "confirmed"}
"""These fields decide which rows and offers the form shows."""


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
    roles = services().catalogue.read(read_roles, list_id)
    form, unticked = prefill_form(list_id, roles, request.form, is_posted=True)
    try:
        ticks = read_checkboxes(
            parse_options(list_id, request.form), form, unticked, suggests=False
        )
        require_same_notes(ticks.options, form)
        links = services().reports.of_list(list_id, require_user().id)
        save_changes(ticks, form, unticked, links, always=True)
        if problem := describe_hidden_rivals(ticks.options, form):
            return _handle_form(list_id, request.form, problem)
        create_link(ticks.options)
    except (InvalidDomain, NotAllowedNow) as error:
        return _handle_form(list_id, request.form, str(error))
    g.back += f"&from={ticks.options.period.first}&to={ticks.options.period.last}"
    ready = _("The link is ready: it is the first one below.")
    return _redirect_back(f"{ready} {describe_early_end(form['to'], ticks.options.period)}".strip())


@blueprint.post("/lists/<int:list_id>/report/links/<int:link_id>/revoke")
def revoke(list_id: int, link_id: int) -> BaseResponse:
    """Permanently delete one of the user's links."""
    _require_list(list_id)
    if services().reports.revoke(list_id, require_user().id, link_id):
        return _redirect_back(_("The link is revoked. It no longer opens the report."))
    return _redirect_back(_("You have no such link. It may have been revoked already."))


@blueprint.post("/lists/<int:list_id>/report/logo")
def change_logo(list_id: int) -> BaseResponse | tuple[str, int]:
    """Replace or remove the user's logo, and show the report again with all choices."""
    _require_list(list_id)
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
    user, read = require_user(), services().catalogue.read
    domain_list = services().lists.get(list_id, user.id)
    roles = read(read_roles, list_id)
    is_posted = request.method == "POST"
    if request.endpoint == "reports.change_logo" and "client" not in submitted:
        is_posted = False  # A logo came without the form, which must not count as an empty one.
    form, unticked = prefill_form(list_id, roles, submitted, is_posted=is_posted)
    links = services().reports.of_list(list_id, user.id)
    saved = None if is_posted else open_form(list_id, links, form)
    report, ticks = None, None
    search_text = ""
    is_rejected = False
    logo = services().logos.secret_of(user.id)
    if domain_list.domains:
        try:
            search_text = parse_search(form)
            ticks, report = _build_report(list_id, form, unticked)
            if is_posted:
                save_changes(ticks, form, unticked, links)
                if "print" in submitted:
                    problem = describe_hidden_rivals(ticks.options, form)
                    if not problem:
                        return _render_for_print(report, logo, _form_url(list_id, form))
                if leads_to_saved_form(submitted):
                    return redirect(_form_url(list_id, form), HTTPStatus.SEE_OTHER)
                # Pick up anything that another tab has saved meanwhile.
                saved, has_changed = reload_form(ticks, form, links)
                unticked = saved.unticked
                if has_changed:
                    ticks, report = _build_report(list_id, form, unticked)
        except (InvalidDomain, NotAllowedNow) as error:
            # Show the error above a report without the author's texts, so that no tick is lost.
            problem, is_rejected = str(error), True
            if leads_to_saved_form(submitted):  # Stay on the period of the rejected text.
                form["from"], form["to"] = submitted.get("from", ""), submitted.get("to", "")
            with suppress(InvalidDomain, NotAllowedNow):
                ticks, report = _build_report(list_id, _without_texts(form), unticked)
                if is_posted:
                    save_ticks(ticks, form, unticked)
                    saved = read_saved_form(ticks, links)
    edits = edits_in(form)
    box_keys = [box.key for box in (*ticks.findings, *ticks.saved)] if ticks else []
    page = render_template(
        "reports/compose.html",
        kept=domain_list,
        form=form,
        ticks=ticks,
        clients=roles.clients or roles.rivals,
        others=[
            domain for domain in (*roles.rivals, *roles.clients) if domain.name != form["client"]
        ],
        rivals=rivals_in(form),
        periods=named_periods(user_local_date()),
        latest_day=archive_today() + DAY,
        early_end=describe_early_end(form["to"], report.options.period) if report else "",
        typed=edits,
        unshown=unshown_fields(form, report, box_keys),
        search=report and search_offers(report, form.get("find_in", ""), search_text, edits.pins),
        is_withheld=is_rejected,
        logo=logo,
        logo_advice=g.get("logo_advice"),
        logo_rule=LOGO_RULE,
        links=links,
        corrections=read_corrections(list_id, user.id) if links else {},
        problem=problem,
        most_choices=MAX_COMPARED - 1,
        max_logo=MAX_LOGO_BYTES,
        max_name=MAX_NAME,
        max_pins=MAX_PINS,
        max_wording=MAX_WORDING,
        max_title=MAX_TITLE,
        max_sender=MAX_SENDER,
        max_comment=MAX_COMMENT,
        **drafts_context(form, saved),
        **(report_context(report, in_form=True) if report else {"report": None}),
    )
    return page, HTTPStatus.BAD_REQUEST if problem else HTTPStatus.OK


def _build_report(
    list_id: int, form: MultiDict[str, str], unticked: Collection[str]
) -> tuple[CheckboxState, CompetitorReport]:
    """Return a form's checkbox state and its report. Raises: InvalidDomain, NotAllowedNow."""
    options = parse_options(list_id, form)
    ticks = read_checkboxes(options, form, unticked, suggests="print" not in form)
    read = services().catalogue.read
    return ticks, read(read_competitor_report, ticks.options, is_over=is_over(options.period))


def _without_texts(form: MultiDict[str, str]) -> MultiDict[str, str]:
    fields = form.items(multi=True)
    return MultiDict((name, value) for name, value in fields if name in _SCOPE_FIELDS)


def _render_for_print(
    report: CompetitorReport, logo: UUID | None, back_url: str
) -> tuple[str, int]:
    page = render_template(
        "reports/shared.html", logo=logo, back=back_url, **report_context(report)
    )
    return page, HTTPStatus.OK


def _form_url(list_id: int, form: MultiDict[str, str]) -> str:
    """Return the URL of the saved form for the same client and period."""
    query = urlencode({field: form[field] for field in ("client", "from", "to")})
    return f"{url_for('reports.compose', list_id=list_id)}?{query}"


def _require_list(list_id: int) -> None:
    """Raise NotFound unless the user can see the list, and set `g.back` to its report page."""
    services().lists.get(list_id, require_user().id)
    g.back = url_for("reports.compose", list_id=list_id, links="open")


def _redirect_back(note: str) -> BaseResponse:
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(note))
    return response

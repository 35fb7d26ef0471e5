"""Client reports: the page on which one is made."""

from collections.abc import Collection
from contextlib import suppress
from http import HTTPStatus
from urllib.parse import urlencode
from uuid import UUID

from flask import Response, g, redirect, render_template, request, url_for
from werkzeug.datastructures import MultiDict
from werkzeug.wrappers import Response as Answer

from ppcfetch.days import archive_today
from ppcfetch.errors import InvalidDomain, NotAllowedNow, NotFound
from ppcfetch.reporting.reports.competitor_report import CompetitorReport, read_competitor_report
from ppcfetch.reporting.reports.edits import MAX_NAME, MAX_PINS, MAX_WORDING
from ppcfetch.reporting.reports.logos import LOGO_RULE, MAX_LOGO_BYTES
from ppcfetch.reporting.reports.period import DAY
from ppcfetch.reporting.reports.report import (
    COMPARED,
    MAX_COMMENT,
    MAX_SENDER,
    MAX_TITLE,
)
from ppcfetch.tracking.lists.roles import read_roles
from ppcfetch.words import _
from web.http.notes import Note, leave_note
from web.http.visitor import keep_private, require_user, services
from web.lists.periods import describe_early_end, is_over, named_periods, readers_date
from web.reports import blueprint
from web.reports.edit_fields import edits_in, unshown_fields
from web.reports.form import (
    Ticks,
    brief_of,
    fill_in,
    read_ticks,
    require_same_notes,
    rivals_in,
)
from web.reports.offer_search import parse_search, search_offers
from web.reports.saving import (
    about_saving,
    catch_up,
    leads_to_saved_form,
    open_form,
    read_saved_form,
    save_changes,
    save_ticks,
)
from web.reports.secret_links import (
    create_link,
    read_corrections,
    report_links,
    report_logos,
    values_of,
)

_SCOPE = {"client", "from", "to", "rival", "rivals", "ticked", "was_ticked", "confirmed"}
"""The fields that say which rows and offers a form has."""


@blueprint.get("/lists/<int:list_id>/report")
def compose(list_id: int) -> Answer | tuple[str, int]:
    """Show the form, the person's links, and the report with the client's last choices."""
    return _page(list_id, request.args)


@blueprint.post("/lists/<int:list_id>/report")
def preview(list_id: int) -> Answer | tuple[str, int]:
    """Show the same for a form, whose rivals and comment may not fit into an address.

    With `print`, show the report alone, which is how a browser without scripts saves a PDF.
    """
    return _page(list_id, request.form)


@blueprint.post("/lists/<int:list_id>/report/links")
def share(list_id: int) -> Answer | tuple[str, int]:
    """Create a secret link with just what is ticked. A refusal keeps what was typed."""
    _enter(list_id)
    roles = services().catalogue.read(read_roles, list_id)
    form, unticked = fill_in(list_id, roles, request.form, is_posted=True)
    try:
        ticks = read_ticks(brief_of(list_id, request.form), form, unticked, suggests=False)
        require_same_notes(ticks.brief, form)
        links = report_links().of_list(list_id, require_user().id)
        save_changes(ticks, form, unticked, links, always=True)
        create_link(ticks.brief)
    except (InvalidDomain, NotAllowedNow) as refusal:
        return _page(list_id, request.form, str(refusal))
    g.back += f"&from={ticks.brief.period.first}&to={ticks.brief.period.last}"
    ready = _("The link is ready: it is the first one below.")
    return _back(f"{ready} {describe_early_end(form['to'], ticks.brief.period)}".strip())


@blueprint.post("/lists/<int:list_id>/report/links/<int:link_id>/revoke")
def revoke(list_id: int, link_id: int) -> Answer:
    """End a link for good."""
    _enter(list_id)
    if report_links().revoke(list_id, require_user().id, link_id):
        return _back(_("The link is revoked. It no longer opens the report."))
    return _back(_("You have no such link. It may have been revoked already."))


@blueprint.post("/lists/<int:list_id>/report/logo")
def change_logo(list_id: int) -> Answer | tuple[str, int]:
    """Replace or remove the person's logo, and show the report again with all choices."""
    _enter(list_id)
    user, file = require_user(), request.files.get("logo")
    try:
        if "remove" in request.form:
            report_logos().remove(user.id)
        else:
            g.logo_advice = report_logos().replace(user.id, file.read() if file else b"")
    except NotAllowedNow as refusal:
        return _page(list_id, request.form, str(refusal))
    return _page(list_id, request.form)


@blueprint.get("/reports/logos/<uuid:secret>.webp")
def show_logo(secret: UUID) -> Response:
    """Send a logo to whoever has its address from a report."""
    keep_private()
    body = report_logos().find(secret)
    if body is None:
        raise NotFound("there is no such logo")
    return Response(body, mimetype="image/webp")


def _page(
    list_id: int, sent: MultiDict[str, str], problem: str | None = None
) -> Answer | tuple[str, int]:
    user, read = require_user(), services().catalogue.read
    kept = services().lists.get(list_id, user.id)
    roles = read(read_roles, list_id)
    is_posted = request.method == "POST"
    if request.endpoint == "reports.change_logo" and "client" not in sent:
        is_posted = False  # A logo came without the form, which must not count as an empty one.
    form, unticked = fill_in(list_id, roles, sent, is_posted=is_posted)
    links = report_links().of_list(list_id, user.id)
    saved = None if is_posted else open_form(list_id, links, form)
    report, ticks, words, is_withheld = None, None, "", False
    logo = report_logos().secret_of(user.id)
    if kept.domains:
        try:
            words = parse_search(form)
            ticks, report = _read(list_id, form, unticked)
            if is_posted:
                save_changes(ticks, form, unticked, links)
                if "print" in sent:
                    return _for_printing(report, logo, _address(list_id, form))
                if leads_to_saved_form(sent):
                    return redirect(_address(list_id, form), HTTPStatus.SEE_OTHER)
                saved, has_changed = catch_up(ticks, form, links)
                unticked = saved.unticked
                if has_changed:
                    ticks, report = _read(list_id, form, unticked)
        except (InvalidDomain, NotAllowedNow) as refusal:
            problem, is_withheld = str(refusal), True
            if leads_to_saved_form(sent):  # The refused text stays with its period.
                form["from"], form["to"] = sent.get("from", ""), sent.get("to", "")
            scope = MultiDict(one for one in form.items(multi=True) if one[0] in _SCOPE)
            with suppress(InvalidDomain, NotAllowedNow):  # The form keeps its rows, if it can.
                ticks, report = _read(list_id, scope, unticked)
                if is_posted:
                    save_ticks(ticks, form, unticked)
                    saved = read_saved_form(ticks, links)
    typed = edits_in(form)
    page = render_template(
        "reports/compose.html",
        kept=kept,
        form=form,
        ticks=ticks,
        clients=roles.clients or roles.rivals,
        others=[one for one in (*roles.rivals, *roles.clients) if one.name != form["client"]],
        rivals=rivals_in(form),
        periods=named_periods(readers_date()),
        latest_day=archive_today() + DAY,
        early_end=describe_early_end(form["to"], report.brief.period) if report else "",
        typed=typed,
        unshown=unshown_fields(form, report, [box.key for box in ticks.findings] if ticks else ()),
        search=report and search_offers(report, form.get("find_in", ""), words, typed.pins),
        is_withheld=is_withheld,
        logo=logo,
        logo_advice=g.get("logo_advice"),
        logo_rule=LOGO_RULE,
        links=links,
        corrections=read_corrections(list_id, user.id) if links else {},
        problem=problem,
        most_choices=COMPARED - 1,
        max_logo=MAX_LOGO_BYTES,
        max_name=MAX_NAME,
        max_pins=MAX_PINS,
        max_wording=MAX_WORDING,
        max_title=MAX_TITLE,
        max_sender=MAX_SENDER,
        max_comment=MAX_COMMENT,
        **about_saving(form, saved),
        **(values_of(report, in_form=True) if report else {"report": None}),
    )
    return page, HTTPStatus.BAD_REQUEST if problem else HTTPStatus.OK


def _read(
    list_id: int, form: MultiDict[str, str], unticked: Collection[str]
) -> tuple[Ticks, CompetitorReport]:
    """Return the report that a form asks for. Raises: InvalidDomain, NotAllowedNow."""
    ticks = read_ticks(brief_of(list_id, form), form, unticked, suggests="print" not in form)
    brief, read = ticks.brief, services().catalogue.read
    return ticks, read(read_competitor_report, brief, is_over=is_over(brief.period))


def _for_printing(report: CompetitorReport, logo: UUID | None, back: str) -> tuple[str, int]:
    page = render_template("reports/shared.html", logo=logo, back=back, **values_of(report))
    return page, HTTPStatus.OK


def _address(list_id: int, form: MultiDict[str, str]) -> str:
    """Return the address of the saved form for the same client and period."""
    query = urlencode({field: form[field] for field in ("client", "from", "to")})
    return f"{url_for('reports.compose', list_id=list_id)}?{query}"


def _enter(list_id: int) -> None:
    """Let a form lead back to its page. Raises: NotFound if the person cannot see the list."""
    services().lists.get(list_id, require_user().id)
    g.back = url_for("reports.compose", list_id=list_id, links="open")


def _back(note: str) -> Answer:
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    leave_note(response, Note(note))
    return response

"""Client reports: the page on which one is made, and its secret link."""

import re
from http import HTTPStatus

from flask import Blueprint, g, redirect, render_template, request, url_for
from werkzeug.datastructures import MultiDict
from werkzeug.wrappers import Response as Answer

from ppcfetch.days import archive_today
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotAllowedNow, NotFound
from ppcfetch.events.history import describe_wording_limit
from ppcfetch.reports.links import ReportLinks
from ppcfetch.reports.period import Period
from ppcfetch.reports.report import (
    MAX_COMMENT,
    MAX_SENDER,
    Brief,
    Report,
    parse_comment,
    parse_sender,
    read_choices,
    read_report,
)
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import _
from web.http.notes import Note, leave_note
from web.http.visitor import keep_private, require_user, services, site

blueprint = Blueprint("reports", __name__)


@blueprint.get("/lists/<int:list_id>/report")
def compose(list_id: int) -> tuple[str, int]:
    """Show the form and the person's links, and the report once a client is chosen."""
    return _page(list_id, request.args)


@blueprint.post("/lists/<int:list_id>/report")
def preview(list_id: int) -> tuple[str, int]:
    """Show the same for a form, whose rivals and comment may not fit into an address."""
    return _page(list_id, request.form)


@blueprint.post("/lists/<int:list_id>/report/links")
def share(list_id: int) -> Answer:
    """Create a secret link."""
    _enter(list_id)
    _links().create(_brief(list_id, request.form))
    return _back(_("The link is ready: it is the first one below."))


@blueprint.post("/lists/<int:list_id>/report/links/<int:link_id>/revoke")
def revoke(list_id: int, link_id: int) -> Answer:
    """End a link for good."""
    _enter(list_id)
    if _links().revoke(list_id, require_user().id, link_id):
        return _back(_("The link is revoked. It no longer opens the report."))
    return _back(_("You have no such link. It may have been revoked already."))


@blueprint.get("/reports/<path:secret>")
def show(secret: str) -> tuple[str, int]:
    """Show a report to whoever has its link, without anything else of the site."""
    keep_private()
    brief = _links().find(secret)
    report = services().catalogue.read(read_report, brief) if brief else None
    page = render_template("reports/shared.html", **_about(report))
    return page, HTTPStatus.OK if report else HTTPStatus.NOT_FOUND


def _page(list_id: int, sent: MultiDict[str, str]) -> tuple[str, int]:
    user, read = require_user(), services().catalogue.read
    kept = services().lists.get(list_id, user.id)
    usual = Period.until(archive_today())
    links = _links().of_list(list_id, user.id)
    latest = (
        {"client": links[0].brief.client.name, "sender": links[0].brief.sender} if links else {}
    )
    form = MultiDict({**latest, "from": str(usual.first), "to": str(usual.last)})
    for name, values in sent.lists():
        form.setlist(name, values)
    report, problem = None, None
    if "client" in sent:
        try:
            report = read(read_report, _brief(list_id, form))
        except (InvalidDomain, NotAllowedNow) as refusal:
            problem = str(refusal)
    page = render_template(
        "reports/compose.html",
        kept=kept,
        form=form,
        today=usual.last,
        choices=read(read_choices, list_id, user.id),
        links=links,
        problem=problem,
        max_sender=MAX_SENDER,
        max_comment=MAX_COMMENT,
        **_about(report),
    )
    return page, HTTPStatus.BAD_REQUEST if problem else HTTPStatus.OK


def _about(report: Report | None) -> dict[str, object]:
    """Return what the template of a report needs."""
    most = max((one.ads for one in report.standings), default=0) if report else 0
    limit = describe_wording_limit(site().previews, most)
    return {"report": report, "verdicts": VERDICTS, "wording_limit": limit}


def _brief(list_id: int, form: MultiDict[str, str]) -> Brief:
    client = DomainName.parse(form.get("client", ""))
    period = Period.parse(form.get("from", ""), form.get("to", ""), archive_today())
    typed = re.findall(r"[^\s,;]+", " ".join(form.getlist("rival") + form.getlist("rivals")))
    rivals = sorted(set(map(DomainName.parse, typed)) - {client}, key=str)
    return Brief(
        user_id=require_user().id,
        list_id=list_id,
        client=client,
        period=period,
        rivals=rivals,
        sender=parse_sender(form.get("sender", "")),
        comment=parse_comment(form.get("comment", "")),
    )


def _links() -> ReportLinks:
    links = services().reports
    if links is None:
        raise NotFound("this site has no reports")
    return links


def _enter(list_id: int) -> None:
    """Let a form lead back to its page. Raises: NotFound if the person cannot see the list."""
    services().lists.get(list_id, require_user().id)
    g.back = url_for("reports.compose", list_id=list_id)


def _back(note: str) -> Answer:
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    leave_note(response, Note(note))
    return response

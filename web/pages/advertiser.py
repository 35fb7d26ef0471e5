"""Flask views for an advertiser's page: its ads, once downloaded, and the domains it advertises."""

from http import HTTPStatus

from flask import abort, g, make_response, redirect, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.formatting import _
from ppcfetch.verdicts import Verdict
from web.domain_page.render import render_page
from web.domain_page.selection import (
    PageSection,
    parse_enum,
    selection_or_problem,
    submitted_selection,
)
from web.http.flash import FlashMessage, set_flash
from web.http.return_path import with_query
from web.http.visitor import require_user, services
from web.pages import blueprint


@blueprint.get("/advertisers/<advertiser_id>")
def advertiser(advertiser_id: str) -> str:
    """Show an advertiser's page, with status 404 if the advertiser is unknown."""
    target = parse_advertiser(advertiser_id)
    if target.name != advertiser_id:
        canonical = with_query(url_for("pages.advertiser", advertiser_id=target.name))
        abort(redirect(canonical, HTTPStatus.MOVED_PERMANENTLY))
    state = services().catalogue.state(target)
    selection = selection_or_problem(target, request.args, archive_today())
    html = render_page(state, selection)
    if selection.problem:
        abort(make_response(html, HTTPStatus.BAD_REQUEST))
    if state.is_unknown_advertiser or not (state.is_looked_up or state.advertiser):
        abort(make_response(html, HTTPStatus.NOT_FOUND))
    return html.decode()


@blueprint.post("/advertisers/<advertiser_id>/verdicts")
def mark_advertiser(advertiser_id: str) -> Response:
    """Save whether the advertiser is a domain's own account, a partner or somebody else.

    A form without a valid verdict deletes the user's earlier verdict.
    """
    target = parse_advertiser(advertiser_id)
    known_id = services().catalogue.advertiser(target.name).advertiser_id
    selection = submitted_selection(target)
    g.back = selection.url("domains", all=PageSection.PAYERS)
    domain = DomainName.parse(request.form.get("domain", ""))
    verdict = parse_enum(Verdict, request.form.get("verdict"))
    services().verdicts.change(domain, known_id, verdict, require_user().id)
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(_("Saved.")))
    return response

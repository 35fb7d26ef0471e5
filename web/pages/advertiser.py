"""The page of an advertiser: all its ads once it was checked, and the domains that it pays for."""

from http import HTTPStatus

from flask import abort, g, make_response, redirect, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.verdicts import Verdict
from ppcfetch.words import _
from web.domain_page.render import render_page
from web.domain_page.selection import one_of, selection_or_problem
from web.http.notes import Note, leave_note
from web.http.return_path import with_query
from web.http.visitor import require_user, services
from web.pages import blueprint


@blueprint.get("/advertisers/<advertiser_id>")
def advertiser(advertiser_id: str) -> str:
    """Show an advertiser. One that is not known has the same page, with status 404."""
    target = parse_advertiser(advertiser_id)
    if target.name != advertiser_id:
        canonical = with_query(url_for("pages.advertiser", advertiser_id=target.name))
        abort(redirect(canonical, HTTPStatus.MOVED_PERMANENTLY))
    state = services().catalogue.state(target)
    selection = selection_or_problem(target, request.args, archive_today())
    html = render_page(state, selection)
    if selection.problem:
        abort(make_response(html, HTTPStatus.BAD_REQUEST))
    if state.is_unknown_advertiser or not (state.known or state.advertiser):
        abort(make_response(html, HTTPStatus.NOT_FOUND))
    return html.decode()


@blueprint.post("/advertisers/<advertiser_id>/verdicts")
def mark_advertiser(advertiser_id: str) -> Response:
    """Store whose account a known advertiser is for a domain, or forget what the person said."""
    known = services().catalogue.advertiser(parse_advertiser(advertiser_id).name).advertiser_id
    g.back = url_for("pages.advertiser", advertiser_id=known, all="payers", _anchor="domains")
    domain = DomainName.parse(request.form.get("domain", ""))
    verdict = one_of(Verdict, request.form.get("verdict"))
    services().verdicts.change(domain, known, verdict, require_user().id)
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    leave_note(response, Note(_("Saved.")))
    return response

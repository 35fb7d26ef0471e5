"""The advertisers of a list that are not reviewed, and one verdict for many of them."""

from http import HTTPStatus

from flask import redirect, render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response as Answer

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.inbox.reviews import read_list_review
from ppcfetch.tracking.lists.table import PAGE
from ppcfetch.verdicts import Verdict
from ppcfetch.words import _, plural
from web.domain_page.selection import one_of
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services
from web.inbox.menu import count_waiting
from web.lists import blueprint
from web.lists.table import choice_from


@blueprint.get("/lists/<int:list_id>/review")
def review(list_id: int) -> str:
    """Show a row for each, the worst first."""
    user, choice = require_user(), choice_from(list_id, request.args)
    kept = services().lists.get(list_id, user.id)
    found = services().catalogue.read(
        read_list_review, user.id, list_id, choice.text, page=choice.page
    )
    count_waiting()
    return render_template("lists/review.html", kept=kept, text=choice.text, found=found)


@blueprint.post("/lists/<int:list_id>/verdicts")
def judge(list_id: int) -> Answer:
    """Store the person's verdict on the selected advertisers, each given as domain/ID.

    The button of a single row sends verdict/domain/ID as `only`.
    """
    user, said, sent = (
        require_user(),
        request.form.get("verdict"),
        request.form.getlist("advertiser"),
    )
    if "only" in request.form:
        said, _slash, only = request.form["only"].partition("/")
        sent = [only]
    services().lists.get(list_id, user.id)
    verdict, selected = (
        one_of(Verdict, said),
        {one.replace("\0", "").partition("/") for one in sent},
    )
    if verdict is None or len(selected) > PAGE:
        raise BadRequest(_("Choose a verdict for at most {} advertisers.").format(PAGE))
    chosen = [(DomainName.parse(domain), advertiser) for domain, _slash, advertiser in selected]
    services().verdicts.set_all(chosen, verdict, user.id)
    back = url_for("lists.review", list_id=list_id, **choice_from(list_id, request.args).query)
    response = redirect(back, HTTPStatus.SEE_OTHER)
    saved = plural(len(chosen), "{} verdict was saved.", "{} verdicts were saved.")
    leave_note(response, Note(saved if chosen else _("Select at least one advertiser first.")))
    return response

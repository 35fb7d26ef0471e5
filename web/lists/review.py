"""Views for reviewing the advertisers of a domain list.

The user gives each advertiser a verdict: the domain's own account, a partner or somebody else.
"""

from flask import render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, plural
from ppcfetch.inbox.reviews import read_list_review
from ppcfetch.lists.table import LIST_PAGE_SIZE
from ppcfetch.verdicts import Verdict
from web.domain_page.selection import parse_enum
from web.http.long_lists import open_list
from web.http.visitor import require_user, services
from web.inbox.menu import count_pending_reviews
from web.lists import blueprint
from web.lists.responses import redirect_to
from web.lists.table import parse_row_choice


@blueprint.get("/lists/<int:list_id>/review")
def review(list_id: int) -> str:
    """Show the list's unreviewed and disputed advertisers, the most suspicious first."""
    user, choice = require_user(), parse_row_choice(list_id, request.args)
    domain_list = open_list(list_id, user.id)
    rows = services().catalogue.read(
        read_list_review, user.id, list_id, choice.text, page=choice.page
    )
    count_pending_reviews()  # Updates the menu's count of pending reviews.
    return render_template("lists/review.html", kept=domain_list, text=choice.text, found=rows)


@blueprint.post("/lists/<int:list_id>/verdicts")
def judge(list_id: int) -> Response:
    """Store one verdict for all selected advertisers, each submitted as `domain/ID`.

    The button of a single row instead submits `verdict/domain/ID` in the field `only`.
    """
    user = require_user()
    raw_verdict, raw_keys = request.form.get("verdict"), request.form.getlist("advertiser")
    if "only" in request.form:
        raw_verdict, _slash, only = request.form["only"].partition("/")
        raw_keys = [only]
    services().lists.get(list_id, user.id)  # Raises unless the user may see the list.
    verdict = parse_enum(Verdict, raw_verdict)
    selected = {key.replace("\0", "").partition("/") for key in raw_keys}
    if verdict is None or len(selected) > LIST_PAGE_SIZE:
        raise BadRequest(_("Choose a verdict for at most {} advertisers.").format(LIST_PAGE_SIZE))
    keys = [(DomainName.parse(domain), advertiser) for domain, _slash, advertiser in selected]
    services().verdicts.set_all(keys, verdict, user.id)
    url = url_for("lists.review", list_id=list_id, **parse_row_choice(list_id, request.args).query)
    if keys:
        message = plural(len(keys), "{} verdict was saved.", "{} verdicts were saved.")
    else:
        message = _("Select at least one advertiser first.")
    return redirect_to(url, message)

"""The case against a suspect of a brand alert: its ads, the review, and the evidence."""

from http import HTTPStatus

from flask import Blueprint, g, make_response, redirect, render_template, request, url_for
from markupsafe import Markup
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotFound
from ppcfetch.reporting.evidence.stored import Choice
from ppcfetch.tracking.brands.cases import MAX_ADS, Case, read_case, read_exhibits, read_payers_of
from ppcfetch.tracking.brands.findings import Review
from ppcfetch.tracking.brands.marking import find_brand
from ppcfetch.words import _
from web.brands import evidence
from web.deciding.rows import REVIEWS
from web.domain_page.selection import one_of
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services
from web.rendering.formatting import MAX_TEXT_LENGTH, ad_text, marked

PAGE = 48

blueprint = Blueprint("cases", __name__, url_prefix="/brands/<domain>/suspects/<suspect>")


@blueprint.get("")
def show(domain: str, suspect: str) -> Response:
    """List the ads of a case. A domain with a single payer leads to that payer's case."""
    case, read = _case(domain, suspect), services().catalogue.read
    payers = {} if case.suspect.advertiser_id else read(read_payers_of, case.suspect)
    if len(payers) == 1:
        return redirect(url_for("cases.show", domain=case.brand.name, suspect=next(iter(payers))))
    pages = max(1, -(-len(case.ads) // PAGE))
    page = min(max(1, request.args.get("page", 1, type=int)), pages)

    def mark_words(text: str | None, longest: int = MAX_TEXT_LENGTH) -> Markup:
        return marked(find_brand(ad_text(text, longest), case.words))

    html = render_template(
        "brands/case.html",
        case=case,
        payers=payers,
        twins=read(read_twins, [case.suspect.name, *payers]),
        profile=read(read_profiles, [case.suspect.name]).get(case.suspect.name),
        exhibits=read(read_exhibits, case, case.ads[(page - 1) * PAGE : page * PAGE]),
        page=page,
        pages=pages,
        reviews=REVIEWS,
        max_ads=MAX_ADS,
        ad_text=mark_words,  # the cards show their words with it
        **(evidence.gaps_of(case.suspect.name, case.ads) if case.ads else {}),
    )
    return make_response(html)


@blueprint.get("/evidence.zip")
def download(domain: str, suspect: str) -> Response:
    """Send the ads of a case, and no others."""
    case = _case(domain, suspect)
    if not case.suspect.advertiser_id or not case.ads:
        return redirect(_address(case))
    choice = Choice(case.ads, case.words, [one.unicode for one in case.look_alikes])
    return evidence.download(case.suspect.name, choice=choice)


@blueprint.post("/evidence")
def complete(domain: str, suspect: str) -> Response:
    """Have what the ads of a case lack read."""
    case = _case(domain, suspect)
    g.back = _address(case)
    evidence.request_missing(case.suspect.name, case.ads)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/review")
def review(domain: str, suspect: str) -> Response:
    """Mark a suspect together with its look-alike domains."""
    case, said = _case(domain, suspect), one_of(Review, request.form.get("review"))
    alerts, user = services().alerts, require_user().id
    if said is None or alerts is None:
        raise BadRequest
    alerts.review(user, case.brand, case.findings, said)
    if case.suspect not in case.findings:
        services().verdicts.change(case.brand, case.suspect.name, said.verdict, user)
    response = redirect(_address(case), HTTPStatus.SEE_OTHER)
    leave_note(response, Note(_("Saved.")))
    return response


def _case(domain: str, suspect: str) -> Case:
    """Return a case of the signed-in person. Raises: InvalidDomain, NotFound."""
    if services().alerts is None:
        raise NotFound("this site has no brand alerts")
    brand, target = DomainName.parse(domain), parse_target(suspect)
    return services().catalogue.read(read_case, require_user().id, brand, target)


def _address(case: Case) -> str:
    return url_for("cases.show", domain=case.brand.name, suspect=case.suspect.name)

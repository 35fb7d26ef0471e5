"""Views for a case: the page that shows the ads of one suspect of a brand alert.

An alert for the brand word "Oak" has found a stranger whose ads say "Oak sale". Such a *suspect* is
an advertiser, or a look-alike domain such as `oak-outlet.example`. On the case's page, the user
reads the suspect's ads, reviews the suspect, and downloads the ads as a ZIP file of evidence.
"""

from collections.abc import Mapping
from http import HTTPStatus
from math import ceil

from flask import Blueprint, g, make_response, redirect, render_template, request, url_for
from markupsafe import Markup
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.brand_alerts.cases import (
    MAX_ADS,
    Case,
    read_case,
    read_exhibits,
    read_look_alike_advertisers,
)
from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.marking import find_brand
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.evidence.stored import BrandAds
from ppcfetch.formatting import _
from web.brands import evidence
from web.domain_page.selection import parse_enum
from web.http.flash import FlashMessage, set_flash
from web.http.visitor import require_user, services
from web.rendering.formatting import MAX_TEXT_LENGTH, ad_text, highlight_matches
from web.review.rows import REVIEW_LABELS

CASE_PAGE_SIZE = 48

blueprint = Blueprint("cases", __name__, url_prefix="/brands/<domain>/suspects/<suspect>")


@blueprint.get("")
def show(domain: str, suspect: str) -> Response:
    """List a case's ads. A domain with a single advertiser redirects to that advertiser's case."""
    case = _require_case(domain, suspect)
    read = services().catalogue.read
    advertisers: Mapping[str, object] = {}
    if not case.suspect.advertiser_id:  # The suspect is a domain, so ask who pays for its ads.
        advertisers = read(read_look_alike_advertisers, case.suspect)
    if len(advertisers) == 1:
        [advertiser_id] = advertisers
        return redirect(url_for("cases.show", domain=case.brand.name, suspect=advertiser_id))

    page_count = max(1, ceil(len(case.ads) / CASE_PAGE_SIZE))
    requested_page = request.args.get("page", 1, type=int)
    page = min(max(1, requested_page), page_count)
    start = (page - 1) * CASE_PAGE_SIZE
    page_ads = case.ads[start : start + CASE_PAGE_SIZE]

    # Advertisers that share a name with another are shown with their IDs.
    namesakes = read(read_disambiguated_names, [case.suspect.name, *advertisers])
    profile = read(read_profiles, [case.suspect.name]).get(case.suspect.name)
    exhibits = read(read_exhibits, case, page_ads)
    gaps_context: Mapping[str, object] = {}
    if case.ads:
        gaps_context = evidence.gaps_context(case.suspect.name, case.ads)

    def highlight_brand(text: str | None, longest: int = MAX_TEXT_LENGTH) -> Markup:
        return highlight_matches(find_brand(ad_text(text, longest), case.words))

    html = render_template(
        "brands/case.html",
        case=case,
        payers=advertisers,
        twins=namesakes,
        profile=profile,
        exhibits=exhibits,
        page=page,
        pages=page_count,
        reviews=REVIEW_LABELS,
        max_ads=MAX_ADS,
        ad_text=highlight_brand,  # The ad cards render their text with this function.
        **gaps_context,
    )
    return make_response(html)


@blueprint.get("/evidence.zip")
def download(domain: str, suspect: str) -> Response:
    """Send the evidence ZIP with only the ads of this case."""
    case = _require_case(domain, suspect)
    if not case.suspect.advertiser_id or not case.ads:
        return redirect(_case_url(case))
    look_alikes = [look_alike.unicode for look_alike in case.look_alikes]
    case_ads = BrandAds(case.ads, case.words, look_alikes)
    return evidence.download(case.suspect.name, case_ads=case_ads)


@blueprint.post("/evidence")
def complete(domain: str, suspect: str) -> Response:
    """Request the text, pictures and countries that are still missing from a case's ads."""
    case = _require_case(domain, suspect)
    g.back = _case_url(case)  # If the request is refused, the error page links back to the case.
    evidence.request_missing(case.suspect.name, case.ads)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/review")
def review(domain: str, suspect: str) -> Response:
    """Store the submitted review for a suspect and its look-alike domains."""
    case = _require_case(domain, suspect)
    new_review = parse_enum(Review, request.form.get("review"))
    alerts, user_id = services().alerts, require_user().id
    if new_review is None:
        raise BadRequest
    alerts.review(user_id, case.brand, case.findings, new_review)
    # An advertiser that only pays for a look-alike has no finding, so store its verdict directly.
    if case.suspect not in case.findings:
        services().verdicts.change(case.brand, case.suspect.name, new_review.verdict, user_id)
    response = redirect(_case_url(case), HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(_("Saved.")))
    return response


def _require_case(domain: str, suspect: str) -> Case:
    """Return a case from the signed-in user's alerts. Raises: InvalidDomain, NotFound."""
    brand, target = DomainName.parse(domain), parse_target(suspect)
    return services().catalogue.read(read_case, require_user().id, brand, target)


def _case_url(case: Case) -> str:
    return url_for("cases.show", domain=case.brand.name, suspect=case.suspect.name)

"""The routes of the JSON API, which serves the same data under the same rules as the web pages.

Each `Operation` names a view, its path, its response model and, as `question`, its request model.
Both the Flask routes and the OpenAPI document are generated from this table.

Only API keys authorise requests. Cookies are ignored, so no CSRF token is needed.
"""

from http import HTTPStatus

from flask import Blueprint, Response

from web.api import advertisers, brands, domains, following, news, offers, others, suggestions
from web.api.answers import (
    Ad,
    Ads,
    Advertiser,
    Check,
    Checks,
    Domain,
    Found,
    LookedUpDomains,
)
from web.api.following import ListRows, Lists, NewList
from web.api.news import Since, WatchedNews
from web.api.openapi import build_openapi_document
from web.api.operations import Operation
from web.api.questions import AdFilter, ManyDomains, Search
from web.api.suggestions import Name, Suggestions
from web.http.visitor import API_PREFIX, site

OPERATIONS = (
    Operation(domains.get_domain, "/domains/{domain}", Domain),
    Operation(domains.list_ads, "/domains/{domain}/ads", Ads, question=AdFilter),
    Operation(domains.list_checks, "/domains/{domain}/checks", Checks),
    Operation(
        domains.request_check,
        "/domains/{domain}/checks",
        Check,
        "POST",
        statuses=(HTTPStatus.OK, HTTPStatus.ACCEPTED),
        needs_key=True,
    ),
    Operation(domains.get_check, "/domains/{domain}/checks/{check}", Check),
    Operation(
        domains.read_all, "/domains/{domain}/checks/{check}/read-all", Check, "POST", needs_key=True
    ),
    Operation(domains.look_up, "/lookup", LookedUpDomains, "POST", question=ManyDomains),
    Operation(others.search, "/search", Found, question=Search),
    Operation(
        suggestions.get_suggestions, "/suggestions", Suggestions, question=Name, needs_key=True
    ),
    Operation(
        suggestions.request_suggestions,
        "/suggestions",
        Suggestions,
        "POST",
        question=Name,
        statuses=(HTTPStatus.OK, HTTPStatus.ACCEPTED),
        needs_key=True,
    ),
    Operation(others.get_advertiser, "/advertisers/{advertiser}", Advertiser),
    Operation(
        advertisers.list_advertiser_ads, "/advertisers/{advertiser}/ads", Ads, question=AdFilter
    ),
    Operation(advertisers.list_advertiser_checks, "/advertisers/{advertiser}/checks", Checks),
    Operation(
        advertisers.request_advertiser_check,
        "/advertisers/{advertiser}/checks",
        Check,
        "POST",
        statuses=(HTTPStatus.OK, HTTPStatus.ACCEPTED),
        needs_key=True,
    ),
    Operation(advertisers.get_advertiser_check, "/advertisers/{advertiser}/checks/{check}", Check),
    Operation(
        advertisers.read_all_of_advertiser,
        "/advertisers/{advertiser}/checks/{check}/read-all",
        Check,
        "POST",
        needs_key=True,
    ),
    Operation(others.get_ad, "/ads/{advertiser}/{ad}", Ad),
    Operation(news.get_news, "/news", WatchedNews, question=Since, needs_key=True),
    Operation(
        brands.list_findings,
        "/brands/{domain}/findings",
        brands.BrandFindings,
        question=brands.FindingFilter,
        needs_key=True,
    ),
    Operation(following.list_lists, "/lists", Lists, needs_key=True),
    Operation(
        following.create_list,
        "/lists",
        ListRows,
        "POST",
        question=NewList,
        statuses=(HTTPStatus.CREATED,),
        needs_key=True,
    ),
    Operation(following.get_list, "/lists/{list_id}", ListRows, needs_key=True),
    Operation(
        offers.list_offers,
        "/lists/{list_id}/offers",
        offers.Offers,
        question=offers.OfferPeriod,
        needs_key=True,
    ),
)

blueprint = Blueprint("api", __name__, url_prefix=API_PREFIX.rstrip("/"))
for _operation in OPERATIONS:
    blueprint.add_url_rule(
        _operation.rule, _operation.name, _operation.as_view(), methods=[_operation.method]
    )


@blueprint.get("/openapi.json")
def openapi() -> Response:
    """Serve the OpenAPI document."""
    return Response(build_openapi_document(OPERATIONS, site().prefix), mimetype="application/json")

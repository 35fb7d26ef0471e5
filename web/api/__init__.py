"""The routes of the JSON API, which serves the same data under the same rules as the web pages.

Both the Flask routes and the OpenAPI document are generated from `OPERATIONS`.

Only API keys authorise requests. Cookies are ignored, so no CSRF token is needed.
"""

from http import HTTPStatus

from flask import Blueprint, Response

from web.api import (
    advertisers,
    brands,
    domains,
    following,
    list_changes,
    news,
    offers,
    others,
    running_ads,
    suggestions,
)
from web.api.openapi import build_openapi_document
from web.api.operations import Operation, parse_query
from web.api.questions import Question
from web.http.visitor import API_PREFIX, site

_OK_OR_ACCEPTED = (HTTPStatus.OK, HTTPStatus.ACCEPTED)

OPERATIONS = (
    Operation(domains.get_domain, "/domains/{domain}"),
    Operation(domains.list_ads, "/domains/{domain}/ads"),
    Operation(running_ads.list_running_ads, "/domains/{domain}/running-ads"),
    Operation(domains.list_checks, "/domains/{domain}/checks"),
    Operation(
        domains.request_check, "/domains/{domain}/checks", "POST", _OK_OR_ACCEPTED, needs_key=True
    ),
    Operation(domains.get_check, "/domains/{domain}/checks/{check}"),
    Operation(
        domains.read_all, "/domains/{domain}/checks/{check}/read-all", "POST", needs_key=True
    ),
    Operation(domains.look_up, "/lookup", "POST"),
    Operation(others.search, "/search"),
    Operation(suggestions.get_suggestions, "/suggestions", needs_key=True),
    Operation(
        suggestions.request_suggestions, "/suggestions", "POST", _OK_OR_ACCEPTED, needs_key=True
    ),
    Operation(others.get_advertiser, "/advertisers/{advertiser}"),
    Operation(advertisers.list_advertiser_ads, "/advertisers/{advertiser}/ads"),
    Operation(advertisers.list_advertiser_checks, "/advertisers/{advertiser}/checks"),
    Operation(
        advertisers.request_advertiser_check,
        "/advertisers/{advertiser}/checks",
        "POST",
        _OK_OR_ACCEPTED,
        needs_key=True,
    ),
    Operation(advertisers.get_advertiser_check, "/advertisers/{advertiser}/checks/{check}"),
    Operation(
        advertisers.read_all_of_advertiser,
        "/advertisers/{advertiser}/checks/{check}/read-all",
        "POST",
        needs_key=True,
    ),
    Operation(others.get_ad, "/ads/{advertiser}/{ad}"),
    Operation(news.get_news, "/news", needs_key=True),
    Operation(brands.list_findings, "/brands/{domain}/findings", needs_key=True),
    Operation(following.list_lists, "/lists", needs_key=True),
    Operation(following.create_list, "/lists", "POST", (HTTPStatus.CREATED,), needs_key=True),
    Operation(following.get_list, "/lists/{list_id}", needs_key=True),
    Operation(list_changes.change_list, "/lists/{list_id}", "PATCH", needs_key=True),
    Operation(
        list_changes.delete_list,
        "/lists/{list_id}",
        "DELETE",
        (HTTPStatus.NO_CONTENT,),
        needs_key=True,
    ),
    Operation(offers.list_offers, "/lists/{list_id}/offers", needs_key=True),
)

blueprint = Blueprint("api", __name__, url_prefix=API_PREFIX.rstrip("/"))
for _operation in OPERATIONS:
    blueprint.add_url_rule(
        _operation.rule, _operation.name, _operation.as_view(), methods=[_operation.method]
    )


@blueprint.get("/openapi.json")
def openapi() -> Response:
    """Serve the OpenAPI document."""
    parse_query(Question)
    return Response(build_openapi_document(OPERATIONS, site().prefix), mimetype="application/json")

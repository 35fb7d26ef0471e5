"""The pages that are not about one domain, and their addresses."""

from flask import Blueprint

from web.pages import (
    about,
    ad,
    advertiser,
    api,
    checks,
    compare,
    feeds,
    home,
    name_search,
    notices,
    robots,
    search,
)

blueprint = Blueprint("pages", __name__)

for _address, _view in (
    ("/", home.home),
    ("/search", search.search),
    ("/search/archive", name_search.name_search),
    ("/suggest", search.suggestions),
    ("/advertisers/<advertiser_id>", advertiser.advertiser),
    ("/ads/<advertiser_id>/<creative_id>", ad.ad),
    ("/domains/<domain>/fetches/<int:fetch_id>", checks.fetch),
    ("/compare", compare.compare),
    ("/domains/<domain>/new.<any(atom, json):kind>", feeds.domain_feed),
    ("/watch/<uuid:feed>.<any(atom, json):kind>", feeds.watch_feed),
    ("/about/data", about.about),
    ("/api", api.api),
    ("/status", notices.status),
    ("/privacy", notices.privacy),
    ("/removal", notices.removal),
    ("/terms", notices.terms),
    ("/sitemap.xml", robots.sitemap),
    ("/robots.txt", robots.robots),
    ("/favicon.ico", robots.favicon),
):
    blueprint.add_url_rule(_address, view_func=_view)
blueprint.add_url_rule(
    "/ads/<advertiser_id>/<creative_id>/preview", view_func=ad.request_preview, methods=["POST"]
)
blueprint.add_url_rule(
    "/ads/<advertiser_id>/<creative_id>/details", view_func=ad.request_details, methods=["POST"]
)
blueprint.add_url_rule(
    "/advertisers/<advertiser_id>/verdicts", view_func=advertiser.mark_advertiser, methods=["POST"]
)
blueprint.add_url_rule(
    "/search/archive", view_func=name_search.request_name_search, methods=["POST"]
)

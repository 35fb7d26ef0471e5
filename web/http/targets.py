"""Advertisers have the pages and forms of domains, below an address of their own.

`url_for("domains.…", domain=ID)` returns that address, so no link needs to tell the two apart.
"""

from flask import Flask, request
from werkzeug.routing import BaseConverter, ValidationError

from ppcfetch.domain_name import DomainName
from ppcfetch.targets import parse_advertiser
from web.http.visitor import API

ADVERTISERS = "/advertisers/"

_SHARED = (
    ("GET", "/progress", "domains.progress"),
    ("GET", "/ads", "domains.list_ads"),
    ("GET", "/ads.<any(csv, jsonl):file_format>", "domains.download"),
    ("GET", "/fetches/<int:fetch_id>", "pages.fetch"),
    ("GET", "/new.<any(atom, json):kind>", "pages.domain_feed"),
    ("POST", "/refresh", "domains.refresh"),
    ("POST", "/previews", "domains.read_previews"),
    ("POST", "/stop", "domains.stop"),
    ("POST", "/watch", "domains.watch"),
    ("POST", "/unwatch", "domains.unwatch"),
)


class _AdvertiserConverter(BaseConverter):
    """Leaves the addresses of domains to the next rule of the endpoint."""

    def to_url(self, value: object) -> str:
        if not DomainName(str(value)).advertiser_id:
            raise ValidationError
        return super().to_url(value)


def install(app: Flask) -> None:
    """Add the addresses. Call it before the blueprints: the first rule that fits builds a link."""
    app.url_map.converters["advertiser"] = _AdvertiserConverter
    page = f"{ADVERTISERS}<advertiser:domain>"
    app.add_url_rule(page, "domains.show", build_only=True)  # `pages.advertiser` serves it
    for method, path, endpoint in _SHARED:
        app.add_url_rule(page + path, endpoint, methods=[method])


def is_about_advertiser() -> bool:
    """Return whether the request came by an advertiser's address."""
    return request.path.removeprefix(API.rstrip("/")).startswith(ADVERTISERS)


def target_of(name: str) -> DomainName:
    """Return the domain or advertiser in the request's address. Raises: InvalidDomain."""
    return parse_advertiser(name) if is_about_advertiser() else DomainName.parse(name)

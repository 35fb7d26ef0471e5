"""Advertisers have the pages and forms of domains, below an address of their own.

`url_for("domains.…", domain=ID)` returns that address, so no link needs to tell the two apart.
For that, the advertiser's route is a view's lowest decorator: it is tried first for a link.
"""

from flask import Flask, request
from werkzeug.exceptions import BadRequest
from werkzeug.routing import BaseConverter, ValidationError

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.tracking.lists.roles import Role
from ppcfetch.words import _
from web.http.visitor import API

ADVERTISERS = "/advertisers/"


class _AdvertiserConverter(BaseConverter):
    """Leaves the addresses of domains to the next rule of the endpoint."""

    def to_url(self, value: object) -> str:
        if not DomainName(str(value)).advertiser_id:
            raise ValidationError
        return super().to_url(value)


def install(app: Flask) -> None:
    """Add the converter `advertiser`. Call it before the blueprints, whose routes name it."""
    app.url_map.converters["advertiser"] = _AdvertiserConverter


def is_about_advertiser() -> bool:
    """Return whether the request came by an advertiser's address."""
    return request.path.removeprefix(API.rstrip("/")).startswith(ADVERTISERS)


def target_of(name: str) -> DomainName:
    """Return the domain or advertiser in the request's address. Raises: InvalidDomain."""
    return parse_advertiser(name) if is_about_advertiser() else DomainName.parse(name)


def sent_role() -> Role:
    """Return whether the form calls its domains clients or rivals. Raises: BadRequest."""
    if request.form.get("role") not in list(Role):
        raise BadRequest(_("A domain is either a client or a rival."))
    return Role(request.form["role"])

"""Routing for targets: the domains and advertisers whose ads can be checked.

Advertisers share the views of domains, under `/advertisers/`. Given an advertiser's ID,
`url_for("domains.…", domain=ID)` builds that URL, so links need not distinguish the two. For this
to work, the advertiser route must be a view's lowest decorator, which `url_for` tries first.
"""

from flask import Flask, request
from werkzeug.exceptions import BadRequest
from werkzeug.routing import BaseConverter, ValidationError

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.formatting import _
from ppcfetch.lists.roles import Role
from web.http.visitor import API_PREFIX

ADVERTISERS = "/advertisers/"


class _AdvertiserConverter(BaseConverter):
    """Builds URLs only for advertiser IDs, so domains fall through to the endpoint's next rule."""

    def to_url(self, value: object) -> str:
        if not DomainName(str(value)).advertiser_id:
            raise ValidationError
        return super().to_url(value)


def install(app: Flask) -> None:
    """Add the converter `advertiser`. Call it before the blueprints, whose routes name it."""
    app.url_map.converters["advertiser"] = _AdvertiserConverter


def is_about_advertiser() -> bool:
    """Return whether the request's path is under `/advertisers/`, on the site or in the API."""
    return request.path.removeprefix(API_PREFIX.rstrip("/")).startswith(ADVERTISERS)


def parse_path_target(name: str) -> DomainName:
    """Parse `name` as an advertiser or a domain, depending on the path. Raises: InvalidDomain."""
    return parse_advertiser(name) if is_about_advertiser() else DomainName.parse(name)


def submitted_role() -> Role:
    """Return the role, client or rival, that the form gives its domains. Raises: BadRequest."""
    if request.form.get("role") not in list(Role):
        raise BadRequest(_("A domain is either a client or a rival."))
    return Role(request.form["role"])

"""What robots and browsers ask for without being told."""

from http import HTTPStatus

from flask import Response, redirect, url_for
from markupsafe import escape
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.several import latest_checks
from web.http.visitor import services, site
from web.pages import blueprint
from web.rendering.template_globals import static

ROBOTS = """\
User-agent: *
Disallow: /search
Disallow: /suggest
Disallow: /compare
Disallow: /account
Disallow: /login
Disallow: /register
Disallow: /password
Disallow: /*/progress
Disallow: /*?
"""
CLOSED = """\
User-agent: *
Disallow: /
"""
"""For a site whose pages can only be read by people who are signed in."""
SITEMAP = """\
<?xml version="1.0" encoding="UTF-8"?>
<urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9">
{}</urlset>
"""
DOMAINS = 10_000
"""The latest checks whose domains are in the sitemap."""


@blueprint.get("/robots.txt")
def robots() -> Response:
    """Ask robots to skip pages that are useless to them. Nothing depends on it."""
    text = (CLOSED if site().signed_in_only else ROBOTS).replace(": /", f": {site().prefix}/")
    if site().public and not site().signed_in_only:
        text += f"Sitemap: {url_for('pages.sitemap', _external=True)}\n"
    return Response(text, mimetype="text/plain")


@blueprint.get("/sitemap.xml")
def sitemap() -> Response:
    """List for search engines which domains with ads were checked, and when."""
    lines = (
        f"<url><loc>{escape(url_for('domains.show', domain=domain.name, _external=True))}</loc>"
        f"<lastmod>{checked_at.date()}</lastmod></url>\n"
        for domain, checked_at in services().catalogue.read(latest_checks, DOMAINS)
    )
    return Response(SITEMAP.format("".join(lines)), mimetype="application/xml")


@blueprint.get("/favicon.ico")
def favicon() -> Answer:
    """Redirect browsers that guess the icon's address."""
    return redirect(static("favicon.svg"), HTTPStatus.FOUND)

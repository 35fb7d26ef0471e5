"""Flask views for `robots.txt`, the sitemap and the favicon."""

from http import HTTPStatus

from flask import Response, redirect, url_for
from markupsafe import escape
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.catalogue.domain_index import read_by_name, read_page_breaks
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
Disallow: /*/*/progress
Disallow: /*/*/ads.csv
Disallow: /*/*/ads.jsonl
Disallow: /*?
"""
PRIVATE_ROBOTS = """\
User-agent: *
Disallow: /
"""
"""The `robots.txt` of a site that only signed-in users may read."""
SITEMAP = """\
<?xml version="1.0" encoding="UTF-8"?>
<urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9">
{}</urlset>
"""
_SITEMAP_INDEX = SITEMAP.replace("urlset", "sitemapindex")
MAX_SITEMAP_DOMAINS = 50_000
"""The maximum number of domains per sitemap file, which is the protocol's limit.

A file is named after the domain that precedes it, so new domains rename all files but the first.
The earlier names keep working."""


@blueprint.get("/robots.txt")
def robots() -> Response:
    """Ask crawlers to skip pages that are useless to them. Nothing relies on their obeying."""
    rules = PRIVATE_ROBOTS if site().signed_in_only else ROBOTS
    text = rules.replace(": /", f": {site().prefix}/")
    if site().public and not site().signed_in_only:
        text += f"Sitemap: {url_for('pages.sitemap', _external=True)}\n"
    return Response(text, mimetype="text/plain")


@blueprint.get("/sitemap.xml")
def sitemap() -> Response:
    """Return the sitemap of all domains with ads, or an index if it needs several files."""
    breaks = services().catalogue.read(read_page_breaks, MAX_SITEMAP_DOMAINS)
    if not breaks:
        return _sitemap_file()
    files = (url_for("pages.sitemap_file", after=key, _external=True) for key in (None, *breaks))
    lines = (f"<sitemap><loc>{escape(file)}</loc></sitemap>\n" for file in files)
    return Response(_SITEMAP_INDEX.format("".join(lines)), mimetype="application/xml")


# These files are at the root, because a sitemap may only list URLs below its own folder.
@blueprint.get("/sitemap-first.xml", endpoint="sitemap_file")
@blueprint.get("/sitemap-after-<after>.xml", endpoint="sitemap_file")
def _sitemap_file(after: str = "") -> Response:
    """List the domains whose names sort after `after`, with the date of each one's last check."""
    domains = services().catalogue.read(read_by_name, MAX_SITEMAP_DOMAINS, after.replace("\0", ""))
    index = url_for("pages.domain_index", _external=True)
    lines = []
    for domain, checked_at in domains.items():
        modified = ""
        if checked_at:
            modified = f"<lastmod>{checked_at.date()}</lastmod>"
        lines.append(f"<url><loc>{escape(f'{index}/{domain}')}</loc>{modified}</url>\n")
    return Response(SITEMAP.format("".join(lines)), mimetype="application/xml")


@blueprint.get("/favicon.ico")
def favicon() -> BaseResponse:
    """Redirect browsers that guess the icon's URL."""
    return redirect(static("favicon.svg"), HTTPStatus.FOUND)

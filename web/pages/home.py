"""The start page: useful before anything is typed."""

from flask import current_app, render_template

from ppcfetch.catalogue.several import read_checks
from ppcfetch.domain_name import DomainName
from web.http.visitor import current_user, may_browse, services, site
from web.pages import blueprint

CARDS = 4


@blueprint.get("/")
def home() -> str:
    """Show the search field with the person's inbox, or with what has changed lately."""
    if current_user():
        return str(current_app.view_functions["watch_list.show"]())  # within its rate limit
    examples = [DomainName(example) for example in site().examples]
    if not may_browse():
        return render_template("pages/home.html", examples=examples, checks=None)
    catalogue = services().catalogue
    checks = catalogue.read(read_checks)
    return render_template(
        "pages/home.html",
        examples=examples,
        counts=catalogue.counts(),
        checks=checks,
        cards=[one.newest[0] for one in checks.changed if one.newest][:CARDS],
    )

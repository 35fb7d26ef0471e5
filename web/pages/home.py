"""The start page: useful before anything is typed."""

from functools import partial

from babel.dates import format_date
from flask import current_app, render_template

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.catalogue.several import read_checks
from ppcfetch.catalogue.wordings import changes
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.news.reading.latest_moves import read_latest_moves
from ppcfetch.tracking.news.words.descriptions import describe
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from ppcfetch.words import LOCALE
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
        demo=catalogue.read(read_latest_moves, DEMO_RIVALS) if site().invented else None,
        demo_email=DEMO_EMAIL if site().invented and _has_demo_list() else None,
        describe=describe,
        changes=changes,
        short_day=partial(format_date, format="d MMM", locale=LOCALE),
    )


def _has_demo_list() -> bool:
    account = services().users.by_email(EmailAddress(DEMO_EMAIL))
    if account is None or account.is_disabled:
        return False
    return services().lists.named(account.user.id, DEMO_LIST) is not None

"""The Flask view for the start page. `site().invented` means a demo with emulated ads."""

from functools import partial

from flask import current_app, render_template

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.domain_index import (
    awaits_count,
    read_busiest_listed,
    read_recently_checked,
    without_unlisted,
)
from ppcfetch.days import archive_day
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from web.http.visitor import current_user, may_browse, services, site
from web.inbox.rivals import read_busiest_rows
from web.pages import blueprint

_MAX_BUSIEST = 6
_MAX_RECENT = 6


@blueprint.get("/")
def home() -> str:
    """Show the search field with a signed-in user's inbox, or else with domains to browse."""
    if current_user():
        return str(current_app.view_functions["watch_list.show"]())  # with that view's rate limit
    catalogue, examples = services().catalogue, site().examples
    render = partial(
        render_template,
        "pages/home.html",
        examples=examples and catalogue.read(without_unlisted, examples),
    )
    if not may_browse():
        return render(demo_email=None)
    now = catalogue.read(read_now)
    today = archive_day(now)
    busiest = catalogue.read(read_busiest_listed, _MAX_BUSIEST, today)
    return render(
        busiest=read_busiest_rows(busiest, None, today),
        recent=catalogue.read(read_recently_checked, _MAX_RECENT),
        now=now,
        counts=catalogue.counts(),
        demo_email=DEMO_EMAIL if site().invented and _has_demo_list() else None,
        is_filling=site().invented and _is_demo_loading(),
    )


def _is_demo_loading() -> bool:
    """Return whether the demo's domains still lack ad counts, or texts and pictures of ads.

    Text inside pictures is not awaited, because OCR may be slow or disabled.
    """
    read, domains = services().catalogue.read, {*DEMO_RIVALS, *site().examples}
    return read(awaits_count, domains) or read(read_backlog, domains).previews > 0


def _has_demo_list() -> bool:
    account = services().users.by_email(EmailAddress(DEMO_EMAIL))
    if account is None or account.is_disabled:
        return False
    return services().lists.named(account.user.id, DEMO_LIST) is not None

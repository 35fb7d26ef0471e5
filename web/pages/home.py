"""The start page: a signed-in user's inbox, or a search field and the busiest domains."""

from collections.abc import Sequence
from datetime import date

from flask import current_app, get_template_attribute, render_template, request

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.domain_index import awaits_count, read_busiest_listed, read_recently_checked
from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.busiest import read_busiest_with_version
from ppcfetch.reports.facts import read_facts, with_newest_ads
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.watches.domain_status import read_now
from ppcfetch.wiring.demo_shops import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from web.domain_page.cache import page_cache
from web.http.visitor import current_user, may_browse, services, site
from web.pages import blueprint
from web.rendering.facts import show_side_by_side

_MAX_BUSIEST = 6
_MAX_RECENT = 6


@blueprint.get("/")
def home() -> str:
    """Show the search field with a signed-in user's inbox, or else with domains to browse."""
    if current_user():
        inbox_view = current_app.view_functions["watch_list.show"]  # includes its rate limit
        return str(inbox_view())
    if not may_browse():
        return render_template("pages/home.html", demo_email=None)
    catalogue = services().catalogue
    now = catalogue.read(read_now)
    is_demo = site().invented
    # Ask this first. If the last check ended after the cards were read, they would stay incomplete.
    is_filling = is_demo and _is_demo_loading()
    return render_template(
        "pages/home.html",
        cards=_read_cards(archive_day(now)),
        recent=catalogue.read(read_recently_checked, _MAX_RECENT),
        now=now,
        counts=catalogue.counts(),
        demo_email=DEMO_EMAIL if is_demo and _has_demo_list() else None,
        is_filling=is_filling,
    )


def _read_cards(today: date) -> str:
    """Return the HTML of the busiest domains' cards, cached until their data or the day changes."""
    read = services().catalogue.read
    listed = read(read_busiest_listed, _MAX_BUSIEST, today)
    busiest, version = read(read_busiest_with_version, listed, None, today, most=_MAX_BUSIEST)
    if not busiest:
        return ""
    cache = page_cache().inbox_rows
    key = ("start page", request.script_root, *busiest)
    html = cache.get(key, version)
    if html is None:
        html = _render_cards([DomainName(name) for name in busiest], today)
        cache.put(key, version, html, len(html))
    return html


def _render_cards(domains: Sequence[DomainName], today: date) -> str:
    read = services().catalogue.read
    counts = read(read_facts, domains, ReportPeriod.until(today), viewer=None)
    # A new advertiser may be an impostor, and a card has no room for a warning. So treat every
    # domain as a client's, where such an advertiser's ads are left out until it has been reviewed.
    cards = read(with_newest_ads, counts, domains, viewer=None, clients=domains)
    advertiser_ids = {stored.ad.advertiser_id for card in cards.values() for stored in card.ads}
    names = read(read_advertiser_names, advertiser_ids)
    render_macro = get_template_attribute("pages/domain_cards.html", "domain_cards")
    html: str = render_macro(show_side_by_side(cards, today, today), names)
    return html


def _is_demo_loading() -> bool:
    """Return whether the demo's domains still lack ad counts, or texts and pictures of ads.

    Text inside pictures is not awaited, because OCR may be slow or disabled.
    """
    read = services().catalogue.read
    domains = {*DEMO_RIVALS, *site().examples}
    return read(awaits_count, domains) or read(read_backlog, domains).ads_to_download > 0


def _has_demo_list() -> bool:
    account = services().users.by_email(EmailAddress(DEMO_EMAIL))
    if account is None or account.is_disabled:
        return False
    return services().lists.named(account.user.id, DEMO_LIST) is not None

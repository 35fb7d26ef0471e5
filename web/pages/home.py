"""The Flask view for the start page. `site().invented` means a demo with emulated ads."""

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
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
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
        return str(current_app.view_functions["watch_list.show"]())  # with that view's rate limit
    if not may_browse():
        return render_template("pages/home.html", demo_email=None)
    catalogue = services().catalogue
    now = catalogue.read(read_now)
    return render_template(
        "pages/home.html",
        cards=_read_cards(archive_day(now)),
        recent=catalogue.read(read_recently_checked, _MAX_RECENT),
        now=now,
        counts=catalogue.counts(),
        demo_email=DEMO_EMAIL if site().invented and _has_demo_list() else None,
        is_filling=site().invented and _is_demo_loading(),
    )


def _read_cards(today: date) -> str:
    """Return the HTML of the busiest domains' cards, cached until their data or the day changes."""
    read = services().catalogue.read
    listed = read(read_busiest_listed, _MAX_BUSIEST, today)
    busiest, version = read(read_busiest_with_version, listed, None, today, most=_MAX_BUSIEST)
    if not busiest:
        return ""
    cache, key = page_cache().inbox_rows, ("start page", request.script_root, *busiest)
    html = cache.get(key, version)
    if html is None:
        html = _render_cards([DomainName(name) for name in busiest], today)
        cache.put(key, version, html, len(html))
    return html


def _render_cards(domains: Sequence[DomainName], today: date) -> str:
    read = services().catalogue.read
    counts = read(read_facts, domains, ReportPeriod.until(today), None)
    # A card has no room for a warning, so the strict rule for clients applies to every domain:
    # the ads of a newcomer, who may be an impostor, are left out until it has a verdict.
    facts = read(with_newest_ads, counts, domains, None, clients=domains)
    advertiser_ids = {stored.ad.advertiser_id for card in facts.values() for stored in card.ads}
    names = read(read_advertiser_names, advertiser_ids)
    domain_cards = get_template_attribute("pages/domain_cards.html", "domain_cards")
    html: str = domain_cards(show_side_by_side(facts, today, today), names)
    return html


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

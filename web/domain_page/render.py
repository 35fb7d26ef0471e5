"""Render the page of a domain or an advertiser, and the updates of a page that is open.

Somebody opens /domains/shop.example while a check is running, and gets `render_page`. Their browser
then polls. It gets `render_bar` if only the status bar has changed, and `render_update` if there
are new ads. An update leaves the rows on screen in their order, so that nothing jumps away.

The sections of the page are built by the modules beside this one. A `state` is a `DomainPage` with
only the status and progress loaded. A preview is an ad's text or picture.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial

from flask import g, render_template, request, url_for

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.domain_index import read_busiest_listed, read_index_rows
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import disambiguated_names
from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.related_domains import read_related_domains
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.verdicts.words import VERDICT_LABELS
from ppcfetch.watches.watches import has_watch, read_watched_list
from web.domain_page.bar import FreshnessBar
from web.domain_page.cache import data_version, page_cache
from web.domain_page.gallery import build_gallery, build_tabs, cached_tabs
from web.domain_page.latest import read_latest_news
from web.domain_page.news_section import build_news_section
from web.domain_page.paid_domains import PaidDomains, build_paid_domains
from web.domain_page.payers import (
    PayerPage,
    PayerRow,
    page_of_payers,
    payer_rows,
    with_every_warning,
)
from web.domain_page.polling import page_content_hash, page_poll_interval, progress_hash
from web.domain_page.positions import keep_positions
from web.domain_page.reading import for_visitor
from web.domain_page.selection import Order, PageSection, PageSelection
from web.domain_page.shares import shares_of
from web.domain_page.summary import summarize, summary_html
from web.domain_page.unread import lacks_preview, reading_form
from web.domain_page.user_bar import build_bar, is_unknown_to_demo, withdrawal_notice
from web.domain_page.wordings import MAX_TAB_ITEMS
from web.http import flash
from web.http.visitor import cookie, current_user, may_browse, services, site
from web.rendering.costs import cost_of_watch
from web.rendering.next_check import next_check_of_page
from web.rendering.template_globals import is_quiet

_MAX_SUGGESTIONS = 3
"""How many other domains a page without ads suggests."""


@dataclass(frozen=True, slots=True)
class Polling:
    """How the browser asks for updates of the page."""

    url: str | None
    """None if no change is expected, so that the browser does not poll."""
    interval: float
    """The seconds between polls."""
    full_update_url: str | None
    """A URL that always returns the whole page; None if nobody has looked the domain up."""


@dataclass(frozen=True, slots=True)
class Watching:
    """Whether the user watches the domain, and otherwise what that would cost."""

    is_direct: bool = False
    """Whether the user watches the domain by itself."""
    via_list: tuple[int, str] | None = None
    """The ID and name of a watched list that contains the domain, unless `is_direct`."""
    next_check: str = ""
    cost: str = ""


@dataclass(frozen=True, slots=True)
class AdvertiserTable:
    """The table of all advertisers. It is empty until the reader opens it."""

    page: PayerPage
    rows: Sequence[PayerRow] = ()
    is_sorted: bool = True


def render_page(state: DomainPage, selection: PageSelection) -> bytes:
    """Render the whole page from a freshly read state. Anonymous visitors share cached HTML."""
    is_personal = current_user() or cookie(flash.COOKIE) or "HX-Request" in request.headers
    # An advertiser's page also changes with the checks of its domains.
    if is_personal or not state.ads or state.domain.advertiser_id:
        return _render(page_cache().page(selection.query, state), selection).encode()

    cache = page_cache().html
    key = (request.root_url, request.query_string, selection, request.cookies.get("theme"))
    html = cache.get(key, _html_version(state))
    if html is None:
        page = page_cache().page(selection.query, state)
        html = _render(page, selection).encode()
        if not g.get("is_private"):  # Set if `visitor.keep_private` was called.
            cache.put(key, _html_version(page), html, weight=len(html))
    return html


def render_update(selection: PageSelection) -> str:
    """Render an update for an open page, keeping the rows on screen in their order."""
    return _render(page_cache().page(selection.query), selection, is_update=True)


def render_bar(state: DomainPage, selection: PageSelection, *, awaits_previews: bool) -> str:
    """Render only the status bar."""
    bar = build_bar(state, are_cards_filled=False)
    return render_template(
        "domain_page/progress.html",
        domain=state.domain.name,
        selection=selection,
        has_ads=state.ads > 0,
        bar=_restrict_auto_submit(bar, selection),
        polling=_polling(state, bar, selection, awaits_previews=awaits_previews),
    )


def _html_version(page: DomainPage) -> object:
    """Return the cache version. It includes the bar, whose "checked … ago" changes with time."""
    return (
        data_version(page),
        build_bar(page),
        progress_hash(page),
        page_poll_interval(page),
        page.is_unlisted,
    )


def _with_default_view(
    page: DomainPage, selection: PageSelection
) -> tuple[DomainPage, PageSelection]:
    """A URL without filters shows the running ads. If none is running, load all ads instead."""
    if not selection.is_bare or page.as_of is None:
        return page, selection
    running_ads = page.as_of.running
    if not running_ads or running_ads.total:
        return page, selection
    all_ads = replace(selection.query, shown=Shown.ALL)
    return page_cache().page(all_ads, page), replace(selection, query=all_ads, order=Order.LAST)


def _render(page: DomainPage, selection: PageSelection, *, is_update: bool = False) -> str:
    """Adapt the shared page data to the visitor, build every section and render the page."""
    page, selection = _with_default_view(page, selection)
    user = current_user()
    user_id = user.id if user else None
    with services().catalogue.snapshot() as read:
        page = for_visitor(read, page, user)
        page = with_every_warning(read, page, user_id)
        latest_news = read_latest_news(read, page, selection.query.on, user_id)
        related_domains = _related_domains(read, page)
        watching = _watching(read, page, user)
    if user and not (watching.is_direct or watching.via_list):
        watching = Watching(cost=cost_of_watch([page.domain]))

    if is_update:
        advertisers = _advertiser_table(page, selection, user_id, _ids_on_screen("payers"))
        paid_domains, are_domains_sorted = _domain_table(page, _ids_on_screen("named"))
        wordings, cards = build_tabs(
            page, selection, _ids_on_screen("wordings"), _ids_on_screen("ads")
        )
    else:
        advertisers = _advertiser_table(page, selection, user_id)
        paid_domains, are_domains_sorted = _domain_table(page)
        wordings, cards = cached_tabs(page, selection)
    is_sorted = (
        advertisers.is_sorted and are_domains_sorted and wordings.is_sorted and cards.is_sorted
    )
    news = build_news_section(page, selection.query.on, latest_news)

    card_ads = [card.representative for card in cards.cards]
    preview_form = reading_form(page, card_ads, page.matches.ads)
    are_cards_filled = bool(card_ads) and not any(lacks_preview(ad) for ad in card_ads)
    bar = build_bar(page, are_cards_filled=are_cards_filled)

    # A page without ads either waits for its first check, or has nothing to show.
    has_content = page.ads or (paid_domains and paid_domains.page.domains)
    awaits_first_check = page.last_complete is None and bar.is_checking

    template = "domain_page/domain.html"
    if page.domain.advertiser_id:
        template = "domain_page/advertiser.html"
    return render_template(
        template,
        # The page as a whole.
        page=page,
        selection=selection,
        domain=page.domain.name,
        searched=page.domain.unicode,
        title=page.title,
        description=_description(page, selection),
        has_ads=page.ads > 0,
        is_empty=not has_content and not awaits_first_check,
        is_unknown_to_demo=is_unknown_to_demo(page),
        is_sorted=is_sorted,
        is_update=is_update,
        # Its sections, from the top.
        summary=summary_html(
            page,
            _("this domain"),
            past_day=selection.query.on,
            stale_window=site().stale_window,
            only_country=site().only_country,
        ),
        watching=watching,
        bar=_restrict_auto_submit(bar, selection),
        polling=_polling(page, bar, selection, awaits_previews=preview_form is not None),
        withdrawal_notice=withdrawal_notice(bar),
        news=news,
        shares=shares_of(page, is_signed_in=user is not None),
        related_domains=related_domains,
        advertiser_table=advertisers,
        paid=paid_domains,
        gallery=build_gallery(page, selection, is_signed_in=user is not None),
        wordings=wordings,
        cards=cards,
        reading_form=preview_form,
        busiest_domains=partial(_busiest_domains, page),  # Only an empty page runs this query.
        # What the macros for ads and verdicts read.
        verdicts=VERDICT_LABELS,
        twins=disambiguated_names(page.payers),
        is_quiet=partial(_is_quiet, page),
        may_still_run=page.extent.may_lack_running_ads,
    )


def _restrict_auto_submit(bar: FreshnessBar, selection: PageSelection) -> FreshnessBar:
    """Let the bar start a check by itself only when a page is opened, and never in an update."""
    is_poll = request.endpoint == "domains.progress"
    # After an invalid filter, the form's redirect would remove the message that explains it.
    if is_poll or selection.problem:
        return replace(bar, auto_submits=False)
    return bar


def _polling(
    page: DomainPage, bar: FreshnessBar, selection: PageSelection, *, awaits_previews: bool
) -> Polling:
    """Build the URLs for updates. `views.progress` explains their arguments."""
    interval = page_poll_interval(page, awaits_previews=awaits_previews)
    domain, view = page.domain.name, selection.query_string or None
    poll_url = None
    if bar.is_live or awaits_previews or page.previews.is_looking_up:
        poll_url = url_for(
            "domains.progress",
            domain=domain,
            view=view,
            withdrawn=request.args.get("withdrawn", type=int),
            asked=1 if awaits_previews else None,
            every=interval,
            content=page_content_hash(page),
            version=progress_hash(page),
        )
    full_update_url = None
    if page.is_looked_up:
        # An empty `content` matches no hash, so the page always counts as outdated.
        full_update_url = url_for("domains.progress", domain=domain, view=view, content="")
    return Polling(poll_url, interval, full_update_url)


def _ids_on_screen(section: str) -> Sequence[str]:
    """Return the IDs of a section's visible rows, which the browser sends with each poll."""
    return request.args.get(f"keep_{section}", "").split(" ")[:MAX_TAB_ITEMS]


def _advertiser_table(
    page: DomainPage,
    selection: PageSelection,
    user_id: int | None,
    ids_on_screen: Sequence[str] = (),
) -> AdvertiserTable:
    if selection.expanded is not PageSection.PAYERS:
        return AdvertiserTable(PayerPage())
    table_page = page_of_payers(page, selection.payer_page, user_id)
    advertisers = tuple(
        keep_positions(table_page.payers, ids_on_screen, lambda payer: [payer.advertiser_id])
    )
    rows = payer_rows(replace(page, payers=advertisers), user_id)
    return AdvertiserTable(table_page, rows, is_sorted=advertisers == table_page.payers)


def _domain_table(
    page: DomainPage, ids_on_screen: Sequence[str] = ()
) -> tuple[PaidDomains | None, bool]:
    """Return the domains that an advertiser's page lists, and whether they are in sort order."""
    if page.advertiser is None:
        return None, True
    table = build_paid_domains(page.advertiser.advertiser_id, page.named_domains.rows)
    sorted_rows = tuple(table.rows)
    rows = tuple(keep_positions(sorted_rows, ids_on_screen, lambda row: [row.domain.name]))
    return replace(table, rows=rows), rows == sorted_rows


def _watching(read: Read, page: DomainPage, user: User | None) -> Watching:
    if user is None:
        return Watching()
    if read(has_watch, user.id, page.domain):
        return Watching(is_direct=True, next_check=next_check_of_page(read, page))
    if via_list := read(read_watched_list, user.id, page.domain):
        return Watching(via_list=via_list, next_check=next_check_of_page(read, page))
    return Watching()


def _description(page: DomainPage, selection: PageSelection) -> str:
    if is_unknown_to_demo(page):
        return _("This demo cannot tell who runs Google ads to {}.").format(page.title)
    return summarize(
        page,
        past_day=selection.query.on,
        stale_window=site().stale_window,
        only_country=site().only_country,
    )


def _related_domains(read: Read, page: DomainPage) -> Sequence[DomainName]:
    """Return the advertisers' other domains, unless `for_visitor` hid them from this visitor."""
    advertisers = [payer for payer in page.payers if payer.elsewhere]
    if not advertisers or page.domain.advertiser_id:
        return ()
    return read(read_related_domains, advertisers)


def _busiest_domains(page: DomainPage) -> Sequence[object]:
    """Return the index's rows for the domains that a page without ads suggests instead."""
    if not may_browse():
        return ()
    read, today = services().catalogue.read, archive_day(page.now)
    return read(read_index_rows, read(read_busiest_listed, _MAX_SUGGESTIONS, today))


def _is_quiet(page: DomainPage, last_shown: datetime | None) -> bool:
    """Return whether an ad had ended at its domain's last check, or was not shown lately."""
    has_ended = last_shown and page.as_of and page.as_of.has_ended(last_shown)
    return bool(has_ended) or is_quiet(last_shown)

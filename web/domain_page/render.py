"""Render the page of a domain or advertiser, both for the first view and for htmx updates.

This module assembles the sections that its sibling modules build. The "bar" is the status line
about the latest check. A `state` is a `DomainPage` with only status and progress loaded. A preview
is an ad's text or picture; a page that has requested missing previews polls more often.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from functools import partial
from typing import Any

from flask import g, get_template_attribute, render_template, request, url_for

from ppcfetch.accounts.users import User
from ppcfetch.ad_volume.thresholds import HORIZON
from ppcfetch.archive.only_country import no_ads_note
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.completion import read_completing_price
from ppcfetch.catalogue.domain_index import read_busiest_listed, read_index_rows
from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import disambiguated_names
from ppcfetch.catalogue.related_domains import read_related_domains
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.billing.agreement import RemainingCost, read_remaining_cost
from ppcfetch.checks.billing.price import read_price
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.postgres.promotion import promotion_refusal
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.reports.facts import Facts, read_chart_events
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.domain_page.bar import EMPTY_HTML, BarAction, BarState, FreshnessBar, join_details
from web.domain_page.cache import data_version, page_cache
from web.domain_page.facets import (
    build_facets,
    count_matching_ads,
    filter_caveats,
    gallery_heading,
    has_unknown_placement,
    needs_look_up,
    period_filter,
    selected_options,
)
from web.domain_page.freshness import (
    bar_for,
    offers_to_continue,
    with_price,
    without_preview_progress,
)
from web.domain_page.latest import latest_news_cards
from web.domain_page.limits import describe_refusal, within_limits
from web.domain_page.outcome import link_to_outcome
from web.domain_page.paid_domains import PaidDomains, paid_domains
from web.domain_page.payers import PayerPage, page_of_payers, payer_rows, with_every_warning
from web.domain_page.placements import country_options, estimate_look_up
from web.domain_page.polling import page_content_hash, page_poll_interval, progress_hash
from web.domain_page.positions import keep_positions
from web.domain_page.reading import read_domain
from web.domain_page.selection import ORDERS, Order, PageSection, PageSelection
from web.domain_page.shares import shares_of
from web.domain_page.summary import summarize, summary_html
from web.domain_page.unread import lacks_preview, reading_form
from web.domain_page.wordings import MAX_TAB_ITEMS, Cards, Wordings, cards_of, wordings_of
from web.http import flash
from web.http.visitor import cookie, current_user, may_browse, services, site
from web.rendering.costs import (
    allowance_left,
    cost_of_watch,
    describe_coming_wait,
    describe_look_up_coming_wait,
)
from web.rendering.facts import show_facts
from web.rendering.template_globals import is_quiet

_MAX_SUGGESTIONS = 3
"""How many other domains a page without ads suggests."""
WITHDRAWN = _(
    "Your request was withdrawn. There were other requests for this check, so it continued."
)
_WITHDRAWN_AND_STOPPED = _(
    "Your request was withdrawn. A list, a watch or somebody else still wants this check, so it"
    " goes on when somebody chooses “Read all”, or later if the rest fits a watcher’s share."
)


def render_page(state: DomainPage, selection: PageSelection) -> bytes:
    """Render the whole page from a freshly read state. Anonymous visitors share cached HTML."""
    is_personal = current_user() or cookie(flash.COOKIE) or "HX-Request" in request.headers
    # An advertiser's page also changes with the checks of its domains.
    if is_personal or not state.ads or state.domain.advertiser_id:
        return _render(read_domain(selection.query, state), selection).encode()
    cache = page_cache().html
    key = (request.root_url, request.query_string, selection, request.cookies.get("theme"))
    html = cache.get(key, _html_version(state))
    if html is None:
        page = read_domain(selection.query, state)
        html = _render(page, selection).encode()
        if not g.get("is_private"):
            cache.put(key, _html_version(page), html, len(html))
    return html


def render_update(selection: PageSelection) -> str:
    """Render an update for an open page, keeping the rows on screen in their order."""
    return _render(read_domain(selection.query), selection, is_update=True)


def render_bar(state: DomainPage, selection: PageSelection, *, awaits_previews: bool) -> str:
    """Render only the status bar."""
    bar = _build_bar(state, are_cards_filled=False)
    context = _polling_context(state, bar, selection, awaits_previews=awaits_previews)
    return render_template("domain_page/progress.html", **context)


def _html_version(page: DomainPage) -> object:
    """Return the cache version. It includes the bar, whose "checked … ago" changes with time."""
    return (
        data_version(page),
        _build_bar(page),
        progress_hash(page),
        page_poll_interval(page),
        page.is_unlisted,
    )


def _build_bar(page: DomainPage, *, are_cards_filled: bool = True) -> FreshnessBar:
    """Build the status bar with the current user's costs and limits.

    `are_cards_filled` means that no visible ad still lacks its text or picture.
    """
    user, latest = current_user(), page.latest
    active = latest if latest and latest.state is CheckState.ACTIVE else None
    unfinished = active
    if latest and (latest.needs_consent or offers_to_continue(page, site().stale_window)):
        unfinished = latest
    requested = bool(user and active and services().requesters.include(active.id, user.id))
    remaining_cost = _read_remaining_cost(unfinished, user)
    refusal = _read_promotion_refusal(unfinished, user) if unfinished and user else None
    bar = bar_for(
        without_preview_progress(page) if user is None and are_cards_filled else page,
        site().stale_window,
        user,
        requested=requested,
        remaining_cost=remaining_cost,
        refusal=describe_refusal(refusal),
        outcome=link_to_outcome(page),
    )
    bar = within_limits(_explain_empty_page(bar, page, user), page)
    starts_billed_check = bar.action is BarAction.CHECK and site().source.is_billed
    if not starts_billed_check or active:
        return bar
    if remaining_cost:
        price = remaining_cost.price
    elif bar.completes:
        price = services().catalogue.read(read_completing_price, page.domain, site().depth)
    else:
        price = services().catalogue.read(read_price, page.domain.name, site().depth)
    if not unfinished:
        bar = with_price(bar, price, allowance_left(price.default_ceiling))
    if unfinished or price.needs_agreement:  # A long look-up ends as background work.
        return bar.with_details(describe_coming_wait(price.estimate, Urgency.BACKGROUND))
    wait = describe_look_up_coming_wait(price.estimate, is_for_missing_ads=bar.completes)
    return bar.with_details(wait)


def _read_remaining_cost(unfinished: Check | None, user: User | None) -> RemainingCost | None:
    """Return what finishing a check will cost; None without such a check or a provider's quota."""
    read = services().catalogue.read
    quota = read(read_quota) if site().source.is_billed else None
    if not (quota and unfinished):
        return None
    user_id, per_day = user.id if user else None, site().pages_per_day
    return read(read_remaining_cost, quota, unfinished, user_id=user_id, per_day=per_day)


def _read_promotion_refusal(check: Check, user: User) -> NotAllowedNow | None:
    """Return the error for a limit that keeps the user from promoting or taking over a check."""
    return services().catalogue.read(promotion_refusal, check.id, user.id, site().check_limits)


def _explain_empty_page(bar: FreshnessBar, page: DomainPage, user: User | None) -> FreshnessBar:
    """Adapt the bar of a page without ads to a one-country site, the demo, or a visitor."""
    if bar.state is BarState.NONE and site().only_country:
        return replace(bar, headline=no_ads_note(site().only_country))
    if bar.state in {BarState.NONE, BarState.UNKNOWN} and _is_unknown_to_demo(page):
        return replace(
            bar,
            headline=_("The demo has only invented domains."),
            detail=EMPTY_HTML,
            action=bar.action if user else BarAction.NOTHING,  # Signing in would not help.
        )
    if bar.state is BarState.UNKNOWN and not (user or page.domain.advertiser_id):
        offer = _("Sign in, and we will find out whose Google ads lead to it.")
        return replace(bar, detail=join_details(offer))
    return bar


def _is_unknown_to_demo(page: DomainPage) -> bool:
    """Return whether a domain lacks ads only because the archive is an emulator.

    Before a check, that is certain only for names outside `.example`, where the demo's domains are.
    """
    domain = page.domain
    has_ads = page.ads or page.extent.is_partial
    if not site().invented or has_ads or domain.advertiser_id or domain.name in site().examples:
        return False
    return page.complete is not None or not domain.name.endswith(".example")


def _polling_context(
    page: DomainPage, bar: FreshnessBar, selection: PageSelection, *, awaits_previews: bool
) -> dict[str, object]:
    """Return the template variables for the bar and for polling (URL and interval)."""
    interval = page_poll_interval(page, awaits_previews=awaits_previews)
    progress_url = partial(
        url_for, "domains.progress", domain=page.domain.name, view=selection.query_string or None
    )
    poll_url = progress_url(
        withdrawn=request.args.get("withdrawn", type=int),
        asked=1 if awaits_previews else None,
        every=interval,
        content=page_content_hash(page),
        version=progress_hash(page),
    )
    # Only opening a page starts a check by itself; an update of an open page never does. After an
    # invalid filter, the redirect would remove the message that explains it.
    may_submit = request.endpoint != "domains.progress" and not selection.problem
    expects_changes = bar.is_live or awaits_previews or page.previews.is_looking_up
    return {
        "bar": bar if may_submit else replace(bar, submits=False),
        "selection": selection,
        "has_ads": page.ads > 0,
        # An empty `content` matches no hash, so this URL always returns the whole page.
        "full_update_url": progress_url(content="") if page.known else None,
        "domain": page.domain.name,
        "poll_url": poll_url if expects_changes else None,
        "poll_interval": interval,
    }


def _render(page: DomainPage, selection: PageSelection, *, is_update: bool = False) -> str:
    """Build every section and render the page. In an update, visible rows keep their positions."""
    # The default view shows running ads. If there are none, show all ads, last shown first.
    if selection.is_bare and page.as_of and page.as_of.running and not page.as_of.running.total:
        all_ads = replace(selection.query, shown=Shown.ALL)
        selection = replace(selection, query=all_ads, order=Order.LAST)
        page = read_domain(selection.query, page)
    user = current_user()
    user_id = user.id if user else None
    page = with_every_warning(page, user_id)

    table_context, is_table_sorted = _advertiser_table(
        page, selection, user_id, _ids_on_screen("payers") if is_update else ()
    )
    paid, are_domains_sorted = _domain_table(page, _ids_on_screen("named") if is_update else ())
    if is_update:
        wordings, cards = _build_tabs(
            page, selection, _ids_on_screen("wordings"), _ids_on_screen("ads")
        )
    else:
        wordings, cards = _cached_tabs(page, selection)
    news_context = _news_context(page, selection.query.on, user_id)

    card_ads = [group.face for group in cards.cards]
    preview_form = reading_form(page, card_ads, page.choice.ads)
    are_cards_filled = bool(card_ads) and not any(map(lacks_preview, card_ads))
    bar = _build_bar(page, are_cards_filled=are_cards_filled)
    # A page without ads either waits for its first check, or has nothing to show.
    has_content = page.ads or (paid and paid.page.domains)
    awaits_first_check = page.complete is None and bar.is_checking
    return render_template(
        "domain_page/advertiser.html" if page.domain.advertiser_id else "domain_page/domain.html",
        **_heading_context(page, selection),
        **_watch_context(page, user),
        **_filter_context(page, selection, user),
        **_polling_context(page, bar, selection, awaits_previews=preview_form is not None),
        **table_context,
        **news_context,
        page=page,
        paid=paid,
        shares=shares_of(page, is_signed_in=user is not None),
        related_domains=_related_domains(page),
        busiest_domains=partial(_busiest_domains, page),
        wordings=wordings,
        cards=cards,
        reading_form=preview_form,
        withdrawal_notice=_withdrawal_notice(bar),
        is_quiet=partial(_is_quiet, page),
        may_still_run=page.extent.may_lack_running_ads,
        is_sorted=wordings.is_sorted and cards.is_sorted and is_table_sorted and are_domains_sorted,
        is_update=is_update,
        is_empty=not has_content and not awaits_first_check,
    )


def _ids_on_screen(section: str) -> Sequence[str]:
    """Return the IDs of a section's visible rows, which the browser sends with each poll."""
    return request.args.get(f"keep_{section}", "").split(" ")[:MAX_TAB_ITEMS]


def _advertiser_table(
    page: DomainPage, selection: PageSelection, user_id: int | None, ids_on_screen: Sequence[str]
) -> tuple[dict[str, object], bool]:
    """Return the template variables for advertisers, and whether their table is in sort order."""
    is_expanded = selection.whole is PageSection.PAYERS
    table_page = page_of_payers(page, selection.payer_page, user_id) if is_expanded else PayerPage()
    advertisers = tuple(
        keep_positions(table_page.payers, ids_on_screen, lambda payer: [payer.advertiser_id])
    )
    rows = payer_rows(replace(page, payers=advertisers), selection, user_id) if is_expanded else ()
    context = {
        "table_rows": rows,
        "table_page": table_page,
        "verdicts": VERDICT_LABELS,
        "twins": disambiguated_names(page.payers),
    }
    return context, advertisers == table_page.payers


def _domain_table(
    page: DomainPage, ids_on_screen: Sequence[str]
) -> tuple[PaidDomains | None, bool]:
    """Return the domains that an advertiser's page lists, and whether they are in sort order."""
    if page.advertiser is None:
        return None, True
    paid = paid_domains(page.advertiser.advertiser_id, page.named.rows)
    sorted_rows = tuple(paid.rows)
    rows = tuple(keep_positions(sorted_rows, ids_on_screen, lambda row: [row.domain.name]))
    return replace(paid, rows=rows), rows == sorted_rows


def _news_context(
    page: DomainPage, past_day: date | None, user_id: int | None
) -> dict[str, object]:
    chart_events = _events_on_chart(page, user_id)
    chart, chart_notes = _render_chart(page, past_day, chart_events)
    news_cards, _omitted = latest_news_cards(page, past_day, user_id, chart_events)
    active_ads = sum(figures.active for figures in page.figures.values())
    return {
        "chart": chart,
        "chart_notes": chart_notes,
        "warnings": [card for card in news_cards if card.line.is_warning],
        "latest_news": [card for card in news_cards if not card.line.is_warning],
        "history_url": _history_url(page, past_day),
        "wording_limit": describe_wording_limit(site().previews, active_ads),
    }


def _heading_context(page: DomainPage, selection: PageSelection) -> dict[str, object]:
    return {
        "title": page.title,
        "description": _description(page, selection),
        "summary": summary_html(
            page,
            _("this domain"),
            past_day=selection.query.on,
            stale_window=site().stale_window,
            only_country=site().only_country,
        ),
        "searched": page.domain.unicode,
        "is_unknown_to_demo": _is_unknown_to_demo(page),
    }


def _watch_context(page: DomainPage, user: User | None) -> dict[str, object]:
    watched = user is not None and services().watches.has(user.id, page.domain)
    watched_list = services().watches.list_of(user.id, page.domain) if user else None
    cost = "" if watched or watched_list else cost_of_watch([page.domain])
    return {"watched": watched, "watched_list": watched_list, "watch_cost": cost}


def _filter_context(
    page: DomainPage, selection: PageSelection, user: User | None
) -> dict[str, object]:
    facets = build_facets(page, selection, can_look_up=user is not None)
    return {
        "heading": gallery_heading(page, selection),
        "matching_count": count_matching_ads(page, selection),
        "orders": ORDERS,
        "facets": facets,
        "filters": [*period_filter(selection), *selected_options(facets)],
        "gaps": filter_caveats(page, selection),
        "has_unknown_placement": has_unknown_placement(page, selection),
        "needs_look_up": partial(needs_look_up, page, selection),
        "look_up": estimate_look_up(page, selection),
        "country_options": country_options() if user else "",
    }


def _description(page: DomainPage, selection: PageSelection) -> str:
    if _is_unknown_to_demo(page):
        return _("This demo cannot tell who runs Google ads to {}.").format(page.title)
    return summarize(
        page,
        past_day=selection.query.on,
        stale_window=site().stale_window,
        only_country=site().only_country,
    )


def _related_domains(page: DomainPage) -> Sequence[DomainName]:
    """Return the advertisers' other domains, unless `read_domain` hid them from this visitor."""
    advertisers = [payer for payer in page.payers if payer.elsewhere]
    if not advertisers or page.domain.advertiser_id:
        return ()
    return services().catalogue.read(read_related_domains, advertisers)


def _busiest_domains(page: DomainPage) -> Sequence[object]:
    """Return the index's rows for the domains that a page without ads suggests instead."""
    if not may_browse():
        return ()
    read, today = services().catalogue.read, archive_day(page.now)
    return read(read_index_rows, read(read_busiest_listed, _MAX_SUGGESTIONS, today))


def _history_url(page: DomainPage, past_day: date | None) -> str:
    """Return the URL of the history of the chart's year, which includes every mark on the chart."""
    last_day = as_of_page(page, past_day).day
    if page.activity:
        last_day = min(last_day, page.activity.checked_on)
    period: dict[str, Any] = {"from": last_day - timedelta(days=HORIZON), "to": past_day}
    return url_for("domains.show_history", domain=page.domain.name, **period)


def _is_quiet(page: DomainPage, last_shown: datetime | None) -> bool:
    """Return whether an ad had ended at its domain's last check, or was not shown lately."""
    has_ended = last_shown and page.as_of and page.as_of.has_ended(last_shown)
    return bool(has_ended) or is_quiet(last_shown)


def _events_on_chart(page: DomainPage, viewer: int | None) -> Sequence[DetailedRow]:
    """Return the events to mark on the chart, which depend on the viewer's advertiser verdicts."""
    if not (page.activity and page.as_of):
        return ()
    return services().catalogue.read(read_chart_events, [page.domain], page.as_of.day, viewer)


def _render_chart(
    page: DomainPage, past_day: date | None, chart_events: Sequence[DetailedRow]
) -> tuple[str, str]:
    """Return the cached HTML of the running-ad count with its chart, and of their explanations."""
    if not page.ads:
        return "", ""
    today = archive_day(page.now)
    facts = None
    if page.activity and page.as_of:
        period = ReportPeriod.until(past_day or today)
        is_taken_down = bool(page.as_of.taken_down_on)
        facts = Facts(page.activity, period, chart_events, is_taken_down, extent=page.extent)
    cache, key = page_cache().charts, (request.script_root, page.domain)
    version = data_version(page), page.title, past_day, chart_events
    html = cache.get(key, version)
    if html is not None:
        return html
    year = show_facts(facts, today) if facts else None
    if year:
        year = replace(year, chart=replace(year.chart, averages=()))
    section_macro = get_template_attribute("domain_page/chart.html", "section")
    notes_macro = get_template_attribute("domain_page/chart.html", "notes")
    section = section_macro(page, year, past_day, _awaits_count(page), request.script_root)
    explanations = notes_macro(page, year, request.script_root)
    cache.put(key, version, (section, explanations), len(section) + len(explanations))
    return section, explanations


def _awaits_count(page: DomainPage) -> bool:
    """Return whether a check may have changed the ads since they were counted."""
    running = page.as_of.running if page.as_of else None
    if not (running and running.fetch_id):
        return False
    return any(check.id > running.fetch_id and check.found for check in page.checks)


def _build_tabs(
    page: DomainPage,
    selection: PageSelection,
    wordings_on_screen: Sequence[str] = (),
    ads_on_screen: Sequence[str] = (),
) -> tuple[Wordings, Cards]:
    """Return the contents of the two tabs (ad texts, ad cards). The closed tab is left empty."""
    if selection.whole is PageSection.WORDINGS:
        return wordings_of(page, selection, wordings_on_screen), Cards((), 0)
    return Wordings((), 0), cards_of(page, selection, ads_on_screen)


def _cached_tabs(page: DomainPage, selection: PageSelection) -> tuple[Wordings, Cards]:
    """Return the tabs from the cache, as they are the same for everybody."""
    cache, version = page_cache().tables, (data_version(page), progress_hash(page))
    tabs = cache.get(selection, version)
    if tabs is None:
        tabs = _build_tabs(page, selection)
        wordings, cards = tabs
        groups = (*cards.cards, *(row.same for row in wordings.rows))
        cache.put(selection, version, tabs, 1 + sum(group.count for group in groups))
    return tabs


def _withdrawal_notice(bar: FreshnessBar) -> str | None:
    """Explain why the check has not ended, if the user has just withdrawn their request."""
    if bar.check_id is None or request.args.get("withdrawn", type=int) != bar.check_id:
        return None
    if bar.state == BarState.ASKING:
        return _WITHDRAWN_AND_STOPPED
    return WITHDRAWN if bar.is_live and bar.action is not BarAction.STOP else None

"""The HTML of a domain's page: as it is opened, and as an update of one that is open."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime
from functools import partial

from flask import (
    g,
    get_template_attribute,
    render_template,
    request,
    url_for,
)

from ppcfetch.archive.only_country import no_ads_note
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import twins_among
from ppcfetch.catalogue.related_domains import read_related_domains
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.fetching.refresh.postgres.agreement import read_rest
from ppcfetch.fetching.refresh.postgres.promotion import promotion_refusal
from ppcfetch.fetching.refresh.postgres.spending import read_price
from ppcfetch.reporting.reports.facts import Facts, read_marks
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import describe_wording_limit
from ppcfetch.words import _
from web.domain_page.bar import NOTHING, Action, Bar, State
from web.domain_page.cache import data_version, page_cache
from web.domain_page.facets import (
    count_of,
    facets_of,
    filters_of,
    gaps_of,
    has_unknown_placement,
    heading_of,
    is_unknown,
    period_filter,
)
from web.domain_page.freshness import bar_for, with_price, without_reading
from web.domain_page.latest import latest_of
from web.domain_page.limits import describe_refusal, within_limits
from web.domain_page.outcome import link_to_outcome
from web.domain_page.paid_domains import paid_domains
from web.domain_page.payers import (
    VERDICTS,
    PayerPage,
    page_of_payers,
    payer_rows,
    with_every_warning,
)
from web.domain_page.placements import country_options, offer_of
from web.domain_page.places import in_place
from web.domain_page.reading import read_domain
from web.domain_page.selection import ORDERS, Order, Section, Selection
from web.domain_page.shares import shares_of
from web.domain_page.summary import summarize
from web.domain_page.unread import is_missing, reading_form
from web.domain_page.watching import (
    content_of,
    interval_of,
    version_of,
)
from web.domain_page.wordings import MOST, Cards, Wordings, cards_of, wordings_of
from web.http import notes
from web.http.visitor import cookie, current_user, services, site
from web.rendering.costs import allowance_left, cost_of_watch
from web.rendering.facts import show_facts
from web.rendering.template_globals import is_quiet

_EXAMPLES = 3
"""Domains that the demo suggests in place of one that it does not know."""
WITHDRAWN = _(
    "Your request was withdrawn. There were other requests for this check, so it continued."
)
_ASKS_AGAIN = _(
    "Your request was withdrawn. A list, a watch or somebody else still wants this check, so it"
    " goes on when somebody chooses “Read all” again, or later if the rest fits a watcher’s share."
)


def render_page(state: DomainPage, selection: Selection) -> bytes:
    """Return the page of a domain whose state was just read. Strangers share an unchanged one."""
    is_personal = current_user() or cookie(notes.COOKIE) or "HX-Request" in request.headers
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


def render_update(selection: Selection) -> str:
    """Return the page for a browser that has it open, with what is on screen in its old order."""
    return _render(read_domain(selection.query), selection, is_update=True)


def render_bar(state: DomainPage, selection: Selection, *, has_asked: bool) -> str:
    """Return the bar alone."""
    live = _live(state, _bar(state, are_cards_filled=False), selection, has_asked=has_asked)
    return render_template("domain_page/progress.html", **live)


def _html_version(page: DomainPage) -> object:
    """The bar is worked out for each request, since it says how long ago the check was."""
    return data_version(page), _bar(page), version_of(page), interval_of(page), page.is_unlisted


def _bar(page: DomainPage, *, are_cards_filled: bool = True) -> Bar:
    user, latest = current_user(), page.latest
    requested = (
        user is not None
        and latest is not None
        and latest.state is FetchState.ACTIVE
        and services().requesters.include(latest.id, user.id)
    )
    read, person, per_day = (
        services().catalogue.read,
        user.id if user else None,
        site().pages_per_day,
    )
    quota = read(read_quota) if site().source.is_billed else None
    has_rest = latest and (latest.state is FetchState.ACTIVE or latest.needs_consent)
    running = latest if has_rest else None
    rest = (
        read(read_rest, quota, running, user_id=person, per_day=per_day)
        if quota and running
        else None
    )
    limits = {"at_once": site().fetches_at_once, "per_day": per_day}
    limit = read(promotion_refusal, running.id, person, **limits) if user and running else None
    bar = bar_for(
        without_reading(page) if user is None and are_cards_filled else page,
        site().stale_window,
        user,
        requested=requested,
        rest=rest,
        refusal=describe_refusal(limit),
        outcome=link_to_outcome(page),
    )
    if bar.state is State.NONE and site().only_country:
        bar = replace(bar, headline=no_ads_note(site().only_country))
    elif bar.state is State.NONE and _is_unknown_to_demo(page):
        bar = replace(bar, headline=_("The demo has no ads for this domain."), detail=NOTHING)
    bar = within_limits(bar, page)
    if running or bar.action is not Action.CHECK or not site().source.is_billed:
        return bar
    price = read(read_price, page.domain.name, site().reach)
    return with_price(bar, price, allowance_left(price.ordinary))


def _is_unknown_to_demo(page: DomainPage) -> bool:
    """Return whether a domain lacks ads only because the archive is an emulator.

    Before a check, that is certain only for a name that does not end like the invented ones.
    """
    domain = page.domain
    if not site().invented or page.ads or domain.advertiser_id or domain.name in site().examples:
        return False
    return page.complete is not None or not domain.name.endswith(".example")


def _live(
    page: DomainPage, bar: Bar, selection: Selection, *, has_asked: bool
) -> dict[str, object]:
    """Return the bar, and where and how often an open page asks for updates."""
    every = interval_of(page, has_asked=has_asked)
    update = url_for(
        "domains.progress",
        domain=page.domain.name,
        view=selection.query_string or None,
        withdrawn=request.args.get("withdrawn", type=int),
        asked=1 if has_asked else None,
        every=every,
        content=content_of(page),
        version=version_of(page),
    )
    return {
        "bar": bar,
        "domain": page.domain.name,
        "update": update if bar.is_live or has_asked or page.previews.is_looking_up else None,
        "every": every,
    }


def _render(page: DomainPage, selection: Selection, *, is_update: bool = False) -> str:
    def kept(name: str) -> Sequence[str]:
        return request.args.get(f"keep_{name}", "").split(" ")[:MOST] if is_update else ()

    if selection.is_bare and page.as_of and page.as_of.running and not page.as_of.running.total:
        last_shown = replace(selection.query, shown=Shown.ALL)
        selection = replace(selection, query=last_shown, order=Order.LAST)
        page = read_domain(selection.query, page)
    user = current_user()
    user_id = user.id if user else None
    page = with_every_warning(page, user_id)
    has_table = selection.whole is Section.PAYERS
    listed = page_of_payers(page, selection.payer_page, user_id) if has_table else PayerPage()
    payers = tuple(in_place(listed.payers, kept("payers"), lambda one: [one.advertiser_id]))
    paid = page.advertiser and paid_domains(page.advertiser.advertiser_id, page.named.rows)
    by_size = tuple(paid.rows if paid else ())
    domains = tuple(in_place(by_size, kept("named"), lambda one: [one.domain.name]))
    if is_update:
        wordings, cards = _tab(page, selection, kept("wordings"), kept("ads"))
    else:
        wordings, cards = _remembered_tab(page, selection)
    marks = _marks(page, user_id)
    latest, more_news = latest_of(page, selection.query.on, user_id, marks)
    faces = [same.face for same in cards.cards]
    form = reading_form(page, faces, page.choice.ads)
    bar = _bar(page, are_cards_filled=bool(faces) and not any(map(is_missing, faces)))
    watched = user is not None and services().watches.has(user.id, page.domain)
    watched_list = user and services().watches.list_of(user.id, page.domain)
    facets = facets_of(page, selection, can_look_up=user is not None)
    active = sum(figures.active for figures in page.figures.values())
    return render_template(
        "domain_page/advertiser.html" if page.domain.advertiser_id else "domain_page/domain.html",
        paid=paid and replace(paid, rows=domains),
        page=page,
        title=page.title,
        summary=_summary(page, selection),
        related_domains=_related_domains(page),
        searched=page.domain.unicode,
        done=_after_withdrawal(bar),
        watched=watched,
        watched_list=watched_list,
        watch_cost="" if watched or watched_list else cost_of_watch([page.domain]),
        selection=selection,
        orders=ORDERS,
        shares=shares_of(page, is_signed_in=user is not None),
        payers=has_table and payer_rows(replace(page, payers=payers), selection, user_id),
        listed=listed,
        verdicts=VERDICTS,
        twins=twins_among(page.payers),
        wordings=wordings,
        cards=cards,
        is_sorted=wordings.is_sorted
        and cards.is_sorted
        and (payers, domains) == (listed.payers, by_size),
        reading_form=form,
        heading=heading_of(page, selection),
        chosen=count_of(page, selection),
        facets=facets,
        filters=[*period_filter(selection), *filters_of(facets)],
        gaps=gaps_of(page, selection),
        has_unknown=has_unknown_placement(page, selection),
        offer=offer_of(page, selection),
        is_unknown=partial(is_unknown, page, selection),
        country_options=country_options() if user else "",
        warnings=[card for card in latest if card.line.is_warning],
        latest=[card for card in latest if not card.line.is_warning],
        more_news=more_news,
        wording_limit=describe_wording_limit(site().previews, active),
        is_quiet=partial(_is_quiet, page),
        year=page.ads and _year(page, selection.query.on, marks),
        **_live(page, bar, selection, has_asked=form is not None),
        is_update=is_update,
        is_unknown_to_demo=_is_unknown_to_demo(page),
        examples=[DomainName(example) for example in site().examples[:_EXAMPLES]],
    )


def _summary(page: DomainPage, selection: Selection) -> str:
    if _is_unknown_to_demo(page):
        return _("This demo cannot tell who runs Google ads to {}.").format(page.title)
    return summarize(
        page,
        past_day=selection.query.on,
        stale_window=site().stale_window,
        only_country=site().only_country,
    )


def _related_domains(page: DomainPage) -> Sequence[DomainName]:
    """Return the domains to link to. `read_domain` leaves none for those who may not browse."""
    advertisers = [payer for payer in page.payers if payer.elsewhere]
    if not advertisers or page.domain.advertiser_id:
        return ()
    return services().catalogue.read(read_related_domains, advertisers)


def _is_quiet(page: DomainPage, last_shown: datetime | None) -> bool:
    """Return whether an ad had ended at its domain's last check, or was not shown lately."""
    has_ended = last_shown and page.as_of and page.as_of.has_ended(last_shown)
    return bool(has_ended) or is_quiet(last_shown)


def _marks(page: DomainPage, viewer: int | None) -> Sequence[Event]:
    """Return the events that the chart marks. They depend on the viewer's verdicts."""
    if not (page.activity and page.as_of):
        return ()
    return services().catalogue.read(read_marks, [page.domain], page.as_of.day, viewer)


def _year(page: DomainPage, on: date | None, marks: Sequence[Event]) -> str:
    """Return the box with the count and its chart."""
    today, facts = archive_day(page.now), None
    if page.activity and page.as_of:
        period = Period.until(on or today)
        facts = Facts(page.activity, period, marks, bool(page.as_of.taken_down_on))
    cache, key = page_cache().charts, (request.script_root, page.domain)
    version = data_version(page), page.title, on, marks
    html = cache.get(key, version)
    if html is None:
        year = facts and show_facts(facts, today)
        section = get_template_attribute("domain_page/chart.html", "section")
        html = section(page, year, on, _awaits_count(page), request.script_root)
        cache.put(key, version, html, len(html))
    return html


def _awaits_count(page: DomainPage) -> bool:
    """Return whether a check may have changed the ads since they were counted."""
    running = page.as_of and page.as_of.running
    counted = running.fetch_id if running else None
    return bool(counted) and any(one.id > (counted or 0) and one.found for one in page.fetches)


def _tab(
    page: DomainPage,
    selection: Selection,
    kept_wordings: Sequence[str] = (),
    kept_ads: Sequence[str] = (),
) -> tuple[Wordings, Cards]:
    """Return wordings and cards, of which only those of the open tab are worked out."""
    if selection.whole is Section.WORDINGS:
        return wordings_of(page, selection, kept_wordings), Cards((), 0)
    return Wordings((), 0), cards_of(page, selection, kept_ads)


def _remembered_tab(page: DomainPage, selection: Selection) -> tuple[Wordings, Cards]:
    """Return the open tab, which is the same for everybody."""
    cache, version = page_cache().tables, (data_version(page), version_of(page))
    found = cache.get(selection, version)
    if found is None:
        found = wordings, cards = _tab(page, selection)
        shown = (*cards.cards, *(row.same for row in wordings.rows))
        cache.put(selection, version, found, 1 + sum(same.count for same in shown))
    return found


def _after_withdrawal(bar: Bar) -> str | None:
    """Return why the fetch has not ended, if the person has just withdrawn their request."""
    if bar.fetch_id is None or request.args.get("withdrawn", type=int) != bar.fetch_id:
        return None
    if bar.state == State.ASKING:
        return _ASKS_AGAIN
    return WITHDRAWN if bar.is_live and bar.action is not Action.STOP else None

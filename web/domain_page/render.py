"""The HTML of a domain's page: as it is opened, and as an update of one that is open."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial

from flask import (
    g,
    get_template_attribute,
    render_template,
    request,
    url_for,
)

from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.payers import twins_among
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.fetching.refresh.postgres.agreement import read_rest
from ppcfetch.fetching.refresh.postgres.spending import read_price
from ppcfetch.reporting.reports.facts import Facts, read_marks
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.news.reading.history import describe_wording_limit
from ppcfetch.tracking.news.reading.timeline import Recent, read_recent
from ppcfetch.tracking.news.words.line import Line
from ppcfetch.words import _
from web.domain_page.bar import Action, Bar, State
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
from web.domain_page.figures import figures_of
from web.domain_page.freshness import bar_for, with_price
from web.domain_page.paid_domains import paid_domains
from web.domain_page.payers import VERDICTS, has_lone_owner, payer_rows
from web.domain_page.placements import country_options, offer_of
from web.domain_page.places import in_place
from web.domain_page.reading import read_domain
from web.domain_page.selection import ORDERS, Selection
from web.domain_page.story import BESIDE, story_of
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
    live = _live(state, _bar(state), selection, has_asked=has_asked)
    return render_template("domain_page/progress.html", **live)


def _html_version(page: DomainPage) -> object:
    """The bar is worked out for each request, since it says how long ago the check was."""
    return data_version(page), _bar(page), version_of(page), interval_of(page)


def _bar(page: DomainPage) -> Bar:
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
    bar = bar_for(page, site().stale_window, user, requested=requested, rest=rest)
    if running or bar.action is not Action.CHECK or not site().source.is_billed:
        return bar
    price = read(read_price, page.domain.name, site().reach)
    return with_price(bar, price, allowance_left(price.ordinary))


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

    payers = tuple(in_place(page.payers, kept("payers"), lambda one: [one.advertiser_id]))
    newest = tuple(in_place(page.newest, kept("newest"), lambda one: one.ids))
    paid = page.advertiser and paid_domains(page.advertiser.advertiser_id, page.named.rows)
    by_size = tuple(paid.rows if paid else ())
    domains = tuple(in_place(by_size, kept("named"), lambda one: [one.domain.name]))
    if is_update:
        wordings = wordings_of(page, selection, kept("wordings"))
        cards = cards_of(page, selection, kept("ads"))
    else:
        wordings, cards = _tables(page, selection)
    faces = [same.face for same in cards.cards]
    form = reading_form(page, [*newest[:BESIDE], *faces], page.choice.ads)
    bar = _bar(page)
    user = current_user()
    user_id = user.id if user else None
    watched = user is not None and services().watches.has(user.id, page.domain)
    watched_list = user and services().watches.list_of(user.id, page.domain)
    facets = facets_of(page, selection)
    recent = _recent(page, selection, user_id)
    story = story_of(replace(page, newest=newest), selection, recent.headline)
    active = sum(figures.active for figures in page.figures.values())
    return render_template(
        "domain_page/advertiser.html" if page.domain.advertiser_id else "domain_page/domain.html",
        paid=paid and replace(paid, rows=domains),
        page=page,
        title=page.title,
        searched=page.domain.unicode,
        done=_after_withdrawal(bar),
        watched=watched,
        watched_list=watched_list,
        watch_cost="" if watched or watched_list else cost_of_watch([page.domain]),
        selection=selection,
        orders=ORDERS,
        story=story,
        figures=figures_of(page, selection),
        payers=payer_rows(replace(page, payers=payers), selection, user_id),
        has_lone_owner=has_lone_owner(page),
        verdicts=VERDICTS,
        twins=twins_among(page.payers),
        wordings=wordings,
        cards=cards,
        is_sorted=wordings.is_sorted
        and cards.is_sorted
        and (payers, domains) == (page.payers, by_size),
        reading_form=form,
        has_unread=any(map(is_missing, faces)),
        heading=heading_of(page, selection),
        chosen=count_of(page, selection),
        facets=facets,
        filters=[*period_filter(selection), *filters_of(facets)],
        gaps=gaps_of(page, selection),
        has_unknown=has_unknown_placement(page, selection),
        offer=offer_of(page, selection),
        is_unknown=partial(is_unknown, page, selection),
        country_options=country_options(),
        recent=recent,
        wording_limit=describe_wording_limit(site().previews, active),
        is_quiet=partial(_is_quiet, page),
        year=page.ads and _year(page, selection, user_id, story.line),
        **_live(page, bar, selection, has_asked=form is not None),
        is_update=is_update,
    )


def _is_quiet(page: DomainPage, last_shown: datetime | None) -> bool:
    """Return whether an ad had ended at its domain's last check, or was not shown lately."""
    has_ended = last_shown and page.as_of and page.as_of.has_ended(last_shown)
    return bool(has_ended) or is_quiet(last_shown)


def _recent(page: DomainPage, selection: Selection, viewer: int | None) -> Recent:
    if not page.ads:
        return Recent()
    return services().catalogue.read(read_recent, page, selection.query.on, viewer)


def _year(page: DomainPage, selection: Selection, viewer: int | None, told: Line | None) -> str:
    """Return the section with the chart. Its marks depend on the viewer's verdicts."""
    today, facts = archive_day(page.now), None
    if page.activity and page.as_of:
        acts = services().catalogue.read(read_marks, [page.domain], page.as_of.day, viewer)
        period = Period.until(selection.query.on or today)
        facts = Facts(page.activity, period, acts, bool(page.as_of.taken_down_on))
    cache, key = page_cache().charts, (request.script_root, page.domain)
    version = (
        data_version(page),
        page.title,
        facts and (facts.period, facts.acts),
        told and told.path,
    )
    html = cache.get(key, version)
    if html is None:
        year = facts and show_facts(facts, today)
        section = get_template_attribute("domain_page/chart.html", "section")
        html = section(page, year, told, request.script_root)
        cache.put(key, version, html, len(html))
    return html


def _tables(page: DomainPage, selection: Selection) -> tuple[Wordings, Cards]:
    """Return wordings and cards, which are the same for everybody."""
    cache, version = page_cache().tables, (data_version(page), version_of(page))
    found = cache.get(selection, version)
    if found is None:
        found = wordings, cards = wordings_of(page, selection), cards_of(page, selection)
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

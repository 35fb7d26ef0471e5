"""The domain page and its forms: check the domain now, stop that, watch it, say who pays."""

from contextlib import suppress
from http import HTTPStatus

from flask import (
    Blueprint,
    current_app,
    g,
    make_response,
    redirect,
    render_template,
    request,
    url_for,
)
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.export import FileFormat
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.payers import read_payers
from ppcfetch.catalogue.views import ContentState, DomainPage
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.following.verdicts import Verdict
from ppcfetch.pool import Pool
from ppcfetch.refresh.fetch import FetchState
from ppcfetch.refresh.request import AlreadyFresh
from ppcfetch.words import _, plain
from web.domain_page import every_ad
from web.domain_page.chart import chart_of
from web.domain_page.download import download_ads
from web.domain_page.facets import count_of, facets_of, filters_of, heading_of
from web.domain_page.figures import figures_of
from web.domain_page.freshness import Action, Bar, bar_for
from web.domain_page.history import history_of
from web.domain_page.payers import VERDICTS, payer_rows
from web.domain_page.reading import read_domain
from web.domain_page.refreshing import request_check
from web.domain_page.selection import MAX_ID_LENGTH, ORDERS, Selection, selection_from
from web.domain_page.story import story_of
from web.domain_page.watching import SharedProgress, update_interval, version_of
from web.domain_page.wordings import cards_of, wordings_of
from web.http.return_path import with_query
from web.http.visitor import current_user, require_user, services, site
from web.rendering.formatting import safe_path

FILLS = {"HX-Retarget": "#main", "HX-Reselect": "#main", "HX-Reswap": "outerHTML"}
"""Makes htmx replace the content of the whole page."""
WITHDRAWN = _(
    "Your request was withdrawn. There were other requests for this check, so it continued."
)

blueprint = Blueprint("domains", __name__)


@blueprint.get("/domains/<domain>")
def show(domain: str) -> Answer:
    """Show a domain. One that was never checked has the same page, with status 404."""
    name = DomainName.parse(domain)
    if name.name != domain:
        canonical = with_query(url_for("domains.show", domain=name.name))
        return redirect(canonical, HTTPStatus.MOVED_PERMANENTLY)
    selection = selection_from(name, request.args, archive_today())
    page = read_domain(selection.query)
    status = HTTPStatus.OK if page.known else HTTPStatus.NOT_FOUND
    return make_response(_render(page, selection), status)


@blueprint.get("/domains/<domain>/progress")
def progress(domain: str) -> Answer:
    """Return the bar of an open page, or nothing if it is still right.

    A page without ads is replaced as a whole, since nothing on it could move unexpectedly.
    """
    name = DomainName.parse(domain)
    shared: SharedProgress = current_app.extensions["ppcfetch.progress"]
    page = shared(name)
    shown, seen = (request.args.get(key, 0, type=int) for key in ("shown", "seen"))
    if shown == 0 < page.ads:
        selection = selection_from(name, {}, archive_day(page.now))
        whole = read_domain(selection.query)
        return make_response(_render(whole, selection), HTTPStatus.OK, FILLS)
    every = _interval(page)
    if request.args.get("version") == version_of(page) and request.args.get("every") == str(every):
        return make_response("", HTTPStatus.NO_CONTENT)
    return make_response(
        render_template("parts/progress.html", **_live(page, _bar(page), shown=shown, seen=seen))
    )


@blueprint.get("/domains/<domain>/ads")
def list_ads(domain: str) -> Answer:
    """List every single ad of a domain, however many there are."""
    return make_response(every_ad.render(DomainName.parse(domain)))


@blueprint.get("/domains/<domain>/ads.<any(csv, jsonl):file_format>")
def download(domain: str, file_format: str) -> Answer:
    """Return all ads of a domain, or those chosen, as a file."""
    return download_ads(DomainName.parse(domain), FileFormat(file_format))


@blueprint.post("/domains/<domain>/refresh")
def refresh(domain: str) -> Answer:
    """Request a fetch, or add the person to those who requested the active one."""
    name = DomainName.parse(domain)
    g.back = url_for("domains.show", domain=name.name)
    with suppress(AlreadyFresh):  # it was checked while the page was open: show the result
        request_check(name, require_user())
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/previews")
def read_previews(domain: str) -> Answer:
    """Have texts and pictures read now, for a person who has the page open."""
    with suppress(NotAllowedNow):  # they are read later, then
        services().content.request_previews(DomainName.parse(domain), require_user().id)
    return make_response("")


@blueprint.post("/domains/<domain>/stop")
def stop(domain: str) -> Answer:
    """Withdraw the person's request. Without any request left, the fetch ends.

    Operators can also end a fetch for everyone; the form then names it, so that a second click or
    an outdated page ends no other. In any case, what was read is kept.
    """
    name = DomainName.parse(domain)
    user = require_user()
    latest = services().catalogue.progress(name).latest
    withdrawn = None
    if latest is not None:
        if user.operator and request.form.get("end") == str(latest.id):
            services().fetches.cancel(latest.id)
        elif services().requesters.withdraw(latest.id, user.id):
            withdrawn = latest.id
    page = url_for("domains.show", domain=name.name, withdrawn=withdrawn)
    return redirect(page, HTTPStatus.SEE_OTHER)


@blueprint.get("/domains/<domain>/verdicts/<advertiser_id>")
def ask_verdict(domain: str, advertiser_id: str) -> Answer:
    """Ask whose account an advertiser is, for people who come from a message."""
    name, today = DomainName.parse(domain), AsOf(archive_today())
    chosen = [advertiser_id[:MAX_ID_LENGTH].replace("\0", "")]
    found = services().catalogue.read(read_payers, name, today, count=0, also=chosen)
    if not found:
        raise NotFound(f"{advertiser_id} does not advertise {name}")
    page = render_template(
        "verdict.html",
        domain=name,
        advertiser_id=advertiser_id,
        name=plain(found[0].name) or advertiser_id,
        verdicts=VERDICTS,
    )
    return make_response(page)


@blueprint.post("/domains/<domain>/verdicts")
def judge(domain: str) -> Answer:
    """Store whose account an advertiser is, or forget what the person said about it."""
    name, user = DomainName.parse(domain), require_user()
    g.back = url_for("domains.show", domain=name.name, _anchor="payers")
    advertiser = request.form.get("advertiser", "")[:MAX_ID_LENGTH].replace("\0", "")
    verdict = next((one for one in Verdict if one == request.form.get("verdict")), None)
    if verdict is None:
        services().verdicts.remove(name, advertiser, user.id)
    else:
        services().verdicts.set(name, advertiser, verdict, user.id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/watch")
def watch(domain: str) -> Answer:
    """Add the domain to the person's list."""
    name = DomainName.parse(domain)
    g.back = url_for("domains.show", domain=name.name)
    services().watches.add(require_user().id, name)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/unwatch")
def unwatch(domain: str) -> Answer:
    """Remove the domain from the person's list, and return to the page with the button."""
    name = DomainName.parse(domain)
    services().watches.remove(require_user().id, name)
    page = safe_path(request.form.get("next"), url_for("domains.show", domain=name.name))
    return redirect(page, HTTPStatus.SEE_OTHER)


def _bar(page: DomainPage) -> Bar:
    user, latest = current_user(), page.latest
    requested = (
        user is not None
        and latest is not None
        and latest.state is FetchState.ACTIVE
        and services().requesters.include(latest.id, user.id)
    )
    return bar_for(page, site().stale_window, user, requested=requested)


def _live(page: DomainPage, bar: Bar, *, shown: int, seen: int) -> dict[str, object]:
    """Return what the bar needs that changes while a page is open.

    `shown` and `seen` are the ads and the previews that the rest of the page knows.
    """
    every = _interval(page)
    update = url_for(
        "domains.progress",
        domain=page.domain.name,
        shown=shown,
        seen=seen,
        every=every,
        version=version_of(page),
    )
    return {
        "bar": bar,
        "domain": page.domain.name,
        "update": update if bar.is_live else None,
        "every": every,
        "more_ads": max(0, page.ads - shown),
        "more_previews": max(0, page.previews.read - seen),
        "needs_previews": _needs_previews(page),
    }


def _needs_previews(page: DomainPage) -> bool:
    """Return whether the person sees ads that are not read, and nobody reads them right now."""
    is_walked = page.latest is not None and page.latest.state is not FetchState.ACTIVE
    if current_user() is None or not is_walked or page.previews.pool is Pool.INTERACTIVE:
        return False
    ads = page.choice.ads
    return page.previews.pool is not None or any(
        stored.content.state is ContentState.WAITING for stored in ads
    )


def _interval(page: DomainPage) -> float:
    """Return the seconds until an open page asks again."""
    begun = page.latest.asked_at if page.latest else page.now
    return update_interval(page.now - begun, has_ads=page.ads > 0)


def _render(page: DomainPage, selection: Selection) -> str:
    bar = _bar(page)
    user = current_user()
    user_id = user.id if user else None
    facets = facets_of(page, selection)
    return render_template(
        "domain.html",
        page=page,
        title=page.domain.unicode,
        searched=page.domain.unicode,
        done=WITHDRAWN if _was_withdrawn(bar) else None,
        watched=user is not None and services().watches.has(user.id, page.domain),
        watched_list=user and services().watches.list_of(user.id, page.domain),
        selection=selection,
        orders=ORDERS,
        story=story_of(page, selection),
        figures=figures_of(page, selection),
        payers=payer_rows(page, selection, user_id),
        verdicts=VERDICTS,
        wordings=wordings_of(page, selection),
        cards=cards_of(page, selection),
        heading=heading_of(page, selection),
        chosen=count_of(page, selection),
        facets=facets,
        filters=filters_of(facets),
        history=history_of(page, user_id),
        chart=chart_of(page.months),
        **_live(page, bar, shown=page.ads, seen=page.previews.read),
    )


def _was_withdrawn(bar: Bar) -> bool:
    """Return whether the person has just withdrawn their request, and the fetch continues."""
    continues = bar.is_live and bar.action is not Action.STOP
    return continues and request.args.get("withdrawn", type=int) == bar.fetch_id

"""The domain page and its forms: check the domain now, stop that, watch it, say who pays."""

from contextlib import suppress
from http import HTTPStatus
from urllib.parse import parse_qsl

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
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotFound
from ppcfetch.fetching.refresh.request import AlreadyFresh
from ppcfetch.verdicts import Verdict
from web.domain_page import every_ad, render, timeline
from web.domain_page.download import download_ads
from web.domain_page.payers import VERDICTS, evidence_of
from web.domain_page.placements import request_placements
from web.domain_page.redirects import with_subdomain_note
from web.domain_page.refreshing import request_check
from web.domain_page.selection import MAX_ID_LENGTH, selection_of_page, selection_or_problem
from web.domain_page.unread import is_missing, request_reading
from web.domain_page.watching import (
    SharedProgress,
    content_of,
    interval_of,
    version_of,
)
from web.http.notes import repeat_note
from web.http.return_path import with_query
from web.http.targets import sent_role, target_of
from web.http.visitor import require_user, services
from web.rendering.agreements import agree_as_sent
from web.rendering.formatting import safe_path

FILLS = {"HX-Retarget": "#main", "HX-Reselect": "#main", "HX-Reswap": "outerMorph"}
"""Makes htmx change what differs in the whole page."""

blueprint = Blueprint("domains", __name__)
blueprint.add_app_template_test(is_missing, "unread")


@blueprint.get("/domains/<domain>")
@blueprint.get("/advertisers/<advertiser:domain>", build_only=True)  # `pages.advertiser` serves it
def show(domain: str) -> Answer:
    """Show a domain. One that was never checked has the same page, with status 404."""
    name = parse_target(domain)
    if name.name != domain or name.advertiser_id:
        canonical = with_query(url_for("domains.show", domain=name.name))
        return with_subdomain_note(redirect(canonical, HTTPStatus.MOVED_PERMANENTLY), domain, name)
    selection = selection_or_problem(name, request.args, archive_today())
    page = services().catalogue.state(name)
    status = HTTPStatus.OK if page.known else HTTPStatus.NOT_FOUND
    status = HTTPStatus.BAD_REQUEST if selection.problem else status
    return make_response(render.render_page(page, selection), status)


@blueprint.get("/domains/<domain>/progress")
@blueprint.get("/advertisers/<advertiser:domain>/progress")
def progress(domain: str) -> Answer:
    """Return what is outdated on an open page: all of it, its bar, or nothing."""
    name, sent = target_of(domain), request.args
    shared: SharedProgress = current_app.extensions["ppcfetch.progress"]
    page = shared(name)
    if not page.known:
        raise NotFound(f"nobody has looked up {name} yet")
    view = dict(parse_qsl(sent.get("view", "")))
    selection = selection_of_page(name, view, archive_day(page.now))
    if "content" in sent:
        is_outdated = sent["content"] != content_of(page)
    else:
        is_outdated = sent.get("shown", 0, type=int) == 0 < page.ads
    if is_outdated:
        return make_response(render.render_update(selection), HTTPStatus.OK, FILLS)
    has_asked = "asked" in sent
    every = interval_of(page, has_asked=has_asked)
    if sent.get("version") == version_of(page) and sent.get("every") == str(every):
        return make_response("", HTTPStatus.NO_CONTENT)
    return make_response(render.render_bar(page, selection, has_asked=has_asked))


@blueprint.get("/domains/<domain>/history")
@blueprint.get("/advertisers/<advertiser:domain>/history")
def show_history(domain: str) -> Answer:
    """List every event of a period, and the latest checks."""
    return timeline.render_history(target_of(domain))


@blueprint.get("/domains/<domain>/ads")
@blueprint.get("/advertisers/<advertiser:domain>/ads")
def list_ads(domain: str) -> Answer:
    """List every single ad of a domain, however many there are."""
    return make_response(every_ad.render(target_of(domain)))


@blueprint.get("/domains/<domain>/ads.<any(csv, jsonl):file_format>")
@blueprint.get("/advertisers/<advertiser:domain>/ads.<any(csv, jsonl):file_format>")
def download(domain: str, file_format: str) -> Answer:
    """Return all ads of a domain, or those chosen, as a file."""
    return download_ads(target_of(domain), FileFormat(file_format))


@blueprint.post("/domains/<domain>/refresh")
@blueprint.post("/advertisers/<advertiser:domain>/refresh")
def refresh(domain: str) -> Answer:
    """Request a fetch, or add the person to those who requested the active one."""
    name = target_of(domain)
    g.back = url_for("domains.show", domain=name.name)
    with suppress(AlreadyFresh):  # it was checked while the page was open: show the result
        # On an outdated page, another button must not pass for "Read all".
        consent = {"yes": True, "no": False}.get(request.form.get("read_all", ""))
        request_check(name, require_user(), gives_consent=consent, is_visit="visit" in request.form)
    response = redirect(g.back, HTTPStatus.SEE_OTHER)
    if "visit" in request.form:
        repeat_note(response)
    return response


@blueprint.post("/domains/<domain>/previews")
@blueprint.post("/advertisers/<advertiser:domain>/previews")
def read_previews(domain: str) -> Answer:
    """Have texts and pictures read now, for a person who has the page open."""
    request_reading(target_of(domain))
    return make_response("")


@blueprint.post("/domains/<domain>/placements")
def look_up_placements(domain: str) -> Answer:
    """Have the platforms of the newest ads looked up, or some countries."""
    return redirect(request_placements(target_of(domain)), HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/cancel")  # its address in version 0.1
@blueprint.post("/domains/<domain>/stop")
@blueprint.post("/advertisers/<advertiser:domain>/stop")
def stop(domain: str) -> Answer:
    """Withdraw the person's request. Without any request left, the fetch ends.

    Operators can also end a fetch for everyone; the form then names it, so that a second click or
    an outdated page ends no other. In any case, what was read is kept.
    """
    name = target_of(domain)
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
    name, today = target_of(domain), AsOf(archive_today())
    chosen = [advertiser_id[:MAX_ID_LENGTH].replace("\0", "")]
    user, read = require_user(), services().catalogue.read
    found = read(read_payers, name, today, count=0, also=chosen, viewer=user.id)
    if not found:
        raise NotFound(f"{advertiser_id} does not advertise {name}")
    page = render_template(
        "domain_page/verdict.html",
        domain=name,
        advertiser_id=advertiser_id,
        payer=found[0],
        profile=read(read_profiles, chosen).get(advertiser_id),
        name=found[0].label,
        evidence=evidence_of(found[0], user.id),
        verdicts=VERDICTS,
    )
    return make_response(page)


@blueprint.post("/domains/<domain>/verdicts")
def judge(domain: str) -> Answer:
    """Store whose account an advertiser is, or forget what the person said about it."""
    name, user = target_of(domain), require_user()
    g.back = url_for("domains.show", domain=name.name, _anchor="payers")
    if "view" in request.form:  # from the table, where the next advertiser may be waiting
        table = selection_of_page(name, dict(parse_qsl(request.form["view"])), archive_today())
        g.back = table.link("advertisers", whole=table.whole, payer_page=table.payer_page)
    advertiser = request.form.get("advertiser", "")[:MAX_ID_LENGTH].replace("\0", "")
    verdict = next((one for one in Verdict if one == request.form.get("verdict")), None)
    if verdict is None:
        services().verdicts.remove(name, advertiser, user.id)
    else:
        services().verdicts.set(name, advertiser, verdict, user.id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/watch")
@blueprint.post("/advertisers/<advertiser:domain>/watch")
def watch(domain: str) -> Answer:
    """Add the domain to the person's list, as a client unless the form says that it is a rival."""
    name = target_of(domain)
    g.back = url_for("domains.show", domain=name.name)
    services().watches.add(require_user().id, name, sent_role() if "role" in request.form else None)
    agree_as_sent()
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/domains/<domain>/unwatch")
@blueprint.post("/advertisers/<advertiser:domain>/unwatch")
def unwatch(domain: str) -> Answer:
    """Remove the domain from the person's list, and return to the page with the button."""
    name = target_of(domain)
    services().watches.remove(require_user().id, name)
    page = safe_path(request.form.get("next"), url_for("domains.show", domain=name.name))
    return redirect(page, HTTPStatus.SEE_OTHER)

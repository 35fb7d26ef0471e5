"""Brand alerts: their form, and the page where findings are reviewed."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from http import HTTPStatus

from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser, parse_target
from ppcfetch.errors import InvalidAdvertiser, NotAllowedNow, NotFound
from ppcfetch.reporting.inbox.reviews import read_review
from ppcfetch.reporting.messages.rhythm import Rhythm
from ppcfetch.reporting.messages.subscriptions import Choice
from ppcfetch.tracking.brands.accounts import MAX_OFFERED, Account, read_accounts
from ppcfetch.tracking.brands.ads import MAX_ADVERTISERS
from ppcfetch.tracking.brands.alerts import Alert, Alerts, read_alerts
from ppcfetch.tracking.brands.companies import read_companies
from ppcfetch.tracking.brands.findings import PAGE, Review
from ppcfetch.tracking.brands.matching import DISTINCTIVE, MAX_WORDS
from ppcfetch.tracking.brands.progress import is_following_up
from ppcfetch.tracking.brands.suspects import GIANT, MAX_CHECKED
from ppcfetch.tracking.suggestions.answers import read_answers
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import _, plural
from web.deciding import rows
from web.deciding.rows import REVIEWS
from web.domain_page.selection import one_of
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services, site
from web.inbox.menu import count_waiting

blueprint = Blueprint("brands", __name__, url_prefix="/brands")


@blueprint.get("")
def index() -> Response:
    """List the person's alerts, or lead to the one for a typed domain."""
    if typed := request.args.get("domain", "").strip():
        return redirect(url_for("brands.show", domain=DomainName.parse(typed).name))
    user, read = require_user().id, services().catalogue.read
    counts = Counter(
        alert for one in read(read_companies, user) for alert in {found.alert_id for found in one}
    )
    page = render_template("brands/index.html", alerts=read(read_alerts, user), counts=counts)
    return make_response(page)


@blueprint.get("/<domain>")
def show(domain: str) -> Response:
    """List the findings with one review, or offer the form if there is no alert yet."""
    name, read = DomainName.parse(domain), services().catalogue.read
    if (alert := _alert(name)) is None:
        return _form(name)
    chosen = one_of(Review, request.args.get("review")) or Review.UNKNOWN
    user = require_user().id
    found = read(read_review, user, alert.id, chosen, page=rows.asked_page())
    count_waiting()
    return make_response(
        render_template(
            "brands/findings.html",
            alert=alert,
            found=found,
            answers=read(read_answers, alert.searches),
            is_following_up=read(is_following_up, alert.id),
            is_sent=services().subscriptions.cover_brand(user, name),
            chosen=chosen,
            reviews=REVIEWS,
            max_advertisers=MAX_ADVERTISERS,
            max_checked=MAX_CHECKED,
            giant=GIANT,
        )
    )


@blueprint.get("/<domain>/settings")
def edit(domain: str) -> Response:
    """Show the form."""
    return _form(DomainName.parse(domain))


@blueprint.post("/<domain>/settings")
def save(domain: str) -> Response:
    """Create or change the alert. A refused form keeps what was typed."""
    name, user = DomainName.parse(domain), require_user().id
    accounts = services().catalogue.read(read_accounts, name, user)
    try:
        _alerts().save(user, name, request.form.get("words", ""), _verdicts(accounts))
        if "mail" in request.form and _offers_mail(name):
            services().subscriptions.add(user, Choice(rhythm=Rhythm.AT_ONCE))
    except (NotAllowedNow, InvalidAdvertiser) as refused:
        return _form(name, str(refused))
    return _done(url_for("brands.show", domain=name.name), _("Saved."))


@blueprint.post("/<domain>/reviews")
def review(domain: str) -> Response:
    """Store one review of the selected findings."""
    name, said = DomainName.parse(domain), one_of(Review, request.form.get("review"))
    selected = set(request.form.getlist("finding"))
    if said is None or len(selected) > PAGE:
        raise BadRequest
    _alerts().review(require_user().id, name, list(map(parse_target, selected)), said)
    shown, page = request.args.get("review"), request.args.get("page")
    saved = plural(len(selected), "{} finding was marked.", "{} findings were marked.")
    return _done(
        url_for("brands.show", domain=name.name, review=shown, page=page),
        saved if selected else _("Select at least one finding first."),
    )


@blueprint.post("/<domain>/delete")
def delete(domain: str) -> Response:
    """Delete the alert."""
    _alerts().delete(require_user().id, DomainName.parse(domain))
    return _done(url_for("brands.index"), _("Deleted."))


def _form(domain: DomainName, problem: str | None = None) -> Response:
    alert = _alert(domain)
    alert = alert if alert and alert.is_own else None
    accounts = services().catalogue.read(read_accounts, domain, require_user().id)
    words = ", ".join(alert.words) if alert else _first_guess(domain)
    allowed = [
        one.advertiser_id
        for one in accounts
        if one.is_allowed or (alert is None and one.seen_as in {Verdict.OWN, Verdict.PARTNER})
    ]
    page = render_template(
        "brands/form.html",
        domain=domain,
        alert=alert,
        accounts=accounts,
        verdicts=VERDICTS,
        words=request.form.get("words", words),
        allowed=request.form.getlist("allowed") if problem else allowed,
        offers_mail=_offers_mail(domain),
        wants_mail="mail" in request.form if problem else alert is None,
        problem=problem,
        max_words=MAX_WORDS,
    )
    return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY if problem else HTTPStatus.OK)


def _first_guess(domain: DomainName) -> str:
    """Return the first word of a domain if that can stand alone, or else all of them."""
    words = domain.unicode.partition(".")[0].title().split("-")
    return words[0] if len(words[0]) > DISTINCTIVE else " ".join(words)


def _verdicts(accounts: Sequence[Account]) -> Mapping[str, Verdict | None]:
    """Return the verdicts that the form changes. Raises: InvalidAdvertiser, NotAllowedNow."""
    typed = re.findall(r"[^\s,;]+", request.form.get("accounts", ""))
    if len(typed) > MAX_OFFERED:
        raise NotAllowedNow(_("Please add at most {} accounts at once.").format(MAX_OFFERED))
    changes: dict[str, Verdict | None] = {}
    for one in accounts:
        if one.advertiser_id in request.form.getlist("allowed"):
            changes[one.advertiser_id] = one.verdict if one.is_allowed else one.if_allowed
        elif one.is_allowed and one.advertiser_id in request.form.getlist("was_allowed"):
            changes[one.advertiser_id] = None
    for added in map(parse_advertiser, typed):
        changes[added.name] = changes.get(added.name) or Verdict.PARTNER
    return changes


def _offers_mail(domain: DomainName) -> bool:
    return site().sends_mail and not services().subscriptions.cover_brand(require_user().id, domain)


def _alert(domain: DomainName) -> Alert | None:
    return next(iter(services().catalogue.read(read_alerts, require_user().id, domain)), None)


def _alerts() -> Alerts:
    if (alerts := services().alerts) is None:
        raise NotFound("this site has no brand alerts")
    return alerts


def _done(address: str, words: str) -> Response:
    response = redirect(address, HTTPStatus.SEE_OTHER)
    leave_note(response, Note(words))
    return response

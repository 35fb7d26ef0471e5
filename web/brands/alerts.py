"""Views for brand alerts: the settings form, and the page on which findings are reviewed.

An agency wants to know who else advertises with its client's name. It creates an alert for
`oak.example` with the brand word "Oak", and ticks the advertiser accounts that may use that word.
Each other advertiser or look-alike domain that uses the word is a *finding* to be reviewed.

A *verdict* says whether an advertiser is the domain's own account, a partner or somebody else; the
first two may use the brand. See `ppcfetch.brand_alerts`.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus

from flask import Blueprint, g, make_response, redirect, render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.brand_alerts.accounts import (
    MAX_OFFERED_ACCOUNTS,
    BrandAccount,
    read_brand_accounts,
)
from ppcfetch.brand_alerts.ads import MAX_ADVERTISERS
from ppcfetch.brand_alerts.alerts import Alert, read_alerts
from ppcfetch.brand_alerts.companies import read_companies
from ppcfetch.brand_alerts.findings import FINDINGS_PER_PAGE, Review
from ppcfetch.brand_alerts.matching import DISTINCTIVE_LENGTH, MAX_WORDS
from ppcfetch.brand_alerts.progress import has_pending_search
from ppcfetch.brand_alerts.suspects import LARGE_SUSPECT_ADS, MAX_CHECKED_SUSPECTS
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.request import AlreadyFresh, ReadAll, Trigger
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_advertiser, parse_target
from ppcfetch.errors import InvalidAdvertiser, NotAllowedNow
from ppcfetch.formatting import _, plural
from ppcfetch.inbox.reviews import read_review
from ppcfetch.name_search.results import read_cached_suggestions
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.domain_page.selection import parse_enum
from web.http.flash import FlashMessage, set_flash
from web.http.requests import request_look_up
from web.http.visitor import is_guest, require_user, services, site
from web.inbox.menu import count_pending_reviews
from web.review import rows
from web.review.rows import REVIEW_LABELS

blueprint = Blueprint("brands", __name__, url_prefix="/brands")


@blueprint.get("")
def index() -> Response:
    """List the user's alerts, or redirect to the alert for the submitted `domain`."""
    if typed := request.args.get("domain", "").strip():
        return redirect(url_for("brands.show", domain=DomainName.parse(typed).name))
    # `read(function, *args)` calls the function with a database connection and those arguments.
    user_id, read = require_user().id, services().catalogue.read
    # The number of companies that await review, by alert ID.
    counts: Counter[int] = Counter()
    for company in read(read_companies, user_id):
        counts.update({suspect.alert_id for suspect in company})
    page = render_template("brands/index.html", alerts=read(read_alerts, user_id), counts=counts)
    return make_response(page)


@blueprint.get("/<domain>")
def show(domain: str) -> Response:
    """List an alert's findings, filtered by review, or show the form if there is no alert yet."""
    brand, read = DomainName.parse(domain), services().catalogue.read
    alert = _find_alert(brand)
    if alert is None:
        return _render_look_up(brand) or _render_form(brand)
    review_filter = parse_enum(Review, request.args.get("review")) or Review.UNKNOWN
    user_id, page_number = require_user().id, rows.requested_page_number()
    findings = read(read_review, user_id, alert.id, review_filter, page=page_number)
    count_pending_reviews()  # Updates the menu's count of pending reviews.
    page = render_template(
        "brands/findings.html",
        alert=alert,
        found=findings,
        suggestions_by_search=read(read_cached_suggestions, alert.searches),
        is_following_up=read(has_pending_search, alert.id),
        has_subscription=services().subscriptions.cover_brand(user_id, brand),
        chosen=review_filter,
        reviews=REVIEW_LABELS,
        max_advertisers=MAX_ADVERTISERS,
        max_checked=MAX_CHECKED_SUSPECTS,
        large_suspect_ads=LARGE_SUSPECT_ADS,
    )
    return make_response(page)


@blueprint.get("/<domain>/settings")
def edit(domain: str) -> Response:
    """Show an alert's settings form. For a new alert, the domain is looked up first."""
    brand = DomainName.parse(domain)
    if _find_alert(brand):
        return _render_form(brand)
    return _render_look_up(brand) or _render_form(brand)


@blueprint.post("/<domain>/look-up")
def look_up(domain: str) -> Response:
    """Request the check that finds the accounts which a new alert's form offers."""
    brand = DomainName.parse(domain)
    g.back = url_for("brands.edit", domain=brand.name)
    with suppress(AlreadyFresh):
        request_look_up(brand, require_user().id, Trigger.CLICK, read_all=ReadAll.NO)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/<domain>/settings")
def save(domain: str) -> Response:
    """Create or update an alert. On invalid input, show the form again with the user's entries."""
    brand, user_id = DomainName.parse(domain), require_user().id
    accounts = services().catalogue.read(read_brand_accounts, brand, user_id)
    try:
        verdicts = _submitted_verdicts(accounts)
        services().alerts.save(user_id, brand, request.form.get("words", ""), verdicts)
        if "mail" in request.form and _offers_mail(brand):
            at_once = SubscriptionOptions(frequency=Frequency.AT_ONCE)
            services().subscriptions.add_or_resume_mail(user_id, at_once)
    except (NotAllowedNow, InvalidAdvertiser) as error:
        return _render_form(brand, str(error))
    return _redirect_with_flash(url_for("brands.show", domain=brand.name), _("Saved."))


@blueprint.post("/<domain>/reviews")
def review(domain: str) -> Response:
    """Give all selected findings the submitted review."""
    brand = DomainName.parse(domain)
    new_review = parse_enum(Review, request.form.get("review"))
    selected = set(request.form.getlist("finding"))
    if new_review is None or len(selected) > FINDINGS_PER_PAGE:
        raise BadRequest
    services().alerts.review(
        require_user().id, brand, list(map(parse_target, selected)), new_review
    )
    review_filter, page = request.args.get("review"), request.args.get("page")
    url = url_for("brands.show", domain=brand.name, review=review_filter, page=page)
    if not selected:
        return _redirect_with_flash(url, _("Select at least one finding first."))
    message = plural(len(selected), "{} finding was marked.", "{} findings were marked.")
    return _redirect_with_flash(url, message)


@blueprint.post("/<domain>/delete")
def delete(domain: str) -> Response:
    """Delete the alert."""
    services().alerts.delete(require_user().id, DomainName.parse(domain))
    next_page = "pages.home" if is_guest() else "brands.index"
    return _redirect_with_flash(url_for(next_page), _("Deleted."))


def _render_look_up(domain: DomainName) -> Response | None:
    """Return the page that asks to check the domain first, or None if the form can be shown.

    Without the domain's accounts to tick, an alert would accuse the brand's own company. So the
    form waits until a check has ended, in whichever way. The page has a link with the argument
    `unchecked`, for a user who wants to skip the check.
    """
    state = services().catalogue.state(domain)
    has_ended_check = any(check.state is not CheckState.ACTIVE for check in state.checks)
    if has_ended_check or "unchecked" in request.args:
        return None
    user_id = require_user().id
    is_waiting = any(services().requesters.include(check.id, user_id) for check in state.checks)
    page = render_template("brands/look_up.html", domain=domain, is_waiting=is_waiting)
    return make_response(page)


def _render_form(domain: DomainName, problem: str | None = None) -> Response:
    """Render the settings form. `problem` says why a submitted form was rejected."""
    alert = _find_alert(domain)
    if alert and not alert.is_own:  # Another user created it, so this user's form starts afresh.
        alert = None
    accounts = services().catalogue.read(read_brand_accounts, domain, require_user().id)
    if alert:
        words = ", ".join(alert.words)
    else:
        words = _suggest_brand_word(domain)

    if problem:  # Keep what the user has entered.
        allowed = request.form.getlist("allowed")
        wants_mail = "mail" in request.form
        status = HTTPStatus.UNPROCESSABLE_ENTITY
    else:
        is_new = alert is None
        allowed = _preticked_accounts(accounts, is_new_alert=is_new)
        wants_mail = is_new
        status = HTTPStatus.OK
    page = render_template(
        "brands/form.html",
        domain=domain,
        alert=alert,
        accounts=accounts,
        is_checked=services().catalogue.state(domain).last_complete is not None,
        verdicts=VERDICT_LABELS,
        words=request.form.get("words", words),
        allowed=allowed,
        offers_mail=_offers_mail(domain),
        wants_mail=wants_mail,
        problem=problem,
        max_words=MAX_WORDS,
    )
    return make_response(page, status)


def _preticked_accounts(accounts: Sequence[BrandAccount], *, is_new_alert: bool) -> list[str]:
    """Return the IDs of the accounts that the user has allowed to use the brand.

    A new alert adds those that count as own or as partners by an operator's or an inferred verdict.
    """
    advertiser_ids = []
    for account in accounts:
        seems_allowed = account.effective_verdict in {Verdict.OWN, Verdict.PARTNER}
        if account.is_allowed or (is_new_alert and seems_allowed):
            advertiser_ids.append(account.advertiser_id)
    return advertiser_ids


def _suggest_brand_word(domain: DomainName) -> str:
    """Return a domain's first word if it is long enough to be distinctive, else all its words."""
    words = domain.unicode.partition(".")[0].title().split("-")
    if len(words[0]) > DISTINCTIVE_LENGTH:
        return words[0]
    return " ".join(words)


def _submitted_verdicts(accounts: Sequence[BrandAccount]) -> Mapping[str, Verdict | None]:
    """Return the form's verdicts by advertiser ID, with None for an account that was unticked.

    Raises: InvalidAdvertiser, NotAllowedNow.
    """
    typed_ids = re.findall(r"[^\s,;]+", request.form.get("accounts", ""))
    if len(typed_ids) > MAX_OFFERED_ACCOUNTS:
        raise NotAllowedNow(
            _("Please add at most {} accounts at once.").format(MAX_OFFERED_ACCOUNTS)
        )
    ticked_ids = request.form.getlist("allowed")
    ids_shown_as_allowed = request.form.getlist("was_allowed")
    changes: dict[str, Verdict | None] = {}
    for account in accounts:
        is_ticked = account.advertiser_id in ticked_ids
        if is_ticked and account.is_allowed:  # The user's earlier verdict stays.
            changes[account.advertiser_id] = account.verdict
        elif is_ticked:  # `verdict_if_allowed` is the verdict that a new tick gives this account.
            changes[account.advertiser_id] = account.verdict_if_allowed
        elif account.is_allowed and account.advertiser_id in ids_shown_as_allowed:
            # Remove only a verdict that this form showed, not one given elsewhere meanwhile.
            changes[account.advertiser_id] = None
    for advertiser in map(parse_advertiser, typed_ids):
        changes[advertiser.name] = changes.get(advertiser.name) or Verdict.PARTNER
    return changes


def _offers_mail(domain: DomainName) -> bool:
    """Return whether the site sends mail and none of the user's subscriptions covers the brand."""
    return site().sends_mail and not services().subscriptions.cover_brand(require_user().id, domain)


def _find_alert(domain: DomainName) -> Alert | None:
    alerts = services().catalogue.read(read_alerts, require_user().id, domain)
    return alerts[0] if alerts else None


def _redirect_with_flash(url: str, message: str) -> Response:
    response = redirect(url, HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(message))
    return response

"""Build the status bar of a domain page for the person who is looking at it.

The bar says, for example, "Checked 3 days ago" beside the button "Check now". `freshness` chooses
its text and button. This module reads what that choice needs from the database, and adds what the
button would cost this user and whether they would have to wait.
"""

from dataclasses import replace

from flask import request

from ppcfetch.accounts.users import User
from ppcfetch.archive.only_country import no_ads_note
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.completion import read_completing_price
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.billing.agreement import RemainingCost, read_remaining_cost
from ppcfetch.checks.billing.price import CheckPrice, read_price
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.postgres.promotion import promotion_refusal
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.formatting import _
from web.domain_page.bar import EMPTY_HTML, BarAction, BarState, FreshnessBar, join_details
from web.domain_page.freshness import (
    bar_for,
    offers_to_continue,
    with_price,
    without_preview_progress,
)
from web.domain_page.limits import describe_refusal, within_limits
from web.domain_page.outcome import link_to_outcome
from web.http.visitor import current_user, services, site
from web.rendering.costs import allowance_left, describe_coming_wait

WITHDRAWN = _(
    "Your request was withdrawn. There were other requests for this check, so it continued."
)
_WITHDRAWN_AND_STOPPED = _(
    "Your request was withdrawn. A list, a watch or somebody else still wants this check, so it"
    " goes on when somebody chooses “Read all”, or later if the rest fits a watcher’s share."
)


def build_bar(page: DomainPage, *, are_cards_filled: bool = True) -> FreshnessBar:
    """Build the status bar with the current user's costs and limits.

    `are_cards_filled` means that no visible ad still lacks its text or picture.
    """
    user, read = current_user(), services().catalogue.read
    unfinished = _unfinished_check(page)
    is_active = unfinished is not None and unfinished.state is CheckState.ACTIVE

    has_requested = False
    if user and unfinished and is_active:
        has_requested = services().requesters.include(unfinished.id, user.id)
    remaining_cost = _read_remaining_cost(unfinished)
    # A limit may keep the user from moving the check to the front of the queue, or paying for it.
    refusal = None
    if user and unfinished:
        refusal = read(promotion_refusal, unfinished.id, user.id, site().check_limits)

    described_page = page
    if user is None and are_cards_filled:
        described_page = without_preview_progress(page)
    bar = bar_for(
        described_page,
        site().stale_window,
        user,
        requested=has_requested,
        remaining_cost=remaining_cost,
        refusal=describe_refusal(refusal),
        outcome=link_to_outcome(page),
    )
    bar = _explain_empty_page(bar, page, user)
    bar = within_limits(bar, page)

    starts_billed_check = bar.action is BarAction.CHECK and site().source.is_billed
    if is_active or not starts_billed_check:
        return bar
    if unfinished:
        return _with_wait_to_continue(bar, page, unfinished, remaining_cost)
    return _with_cost_of_new_check(bar, page)


def _with_cost_of_new_check(bar: FreshnessBar, page: DomainPage) -> FreshnessBar:
    """Add what a new check would cost, and whether the provider's limits would delay it."""
    price = _read_check_price(bar, page)
    bar = with_price(bar, price, allowance_left(price.default_ceiling))
    # A check for missing ads may not use the searches that are kept for first pages.
    urgency = Urgency.LOOK_UP if bar.reads_missing_ads else Urgency.FIRST
    return bar.with_details(describe_coming_wait(price.estimate, urgency))


def _with_wait_to_continue(
    bar: FreshnessBar, page: DomainPage, check: Check, remaining_cost: RemainingCost | None
) -> FreshnessBar:
    """Add whether continuing a stopped check would be delayed. Its bar already has the cost."""
    price = remaining_cost.price if remaining_cost else _read_check_price(bar, page)
    searches = price.estimate - price.restart
    return bar.with_details(describe_coming_wait(searches, Urgency.FIRST, check.pages))


def _read_check_price(bar: FreshnessBar, page: DomainPage) -> CheckPrice:
    read = services().catalogue.read
    if bar.reads_missing_ads:
        return read(read_completing_price, page.domain, site().depth)
    return read(read_price, page.domain.name, site().depth)


def _unfinished_check(page: DomainPage) -> Check | None:
    """Return the latest check if it is active, or if it has stopped and can be continued."""
    latest = page.latest
    if latest is None:
        return None
    can_be_continued = latest.needs_consent or offers_to_continue(page, site().stale_window)
    if latest.state is CheckState.ACTIVE or can_be_continued:
        return latest
    return None


def _read_remaining_cost(unfinished: Check | None) -> RemainingCost | None:
    """Return what finishing a check will cost; None without such a check or a provider's quota."""
    if not site().source.is_billed:
        return None
    read = services().catalogue.read
    quota = read(read_quota)
    if not (quota and unfinished):
        return None
    user = current_user()
    user_id = user.id if user else None
    per_day = site().pages_per_day
    return read(read_remaining_cost, quota, unfinished, user_id=user_id, per_day=per_day)


def _explain_empty_page(bar: FreshnessBar, page: DomainPage, user: User | None) -> FreshnessBar:
    """Adapt the bar of a page without ads to a one-country site, the demo, or a visitor."""
    has_no_ads, is_unchecked = bar.state is BarState.NONE, bar.state is BarState.UNKNOWN
    if has_no_ads and site().only_country:
        return replace(bar, headline=no_ads_note(site().only_country))
    if (has_no_ads or is_unchecked) and is_unknown_to_demo(page):
        if user is None:  # Signing in would not help.
            bar = replace(bar, action=BarAction.NOTHING)
        return replace(bar, headline=_("The demo has only invented domains."), detail=EMPTY_HTML)
    if is_unchecked and not (user or page.domain.advertiser_id):
        offer = _("Sign in, and we will find out whose Google ads lead to it.")
        return replace(bar, detail=join_details(offer))
    return bar


def is_unknown_to_demo(page: DomainPage) -> bool:
    """Return whether a domain lacks ads only because the archive is an emulator.

    Before a check, that is certain only for names outside `.example`, where the demo's domains are.
    """
    domain = page.domain
    has_ads = page.ads or page.extent.is_partial
    is_demo = site().invented
    if not is_demo or has_ads or domain.advertiser_id or domain.name in site().examples:
        return False
    return page.last_complete is not None or not domain.name.endswith(".example")


def withdrawal_notice(bar: FreshnessBar) -> str | None:
    """Explain why the check has not ended, if the user has just withdrawn their request."""
    if bar.check_id is None or request.args.get("withdrawn", type=int) != bar.check_id:
        return None
    if bar.state == BarState.ASKING:
        return _WITHDRAWN_AND_STOPPED
    if bar.is_live and bar.action is not BarAction.STOP:
        return WITHDRAWN
    return None

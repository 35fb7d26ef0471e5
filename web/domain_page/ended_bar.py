"""Build the status bar of a domain page between checks: how the last one ended, and when.

For example: "Checked 2 hours ago: 6 new ads since 27 December.", or "The check failed."
`page.latest` is the newest check, and `page.last_complete` the newest that read to the last page.
`freshness` calls this module and adds the button.
"""

from dataclasses import replace
from datetime import timedelta

from markupsafe import Markup, escape

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.words import (
    MISSING_ADS_NOTE,
    POLITICAL_NOTE,
    count_ads,
    count_pages,
    describe_loss,
    describe_no_ads,
    public_error,
)
from ppcfetch.checks.billing.agreement import RemainingCost
from ppcfetch.checks.billing.page_count import expected_page_range
from ppcfetch.checks.billing.total_cost import describe_remaining_price
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.formatting import _, ago, format_moment, number
from web.domain_page.bar import (
    EMPTY_HTML,
    BarState,
    FreshnessBar,
    describe_reason,
    describe_total,
    join_details,
)
from web.domain_page.estimates import format_rough_duration
from web.rendering.costs import describe_allowance, describe_plan_balance
from web.rendering.formatting import time_tag

JUST_NOW = timedelta(minutes=1)
_UNCONFIRMED_LOSS = _(
    "The last check got fewer ads than the archive had reported. That is believed only if a check"
    " a day later agrees."
)


def agreement_bar(page: DomainPage, check: Check) -> FreshnessBar:
    """Return the bar of a check that stopped at its spending limit."""
    is_billed = bool(page.waiting.pace.quota)  # Only a provider that bills has a quota.
    if is_billed and not check.found:
        headline = _("The check has used its searches without a result.")
    elif check.is_short and not page.last_complete:
        # A short check of a partly downloaded domain adds to the ads already stored.
        headline = _("The newest {} have been found.").format(count_ads(page.ads))
    else:
        headline = _("The newest {} have been found.").format(count_ads(check.found))

    stop_notice = _("The check has stopped.")
    if check.finished_at and page.now - check.finished_at >= JUST_NOW:
        stop_notice = _("The check stopped {}.").format(ago(check.finished_at, page.now))
    return FreshnessBar(BarState.ASKING, headline, join_details(stop_notice))


def with_remaining_cost(
    bar: FreshnessBar,
    page: DomainPage,
    check: Check,
    *,
    user: User | None,
    remaining_cost: RemainingCost | None,
) -> FreshnessBar:
    """Add to the bar of a stopped check what finishing the check costs.

    `remaining_cost` counts billed requests ("searches"). If requests are free, it is None, and the
    bar estimates pages and time instead.
    """
    if not remaining_cost:
        return bar.with_details(_describe_remaining_pages(page, check))

    price = remaining_cost.price
    parts = [describe_remaining_price(check, price)]
    if user:
        quota, allowance = page.waiting.pace.quota, remaining_cost.allowance
        parts.append(describe_plan_balance(quota, price.estimate, allowance))
        parts.append(describe_allowance(allowance, price.estimate))
    return replace(bar.with_details(*parts), max_searches=price.ceiling)


def _describe_remaining_pages(page: DomainPage, check: Check) -> str:
    """Estimate how many pages a stopped check has left and, if possible, how long they take."""
    min_pages, _max_pages = expected_page_range(check)
    pages_left = max(1, min_pages - check.pages)
    if not (check.pages and check.started_at and page.waiting.last_page_at):
        return _("The rest takes about {}.").format(count_pages(pages_left))
    # Extrapolate from the time per page so far, but never faster than the rate limit allows.
    seconds_per_page = (page.waiting.last_page_at - check.started_at).total_seconds() / check.pages
    min_seconds = page.waiting.pace.time_for(pages_left).total_seconds()
    seconds = max(seconds_per_page * pages_left, min_seconds)
    return _("The rest takes about {}, {} at the current rate.").format(
        count_pages(pages_left), format_rough_duration(seconds)
    )


def ended_bar(
    page: DomainPage, latest: Check | None, max_age: timedelta, outcome: Markup = EMPTY_HTML
) -> FreshnessBar:
    """Return a bar that says how fresh the data is, and whether the latest check went wrong.

    `max_age` is the age at which a check becomes stale. `outcome` is what the latest check found,
    such as "6 new ads since 27 December".
    """
    if latest is None and page.advertiser:
        headline = _("This advertiser was never checked as a whole.")
        offer = _("A check finds all its ads, wherever they lead.")
        return FreshnessBar(BarState.UNKNOWN, headline, join_details(offer))
    if latest is None:
        return FreshnessBar(BarState.UNKNOWN, _("Not checked yet."))
    if page.last_complete is None:
        bar = _incomplete_bar(page, latest)
    elif latest.state is CheckState.DONE:
        return _checked_bar(page, page.last_complete, max_age, outcome)
    else:
        bar = _with_interruption(_checked_bar(page, page.last_complete, max_age), latest, outcome)
    if page.is_failing and latest.state is CheckState.CANCELLED:
        warning = _("Before that, the domain could not be checked completely.")
        return replace(bar.with_details(warning), is_warning=True)
    return bar


def _with_interruption(bar: FreshnessBar, latest: Check, outcome: Markup) -> FreshnessBar:
    """Add to the bar of an older, complete check that the `latest` check was stopped or failed."""
    partial_result = EMPTY_HTML
    if outcome:
        partial_result = escape(_("It had found {}.")).format(outcome)
    requested_at = time_tag(latest.asked_at, format_moment(latest.asked_at))
    if latest.state is CheckState.CANCELLED:
        ending = escape(_("The check of {} was stopped.")).format(requested_at)
        detail = join_details(bar.detail, ending, partial_result)
        return replace(bar, state=BarState.STOPPED, detail=detail)

    if latest.found:
        ending = escape(_("The check of {} ended early.")).format(requested_at)
    else:
        ending = escape(_("The check of {} failed.")).format(requested_at)
    if latest.broke_off:
        caveat = _("Running ads are counted as of the last complete check.")
        detail = join_details(ending, partial_result, _describe_broken_listing(latest), caveat)
    else:
        reference = _("Reference {}.").format(latest.id)
        detail = join_details(ending, partial_result, reference, bar.detail)
    return replace(bar, state=BarState.FAILED, detail=detail, is_warning=True)


def _describe_broken_listing(check: Check) -> str:
    """Say after how many of the expected ads the archive's listing ended prematurely."""
    template = _("The archive’s list broke off after {} of {} ads.")
    return template.format(number(check.found), describe_total(check.total, check))


def _incomplete_bar(page: DomainPage, latest: Check) -> FreshnessBar:
    """Return the bar of a domain whose checks have all failed or been stopped."""
    if page.ads:
        return _partial_bar(page, latest)
    if latest.state is CheckState.CANCELLED:
        detail = _("The check was stopped before anything was found.")
        return FreshnessBar(BarState.STOPPED, _("Not checked yet."), join_details(detail))
    reason = describe_reason(public_error(latest.error))
    details = join_details(reason, _("Reference {}.").format(latest.id))
    return FreshnessBar(BarState.FAILED, _("The check failed."), details, is_warning=True)


def _partial_bar(page: DomainPage, latest: Check) -> FreshnessBar:
    """Return the bar of a domain that has some ads, although no check is complete."""
    if page.total:
        total = describe_total(page.total, latest)
        progress = _("{} of {} ads were found").format(number(page.ads), total)
    else:
        progress = _("{} were found").format(count_ads(page.ads))
    if latest.state is CheckState.CANCELLED:
        detail = _("{}, the most recently shown first.").format(progress)
        return FreshnessBar(BarState.STOPPED, _("Stopped."), join_details(detail))
    if latest.broke_off:
        ending = _describe_broken_listing(latest)
    elif latest.is_doubted:
        ending = _UNCONFIRMED_LOSS
    else:
        ending = _("Then the check failed. The most recently shown ads come first.")
    details = join_details(ending, _("Reference {}.").format(latest.id))
    return FreshnessBar(BarState.PARTIAL, f"{progress}.", details, is_warning=True)


def _checked_bar(
    page: DomainPage, complete: Check, max_age: timedelta, outcome: Markup = EMPTY_HTML
) -> FreshnessBar:
    """Return a bar with the age of the last complete check, and any caveat about its result."""
    checked_at = page.freshness.checked_at or complete.asked_at
    has_just_ended = page.now - checked_at < JUST_NOW
    age = _("just now") if has_just_ended else ago(checked_at, page.now)
    checked_time_tag = time_tag(checked_at, age)
    checked = escape(_("Checked {}.")).format(checked_time_tag)

    if page.ads == 0 and page.extent.is_lower_bound:
        empty_listing_notice = _("The archive reports ads, but has listed none of them.")
        detail = join_details(_describe_broken_listing(complete), checked)
        return FreshnessBar(BarState.PARTIAL, empty_listing_notice, detail, is_warning=True)
    if page.ads == 0:
        return _no_ads_bar(page, checked)
    # Almost all known ads were missing (`shrunk`), or their removal is confirmed (`lost`).
    if complete.shrunk or complete.lost:
        detail = join_details(_describe_missing_ads(complete))
        return FreshnessBar(BarState.SHRUNK, checked, detail, is_warning=True)

    caveat = _describe_undercount(page, complete)
    if complete.is_doubted:
        detail = join_details(caveat, _UNCONFIRMED_LOSS)
        return FreshnessBar(BarState.SHRUNK, checked, detail, is_warning=True)
    if page.freshness.is_stale(page.now, max_age):
        return FreshnessBar(BarState.STALE, checked, join_details(caveat), is_warning=True)
    bar = FreshnessBar(BarState.FRESH, checked, join_details(caveat))
    if not outcome:
        return bar
    # "No new ads" is an answer for somebody who has waited for the check, and a detail afterwards.
    if complete.new or has_just_ended:
        return replace(bar, headline=escape(_("Checked {}: {}.")).format(checked_time_tag, outcome))
    return replace(bar, note=escape(_("The last check found {}.")).format(outcome))


def _describe_undercount(page: DomainPage, complete: Check) -> str:
    """Warn if ads may be missing. The note above the chart says why."""
    if not page.extent.is_lower_bound:
        return ""
    if page.total and page.ads < page.total.lower:
        template = _("Only {} of {} ads were found.")
        return template.format(number(page.ads), describe_total(page.total, complete))
    return _("Some ads may be missing.")


def _no_ads_bar(page: DomainPage, checked: Markup) -> FreshnessBar:
    """Return the bar of a complete check without ads. `checked` says when that check was."""
    no_ads = _("Google’s archive lists no ads for this domain.")
    if page.is_political:
        return FreshnessBar(BarState.POLITICAL, POLITICAL_NOTE, checked)
    if page.domain.advertiser_id:
        no_ads = describe_no_ads(
            is_unknown=page.is_unknown_advertiser, is_confirmed=page.is_confirmed_advertiser
        )
    if page.is_unknown_advertiser:
        hint = _("Compare it with the address of the advertiser’s page in the archive.")
        return FreshnessBar(
            BarState.NO_ADVERTISER, no_ads, join_details(checked, hint), is_warning=True
        )
    return FreshnessBar(BarState.NONE, no_ads, checked)


def _describe_missing_ads(check: Check) -> str:
    """Explain why a check returned far fewer ads than were known before."""
    if check.lost:
        return describe_loss(check.lost)
    if not check.domain.advertiser_id:
        return MISSING_ADS_NOTE
    return _(
        "Almost none of its known ads were returned: they were taken down, or the archive has"
        " a fault. We kept what we had. The next check reads everything again."
    )

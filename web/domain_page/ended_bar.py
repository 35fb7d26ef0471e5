"""Build the status bar of a domain page between checks: how the last one ended, and when.

A check (`Fetch`) downloads a domain's ads from Google's ad archive. `page.latest` is the newest
check and `page.complete` the newest that read to the end. `freshness` calls this module and adds
the button.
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
from ppcfetch.checks.lifecycle.fetch import Fetch, FetchState
from ppcfetch.checks.lifecycle.postgres.agreement import RemainingCost
from ppcfetch.formatting import _, ago, format_moment, number, sanitise_text
from ppcfetch.watches.budget.cost import describe_rest_price
from web.domain_page.bar import EMPTY_HTML, BarState, FreshnessBar, describe_total, join_details
from web.domain_page.estimates import expected_page_range, format_rough_duration
from web.rendering.costs import (
    describe_allowance,
    describe_plan_balance,
)
from web.rendering.formatting import time_tag

JUST_NOW = timedelta(minutes=1)


def consent_bar(
    page: DomainPage, fetch: Fetch, user: User | None, rest: RemainingCost | None
) -> FreshnessBar:
    """Return the bar of a check that stopped at its spending limit, with the cost of finishing.

    `rest` is that cost in billed requests ("searches"). If requests are free, `rest` is None and
    the bar estimates pages and time instead.
    """
    # A short check (`is_refresh`) of a partly downloaded domain adds to the ads already stored.
    ad_count = fetch.found if page.complete or not fetch.is_refresh else page.ads
    headline = _("The newest {} have been found.").format(count_ads(ad_count))
    when = _("The check has stopped.")
    if fetch.finished_at and page.now - fetch.finished_at >= JUST_NOW:
        when = _("The check stopped {}.").format(ago(fetch.finished_at, page.now))
    if rest:
        price, parts = rest.price, [when, describe_rest_price(fetch, rest.price)]
        if user:
            parts.append(describe_plan_balance(page.waiting.pace.quota, price.estimate))
            parts.append(describe_allowance(rest.allowance, price.estimate))
        if not fetch.found:
            headline = _("The check has used its searches without a result.")
        return FreshnessBar(
            BarState.ASKING, headline, join_details(*parts), max_searches=price.ceiling
        )
    pages_left = max(1, expected_page_range(fetch)[0] - fetch.pages)
    detail = _("The rest takes about {}.").format(count_pages(pages_left))
    # Extrapolate from the time per page so far, but never faster than the rate limit allows.
    if fetch.pages and fetch.started_at and page.waiting.stored_at:
        seconds = (
            (page.waiting.stored_at - fetch.started_at).total_seconds() / fetch.pages * pages_left
        )
        seconds = max(seconds, page.waiting.pace.time_for(pages_left).total_seconds())
        detail = _("The rest takes about {}, {} at the current rate.").format(
            count_pages(pages_left), format_rough_duration(seconds)
        )
    return FreshnessBar(BarState.ASKING, headline, join_details(when, detail))


def ended_bar(
    page: DomainPage, latest: Fetch | None, window: timedelta, outcome: Markup = EMPTY_HTML
) -> FreshnessBar:
    """Return a bar that says how fresh the data is, and whether the latest check went wrong.

    `window` is the age at which a check becomes stale. `outcome` is what the latest check found,
    such as "6 new ads since 27 December".
    """
    if latest is None and page.advertiser:
        offer = _("A check finds all its ads, wherever they lead.")
        return FreshnessBar(
            BarState.UNKNOWN,
            _("This advertiser was never checked as a whole."),
            join_details(offer),
        )
    if latest is None:
        return FreshnessBar(BarState.UNKNOWN, _("Not checked yet."))
    if page.complete is None:
        return _incomplete_bar(page, latest)
    if latest.state is FetchState.DONE:
        return _checked_bar(page, page.complete, window, outcome)
    # The latest check was stopped or failed. Show the older, complete check, and add what happened.
    bar = _checked_bar(page, page.complete, window)
    partial_result = outcome and escape(_("It had found {}.")).format(outcome)
    requested_at = time_tag(latest.asked_at, format_moment(latest.asked_at))
    if latest.state is FetchState.CANCELLED:
        ending = Markup(_("The check of {} was stopped.")).format(requested_at)  # noqa: S704 - our catalogue
        return replace(
            bar, state=BarState.STOPPED, detail=join_details(bar.detail, ending, partial_result)
        )
    reference = _("Reference {}.").format(latest.id)
    ending = Markup(_("The check of {} ended early.")).format(requested_at)  # noqa: S704 - our catalogue
    if not latest.found:
        ending = Markup(_("The check of {} failed.")).format(requested_at)  # noqa: S704 - our catalogue
    detail = join_details(ending, partial_result, reference, bar.detail)
    if latest.broke_off:
        caveat = _("Running ads are counted as of the last complete check.")
        detail = join_details(ending, partial_result, _describe_break(latest), caveat)
    return replace(bar, state=BarState.FAILED, detail=detail, needs_care=True)


def _describe_break(check: Fetch) -> str:
    """Say after how many of the expected ads the archive's listing ended prematurely."""
    template = _("The archive’s list broke off after {} of {} ads.")
    return template.format(number(check.found), describe_total(check.total, check))


def _incomplete_bar(page: DomainPage, latest: Fetch) -> FreshnessBar:
    """Return the bar of a domain whose checks have all failed or been stopped."""
    total = describe_total(page.total, latest)
    reference = _("Reference {}.").format(latest.id)
    if page.ads:
        of_total = _("{} of {} ads were found").format(number(page.ads), total)
        progress = of_total if page.total else _("{} were found").format(count_ads(page.ads))
        if latest.state is FetchState.CANCELLED:
            detail = _("{}, the most recently shown first.").format(progress)
            return FreshnessBar(BarState.STOPPED, _("Stopped."), join_details(detail))
        ending = _("Then the check failed. The most recently shown ads come first.")
        ending = _describe_break(latest) if latest.broke_off else ending
        return FreshnessBar(
            BarState.PARTIAL, f"{progress}.", join_details(ending, reference), needs_care=True
        )
    if latest.state is FetchState.CANCELLED:
        detail = _("The check was stopped before anything was found.")
        return FreshnessBar(BarState.STOPPED, _("Not checked yet."), join_details(detail))
    error = sanitise_text(public_error(latest.error)).rstrip(".")
    reason = _("Reason: {}.").format(error) if error else ""
    headline = _("The check failed.")
    return FreshnessBar(BarState.FAILED, headline, join_details(reason, reference), needs_care=True)


def _checked_bar(
    page: DomainPage, complete: Fetch, max_age: timedelta, outcome: Markup = EMPTY_HTML
) -> FreshnessBar:
    """Return a bar with the age of the last complete check, and any caveat about its result."""
    checked_at = page.freshness.checked_at or complete.asked_at
    has_just_ended = page.now - checked_at < JUST_NOW
    age = _("just now") if has_just_ended else ago(checked_at, page.now)
    when = time_tag(checked_at, age)
    headline = Markup(_("Checked {}.")).format(when)  # noqa: S704 - our catalogue
    if page.ads == 0 and page.extent.is_lower_bound:
        unread = _("The archive reports ads, but has listed none of them.")
        detail = join_details(_describe_break(complete), headline)
        return FreshnessBar(BarState.PARTIAL, unread, detail, needs_care=True)
    if page.ads == 0:
        return _no_ads_bar(page, headline)
    # Almost all known ads were missing (`shrunk`), or their removal is confirmed (`lost`).
    if complete.shrunk or complete.lost:
        return FreshnessBar(
            BarState.SHRUNK,
            headline,
            join_details(_describe_missing_ads(complete)),
            needs_care=True,
        )
    caveat = ""
    if page.extent.is_lower_bound:  # The note above the chart says why.
        caveat = _("Some ads may be missing.")
        if page.total and page.ads < page.total.lower:
            template = _("Only {} of {} ads were found.")
            caveat = template.format(number(page.ads), describe_total(page.total, complete))
    if page.freshness.is_stale(page.now, max_age):
        return FreshnessBar(BarState.STALE, headline, join_details(caveat), needs_care=True)
    bar = FreshnessBar(BarState.FRESH, headline, join_details(caveat))
    if not outcome:
        return bar
    # "No new ads" is an answer for somebody who has waited for the check, and a detail afterwards.
    if complete.new or has_just_ended:
        return replace(bar, headline=escape(_("Checked {}: {}.")).format(when, outcome))
    return replace(bar, note=escape(_("The last check found {}.")).format(outcome))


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
            BarState.NO_ADVERTISER, no_ads, join_details(checked, hint), needs_care=True
        )
    return FreshnessBar(BarState.NONE, no_ads, checked)


def _describe_missing_ads(check: Fetch) -> str:
    """Explain why a check returned far fewer ads than were known before."""
    if check.lost:
        return describe_loss(check.lost)
    if not check.domain.advertiser_id:
        return MISSING_ADS_NOTE
    return _(
        "Almost none of its known ads were returned: they were taken down, or the archive has"
        " a fault. We kept what we had. The next check reads everything again."
    )

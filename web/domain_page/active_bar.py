"""Build the status bar of a domain page during a check: why it waits, or how far it has come.

For example: "Number 3 in the queue.", or "Checking again. 6 new ads so far." `page.waiting` has the
facts. Its `pace` is the state of the rate limit towards the archive, and its `forecast` says when
that limit lets this check send its next and its last request. A "search" is one request that a
provider such as SerpApi bills. `freshness` calls this module and adds the button.
"""

from dataclasses import replace
from datetime import timedelta

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.views import DomainPage, WaitStatus
from ppcfetch.catalogue.words import count_ads, public_error
from ppcfetch.checks.billing.agreement import RemainingCost
from ppcfetch.checks.billing.allowance import PAYER_LIMITS
from ppcfetch.checks.billing.page_count import expected_page_range
from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.checks.permits.forecast import Forecast
from ppcfetch.checks.permits.shortage import Shortage, describe_earliest_search
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import (
    _,
    day,
    duration,
    format_moment,
    number,
    plural,
    rough_duration,
    sanitise_text,
)
from ppcfetch.queue.pause import Pause
from web.domain_page.bar import (
    BarState,
    FreshnessBar,
    describe_reason,
    describe_total,
    join_details,
)
from web.domain_page.estimates import (
    PICKUP_TIME,
    describe_queue_wait,
    describe_time_left,
)
from web.rendering.costs import (
    count_searches,
    describe_hourly_limit,
    describe_plan_balance,
    describe_shortfall,
)

_LOCAL_WAIT_REASONS = frozenset({*PAYER_LIMITS, WaitReason.DISK_FULL})
"""These reasons would make a job wait even if the archive were reachable."""


def active_bar(
    page: DomainPage, check: Check, user: User | None, remaining_cost: RemainingCost | None
) -> FreshnessBar:
    """Return the bar of an active check, without its button.

    `remaining_cost` is None if requests are free.
    """
    return _waiting_bar(page, check, user) or _running_bar(page, check, remaining_cost)


def _waiting_bar(page: DomainPage, check: Check, user: User | None) -> FreshnessBar | None:
    """Return the bar of a paused, postponed or queued check; None to show its progress."""
    waiting = page.waiting
    ads_so_far = ""
    if check.found:
        ads_so_far = _describe_ads_so_far(page, check)

    if waiting.pause is not None:
        is_operator = user is not None and user.operator
        detail = join_details(_describe_pause(waiting.pause, is_operator=is_operator), ads_so_far)
        return FreshnessBar(BarState.PAUSED, _("Checks are paused."), detail, is_warning=True)
    if _waits_for_archive(waiting):
        detail = join_details(waiting.pace.sentence, _("You may close this page."), ads_so_far)
        return FreshnessBar(
            BarState.RESTING, _("Waiting for the archive."), detail, is_warning=True
        )
    if waiting.resumes_at is not None and waiting.resumes_at > page.now:
        return _postponed_bar(waiting, waiting.resumes_at - page.now, ads_so_far)
    # If only the rate limit delays the check, its forecast is more useful than a queue position.
    awaits_rate_limit = waiting.forecast and waiting.workers and not waiting.is_blocked
    if waiting.ahead is not None and not awaits_rate_limit:
        headline = _("Next in the queue.")
        if waiting.ahead:
            headline = _("Number {} in the queue.").format(number(waiting.ahead + 1))
        detail = join_details(describe_queue_wait(waiting, page.now), ads_so_far)
        return FreshnessBar(BarState.QUEUED, headline, detail)
    return None


def _waits_for_archive(waiting: WaitStatus) -> bool:
    """Return whether the rate limiter (`pace`) has suspended all requests, or sees an outage."""
    if waiting.pace.continues_at:
        return True
    would_wait_anyway = waiting.workers == 0 or waiting.reason in _LOCAL_WAIT_REASONS
    return bool(waiting.pace.outage) and not would_wait_anyway


def _postponed_bar(waiting: WaitStatus, delay: timedelta, ads_so_far: str) -> FreshnessBar:
    """Return the bar of a check that will be retried after `delay`."""
    retry = _("Trying again in {}.").format(duration(delay))
    is_warning = True
    match waiting.reason:
        # Spending limits: a user's budget of searches for automatic checks, or their allowance.
        case WaitReason.SHARE:
            headline = _("Waiting for its share of the plan.")
            sentences = [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DAILY_ALLOWANCE | WaitReason.MONTHLY_ALLOWANCE:
            headline = _("Waiting for an allowance.")
            sentences = [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DISK_FULL:
            headline = _("Our disk is full.")
            sentences = [retry]
        case WaitReason.RATE_LIMIT:
            headline = _("Waiting for its turn at the archive.")
            sentences = [retry, waiting.pace.sentence]
            is_warning = False
        case _:
            headline = _("Waiting for the archive.")
            sentences = [retry, describe_reason(public_error(waiting.error))]
    detail = join_details(*sentences, ads_so_far)
    return FreshnessBar(BarState.RESTING, headline, detail, is_warning=is_warning)


def _describe_pause(pause: Pause, *, is_operator: bool) -> str:
    """Explain why checks are paused. Only operators see who paused them."""
    parts = [describe_reason(pause.reason)]
    if is_operator:
        parts.append(
            _("By {}, since {}.").format(sanitise_text(pause.by), format_moment(pause.since))
        )
    if pause.ends_at:
        parts.append(_("The pause ends on {}.").format(format_moment(pause.ends_at)))
    parts.append(_("This check continues afterwards."))
    return " ".join(filter(None, parts))


def _running_bar(page: DomainPage, check: Check, cost: RemainingCost | None) -> FreshnessBar:
    """Return the progress bar of a check that is paging."""
    if check.pages == 0:
        return _starting_bar(page)
    min_pages, max_pages = expected_page_range(check)
    progress = None
    if max_pages:  # The total includes at least the page that is being read.
        progress = (check.pages, max(min_pages, check.pages + 1))
    outlook = _describe_outlook(page, check, cost)
    return FreshnessBar(
        state=BarState.RUNNING,
        headline=_running_headline(page, check),
        detail=join_details(_describe_ads_so_far(page, check), outlook, page.waiting.pace.sentence),
        progress=progress,
    )


def _describe_outlook(page: DomainPage, check: Check, cost: RemainingCost | None) -> str:
    """Say when a running check will end, or which limit will stop it."""
    pace, forecast = page.waiting.pace, page.waiting.forecast
    if forecast:
        time_left = _describe_forecast(forecast)
    else:
        time_left = describe_time_left(check, page.now, pace)
    if not cost:
        return time_left
    # A check that will be interrupted says so, instead of naming a time or what it needs.
    interruption = _describe_interruption(page.waiting, cost)
    if forecast is None or forecast.shortage is None:
        return interruption or time_left
    shortage = forecast.shortage
    if interruption:
        shortage = replace(shortage, searches=None)
    return join_details(_describe_shortage(shortage), interruption)


def _describe_shortage(shortage: Shortage) -> str:
    """Say which of a provider's limits is in the way and, if the check waits now, what it needs."""
    hourly_limit = describe_hourly_limit(shortage)
    if not shortage.is_waiting:
        return hourly_limit
    limit_name = _("the hour") if shortage.hourly_limit else _("the plan")
    wait = _("It waits until {} has room.").format(limit_name)
    if shortage.searches:
        template = _("It needs about {}, and waits until {} has room.")
        wait = template.format(count_searches(shortage.searches), limit_name)
    return join_details(wait, describe_earliest_search(shortage.earliest), hourly_limit)


def _describe_interruption(waiting: WaitStatus, cost: RemainingCost) -> str:
    """Say that the provider's quota, or else the check's own cap, will stop it; "" if neither."""
    allowed_searches = min(cost.price.estimate, cost.searches_left)
    shortfall = describe_shortfall(waiting.pace.quota, allowed_searches)
    if shortfall:
        return shortfall
    if allowed_searches < cost.price.estimate:
        template = _("It may use another {}, and then stops and offers the rest.")
        return template.format(count_searches(allowed_searches))
    return ""


def _starting_bar(page: DomainPage) -> FreshnessBar:
    """Return the bar of a check that has not received its first page, so its size is unknown."""
    forecast = page.waiting.forecast
    shortage = forecast.shortage if forecast else None
    if shortage and shortage.is_waiting and shortage.hourly_limit is None:
        return _plan_bar(page.waiting, shortage)
    if forecast is None or (forecast.next is not None and forecast.next <= PICKUP_TIME):
        detail = _("The first ads appear in a moment.")
        if page.ads:
            detail = _("Any new ads will be added to those below.")
        return FreshnessBar(BarState.STARTING, _("Asking the archive."), join_details(detail))
    sentences = []
    if forecast.next is not None:
        sentences.append(_("The check starts in about {}.").format(rough_duration(forecast.next)))
    if shortage:
        sentences.append(_describe_shortage(shortage))
    detail = join_details(*sentences, page.waiting.pace.sentence)
    return FreshnessBar(BarState.QUEUED, _("Waiting for its turn at the archive."), detail)


def _plan_bar(waiting: WaitStatus, shortage: Shortage) -> FreshnessBar:
    """Return the bar of a check that cannot start until the provider's plan has more searches."""
    quota = waiting.pace.quota
    if quota and quota.renews_on:
        renewal = _("It renews on {}.").format(day(quota.renews_on))
    else:
        renewal = _("The operator can add more.")
    detail = join_details(_describe_shortage(shortage), describe_plan_balance(quota), renewal)
    headline = _("Waiting for more searches in the plan.")
    return FreshnessBar(BarState.RESTING, headline, detail, is_warning=True)


def _describe_forecast(forecast: Forecast) -> str:
    """Say when the check will end or, failing that, when its next page is due."""
    if forecast.knows_size and forecast.end is not None:
        return _("Done in about {}.").format(rough_duration(forecast.end))
    if forecast.ahead and forecast.next is not None:
        return _("The next page comes in about {}.").format(rough_duration(forecast.next))
    return ""


def _describe_ads_so_far(page: DomainPage, check: Check) -> str:
    """Count the new ads, or all ads found if earlier checks may have missed old ones."""
    if page.last_complete and not page.extent.is_lower_bound:
        return plural(check.new, "{} new ad so far.", "{} new ads so far.")
    return _("{} so far, the most recently shown first.").format(count_ads(check.found))


def _running_headline(page: DomainPage, check: Check) -> str:
    """Say whether this is a first check, and give the archive's total unless it is exceeded."""
    if page.last_complete:
        return _("Checking again.")
    if check.total is None or check.found > check.total.upper:
        return _("First check.")
    return _("First check of about {} ads.").format(describe_total(check.total, check))

"""Build the status bar of a domain page during a check: why it waits, or how far it has come.

A check (`Fetch`) downloads a domain's ads from Google's ad archive, page by page. A provider such
as SerpApi bills each request as a "search". `freshness` calls this module and adds the button.
"""

from datetime import timedelta

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.views import DomainPage, WaitStatus
from ppcfetch.catalogue.words import (
    count_ads,
    public_error,
)
from ppcfetch.checks.lifecycle.fetch import Fetch
from ppcfetch.checks.lifecycle.postgres.agreement import RemainingCost
from ppcfetch.checks.lifecycle.postgres.spending import PAYER_LIMITS
from ppcfetch.checks.permits.forecast import Forecast
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import (
    _,
    duration,
    format_moment,
    number,
    plural,
    rough_duration,
    sanitise_text,
)
from ppcfetch.queue.pause import Pause
from web.domain_page.bar import BarState, FreshnessBar, describe_total, join_details
from web.domain_page.estimates import (
    PICKUP_TIME,
    describe_queue_wait,
    describe_time_left,
    expected_page_range,
)
from web.rendering.costs import (
    count_searches,
    describe_hourly_limit,
    describe_shortfall,
)

_LOCAL_WAIT_REASONS = frozenset({*PAYER_LIMITS, WaitReason.DISK_FULL})
"""These reasons would make a job wait even if the archive were reachable."""


def active_bar(
    page: DomainPage, fetch: Fetch, user: User | None, rest: RemainingCost | None
) -> FreshnessBar:
    """Return the bar of an active check, without its button.

    `rest` is the check's remaining cost, or None if requests are free.
    """
    return _waiting_bar(page, fetch, user) or _running_bar(page, fetch, rest)


def _waiting_bar(page: DomainPage, fetch: Fetch, user: User | None) -> FreshnessBar | None:
    """Return the bar of a paused, postponed or queued check; None to show its progress."""
    waiting = page.waiting
    ads_so_far = _describe_ads_so_far(page, fetch) if fetch.found else ""
    if waiting.pause is not None:
        why = _describe_pause(waiting.pause, is_operator=user is not None and user.operator)
        return FreshnessBar(
            BarState.PAUSED, _("Checks are paused."), join_details(why, ads_so_far), needs_care=True
        )
    # `pace` is the rate limiter's state: all requests may be suspended, or failing (`outage`). An
    # outage is not blamed if the check would have to wait anyway.
    has_other_cause = waiting.workers == 0 or waiting.reason in _LOCAL_WAIT_REASONS
    if waiting.pace.continues_at or (waiting.pace.outage and not has_other_cause):
        detail = join_details(waiting.pace.sentence, _("You may close this page."), ads_so_far)
        return FreshnessBar(
            BarState.RESTING, _("Waiting for the archive."), detail, needs_care=True
        )
    if waiting.resumes_at is not None and waiting.resumes_at > page.now:
        return _postponed_bar(waiting, waiting.resumes_at - page.now, ads_so_far)
    # If only the rate limit delays the check, its forecast is more useful than a queue position.
    awaits_rate_limit = waiting.forecast and waiting.workers and not waiting.is_blocked
    if waiting.ahead is not None and not awaits_rate_limit:
        position = _("Number {} in the queue.").format(number(waiting.ahead + 1))
        headline = position if waiting.ahead else _("Next in the queue.")
        return FreshnessBar(
            BarState.QUEUED,
            headline,
            join_details(describe_queue_wait(waiting, page.now), ads_so_far),
        )
    return None


def _postponed_bar(waiting: WaitStatus, delay: timedelta, ads_so_far: str) -> FreshnessBar:
    """Return the bar of a check that will be retried after `delay`."""
    retry = _("Trying again in {}.").format(duration(delay))
    match waiting.reason:
        # Spending limits: a user's share of the searches for automatic checks, or their allowance.
        # `PAYER_LIMITS` has a sentence for each.
        case WaitReason.SHARE:
            headline, why = _("Waiting for its share of the plan."), [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DAILY_ALLOWANCE | WaitReason.MONTHLY_ALLOWANCE:
            headline, why = _("Waiting for an allowance."), [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DISK_FULL:
            headline, why = _("Our disk is full."), [retry]
        case WaitReason.RATE_LIMIT:
            detail = join_details(retry, waiting.pace.sentence, ads_so_far)
            return FreshnessBar(BarState.RESTING, _("Waiting for its turn at the archive."), detail)
        case _:
            error = sanitise_text(public_error(waiting.error)).rstrip(".")
            headline = _("Waiting for the archive.")
            why = [retry, error and _("Reason: {}.").format(error)]
    return FreshnessBar(BarState.RESTING, headline, join_details(*why, ads_so_far), needs_care=True)


def _describe_pause(pause: Pause, *, is_operator: bool) -> str:
    """Explain why checks are paused. Only operators see who paused them."""
    reason = sanitise_text(pause.reason).rstrip(".")
    parts = [_("Reason: {}.").format(reason)] if reason else []
    if is_operator:
        parts.append(
            _("By {}, since {}.").format(sanitise_text(pause.by), format_moment(pause.since))
        )
    if pause.ends_at:
        parts.append(_("The pause ends on {}.").format(format_moment(pause.ends_at)))
    return " ".join([*parts, _("This check continues afterwards.")])


def _running_bar(page: DomainPage, fetch: Fetch, cost: RemainingCost | None) -> FreshnessBar:
    """Return the progress bar, with the expected end or the limit that will stop the check."""
    if fetch.pages == 0:
        return _starting_bar(page)
    min_pages, max_pages = expected_page_range(fetch)
    current_page, pace, forecast = fetch.pages + 1, page.waiting.pace, page.waiting.forecast
    outlook = (
        _describe_forecast(forecast) if forecast else describe_time_left(fetch, page.now, pace)
    )
    if cost:
        # A limit that will interrupt the check replaces the time estimate: the check's own cap
        # (`searches_left`) or, more important, the provider's quota running out.
        searches = min(cost.price.estimate, cost.searches_left)
        if searches < cost.price.estimate:
            template = _("It may use another {}, and then stops and offers the rest.")
            outlook = template.format(count_searches(searches))
        needed_searches = forecast.requests if forecast and forecast.knows_size else searches
        outlook = describe_shortfall(pace.quota, needed_searches) or outlook
        outlook = f"{describe_hourly_limit(pace.quota)} {outlook}".strip() if forecast else outlook
    return FreshnessBar(
        state=BarState.RUNNING,
        headline=_running_headline(page, fetch),
        detail=join_details(_describe_ads_so_far(page, fetch), outlook, pace.sentence),
        progress=(fetch.pages, max(min_pages, current_page)) if max_pages else None,
    )


def _starting_bar(page: DomainPage) -> FreshnessBar:
    """Return the bar of a check that has not received its first page, so its size is unknown."""
    forecast = page.waiting.forecast
    if forecast is None or forecast.next <= PICKUP_TIME:
        detail = _("The first ads appear in a moment.")
        if page.ads:
            detail = _("Any new ads will be added to those below.")
        return FreshnessBar(BarState.STARTING, _("Asking the archive."), join_details(detail))
    when = _("The check starts in about {}.").format(rough_duration(forecast.next))
    headline = _("Waiting for its turn at the archive.")
    pace = page.waiting.pace
    return FreshnessBar(
        BarState.QUEUED,
        headline,
        join_details(when, describe_hourly_limit(pace.quota), pace.sentence),
    )


def _describe_forecast(forecast: Forecast) -> str:
    """Say when the check will end or, failing that, when its next page is due."""
    if forecast.knows_size:
        return _("Done in about {}.").format(rough_duration(forecast.end))
    if forecast.ahead:
        return _("The next page comes in about {}.").format(rough_duration(forecast.next))
    return ""


def _describe_ads_so_far(page: DomainPage, fetch: Fetch) -> str:
    """Count only new ads if an earlier check was complete, and otherwise all ads found."""
    if page.complete:
        return plural(fetch.new, "{} new ad so far.", "{} new ads so far.")
    return _("{} so far, the most recently shown first.").format(count_ads(fetch.found))


def _running_headline(page: DomainPage, fetch: Fetch) -> str:
    """Say whether this is a first check, and give the archive's total unless it is exceeded."""
    if page.complete:
        return _("Checking again.")
    if fetch.total is None or fetch.found > fetch.total.upper:
        return _("First check.")
    return _("First check of about {} ads.").format(describe_total(fetch.total, fetch))

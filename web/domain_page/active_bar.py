"""The words of the bar while a check is active: why it waits, or how far it has come."""

from datetime import timedelta

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.views import DomainPage, Waiting
from ppcfetch.catalogue.words import (
    count_ads,
    public_error,
)
from ppcfetch.errors import WaitReason
from ppcfetch.fetching.permits.forecast import Forecast
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.fetching.refresh.postgres.agreement import Rest
from ppcfetch.fetching.refresh.postgres.spending import PAYER_LIMITS
from ppcfetch.queue.pause import Pause
from ppcfetch.words import _, duration, moment, number, plural, roughly
from web.domain_page.bar import Bar, State, describe_total, joined
from web.domain_page.estimates import PROMPT, left_of, pages_of, wait_of
from web.rendering.costs import (
    count_searches,
    describe_hourly_limit,
    describe_shortfall,
)
from web.rendering.formatting import plain

_OWN_CAUSES = frozenset({*PAYER_LIMITS, WaitReason.DISK_FULL})
"""Reasons for which a job would wait even if the archive answered."""


def active_bar(page: DomainPage, fetch: Fetch, user: User | None, rest: Rest | None) -> Bar:
    """Return the bar of an active fetch, without its button."""
    return _waiting(page, fetch, user) or _running(page, fetch, rest)


def _waiting(page: DomainPage, fetch: Fetch, user: User | None) -> Bar | None:
    """Return the bar of a fetch that is not read at the moment."""
    waiting = page.waiting
    so_far = _so_far(page, fetch) if fetch.found else ""
    if waiting.pause is not None:
        why = _paused(waiting.pause, is_operator=user is not None and user.operator)
        return Bar(State.PAUSED, _("Checks are paused."), joined(why, so_far), needs_care=True)
    has_other_cause = waiting.workers == 0 or waiting.reason in _OWN_CAUSES
    if waiting.pace.continues_at or (waiting.pace.outage and not has_other_cause):
        detail = joined(waiting.pace.sentence, _("You may close this page."), so_far)
        return Bar(State.RESTING, _("Waiting for the archive."), detail, needs_care=True)
    if waiting.resumes_at is not None and waiting.resumes_at > page.now:
        return _resting(waiting, waiting.resumes_at - page.now, so_far)
    is_in_line = waiting.forecast and waiting.workers and not waiting.is_blocked
    if waiting.ahead is not None and not is_in_line:
        place = _("Number {} in the queue.").format(number(waiting.ahead + 1))
        headline = place if waiting.ahead else _("Next in the queue.")
        return Bar(State.QUEUED, headline, joined(wait_of(waiting, page.now), so_far))
    return None


def _resting(waiting: Waiting, rest: timedelta, so_far: str) -> Bar:
    """Return the bar of a fetch whose job is not due yet."""
    retry = _("Trying again in {}.").format(duration(rest))
    match waiting.reason:
        case WaitReason.SHARE:
            headline, why = _("Waiting for its share of the plan."), [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DAILY_ALLOWANCE | WaitReason.MONTHLY_ALLOWANCE:
            headline, why = _("Waiting for an allowance."), [PAYER_LIMITS[waiting.reason]]
        case WaitReason.DISK_FULL:
            headline, why = _("Our disk is full."), [retry]
        case WaitReason.RATE_LIMIT:
            detail = joined(retry, waiting.pace.sentence, so_far)
            return Bar(State.RESTING, _("Waiting for its turn at the archive."), detail)
        case _:
            error = plain(public_error(waiting.error)).rstrip(".")
            headline = _("Waiting for the archive.")
            why = [retry, error and _("Reason: {}.").format(error)]
    return Bar(State.RESTING, headline, joined(*why, so_far), needs_care=True)


def _paused(pause: Pause, *, is_operator: bool) -> str:
    """Return why a pool is paused. By whom is only for operators."""
    reason = plain(pause.reason).rstrip(".")
    parts = [_("Reason: {}.").format(reason)] if reason else []
    if is_operator:
        parts.append(_("By {}, since {}.").format(plain(pause.by), moment(pause.since)))
    if pause.ends_at:
        parts.append(_("The pause ends on {}.").format(moment(pause.ends_at)))
    return " ".join([*parts, _("This check continues afterwards.")])


def _running(page: DomainPage, fetch: Fetch, rest: Rest | None) -> Bar:
    if fetch.pages == 0:
        return _starting(page)
    least, most = pages_of(fetch)
    current, pace, forecast = fetch.pages + 1, page.waiting.pace, page.waiting.forecast
    left = _expected(forecast) if forecast else left_of(fetch, page.now, pace)
    if rest:
        own = min(rest.price.estimate, rest.searches_left)
        if own < rest.price.estimate:
            stop = _("It may use another {}, and then stops and offers the rest.")
            left = stop.format(count_searches(own))
        needed = forecast.requests if forecast and forecast.knows_size else own
        left = describe_shortfall(pace.quota, needed) or left
        left = f"{describe_hourly_limit(pace.quota)} {left}".strip() if forecast else left
    return Bar(
        state=State.RUNNING,
        headline=_size_of(page, fetch),
        detail=joined(_so_far(page, fetch), left, pace.sentence),
        progress=(fetch.pages, max(least, current)) if most else None,
    )


def _starting(page: DomainPage) -> Bar:
    """Return the bar of a check without a page, whose length nobody knows yet."""
    forecast = page.waiting.forecast
    if forecast is None or forecast.next <= PROMPT:
        detail = _("The first ads appear in a moment.")
        if page.ads:
            detail = _("Any new ads will be added to those below.")
        return Bar(State.STARTING, _("Asking the archive."), joined(detail))
    when = _("The check starts in about {}.").format(roughly(forecast.next))
    headline = _("Waiting for its turn at the archive.")
    pace = page.waiting.pace
    return Bar(
        State.QUEUED, headline, joined(when, describe_hourly_limit(pace.quota), pace.sentence)
    )


def _expected(forecast: Forecast) -> str:
    """Return when a check ends, or at least when it goes on."""
    if forecast.knows_size:
        return _("Done in about {}.").format(roughly(forecast.end))
    if forecast.ahead:
        return _("The next page comes in about {}.").format(roughly(forecast.next))
    return ""


def _so_far(page: DomainPage, fetch: Fetch) -> str:
    if page.complete:
        return plural(fetch.new, "{} new ad so far.", "{} new ads so far.")
    return _("{} so far, the most recently shown first.").format(count_ads(fetch.found))


def _size_of(page: DomainPage, fetch: Fetch) -> str:
    """Return what kind of check runs, with the archive's total unless it has found more."""
    if page.complete:
        return _("Checking again.")
    if fetch.total is None or fetch.found > fetch.total.upper:
        return _("First check.")
    return _("First check of about {} ads.").format(describe_total(fetch.total, fetch))

"""The freshness bar: what is known how well, what is happening, and one button."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from math import ceil

from markupsafe import Markup, escape

from ppcfetch.accounts.users import User
from ppcfetch.archive.ad import TotalRange
from ppcfetch.archive.pace import NOT_ITS_TURN, Pace
from ppcfetch.catalogue.backlog import describe
from ppcfetch.catalogue.views import DomainPage, Waiting
from ppcfetch.catalogue.words import (
    POLITICAL,
    SHRUNK,
    count_ads,
    count_pages,
    describe_loss,
    describe_no_ads,
    public_error,
)
from ppcfetch.database.engine import NO_ROOM
from ppcfetch.following.cost import describe_rest_price
from ppcfetch.permits.forecast import Forecast
from ppcfetch.queue.pause import Pause
from ppcfetch.refresh.fetch import Fetch, FetchReason, FetchState
from ppcfetch.refresh.postgres.agreement import Rest
from ppcfetch.refresh.postgres.spending import LIMITS, SHARE_USED
from ppcfetch.refresh.price import Price, describe_price
from ppcfetch.words import _, ago, duration, moment, number, plural, roughly
from web.rendering.costs import (
    count_searches,
    describe_allowance,
    describe_hourly_limit,
    describe_left,
    describe_shortfall,
)
from web.rendering.formatting import plain, time_tag

NOTHING = Markup()
ADS_PER_PAGE = 100
STEPS = (24 * 3600, 3600, 60)
"""Seconds. An estimate is rounded up to the largest of these that fits at least twice."""
SMALLEST_STEP = 5
MARGIN = 1.8
"""How much longer than a typical run an estimate is."""
SHARED_BY, SLOWEST_PAGE = 10, 60
"""Among how many checks the rate may be shared, and the seconds a page may take otherwise."""
NEARLY = 0.9
"""The share of the archive's own total that counts as complete, since that is rounded."""
PROMPT = timedelta(seconds=3)
"""A free worker has taken a job by then."""
JUST_NOW = timedelta(minutes=1)


class Action(StrEnum):
    """What the bar's button does."""

    NOTHING = "nothing"
    CHECK = "check"
    SIGN_IN = "sign in"
    STOP = "stop"
    """Withdraws the person's request."""
    END = "end"
    """Ends a fetch that others requested."""


@dataclass(frozen=True, slots=True)
class Bar:
    """What the bar shows."""

    state: str
    """A name for scripts and tests."""
    headline: str
    detail: Markup = NOTHING
    action: Action = Action.NOTHING
    label: str = ""
    needs_care: bool = False
    submits: bool = False
    """The page presses the button itself when it is opened."""
    progress: tuple[int, int] | None = None
    """Pages read and pages expected."""
    is_live: bool = False
    """Whether it will change soon."""
    fetch_id: int | None = None
    max_searches: int | None = None
    """The ceiling that it shows, which pressing the button accepts."""

    @property
    def spoken(self) -> str:
        """The sentence for screen readers, without markup."""
        parts = (escape(self.headline).striptags(), self.detail.striptags())
        return " ".join(part for part in parts if part)


def bar_for(
    page: DomainPage,
    window: timedelta,
    user: User | None = None,
    *,
    requested: bool = False,
    rest: Rest | None = None,
) -> Bar:
    """Return the bar for a visitor or a user, who may have requested the active fetch.

    `window` is the age at which a domain becomes stale. With a provider, `rest` is that of the
    active fetch.
    """
    latest = page.latest
    if latest is None or latest.state is not FetchState.ACTIVE:
        bar = _with_previews(_ended(page, latest, window), page)
        bar = replace(bar, fetch_id=latest.id if latest else None)
        return _with_button(bar, page, window, user)
    if page.waiting.needs_consent(page.now):
        button = Action.SIGN_IN if user is None else Action.CHECK
        bar = _with_previews(_asking(page, latest, user, rest), page)
        if user and rest and rest.allowance == 0:
            button = Action.NOTHING
        label = _("Sign in to read all") if user is None else _("Read all")
        return replace(bar, action=button, label=label, fetch_id=latest.id)
    bar = _waiting(page, latest, user) or _running(page, latest, rest)
    bar = replace(bar, is_live=True, fetch_id=latest.id)
    if user is None:
        return bar
    if requested:
        return replace(bar, action=Action.STOP, label=_("Stop and keep results"))
    if user.operator and page.waiting.error not in LIMITS:
        return replace(bar, action=Action.END, label=_("Stop for everyone"))
    is_queued = not latest.pages and latest.reason in {FetchReason.IMPORT, FetchReason.SCHEDULE}
    label = _("Check now") if is_queued else _("Keep it running")
    bar = replace(bar, action=Action.CHECK, label=label)
    if not (rest and rest.is_on_offer):
        return bar
    if rest.allowance is not None and rest.allowance < rest.price.estimate:
        return replace(bar, action=Action.NOTHING)
    return with_price(bar, rest.price)


def with_price(bar: Bar, price: Price, allowance: int | None = None) -> Bar:
    """Return a bar whose button is billed: a large check shows its price and waits for a click."""
    if not price.needs_agreement:
        return bar
    cost = _("“{}” costs {}.").format(bar.label, describe_price(price.estimate, price.ceiling))
    detail = _joined(bar.detail, cost, describe_allowance(allowance, price.estimate))
    return replace(bar, detail=detail, submits=False, max_searches=price.ceiling)


def pages_of(fetch: Fetch) -> tuple[int, int]:
    """Return the fewest and the most pages that a fetch may read, or zeros if that is unknown.

    A refresh reads only what was shown recently, so the archive's total says nothing about it.
    """
    if fetch.total is None or fetch.is_refresh:
        return 0, 0
    return ceil(fetch.total.lower / ADS_PER_PAGE), ceil(fetch.total.upper / ADS_PER_PAGE)


def wait_of(waiting: Waiting, now: datetime) -> str:
    """Return when a queued fetch starts, as a sentence; empty if that is unknown.

    Nobody knows at first whether a worker is free. An estimate that has passed already was too
    short, so it is never shorter than the time that was waited.
    """
    if waiting.ahead is None or waiting.since is None:
        return ""
    if not waiting.workers:
        return _("No worker is available, so this check has to wait.")
    if waiting.is_blocked:
        return _("Checks cannot start at the moment. This one will start as soon as possible.")
    waited = now - waiting.since
    turns = waiting.ahead + (waited > PROMPT)
    if not turns:
        return ""
    if waiting.typical is None:
        return _("All workers are busy.")
    seconds = turns / waiting.workers * waiting.typical.total_seconds()
    estimate = _rounded(max(seconds * MARGIN, waited.total_seconds()))
    return _("All workers are busy. This check should start within {}.").format(estimate)


def left_of(fetch: Fetch, now: datetime, pace: Pace | None = None) -> str:
    """Return when a running fetch ends, as a sentence; empty if that is unknown."""
    least, most = pages_of(fetch)
    if not most or fetch.started_at is None or fetch.pages == 0:
        return ""
    if fetch.pages >= most:
        return _("Almost done.")
    per_page = (now - fetch.started_at).total_seconds() / fetch.pages
    if pace and pace.per_second:
        # Neither the burst at its start nor a rest says how fast the other pages come.
        each = 1 / pace.per_second
        per_page = max(each, min(per_page, max(each * SHARED_BY, SLOWEST_PAGE)))
    seconds = (most - fetch.pages) * per_page * (MARGIN if least == most else 1)
    return _("Done within {}.").format(_rounded(seconds))


def describe_total(total: TotalRange | None, fetch: Fetch | None) -> str:
    """Return the archive's own range, such as 200–300, or why there is none.

    `fetch` is the latest one that could have read it.
    """
    if total is None and (fetch is None or fetch.pages == 0):
        return _("not asked yet")
    if total is None:
        return _("the archive gave no total")
    if total.lower == total.upper:
        return number(total.upper)
    return f"{number(total.lower)}–{number(total.upper)}"


def _rounded(seconds: float) -> str:
    step = next((step for step in STEPS if seconds >= 2 * step), SMALLEST_STEP)
    return duration(timedelta(seconds=max(ceil(seconds / step), 1) * step))


def _waiting(page: DomainPage, fetch: Fetch, user: User | None) -> Bar | None:
    """Return the bar of a fetch that is not read at the moment."""
    waiting = page.waiting
    so_far = _so_far(page, fetch) if fetch.found else ""
    if waiting.pause is not None:
        why = _paused(waiting.pause, is_operator=user is not None and user.operator)
        return Bar("paused", _("Checks are paused."), _joined(why, so_far), needs_care=True)
    if waiting.pace.continues_at:
        detail = _joined(waiting.pace.sentence, _("You may close this page."), so_far)
        return Bar("resting", _("Waiting for the archive."), detail, needs_care=True)
    if waiting.resumes_at is not None and waiting.resumes_at > page.now:
        retry = _("Trying again in {}.").format(duration(waiting.resumes_at - page.now))
        if waiting.error in LIMITS:
            is_share = waiting.error == SHARE_USED
            headline = (
                _("Waiting for its share of the plan.")
                if is_share
                else _("Waiting for an allowance.")
            )
            return Bar("resting", headline, _joined(waiting.error, so_far), needs_care=True)
        if (waiting.error or "").startswith(NO_ROOM):
            headline = _("Our disk is full.")
            return Bar("resting", headline, _joined(retry, so_far), needs_care=True)
        if (waiting.error or "").startswith(NOT_ITS_TURN):
            detail = _joined(retry, waiting.pace.sentence, so_far)
            return Bar("resting", _("Waiting for its turn at the archive."), detail)
        reason = plain(public_error(waiting.error))
        why = _("Reason: {}.").format(reason.rstrip(".")) if reason else ""
        headline = _("Waiting for the archive.")
        return Bar("resting", headline, _joined(retry, why, so_far), needs_care=True)
    is_in_line = waiting.forecast and waiting.workers and not waiting.is_blocked
    if waiting.ahead is not None and not is_in_line:
        place = _("Number {} in the queue.").format(number(waiting.ahead + 1))
        headline = place if waiting.ahead else _("Next in the queue.")
        return Bar("queued", headline, _joined(wait_of(waiting, page.now), so_far))
    return None


def _asking(page: DomainPage, fetch: Fetch, user: User | None, rest: Rest | None) -> Bar:
    """Return the bar of a check whose rest is long, so that somebody has to want it."""
    headline = _("The newest {} have been found.").format(count_ads(fetch.found))
    if rest:
        price, parts = rest.price, [describe_rest_price(fetch, rest.price)]
        if user:
            parts.append(describe_left(page.waiting.pace.quota, price.estimate))
            parts.append(describe_allowance(rest.allowance, price.estimate))
        if not fetch.found:
            headline = _("The check has used its searches without a result.")
        return Bar("asking", headline, _joined(*parts), max_searches=price.ceiling)
    pages = max(1, pages_of(fetch)[0] - fetch.pages)
    detail = _("The rest takes about {}.").format(count_pages(pages))
    if fetch.started_at and page.waiting.stored_at:
        seconds = (page.waiting.stored_at - fetch.started_at).total_seconds() / fetch.pages * pages
        seconds = max(seconds, page.waiting.pace.time_for(pages).total_seconds())
        detail = _("The rest takes about {}, {} at the current rate.").format(
            count_pages(pages), _rounded(seconds)
        )
    return Bar("asking", headline, _joined(detail))


def _paused(pause: Pause, *, is_operator: bool) -> str:
    """Return why a pool is paused. By whom is only for operators."""
    reason = plain(pause.reason).rstrip(".")
    parts = [_("Reason: {}.").format(reason)] if reason else []
    if is_operator:
        parts.append(_("By {}, since {}.").format(plain(pause.by), moment(pause.since)))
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
            stop = _("It may use another {}, and then waits until somebody agrees to the rest.")
            left = stop.format(count_searches(own))
        needed = forecast.requests if forecast and forecast.knows_size else own
        left = describe_shortfall(pace.quota, needed) or left
        left = f"{describe_hourly_limit(pace.quota)} {left}".strip() if forecast else left
    return Bar(
        state="running",
        headline=_size_of(page, fetch),
        detail=_joined(_so_far(page, fetch), left, pace.sentence),
        progress=(fetch.pages, max(least, current)) if most else None,
    )


def _starting(page: DomainPage) -> Bar:
    """Return the bar of a check without a page, whose length nobody knows yet."""
    forecast = page.waiting.forecast
    if forecast is None or forecast.next <= PROMPT:
        headline = _("Asking the archive.")
        return Bar("starting", headline, _joined(_("The first ads appear in a moment.")))
    when = _("The check starts in about {}.").format(roughly(forecast.next))
    headline = _("Waiting for its turn at the archive.")
    pace = page.waiting.pace
    return Bar("queued", headline, _joined(when, describe_hourly_limit(pace.quota), pace.sentence))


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


def _ended(page: DomainPage, latest: Fetch | None, window: timedelta) -> Bar:
    """Return how well the domain is known, and what went wrong since."""
    if latest is None and page.advertiser:
        offer = _("A check finds all its ads, wherever they lead.")
        return Bar("unknown", _("This advertiser was never checked as a whole."), _joined(offer))
    if latest is None:
        return Bar("unknown", _("Never checked."))
    if page.complete is None:
        return _never_complete(page, latest)
    bar = _by_age(page, page.complete, window)
    if latest.state is FetchState.DONE:
        return bar
    failed_at = time_tag(latest.asked_at, moment(latest.asked_at))
    if latest.state is FetchState.CANCELLED:
        since = Markup(_("The check of {} was stopped.")).format(failed_at)  # noqa: S704 - our catalogue
        return replace(bar, state="stopped", detail=_joined(bar.detail, since))
    reference = _("Reference {}.").format(latest.id)
    since = Markup(_("The check of {} ended early.")).format(failed_at)  # noqa: S704 - our catalogue
    if not latest.found:
        since = Markup(_("The check of {} failed.")).format(failed_at)  # noqa: S704 - our catalogue
    detail = _joined(since, reference, bar.detail)
    return replace(bar, state="failed", detail=detail, needs_care=True)


def _never_complete(page: DomainPage, latest: Fetch) -> Bar:
    """Return how far a domain was read that was never read to its end."""
    total = describe_total(page.total, latest)
    reference = _("Reference {}.").format(latest.id)
    if page.ads:
        of_total = _("{} of {} ads were found").format(number(page.ads), total)
        kept = of_total if page.total else _("{} were found").format(count_ads(page.ads))
        if latest.state is FetchState.CANCELLED:
            rest = _("Then the check was stopped. The most recently shown ads come first.")
            return Bar("stopped", f"{kept}.", _joined(rest), needs_care=True)
        rest = _("Then the check failed. The most recently shown ads come first.")
        return Bar("partial", f"{kept}.", _joined(rest, reference), needs_care=True)
    if latest.state is FetchState.CANCELLED:
        before = _("The check was stopped before anything was found.")
        return Bar("stopped", _("Not checked yet."), _joined(before))
    why = plain(public_error(latest.error)).rstrip(".")
    reason = _("Reason: {}.").format(why) if why else ""
    headline = _("The check failed.")
    return Bar("failed", headline, _joined(reason, reference), needs_care=True)


def _by_age(page: DomainPage, complete: Fetch, window: timedelta) -> Bar:
    """Return when the domain was last read to its end, and what was found then."""
    checked = page.freshness.checked_at or complete.asked_at
    age = _("just now") if page.now - checked < JUST_NOW else ago(checked, page.now)
    when = time_tag(checked, age)
    headline = Markup(_("Checked {}.")).format(when)  # noqa: S704 - our catalogue
    if page.ads == 0:
        none = _("The archive lists no ads for this domain.")
        hidden = _(
            "Political ads are not included, nor ads that only signed-in Google users can see."
        )
        if page.is_political:
            return Bar("political", POLITICAL, _joined(headline))
        if page.domain.advertiser_id:
            none = describe_no_ads(
                is_unknown=page.is_unknown_advertiser, is_confirmed=page.is_confirmed_advertiser
            )
        if page.is_unknown_advertiser:
            hint = _("Compare it with the address of the advertiser’s page in the archive.")
            return Bar("no-advertiser", none, _joined(headline, hint), needs_care=True)
        return Bar("none", none, _joined(headline, hidden))
    if complete.shrunk or complete.lost:
        return Bar("shrunk", headline, _joined(_missing(complete)), needs_care=True)
    held = _("{} stored.").format(count_ads(page.ads))
    if page.total and page.ads < page.total.lower * NEARLY:
        lists = _("Only {} stored; the archive lists {}.")
        held = lists.format(count_ads(page.ads), describe_total(page.total, complete))
    if page.freshness.is_stale(page.now, window):
        return Bar("stale", headline, _joined(held), needs_care=True)
    return Bar("fresh", headline, _joined(held))


def _missing(check: Fetch) -> str:
    """Return what to make of a check that has found next to nothing."""
    if check.lost:
        return describe_loss(check.lost)
    if not check.domain.advertiser_id:
        return SHRUNK
    return _(
        "Almost none of its known ads were returned: they were taken down, or the archive has"
        " a fault. We kept what we had. The next check reads everything again."
    )


def _with_previews(bar: Bar, page: DomainPage) -> Bar:
    """Say that not all ads can be seen yet, while their previews are read."""
    if page.backlog:
        return replace(bar, detail=_joined(bar.detail, describe(page.backlog)), is_live=True)
    if page.previews.pool is None:
        return bar
    reading = _("Texts and pictures of the newest ads are still being read.")
    return replace(bar, detail=_joined(bar.detail, reading), is_live=True)


def _with_button(bar: Bar, page: DomainPage, window: timedelta, user: User | None) -> Bar:
    """Add the button, or when there will be one. Operators always have it."""
    checked = page.freshness.checked_at
    is_operator = user is not None and user.operator
    if checked and not is_operator and not page.freshness.is_stale(page.now, window):
        if page.backlog:
            return bar  # it gives one time, that of the ads
        due = checked + window
        upcoming = Markup(_("You can request a check in {}."))  # noqa: S704 - our catalogue
        left = upcoming.format(time_tag(due, duration(due - page.now)))
        return replace(bar, detail=_joined(bar.detail, left))
    if user is None:
        return replace(bar, action=Action.SIGN_IN, label=_("Sign in to check"))
    if page.advertiser and not page.known:  # a click on a name should not use up the budget
        return replace(bar, action=Action.CHECK, label=_("Check all its ads"))
    submits = page.freshness.auto_refreshes(page.now, window)
    return replace(bar, action=Action.CHECK, label=_("Check now"), submits=submits)


def _joined(*parts: str | Markup) -> Markup:
    return Markup(" ").join(part for part in parts if part)

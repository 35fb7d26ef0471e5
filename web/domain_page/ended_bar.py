"""The words of the bar while no check is active: how the last one ended, and how long ago."""

from dataclasses import replace
from datetime import timedelta

from markupsafe import Markup, escape

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.words import (
    POLITICAL,
    SHRUNK,
    count_ads,
    count_pages,
    describe_loss,
    describe_no_ads,
    public_error,
)
from ppcfetch.fetching.refresh.fetch import Fetch, FetchState
from ppcfetch.fetching.refresh.postgres.agreement import Rest
from ppcfetch.tracking.shares.cost import describe_rest_price
from ppcfetch.words import _, ago, moment, number
from web.domain_page.bar import NOTHING, Bar, State, describe_total, joined
from web.domain_page.estimates import pages_of, round_up
from web.rendering.costs import (
    describe_allowance,
    describe_left,
)
from web.rendering.formatting import plain, time_tag

NEARLY = 0.9
"""The share of the archive's own total that counts as complete, since that is rounded."""
JUST_NOW = timedelta(minutes=1)


def asking_bar(page: DomainPage, fetch: Fetch, user: User | None, rest: Rest | None) -> Bar:
    """Return the bar of a check that has ended at its ceiling, with the price of its rest."""
    found = fetch.found if page.complete or not fetch.is_refresh else page.ads
    headline = _("The newest {} have been found.").format(count_ads(found))
    when = ""
    if fetch.finished_at and page.now - fetch.finished_at >= JUST_NOW:
        when = _("The check stopped {}.").format(ago(fetch.finished_at, page.now))
    if rest:
        price, parts = rest.price, [when, describe_rest_price(fetch, rest.price)]
        if user:
            parts.append(describe_left(page.waiting.pace.quota, price.estimate))
            parts.append(describe_allowance(rest.allowance, price.estimate))
        if not fetch.found:
            headline = _("The check has used its searches without a result.")
        return Bar(State.ASKING, headline, joined(*parts), max_searches=price.ceiling)
    pages = max(1, pages_of(fetch)[0] - fetch.pages)
    detail = _("The rest takes about {}.").format(count_pages(pages))
    if fetch.pages and fetch.started_at and page.waiting.stored_at:
        seconds = (page.waiting.stored_at - fetch.started_at).total_seconds() / fetch.pages * pages
        seconds = max(seconds, page.waiting.pace.time_for(pages).total_seconds())
        detail = _("The rest takes about {}, {} at the current rate.").format(
            count_pages(pages), round_up(seconds)
        )
    return Bar(State.ASKING, headline, joined(when, detail))


def ended_bar(
    page: DomainPage, latest: Fetch | None, window: timedelta, outcome: Markup = NOTHING
) -> Bar:
    """Return how well the domain is known, and what went wrong since.

    `outcome` is what the latest check found, such as "6 new ads since 27 December".
    """
    if latest is None and page.advertiser:
        offer = _("A check finds all its ads, wherever they lead.")
        return Bar(State.UNKNOWN, _("This advertiser was never checked as a whole."), joined(offer))
    if latest is None:
        return Bar(State.UNKNOWN, _("Never checked."))
    if page.complete is None:
        return _never_complete(page, latest)
    if latest.state is FetchState.DONE:
        return _by_age(page, page.complete, window, outcome)
    bar = _by_age(page, page.complete, window)
    found = outcome and escape(_("It had found {}.")).format(outcome)
    failed_at = time_tag(latest.asked_at, moment(latest.asked_at))
    if latest.state is FetchState.CANCELLED:
        since = Markup(_("The check of {} was stopped.")).format(failed_at)  # noqa: S704 - our catalogue
        return replace(bar, state=State.STOPPED, detail=joined(bar.detail, since, found))
    reference = _("Reference {}.").format(latest.id)
    since = Markup(_("The check of {} ended early.")).format(failed_at)  # noqa: S704 - our catalogue
    if not latest.found:
        since = Markup(_("The check of {} failed.")).format(failed_at)  # noqa: S704 - our catalogue
    detail = joined(since, found, reference, bar.detail)
    if latest.broke_off:
        kept = _("Running ads are counted as of the last complete check.")
        detail = joined(since, found, _describe_break(latest), kept)
    return replace(bar, state=State.FAILED, detail=detail, needs_care=True)


def _describe_break(check: Fetch) -> str:
    """Return how many ads a list had when it broke off, and how many it should have had."""
    words = _("The archive’s list broke off after {} of {} ads.")
    return words.format(number(check.found), describe_total(check.total, check))


def _never_complete(page: DomainPage, latest: Fetch) -> Bar:
    """Return how far a domain was read that was never read to its end."""
    total = describe_total(page.total, latest)
    reference = _("Reference {}.").format(latest.id)
    if page.ads:
        of_total = _("{} of {} ads were found").format(number(page.ads), total)
        kept = of_total if page.total else _("{} were found").format(count_ads(page.ads))
        if latest.state is FetchState.CANCELLED:
            rest = _("Then the check was stopped. The most recently shown ads come first.")
            return Bar(State.STOPPED, f"{kept}.", joined(rest), needs_care=True)
        rest = _("Then the check failed. The most recently shown ads come first.")
        rest = _describe_break(latest) if latest.broke_off else rest
        return Bar(State.PARTIAL, f"{kept}.", joined(rest, reference), needs_care=True)
    if latest.state is FetchState.CANCELLED:
        before = _("The check was stopped before anything was found.")
        return Bar(State.STOPPED, _("Not checked yet."), joined(before))
    why = plain(public_error(latest.error)).rstrip(".")
    reason = _("Reason: {}.").format(why) if why else ""
    headline = _("The check failed.")
    return Bar(State.FAILED, headline, joined(reason, reference), needs_care=True)


def _by_age(page: DomainPage, complete: Fetch, window: timedelta, outcome: Markup = NOTHING) -> Bar:
    """Return when the domain was last read to its end, and what was found then."""
    checked = page.freshness.checked_at or complete.asked_at
    age = _("just now") if page.now - checked < JUST_NOW else ago(checked, page.now)
    when = time_tag(checked, age)
    headline = Markup(_("Checked {}.")).format(when)  # noqa: S704 - our catalogue
    if page.ads == 0:
        none = _("The archive lists no ads for this domain.")
        hidden = _(
            "Political ads are not included."
            " The public archive hides some ads, such as age-restricted ones."
        )
        if page.is_political:
            return Bar(State.POLITICAL, POLITICAL, joined(headline))
        if page.domain.advertiser_id:
            none = describe_no_ads(
                is_unknown=page.is_unknown_advertiser, is_confirmed=page.is_confirmed_advertiser
            )
        if page.is_unknown_advertiser:
            hint = _("Compare it with the address of the advertiser’s page in the archive.")
            return Bar(State.NO_ADVERTISER, none, joined(headline, hint), needs_care=True)
        return Bar(State.NONE, none, joined(headline, hidden))
    if complete.shrunk or complete.lost:
        return Bar(State.SHRUNK, headline, joined(_missing(complete)), needs_care=True)
    held = ""
    if complete.broke_off:
        believed = _("It has stayed that short, so only those ads are counted.")
        held = f"{_describe_break(complete)} {believed}"
    elif page.total and page.ads < page.total.lower * NEARLY:
        lists = _("Only {} stored; the archive lists {}.")
        held = lists.format(count_ads(page.ads), describe_total(page.total, complete))
    if page.freshness.is_stale(page.now, window):
        return Bar(State.STALE, headline, joined(held), needs_care=True)
    if outcome:
        headline = escape(_("Checked {}: {}.")).format(when, outcome)
    return Bar(State.FRESH, headline, joined(held))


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

"""Remove the button from a domain page's status bar if the user's limits would refuse the check.

A user may run only so many checks at once, and has a daily allowance of archive pages or billed
requests. `render` calls this module.
"""

from flask import url_for

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.billing.user_limits import (
    concurrency_refusal,
    describe_next_check,
    limit_reached,
)
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.request import TooManyActive
from ppcfetch.errors import NotAllowedNow, WaitReason
from ppcfetch.formatting import _
from web.domain_page.bar import BarAction, FreshnessBar, join_details, link_tag
from web.domain_page.freshness import with_refusal
from web.http.visitor import current_user, services, site
from web.rendering.outsiders import outsiders_refusal


def describe_refusal(refusal: NotAllowedNow | None) -> str:
    """Return the refusal's message, with a link to the user's checks if stopping one would help."""
    if not isinstance(refusal, TooManyActive):
        return str(refusal or "")
    url = url_for("accounts.show", _anchor="checks")
    return join_details(str(refusal), link_tag(url, _("See them")))


def within_limits(bar: FreshnessBar, page: DomainPage) -> FreshnessBar:
    """Replace a button that could not start a check with the reason why.

    If the bar already says that the allowance is used up, add when the next check is possible.
    """
    user = current_user()
    if user is None:
        return bar
    read, daily_pages = services().catalogue.read, site().pages_per_day
    is_active = page.latest is not None and page.latest.state is CheckState.ACTIVE
    if bar.action is BarAction.CHECK and not is_active:
        # At a paid provider, "Read all" is limited by billed requests, which `bar_for` has tested.
        refusal: NotAllowedNow | None
        if bar.continues_check and site().source.is_billed:
            refusal = read(concurrency_refusal, user.id, site().checks_at_once)
        else:
            refusal = read(limit_reached, user.id, site().checks_at_once, daily_pages)
        return with_refusal(bar, describe_refusal(refusal))
    if bar.action is BarAction.CHECK and not site().source.is_billed:
        # Joining would not keep the check running for a user who has no pages left.
        return with_refusal(bar, describe_refusal(read(limit_reached, user.id, None, daily_pages)))
    cannot_read_all = bar.continues_check and bar.action is BarAction.NOTHING
    own_check_waits = (
        bar.action is BarAction.STOP and page.waiting.reason is WaitReason.DAILY_ALLOWANCE
    )
    if cannot_read_all or own_check_waits:
        next_check = outsiders_refusal() or read(describe_next_check, user.id, daily_pages)
        return bar.with_details(next_check)
    return bar

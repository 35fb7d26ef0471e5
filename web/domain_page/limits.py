"""Take the button off a freshness bar when the user's limits would refuse its request."""

from dataclasses import replace

from flask import url_for
from markupsafe import Markup

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.errors import NotAllowedNow, WaitReason
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.fetching.refresh.postgres.budget import describe_next_check, limit_reached
from ppcfetch.fetching.refresh.request import TooManyActive
from ppcfetch.words import _
from web.domain_page.bar import Action, Bar, State, joined
from web.domain_page.freshness import with_refusal
from web.http.visitor import current_user, services, site


def describe_refusal(refusal: NotAllowedNow | None) -> str:
    """Return a limit in words, with a link to the user's checks if stopping one would help."""
    if not isinstance(refusal, TooManyActive):
        return str(refusal or "")
    address = url_for("accounts.show", _anchor="checks")
    return joined(str(refusal), Markup('<a href="{}">{}</a>').format(address, _("See them")))


def within_limits(bar: Bar, page: DomainPage) -> Bar:
    """Return the bar with the reason in place of a button that could not start a check.

    A bar that already blames the user's billed searches gains the time when some are free again.
    """
    user = current_user()
    if user is None:
        return bar
    read, per_day = services().catalogue.read, site().pages_per_day
    is_active = page.latest is not None and page.latest.state is FetchState.ACTIVE
    if bar.action is Action.CHECK and not is_active:
        # At a provider, "Read all" is limited by billed searches, which the bar has judged already.
        is_billed_rest = bar.state is State.ASKING and site().source.is_billed
        max_pages = None if is_billed_rest else per_day
        refusal = read(limit_reached, user.id, site().fetches_at_once, max_pages)
        return with_refusal(bar, describe_refusal(refusal))
    if bar.action is Action.CHECK and not site().source.is_billed:
        # Joining would not keep the check running for a person who has no pages left.
        return with_refusal(bar, describe_refusal(read(limit_reached, user.id, None, per_day)))
    cannot_read_all = bar.state is State.ASKING and bar.action is Action.NOTHING
    own_check_waits = (
        bar.action is Action.STOP and page.waiting.reason is WaitReason.DAILY_ALLOWANCE
    )
    if cannot_read_all or own_check_waits:
        return replace(bar, detail=joined(bar.detail, read(describe_next_check, user.id, per_day)))
    return bar

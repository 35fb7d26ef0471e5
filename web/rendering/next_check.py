"""Template helpers that say when a user's watched domains will next be checked for new ads."""

from collections.abc import Collection
from dataclasses import replace

from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.billing.user_limits import read_used_up_until
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.lists.list_domains import domains_of_list
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.pool import Pool
from ppcfetch.watches.budget.outlook import read_waiting_reasons
from ppcfetch.watches.next_check import NextCheck, read_next_check
from web.http.visitor import current_user, require_user, services, site

NEVER = _("Not checked automatically.")


def next_check(domains: Collection[DomainName | str] | None = None) -> str:
    """Describe the next check of `domains` (default: all the user's); empty if none is planned."""
    user = current_user()
    if user is None:
        return ""
    names = None
    if domains is not None:
        names = [DomainName(str(domain)) for domain in domains]
    with services().catalogue.snapshot() as read:
        upcoming = read(read_next_check, user.id, site().schedule_every, names)
        if upcoming is None:
            return ""
        return _within_allowance(read, upcoming, user.id).sentence


def next_check_of_page(read: Read, page: DomainPage) -> str:
    """Describe the next check on a watched domain's page.

    The note about an out-of-order archive listing is omitted, because the page's status bar has it.
    """
    user_id, interval = require_user().id, site().schedule_every
    upcoming = read(read_next_check, user_id, interval, [page.domain])
    if upcoming and upcoming.partly_read:
        reasons = read(read_waiting_reasons, user_id, [page.domain], interval)
        if reason := reasons.get(page.domain.name):
            return f"{reason} {upcoming.slowed}".strip()
    if upcoming is None:
        return NEVER
    delayed = _within_allowance(read, upcoming, user_id)
    if delayed != upcoming and page.freshness.is_stale(page.now, site().stale_window):
        # The page's status bar already gives the time.
        delayed = replace(upcoming, at=upcoming.now, is_all_waiting=True)
    return replace(delayed, out_of_order_count=0).sentence


def next_check_of_list(domain_list: UserDomainList) -> str:
    """Describe a list's next check, by the faster of the user's and the owner's schedule."""
    user = current_user()
    # Each schedule is (user ID, interval of watches). None leaves only the lists' own intervals.
    schedules = []
    if user and domain_list.watched:
        schedules.append((user.id, site().schedule_every))
    is_owner = user is not None and user.id == domain_list.user_id
    if not is_owner and services().lists.get(domain_list.id, domain_list.user_id).watched:
        schedules.append((domain_list.user_id, site().schedule_every))
    elif domain_list.refresh_every:
        schedules.append((domain_list.user_id, None))
    if not schedules:
        return NEVER
    upcoming = []
    with services().catalogue.snapshot() as read:
        if read(read_any_pause, Pool.BULK) is not None:
            return _("Automatic checks are paused.")
        domains = read(domains_of_list, domain_list.id)
        for user_id, interval in schedules:
            if check := read(read_next_check, user_id, interval, domains):
                upcoming.append(_within_allowance(read, check, user_id))
    fastest = min(upcoming, key=lambda check: check.longest, default=None)
    return fastest.sentence if fastest else NEVER


def _within_allowance(read: Read, upcoming: NextCheck, user_id: int) -> NextCheck:
    """Delay the next check until the user's daily allowance has pages again."""
    per_day = site().pages_per_day
    if not per_day:
        return upcoming
    used_up_until = read(read_used_up_until, user_id, per_day)
    if not used_up_until:
        return upcoming
    return replace(upcoming, at=max(upcoming.at, used_up_until))

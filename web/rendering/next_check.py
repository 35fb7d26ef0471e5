"""What pages say about the next automatic check of what the signed-in person follows."""

from collections.abc import Collection
from dataclasses import replace

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.postgres.budget import describe_used_allowance
from ppcfetch.tracking.lists.lists import KeptList
from ppcfetch.tracking.lists.rows import domains_of_list
from ppcfetch.tracking.shares.outlook import read_waiting_reasons
from ppcfetch.tracking.watches.due import read_next_check
from ppcfetch.words import _
from web.http.visitor import current_user, require_user, services, site

NEVER = _("Not checked automatically.")


def next_check(domains: Collection[DomainName | str] | None = None) -> str:
    """Return the sentence for some or all of the person's domains; empty if none is checked."""
    user = current_user()
    if user is None:
        return ""
    named = None if domains is None else [DomainName(str(one)) for one in domains]
    found = services().catalogue.read(read_next_check, user.id, site().schedule_every, named)
    return found.sentence if found else ""


def next_check_of_page(page: DomainPage) -> str:
    """Return the sentence for a watched domain's page, whose bar tells of the archive's order."""
    user, every, read = require_user().id, site().schedule_every, services().catalogue.read
    found = read(read_next_check, user, every, [page.domain])
    if found and found.partly_read:
        reasons = read(read_waiting_reasons, user, [page.domain], every)
        if reason := reasons.get(page.domain.name):
            return f"{reason} {found.slowed}".strip()
    if found and read(describe_used_allowance, user, site().pages_per_day):
        found = replace(found, is_all_waiting=True)  # The bar says when a check is possible.
    return replace(found, out_of_order=0).sentence if found else NEVER


def next_check_of_list(kept: KeptList) -> str:
    """Return the sentence for a list, which the person and its owner may each have checked."""
    user, read = current_user(), services().catalogue.read
    ways = [(user.id, site().schedule_every)] if user and kept.watched else []
    is_own = user is not None and user.id == kept.user_id
    if not is_own and services().lists.get(kept.id, kept.user_id).watched:
        ways.append((kept.user_id, site().schedule_every))
    elif kept.refresh_every:
        ways.append((kept.user_id, None))
    domains = read(domains_of_list, kept.id) if ways else ()
    found = filter(None, (read(read_next_check, *way, domains) for way in ways))
    first = min(found, key=lambda one: one.longest, default=None)
    return first.sentence if first else NEVER

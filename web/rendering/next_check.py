"""What pages say about the next automatic check of what the signed-in person follows."""

from collections.abc import Collection

from ppcfetch.domain_name import DomainName
from ppcfetch.following.due import read_next_check
from ppcfetch.following.lists import KeptList
from ppcfetch.following.rows import domains_of_list
from ppcfetch.words import _
from web.http.visitor import current_user, services, site

NEVER = _("Not checked automatically.")


def next_check(domains: Collection[DomainName | str] | None = None) -> str:
    """Return the sentence for some or all of the person's domains; empty if none is checked."""
    user = current_user()
    if user is None:
        return ""
    named = None if domains is None else [DomainName(str(one)) for one in domains]
    found = services().catalogue.read(read_next_check, user.id, site().schedule_every, named)
    return found.sentence if found else ""


def next_check_of_list(kept: KeptList) -> str:
    """Return the sentence for a list, which its owner may have refreshed and the person watch."""
    user, read = current_user(), services().catalogue.read
    ways = [(user.id, site().schedule_every)] if user and kept.watched else []
    ways += [(kept.user_id, None)] if kept.refresh_every else []
    domains = read(domains_of_list, kept.id) if ways else ()
    found = filter(None, (read(read_next_check, *way, domains) for way in ways))
    first = min(found, key=lambda one: one.longest, default=None)
    return first.sentence if first else NEVER

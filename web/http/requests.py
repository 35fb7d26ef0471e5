"""Let views request work from Google's ad archive, within the site's configured limits.

The work is queued for the workers: a check, or a search by name.
"""

from dataclasses import replace

from flask import request

from ppcfetch.archive.sources.source import Feature
from ppcfetch.catalogue.completion import read_completing_depth
from ppcfetch.checks.lifecycle.check import Check, CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, ReadAll, Trigger, request_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.watches.requests import UserActions
from web.http.visitor import is_api, services, site


def request_look_up(
    domain: DomainName,
    user_id: int,
    trigger: Trigger,
    *,
    force: bool = False,
    completes: bool = False,
    read_all: ReadAll = ReadAll.IF_FREE,
) -> Check:
    """Start a check, or join the running one. `CheckRequest` explains the options.

    With `completes`, a partial domain gets the check that would complete it, however fresh it is.

    Raises: AlreadyFresh, TooManyActive, BudgetUsed.
    """
    limits, read = site().check_limits, services().catalogue.read
    if completes and (depth := read(read_completing_depth, domain, limits.depth)):
        force, limits = True, replace(limits, depth=depth)
    # A visit's form submits itself, so the user has accepted no price.
    accepted_ceiling = None if trigger is Trigger.VISIT else _accepted_searches()
    check_request = CheckRequest(
        domain,
        CheckReason.PERSON,
        asked_by=user_id,
        force=force,
        limits=limits,
        trigger=trigger,
        read_all=read_all,
        accepted_ceiling=accepted_ceiling,
    )
    result = request_check(check_request, checks=services().checks, publisher=services().publisher)
    return result.check


def user_actions() -> UserActions:
    """Return the actions on watches and lists, configured for the current form or API request."""
    site_services = services()
    return UserActions(
        catalogue=site_services.catalogue,
        lists=site_services.lists,
        watches=site_services.watches,
        checks=site_services.checks,
        imports=site_services.imports,
        publisher=site_services.publisher,
        limits=site().check_limits,
        accepts=_accepted_searches(),
        is_unattended=is_api(),
    )


def _accepted_searches() -> int | None:
    """Return the maximum number of paid searches that the form showed; None in the API."""
    return None if is_api() else request.form.get("max_searches", type=int)


def require_feature(feature: Feature) -> None:
    """Raise NotAllowedNow, with the reason, if the configured archive source lacks a feature."""
    if reason := site().source.lacking(feature):
        raise NotAllowedNow(reason)


def queue_name_search(text: str, user_id: int) -> None:
    """Request the archive's suggestions for a name. Raises: InvalidName, NotAllowedNow."""
    require_feature(Feature.NAME_SEARCH)
    services().suggestions.request(text, user_id, pages_per_day=site().pages_per_day)

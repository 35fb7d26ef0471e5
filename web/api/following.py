"""API views and models for reading and creating a user's lists of domains.

A list holds clients, for whom the user works, and their rivals. The docstrings of models and views
are published in the OpenAPI document.
"""

from collections.abc import Sequence
from datetime import date, datetime
from http import HTTPStatus

from flask import url_for
from pydantic import Field

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotFound
from ppcfetch.lists.lists import MAX_DOMAINS, MAX_NAME_LENGTH, UserDomainList
from ppcfetch.lists.roles import Role
from ppcfetch.lists.rows import ListedDomain, Standing, read_list_rows, with_takedowns
from ppcfetch.verdicts import Verdict
from web.api.answers import Answer, RunningAds, WithExtent, day_of
from web.api.operations import ApiResponse
from web.api.questions import Question
from web.http.problems import InvalidApiRequest, WrongValue
from web.http.requests import user_actions
from web.http.visitor import require_user, require_write_key, services
from web.inbox.selection import parse_whole_number


class KeptDomains(Answer):
    """The summary of a saved list of domains."""

    id: int
    name: str
    domains: int
    running: int = Field(description="domains that are being checked")
    is_own: bool
    is_shared: bool
    is_watched: bool
    is_for_team: bool = Field(default=False, description="colleagues and operators may edit it")


class Lists(Answer):
    """Your lists, and those that others share."""

    lists: list[KeptDomains]


class ListRow(WithExtent):
    """A domain in a list. Until its first complete check, only `running_ads` has a figure."""

    domain: str
    state: Standing
    advertiser_id: str | None = Field(description="who pays, somebody else before the owner")
    advertiser: str | None
    account: Verdict | None = Field(description="whose account it is for you; null: not reviewed")
    running_ads: RunningAds = None
    active: int | None
    ads: int | None
    first_shown: date | None
    last_shown: date | None
    checked_at: datetime | None
    verdict: str | None = Field(default=None, description="`account` as files write it")
    new: int | None = Field(default=None, description="first shown in the 7 days before the check")
    unreviewed: int | None = Field(
        default=None, description="active advertisers that are not reviewed"
    )
    unreviewed_advertisers: list[str] = Field(default=[], description="the 20 newest, by name")
    unreviewed_ids: list[str] = Field(default=[], description="their IDs")
    role: Role = Role.CLIENT
    taken_down_on: date | None = Field(default=None, description="day of a takedown that lasts")


class ListRows(KeptDomains):
    """A list with its domains."""

    rows: list[ListRow]
    warning: str | None = Field(
        default=None, description="why not all domains of a new list are being checked"
    )


class NewList(Question):
    """A list to create."""

    name: str = Field(min_length=1, max_length=MAX_NAME_LENGTH)
    domains: list[str] = Field(
        min_length=1, max_length=MAX_DOMAINS, description="names or links of up to 1,024 characters"
    )
    rivals: list[str] = Field(
        default=[], max_length=MAX_DOMAINS, description="further domains, which are no clients"
    )
    watch: bool = Field(default=False, description="keep checking it, and tell you its news")
    read_all: bool = Field(
        default=False,
        description="with `watch` and a provider: agree that large first checks of these domains"
        " are read whole, up to your share of the plan",
    )


def list_lists() -> Lists:
    """List your lists, and those that others share."""
    user_id = require_user().id
    visible_lists = services().lists.visible_to(user_id)
    return Lists(lists=[_summarise_list(domain_list, user_id) for domain_list in visible_lists])


def get_list(list_id: str) -> ListRows:
    """Return a list with who pays for ads to each of its domains."""
    return _read_list_with_rows(parse_list_id(list_id))


def parse_list_id(text: str) -> int:
    """Parse the list ID in a URL path. Raises: NotFound."""
    list_id = parse_whole_number(text)
    if list_id is None:
        raise NotFound(f"there is no list {text}")
    return list_id


def create_list(params: NewList) -> ApiResponse[ListRows]:
    """Create a list, and request checks of its outdated domains.

    If any domain name is invalid, nothing is created. Needs an API key that may request checks.
    """
    user = require_write_key()
    domains = _parse_domains(params.domains, "domains")
    if params.read_all and not params.watch:
        raise InvalidApiRequest(WrongValue(name="read_all", problem="needs `watch`"))
    clients = set(domains)
    rivals = [rival for rival in _parse_domains(params.rivals, "rivals") if rival not in clients]
    list_id, warning = user_actions().create_list(params.name, domains, user.id, rivals)
    if params.watch:
        services().lists.watch(list_id, user.id)
    if params.read_all:
        services().watches.agree(user.id, dict.fromkeys([*domains, *rivals]))
    url = url_for("api.get_list", list_id=list_id)
    body = _read_list_with_rows(list_id, warning)
    return ApiResponse(body, HTTPStatus.CREATED, {"Location": url})


def _parse_domains(texts: Sequence[str], field: str) -> Sequence[DomainName]:
    """Parse and deduplicate domains. Raises: InvalidApiRequest, which lists the invalid entries."""
    domains: dict[DomainName, None] = {}
    problems: list[WrongValue] = []
    for index, text in enumerate(texts):
        try:
            domains[DomainName.parse(text)] = None
        except InvalidDomain as error:
            problems.append(WrongValue(name=f"{field}.{index}", problem=str(error)))
    if problems:
        raise InvalidApiRequest(*problems)
    return list(domains)


def _read_list_with_rows(list_id: int, warning: str = "") -> ListRows:
    user_id = require_user().id
    domain_list = services().lists.get(list_id, user_id)
    rows = services().catalogue.read(read_list_rows, list_id, user_id).rows
    return ListRows(
        **_summarise_list(domain_list, user_id).model_dump(),
        warning=warning or None,
        rows=[_serialise_row(row) for row in services().catalogue.read(with_takedowns, rows)],
    )


def _serialise_row(row: ListedDomain) -> ListRow:
    return ListRow(
        **row.extent.fields,
        domain=row.domain.name,
        state=row.standing,
        advertiser_id=row.advertiser_id,
        advertiser=row.advertiser,
        account=row.verdict,
        verdict=(row.verdict or "unknown") if row.advertiser_id else None,
        running_ads=row.extent.running_ads(row.running_ads),
        active=row.active,
        new=row.new,
        ads=row.ads,
        first_shown=day_of(row.first_shown),
        last_shown=day_of(row.last_shown),
        checked_at=row.checked_at,
        unreviewed=row.unreviewed,
        unreviewed_advertisers=list(row.unreviewed_names),
        unreviewed_ids=list(row.unreviewed_ids),
        role=row.role,
        taken_down_on=row.taken_down_on,
    )


def _summarise_list(domain_list: UserDomainList, user_id: int) -> KeptDomains:
    return KeptDomains(
        id=domain_list.id,
        name=domain_list.name,
        domains=domain_list.domains,
        running=domain_list.running,
        is_own=domain_list.user_id == user_id,
        is_shared=domain_list.shared,
        is_watched=domain_list.watched,
        is_for_team=domain_list.for_team,
    )

"""API views and models for reading and creating a user's lists of domains.

A list holds clients, for whom the user works, and their rivals. The docstrings of models and views
are published in the OpenAPI document.
"""

from collections.abc import Sequence
from datetime import date
from http import HTTPStatus

import msgspec
from flask import url_for
from pydantic import Field

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain, NotFound
from ppcfetch.lists.lists import MAX_DOMAINS, MAX_NAME_LENGTH, UserDomainList
from ppcfetch.reports.period import ReportPeriod
from web.api.answers import Answer
from web.api.list_rows import ListRow, read_api_rows
from web.api.operations import ApiResponse
from web.api.questions import ListPeriod, Question
from web.http.long_lists import open_list, wait_if_many
from web.http.problems import InvalidApiRequest, WrongValue
from web.http.requests import user_actions
from web.http.visitor import require_user, require_write_key, services
from web.inbox.selection import parse_whole_number
from web.lists.periods import parse_list_period, user_local_date

_ENCODER = msgspec.json.Encoder(decimal_format="number")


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


class ListRows(KeptDomains):
    """A list with its domains."""

    rows: list[ListRow]
    first_day: date | None = Field(default=None, description="of the period; null without one")
    last_day: date | None = None
    warning: str | None = Field(
        default=None,
        description="after a change: which domains are not being checked, or were not changed",
    )

    def to_json(self) -> bytes:
        """Encode the rows as the plain records they are: 10,000 models would double the time."""
        return _ENCODER.encode(dict(self))


class RowPeriod(ListPeriod):
    """The period of the rows' figures, offers and changes. Without one, those are null."""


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


def get_list(list_id: str, params: RowPeriod) -> ListRows:
    """Return a list with the figures of each of its domains, and who pays for its ads.

    Give `from`, `to` or `period` to get each domain's running ads, main offers and changes in that
    period too. Without a period, those fields are null.
    """
    period = None
    if params.first_day or params.last_day or params.period:
        period = parse_list_period(
            params.first_day, params.last_day, params.period, today=user_local_date()
        )
    return read_list_with_rows(open_list(parse_list_id(list_id), require_user().id), period=period)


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
    wait_if_many(len(params.domains) + len(params.rivals), user.id)
    domains = parse_domains(params.domains, "domains")
    if params.read_all and not params.watch:
        raise InvalidApiRequest(WrongValue(name="read_all", problem="needs `watch`"))
    rivals = parse_rivals(params.rivals, "rivals", clients=domains)
    list_id, warning = user_actions().create_list(params.name, domains, user.id, rivals)
    if params.watch:
        services().lists.watch(list_id, user.id)
    if params.read_all:
        at_any_cost = dict.fromkeys([*domains, *rivals])  # Each domain's limit is None.
        services().watches.agree(user.id, at_any_cost)
    url = url_for("api.get_list", list_id=list_id)
    body = read_list_with_rows(services().lists.get(list_id, user.id), warning)
    return ApiResponse(body, HTTPStatus.CREATED, {"Location": url})


def parse_domains(texts: Sequence[str], field: str) -> Sequence[DomainName]:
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


def parse_rivals(
    texts: Sequence[str], field: str, *, clients: Sequence[DomainName]
) -> Sequence[DomainName]:
    """Like `parse_domains`, without `clients`: a domain that is given in both roles is a client."""
    client_set = set(clients)
    return [rival for rival in parse_domains(texts, field) if rival not in client_set]


def read_list_with_rows(
    domain_list: UserDomainList, warning: str = "", period: ReportPeriod | None = None
) -> ListRows:
    """Return a list as the user sees it, to answer a request that reads or changes it."""
    user_id = require_user().id
    # `model_construct` skips validation, so the rows stay plain dictionaries for `to_json`.
    return ListRows.model_construct(
        **_summarise_list(domain_list, user_id).model_dump(),
        warning=warning or None,
        rows=read_api_rows(domain_list.id, period),
        first_day=period.first if period else None,
        last_day=period.last if period else None,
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

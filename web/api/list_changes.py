"""API views and models for changing and deleting a list, with the actions of the list's pages.

The docstrings of models and views are published in the OpenAPI document.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from pydantic import Field

from ppcfetch.errors import NotAllowedNow, UnacceptedLosses
from ppcfetch.lists.lists import MAX_DOMAINS, MAX_NAME_LENGTH, ListEdit, format_domains
from ppcfetch.lists.roles import Roles, read_roles
from web.api.following import (
    ListRows,
    parse_domains,
    parse_list_id,
    parse_rivals,
    read_list_with_rows,
)
from web.api.questions import Question
from web.http.long_lists import open_list, wait_if_many
from web.http.problems import InvalidApiRequest, WrongValue
from web.http.requests import user_actions
from web.http.visitor import require_write_key, services


class ListChanges(Question):
    """Changes to a list. What is left out stays as it is."""

    name: str | None = Field(
        default=None, min_length=1, max_length=MAX_NAME_LENGTH, description="a new name"
    )
    watch: bool | None = Field(
        default=None, description="whether to keep checking it, and to tell you its news"
    )
    add_clients: list[str] = Field(
        default=[],
        max_length=MAX_DOMAINS,
        description="names or links; a domain that the list already has keeps its role",
    )
    add_rivals: list[str] = Field(
        default=[], max_length=MAX_DOMAINS, description="the same, for rivals"
    )
    remove: list[str] = Field(
        default=[], max_length=MAX_DOMAINS, description="domains to take out of the list"
    )


class Confirmation(Question):
    """Whether a request may lose something."""

    confirm: bool = Field(
        default=False,
        description="in the query string: `true` accepts the losses that status 409 has named",
    )


def change_list(list_id: str, params: ListChanges, query: Confirmation) -> ListRows:
    """Rename or watch a list, or add and remove domains. Either all changes are made, or none.

    Added domains are checked if they are outdated. If something would be lost, such as a report's
    secret link, you get status 409 with the losses. Needs an API key that may request checks.
    """
    user, parsed_id = require_write_key(), parse_list_id(list_id)
    wait_if_many(len(params.add_clients) + len(params.add_rivals) + len(params.remove), user.id)
    edit = _parse_edit(params)
    open_list(parsed_id, user.id)  # Wait before the change, so that status 429 means "not done".
    roles_before = services().catalogue.read(read_roles, parsed_id)
    with _explaining_confirmation():
        refusal = user_actions().edit_list(parsed_id, edit, user.id, accepts_losses=query.confirm)
    warning = " ".join([*_describe_ineffective(edit, roles_before), refusal]).strip()
    return read_list_with_rows(services().lists.get(parsed_id, user.id), warning)


def delete_list(list_id: str, params: Confirmation) -> None:
    """Delete a list that you own. The ads of its domains stay.

    If something would be lost, such as a report's secret link or a saved ad, you get status 409
    with the losses. Needs an API key that may request checks.
    """
    user = require_write_key()
    with _explaining_confirmation():
        services().lists.delete(parse_list_id(list_id), user.id, accepts_losses=params.confirm)


def _parse_edit(changes: ListChanges) -> ListEdit:
    """Parse the domains of a request. Raises: InvalidApiRequest."""
    clients = parse_domains(changes.add_clients, "add_clients")
    rivals = parse_rivals(changes.add_rivals, "add_rivals", clients=clients)
    removed = parse_domains(changes.remove, "remove")
    added = {*clients, *rivals}
    if contradictory := [domain for domain in removed if domain in added]:
        problem = f"cannot be both added and removed: {format_domains(contradictory)}"
        raise InvalidApiRequest(WrongValue(name="remove", problem=problem))
    return ListEdit(
        name=changes.name, is_watched=changes.watch, clients=clients, rivals=rivals, removed=removed
    )


def _describe_ineffective(edit: ListEdit, before: Roles) -> Iterator[str]:
    """Yield a sentence for each part of an edit that did not do what its sender may expect."""
    clients, rivals = set(before.clients), set(before.rivals)
    in_other_role = [domain for domain in edit.clients if domain in rivals]
    in_other_role += [domain for domain in edit.rivals if domain in clients]
    if in_other_role:
        names = format_domains(in_other_role)
        yield f"Already in the list with the other role, which stays: {names}."
    listed = clients | rivals
    if missing := [domain for domain in edit.removed if domain not in listed]:
        yield f"Not in the list: {format_domains(missing)}."


@contextmanager
def _explaining_confirmation() -> Iterator[None]:
    """Add to a refusal because of losses how a program accepts them."""
    try:
        yield
    except UnacceptedLosses as error:
        advice = "To accept this, send the request again with ?confirm=true."
        message = f"Nothing was changed, because of these losses: {error} {advice}"
        raise NotAllowedNow(message) from None

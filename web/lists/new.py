"""Views for creating a domain list, or adding domains to an existing one.

The user pastes text or uploads a file (`new`), sees how it was parsed (`preview`), and confirms
(`create` or `add`). Confirming also requests a check of each outdated domain.
A domain's role in a list is either client (whom the user works for) or rival.
"""

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from pathlib import PurePath

from flask import make_response, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import plural
from ppcfetch.lists.lists import MAX_DOMAINS, MAX_NAME_LENGTH, UserDomainList
from ppcfetch.lists.roles import read_roles
from web.http.long_lists import open_list, wait_if_many_are_sent
from web.http.requests import user_actions
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.draft import (
    MAX_BYTES,
    MAX_REFUSED,
    ListDraft,
    merge_with_roles,
    pack_hidden_fields,
    read_draft,
    submitted_draft,
    submitted_inputs,
)
from web.lists.responses import redirect_to


@blueprint.get("/lists/new")
def new() -> str:
    """Show the form for pasting domains or uploading a file."""
    return _render_form(_target_list())


@blueprint.post("/lists/preview")
def preview() -> Response:
    """Show the domains parsed from the submitted text and file, without storing anything."""
    wait_if_many_are_sent()
    domain_list = _target_list()
    contents, file = submitted_inputs(), request.files.get("file")
    parts = {
        field: read_draft(content, request.form.getlist(f"columns-{field}"))
        for field, content in contents.items()
    }
    draft = merge_with_roles(parts)
    if draft.problem:
        return make_response(
            _render_form(domain_list, draft.problem), HTTPStatus.UNPROCESSABLE_ENTITY
        )
    name = request.form.get("name", "").strip()
    if file and not name:
        name = PurePath(file.filename or "").stem
    return _render_preview(draft, domain_list, name, parts=parts, contents=contents)


@blueprint.post("/lists")
def create() -> Response:
    """Create a list, and request checks of its outdated domains."""
    wait_if_many_are_sent()
    user, draft = require_user(), submitted_draft()
    try:
        list_id, refusal = user_actions().create_list(
            request.form.get("name", ""), draft.domains, user.id, draft.rivals
        )
    except NotAllowedNow as error:
        return _render_preview(draft, None, request.form.get("name", ""), str(error))
    if "watch" in request.form:
        services().lists.watch(list_id, user.id)
    if "team" in request.form:
        services().lists.set_for_team(list_id, user.id, for_team=True)
    message = _join_sentences(_describe_invalid(draft), refusal)
    return redirect_to(url_for("lists.show", list_id=list_id), message)


@blueprint.post("/lists/<int:list_id>/add")
def add(list_id: int) -> Response:
    """Add domains to a list, and request checks of those that are outdated."""
    open_list(list_id, require_user().id)
    wait_if_many_are_sent()
    user, draft = require_user(), submitted_draft()
    added, refusal = user_actions().add_to_list(list_id, draft.domains, user.id, draft.rivals)
    summary = plural(added, "{} domain was added.", "{} domains were added.")
    message = _join_sentences(summary, _describe_invalid(draft), refusal)
    return redirect_to(url_for("lists.show", list_id=list_id), message)


def _describe_invalid(draft: ListDraft) -> str:
    """Describe the invalid entries that the user typed on the preview page, if any."""
    if not draft.refused:
        return ""
    count = plural(len(draft.refused), "{} entry was left out.", "{} entries were left out.")
    return f"{count} {draft.refused[0].reason}"


def _join_sentences(*sentences: str) -> str:
    return " ".join(sentence for sentence in sentences if sentence).strip()


def _role_conflicts(domain_list: UserDomainList, draft: ListDraft) -> Sequence[DomainName]:
    """Return the domains that a list already has, in another role than the draft gives them."""
    roles, rivals = services().catalogue.read(read_roles, domain_list.id), set(draft.rivals)
    clients = set(draft.domains) - rivals
    given_as_rivals = [domain for domain in roles.clients if domain in rivals]
    given_as_clients = [domain for domain in roles.rivals if domain in clients]
    return given_as_rivals + given_as_clients


def _target_list() -> UserDomainList | None:
    """Return the list that domains are added to, None for a new one."""
    list_id = request.values.get("list", 0, type=int)
    if not list_id:
        return None
    return open_list(list_id, require_user().id)


def _render_form(domain_list: UserDomainList | None, problem: str | None = None) -> str:
    return render_template(
        "lists/new.html",
        kept=domain_list,
        problem=problem,
        name=request.form.get("name", ""),
        typed=request.form.get("domains", ""),
        rivals=request.form.get("rivals", ""),
        most=MAX_DOMAINS,
        mebibytes=MAX_BYTES // 2**20,
        longest_name=MAX_NAME_LENGTH,
    )


def _render_preview(
    draft: ListDraft,
    domain_list: UserDomainList | None,
    name: str,
    problem: str | None = None,
    *,
    parts: Mapping[str, ListDraft] | None = None,
    contents: Mapping[str, bytes] | None = None,
) -> Response:
    """Render the preview. `parts` and `contents` are each form field's draft and raw input."""
    rivals = set(draft.rivals)
    parts = parts or {"domains": draft}
    offers_columns = bool(contents) and any(len(part.columns) > 1 for part in parts.values())
    # Count the recently checked domains (`fresh`) and unfinished checks (`active`); request none.
    check_counts = services().imports.count_skipped(
        draft.domains, user_actions().bulk_request(require_user().id)
    )
    role_conflicts: Sequence[DomainName] = ()
    if domain_list:
        role_conflicts = _role_conflicts(domain_list, draft)
    # Choosing other columns posts the form again, so the form carries copies of the inputs.
    hidden_copies: Mapping[str, str] = {}
    if contents and offers_columns:
        hidden_copies = pack_hidden_fields(contents)
    is_watched = bool(rivals)  # By default, a list with rivals is checked regularly.
    if problem:  # The form is shown again, and keeps the user's choice.
        is_watched = "watch" in request.form
    page = render_template(
        "lists/preview.html",
        kept=domain_list,
        draft=draft,
        clients=[domain for domain in draft.domains if domain not in rivals],
        other_role=role_conflicts,
        parts=parts,
        has_choice=offers_columns,
        carried=hidden_copies,
        name=name[:MAX_NAME_LENGTH],
        fresh=check_counts.fresh,
        active=check_counts.active - check_counts.asking,
        asking=check_counts.asking,  # Active checks that need a user's agreement to continue.
        outdated=len(draft.domains) - check_counts.fresh - check_counts.active,
        window=site().stale_window,
        most_refused=MAX_REFUSED,
        longest_name=MAX_NAME_LENGTH,
        problem=problem,
        is_watched=is_watched,
    )
    if problem:
        return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(page, HTTPStatus.OK)

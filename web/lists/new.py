"""New lists, and more domains for those there are: pasted or uploaded, shown, then taken over."""

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from pathlib import PurePath

from flask import make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.tracking.lists.lists import MAX_DOMAINS, MAX_NAME_LENGTH, KeptList
from ppcfetch.tracking.lists.roles import read_roles
from ppcfetch.words import plural
from web.http.notes import Note, leave_note
from web.http.requests import requests
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.changes import wish
from web.lists.draft import (
    MAX_BYTES,
    MAX_REFUSED,
    Draft,
    carried,
    read_draft,
    sent_contents,
    sent_domains,
    with_rivals,
)


@blueprint.get("/lists/new")
def new() -> str:
    """Show the form for pasting domains or uploading a file."""
    return _form(_addressed())


@blueprint.post("/lists/preview")
def preview() -> Answer:
    """Show what a text or a file contains. Nothing is stored."""
    kept = _addressed()
    contents, file = sent_contents(), request.files.get("file")
    parts = {
        field: read_draft(content, request.form.getlist(f"columns-{field}"))
        for field, content in contents.items()
    }
    draft = with_rivals(parts)
    if draft.problem:
        return make_response(_form(kept, draft.problem), HTTPStatus.UNPROCESSABLE_ENTITY)
    name = request.form.get("name", "").strip()
    if file and not name:
        name = PurePath(file.filename or "").stem
    return _preview(draft, kept, name, parts=parts, contents=contents)


@blueprint.post("/lists")
def create() -> Answer:
    """Create a list, and request its outdated domains."""
    user, draft = require_user(), sent_domains()
    try:
        list_id, refusal = requests().create_list(
            request.form.get("name", ""), draft.domains, user.id, draft.rivals
        )
    except NotAllowedNow as refused:
        return _preview(draft, None, request.form.get("name", ""), str(refused))
    if "watch" in request.form:
        services().lists.watch(list_id, user.id)
    if "team" in request.form:
        services().lists.set_for_team(list_id, user.id, for_team=True)
    response = redirect(url_for("lists.show", list_id=list_id), HTTPStatus.SEE_OTHER)
    if said := f"{_left_out(draft)}{refusal}".strip():
        leave_note(response, Note(said))
    return response


@blueprint.post("/lists/<int:list_id>/add")
def add(list_id: int) -> Answer:
    """Add domains to a list, and request those that are outdated."""
    user, draft = require_user(), sent_domains()
    added, refusal = requests().add_to_list(list_id, draft.domains, user.id, draft.rivals)
    response = redirect(url_for("lists.show", list_id=list_id), HTTPStatus.SEE_OTHER)
    words = plural(added, "{} domain was added.", "{} domains were added.")
    leave_note(response, Note(f"{words} {_left_out(draft)}{refusal}".strip()))
    return response


def _left_out(draft: Draft) -> str:
    """Return what became of mistakes that were typed into the preview."""
    if not draft.refused:
        return ""
    count = plural(len(draft.refused), "{} entry was left out.", "{} entries were left out.")
    return f"{count} {draft.refused[0].reason} "


def _with_other_role(kept: KeptList, draft: Draft) -> Sequence[DomainName]:
    """Return the domains that a list already has, in another role than the draft gives them."""
    roles, rivals = services().catalogue.read(read_roles, kept.id), set(draft.rivals)
    clients = set(draft.domains) - rivals
    return [one for one in roles.clients if one in rivals] + [
        one for one in roles.rivals if one in clients
    ]


def _addressed() -> KeptList | None:
    """Return the list that domains are added to, None for a new one."""
    list_id = request.values.get("list", 0, type=int)
    return services().lists.get(list_id, require_user().id) if list_id else None


def _form(kept: KeptList | None, problem: str | None = None) -> str:
    return render_template(
        "lists/new.html",
        kept=kept,
        problem=problem,
        name=request.form.get("name", ""),
        typed=request.form.get("domains", ""),
        rivals=request.form.get("rivals", ""),
        most=MAX_DOMAINS,
        mebibytes=MAX_BYTES >> 20,
        longest_name=MAX_NAME_LENGTH,
    )


def _preview(
    draft: Draft,
    kept: KeptList | None,
    name: str,
    problem: str | None = None,
    *,
    parts: Mapping[str, Draft] | None = None,
    contents: Mapping[str, bytes] | None = None,
) -> Answer:
    rivals = set(draft.rivals)
    parts = parts or {"domains": draft}
    has_choice = bool(contents) and any(len(part.columns) > 1 for part in parts.values())
    states = services().imports.look(draft.domains, wish(require_user().id))
    page = render_template(
        "lists/preview.html",
        kept=kept,
        draft=draft,
        clients=[domain for domain in draft.domains if domain not in rivals],
        other_role=_with_other_role(kept, draft) if kept else (),
        parts=parts,
        has_choice=has_choice,
        carried=carried(contents) if contents and has_choice else {},
        name=name[:MAX_NAME_LENGTH],
        fresh=states.fresh,
        active=states.active - states.asking,
        asking=states.asking,
        outdated=len(draft.domains) - states.fresh - states.active,
        window=site().stale_window,
        most_refused=MAX_REFUSED,
        longest_name=MAX_NAME_LENGTH,
        problem=problem,
        is_watched="watch" in request.form if problem else bool(rivals),
    )
    return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY if problem else HTTPStatus.OK)

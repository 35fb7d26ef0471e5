"""The forms on a list's page: check it, cancel that, watch, share, rename and delete it."""

from collections.abc import Iterable
from datetime import timedelta
from http import HTTPStatus

from flask import redirect, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.domain_name import DomainName
from ppcfetch.following.lists import requester_of
from ppcfetch.following.rows import Standing, read_list_rows
from ppcfetch.refresh.fetch import FetchReason
from ppcfetch.refresh.import_domains import request_domains
from ppcfetch.refresh.postgres.budget import BudgetUsed
from ppcfetch.refresh.postgres.bulk_request import BulkRequest
from ppcfetch.words import _, plural
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services, site
from web.lists.draft import sent_domains

REFRESHES = {"": None, "daily": timedelta(days=1), "weekly": timedelta(days=7)}
"""How often a list can be refreshed, by what the form says."""

SHARED = _("Everybody who signs in here can see this list now. Only you can change it.")


def wish(user_id: int, window: timedelta | None = None) -> BulkRequest:
    """Return what is wanted of the domains of a person's lists; `window` is the usual one."""
    age = site().stale_window if window is None else window
    return BulkRequest(
        FetchReason.IMPORT,
        age,
        requester_of(user_id),
        site().reach,
        asked_by=user_id,
        pages_per_day=site().pages_per_day,
    )


def request_outdated(domains: Iterable[DomainName], user_id: int) -> str:
    """Request checks of the outdated ones among some domains.

    Return why not all are checked now, or nothing: the list is stored in any case.
    """
    try:
        request_domains(
            domains, wish(user_id), imports=services().imports, publisher=services().publisher
        )
    except BudgetUsed as used:
        return str(used)
    return ""


def check(list_id: int) -> Answer:
    """Request the outdated domains of a list, or try those again whose last check failed."""
    user = require_user()
    services().lists.require_owner(list_id, user.id)
    rows = services().catalogue.read(read_list_rows, list_id).rows
    is_retry = request.form.get("what") == "failed"
    request_domains(
        (row.domain for row in rows if (row.standing is Standing.FAILED) is is_retry),
        wish(user.id, timedelta(0) if is_retry else None),
        imports=services().imports,
        publisher=services().publisher,
    )
    return _back(list_id)


def cancel(list_id: int) -> Answer:
    """Cancel the checks that were requested for a list."""
    cancelled = services().lists.cancel(list_id, require_user().id)
    note = plural(cancelled, "{} check was cancelled.", "{} checks were cancelled.")
    return _back(list_id, note)


def watch(list_id: int) -> Answer:
    """Watch every domain of a list, or no longer."""
    user = require_user()
    if request.form.get("watch") == "no":
        services().lists.unwatch(list_id, user.id)
    else:
        services().lists.watch(list_id, user.id)
    return _back(list_id)


def change(list_id: int) -> Answer:
    """Change the name, who sees the list, or how often it is refreshed: what the form contains."""
    user, form = require_user(), request.form
    kept = services().lists.get(list_id, user.id)
    services().lists.change(
        list_id,
        user.id,
        name=form.get("name", kept.name),
        shared=form["shared"] == "yes" if "shared" in form else kept.shared,
        refresh_every=REFRESHES.get(form["refresh"]) if "refresh" in form else kept.refresh_every,
    )
    is_shared = form.get("shared") == "yes"
    return _back(list_id, SHARED if is_shared else None)


def remove(list_id: int) -> Answer:
    """Remove the domains that the form names."""
    removed = services().lists.remove(list_id, require_user().id, sent_domains().domains)
    return _back(list_id, plural(removed, "{} domain was removed.", "{} domains were removed."))


def delete(list_id: int) -> Answer:
    """Delete a list."""
    services().lists.delete(list_id, require_user().id)
    return redirect(url_for("lists.index"), HTTPStatus.SEE_OTHER)


def _back(list_id: int, note: str | None = None) -> Answer:
    response = redirect(url_for("lists.show", list_id=list_id), HTTPStatus.SEE_OTHER)
    if note:
        leave_note(response, Note(note))
    return response

"""Handle the forms on a domain list's page: check, cancel, watch, share, rename and delete."""

from datetime import timedelta

from flask import request, url_for
from werkzeug.wrappers import Response

from ppcfetch.errors import UnacceptedLosses
from ppcfetch.formatting import _, plural
from ppcfetch.lists.lists import ListSettings
from web.http.confirmation import accepts_losses, ask_to_accept
from web.http.long_lists import open_list, wait_if_many_are_sent
from web.http.requests import user_actions
from web.http.visitor import require_user, services
from web.lists import blueprint
from web.lists.draft import submitted_draft
from web.lists.responses import redirect_to
from web.rendering.agreements import record_form_agreement

CHECK_INTERVALS = {"": None, "daily": timedelta(days=1), "weekly": timedelta(days=7)}
"""Maps the form's `refresh` value to the interval between a list's automatic checks."""

SHARED_MESSAGE = _("Everybody who signs in here can see this list now, but cannot change it.")


@blueprint.post("/lists/<int:list_id>/check")
def check(list_id: int) -> Response:
    """Request checks of a list's outdated domains, or with `what=failed` retry the failed ones."""
    open_list(list_id, require_user().id)
    user_actions().check_list(
        list_id, require_user().id, failed=request.form.get("what") == "failed"
    )
    return _redirect_to_list(list_id)


@blueprint.post("/lists/<int:list_id>/cancel")
def cancel(list_id: int) -> Response:
    """Cancel the checks that were requested for a list."""
    cancelled = services().lists.cancel(list_id, require_user().id)
    message = plural(cancelled, "{} check was cancelled.", "{} checks were cancelled.")
    return _redirect_to_list(list_id, message)


@blueprint.post("/lists/<int:list_id>/watch")
def watch(list_id: int) -> Response:
    """Start or stop watching a list."""
    user = require_user()
    open_list(list_id, user.id)
    if request.form.get("watch") == "no":
        try:
            services().lists.unwatch(list_id, user.id, accepts_losses=accepts_losses())
        except UnacceptedLosses as error:
            question = _("Stop watching this list for the whole team?")
            back = url_for("lists.show", list_id=list_id)
            return ask_to_accept(
                error.losses, question=question, button=_("Unwatch all"), back=back
            )
    else:
        services().lists.watch(list_id, user.id)
        record_form_agreement()  # Records the user's agreement to the cost that the form showed.
    return _redirect_to_list(list_id)


@blueprint.post("/lists/<int:list_id>/change")
def change(list_id: int) -> Response:
    """Update a list's name, sharing or check interval. Fields missing from the form stay."""
    user, form = require_user(), request.form
    settings = ListSettings()
    if "name" in form:
        settings["name"] = form["name"]
    if "shared" in form:
        settings["shared"] = form["shared"] == "yes"
    if "refresh" in form:
        settings["refresh_every"] = CHECK_INTERVALS.get(form["refresh"])
    try:
        services().lists.change(list_id, user.id, accepts_losses=accepts_losses(), **settings)
    except UnacceptedLosses as error:
        question, button = _("Stop sharing this list?"), _("Stop sharing")
        back = url_for("lists.edit", list_id=list_id)
        return ask_to_accept(error.losses, question=question, button=button, back=back)
    is_shared = form.get("shared") == "yes"
    return _redirect_to_list(list_id, SHARED_MESSAGE if is_shared else "")


@blueprint.post("/lists/<int:list_id>/remove")
def remove(list_id: int) -> Response:
    """Remove the submitted domains from a list."""
    open_list(list_id, require_user().id)
    wait_if_many_are_sent()
    user, domains = require_user(), submitted_draft().domains
    try:
        removed = services().lists.remove(
            list_id, user.id, domains, accepts_losses=accepts_losses()
        )
    except UnacceptedLosses as error:
        subject = domains[0].unicode
        if len(domains) > 1:
            subject = plural(len(domains), "{} domain", "{} domains")
        question = _("Remove {} from the list?").format(subject)
        back = url_for("lists.edit", list_id=list_id)
        return ask_to_accept(error.losses, question=question, button=_("Remove"), back=back)
    message = plural(removed, "{} domain was removed.", "{} domains were removed.")
    endpoint = "lists.edit" if "edit" in request.form else "lists.show"
    return redirect_to(url_for(endpoint, list_id=list_id), message)


@blueprint.post("/lists/<int:list_id>/delete")
def delete(list_id: int) -> Response:
    """Delete a list."""
    services().lists.delete(list_id, require_user().id)
    return redirect_to(url_for("lists.index"), _("The list is deleted."))


def _redirect_to_list(list_id: int, message: str = "") -> Response:
    return redirect_to(url_for("lists.show", list_id=list_id), message)

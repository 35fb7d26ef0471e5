"""The page for editing a domain list, and the handlers of its forms.

The forms set each domain's role (a client, whom the user works for, or a rival), open the list to
the team, attach brand alerts, and revoke "secret addresses": URLs that give access to the list's
data without signing in. The stores that these views call enforce the permissions.
"""

from flask import render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import UnacceptedLosses
from ppcfetch.formatting import _, plural
from ppcfetch.lists.attached_alerts import read_list_alerts
from ppcfetch.lists.rivalries import MAX_SOUGHT_CLIENTS, read_shows_mentions
from ppcfetch.lists.roles import Role, read_rivals, read_roles
from ppcfetch.lists.team import read_stopped_webhook_authors
from ppcfetch.reports.secret_urls import SecretUrlKind
from web.domain_page.selection import parse_enum
from web.http.confirmation import accepts_losses, ask_to_accept
from web.http.long_lists import wait_if_many_are_sent
from web.http.targets import submitted_role
from web.http.visitor import require_user, services
from web.lists import blueprint
from web.lists.draft import submitted_draft
from web.lists.responses import redirect_to
from web.rendering.formatting import safe_path
from web.review.rows import requested_page_number

_MAX_ROWS_PER_ROLE = 30
"""This many clients, and as many rivals, get their own buttons. Others are typed into a form."""


@blueprint.get("/lists/<int:list_id>/edit")
def edit(list_id: int) -> str:
    """Show the page for editing a list."""
    user, read = require_user(), services().catalogue.read
    domain_list = services().lists.get(list_id, user.id)
    return render_template(
        "lists/edit.html",
        kept=domain_list,
        is_own=domain_list.user_id == user.id,
        roles=read(read_roles, list_id),
        most=_MAX_ROWS_PER_ROLE,
        alerts=read(read_list_alerts, list_id, user.id),
        stopped_webhook_authors=read(read_stopped_webhook_authors, list_id, user.id),
        shows_mentions=read(read_shows_mentions, list_id),
        most_sought=MAX_SOUGHT_CLIENTS,
        addresses=services().list_addresses.page(list_id, user.id, requested_page_number()),
    )


@blueprint.post("/lists/<int:list_id>/roles")
def set_role(list_id: int) -> Response:
    """Give the submitted domains the submitted role in a list."""
    wait_if_many_are_sent()
    role = submitted_role()
    domains = submitted_draft().domains  # The form's text is parsed like that of a new list.
    back = url_for("lists.edit", list_id=list_id)
    try:
        updated = services().lists.set_role(
            list_id, require_user().id, domains, role, accepts_losses=accepts_losses()
        )
    except UnacceptedLosses as error:  # Only a client that becomes a rival loses anything.
        question = plural(len(domains), "Make {} domain a rival?", "Make {} domains rivals?")
        return ask_to_accept(
            error.losses, question=question, button=_("Change the role"), back=back
        )
    if role is Role.RIVAL:
        message = plural(updated, "{} domain is a rival now.", "{} domains are rivals now.")
    else:
        message = plural(updated, "{} domain is a client now.", "{} domains are clients now.")
    if missing := len(domains) - updated:
        message += " " + plural(missing, "{} is not in this list.", "{} are not in this list.")
    return redirect_to(back, message)


@blueprint.post("/roles")
def set_role_everywhere() -> Response:
    """Set a domain's role in the user's own watch. Despite the name, no list is changed."""
    user, role = require_user(), submitted_role()
    domain = parse_target(request.form.get("domain", ""))
    services().lists.set_role_everywhere(user.id, domain, role)
    # A list or a brand alert can keep the domain a client, so read back whether it became a rival.
    if role is Role.CLIENT:
        message = _("You are asked about the advertisers of {}.")
    elif services().catalogue.read(read_rivals, user.id, [domain]):
        message = _("{} is a rival now. Its advertisers are news, and no longer to decide.")
    else:
        message = _(
            "{} stays a client: it has a brand alert, or is a client in a list."
            " Only “Edit list” changes a list."
        )
    next_url = safe_path(request.form.get("next"), url_for("pages.home"))
    return redirect_to(next_url, message.format(domain.unicode))


@blueprint.post("/lists/<int:list_id>/team")
def set_for_team(list_id: int) -> Response:
    """Open a list to the colleagues and operators, or close it to them."""
    for_team = request.form.get("team") == "yes"
    user, back = require_user(), url_for("lists.edit", list_id=list_id)
    try:
        services().lists.set_for_team(
            list_id, user.id, for_team=for_team, accepts_losses=accepts_losses()
        )
    except UnacceptedLosses as error:
        question = _("Close this list to the team?")
        return ask_to_accept(
            error.losses, question=question, button=_("Close it to the team"), back=back
        )
    if for_team:
        return redirect_to(back, _("Your team can edit this list now."))
    return redirect_to(back, _("The list is closed again."))


@blueprint.post("/lists/<int:list_id>/alerts")
def attach_alert(list_id: int) -> Response:
    """Attach one of the user's brand alerts to a list, so that its editors see it, or detach it."""
    domain = DomainName.parse(request.form.get("domain", ""))
    is_attached = "attach" in request.form
    services().lists.set_attached(list_id, require_user().id, domain, is_attached=is_attached)
    return redirect_to(url_for("lists.edit", list_id=list_id))


@blueprint.post("/lists/<int:list_id>/mentions")
def show_mentions(list_id: int) -> Response:
    """Set whether a list's editors are notified of rivals' ads that name a client."""
    shows = request.form.get("mentions") == "yes"
    services().lists.show_mentions(list_id, require_user().id, shows=shows)
    return redirect_to(url_for("lists.edit", list_id=list_id), _("Saved."))


@blueprint.post("/lists/<int:list_id>/addresses/revoke")
def revoke_address(list_id: int) -> Response:
    """Let a list's owner revoke one of its secret URLs, whoever created it."""
    kind = parse_enum(SecretUrlKind, request.form.get("kind"))
    key = request.form.get("key", type=int)
    if kind is None or key is None:
        raise BadRequest(_("The form does not name a secret address."))
    if services().list_addresses.revoke(list_id, require_user().id, kind, key):
        message = _("The address is revoked. It no longer works.")
    else:
        message = _("There is no such address. It may have been revoked already.")
    return redirect_to(url_for("lists.edit", list_id=list_id), message)

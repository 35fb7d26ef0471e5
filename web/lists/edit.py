"""The page for editing a list, and its forms for roles, the team and attached brand alerts."""

from http import HTTPStatus

from flask import redirect, render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotFound
from ppcfetch.reporting.reports.list_addresses import AddressKind, ListAddresses
from ppcfetch.tracking.lists.attached_alerts import read_list_alerts
from ppcfetch.tracking.lists.rivalries import MAX_SOUGHT_CLIENTS, read_shows_mentions
from ppcfetch.tracking.lists.roles import Role, read_rivals, read_roles
from ppcfetch.words import _, plural
from web.deciding.rows import asked_page
from web.domain_page.selection import one_of
from web.http.notes import Note, leave_note
from web.http.targets import sent_role
from web.http.visitor import require_user, services
from web.lists import blueprint
from web.lists.draft import sent_domains
from web.rendering.formatting import safe_path

_ROWS = 30
"""Clients, and rivals, that have buttons of their own. The others are typed into a form."""


@blueprint.get("/lists/<int:list_id>/edit")
def edit(list_id: int) -> str:
    """Show all that the person can change about a list."""
    user, read = require_user(), services().catalogue.read
    kept = services().lists.get(list_id, user.id)
    return render_template(
        "lists/edit.html",
        kept=kept,
        is_own=kept.user_id == user.id,
        roles=read(read_roles, list_id),
        most=_ROWS,
        alerts=read(read_list_alerts, list_id, user.id),
        shows_mentions=read(read_shows_mentions, list_id),
        most_sought=MAX_SOUGHT_CLIENTS,
        addresses=_list_addresses().page(list_id, user.id, asked_page()),
    )


@blueprint.post("/lists/<int:list_id>/roles")
def set_role(list_id: int) -> Response:
    """Make the domains that the form names clients or rivals."""
    role, domains = sent_role(), sent_domains().domains
    found = services().lists.set_role(list_id, require_user().id, domains, role)
    note = plural(found, "{} domain is a client now.", "{} domains are clients now.")
    if role is Role.RIVAL:
        note = plural(found, "{} domain is a rival now.", "{} domains are rivals now.")
    if missing := len(domains) - found:
        note += " " + plural(missing, "{} is not in this list.", "{} are not in this list.")
    return _to(url_for("lists.edit", list_id=list_id), note)


@blueprint.post("/roles")
def set_role_everywhere() -> Response:
    """Call a domain a rival, or a client, in the person's own watch. No list is changed."""
    user, role = require_user(), sent_role()
    domain = parse_target(request.form.get("domain", ""))
    services().lists.set_role_everywhere(user.id, domain, role)
    if role is Role.CLIENT:
        note = _("You are asked about the advertisers of {}.")
    elif services().catalogue.read(read_rivals, user.id, [domain]):
        note = _("{} is a rival now. Its advertisers are news, and no longer to decide.")
    else:
        note = _(
            "{} stays a client: it has a brand alert, or is a client in a list."
            " Only “Edit list” changes a list."
        )
    back = safe_path(request.form.get("next"), url_for("pages.home"))
    return _to(back, note.format(domain.unicode))


@blueprint.post("/lists/<int:list_id>/team")
def set_for_team(list_id: int) -> Response:
    """Open a list to the colleagues and operators, or close it to them."""
    for_team = request.form.get("team") == "yes"
    services().lists.set_for_team(list_id, require_user().id, for_team=for_team)
    note = _("Your team can edit this list now.") if for_team else _("The list is closed again.")
    return _to(url_for("lists.edit", list_id=list_id), note)


@blueprint.post("/lists/<int:list_id>/alerts")
def attach_alert(list_id: int) -> Response:
    """Attach one of the person's brand alerts to a list, or detach it."""
    domain, is_attached = DomainName.parse(request.form.get("domain", "")), "attach" in request.form
    services().lists.set_attached(list_id, require_user().id, domain, is_attached=is_attached)
    return redirect(url_for("lists.edit", list_id=list_id), HTTPStatus.SEE_OTHER)


@blueprint.post("/lists/<int:list_id>/mentions")
def show_mentions(list_id: int) -> Response:
    """Turn on or off that a list's editors are told of rivals' ads that name a client."""
    shows = request.form.get("mentions") == "yes"
    services().lists.show_mentions(list_id, require_user().id, shows=shows)
    return _to(url_for("lists.edit", list_id=list_id), _("Saved."))


@blueprint.post("/lists/<int:list_id>/addresses/revoke")
def revoke_address(list_id: int) -> Response:
    """Let a list's owner end one of its secret addresses, whoever made it."""
    kind, key = one_of(AddressKind, request.form.get("kind")), request.form.get("key", type=int)
    if kind is None or key is None:
        raise BadRequest(_("The form does not name a secret address."))
    note = _("There is no such address. It may have been revoked already.")
    if _list_addresses().revoke(list_id, require_user().id, kind, key):
        note = _("The address is revoked. It no longer works.")
    return _to(url_for("lists.edit", list_id=list_id), note)


def _list_addresses() -> ListAddresses:
    addresses = services().list_addresses
    if addresses is None:
        raise NotFound("this site has no secret addresses")
    return addresses


def _to(address: str, note: str) -> Response:
    response = redirect(address, HTTPStatus.SEE_OTHER)
    leave_note(response, Note(note))
    return response

"""Changing one's own e-mail address. No answer reveals whether the new one has an account."""

from http import HTTPStatus

from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.accounts.address_changes import AddressChanges
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _
from web.accounts.own_password import INCORRECT, knows_password
from web.accounts.password_links import require_reachable, send_queued_mail
from web.accounts.views import account_page
from web.http.visitor import require_user, services, site

blueprint = Blueprint("address", __name__)


@blueprint.post("/account/address")
def request_change() -> Answer:
    """Send a confirmation link to the new address."""
    user = require_user()
    if not knows_password(user):
        return account_page(INCORRECT)
    try:
        _changes().request(user.id, _new_address())
    except NotAllowedNow as refused:
        return account_page(str(refused))
    send_queued_mail()
    return redirect(url_for("accounts.show", done="confirmation"), HTTPStatus.SEE_OTHER)


@blueprint.get("/account/address/<token>")
def show_confirmation(token: str) -> Answer:
    """Ask whether to change the address. Opening the link changes nothing."""
    try:
        new = _changes().new_address(require_user().id, token)
    except NotAllowedNow as refused:
        return account_page(str(refused))
    return make_response(render_template("accounts/new_address.html", new=new.text))


@blueprint.post("/account/address/<token>")
def confirm(token: str) -> Answer:
    """Change the address, and tell the old one."""
    try:
        _changes().confirm(require_user().id, token)
    except NotAllowedNow as refused:
        return account_page(str(refused))
    send_queued_mail()
    return redirect(url_for("accounts.show", done="address"), HTTPStatus.SEE_OTHER)


def _changes() -> AddressChanges:
    found = services().address_changes
    if found is None:
        raise NotAllowedNow(_("Only an operator can change your address on this site."))
    return found


def _new_address() -> EmailAddress:
    """Return the address in the form, if the person may move to it. Raises: NotAllowedNow."""
    new, rule = EmailAddress.parse(request.form.get("email", "")), site().registration
    if services().send_mail is None:
        raise NotAllowedNow(_("Only an operator can change your address on this site."))
    if require_user().email in new.spellings:
        raise NotAllowedNow(_("That is your address already."))
    if rule.domains and not rule.allows(new):
        raise NotAllowedNow(_("The address must be at {}.").format(", ".join(rule.domains)))
    require_reachable(new)
    return new

"""Views for changing a user's e-mail address, confirmed by a link sent to the new address.

No response reveals whether the new address already has an account.
"""

from http import HTTPStatus

from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from web.accounts.own_password import INCORRECT_PASSWORD, knows_password
from web.accounts.password_links import require_reachable, send_queued_mail
from web.accounts.views import account_page
from web.http.visitor import require_user, services, site

blueprint = Blueprint("address", __name__)


@blueprint.post("/account/address")
def request_change() -> Response:
    """Send a confirmation link to the new address."""
    user = require_user()
    if not knows_password(user):
        return account_page(INCORRECT_PASSWORD)
    try:
        services().address_changes.request(user.id, _parse_new_address())
    except NotAllowedNow as error:
        return account_page(str(error))
    send_queued_mail()
    return redirect(url_for("accounts.show", done="confirmation"), HTTPStatus.SEE_OTHER)


@blueprint.get("/account/address/<token>")
def show_confirmation(token: str) -> Response:
    """Ask whether to change the address. Opening the link changes nothing."""
    try:
        email = services().address_changes.new_address(require_user().id, token)
    except NotAllowedNow as error:
        return account_page(str(error))
    return make_response(render_template("accounts/new_address.html", new=email.text))


@blueprint.post("/account/address/<token>")
def confirm(token: str) -> Response:
    """Change the address, and send a notification to the old address."""
    try:
        services().address_changes.confirm(require_user().id, token)
    except NotAllowedNow as error:
        return account_page(str(error))
    send_queued_mail()
    return redirect(url_for("accounts.show", done="address"), HTTPStatus.SEE_OTHER)


def _parse_new_address() -> EmailAddress:
    """Return the form's e-mail address, if the user may switch to it. Raises: NotAllowedNow."""
    email, registration = EmailAddress.parse(request.form.get("email", "")), site().registration
    if services().send_mail is None:
        raise NotAllowedNow(_("Only an operator can change your address on this site."))
    if require_user().email in email.spellings:
        raise NotAllowedNow(_("That is your address already."))
    if registration.domains and not registration.allows(email):
        raise NotAllowedNow(_("The address must be at {}.").format(", ".join(registration.domains)))
    require_reachable(email)
    return email

"""Views that let users manage their API keys, export their data and delete their account."""

import json
from http import HTTPStatus

import structlog
from flask import Blueprint, Response, redirect, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, isolate_bidi
from web.accounts.own_password import INCORRECT_PASSWORD, knows_password
from web.accounts.views import account_page
from web.http.confirmation import accepts_losses, ask_to_accept
from web.http.flash import FlashMessage, set_flash
from web.http.return_path import return_url
from web.http.visitor import require_user, services, sign_out

DELETED = _("Your account was deleted.")

blueprint = Blueprint("own_account", __name__)


@blueprint.post("/account/keys")
def create_key() -> BaseResponse:
    """Create an API key, and show it once. The redirect keeps a reload from creating another."""
    user = require_user()
    may_request = "may_request" in request.form
    try:
        name = request.form.get("name", "")
        key = services().keys.create(user.id, name, may_request=may_request)
    except NotAllowedNow as error:
        return account_page(str(error))
    structlog.get_logger().info("key.created")
    response = redirect(url_for("accounts.show"), HTTPStatus.SEE_OTHER)
    message = _("Your new API key is ready. Copy it now; it will not be shown again:")
    set_flash(response, FlashMessage(message, secret=key))
    return response


@blueprint.post("/account/keys/<int:key_id>/delete")
def delete_key(key_id: int) -> BaseResponse:
    """Delete an API key, which stops working immediately. The user is asked first."""
    user = require_user()
    names = {key.id: key.name for key in services().keys.of(user.id)}
    if key_id not in names:
        message = _("You have no such API key. It may have been deleted already.")
    elif accepts_losses():
        services().keys.remove(key_id, user.id)
        message = _("The API key is deleted. It no longer works.")
    else:
        loss = _("Programs and assistants that use the key “{}” lose their access for good.")
        return ask_to_accept(
            [loss.format(isolate_bidi(names[key_id]))],
            question=_("Delete this API key?"),
            button=_("Delete the key"),
            back=url_for("accounts.show", _anchor="keys"),
        )
    response = redirect(url_for("accounts.show"), HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(message))
    return response


@blueprint.get("/account/data.json")
def download() -> BaseResponse:
    """Return everything that is stored about the user, as a JSON download."""
    user_data = services().read_own_data(require_user().id)
    response = Response(json.dumps(user_data, indent=2), mimetype="application/json")
    response.headers["Content-Disposition"] = "attachment; filename=ppcfetch-account.json"
    return response


@blueprint.post("/account/restore-notice/dismiss")
def dismiss_restore_notice() -> BaseResponse:
    """Stop telling the user that the site was restored."""
    services().dismiss_restore_notice(require_user().id)
    return redirect(return_url() or url_for("pages.home"), HTTPStatus.SEE_OTHER)


@blueprint.post("/account/delete")
def delete() -> BaseResponse:
    """Delete the account and sign out. Data that other users also use is retained."""
    user = require_user()
    if not knows_password(user):
        return account_page(INCORRECT_PASSWORD)
    try:
        services().delete_user(EmailAddress(user.email))
    except NotAllowedNow as error:
        return account_page(str(error))
    structlog.get_logger().info("user.deleted")
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_out(response)
    set_flash(response, FlashMessage(DELETED))
    return response

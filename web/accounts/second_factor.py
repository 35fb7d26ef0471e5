"""Views for two-factor authentication (TOTP): setup, removal, recovery codes and sign-in.

During setup the TOTP secret is derived from the session, so reloading the page shows the same QR
code. The secret is carried in the form, and stored only once a valid code proves that the user's
authenticator app has it.
"""

import hmac
import re
from base64 import b32encode
from collections.abc import Sequence
from http import HTTPStatus
from urllib.parse import urlsplit

import pyotp
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from markupsafe import Markup
from werkzeug.exceptions import BadRequest, Forbidden
from werkzeug.wrappers import Response

from ppcfetch.accounts.second_factor import CodeKind
from ppcfetch.accounts.users import User
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from web.accounts.own_password import INCORRECT_PASSWORD, knows_password
from web.accounts.views import finish_sign_in
from web.http.flash import FlashMessage, set_flash
from web.http.return_path import return_url
from web.http.visitor import current_session, require_user, services, session_token, sign_in, site
from web.rendering.formatting import qr_code

_SECRET_PATTERN = re.compile("[A-Z2-7]{32}")
"""A TOTP secret is 32 characters of base32."""

blueprint = Blueprint("second_factor", __name__)


def _code_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Response:
    page = render_template(
        "accounts/code.html", problem=problem, next=return_url() or url_for("pages.home")
    )
    return make_response(page, status)


FORMS = {"second_factor.send_code": _code_form}
"""By endpoint, the function that the error handler calls to redisplay a rejected form."""


@blueprint.get("/login/code")
def ask_code() -> Response:
    """Prompt for the second-factor code, after the user has entered the correct password."""
    session = current_session()
    if session is None or not session.awaits_code:
        return redirect(url_for("accounts.show_sign_in", next=return_url()), HTTPStatus.SEE_OTHER)
    return _code_form()


@blueprint.post("/login/code")
def send_code() -> Response:
    """Verify the submitted TOTP or recovery code, and complete the sign-in."""
    session = current_session()
    if session is None or not session.awaits_code:
        return ask_code()
    try:
        kind = services().second_factors.use_code(session.user.id, request.form.get("code", ""))
    except NotAllowedNow as error:
        return _code_form(HTTPStatus.UNPROCESSABLE_ENTITY, str(error))
    response = finish_sign_in(session.user, f"password and {kind}", with_code=True)
    if kind is CodeKind.RECOVERY:
        codes_left = services().second_factors.recovery_codes_left(session.user.id)
        message = _("Recovery codes left: {}. You can get new ones under Account.")
        set_flash(response, FlashMessage(message.format(codes_left)))
    return response


@blueprint.get("/account/second-factor")
def show(problem: str | None = None) -> Response:
    """Show the second factor's settings, or its setup page. `problem` is an error to display."""
    user, is_required = _require_setup_user(), services().second_factors.is_required()
    codes_left = services().second_factors.recovery_codes_left(user.id)
    # The count is None if the user has no second factor.
    if codes_left is not None:
        return _render("second_factor", problem, codes_left=codes_left, is_required=is_required)
    secret = _secret_in_form() or _derive_secret()
    context = {"secret": secret, "qr_code": _qr_code(secret, user), "is_required": is_required}
    return _render("new_second_factor", problem, owner=user, **context)


@blueprint.post("/account/second-factor")
def turn_on() -> Response:
    """Store the secret, end all other sessions, and show the recovery codes."""
    user, secret = _require_setup_user(), _secret_in_form()
    if secret is None:
        raise BadRequest
    if not knows_password(user):
        return show(INCORRECT_PASSWORD)
    try:
        codes = services().second_factors.add(user.id, secret, request.form.get("code", ""))
    except NotAllowedNow as error:
        return show(str(error))
    services().sessions.end_others(user.id, keep=session_token())
    response = make_response()
    sign_in(response, user, with_code=True)  # before rendering: CSRF tokens depend on the session
    response.set_data(_recovery_codes_page(user, codes).get_data())
    return response


@blueprint.post("/account/second-factor/change")
def change() -> Response:
    """Verify password and code, then renew the recovery codes or turn the second factor off."""
    user = require_user()
    if not knows_password(user):
        return show(INCORRECT_PASSWORD)
    try:
        services().second_factors.use_code(user.id, request.form.get("code", ""))
    except NotAllowedNow as error:
        return show(str(error))
    if "turn_off" not in request.form:
        return _recovery_codes_page(user, services().second_factors.renew_recovery_codes(user.id))
    services().second_factors.remove(user.id)
    return redirect(url_for("accounts.show", done="factor-off"), HTTPStatus.SEE_OTHER)


def _require_setup_user() -> User:
    """Like `require_user`, but also accept a user who must still set up a second factor."""
    session = current_session()
    if session is None or session.awaits_code:
        raise Forbidden("sign in first")
    return session.user


def _secret_in_form() -> str | None:
    secret = request.form.get("secret", "")
    return secret if _SECRET_PATTERN.fullmatch(secret) else None


def _derive_secret() -> str:
    """Derive a TOTP secret from the session. Setup replaces the session, so it is never reused."""
    purpose = f"second factor {session_token()}".encode()
    return b32encode(hmac.digest(site().secret_key.encode(), purpose, "sha256")).decode()[:32]


def _qr_code(secret: str, user: User) -> Markup:
    """Return an SVG QR code that gives an authenticator app the secret, site and account."""
    # In the URI, a colon separates issuer and account, so an IPv6 host must lose its colons.
    host = (urlsplit(site().address).hostname or "").replace(":", "")
    uri = pyotp.TOTP(secret).provisioning_uri(user.email, issuer_name=f"ppcfetch {host}")
    return qr_code(uri)


def _recovery_codes_page(user: User, codes: Sequence[str]) -> Response:
    return _render("recovery_codes", None, codes=codes, has_keys=bool(services().keys.of(user.id)))


def _render(name: str, problem: str | None, **context: object) -> Response:
    page = render_template(f"accounts/{name}.html", problem=problem, **context)
    if problem:
        return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(page, HTTPStatus.OK)

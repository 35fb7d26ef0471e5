"""Views for signing in and out, registering, changing a password, and the account page.

Messages avoid saying whether an e-mail address has an account. `show_*` views display a form and
`send_*` views handle its submission. A `problem` is an error message to display with the form.
"""

from http import HTTPStatus

import structlog
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.accounts.links import LINK_TTL
from ppcfetch.accounts.passwords import MIN_PASSWORD_LENGTH
from ppcfetch.accounts.registration import Registration
from ppcfetch.accounts.users import (
    MAX_EMAIL_LENGTH,
    AddressTaken,
    EmailAddress,
    User,
    UserAccount,
    add_user,
)
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, duration
from web.accounts.own_password import INCORRECT_PASSWORD, knows_password
from web.accounts.password_links import LINK_SENT_MESSAGE, report_revoked, send_link
from web.http.return_path import return_url
from web.http.visitor import (
    await_code,
    current_session,
    current_user,
    require_user,
    services,
    session_token,
    sign_in,
    sign_out,
    site,
)

WRONG_CREDENTIALS = _("Wrong e-mail address or password.")
NOT_CREATED = _("This account could not be created. If you already have one, sign in.")
DISABLED = _("This account is disabled. Please ask the operators of this site.")
ACCOUNT_CONFIRMATIONS = {
    "password": _("Password changed. You have been signed out everywhere else."),
    "address": _("Your address has changed."),
    "confirmation": _("If that address can be used here, a link to confirm it is on its way."),
    "factor-off": _("Your second factor is off."),
    "elsewhere": _("You have been signed out everywhere else."),
}
"""The account page's success messages, by the value of the `done` query parameter."""
MAX_RUNNING = 100
"""The account page lists at most this many running checks."""

blueprint = Blueprint("accounts", __name__)


def sign_in_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Response:
    """Render the sign-in form, preserving the submitted e-mail address."""
    return _render_form("accounts/login.html", status, problem)


def register_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Response:
    """Render the registration form, preserving the submitted e-mail address."""
    return _render_form("accounts/register.html", status, problem)


FORMS = {"accounts.send_sign_in": sign_in_form, "accounts.send_register": register_form}
"""By endpoint, the function that the error handler calls to redisplay a rejected form."""


@blueprint.get("/login")
def show_sign_in() -> Response:
    """Show the form for signing in, or send a signed-in user on to the page in `next`.

    Excel and Word follow a link without cookies, and hand its last address to the browser.
    """
    next_url = return_url()
    if next_url and current_user():
        return redirect(next_url, HTTPStatus.SEE_OTHER)
    return sign_in_form()


@blueprint.post("/login")
def send_sign_in() -> Response:
    """Verify the credentials, then sign the user in or prompt for the second factor."""
    account = _find_submitted_account()
    password = request.form.get("password", "")
    passwords = services().passwords
    # Verify even without an account, so that the response time does not reveal whether it exists.
    is_correct = passwords.verify(account.password_hash if account else None, password)
    if account is None or not is_correct:
        structlog.get_logger().warning("login.failed")
        services().sessions.audit_wrong_password(account.user.id if account else None)
        return sign_in_form(HTTPStatus.UNPROCESSABLE_ENTITY, WRONG_CREDENTIALS)
    if account.is_disabled:
        return sign_in_form(HTTPStatus.FORBIDDEN, DISABLED)
    # Rehash a password that was stored with older hashing parameters.
    if passwords.is_outdated(account.password_hash):
        services().users.rehash(account, passwords.hash(password))
    if account.has_second_factor:
        code_url = url_for("second_factor.ask_code", next=return_url())
        response = redirect(code_url, HTTPStatus.SEE_OTHER)
        await_code(response, account.user)
        return response
    return finish_sign_in(account.user, "password")


@blueprint.get("/register")
def show_register() -> Response:
    """Show the registration form, or the confirmation that a link is being e-mailed."""
    if "sent" in request.args:
        message = LINK_SENT_MESSAGE.format(duration(LINK_TTL))
        return make_response(render_template("accounts/registered.html", sent=message))
    return register_form()


@blueprint.post("/register")
def send_register() -> Response:
    """Register a new user.

    If the site sends e-mail, the user must prove ownership of the address through a link that sets
    the password, so that nobody can direct notifications to others. Otherwise the user is created
    and signed in immediately; rejecting a taken address takes as long as creating an account.
    """
    email, password = request.form.get("email", ""), request.form.get("password", "")
    policy = site().registration
    # A restriction to certain e-mail domains can only be enforced by sending mail.
    if not policy.is_open or (policy.domains and not services().send_mail):
        return register_form(HTTPStatus.FORBIDDEN)
    try:
        if services().send_mail:
            return send_link(_require_allowed(EmailAddress.parse(email), policy), is_new=True)
        user = add_user(email, password, users=services().users, passwords=services().passwords)
    except AddressTaken:
        return register_form(HTTPStatus.UNPROCESSABLE_ENTITY, NOT_CREATED)
    except NotAllowedNow as error:
        return register_form(HTTPStatus.UNPROCESSABLE_ENTITY, str(error))
    structlog.get_logger().info("user.registered")
    return finish_sign_in(user, "registration")


@blueprint.post("/logout")
def send_sign_out() -> Response:
    """End the session."""
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_out(response)
    return response


@blueprint.get("/account")
def show() -> Response:
    """Show the user's account settings and running checks."""
    return account_page()


@blueprint.post("/account/password")
def change_password() -> Response:
    """Change the password, which ends all of the user's sessions, and sign this browser back in."""
    user, session, passwords = require_user(), current_session(), services().passwords
    new_password = request.form.get("password", "")
    if not knows_password(user):
        return account_page(INCORRECT_PASSWORD)
    try:
        passwords.check(new_password, email=user.email)
    except NotAllowedNow as error:
        return account_page(str(error))
    revoke = "revoke" in request.form
    revoked = services().change_own_password(user.id, passwords.hash(new_password), revoke=revoke)
    structlog.get_logger().info("user.password_changed")
    response = redirect(url_for("accounts.show", done="password"), HTTPStatus.SEE_OTHER)
    sign_in(response, user, with_code=session is not None and session.with_code)
    report_revoked(response, revoked)
    return response


@blueprint.post("/account/sign-out-others")
def sign_out_others() -> Response:
    """End the sessions in all other browsers."""
    services().sessions.end_others(require_user().id, keep=session_token())
    return redirect(url_for("accounts.show", done="elsewhere"), HTTPStatus.SEE_OTHER)


def _find_submitted_account() -> UserAccount | None:
    try:
        email = EmailAddress.parse(request.form.get("email", ""))
    except NotAllowedNow:
        return None
    return services().users.by_email(email)


def _require_allowed(email: EmailAddress, policy: Registration) -> EmailAddress:
    """Return `email` if the policy allows it to register. Raises: NotAllowedNow."""
    if not policy.allows(email):
        message = _("Only people with an address at {} can register.")
        raise NotAllowedNow(message.format(", ".join(policy.domains)))
    return email


def finish_sign_in(user: User, method: str, *, with_code: bool = False) -> Response:
    """Begin a session, and redirect to the page that the user came from.

    `method` is for the audit log. `with_code` means that the second factor was verified.
    """
    response = redirect(return_url() or url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_in(response, user, with_code=with_code, method=method)
    structlog.get_logger().info("login.succeeded")
    return response


def _render_form(template: str, status: int, problem: str | None) -> Response:
    page = render_template(
        template,
        problem=problem,
        next=return_url() or url_for("pages.home"),
        email=request.form.get("email", "")[:MAX_EMAIL_LENGTH],
        shortest=MIN_PASSWORD_LENGTH,
        sends_mail=services().send_mail is not None,
    )
    return make_response(page, status)


def account_page(problem: str | None = None) -> Response:
    """Render the account page, optionally with an error message."""
    page = render_template(
        "accounts/account.html",
        problem=problem,
        done=ACCOUNT_CONFIRMATIONS.get(request.args.get("done", "")),
        sends_mail=services().send_mail is not None,
        codes_left=services().second_factors.recovery_codes_left(require_user().id),
        keys=services().keys.of(require_user().id),
        shortest=MIN_PASSWORD_LENGTH,
        running=services().requesters.requested_domains(require_user().id, MAX_RUNNING),
    )
    if problem:
        return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(page, HTTPStatus.OK)

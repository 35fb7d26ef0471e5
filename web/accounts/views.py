"""Signing in and out, registering, and changing a password.

No answer reveals whether an address has an account.
"""

from http import HTTPStatus

import structlog
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.accounts.links import LIFE
from ppcfetch.accounts.passwords import MIN_PASSWORD_LENGTH
from ppcfetch.accounts.registration import Registration
from ppcfetch.accounts.users import (
    MAX_EMAIL_LENGTH,
    Account,
    AddressTaken,
    EmailAddress,
    User,
    add_user,
)
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _, duration
from web.accounts.own_password import INCORRECT, knows_password, second_factors
from web.accounts.password_links import SENT, remind_of_keys, send_link
from web.http.return_path import here
from web.http.visitor import (
    await_code,
    current_session,
    require_user,
    services,
    session_token,
    sign_in,
    sign_out,
    site,
)

WRONG = _("Wrong e-mail address or password.")
NOT_CREATED = _("This account could not be created. If you already have one, sign in.")
DISABLED = _("This account is disabled. Please ask the operators of this site.")
DONE = {
    "password": _("Password changed. You have been signed out everywhere else."),
    "address": _("Your address has changed."),
    "confirmation": _("If that address can be used here, a link to confirm it is on its way."),
    "factor-off": _("Your second factor is off."),
    "elsewhere": _("You have been signed out everywhere else."),
}
MAX_RUNNING = 100
"""Running checks that are listed."""

blueprint = Blueprint("accounts", __name__)


def sign_in_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Answer:
    """Show the form for signing in, with the address that was typed."""
    return _form("accounts/login.html", status, problem)


def register_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Answer:
    """Show the form for creating an account, with the address that was typed."""
    return _form("accounts/register.html", status, problem)


FORMS = {"accounts.send_sign_in": sign_in_form, "accounts.send_register": register_form}
"""What is shown after an error, by the route that the form is sent to."""


@blueprint.get("/login")
def show_sign_in() -> Answer:
    """Show the form for signing in."""
    return sign_in_form()


@blueprint.post("/login")
def send_sign_in() -> Answer:
    """Check address and password, and begin a session."""
    account = _account_in_form()
    password = request.form.get("password", "")
    passwords = services().passwords
    is_right = passwords.verify(account.password_hash if account else None, password)
    if account is None or not is_right:
        structlog.get_logger().warning("login.failed")
        services().sessions.note_wrong_password(account.user.id if account else None)
        return sign_in_form(HTTPStatus.UNPROCESSABLE_ENTITY, WRONG)
    if account.is_disabled:
        return sign_in_form(HTTPStatus.FORBIDDEN, DISABLED)
    if passwords.is_outdated(account.password_hash):
        services().users.set_password(account.user.id, passwords.hash(password))
    if account.has_second_factor:
        response = redirect(url_for("second_factor.ask_code", next=here()), HTTPStatus.SEE_OTHER)
        await_code(response, account.user)
        return response
    return finish_sign_in(account.user, "password")


@blueprint.get("/register")
def show_register() -> Answer:
    """Show the form for creating an account, or what to do after sending it."""
    if "sent" in request.args:
        return make_response(
            render_template("accounts/registered.html", sent=SENT.format(duration(LIFE)))
        )
    return register_form()


@blueprint.post("/register")
def send_register() -> Answer:
    """Create an account and begin a session.

    If this site sends mail, people prove their address with a link that sets the password, so that
    nobody can have messages sent to others. If not, and the address has an account, this takes as
    long as creating one.
    """
    email, password = request.form.get("email", ""), request.form.get("password", "")
    rule = site().registration
    if not rule.is_open or (rule.domains and not services().send_mail):
        return register_form(HTTPStatus.FORBIDDEN)
    try:
        if services().send_mail:
            return send_link(_allowed(EmailAddress.parse(email), rule), is_new=True)
        user = add_user(email, password, users=services().users, passwords=services().passwords)
    except AddressTaken:
        return register_form(HTTPStatus.UNPROCESSABLE_ENTITY, NOT_CREATED)
    except NotAllowedNow as refused:
        return register_form(HTTPStatus.UNPROCESSABLE_ENTITY, str(refused))
    structlog.get_logger().info("user.registered", user=user.id)
    return finish_sign_in(user, "registration")


@blueprint.post("/logout")
def send_sign_out() -> Answer:
    """End the session."""
    response = redirect(url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_out(response)
    return response


@blueprint.get("/account")
def show() -> Answer:
    """Show running checks and what can be changed about the account."""
    return account_page()


@blueprint.post("/account/password")
def change_password() -> Answer:
    """Change the password, which ends all sessions, and begin a new one here."""
    user, session, passwords = require_user(), current_session(), services().passwords
    new = request.form.get("password", "")
    if not knows_password(user):
        return account_page(INCORRECT)
    try:
        passwords.check(new, email=user.email)
    except NotAllowedNow as refused:
        return account_page(str(refused))
    services().users.set_password(user.id, passwords.hash(new))
    structlog.get_logger().info("user.password_changed", user=user.id)
    response = redirect(url_for("accounts.show", done="password"), HTTPStatus.SEE_OTHER)
    sign_in(response, user, with_code=session is not None and session.with_code)
    remind_of_keys(response, user)
    return response


@blueprint.post("/account/sign-out-others")
def sign_out_others() -> Answer:
    """End the sessions in all other browsers."""
    services().sessions.end_others(require_user().id, keep=session_token())
    return redirect(url_for("accounts.show", done="elsewhere"), HTTPStatus.SEE_OTHER)


def _account_in_form() -> Account | None:
    try:
        email = EmailAddress.parse(request.form.get("email", ""))
    except NotAllowedNow:
        return None
    return services().users.by_email(email)


def _allowed(email: EmailAddress, rule: Registration) -> EmailAddress:
    """Return an address that may register. Raises: NotAllowedNow."""
    if not rule.allows(email):
        sentence = _("Only people with an address at {} can register.")
        raise NotAllowedNow(sentence.format(", ".join(rule.domains)))
    return email


def finish_sign_in(user: User, method: str, *, with_code: bool = False) -> Answer:
    """Begin a session, and lead to the page that the person came from."""
    response = redirect(here() or url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_in(response, user, with_code=with_code, method=method)
    structlog.get_logger().info("login.succeeded", user=user.id)
    return response


def _form(template: str, status: int, problem: str | None) -> Answer:
    page = render_template(
        template,
        problem=problem,
        next=here() or url_for("pages.home"),
        email=request.form.get("email", "")[:MAX_EMAIL_LENGTH],
        shortest=MIN_PASSWORD_LENGTH,
        sends_mail=services().send_mail is not None,
    )
    return make_response(page, status)


def account_page(problem: str | None = None, new_key: str | None = None) -> Answer:
    """Show the account, with a problem or a new API key if there is one."""
    page = render_template(
        "accounts/account.html",
        problem=problem,
        done=DONE.get(request.args.get("done", "")),
        new_key=new_key,
        sends_mail=services().send_mail is not None,
        codes_left=second_factors().recovery_codes_left(require_user().id),
        keys=services().keys.of(require_user().id),
        shortest=MIN_PASSWORD_LENGTH,
        running=services().requesters.active_of(require_user().id, MAX_RUNNING),
    )
    return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY if problem else HTTPStatus.OK)

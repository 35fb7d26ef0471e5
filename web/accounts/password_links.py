"""Views and helpers for e-mailed, single-use links that set a password.

The links serve password resets, registration and invitations. No response reveals whether an e-mail
address has an account: everything that depends on that happens later, in a background job.
"""

from functools import partial
from http import HTTPStatus
from threading import Thread

import structlog
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.accounts.links import LINK_TTL, LinkExpired
from ppcfetch.accounts.passwords import MIN_PASSWORD_LENGTH
from ppcfetch.accounts.revocation import RevokedSecrets
from ppcfetch.accounts.users import MAX_EMAIL_LENGTH, EmailAddress, User
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.mail import parse_address
from ppcfetch.queue.sweep import try_task
from web.http.flash import FlashMessage, set_flash
from web.http.return_path import return_url
from web.http.visitor import services, sign_in, site

LINK_SENT_MESSAGE = _(
    "If this address can be used here, a link is on its way. It works once, within {}."
)

blueprint = Blueprint("passwords", __name__)


def forgotten_form(status: int = HTTPStatus.OK, problem: str | None = None) -> Response:
    """Render the "forgot password" form, or whom to contact if the site sends no e-mail."""
    confirmation = None
    if "sent" in request.args:
        confirmation = LINK_SENT_MESSAGE.format(duration(LINK_TTL))
    page = render_template(
        "accounts/forgotten.html",
        problem=problem,
        done=confirmation,
        email=request.form.get("email", "")[:MAX_EMAIL_LENGTH],
        has_expired=status == HTTPStatus.GONE,
        sends_mail=services().send_mail is not None,
    )
    return make_response(page, status)


FORMS = {"passwords.send": forgotten_form}
"""By endpoint, the function that the error handler calls to redisplay a rejected form."""


@blueprint.get("/password")
def show_forgotten() -> Response:
    """Show the form for a forgotten password."""
    return forgotten_form()


@blueprint.post("/password")
def send() -> Response:
    """E-mail a reset link to the submitted address, if it has an account."""
    try:
        return send_link(EmailAddress.parse(request.form.get("email", "")), is_new=False)
    except NotAllowedNow as error:
        return forgotten_form(HTTPStatus.UNPROCESSABLE_ENTITY, str(error))


@blueprint.get("/password/<token>")
def show_new(token: str) -> Response:
    """Show the form for a new password. The link stays valid until the form is submitted."""
    try:
        return _new_password_form(services().links.owner(token))
    except LinkExpired as expired:
        return forgotten_form(HTTPStatus.GONE, str(expired))


@blueprint.post("/password/<token>")
def set_new(token: str) -> Response:
    """Set the password, which ends all of the user's sessions, and sign this browser in.

    An account with a second factor must also submit a valid code, or nothing changes.
    """
    passwords, links = services().passwords, services().links
    password = request.form.get("password", "")
    try:
        user = links.owner(token)
        # The count is None if the user has no second factor.
        needs_code = services().second_factors.recovery_codes_left(user.id) is not None
        method = "password link"  # how the user signed in, for the audit log
        try:
            passwords.check(password, email=user.email)
            if needs_code:
                code = request.form.get("code", "")
                method += " and " + services().second_factors.use_code(user.id, code)
        except NotAllowedNow as error:
            return _new_password_form(user, str(error))
        revoke = "revoke" in request.form
        revoked = links.set_password(token, passwords.hash(password), revoke=revoke)
    except LinkExpired as expired:
        return forgotten_form(HTTPStatus.GONE, str(expired))
    structlog.get_logger().info("user.password_changed")
    response = redirect(return_url() or url_for("pages.home"), HTTPStatus.SEE_OTHER)
    sign_in(response, user, with_code=needs_code, method=method)
    report_revoked(response, revoked)
    return response


def report_revoked(response: Response, revoked: RevokedSecrets) -> None:
    """Tell the user on the next page which of their secrets the new password has ended."""
    if summary := revoked.describe():
        set_flash(response, FlashMessage(summary))


def send_link(email: EmailAddress, *, is_new: bool) -> Response:
    """Queue a password link with `queue_link`, and redirect to a page that reports the outcome.

    Raises: NotAllowedNow if the address cannot be mailed.
    """
    return_path = return_url()
    if return_path == url_for("pages.home"):
        return_path = None
    if not queue_link(email, is_new=is_new, return_path=return_path):
        return redirect(url_for("passwords.show_forgotten"), HTTPStatus.SEE_OTHER)
    endpoint = "accounts.show_register" if is_new else "passwords.show_forgotten"
    return redirect(url_for(endpoint, sent=1, next=return_path), HTTPStatus.SEE_OTHER)


def queue_link(
    email: EmailAddress,
    *,
    is_new: bool = False,
    is_invitation: bool = False,
    return_path: str | None = None,
) -> bool:
    """Queue an e-mail with a password link and start sending. Return False if mail is disabled.

    With `is_new`, an account is created if there is none. `return_path` is the page to open once
    the password is set.

    Raises: NotAllowedNow if the address cannot be mailed.
    """
    queue, send_mail = services().account_mail, services().send_mail
    if send_mail is None:
        return False
    require_reachable(email)
    queue.request(email, is_new=is_new, is_invitation=is_invitation, return_path=return_path)
    send_queued_mail()
    return True


def send_queued_mail() -> None:
    """Try to send the next queued e-mail in a thread. If that fails, a periodic task retries."""
    queue, send_mail = services().account_mail, services().send_mail
    if send_mail is not None:
        send_next = partial(queue.send_next, send_mail, site().address)
        # `try_task` runs the function, and logs any failure under the given name.
        Thread(target=try_task, args=("account mail", send_next), daemon=True).start()


def require_reachable(email: EmailAddress) -> None:
    """Raise NotAllowedNow if the address is invalid or the mail server cannot send to it."""
    try:
        parse_address(email.text)
    except ValueError:
        raise NotAllowedNow(_("That is not a valid e-mail address.")) from None
    can_mail = services().can_mail
    if can_mail is not None and not can_mail(email.text):
        raise NotAllowedNow(
            _(
                "This site’s mail server cannot send to addresses with letters other than a–z"
                " before the @. Please use another address."
            )
        )


def _new_password_form(user: User, problem: str | None = None) -> Response:
    account = services().users.by_email(EmailAddress(user.email))
    page = render_template(
        "accounts/new_password.html",
        account=account,
        problem=problem,
        owner=user.email,
        shortest=MIN_PASSWORD_LENGTH,
    )
    if problem:
        return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(page, HTTPStatus.OK)

"""Console pages on which operators invite users, change their roles and disable their accounts.

When Ann joins an agency, an operator enters her address here, and she gets a link with which she
chooses a password. Until she does, her account is *unused*. If the link cannot be mailed, the
operator sees it and passes it on.

An operator may use this console; a colleague edits the team's domain lists. In routes, `person` is
a user ID. A view's `problem` is the error from a rejected form.

`services()` has the site's services, and `ops_services()` those shared with the CLI, including
`writing`, the database engine that may write.
"""

from datetime import timedelta

from flask import request
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.accounts.administration import (
    change_user,
    create_account,
    list_people,
    read_person,
    reset_second_factor,
    user_target,
)
from ppcfetch.accounts.links import INVITATION_TTL, LINK_TTL
from ppcfetch.accounts.undelivered import read_undelivered, set_invitation_error
from ppcfetch.accounts.users import EmailAddress, UserAccount
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.lists.losses import describe_suspended
from web.accounts.own_password import INCORRECT_PASSWORD, knows_password
from web.accounts.password_links import queue_link
from web.console import blueprint
from web.console.requests import field, operator_action, ops_services, parse_id
from web.console.responses import PAGE_SIZE, page, redirect_with_flash
from web.http.visitor import require_user, services, site
from web.rendering.outsiders import describe_invitee_spending

CHANGES = {
    AuditAction.MAKE_OPERATOR: _("{} is now an operator."),
    AuditAction.REMOVE_OPERATOR: _("{} is no longer an operator."),
    AuditAction.MAKE_COLLEAGUE: _("{} is now a colleague."),
    AuditAction.REMOVE_COLLEAGUE: _("{} is no longer a colleague."),
    AuditAction.DISABLE_USER: _("{} is disabled and was signed out."),
    AuditAction.ENABLE_USER: _("{} can sign in again."),
}
"""The confirmation message for each change to a user's role or status."""
NEED_PASSWORD = frozenset(
    {
        AuditAction.MAKE_OPERATOR,
        AuditAction.MAKE_COLLEAGUE,
        AuditAction.SET_PASSWORD,
        AuditAction.RESET_SECOND_FACTOR,
    }
)
"""Actions that require the operator's password, since they could turn a stolen session into
permanent access."""


@blueprint.get("/people")
def list_accounts(problem: str | None = None) -> Response:
    """Show the user accounts, sorted by e-mail address, and the invitation form."""
    query = field("q")
    people = ops_services().catalogue.read(
        list_people, containing=query, after=field("after"), count=PAGE_SIZE + 1
    )
    next_page_after = None
    if len(people) > PAGE_SIZE:
        next_page_after = people[PAGE_SIZE - 1].email
    return page(
        "people",
        problem,
        people=people[:PAGE_SIZE],
        undelivered=read_undelivered(ops_services().writing),
        query=query,
        after=next_page_after,
        email=field("email"),
        site_address=site().address,
        is_required=services().second_factors.is_required(),
        # The checkbox is ticked by default, but a rejected invitation keeps the submitted choice.
        as_colleague=request.endpoint != "ops.invite" or "colleague" in request.form,
        sends_mail=services().send_mail is not None,
        invitee_spending=describe_invitee_spending(),
    )


@blueprint.post("/people")
def invite() -> Response:
    """Create an ordinary account or a colleague's, whose owner chooses the password.

    Somebody who has not accepted an earlier invitation gets a new link.
    """
    audit_entry = operator_action(AuditAction.ADD_USER)
    colleague = "colleague" in request.form
    try:
        existing = services().users.by_email(EmailAddress.parse(field("email")))
        _require_invitable(existing, as_colleague=colleague)
        user = create_account(
            ops_services().writing,
            field("email"),
            None,  # No password yet.
            audit_entry,
            passwords=services().passwords,
            colleague=colleague,
        )
    except NotAllowedNow as refusal:
        return list_accounts(str(refusal))
    return _send_or_show_link(user.email)


@blueprint.get("/people/<person>")
def show_account(person: str, problem: str | None = None) -> Response:
    """Show an account and what can be done with it."""
    user = ops_services().catalogue.read(read_person, parse_id(person))
    entries = ops_services().audit.about(user_target(user.id))
    return page(
        "person",
        problem,
        person=user,
        is_unused=_require_account(user.email).is_unused,
        is_undelivered=_has_failed_invitation(user.id),
        suspended=ops_services().catalogue.read(describe_suspended, user.id),
        entries=entries,
        sign_ins=ops_services().audit.about(user_target(user.id), count=10, sign_ins=True),
        sends_mail=services().send_mail is not None,
    )


@blueprint.post("/people/<person>")
def change_account(person: str) -> Response:
    """Change the role or state of an account, or let its owner set a new password."""
    user = ops_services().catalogue.read(read_person, parse_id(person))
    # The form names the change as the audit log does, so one value both selects and records it.
    change = AuditAction(field("change"))
    audit_entry = operator_action(change)
    if change in NEED_PASSWORD and not knows_password(require_user()):
        return show_account(person, INCORRECT_PASSWORD)

    if change is AuditAction.SET_PASSWORD:
        if user.disabled_at is not None:
            message = _("{} is disabled, so no link would work. Enable the account first.")
            return show_account(person, message.format(user.email))
        ops_services().audit.note(audit_entry, user_target(user.id))
        return _send_or_show_link(user.email)

    if change is AuditAction.RESET_SECOND_FACTOR:
        reset_second_factor(ops_services().writing, EmailAddress(user.email), audit_entry)
        message = _("{} has no second factor now, and was signed out.")
        return redirect_with_flash("ops.list_accounts", message.format(user.email))

    if change not in CHANGES:
        raise BadRequest
    sentences = [CHANGES[change].format(user.email)]
    if change is AuditAction.DISABLE_USER:
        sentences += ops_services().catalogue.read(describe_suspended, user.id)
    sentences += change_user(ops_services().writing, EmailAddress(user.email), audit_entry)
    return redirect_with_flash("ops.list_accounts", " ".join(sentences))


@blueprint.post("/second-factor")
def require_second_factor() -> Response:
    """Require a second factor of everybody, or stop doing so."""
    if not knows_password(require_user()):
        return list_accounts(INCORRECT_PASSWORD)
    if "undo" in request.form:
        change = AuditAction.WAIVE_SECOND_FACTOR
        message = _("A second factor is now optional.")
    else:
        change = AuditAction.REQUIRE_SECOND_FACTOR
        message = _("Everybody now needs a second factor.")
    services().second_factors.set_required(operator_action(change))
    return redirect_with_flash("ops.list_accounts", message)


def _require_invitable(existing: UserAccount | None, *, as_colleague: bool) -> None:
    """Raise NotAllowedNow if the account is disabled or in use, or a required password is wrong."""
    if existing and existing.is_disabled:
        message = _("{} already has an account, which is disabled. Find it below to enable it.")
        raise NotAllowedNow(message.format(existing.user.email))
    if existing and not existing.is_unused:
        message = _("{} already has an account. Find it below to give it a password link.")
        raise NotAllowedNow(message.format(existing.user.email))
    is_in_team = existing is not None and (existing.user.operator or existing.user.colleague)
    if (as_colleague or is_in_team) and not knows_password(require_user()):
        raise NotAllowedNow(_("To invite a colleague, enter your own password correctly."))


def _require_account(email: str) -> UserAccount:
    account = services().users.by_email(EmailAddress(email))
    if account is None:
        raise NotFound("the account was deleted")
    return account


def _has_failed_invitation(user_id: int) -> bool:
    return any(failure.user_id == user_id for failure in read_undelivered(ops_services().writing))


def _send_or_show_link(email: str) -> Response:
    """E-mail an invitation or password link, or show it once if it cannot be mailed."""
    account = _require_account(email)
    if account.is_unused:
        return _send_invitation(account)
    return _send_password_link(account)


def _send_invitation(account: UserAccount) -> Response:
    """Queue an invitation. Show its link if the site cannot mail it, or has tried in vain."""
    user = account.user
    services().users.set_inviter(user.id, require_user().id)
    if _has_failed_invitation(user.id):
        # The operator now passes the link on, so the invitation is no longer listed as failed.
        set_invitation_error(ops_services().writing, user.id, None)
    elif _queue_invitation(user.email):
        message = _(
            "A link is on its way to {}. If the mail fails, this page lists the invitation as"
            " undelivered."
        )
        return redirect_with_flash("ops.list_accounts", message.format(user.email))
    link = _create_link(account, INVITATION_TTL)
    return page("link", email=user.email, link=link, life=INVITATION_TTL, failure=None)


def _queue_invitation(email: str) -> bool:
    """Return whether the e-mail was queued. It is not if mail is off or cannot go to `email`."""
    try:
        return queue_link(EmailAddress(email), is_invitation=True)
    except NotAllowedNow:
        return False


def _send_password_link(account: UserAccount) -> Response:
    """E-mail a link for a new password while the operator waits. Show it if that fails."""
    email, link = account.user.email, _create_link(account, LINK_TTL)
    failure = None
    account_mail, send_mail = services().account_mail, services().send_mail
    if send_mail is not None:
        failure = account_mail.send_link_now(account, link, send_mail)
        if failure is None:
            message = _("A link is on its way to {}.").format(email)
            return redirect_with_flash("ops.list_accounts", message)
    return page("link", email=email, link=link, life=LINK_TTL, failure=failure)


def _create_link(account: UserAccount, ttl: timedelta) -> str:
    return f"{site().address}/password/{services().links.create(account.user.id, life=ttl)}"

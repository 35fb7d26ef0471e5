"""Invite, disable and promote people."""

from contextlib import suppress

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
from ppcfetch.accounts.links import invitation_life
from ppcfetch.accounts.undelivered import note_invitation, read_undelivered
from ppcfetch.accounts.users import Account, EmailAddress
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.audit import Action
from ppcfetch.words import _
from web.accounts.own_password import INCORRECT, knows_password, second_factors
from web.accounts.password_links import queue_link
from web.http.visitor import require_user, services, site
from web.ops import blueprint
from web.ops.requests import by_this_operator, commands, field, parse_id
from web.ops.responses import PAGE_SIZE, done, page

CHANGES = {
    Action.MAKE_OPERATOR: _("{} is now an operator."),
    Action.REMOVE_OPERATOR: _("{} is no longer an operator."),
    Action.MAKE_COLLEAGUE: _("{} is now a colleague."),
    Action.REMOVE_COLLEAGUE: _("{} is no longer a colleague."),
    Action.DISABLE_USER: _("{} is disabled and was signed out."),
    Action.ENABLE_USER: _("{} can sign in again."),
}
NEED_PASSWORD = frozenset(
    {Action.MAKE_OPERATOR, Action.MAKE_COLLEAGUE, Action.SET_PASSWORD, Action.RESET_SECOND_FACTOR}
)
"""With these, a stolen session could become a lasting way in."""


@blueprint.get("/people")
def list_accounts(problem: str | None = None) -> Response:
    """Show the accounts by address, and the form that invites."""
    query = field("q")
    people = commands().catalogue.read(
        list_people, containing=query, after=field("after"), count=PAGE_SIZE + 1
    )
    return page(
        "people",
        problem,
        people=people[:PAGE_SIZE],
        undelivered=read_undelivered(commands().writing),
        query=query,
        after=people[PAGE_SIZE - 1].email if len(people) > PAGE_SIZE else None,
        email=field("email"),
        site_address=site().address,
        is_required=second_factors().is_required(),
        as_colleague=request.endpoint != "ops.invite" or "colleague" in request.form,
        sends_mail=services().send_mail is not None,
    )


@blueprint.post("/people")
def invite() -> Response:
    """Create an ordinary account or a colleague's, whose owner chooses the password.

    Somebody who has not accepted an earlier invitation gets a new link.
    """
    action, colleague = by_this_operator(Action.ADD_USER), "colleague" in request.form
    try:
        known = services().users.by_email(EmailAddress.parse(field("email")))
        _require_invitable(known, as_colleague=colleague)
        user = create_account(
            commands().writing,
            field("email"),
            None,
            action,
            passwords=services().passwords,
            colleague=colleague,
        )
    except NotAllowedNow as refusal:
        return list_accounts(str(refusal))
    return _hand_over_link(user.email)


@blueprint.get("/people/<person>")
def show_account(person: str, problem: str | None = None) -> Response:
    """Show an account and what can be done with it."""
    found = commands().catalogue.read(read_person, parse_id(person))
    entries = commands().audit.about(user_target(found.id))
    return page(
        "person",
        problem,
        person=found,
        is_unused=_account(found.email).is_unused,
        is_undelivered=_is_undelivered(found.id),
        entries=entries,
        sign_ins=commands().audit.about(user_target(found.id), count=10, sign_ins=True),
        sends_mail=services().send_mail is not None,
    )


@blueprint.post("/people/<person>")
def change_account(person: str) -> Response:
    """Change the role or state of an account, or let its owner set a new password."""
    found = commands().catalogue.read(read_person, parse_id(person))
    action = by_this_operator(Action(field("change")))
    if action.action in NEED_PASSWORD and not knows_password(require_user()):
        return show_account(person, INCORRECT)
    if action.action is Action.SET_PASSWORD:
        commands().audit.note(action, user_target(found.id))
        return _hand_over_link(found.email)
    if action.action is Action.RESET_SECOND_FACTOR:
        reset_second_factor(commands().writing, EmailAddress(found.email), action)
        sentence = _("{} has no second factor now, and was signed out.")
        return done("ops.list_accounts", sentence.format(found.email))
    if action.action not in CHANGES:
        raise BadRequest
    change_user(commands().writing, EmailAddress(found.email), action)
    return done("ops.list_accounts", CHANGES[action.action].format(found.email))


@blueprint.post("/second-factor")
def require_second_factor() -> Response:
    """Require a second factor of everybody, or stop doing so."""
    if not knows_password(require_user()):
        return list_accounts(INCORRECT)
    if "undo" in request.form:
        second_factors().set_required(by_this_operator(Action.WAIVE_SECOND_FACTOR))
        return done("ops.list_accounts", _("A second factor is now optional."))
    second_factors().set_required(by_this_operator(Action.REQUIRE_SECOND_FACTOR))
    return done("ops.list_accounts", _("Everybody now needs a second factor."))


def _require_invitable(known: Account | None, *, as_colleague: bool) -> None:
    """Raise NotAllowedNow, with the next step, unless the form may hand out a link."""
    if known and known.is_disabled:
        sentence = _("{} already has an account, which is disabled. Find it below to enable it.")
        raise NotAllowedNow(sentence.format(known.user.email))
    if known and not known.is_unused:
        sentence = _("{} already has an account. Find it below to give it a password link.")
        raise NotAllowedNow(sentence.format(known.user.email))
    is_in_team = known is not None and (known.user.operator or known.user.colleague)
    if (as_colleague or is_in_team) and not knows_password(require_user()):
        raise NotAllowedNow(_("To invite a colleague, enter your own password correctly."))


def _account(email: str) -> Account:
    account = services().users.by_email(EmailAddress(email))
    if account is None:
        raise NotFound("the account was deleted")
    return account


def _is_undelivered(user_id: int) -> bool:
    return any(one.user_id == user_id for one in read_undelivered(commands().writing))


def _hand_over_link(email: str) -> Response:
    """Mail an invitation or a password link. If no mail can go there, show it this once."""
    account = _account(email)
    if account.is_unused:
        services().users.set_inviter(account.user.id, require_user().id)
    with suppress(NotAllowedNow):
        if _is_undelivered(account.user.id):
            note_invitation(commands().writing, account.user.id, None)
        elif queue_link(EmailAddress(email), is_invitation=account.is_unused):
            note = _("A link is on its way to {}.").format(email)
            if account.is_unused:
                note += " " + _("If the mail fails, this page lists the invitation as undelivered.")
            return done("ops.list_accounts", note)
    life = invitation_life(account)
    link = f"{site().address}/password/{services().links.create(account.user.id, life=life)}"
    return page("link", email=email, link=link, life=life)

"""Account management for the console and the CLI: list, create, promote, disable and delete.

Operators are the site's administrators. Operators and colleagues together form the *team*, whose
members share their domain lists and their *verdicts* on who is behind each advertiser. Suppose that
Ada leaves the agency, and an operator disables her account. She is signed out and her own checks
stop, but her lists for the team pass to another member.

An `OperatorAction` says who does what, for the audit log. Its field `action` is the kind of change,
such as `AuditAction.DISABLE_USER`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy import Connection, Engine

from ppcfetch.accounts.passwords import NO_PASSWORD, Passwords
from ppcfetch.accounts.revocation import RevokedSecrets
from ppcfetch.accounts.users import EmailAddress, User, Users, add_user, sign_out, store_password
from ppcfetch.checks.lifecycle.postgres.requesters import withdraw_look_ups
from ppcfetch.errors import NotAllowedNow, NotFound, UnacceptedLosses
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, PostgresAudit, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.attached_alerts import detach_alerts_of
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.lists.losses import refusing_account_losses
from ppcfetch.lists.team import (
    hand_over_team_lists,
    is_member,
    keeping_team_verdicts,
    revoke_member_access,
)
from ppcfetch.lists.user_data import LAST_VISITS, lock_alerts, transfer_shared_lists
from ppcfetch.verdicts.store import share_verdicts_with_team
from ppcfetch.watches.paused import describe_paused

_ASSIGNMENT_BY_ACTION = {
    AuditAction.MAKE_OPERATOR: t"operator = true",
    AuditAction.REMOVE_OPERATOR: t"operator = false",
    AuditAction.MAKE_COLLEAGUE: t"colleague = true",
    AuditAction.REMOVE_COLLEAGUE: t"colleague = false",
    AuditAction.DISABLE_USER: t"disabled_at = coalesce(disabled_at, clock_timestamp())",
    AuditAction.ENABLE_USER: t"disabled_at = NULL",
}


@dataclass(frozen=True, slots=True)
class Person:
    """An account, as shown in the operators' list of users."""

    id: int
    email: str
    operator: bool
    disabled_at: datetime | None
    created_at: datetime
    keys: int
    """The number of API keys."""
    last_seen: datetime | None
    """The time of the latest sign-in, visit or use of an API key; None if none is on record."""
    colleague: bool = False
    has_second_factor: bool = False


def list_people(
    connection: Connection, *, containing: str = "", after: str = "", count: int | None = None
) -> Sequence[Person]:
    """Return up to `count` accounts (by default all), ordered by e-mail address.

    `containing` filters by part of the address. `after` is the previous page's last address.
    """
    return _read_people(connection, containing=containing.lower(), after=after, count=count)


def read_person(connection: Connection, user_id: int) -> Person:
    """Return one account. Raises: NotFound."""
    people = _read_people(connection, user_id=user_id, count=1)
    if not people:
        raise NotFound(f"there is no user {user_id}")
    return people[0]


def _read_people(
    connection: Connection,
    *,
    user_id: int | None = None,
    containing: str = "",
    after: str = "",
    count: int | None,
) -> list[Person]:
    query = t"""
        SELECT id, email, operator, disabled_at, created_at,
            (SELECT count(*) FROM api_keys WHERE user_id = users.id) AS keys,
            greatest(
                (SELECT max(created_at) FROM sessions WHERE user_id = users.id),
                (SELECT last_at FROM ({LAST_VISITS}) visited WHERE user_id = users.id),
                (SELECT max(used_at) FROM api_keys WHERE user_id = users.id)
            ) AS last_seen,
            colleague,
            EXISTS (SELECT FROM second_factors WHERE user_id = users.id) AS has_second_factor
        FROM users
        WHERE id = coalesce(CAST({user_id} AS bigint), id)  -- Without an ID, all users match.
            AND email > {after}
            AND strpos(email, {containing}) > 0
        ORDER BY email LIMIT {count}
    """
    return [Person(*row) for row in run_sql(connection, query)]


def create_account(
    engine: Engine,
    email: str,
    password: str | None,
    action: OperatorAction,
    *,
    passwords: Passwords,
    operator: bool = False,
    colleague: bool = False,
) -> User:
    """Create an account as `add_user` does, with an audit entry. Raises: NotAllowedNow.

    Without a password this is an invitation, which may be repeated until it has been accepted.
    """
    users = Users(engine)
    existing = None
    if not password:
        existing = users.by_email(EmailAddress.parse(email))
    # An account that never had a password is invited again instead of being created.
    if existing and existing.is_unused and not existing.is_disabled:
        user = existing.user
    else:
        user = add_user(email, password, operator=operator, users=users, passwords=passwords)
    PostgresAudit(engine).note(action, user_target(user.id))
    address = EmailAddress(user.email)
    if operator and not user.operator:
        change_user(engine, address, replace(action, action=AuditAction.MAKE_OPERATOR))
    if colleague and not user.colleague:
        change_user(engine, address, replace(action, action=AuditAction.MAKE_COLLEAGUE))
    return replace(user, operator=operator or user.operator, colleague=colleague or user.colleague)


def change_user(
    engine: Engine, email: EmailAddress, action: OperatorAction, *, accepts_losses: bool = True
) -> Sequence[str]:
    """Change a user's role, or disable or enable the account. Return what that pauses, in words.

    Disabled users are signed out, their API keys stop working, and their look-ups and lists are no
    longer checked for ads. The team keeps its lists when their owner is disabled or leaves it.

    Leaving the team can delete things that depend on its lists, such as links to reports. Pass
    `accepts_losses=False` to change nothing in that case, so that the operator can be asked first.

    Raises: NotFound; UnacceptedLosses; NotAllowedNow if an operator would lock themselves out.
    """
    change = action.action
    is_own_account = action.who == email.text
    if is_own_account and change in {AuditAction.DISABLE_USER, AuditAction.REMOVE_OPERATOR}:
        raise NotAllowedNow(
            _("This is your account. Only another operator can disable or demote it.")
        )

    if change is AuditAction.DISABLE_USER:
        # Withdraw the look-ups first, because a disabled account no longer counts as a requester.
        with translate_db_errors(), engine.begin() as connection:
            user_id = _lock_user_id(connection, email)
        withdraw_look_ups(engine, user_id)

    with translate_db_errors(), engine.begin() as connection:
        user_id = _lock_user_id(connection, email)
        paused_before = describe_paused(connection, user_id)
        # Both context managers compare the state before the change with the state after it. One
        # raises UnacceptedLosses, and the other copies the team's verdicts that a user would lose.
        with (
            refusing_account_losses(connection, user_id, accepts_losses=accepts_losses),
            keeping_team_verdicts(connection),
        ):
            _apply_change(connection, user_id, change)
        record_audit(connection, action, user_target(user_id))
        paused = describe_paused(connection, user_id)

    if change is AuditAction.DISABLE_USER:
        cancel_orphans(engine, user_id)  # Cancels the checks that no list or watch needs now.
    return [sentence for sentence in paused if sentence not in paused_before]


def _apply_change(connection: Connection, user_id: int, change: AuditAction) -> None:
    was_member = is_member(connection, user_id)
    run_sql(connection, t"UPDATE users SET {_ASSIGNMENT_BY_ACTION[change]} WHERE id = {user_id}")

    if is_member(connection, user_id):
        share_verdicts_with_team(connection, user_id)
    elif was_member:
        # A user who leaves the team passes the team's lists on, and loses access to them.
        hand_over_team_lists(connection, user_id)
        revoke_member_access(connection, user_id)

    if change is AuditAction.DISABLE_USER:
        sign_out(connection, user_id)
        # A disabled user's lists are not checked, so the team's lists need another owner.
        hand_over_team_lists(connection, user_id)
        detach_alerts_of(connection, user_id)


def reset_second_factor(engine: Engine, email: EmailAddress, action: OperatorAction) -> None:
    """Remove a second factor that its owner has lost, and end the account's sessions.

    Raises: NotFound; NotAllowedNow for a signed-in operator's own account, which needs a code.
    """
    if action.who == email.text:
        raise NotAllowedNow(_("Only another operator can reset your second factor."))
    with translate_db_errors(), engine.begin() as connection:
        user_id = _lock_user_id(connection, email)
        query = t"DELETE FROM second_factors WHERE user_id = {user_id}"
        if not run_sql(connection, query).rowcount:
            raise NotAllowedNow(_("{} has no second factor.").format(email.text))
        sign_out(connection, user_id)
        record_audit(connection, action, user_target(user_id))


def change_own_password(
    engine: Engine, user_id: int, password_hash: str, *, revoke: bool
) -> RevokedSecrets:
    """Set a password as `store_password` does, and audit it as the user's own. Raises: NotFound."""
    with translate_db_errors(), engine.begin() as connection:
        audit_own_action(connection, user_id, AuditAction.CHANGE_PASSWORD)
        return store_password(connection, user_id, password_hash, revoke=revoke)


def delete_user(
    engine: Engine,
    email: EmailAddress,
    action: OperatorAction | None = None,
    *,
    keep_an_operator: bool = False,
) -> None:
    """Delete an account, with all data that no other user needs.

    Without an `action`, the deletion is audited as the user's own, which names no address.
    Past checks stay, and the team keeps its domain lists. A shared list that others use is
    transferred to one of those users.
    Raises: NotFound; NotAllowedNow with `keep_an_operator`, if no other operator could sign in.
    """
    # 1. Refuse early, before any of the user's checks is cancelled.
    with translate_db_errors(), engine.begin() as connection:
        if keep_an_operator:
            _require_other_operator(connection, email)
        user_id = _lock_user_id(connection, email)

    # 2. Withdraw from checks while they still name their payer, so that their cost can pass to
    # other users. These functions have their own transactions.
    cancel_orphans(engine, user_id, is_leaving=True)
    withdraw_look_ups(engine, user_id)

    # 3. Delete the account. The locks of step 1 have been released, so its tests are repeated.
    with translate_db_errors(), engine.begin() as connection:
        # Lock all operators first: two who had each locked their own row would deadlock.
        if keep_an_operator:
            _require_other_operator(connection, email)
        lock_alerts(connection, email.text)
        user_id = _lock_user_id(connection, email)
        _delete_account(connection, user_id)
        if action is None:
            audit_own_action(connection, user_id, AuditAction.DELETE_USER)
        else:
            record_audit(connection, action, user_target(user_id))

    # 4. Cancel the checks of shared lists that nobody has inherited.
    cancel_orphans(engine, user_id)


def describe_deletion(engine: Engine, email: EmailAddress) -> Sequence[str]:
    """Return a sentence for each kind of thing that `delete_user` would end. Raises: NotFound."""
    # Rehearse the deletion, and roll it back. `refusing_account_losses` compares the state before
    # and after, and describes what is missing in its error.
    with translate_db_errors(), engine.connect() as connection:
        lock_alerts(connection, email.text)
        user_id = _lock_user_id(connection, email)
        try:
            with refusing_account_losses(connection, user_id, accepts_losses=False):
                _delete_account(connection, user_id)
        except UnacceptedLosses as error:
            return error.losses
        finally:
            connection.rollback()
    return ()


def _delete_account(connection: Connection, user_id: int) -> None:
    hand_over_team_lists(connection, user_id)
    transfer_shared_lists(connection, user_id)
    run_sql(connection, t"DELETE FROM users WHERE id = {user_id}")


def user_target(user_id: int) -> str:
    """Return a user's label in the audit log. It has no personal data to outlive the account."""
    return f"user {user_id}"


def audit_own_action(
    connection: Connection, user_id: int, action: AuditAction, reason: str | None = None
) -> None:
    """Record in the audit log an action that a user took on their own account."""
    user = user_target(user_id)
    record_audit(connection, OperatorAction(user, action, reason), user)


def _require_other_operator(connection: Connection, email: EmailAddress) -> None:
    """Raise NotAllowedNow if `email` is the only operator who can sign in."""
    # Without the lock, the last two operators could delete their accounts at the same moment.
    query = t"""
        SELECT email, password_hash <> ALL({list(NO_PASSWORD)}) AS can_sign_in FROM users
        WHERE operator AND disabled_at IS NULL ORDER BY id FOR NO KEY UPDATE
    """
    operators = [row.email for row in run_sql(connection, query) if row.can_sign_in]
    if operators == [email.text]:
        raise NotAllowedNow(
            _("You are the only operator. First make somebody else one, under Operations, People.")
        )


def _lock_user_id(connection: Connection, email: EmailAddress) -> int:
    query = t"SELECT id FROM users WHERE email = {email.text} FOR UPDATE"
    user_id: int | None = run_sql(connection, query).scalar()
    if user_id is None:
        raise NotFound(f"there is no account for {email.text}; see `ppcfetch user list`")
    return user_id

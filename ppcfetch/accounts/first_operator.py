"""Create the first operator (administrator) in `ppcfetch setup`, replacing the demo account."""

from dataclasses import replace

from sqlalchemy import Engine

from ppcfetch.accounts.administration import change_user, create_account, user_target
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import EmailAddress, Users, store_password
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


def first_operator(engine: Engine, *, other_than: str = "") -> str | None:
    """Return the e-mail address of the oldest enabled operator account, or None."""
    query = t"""
        SELECT email FROM users
        WHERE operator AND disabled_at IS NULL AND email <> {other_than}
        ORDER BY id LIMIT 1
    """
    with translate_db_errors(), engine.connect() as connection:
        email: str | None = run_sql(connection, query).scalar()
    return email


def set_up_operator(
    engine: Engine, email: EmailAddress, password: str | None, action: OperatorAction, *, demo: str
) -> str:
    """Make `email` an operator, retire the demo account, and return a summary to print.

    `demo` is the demo account's address. `password` is None if `email` already has an account,
    which then keeps its password. A new address takes over the demo account, so that the domain
    lists created there are not lost.
    """
    users, passwords = Users(engine), Passwords()
    demo_account = users.by_email(EmailAddress(demo))
    demo_id = None
    if demo_account and not demo_account.is_disabled:
        demo_id = demo_account.user.id
    if password is not None and demo_id is not None:
        password_hash = passwords.hash(password)
        with translate_db_errors(), engine.begin() as connection:
            take_over_account = t"""
                UPDATE users SET email = {email.text}, operator = true WHERE id = {demo_id}
            """
            run_sql(connection, take_over_account)
            revoked = store_password(connection, demo_id, password_hash)
            record_audit(
                connection, replace(action, action=AuditAction.SET_PASSWORD), user_target(demo_id)
            )
        summary = f"The account {demo} is now {email.text}, with its lists and your new password."
        return f"{summary}\n{revoked.describe()}".rstrip()
    if password is not None:
        create_account(engine, email.text, password, action, passwords=passwords, operator=True)
        return f"{email.text} has an account and is an operator."
    account = users.by_email(email)
    if account is not None and not account.user.operator:
        stored_email = EmailAddress(account.user.email)
        change_user(engine, stored_email, replace(action, action=AuditAction.MAKE_OPERATOR))
    summary = f"{email.text} is an operator and keeps its password (see `ppcfetch user password`)."
    if demo_id is None:
        return summary
    change_user(engine, EmailAddress(demo), replace(action, action=AuditAction.DISABLE_USER))
    return f"{summary}\nThe account {demo} is disabled; `ppcfetch user enable` undoes that."

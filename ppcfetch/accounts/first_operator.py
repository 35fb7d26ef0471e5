"""The account of the person who sets ppcfetch up, which replaces the demo's."""

from dataclasses import replace

from sqlalchemy import Engine, text

from ppcfetch.accounts.administration import change_user, create_account, user_target
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import SIGN_OUT, EmailAddress, Users
from ppcfetch.infrastructure.audit import Action, OperatorAction, note
from ppcfetch.infrastructure.database.engine import translated

_FIRST = text("""
SELECT email FROM users WHERE operator AND disabled_at IS NULL AND email <> :other_than
ORDER BY id LIMIT 1
""")

_TAKE_OVER = text("""
UPDATE users SET email = :email, password_hash = :password_hash, operator = true WHERE id = :id
""")


def first_operator(engine: Engine, *, other_than: str = "") -> str | None:
    """Return the address of the oldest operator who can sign in, or None."""
    with translated(), engine.connect() as connection:
        email: str | None = connection.scalar(_FIRST, {"other_than": other_than})
    return email


def set_up_operator(
    engine: Engine, email: EmailAddress, password: str | None, action: OperatorAction, *, demo: str
) -> str:
    """Make an address an operator, end the use of the account `demo`, and return what happened.

    `password` is None if the address has an account, which then keeps its password. A new address
    takes the demo account over, because whoever has used that account would lose their lists.
    """
    users, passwords = Users(engine), Passwords()
    found = users.by_email(EmailAddress(demo))
    demo_id = found.user.id if found and not found.is_disabled else None
    if password is not None and demo_id is not None:
        values = {"id": demo_id, "email": email.text, "password_hash": passwords.hash(password)}
        with translated(), engine.begin() as connection:
            connection.execute(_TAKE_OVER, values)
            connection.execute(SIGN_OUT, values)
            note(connection, replace(action, action=Action.SET_PASSWORD), user_target(demo_id))
        return f"The account {demo} is now {email.text}, with its lists and your new password."
    if password is not None:
        create_account(engine, email.text, password, action, passwords=passwords, operator=True)
        return f"{email.text} has an account and is an operator."
    own = users.by_email(email)
    if own is not None and not own.user.operator:
        stored = EmailAddress(own.user.email)
        change_user(engine, stored, replace(action, action=Action.MAKE_OPERATOR))
    kept = f"{email.text} is an operator and keeps its password (see `ppcfetch user password`)."
    if demo_id is None:
        return kept
    change_user(engine, EmailAddress(demo), replace(action, action=Action.DISABLE_USER))
    return f"{kept}\nThe account {demo} is disabled; `ppcfetch user enable` undoes that."

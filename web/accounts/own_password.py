"""Re-authentication for sensitive forms, so that a stolen session can do no lasting harm."""

from flask import request

from ppcfetch.accounts.users import EmailAddress, User
from ppcfetch.formatting import _
from web.http.visitor import services

INCORRECT_PASSWORD = _("Your current password is incorrect.")


def knows_password(user: User) -> bool:
    """Return whether the form's field `current` holds this user's password."""
    account = services().users.by_email(EmailAddress(user.email))
    password = request.form.get("current", "")
    return services().passwords.verify(account.password_hash if account else None, password)

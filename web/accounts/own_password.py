"""Re-authentication for sensitive forms, so that a stolen session can do no lasting harm."""

from flask import request

from ppcfetch.accounts.second_factor import SecondFactors
from ppcfetch.accounts.users import EmailAddress, User
from ppcfetch.errors import NotFound
from ppcfetch.formatting import _
from web.http.visitor import services

INCORRECT_PASSWORD = _("Your current password is incorrect.")


def knows_password(user: User) -> bool:
    """Return whether the form's field `current` holds this user's password."""
    account = services().users.by_email(EmailAddress(user.email))
    password = request.form.get("current", "")
    return services().passwords.verify(account.password_hash if account else None, password)


def second_factors() -> SecondFactors:
    """Return the two-factor authentication service. Raises: NotFound if the site has none."""
    service = services().second_factors
    if service is None:
        raise NotFound("this site has no second factors")
    return service

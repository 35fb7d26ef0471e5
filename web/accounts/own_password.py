"""The password and the code that forms ask for, so that a stolen session does no lasting harm."""

from flask import request

from ppcfetch.accounts.second_factor import SecondFactors
from ppcfetch.accounts.users import EmailAddress, User
from ppcfetch.errors import NotFound
from ppcfetch.words import _
from web.http.visitor import services

INCORRECT = _("Your current password is incorrect.")


def knows_password(user: User) -> bool:
    """Return whether the form's field `current` holds this user's password."""
    account = services().users.by_email(EmailAddress(user.email))
    given = request.form.get("current", "")
    return services().passwords.verify(account.password_hash if account else None, given)


def second_factors() -> SecondFactors:
    """Return the site's second factors. Raises: NotFound if it was built without them."""
    found = services().second_factors
    if found is None:
        raise NotFound("this site has no second factors")
    return found

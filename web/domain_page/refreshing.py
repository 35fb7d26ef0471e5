"""Request a check (an update of a domain's ads) for a user, from the domain page or the API."""

from ppcfetch.accounts.users import User
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import Fetch
from web.http.requests import check_service


def request_check(
    domain: DomainName, user: User, *, gives_consent: bool | None = None, is_visit: bool = False
) -> Fetch:
    """Start a check or join the running one. Operators may also check a fresh domain.

    `gives_consent` continues a check that stopped at its spending limit; None does so only if that
    is free. `is_visit` means that opening the page made the request, without a click.

    Raises: AlreadyFresh, TooManyActive, BudgetUsed.
    """
    return check_service().check(
        domain, user.id, force=user.operator, gives_consent=gives_consent, is_visit=is_visit
    )

"""Tell users outside the team, and the operators who invite them, about their limit of searches.

`billing.outsiders` explains the limit. An empty result means that there is nothing to say.
"""

from ppcfetch.checks.billing.outsiders import describe_outsider_spending, describe_outsiders_limit
from web.http.visitor import current_user, services, site


def outsiders_refusal(list_owner: int | None = None) -> str:
    """Return the text that replaces a button while users outside the team are at their limit.

    The checks of a domain list are charged to `list_owner`, and others to the current user.
    """
    user = current_user()
    if user is None or not site().source.is_billed:
        return ""
    read = services().catalogue.read
    return read(describe_outsiders_limit, list_owner or user.id, site().pages_per_day)


def describe_invitee_spending() -> str:
    """Say in one line what a user outside the team can spend at the provider."""
    if not site().source.is_billed:
        return ""
    return describe_outsider_spending(site().pages_per_day, is_public=site().public)

"""Keep users outside the team from emptying the plan that the site has bought from a provider.

An agency has 250 searches a month and invites a freelancer, who opens 14 large domains. Without a
limit, the agency's own staff would then wait for the plan to renew. So the look-ups of all
*outsiders*, the users who are neither operators nor colleagues, may together spend at most half as
many searches as the plan has left: here 83. A limit for each user would fail against somebody with
several accounts.

A *look-up* is here every search that is not automatic, so it includes the checks of lists, the API
and assistants. Watches keep their shares. A public site buys its plan for outsiders, so there a
daily allowance replaces this limit.

`Quota` has the count, `user_limits` refuses new requests, and `meter` ends the running jobs.
`per_day` is always the daily allowance, or None if the site has none.
"""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.formatting import _, plural
from ppcfetch.guests import IS_PUBLIC_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.team import is_in_team


def limits_outsiders(connection: Connection, per_day: int | None) -> bool:
    """Return whether the site applies this limit."""
    return bool(run_sql(connection, t"SELECT {_limits_outsiders_sql(per_day)}").scalar())


def is_limited_outsider(connection: Connection, user_id: int | None, per_day: int | None) -> bool:
    """Return whether this limit applies to a user. It does to a deleted user, and to None."""
    query = t"SELECT {_limits_outsiders_sql(per_day)} AND NOT {is_in_team(t'{user_id}')}"
    return bool(run_sql(connection, query, plan_once=True).scalar())


def describe_outsiders_limit(
    connection: Connection, user_id: int | None, per_day: int | None
) -> str:
    """Say that this limit bars a user from look-ups, and until when; "" if it does not.

    A command, whose `user_id` is None, is never barred.
    """
    if user_id is None or not is_limited_outsider(connection, user_id, per_day):
        return ""
    quota = read_quota(connection)
    if quota is None or quota.outsiders_left:
        return ""
    template = _(
        "Users outside the team have reached their joint limit of searches. They can start checks"
        " again {}."
    )
    return template.format(quota.describe_outsiders_renewal())


def describe_outsider_spending(per_day: int | None, *, is_public: bool) -> str:
    """Tell an operator who invites a user what an outsider can spend at the provider."""
    if is_public and per_day:
        return plural(
            per_day,
            "Each user can spend {} search of the plan a day.",
            "Each user can spend {} searches of the plan a day.",
        )
    return _(
        "Users outside the team can together spend up to a third of the plan on look-ups. Their"
        " watches share four fifths of the plan equally with all other users’ watches."
    )


def _limits_outsiders_sql(per_day: int | None) -> Template:
    # `ends_at` is null until the provider has said how many searches are left.
    has_plan = t"EXISTS (SELECT FROM quota WHERE ends_at IS NOT NULL)"
    if per_day is None:
        return has_plan
    return t"({has_plan} AND NOT {IS_PUBLIC_SQL})"

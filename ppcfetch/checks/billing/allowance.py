"""Read how many searches a user may still spend of the plan bought from a provider.

Say the plan has 5,000 searches a month. If the site sets a daily allowance, that limits everything
that Ada spends. If it does not, her small checks are unlimited, but unless she is an operator, she
may agree to only 500 searches a month for large ones. In both cases her scheduled work has its own
share of the plan. If she is outside the team, the joint limit in `outsiders` applies as well.

To tell these apart, the table `spending` records each search with a *purpose*:

- "ordinary" within a check's default ceiling, the searches that need nobody's agreement;
- "agreed" beyond that ceiling;
- "automatic" for scheduled work.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.outsiders import is_limited_outsider
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql

_AGREED_PLAN_DIVISOR = 10
"""Without a daily allowance, a user other than an operator may agree to a tenth of the plan."""

PAYER_LIMITS: Mapping[WaitReason, str] = {
    WaitReason.SHARE: _(
        "The automatic checks of its watcher have used their share of the plan. It continues when"
        " searches are spare or the plan renews."
    ),
    WaitReason.DAILY_ALLOWANCE: _(
        "The person who requested it has used their allowance of searches for 24 hours. It"
        " continues when some are free again."
    ),
    WaitReason.MONTHLY_ALLOWANCE: _(
        "The person who agreed to it has used their allowance, a tenth of the plan. It continues"
        " when the plan renews, or when an operator or somebody with searches left agrees."
    ),
}
"""The message for each limit of a job's paying user. Another user may take over a blocked job."""
PAYER_LIMIT_CODES = [str(limit) for limit in PAYER_LIMITS]


@dataclass(frozen=True, slots=True)
class Allowance:
    """The searches that a user has left; None where there is no limit."""

    today: int | None = None
    agreed: int | None = None
    """The searches left in this billing period for checks beyond their default ceiling.

    This limit applies only without a daily allowance.
    """
    automatic: int | None = None
    """The searches left in this billing period for the user's watches, lists and alerts."""
    outsiders: int | None = None
    """The searches that all users outside the team have left for look-ups, if the user is one."""

    def left(self, ordinary: int = 0) -> int | None:
        """Return how many searches the user can spend on one check; None for no limit.

        `ordinary` is how many searches the check has left within its default ceiling. They do not
        count against `agreed`.
        """
        limits = [self.today, self.outsiders]
        if self.agreed is not None:
            limits.append(self.agreed + max(ordinary, 0))
        return min((limit for limit in limits if limit is not None), default=None)

    def limit_reached(self, purpose: str, searches: int) -> WaitReason | None:
        """Return the first limit for which these searches would have to wait, or None.

        No job waits for `outsiders`: `meter` ends it instead.
        """
        limits = [(self.today, WaitReason.DAILY_ALLOWANCE)]
        if purpose == "agreed":
            limits.append((self.agreed, WaitReason.MONTHLY_ALLOWANCE))
        if purpose == "automatic":
            limits.append((self.automatic, WaitReason.SHARE))
        for remaining, reason in limits:
            if remaining is not None and remaining < searches:
                return reason
        return None


def job_ceiling(max_searches: int | None, default_ceiling: int) -> int:
    """Return the most searches that a job may use. `max_searches` is stored with the job."""
    return max(max_searches or 0, default_ceiling)


def read_allowance(
    connection: Connection, quota: Quota, user_id: int | None, per_day: int | None
) -> Allowance:
    """Return a user's remaining searches. Commands (`user_id` None) have no limit.

    `per_day` is the setting `PPCFETCH_PAGES_PER_DAY`.
    """
    if user_id is None:
        return Allowance()
    now = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    day_ago = now - timedelta(days=1)
    period_start = quota.began_at or now
    sum_spending = t"""
        SELECT (SELECT operator FROM users WHERE id = {user_id}) AS is_operator,
            (
                -- The budgets for automatic work are a JSON object whose keys are user IDs.
                SELECT CAST(value AS jsonb) ->> {str(user_id)} FROM facts WHERE name = 'shares'
            ) AS share,
            coalesce(sum(searches) FILTER (WHERE sent_at > {day_ago}), 0) AS today,
            coalesce(
                sum(searches) FILTER (WHERE sent_at >= {period_start} AND purpose = 'agreed'), 0
            ) AS agreed,
            coalesce(
                sum(searches) FILTER (WHERE sent_at >= {period_start} AND purpose = 'automatic'), 0
            ) AS automatic
        FROM spending
        WHERE user_id = {user_id} AND sent_at BETWEEN least({period_start}, {day_ago}) AND {now}
    """
    used = run_sql(connection, sum_spending).one()
    max_agreed = (quota.per_month or quota.left_at_start) // _AGREED_PLAN_DIVISOR

    today = agreed = automatic = outsiders = None
    if per_day is not None:
        today = max(per_day - used.today, 0)
    if not per_day and not used.is_operator:
        agreed = max(max_agreed - used.agreed, 0)
    if used.share is not None:
        automatic = max(int(used.share) - used.automatic, 0)
    if is_limited_outsider(connection, user_id, per_day):
        outsiders = quota.outsiders_left
    return Allowance(today, agreed, automatic, outsiders)

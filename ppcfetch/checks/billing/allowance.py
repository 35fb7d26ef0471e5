"""Read how many searches a user may still spend of the plan bought from a provider.

The table `spending` records each search with a purpose: "ordinary" within a check's default
ceiling, "agreed" beyond that ceiling, or "automatic" for scheduled work.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import _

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
"""Those limits as stored in `jobs.wait_reason`."""

# A user's searches in 24 hours (`today`), and by purpose since the billing period :began. `share`
# is their budget for automatic work, from a JSON object whose keys are user IDs (:name).
_SUM_SPENDING = text("""
SELECT (SELECT operator FROM users WHERE id = :user) AS is_operator,
    (SELECT CAST(value AS jsonb) ->> :name FROM facts WHERE name = 'shares') AS share,
    coalesce(sum(searches) FILTER (WHERE sent_at > :yesterday), 0) AS today,
    coalesce(sum(searches) FILTER (WHERE sent_at >= :began AND purpose = 'agreed'), 0) AS agreed,
    coalesce(sum(searches) FILTER (WHERE sent_at >= :began AND purpose = 'automatic'), 0)
        AS automatic
FROM spending WHERE user_id = :user AND sent_at BETWEEN least(:began, :yesterday) AND :now
""")


@dataclass(frozen=True, slots=True)
class Allowance:
    """The searches that a user has left; None where there is no limit."""

    today: int | None = None
    agreed: int | None = None
    """The searches left in this billing period for checks beyond their default ceiling."""
    automatic: int | None = None
    """The searches left in this billing period for the user's watches, lists and alerts."""

    def left(self, ordinary: int = 0) -> int | None:
        """Return how many searches the user can spend on one check; None for no limit.

        Its `ordinary` searches, those left within its default ceiling, do not use `agreed`.
        """
        return self.today if self.agreed is None else self.agreed + max(ordinary, 0)

    def limit_reached(self, purpose: str, searches: int) -> WaitReason | None:
        """Return the first limit that these searches would exceed, or None."""
        limits = (
            (self.today, WaitReason.DAILY_ALLOWANCE),
            (self.agreed if purpose == "agreed" else None, WaitReason.MONTHLY_ALLOWANCE),
            (self.automatic if purpose == "automatic" else None, WaitReason.SHARE),
        )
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
    now = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    times = {"now": now, "yesterday": now - timedelta(days=1), "began": quota.began_at or now}
    used = connection.execute(_SUM_SPENDING, {"user": user_id, "name": str(user_id), **times}).one()
    max_agreed = (quota.per_month or quota.left_at_start) // _AGREED_PLAN_DIVISOR
    has_agreed_limit = not per_day and not used.is_operator
    return Allowance(
        today=None if per_day is None else max(per_day - used.today, 0),
        agreed=max(max_agreed - used.agreed, 0) if has_agreed_limit else None,
        automatic=None if used.share is None else max(int(used.share) - used.automatic, 0),
    )

"""Read the cost of a check, and what a user may still spend.

Both are measured in searches: the requests that a provider such as SerpApi bills against our
monthly plan. The table `spending` records each search with a purpose: "ordinary" within a check's
default limit, "agreed" beyond that limit, or "automatic" for scheduled work.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, fields
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.lifecycle.check import Check, CheckDepth
from ppcfetch.checks.lifecycle.price import RETRY_STOPPED_AFTER, CheckCost, DomainSize, price_check
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import _

_AGREED_PLAN_DIVISOR = 10
"""Without a daily allowance, a user other than an operator may agree to a tenth of the plan."""

SHARE_USED = _(
    "The automatic checks of its watcher have used their share of the plan. It continues when"
    " searches are spare or the plan renews."
)
_DAILY_LIMIT_MESSAGE = _(
    "The person who requested it has used their allowance of searches for 24 hours. It continues"
    " when some are free again."
)
_MONTHLY_LIMIT_MESSAGE = _(
    "The person who agreed to it has used their allowance, a tenth of the plan. It continues when"
    " the plan renews, or when an operator or somebody with searches left agrees."
)
PAYER_LIMITS: Mapping[WaitReason, str] = {
    WaitReason.SHARE: SHARE_USED,
    WaitReason.DAILY_ALLOWANCE: _DAILY_LIMIT_MESSAGE,
    WaitReason.MONTHLY_ALLOWANCE: _MONTHLY_LIMIT_MESSAGE,
}
"""The message for each limit of a job's paying user. Another user may take over a blocked job."""
PAYER_LIMIT_CODES = [str(limit) for limit in PAYER_LIMITS]
"""Those limits as stored in `jobs.wait_reason`."""

# One row per domain, with the fields of `DomainSize`. OFFSET 0 forces one index lookup per domain.
_SELECT_SIZES = text("""
SELECT asked.domain, clock_timestamp() AS now, mark, walked_at, checked_at, ads, agreed_ads,
    short_requests, doubted_from, partly_read_ads, partly_read_mark, tried_pages, early_count
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
-- What complete checks have shown, such as the number of ads.
LEFT JOIN LATERAL (SELECT * FROM check_sizes WHERE domain = asked.domain OFFSET 0) sizes ON true
-- What is known if all checks have stopped at their ceiling (needs_consent).
LEFT JOIN LATERAL (
    SELECT ads AS partly_read_ads, (
        SELECT max(start_mark) FROM fetches WHERE domain = asked.domain AND needs_consent
    ) AS partly_read_mark, CASE WHEN is_early_count_exact THEN early_count END AS early_count
    FROM domains WHERE domain = asked.domain AND partly_read_at IS NOT NULL OFFSET 0
) partly_read ON true
-- The most pages of a recent check that stopped at its ceiling after the last complete check.
LEFT JOIN LATERAL (
    SELECT max(pages) AS tried_pages FROM domains JOIN fetches USING (domain)
    WHERE domain = asked.domain AND attempted_at IS DISTINCT FROM domains.checked_at
        AND needs_consent AND id > coalesce(complete_fetch_id, 0) AND pages > 1
        -- The check predicts nothing if its listing was out of order.
        AND (until IS NOT NULL AND in_order OR domains.mark IS NULL)
        AND finished_at > clock_timestamp() - CAST(:tried_again_after AS interval)
        -- Nor does it if the archive has since reported fewer ads. An unknown total passes.
        AND (fetches.total_lower >= domains.total_upper
            AND fetches.total_upper > domains.total_upper) IS NOT true
) tried ON true
""")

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
    """The searches left in this billing period for checks beyond their default limit."""
    automatic: int | None = None
    """The searches left in this billing period for the user's watches, lists and alerts."""

    def left(self, ordinary: int = 0) -> int | None:
        """Return how many searches the user can spend on one check; None for no limit.

        The check has `ordinary` searches left within its default limit, which do not use `agreed`.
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


def read_sizes(connection: Connection, domains: Collection[str]) -> Mapping[str, DomainSize]:
    """Return the facts that determine each domain's cost, with defaults for unknown domains."""
    ordinary = read_default_ceiling(connection)
    names = [field.name for field in fields(DomainSize) if field.name != "ordinary"]
    parameters = {"domains": list(domains), "tried_again_after": RETRY_STOPPED_AFTER}
    return {
        row["domain"]: DomainSize(
            ordinary=ordinary, **{name: row[name] for name in names if row[name] is not None}
        )
        for row in connection.execute(_SELECT_SIZES, parameters).mappings()
    }


def read_price(
    connection: Connection, domain: str, depth: CheckDepth, started: Check | None = None
) -> CheckCost:
    """Return the cost of a domain's next check, or the remaining cost of the check `started`."""
    return price_check(read_sizes(connection, [domain])[domain], depth, started)

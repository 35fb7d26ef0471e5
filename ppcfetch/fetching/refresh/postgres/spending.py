"""What a check's price depends on, and how many of a provider's searches a person may still use."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, fields
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.errors import WaitReason
from ppcfetch.fetching.refresh.fetch import Fetch, WalkScope
from ppcfetch.fetching.refresh.price import TRIED_AGAIN_AFTER, Price, Size, price_check
from ppcfetch.words import _

_AGREED_PART = 10
"""Without a daily allowance, a person who is no operator may agree to a tenth of the plan."""

SHARE_USED = _(
    "The automatic checks of its watcher have used their share of the plan. It continues when"
    " searches are spare or the plan renews."
)
_DAY_USED = _(
    "The person who requested it has used their allowance of searches for 24 hours. It continues"
    " when some are free again."
)
_MONTH_USED = _(
    "The person who agreed to it has used their allowance, a tenth of the plan. It continues when"
    " the plan renews, or when an operator or somebody with searches left agrees."
)
PAYER_LIMITS: Mapping[WaitReason, str] = {
    WaitReason.SHARE: SHARE_USED,
    WaitReason.DAILY_ALLOWANCE: _DAY_USED,
    WaitReason.MONTHLY_ALLOWANCE: _MONTH_USED,
}
"""The limits of a job's payer, each with its sentence. Another person may take such a job over."""
LIMIT_CODES = [str(limit) for limit in PAYER_LIMITS]
"""The same as `jobs.wait_reason` has them."""

# A stopped check proves nothing about the next one if the archive has fewer ads now, or if its
# list was out of order.
_SIZES = text("""
SELECT asked.domain, clock_timestamp() AS now, mark, walked_at, checked_at, ads, agreed_ads,
    short_requests, doubted_from, partly_read_ads, partly_read_mark, tried_pages, early_count
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (SELECT * FROM check_sizes WHERE domain = asked.domain OFFSET 0) sizes ON true
LEFT JOIN LATERAL (
    SELECT ads AS partly_read_ads, (
        SELECT max(start_mark) FROM fetches WHERE domain = asked.domain AND needs_consent
    ) AS partly_read_mark, CASE WHEN is_early_count_exact THEN early_count END AS early_count
    FROM domains WHERE domain = asked.domain AND partly_read_at IS NOT NULL OFFSET 0
) partly ON true
LEFT JOIN LATERAL (
    SELECT max(pages) AS tried_pages FROM domains JOIN fetches USING (domain)
    WHERE domain = asked.domain AND attempted_at IS DISTINCT FROM domains.checked_at
        AND needs_consent AND id > coalesce(complete_fetch_id, 0) AND pages > 1
        AND (until IS NOT NULL AND in_order OR domains.mark IS NULL)
        AND finished_at > clock_timestamp() - CAST(:tried_again_after AS interval)
        AND (fetches.total_lower >= domains.total_upper
            AND fetches.total_upper > domains.total_upper) IS NOT true
) tried ON true
""")

_USED = text("""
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
    """The searches that a person has left; None where there is no limit."""

    today: int | None = None
    agreed: int | None = None
    """In the plan's period, beyond the ordinary searches of each check."""
    automatic: int | None = None
    """In the plan's period, for the person's watches, lists and alerts."""

    def left(self, ordinary: int = 0) -> int | None:
        """Return how many the person can pay of a check that has `ordinary` searches left."""
        return self.today if self.agreed is None else self.agreed + max(ordinary, 0)

    def refusal(self, purpose: str, searches: int) -> str | None:
        """Return why the person cannot pay for some searches with a purpose of `spending`."""
        limit = self.limit_reached(purpose, searches)
        return limit and PAYER_LIMITS[limit]

    def limit_reached(self, purpose: str, searches: int) -> WaitReason | None:
        """Return the code of `refusal`."""
        limits = (
            (self.today, WaitReason.DAILY_ALLOWANCE),
            (self.agreed if purpose == "agreed" else None, WaitReason.MONTHLY_ALLOWANCE),
            (self.automatic if purpose == "automatic" else None, WaitReason.SHARE),
        )
        return next((why for left, why in limits if left is not None and left < searches), None)


def read_allowance(
    connection: Connection, quota: Quota, user_id: int | None, per_day: int | None
) -> Allowance:
    """Return what a person has left under `PPCFETCH_PAGES_PER_DAY`. Commands have no limit."""
    if user_id is None:
        return Allowance()
    now = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    times = {"now": now, "yesterday": now - timedelta(days=1), "began": quota.began_at or now}
    used = connection.execute(_USED, {"user": user_id, "name": str(user_id), **times}).one()
    tenth = (quota.per_month or quota.left_at_start) // _AGREED_PART
    return Allowance(
        today=per_day and max(per_day - used.today, 0),
        agreed=None if per_day or used.is_operator else max(tenth - used.agreed, 0),
        automatic=used.share and max(int(used.share) - used.automatic, 0),
    )


def read_sizes(connection: Connection, domains: Collection[str]) -> Mapping[str, Size]:
    """Return the size of each of the domains, known or not."""
    ordinary = read_ordinary_searches(connection)
    names = [field.name for field in fields(Size) if field.name != "ordinary"]
    values = {"domains": list(domains), "tried_again_after": TRIED_AGAIN_AFTER}
    return {
        row["domain"]: Size(
            ordinary=ordinary, **{name: row[name] for name in names if row[name] is not None}
        )
        for row in connection.execute(_SIZES, values).mappings()
    }


def read_price(
    connection: Connection, domain: str, reach: WalkScope, running: Fetch | None = None
) -> Price:
    """Return the price of a domain's next check, or of the rest of the `running` one."""
    return price_check(read_sizes(connection, [domain])[domain], reach, running)

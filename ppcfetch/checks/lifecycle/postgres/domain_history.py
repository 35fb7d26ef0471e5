"""Look up whether a domain's earlier checks have met the same trouble as the one that is ending.

If the archive's listing of shop.example ends too early once, or suddenly lacks most of its ads,
that is probably a passing fault. If it has been so since yesterday, it is believed.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import CONFIRM_LOSS_AFTER
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared

# One row about the checks of a domain that came before the check `check_id`.
_SELECT_HISTORY = b"""
WITH earlier AS NOT MATERIALIZED (
    SELECT id, state, finished_at, found, total_lower, total_upper,
        broke_off,  -- The archive's listing ended too early.
        (shrunk OR is_doubted) AS is_doubted  -- The check suspected a loss of ads.
    FROM fetches
    WHERE domain = %(domain)s AND id < %(check_id)s
), last_whole AS (
    -- The last check whose listing was whole. Stopped and failed checks say nothing about that.
    SELECT coalesce(max(id), 0) AS id
    FROM earlier
    WHERE state = 'done' AND NOT broke_off
), last_trusted AS (
    -- The last check that ended any suspicion of a loss. Until the domain has a complete check, it
    -- is enough to have found ads.
    SELECT coalesce(max(id), 0) AS id
    FROM earlier
    WHERE NOT is_doubted AND (state = 'done' OR (NOT %(has_complete_check)s AND found > 0))
)
SELECT
    EXISTS (
        SELECT FROM earlier WHERE broke_off AND id > last_whole.id
    ) AS broke_off_before,
    (
        -- Where the listing broke off a day or more ago, if it has not been whole since.
        SELECT found FROM earlier
        WHERE broke_off AND id > last_whole.id AND finished_at <= %(day_ago)s
        ORDER BY id DESC LIMIT 1
    ) AS found_a_day_ago,
    (
        SELECT min(finished_at) FROM earlier WHERE is_doubted AND id > last_trusted.id
    ) AS first_doubted_at,
    last_total.total_lower, last_total.total_upper, last_total.finished_at AS total_read_at
FROM last_whole
CROSS JOIN last_trusted
LEFT JOIN (
    SELECT total_lower, total_upper, finished_at FROM earlier
    WHERE NOT is_doubted AND total_lower IS NOT NULL
    ORDER BY id DESC LIMIT 1
) last_total ON true
"""


@dataclass(frozen=True, slots=True)
class DomainHistory:
    """What the earlier checks of a domain have shown."""

    broke_off_before: bool
    """Whether a listing has ended too early, and none has been whole since."""
    found_a_day_ago: int | None
    doubted_for: timedelta | None
    total: TotalRange | None
    """The number of ads that the archive announced to the last check that suspected no loss."""
    total_age: timedelta


def read_domain_history(
    raw: RawConnection, domain: str, check_id: int, *, now: datetime, has_complete_check: bool
) -> DomainHistory:
    """Return what the domain's checks before `check_id` have shown."""
    parameters = {
        "domain": domain,
        "check_id": check_id,
        "has_complete_check": has_complete_check,
        "day_ago": now - CONFIRM_LOSS_AFTER,
    }
    [row] = run_prepared(raw, _SELECT_HISTORY, parameters).fetchall()

    doubted_for = None
    if row.first_doubted_at is not None:
        doubted_for = now - row.first_doubted_at
    total = None
    if row.total_lower is not None:
        total = TotalRange(row.total_lower, row.total_upper)
    total_age = timedelta(0)
    if row.total_read_at is not None:
        total_age = now - row.total_read_at
    return DomainHistory(row.broke_off_before, row.found_a_day_ago, doubted_for, total, total_age)

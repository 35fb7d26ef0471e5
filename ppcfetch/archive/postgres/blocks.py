"""Stores blocks for the rate limiter, and computes the cooldown and slowdown that follow.

A *block* is the ad archive's refusal, such as a captcha, to serve an egress (a proxy, or the direct
connection). The egress cools down, then sends one trial request. If that succeeds, the block is
lifted and the egress resumes at a reduced rate. `strikes` counts its consecutive blocks.

Searches and downloads of ad previews are tracked separately; `of_previews` selects which.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

MAX_BLOCK_COOLDOWN = timedelta(hours=12)
TRIAL_TIMEOUT = timedelta(seconds=30)
"""If a trial request has had no result for this long, another may be sent."""
PROBATION = timedelta(days=1)
"""A new block within this period after the last was lifted doubles the cooldown. Each such period
without a block doubles the request rate, up to the full rate."""
MAX_HALVINGS = 2
"""Each consecutive block halves the request rate, at most this many times."""
EXTRA_PREVIEW_DELAY = timedelta(minutes=5)
"""Previews wait this much longer than blocked searches, so that one trial request serves both."""

_SELECT_BLOCKS = text("SELECT * FROM blocks")

# Adds a strike and starts a cooldown, which ends at `rest_until`.
_RECORD_BLOCK = text("""
INSERT INTO blocks (egress, of_previews, strikes, rest_until, reason)
VALUES (:egress, :of_previews, 1, now() + greatest(:first_cooldown, :retry_after), :reason)
ON CONFLICT (egress, of_previews) DO UPDATE SET
    tried_at = NULL, lifted_at = NULL, reason = excluded.reason,
    (strikes, rest_until) = (
        -- Each earlier strike doubles the cooldown. Counting at most 20 avoids an overflow.
        SELECT earlier.strikes + 1, greatest(
            excluded.rest_until,
            now() + least(:first_cooldown * 2 ^ least(earlier.strikes, 20), :max_cooldown)
        )
        FROM (
            -- Earlier strikes no longer count once the probation has passed.
            SELECT CASE WHEN blocks.lifted_at < now() - :probation THEN 0 ELSE blocks.strikes END
        ) earlier (strikes)
    )
-- Do nothing during a cooldown. Requests that were already in flight belong to the same block.
WHERE blocks.rest_until <= now()
""")

# Succeeds after the cooldown, if there has been no trial (`tried_at` is null) or it has timed out.
_START_TRIAL = text("""
UPDATE blocks SET tried_at = now()
WHERE egress = :egress AND of_previews = :of_previews AND rest_until <= now()
    AND (tried_at > now() - :timeout) IS NOT TRUE
""")

_LIFT_BLOCK = text("""
UPDATE blocks SET lifted_at = now()
WHERE egress = :egress AND of_previews = :of_previews AND tried_at IS NOT NULL AND lifted_at IS NULL
""")

_DELETE_SEARCH_BLOCKS = text("DELETE FROM blocks WHERE NOT of_previews")


@dataclass(frozen=True, slots=True)
class BlockStatus:
    """The current effect of blocks on an egress. The defaults mean "never blocked"."""

    cooldown: timedelta = timedelta(0)
    """How much longer the egress must not be used."""
    rate_fraction: float = 1.0
    """The fraction of the full request rate that the egress may use."""
    needs_trial: bool = False
    """Whether no request has succeeded since the last block."""
    reason: str = ""


def read_block_statuses(
    connection: Connection, now: datetime, *, of_previews: bool
) -> Mapping[str, BlockStatus]:
    """Return the status of every egress that was ever blocked, by egress name.

    Blocked searches stop previews as well. Blocked previews do not stop searches.
    """
    rows = connection.execute(_SELECT_BLOCKS).all()
    statuses = {row.egress: _status_of(row, now) for row in rows if row.of_previews == of_previews}
    if not of_previews:
        return statuses
    # Previews also wait out an unlifted block of searches, if that lasts longer.
    search_blocks = [row for row in rows if not row.of_previews and row.lifted_at is None]
    for block in search_blocks:
        status = statuses.get(block.egress, BlockStatus())
        wait = block.rest_until + EXTRA_PREVIEW_DELAY - now
        if wait > status.cooldown:
            statuses[block.egress] = replace(status, cooldown=wait, reason=block.reason)
    return statuses


def _status_of(block: Row[Any], now: datetime) -> BlockStatus:
    # Two strikes give a quarter of the rate. It doubles daily once the block is lifted.
    days_since_lifted = max((now - (block.lifted_at or now)) // PROBATION, 0)
    halvings = max(min(block.strikes, MAX_HALVINGS) - days_since_lifted, 0)
    return BlockStatus(
        cooldown=max(block.rest_until - now, timedelta(0)),
        rate_fraction=0.5**halvings,
        needs_trial=block.lifted_at is None,
        reason=block.reason,
    )


def record_block(
    connection: Connection,
    egress: str,
    *,
    of_previews: bool,
    first_cooldown: timedelta,
    retry_after: timedelta,
    reason: str,
) -> None:
    """Record a block and start the egress's cooldown.

    The cooldown is `first_cooldown`, doubled for each earlier strike up to `MAX_BLOCK_COOLDOWN`. It
    is never shorter than `retry_after`, the delay that the archive requested.
    """
    durations = {
        "first_cooldown": first_cooldown,
        "retry_after": retry_after,
        "max_cooldown": MAX_BLOCK_COOLDOWN,
        "probation": PROBATION,
    }
    connection.execute(
        _RECORD_BLOCK, {"egress": egress, "of_previews": of_previews, "reason": reason, **durations}
    )


def claim_trial(
    connection: Connection, egress: str, *, of_previews: bool, timeout: timedelta = TRIAL_TIMEOUT
) -> bool:
    """Try to reserve the single trial request after a cooldown; return whether that succeeded."""
    parameters = {"egress": egress, "of_previews": of_previews, "timeout": timeout}
    return bool(connection.execute(_START_TRIAL, parameters).rowcount)


def forget_search_blocks(connection: Connection) -> None:
    """Delete all blocks of searches, after a switch to another source such as a paid provider."""
    connection.execute(_DELETE_SEARCH_BLOCKS)


def lift_block(connection: Connection, egress: str, *, of_previews: bool) -> None:
    """End a block because its trial request succeeded."""
    connection.execute(_LIFT_BLOCK, {"egress": egress, "of_previews": of_previews})

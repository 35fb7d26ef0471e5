"""Stores blocks for the rate limiter, and computes the cooldown and slowdown that follow.

A *block* is the ad archive's refusal, such as a captcha, to serve an egress (a proxy, or the direct
connection). Suppose that a proxy gets a captcha and the first cooldown is 15 minutes. The proxy
sends nothing for that time, and then one *trial* request. If the trial succeeds, the block is
*lifted*, and the proxy resumes at half its rate. If it is refused, the next cooldown is 30 minutes.

The table `blocks` has one row for an egress's searches and another for its downloads of ad previews
(`of_previews`). `strikes` counts consecutive blocks, `rest_until` is the end of the cooldown, and
`tried_at` is the start of the trial.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.infrastructure.database.sql import run_sql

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

_MAX_DOUBLINGS = 20
"""Doubling a cooldown more often than this could overflow PostgreSQL's intervals."""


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
    rows = run_sql(connection, t"SELECT * FROM blocks").all()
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
    # Two strikes give a quarter of the rate. A day after the block is lifted that becomes a half,
    # and after another day the full rate.
    halvings = min(block.strikes, MAX_HALVINGS)
    if block.lifted_at is not None and block.lifted_at < now:
        days_since_lifted = (now - block.lifted_at) // PROBATION
        halvings = max(halvings - days_since_lifted, 0)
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
    # Earlier strikes no longer count once the probation has passed.
    earlier_strikes = t"""
        CASE WHEN blocks.lifted_at < now() - {PROBATION} THEN 0 ELSE blocks.strikes END
    """
    doubled_cooldown = t"{first_cooldown} * 2 ^ least({earlier_strikes}, {_MAX_DOUBLINGS:literal})"
    statement = t"""
        INSERT INTO blocks (egress, of_previews, strikes, rest_until, reason)
        VALUES (
            {egress}, {of_previews}, 1, now() + greatest({first_cooldown}, {retry_after}), {reason}
        )
        ON CONFLICT (egress, of_previews) DO UPDATE
        SET strikes = {earlier_strikes} + 1,
            rest_until = greatest(
                excluded.rest_until, now() + least({doubled_cooldown}, {MAX_BLOCK_COOLDOWN})
            ),
            tried_at = NULL,
            lifted_at = NULL,
            reason = excluded.reason
        -- Do nothing during a cooldown: requests that were in flight belong to the same block.
        WHERE blocks.rest_until <= now()
    """
    run_sql(connection, statement)


def claim_trial(
    connection: Connection, egress: str, *, of_previews: bool, timeout: timedelta = TRIAL_TIMEOUT
) -> bool:
    """Try to reserve the single trial request after a cooldown; return whether that succeeded."""
    statement = t"""
        UPDATE blocks SET tried_at = now()
        WHERE egress = {egress} AND of_previews = {of_previews}
            AND rest_until <= now()
            -- There has been no trial yet, or the last trial has timed out.
            AND (tried_at IS NULL OR tried_at <= now() - {timeout})
    """
    return bool(run_sql(connection, statement).rowcount)


def forget_search_blocks(connection: Connection) -> None:
    """Delete all blocks of searches, after a switch to another source such as a paid provider."""
    run_sql(connection, t"DELETE FROM blocks WHERE NOT of_previews")


def lift_block(connection: Connection, egress: str, *, of_previews: bool) -> None:
    """End a block because its trial request succeeded."""
    statement = t"""
        UPDATE blocks SET lifted_at = now()
        WHERE egress = {egress} AND of_previews = {of_previews}
            AND tried_at IS NOT NULL
            AND lifted_at IS NULL
    """
    run_sql(connection, statement)

"""Blocks: how long an egress rests after one, and how slowly it comes back."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

LONGEST_REST = timedelta(hours=12)
TRIAL = timedelta(seconds=30)
"""After a rest one request is sent; another only if that has had no result for this long."""
PROBATION = timedelta(days=1)
"""A block within this time of the last one's end doubles its rest; each such time without one
doubles the rate."""
MAX_HALVINGS = 2
SEARCHES_FIRST = timedelta(minutes=5)
"""Previews wait this much longer than blocked searches, so that one request tries for both."""

_READ = text("SELECT * FROM blocks")

# Requests that were under way when a rest began belong to the same block.
_NOTE = text("""
INSERT INTO blocks (egress, of_previews, strikes, rest_until, reason)
VALUES (:egress, :of_previews, 1, now() + greatest(:first, :asked), :reason)
ON CONFLICT (egress, of_previews) DO UPDATE SET
    tried_at = NULL, lifted_at = NULL, reason = excluded.reason,
    (strikes, rest_until) = (
        SELECT before + 1,
            greatest(excluded.rest_until, now() + least(:first * 2 ^ least(before, 20), :longest))
        FROM (
            SELECT CASE WHEN blocks.lifted_at < now() - :probation THEN 0 ELSE blocks.strikes END
        ) earlier (before)
    )
WHERE blocks.rest_until <= now()
""")

_TRY = text("""
UPDATE blocks SET tried_at = now()
WHERE egress = :egress AND of_previews = :of_previews AND rest_until <= now()
    AND (tried_at > now() - :trial) IS NOT TRUE
""")

_LIFT = text("""
UPDATE blocks SET lifted_at = now()
WHERE egress = :egress AND of_previews = :of_previews AND tried_at IS NOT NULL AND lifted_at IS NULL
""")

_FORGET = text("DELETE FROM blocks WHERE NOT of_previews")


@dataclass(frozen=True, slots=True)
class Standing:
    """What blocks mean for an egress at this moment."""

    rest: timedelta = timedelta(0)
    factor: float = 1.0
    """The part of the full rate that it may use."""
    needs_trial: bool = False
    """No request has been answered since its last block."""
    reason: str = ""


def read_standings(
    connection: Connection, now: datetime, *, of_previews: bool
) -> Mapping[str, Standing]:
    """Return the standing of every egress that was ever blocked.

    Blocked searches stop previews as well. Blocked previews do not stop searches.
    """
    rows = connection.execute(_READ).all()
    found = {}
    for row in rows:
        if row.of_previews == of_previews:
            good_days = max((now - (row.lifted_at or now)) // PROBATION, 0)
            halvings = max(min(row.strikes, MAX_HALVINGS) - good_days, 0)
            rest = max(row.rest_until - now, timedelta(0))
            found[row.egress] = Standing(rest, 0.5**halvings, row.lifted_at is None, row.reason)
    for row in rows:
        own, rest = found.get(row.egress, Standing()), row.rest_until + SEARCHES_FIRST - now
        if of_previews and not row.of_previews and row.lifted_at is None and rest > own.rest:
            found[row.egress] = Standing(rest, own.factor, own.needs_trial, row.reason)
    return found


def note_block(
    connection: Connection,
    egress: str,
    *,
    of_previews: bool,
    first: timedelta,
    asked: timedelta,
    reason: str,
) -> None:
    """Begin a rest: `first` or twice the last one, and at least what the archive `asked` for."""
    rules = {"first": first, "asked": asked, "longest": LONGEST_REST, "probation": PROBATION}
    connection.execute(
        _NOTE, {"egress": egress, "of_previews": of_previews, "reason": reason, **rules}
    )


def claim_trial(
    connection: Connection, egress: str, *, of_previews: bool, trial: timedelta = TRIAL
) -> bool:
    """Return whether the caller may send the one request that follows a rest."""
    values = {"egress": egress, "of_previews": of_previews, "trial": trial}
    return bool(connection.execute(_TRY, values).rowcount)


def forget_search_blocks(connection: Connection) -> None:
    """Forget the blocks of searches, which now go to another source."""
    connection.execute(_FORGET)


def lift_block(connection: Connection, egress: str, *, of_previews: bool) -> None:
    """Note that the trial was answered."""
    connection.execute(_LIFT, {"egress": egress, "of_previews": of_previews})

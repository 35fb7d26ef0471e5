"""Cancel the checks of lists. Those that somebody else wants continue; what was read is kept."""

from collections.abc import Iterator, Sequence
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.fetching.refresh.postgres.ends import KINDS
from ppcfetch.fetching.refresh.postgres.parties import add_party, leave_checks, lock_parties
from ppcfetch.fetching.refresh.postgres.requesters import keep_from_joining
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import cancel
from ppcfetch.tracking.scope import WANTED

BATCH = 500
"""Checks that are cancelled in one transaction."""

_CHECKS_OF_LIST = text("""
SELECT id FROM fetches
WHERE state = 'active' AND domain IN (SELECT domain FROM list_domains WHERE list_id = :list)
ORDER BY id
""")

_CHECKS_OF_PERSON = text("""
SELECT id FROM fetches
WHERE state = 'active'
    AND (CAST(:domains AS text[]) IS NULL OR domain = ANY(CAST(:domains AS text[])))
    AND (asked_by = :user OR (
        SELECT coalesce(promoted_from, requester) = ANY(CAST(:parties AS text[]))
            OR (task -> 'wanted_by') ?| CAST(:parties AS text[])
        FROM jobs WHERE jobs.id = fetches.job_id
    ))
ORDER BY id
""")

# One row is a check of a domain that the person no longer lists or watches. Its `watcher` is
# another user who has the domain checked regularly, if there is one.
_ORPHANED_CHECKS = text(f"""
SELECT id, (
    SELECT min(user_id) FROM ({WANTED}) wanted WHERE wanted.domain = fetches.domain
) AS watcher
FROM fetches
WHERE id = ANY(CAST(:ids AS bigint[]))
    AND NOT EXISTS (
        SELECT FROM ({WANTED}) wanted WHERE wanted.domain = fetches.domain AND user_id = :user
    )
    AND NOT EXISTS (
        SELECT FROM list_domains JOIN lists ON lists.id = list_id JOIN users ON users.id = user_id
        WHERE list_domains.domain = fetches.domain AND user_id = :user AND disabled_at IS NULL
    )
""")


def requester_of(user_id: int) -> str:
    """Return whose turn checks of a person's lists take: not that of their single checks."""
    return f"lists:{user_id}"


def cancel_list(engine: Engine, list_id: int, user_id: int) -> int:
    """Cancel the checks that the owner requested for a list; return how many."""
    with translated(), engine.begin() as connection:
        fetch_ids = connection.scalars(_CHECKS_OF_LIST, {"list": list_id}).all()
    cancelled = 0
    for batch in _batches(fetch_ids):
        with translated(), engine.begin() as connection:
            keep_from_joining(connection, batch)
            cancelled += _withdraw(connection, batch, [requester_of(user_id)])
    return cancelled


def cancel_orphans(engine: Engine, user_id: int, domains: Sequence[str] | None = None) -> int:
    """Cancel a person's checks of these or any domains that no list or watch needs any more."""
    parties = [requester_of(user_id), f"schedule:{user_id}"]
    with translated(), engine.begin() as connection:
        values = {"user": user_id, "parties": parties, "domains": domains}
        fetch_ids = connection.scalars(_CHECKS_OF_PERSON, values).all()
    cancelled = 0
    for batch in _batches(fetch_ids):
        with translated(), engine.begin() as connection:
            keep_from_joining(connection, batch)
            orphans = connection.execute(_ORPHANED_CHECKS, {"ids": batch, "user": user_id}).all()
            _add_watchers(connection, orphans)
            cancelled += _withdraw(connection, [check.id for check in orphans], parties)
    return cancelled


def _add_watchers(connection: Connection, orphans: Sequence[Row[Any]]) -> None:
    """Let other users' watches join the checks. The schedule itself joins no active check."""
    lock_parties(connection, [check.id for check in orphans])  # Jobs are locked in one order.
    for watcher in {check.watcher for check in orphans} - {None}:
        watched = [check.id for check in orphans if check.watcher == watcher]
        add_party(connection, watched, f"schedule:{watcher}")


def _batches(fetch_ids: Sequence[int]) -> Iterator[Sequence[int]]:
    return (fetch_ids[start : start + BATCH] for start in range(0, len(fetch_ids), BATCH))


def _withdraw(connection: Connection, fetch_ids: Sequence[int], parties: Sequence[str]) -> int:
    """Withdraw some parties from checks; return how many have ended."""
    checks = lock_parties(connection, fetch_ids)
    own = [check for check in checks if any(party in check for party in parties)]
    unwanted = leave_checks(connection, own, parties)
    jobs = [check.job_id for check in unwanted]
    cancel(connection, jobs, KINDS)
    return len(jobs)

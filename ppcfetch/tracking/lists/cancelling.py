"""Cancel the checks of lists. Those that somebody else wants continue; what was read is kept."""

from collections.abc import Sequence

from sqlalchemy import Engine, TextClause, text

from ppcfetch.fetching.refresh.postgres.ends import KINDS
from ppcfetch.fetching.refresh.postgres.parties import leave_checks, lock_parties
from ppcfetch.fetching.refresh.postgres.requesters import keep_from_joining
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import cancel
from ppcfetch.tracking.scope import WANTED, is_in_a_list, is_wanted

BATCH = 500
"""Checks that are cancelled in one transaction."""

_CHECKS_OF_LIST = text(f"""
SELECT id, false AS is_needed FROM fetches
WHERE state = 'active' AND id > :after
    AND domain IN (SELECT domain FROM list_domains WHERE list_id = :list)
ORDER BY id LIMIT {BATCH}
""")

# One row is a check that the person may have requested, of a domain that they no longer list or
# watch. It `is_needed` if somebody else lists or watches that domain.
_ORPHANED_CHECKS = text(f"""
SELECT fetches.id, {is_wanted("fetches.domain")} OR {is_in_a_list("fetches.domain")} AS is_needed
FROM fetches JOIN jobs ON jobs.id = fetches.job_id
WHERE fetches.state = 'active' AND fetches.id > :after
    AND (asked_by = :user OR coalesce(promoted_from, requester) = ANY(CAST(:parties AS text[]))
        OR (task -> 'wanted_by') ?| CAST(:parties AS text[]))
    AND (CAST(:domains AS text[]) IS NULL OR fetches.domain = ANY(CAST(:domains AS text[])))
    AND NOT EXISTS (
        SELECT FROM ({WANTED}) wanted WHERE wanted.domain = fetches.domain AND user_id = :user
    )
    AND NOT EXISTS (
        SELECT FROM list_domains JOIN lists ON lists.id = list_id JOIN users ON users.id = user_id
        WHERE list_domains.domain = fetches.domain AND user_id = :user AND disabled_at IS NULL
    )
ORDER BY fetches.id LIMIT {BATCH}
""")


def requester_of(user_id: int) -> str:
    """Return whose turn checks of a person's lists take: not that of their single checks."""
    return f"lists:{user_id}"


def cancel_list(engine: Engine, list_id: int, user_id: int) -> int:
    """Cancel the checks that the owner requested for a list; return how many."""
    return _withdraw(engine, _CHECKS_OF_LIST, [requester_of(user_id)], list=list_id)


def cancel_orphans(engine: Engine, user_id: int, domains: Sequence[str] | None = None) -> int:
    """Cancel a person's checks of these or any domains that no list or watch needs any more."""
    parties = [requester_of(user_id), f"schedule:{user_id}"]
    return _withdraw(engine, _ORPHANED_CHECKS, parties, user=user_id, domains=domains)


def _withdraw(engine: Engine, query: TextClause, parties: list[str], **values: object) -> int:
    """Withdraw some parties from the checks that a query finds; return how many have ended."""
    cancelled, after = 0, 0
    while True:
        with translated(), engine.begin() as connection:
            batch = {**values, "parties": parties, "after": after}
            if not (ids := connection.scalars(query, batch).all()):
                return cancelled
            keep_from_joining(connection, ids)
            # Lists and watches may have changed during the wait for those locks.
            is_needed = {row.id: row.is_needed for row in connection.execute(query, batch)}
            checks = lock_parties(connection, sorted(is_needed.keys() & set(ids)))
            own = [check for check in checks if any(party in check for party in parties)]
            unwanted = leave_checks(connection, own, parties)
            jobs = [check.job_id for check in unwanted if not is_needed[check.fetch_id]]
            cancel(connection, jobs, KINDS)
        cancelled, after = cancelled + len(jobs), ids[-1]

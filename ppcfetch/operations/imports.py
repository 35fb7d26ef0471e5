"""Call off the checks of `ppcfetch import` that nobody else wants.

That is no *Stop*, after which a page waits a day before it requests a check again. A check that has
found nothing is deleted, as if it had never been requested. Any other ends and keeps its ads.
"""

from collections.abc import Iterator, Sequence

from sqlalchemy import Connection, Engine, text

from ppcfetch.fetching.refresh.parties import IMPORT
from ppcfetch.fetching.refresh.postgres.ends import close_fetches
from ppcfetch.fetching.refresh.postgres.parties import leave_checks, lock_parties
from ppcfetch.fetching.refresh.postgres.requesters import keep_from_joining
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import cancel
from ppcfetch.tracking.lists.cancelling import BATCH
from ppcfetch.tracking.scope import is_in_a_list, is_wanted

# The checks that an import has queued or joined. Those of lists have the same reason, but a payer.
_IMPORTED = text("""
SELECT id FROM fetches
WHERE state = 'active' AND (
    reason = 'import' AND asked_by IS NULL
    OR also_wanted AND (SELECT (task -> 'wanted_by') ? 'import' FROM jobs WHERE id = job_id)
)
ORDER BY id
""")

_NEITHER_LISTED_NOR_WATCHED = text(f"""
SELECT job_id, domain FROM fetches
WHERE id = ANY(CAST(:ids AS bigint[]))
    AND NOT {is_in_a_list("fetches.domain")}
    AND NOT {is_wanted("fetches.domain")}
""")  # noqa: S608 -- our own text

_LOCK_DOMAINS = text("""
SELECT domain, attempted_at FROM domains WHERE domain = ANY(CAST(:domains AS text[]))
ORDER BY domain FOR UPDATE
""")

# A job is deleted with its check. A job with a message stays, or the message is dead-lettered.
_KEEP_ADMITTED_JOBS = text("""
UPDATE jobs SET fetch_id = NULL WHERE id = ANY(CAST(:jobs AS bigint[])) AND admitted
""")

_DELETE_EMPTY_CHECKS = text("""
DELETE FROM fetches
WHERE job_id = ANY(CAST(:jobs AS bigint[])) AND finished_at IS NULL AND found = 0
""")

_DELETE_UNCHECKED_DOMAINS = text("""
DELETE FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND ads = 0
    AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain OFFSET 0)
""")

_RESTORE_LAST_ATTEMPTS = text("""
UPDATE domains SET attempted_at = earlier.attempted_at
FROM unnest(CAST(:domains AS text[]), CAST(:attempts AS timestamptz[]))
    AS earlier (domain, attempted_at)
WHERE domains.domain = earlier.domain AND domains.attempted_at IS DISTINCT FROM earlier.attempted_at
""")


def read_imported_checks(connection: Connection) -> Sequence[int]:
    """Return the IDs of the active checks that `ppcfetch import` has requested."""
    return connection.scalars(_IMPORTED).all()


def call_off(engine: Engine, fetch_ids: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Call off those imported checks that no person, list, watch or other command wants.

    After each committed batch, yield how many checks were looked at and called off so far.
    Raises: DatabaseUnavailable: it is safe to try again.
    """
    called_off = 0
    for start in range(0, len(fetch_ids), BATCH):
        batch = list(fetch_ids[start : start + BATCH])
        with translated(), engine.begin() as connection:
            called_off += _call_off_batch(connection, batch)
        yield start + len(batch), called_off


def _call_off_batch(connection: Connection, fetch_ids: Sequence[int]) -> int:
    keep_from_joining(connection, fetch_ids)
    abandoned = leave_checks(connection, lock_parties(connection, fetch_ids), [IMPORT])
    ids = [check.fetch_id for check in abandoned]
    unwanted = connection.execute(_NEITHER_LISTED_NOR_WATCHED, {"ids": ids}).all()
    jobs, domains = [row.job_id for row in unwanted], [row.domain for row in unwanted]
    cancel(connection, jobs, kinds={})  # Their checks end below.
    locked = connection.execute(_LOCK_DOMAINS, {"domains": domains})
    attempts = {row.domain: row.attempted_at for row in locked}
    connection.execute(_KEEP_ADMITTED_JOBS, {"jobs": jobs})
    deleted = connection.execute(_DELETE_EMPTY_CHECKS, {"jobs": jobs}).rowcount
    connection.execute(_DELETE_UNCHECKED_DOMAINS, {"domains": domains})
    if ended := close_fetches(connection, jobs):
        earlier = {"domains": list(attempts), "attempts": list(attempts.values())}
        connection.execute(_RESTORE_LAST_ATTEMPTS, earlier)
    return deleted + ended

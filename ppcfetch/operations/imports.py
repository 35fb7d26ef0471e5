"""Cancel the checks that only `ppcfetch import` has requested.

This implements `ppcfetch cancel --imports`. A check that has found no ads is deleted as if it had
never been requested; any other ends and keeps its ads. Unlike the site's Stop button, this does not
make the domain's page wait a day before requesting another check.
"""

from collections.abc import Iterator, Sequence

from sqlalchemy import Connection, Engine

from ppcfetch.checks.lifecycle.postgres.ends import close_checks
from ppcfetch.checks.lifecycle.postgres.requesters import lock_requests
from ppcfetch.checks.lifecycle.postgres.shared_checks import leave_checks, lock_shared_checks
from ppcfetch.checks.lifecycle.shared_check import IMPORT
from ppcfetch.followed import is_in_a_list_sql, is_wanted_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.cancelling import BATCH
from ppcfetch.queue.postgres.kinds import cancel


def read_imported_checks(connection: Connection) -> Sequence[int]:
    """Return the IDs of the active checks that `ppcfetch import` has requested."""
    # `fetches` has one row per check. Selects those that an import has queued or joined
    # (`wanted_by`). Checks for users' lists also have the reason 'import', but have a user in
    # `asked_by`.
    imported_checks_query = t"""
        SELECT id FROM fetches
        WHERE state = 'active' AND (
            reason = 'import' AND asked_by IS NULL
            OR also_wanted AND (SELECT (task -> 'wanted_by') ? 'import' FROM jobs WHERE id = job_id)
        )
        ORDER BY id
    """
    return run_sql(connection, imported_checks_query).scalars().all()


def cancel_imported_checks(engine: Engine, check_ids: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Cancel the given checks that no user, list, watch or other command wants.

    After each committed batch, yield how many checks were examined and how many cancelled so far.
    Raises: DatabaseUnavailable: it is safe to try again.
    """
    cancelled = 0
    for start in range(0, len(check_ids), BATCH):
        batch = list(check_ids[start : start + BATCH])
        with translate_db_errors(), engine.begin() as connection:
            cancelled += _cancel_batch(connection, batch)
        yield start + len(batch), cancelled


def _cancel_batch(connection: Connection, check_ids: Sequence[int]) -> int:
    lock_requests(connection, check_ids)
    # Withdraw the import's request. Checks that no other requester takes over are `abandoned`.
    abandoned = leave_checks(connection, lock_shared_checks(connection, check_ids), [IMPORT])
    ids = [check.check_id for check in abandoned]
    unwanted_checks_query = t"""
        SELECT job_id, domain FROM fetches
        WHERE id = ANY(CAST({ids} AS bigint[]))
            AND NOT {is_in_a_list_sql(t"fetches.domain")}
            AND NOT {is_wanted_sql(t"fetches.domain")}
    """
    unwanted = run_sql(connection, unwanted_checks_query).all()
    jobs = [row.job_id for row in unwanted]
    domains = [row.domain for row in unwanted]
    cancel(connection, jobs, kinds={})  # Their checks end below.
    lock_domains = t"""
        SELECT domain, attempted_at FROM domains WHERE domain = ANY(CAST({domains} AS text[]))
        ORDER BY domain FOR UPDATE
    """
    locked = run_sql(connection, lock_domains)
    attempts = {row.domain: row.attempted_at for row in locked}
    # Deleting a check deletes its job. An admitted job must stay, or its Redis message would be
    # dead-lettered.
    detach_admitted_jobs = t"""
        UPDATE jobs SET fetch_id = NULL WHERE id = ANY(CAST({jobs} AS bigint[])) AND admitted
    """
    run_sql(connection, detach_admitted_jobs)
    delete_empty_checks = t"""
        DELETE FROM fetches
        WHERE job_id = ANY(CAST({jobs} AS bigint[])) AND finished_at IS NULL AND found = 0
    """
    deleted = run_sql(connection, delete_empty_checks).rowcount
    delete_unchecked_domains = t"""
        DELETE FROM domains WHERE domain = ANY(CAST({domains} AS text[])) AND ads = 0
            AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain OFFSET 0)
    """
    run_sql(connection, delete_unchecked_domains)
    # End the checks that found ads. That sets `attempted_at`, which would delay the domain's next
    # check, so put the earlier value back.
    ended = close_checks(connection, jobs)
    if ended:
        attempt_times = list(attempts.values())
        restore_last_attempts = t"""
            UPDATE domains SET attempted_at = earlier.attempted_at
            FROM unnest(CAST({list(attempts)} AS text[]), CAST({attempt_times} AS timestamptz[]))
                AS earlier (domain, attempted_at)
            WHERE domains.domain = earlier.domain
                AND domains.attempted_at IS DISTINCT FROM earlier.attempted_at
        """
        run_sql(connection, restore_last_attempts)
    return deleted + ended

"""Cancel the checks that only `ppcfetch import` has requested (`ppcfetch cancel --imports`).

Suppose that an operator has imported the wrong file, and thousands of checks are now queued. A
check that has found no ads is deleted as if it had never been requested. Any other check ends and
keeps its ads. Checks that somebody else also wants continue.

Unlike the site's Stop button, this does not make the domain's page wait a day before it requests
another check.
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime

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
    imported_checks_query = t"""
        SELECT id FROM fetches
        WHERE state = 'active' AND (
            -- The command queued the check. Checks for users' lists have the same reason, but
            -- name a user.
            (reason = 'import' AND asked_by IS NULL)
            -- The command joined a check that somebody else had queued. The job's `wanted_by`
            -- names such later requesters.
            OR (
                also_wanted
                AND (SELECT (task -> 'wanted_by') ? 'import' FROM jobs WHERE id = job_id)
            )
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
    """Cancel the unwanted checks, and return how many they were."""
    lock_requests(connection, check_ids)
    # Withdraw the import's request. Checks that no other requester takes over are `abandoned`.
    abandoned = leave_checks(connection, lock_shared_checks(connection, check_ids), [IMPORT])
    abandoned_ids = [check.check_id for check in abandoned]
    unwanted_checks_query = t"""
        SELECT job_id, domain FROM fetches
        WHERE id = ANY(CAST({abandoned_ids} AS bigint[]))
            AND NOT {is_in_a_list_sql(t"fetches.domain")}
            AND NOT {is_wanted_sql(t"fetches.domain")}
    """
    unwanted = run_sql(connection, unwanted_checks_query).all()
    job_ids = [row.job_id for row in unwanted]
    domains = [row.domain for row in unwanted]

    # The usual hooks would end every job's check. Leave them out, since empty checks are deleted.
    cancel(connection, job_ids, kinds={})
    last_attempts = _lock_domains(connection, domains)
    deleted = _delete_checks_without_ads(connection, job_ids, domains)
    ended = close_checks(connection, job_ids)
    if ended:
        # Ending a check sets `attempted_at`, which would delay the domain's next check.
        _restore_last_attempts(connection, last_attempts)
    return deleted + ended


def _lock_domains(connection: Connection, domains: list[str]) -> dict[str, datetime | None]:
    """Lock the domains, and return when a check of each was last attempted."""
    lock_domains = t"""
        SELECT domain, attempted_at FROM domains WHERE domain = ANY(CAST({domains} AS text[]))
        ORDER BY domain FOR UPDATE
    """
    return {row.domain: row.attempted_at for row in run_sql(connection, lock_domains)}


def _delete_checks_without_ads(
    connection: Connection, job_ids: list[int], domains: list[str]
) -> int:
    """Delete the jobs' empty checks and the domains left unused; return the number of checks."""
    # Deleting a check deletes its job. An admitted job has been passed on to Redis and must stay,
    # or its message would be dead-lettered.
    detach_admitted_jobs = t"""
        UPDATE jobs SET fetch_id = NULL WHERE id = ANY(CAST({job_ids} AS bigint[])) AND admitted
    """
    run_sql(connection, detach_admitted_jobs)

    delete_empty_checks = t"""
        DELETE FROM fetches
        WHERE job_id = ANY(CAST({job_ids} AS bigint[])) AND finished_at IS NULL AND found = 0
    """
    deleted = run_sql(connection, delete_empty_checks).rowcount

    delete_unchecked_domains = t"""
        DELETE FROM domains
        WHERE domain = ANY(CAST({domains} AS text[])) AND ads = 0
            -- OFFSET 0 makes PostgreSQL look up each domain, instead of joining all checks.
            AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain OFFSET 0)
    """
    run_sql(connection, delete_unchecked_domains)
    return deleted


def _restore_last_attempts(
    connection: Connection, last_attempts: Mapping[str, datetime | None]
) -> None:
    domains = list(last_attempts)
    times = list(last_attempts.values())
    restore_last_attempts = t"""
        UPDATE domains SET attempted_at = earlier.attempted_at
        FROM unnest(CAST({domains} AS text[]), CAST({times} AS timestamptz[]))
            AS earlier (domain, attempted_at)
        WHERE domains.domain = earlier.domain
            AND domains.attempted_at IS DISTINCT FROM earlier.attempted_at
    """
    run_sql(connection, restore_last_attempts)

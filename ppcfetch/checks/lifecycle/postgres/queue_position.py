"""Move a shared check forward when somebody with a shorter queue joins it.

Each requester, such as an import or a user's lists, has a queue of jobs in which `turn` is the
position. Say Ada's list of three domains joins a check that is number 9,000 in the queue of an
import. That job moves to Ada's queue, so that she need not wait for the import.
"""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def move_jobs_ahead(connection: Connection, check_ids: Sequence[int], requester: str) -> None:
    """Move each check's job to the end of `requester`'s queue, if fewer jobs are ahead there."""
    move_jobs = t"""
        WITH own_queue AS MATERIALIZED (
            -- The end of the requester's queue.
            SELECT next_turn('bulk', {requester}, 0) AS first_free_turn, count(*) AS length
            FROM jobs
            WHERE pool = 'bulk' AND requester = {requester} AND state IN ('queued', 'running')
        ), shared_jobs AS MATERIALIZED (
            -- The jobs of the given checks that wait in other queues.
            SELECT jobs.id, requester, turn
            FROM fetches
            JOIN jobs ON jobs.id = fetches.job_id
            WHERE fetches.id = ANY(CAST({check_ids} AS bigint[])) AND pool = 'bulk'
                AND jobs.state = 'queued' AND requester <> {requester}
        ), other_queues AS MATERIALIZED (
            -- The front of each such queue is computed once, because that may need a full scan.
            SELECT requester, (
                SELECT min(turn) FROM jobs
                WHERE pool = 'bulk' AND requester = shared_jobs.requester
                    AND state IN ('queued', 'running')
            ) AS first_turn
            FROM shared_jobs
            GROUP BY requester
        ), positions AS MATERIALIZED (
            -- How many jobs are ahead of each shared job now, and how many may move before it.
            SELECT id,
                turn - first_turn AS jobs_ahead_now,
                row_number() OVER (ORDER BY id) - 1 AS shared_jobs_ahead
            FROM shared_jobs
            JOIN other_queues USING (requester)
        ), gaining_jobs AS (
            -- The jobs that would be nearer to the front in the requester's queue.
            SELECT jobs.id, own_queue.first_free_turn + shared_jobs_ahead AS new_turn
            FROM own_queue, positions JOIN jobs USING (id)
            WHERE jobs_ahead_now > own_queue.length + shared_jobs_ahead
                AND state = 'queued' AND pool = 'bulk'
            FOR UPDATE OF jobs SKIP LOCKED
        )
        UPDATE jobs SET requester = {requester}, turn = gaining_jobs.new_turn
        FROM gaining_jobs
        WHERE jobs.id = gaining_jobs.id
    """
    run_sql(connection, move_jobs)

"""Tell suspect jobs that wait for their turn from deliveries that are stranded.

A worker runs one suspect at a time, and does not renew the deliveries of the other suspects, so
that a free worker can claim them. In Redis, those deliveries look abandoned.
"""

from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.pool import Pool

_LONGEST_TURN_LEASES = 1.5

# Jobs that have ended count too: each may have had a turn before the jobs that still wait.
_INTERRUPTED = text("""
SELECT id, holder, state IN ('queued', 'running') AS is_active,
    recovered.id IS NOT NULL AND taken_at > now() - CAST(:turn AS interval) AS has_begun_turn
FROM (
    SELECT DISTINCT job_id AS id FROM recoveries
    WHERE pool = :pool AND recovered_at > now() - interval '1 hour'
) recovered FULL JOIN (
    SELECT id FROM jobs
    WHERE pool = :pool AND state = 'running' AND admitted AND starts > 0
        AND beat_at <= now() - CAST(:lease AS interval)
) expired USING (id) JOIN jobs USING (id)
""")


def count_stranded(
    engine: Engine, inspector: RedisInspector, pool: Pool, *, lease: timedelta, idle: timedelta
) -> int:
    """Count the deliveries that have been idle for so long, except suspects that take turns.

    A suspect takes turns if its worker lives and has lately begun a suspect's turn, until every
    other suspect could have had a turn. Raises: DatabaseUnavailable, StreamUnavailable.
    """
    if not inspector.overdue(pool, idle):
        return 0
    turn = lease * _LONGEST_TURN_LEASES
    with translated(), engine.connect() as connection:
        jobs = connection.execute(_INTERRUPTED, {"pool": pool, "lease": lease, "turn": turn}).all()
    giving_turns = {job.holder for job in jobs if job.has_begun_turn} & inspector.owners().keys()
    messages = [inspector.where(job.id) for job in jobs if job.is_active]
    in_line = {
        message.message_id
        for message in messages
        if message and message.consumer in giving_turns and message.idle < turn * len(jobs)
    }
    return len(inspector.overdue_messages(pool, idle) - in_line)

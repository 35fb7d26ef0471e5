"""SQL fragments that detect jobs that keep crashing workers, for queries on the table `jobs`.

A *suspect job* may crash workers: it lost its last worker before saving a step, or lost several
lately. Each saved step resets a job's `starts`, so a crash loop that makes progress shows only in
`recoveries`, which has a row for each takeover of an expired lease.
"""

RECENT_RECOVERIES = t"""
recoveries WHERE job_id = jobs.id AND recovered_at > statement_timestamp() - interval '1 hour'
"""

CRASHES_OFTEN = t"""
jobs.fence > 1 AND (  -- This only spares new jobs the lookup.
    SELECT CASE
        -- A new lease on a running job is itself a recovery, so one earlier recovery is enough.
        WHEN jobs.state = 'running' AND jobs.request <> requested.lease_id THEN count(*) > 0
        ELSE count(*) > 1
            AND max(recovered_at) > statement_timestamp() - 10 * CAST(%(lease)s AS interval)
    END FROM {RECENT_RECOVERIES}
)
"""
"""True for ten lease periods after a job's second recovery within an hour.

This is for a prepared statement with the parameter `lease`, which must provide the new lease's ID
as `requested.lease_id`. A worker runs suspect jobs one at a time, so harmless jobs must be cleared
soon. A job that crashes less often than this leaves the worker's other jobs time to save a step."""

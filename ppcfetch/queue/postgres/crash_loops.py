"""What a job's recent recoveries mean for it, as parts of statements about the table `jobs`.

Each saved step resets a job's starts, so only its recoveries show a crash loop that makes progress.
"""

RECENT_RECOVERIES = """
recoveries WHERE job_id = jobs.id AND recovered_at > statement_timestamp() - interval '1 hour'
"""

# Leasing a running job is itself a recovery. The test of the fence only spares new jobs the lookup.
CRASHES_OFTEN = f"""
jobs.fence > 1 AND (
    SELECT CASE WHEN jobs.state = 'running' AND jobs.request <> asked.request THEN count(*) > 0
        ELSE count(*) > 1
            AND max(recovered_at) > statement_timestamp() - 10 * CAST(%(lease)s AS interval)
    END FROM {RECENT_RECOVERIES}
)
"""  # noqa: S608 -- our own text
"""Whether the lease `asked` comes at most ten leases after a second recovery within an hour.

Suspects run one at a time, so innocent ones must be cleared soon. A job that crashes less often
than that leaves its neighbours the time to save a step.
"""

CREATE TABLE worker_runs (
    process text PRIMARY KEY,
    pool text NOT NULL,
    started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    died_at timestamptz
);

COMMENT ON TABLE worker_runs IS 'worker processes that have started and have not stopped cleanly';
COMMENT ON COLUMN worker_runs.died_at IS 'at the latest; set by the next worker that starts';

CREATE VIEW undecided_jobs AS
SELECT id, kind, pool, subject, error, finished_at FROM jobs
WHERE state = 'dead' AND discarded_at IS NULL AND CASE kind
    WHEN 'walk' THEN NOT EXISTS (
        SELECT FROM fetches AS failed JOIN fetches AS newer USING (domain)
        WHERE failed.job_id = jobs.id AND newer.id <> failed.id
            AND (newer.state = 'active' OR newer.id > failed.id AND newer.pages > 0)
    )
    WHEN 'message' THEN NOT EXISTS (
        SELECT FROM subscriptions
        WHERE subscriptions.id = CAST(jobs.task ->> 'subscription' AS bigint)
            AND told_until >= CAST(jobs.checkpoint ->> 'until' AS timestamptz)
    )
    ELSE true
END;

COMMENT ON VIEW undecided_jobs IS 'dead jobs that are neither discarded nor superseded, so that an operator can retry them';

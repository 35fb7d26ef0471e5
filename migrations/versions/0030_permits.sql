-- A job that the rate limit holds back leaves its thread. It keeps its turn, and is admitted when
-- its next request may be sent, not when the stream has room.

ALTER TABLE jobs ADD COLUMN needs_permit boolean DEFAULT false NOT NULL;
COMMENT ON COLUMN jobs.needs_permit IS 'it waits in line for the rate limit of searches';

CREATE INDEX jobs_need_permit ON jobs (pool, requester, turn, id)
WHERE needs_permit AND state IN ('queued', 'running');

DROP INDEX jobs_in_line;
CREATE INDEX jobs_in_line ON jobs (pool, turn, id)
WHERE state = 'queued' AND NOT admitted AND NOT needs_permit;

DROP TRIGGER jobs_wait ON jobs;
CREATE TRIGGER jobs_wait BEFORE UPDATE ON jobs FOR EACH ROW
WHEN (
    NEW.state = 'queued' AND NOT NEW.admitted AND NOT NEW.needs_permit
    AND (OLD.state <> 'queued' OR OLD.admitted OR OLD.pool <> NEW.pool)
) EXECUTE FUNCTION jobs_wait();

CREATE OR REPLACE FUNCTION next_turn(of_pool text, of_requester text, beside bigint) RETURNS bigint
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off AS $$
BEGIN
    RETURN greatest(
        (
            SELECT turn + 1 FROM jobs
            WHERE pool = of_pool AND requester = of_requester
                AND state IN ('queued', 'running') AND id <> beside
            ORDER BY pool DESC, requester DESC, turn DESC LIMIT 1
        ),
        coalesce(
            (
                SELECT max(turn) FROM jobs
                WHERE pool = of_pool AND state IN ('queued', 'running') AND admitted
                    AND NOT needs_permit AND id <> beside
            ),
            (
                SELECT turn FROM jobs
                WHERE pool = of_pool AND state = 'queued' AND NOT admitted AND NOT needs_permit
                    AND id <> beside
                ORDER BY pool, turn, id LIMIT 1
            ),
            0
        )
    );
END
$$;

-- Scheduled checks draw the turn of the person who wants them.
UPDATE jobs SET requester = 'schedule:' || fetches.asked_by
FROM fetches
WHERE fetches.job_id = jobs.id AND fetches.asked_by IS NOT NULL
    AND jobs.requester = 'schedule' AND jobs.state IN ('queued', 'running');

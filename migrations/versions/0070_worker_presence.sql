-- Workers of earlier releases leave these columns as they are, so each set says whom it is about.

ALTER TABLE workers
    ADD COLUMN process_key bigint,
    ADD COLUMN server_started_at timestamptz,
    ADD COLUMN seen_at timestamptz;

COMMENT ON COLUMN workers.process_key IS 'advisory lock of its sessions; valid if it is the key of process';
COMMENT ON COLUMN workers.server_started_at IS 'of the server on which it held that lock; null if it held none';

ALTER TABLE jobs
    ADD COLUMN process_key bigint,
    ADD COLUMN process_fence bigint,
    ADD COLUMN server_started_at timestamptz;

COMMENT ON COLUMN jobs.process_key IS 'advisory lock of the sessions of the process that took lease number process_fence';
COMMENT ON COLUMN jobs.server_started_at IS 'of the server on which that process held the lock; null if it held none';

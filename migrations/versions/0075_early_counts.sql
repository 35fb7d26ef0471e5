ALTER TABLE domains
    ADD COLUMN early_count bigint,
    ADD COLUMN early_count_day date,
    ADD COLUMN is_early_count_exact boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN domains.early_count IS 'running ads that an incomplete check has found; meaningless once checked_at is set';
COMMENT ON COLUMN domains.is_early_count_exact IS 'false: early_count is a lower bound';

-- After a second check, the stored dates no longer tell which ads the first one found running.
WITH only_checks AS (
    SELECT fetches.domain, day, (
        in_order AND fetches.finished_at - started_at <= interval '2 hours'
        AND CAST(checkpoint ->> 'oldest' AS timestamptz) AT TIME ZONE 'America/Los_Angeles' < day - 3
    ) IS true AS is_exact
    FROM fetches JOIN jobs ON jobs.id = job_id,
        CAST(started_at AT TIME ZONE 'America/Los_Angeles' AS date) AS day
    WHERE fetches.needs_consent AND NOT EXISTS (
        SELECT FROM fetches other WHERE other.domain = fetches.domain AND other.id <> fetches.id
    )
)
UPDATE domains SET early_count_day = day, is_early_count_exact = is_exact, early_count = (
    SELECT coalesce(sum(ended), 0) FROM ad_days
    WHERE domain = domains.domain AND advertiser_id = '' AND ad_days.day >= only_checks.day - 3
)
FROM only_checks WHERE only_checks.domain = domains.domain AND partly_read_at IS NOT NULL;

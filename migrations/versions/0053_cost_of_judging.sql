ALTER TABLE ads ADD COLUMN resumed_after timestamptz;
COMMENT ON COLUMN ads.resumed_after IS 'the end of the last check at which it had stopped, once it has been shown again';
CREATE INDEX ads_by_resumption ON ads (domain, resumed_after) WHERE resumed_after IS NOT NULL;

CREATE INDEX ad_content_by_reader ON ad_content (
    domain, coalesce(tried_version, 0), (read_by IS NOT NULL), (source IS NULL),
    coalesce(tried_models, '{}')
)
WHERE picture IS NOT NULL AND source IS DISTINCT FROM 'script' AND NOT to_transcribe;

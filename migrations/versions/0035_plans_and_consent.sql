ALTER TABLE jobs ADD COLUMN needs_consent boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN jobs.needs_consent IS 'it does not continue until a person asks for the rest';

-- Earlier releases only postponed such a job, by ten years.
UPDATE jobs SET needs_consent = true
WHERE state = 'queued' AND kind = 'walk' AND due_at > now() + interval '5 years';

-- Whether somebody has confirmed a first check that is under way is unknown, so it may ask again.
UPDATE jobs SET task = task || '{"unconfirmed": true}'
FROM fetches JOIN domains USING (domain)
WHERE fetches.job_id = jobs.id AND fetches.state = 'active' AND domains.checked_at IS NULL;

CREATE TABLE quota (
    only_row boolean PRIMARY KEY DEFAULT true CONSTRAINT quota_only_row CHECK (only_row),
    source text NOT NULL,
    searches_left bigint NOT NULL DEFAULT 0,
    reported_left bigint NOT NULL DEFAULT 0,
    per_month bigint,
    per_hour bigint,
    renews_on date,
    began_at timestamptz,
    ends_at timestamptz,
    left_at_start bigint NOT NULL DEFAULT 0,
    automatic bigint NOT NULL DEFAULT 0,
    was_automatic boolean NOT NULL DEFAULT false,
    read_at timestamptz,
    asked_at timestamptz,
    searched_at timestamptz,
    refusal text,
    refused_until timestamptz
);
COMMENT ON TABLE quota IS 'the searches in the plan of a provider; empty with any other source';
COMMENT ON COLUMN quota.searches_left IS 'as last reported, less the searches since';
COMMENT ON COLUMN quota.began_at IS 'the start of the period over which searches are spread';
COMMENT ON COLUMN quota.automatic IS 'searches of that period for watches, lists and alerts';
COMMENT ON COLUMN quota.was_automatic IS 'whether the last search was one of those';
COMMENT ON COLUMN quota.asked_at IS 'the last attempt to read the account; read_at is the last success';
COMMENT ON COLUMN quota.refusal IS 'why the provider refused the last request';

-- A verdict for each person, and what lists need for triage. A site of the revision before can
-- read these tables, but cannot store a verdict.

ALTER TABLE verdicts
    DROP CONSTRAINT verdicts_pkey,
    ADD CONSTRAINT verdicts_pkey PRIMARY KEY (domain, advertiser_id, set_by),
    ADD COLUMN by_operator boolean DEFAULT false NOT NULL;
COMMENT ON COLUMN verdicts.by_operator IS 'whether its author was an operator at the time';
UPDATE verdicts SET by_operator = true FROM users WHERE users.id = set_by AND users.operator;

-- Null in existing rows, so that the upgrade sends no message.
ALTER TABLE list_domains ADD COLUMN added_at timestamptz;
ALTER TABLE list_domains ALTER COLUMN added_at SET DEFAULT now();
ALTER TABLE list_watches ADD COLUMN created_at timestamptz;
ALTER TABLE list_watches ALTER COLUMN created_at SET DEFAULT now();
ALTER TABLE subscriptions ADD COLUMN chosen_at timestamptz;
ALTER TABLE subscriptions ALTER COLUMN chosen_at SET DEFAULT now();
COMMENT ON COLUMN subscriptions.chosen_at IS 'when its list or the watchlist was chosen; the next message tells what stands';

ALTER TABLE domain_summaries
    ADD COLUMN attempted_at timestamptz,
    ADD COLUMN new bigint DEFAULT 0 NOT NULL,
    ADD COLUMN namesakes text[] DEFAULT '{}' NOT NULL,
    ADD COLUMN strangers text[] DEFAULT '{}' NOT NULL;
COMMENT ON COLUMN domain_summaries.attempted_at IS 'as in domains while the summary is up to date';
COMMENT ON COLUMN domain_summaries.new IS 'ads first shown in the 7 days before the complete fetch';
COMMENT ON COLUMN domain_summaries.namesakes IS 'active advertisers that are named like the domain';
COMMENT ON COLUMN domain_summaries.strangers IS 'all other active advertisers, the newest first';

COMMENT ON COLUMN fetches.asked_by IS 'users.id of the person whose budget pays; null for commands';

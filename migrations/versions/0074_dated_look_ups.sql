ALTER TABLE ad_content ADD COLUMN looked_up_at jsonb NOT NULL DEFAULT '{}';
COMMENT ON COLUMN ad_content.looked_up_at IS 'when each of looked_up was last looked up; releases before 0.11.0 kept no time';

CREATE TABLE failing_hosts (
    host text PRIMARY KEY,
    failures bigint NOT NULL DEFAULT 1,
    first_failed_at timestamptz NOT NULL DEFAULT now(),
    last_failed_at timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE failing_hosts IS 'hosts of previews whose requests have all failed since their last response';

-- Who made a list's secret addresses, and trouble that a person must mend.

ALTER TABLE offer_links ADD COLUMN created_at timestamptz;
ALTER TABLE offer_links ALTER COLUMN created_at SET DEFAULT clock_timestamp();
COMMENT ON COLUMN offer_links.created_at IS 'null if release 0.5.0 made it';

COMMENT ON COLUMN verdicts.set_by IS 'users.id, or 0 for what the team keeps of a former member';

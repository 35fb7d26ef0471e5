-- Who made a list's secret addresses, and trouble that a person must mend.

ALTER TABLE offer_links ADD COLUMN created_at timestamptz;
ALTER TABLE offer_links ALTER COLUMN created_at SET DEFAULT clock_timestamp();
COMMENT ON COLUMN offer_links.created_at IS 'null if release 0.5.0 made it';

COMMENT ON COLUMN verdicts.set_by IS 'users.id, or 0 for what the team keeps of a former member';

ALTER TABLE users ADD COLUMN invitation_error text;
COMMENT ON COLUMN users.invitation_error IS 'why the last invitation could not be mailed';

ALTER TABLE subscriptions ADD COLUMN mail_failing_since timestamptz;
COMMENT ON COLUMN subscriptions.mail_failing_since IS
    'when the site''s mail server first failed to take the notification that is owed';

-- After a restore, each user is told which changes to repeat.

ALTER TABLE users
    ADD COLUMN restored_at timestamptz,
    ADD COLUMN restored_to timestamptz,
    ADD COLUMN has_revoked_secrets boolean NOT NULL DEFAULT false;

COMMENT ON COLUMN users.restored_at IS
    'When the site was last restored from older data. Null unless the user has yet to dismiss the'
    ' notice of that restore.';
COMMENT ON COLUMN users.restored_to IS
    'When the backup was made that the user''s notice of a restore is about. Null if there is no'
    ' notice, if the time is unknown, or if the notice covers several restores.';
COMMENT ON COLUMN users.has_revoked_secrets IS
    'True if the user''s notice of a restore says that all API keys, feed URLs and CSV links were'
    ' revoked, and that webhooks were paused.';

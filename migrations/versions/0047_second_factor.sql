-- Invitations, changes of address, and the second factor.

ALTER TABLE users ADD COLUMN invited_by bigint REFERENCES users ON DELETE SET NULL;
COMMENT ON COLUMN users.invited_by IS 'the operator who sent the latest invitation';
CREATE INDEX users_by_inviter ON users (invited_by) WHERE invited_by IS NOT NULL;

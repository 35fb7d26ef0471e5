ALTER TABLE pauses ADD COLUMN ends_at timestamptz;

COMMENT ON COLUMN pauses.ends_at IS 'null if the pause lasts until somebody resumes the pool';

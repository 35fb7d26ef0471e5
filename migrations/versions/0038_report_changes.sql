ALTER TABLE reports ADD COLUMN with_changes boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN reports.with_changes IS 'whether it lists events; earlier links keep their sections';

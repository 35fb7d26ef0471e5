ALTER TABLE fetches ADD COLUMN broke_off boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN fetches.broke_off IS 'its list ended far below its total; the check is partial until that has lasted';

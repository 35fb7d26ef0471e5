-- What the archive says about an advertiser's account. Additive.

ALTER TABLE advertisers
    ADD COLUMN legal_name text,
    ADD COLUMN country text,
    ADD COLUMN verified boolean,
    ADD COLUMN political boolean DEFAULT false NOT NULL,
    ADD COLUMN profile_at timestamptz;
COMMENT ON COLUMN advertisers.country IS 'ISO code of where it is based';
COMMENT ON COLUMN advertisers.verified IS 'whether the archive marks it as verified; null: unknown';
COMMENT ON COLUMN advertisers.political IS 'whether the archive counts it as a political advertiser';
COMMENT ON COLUMN advertisers.profile_at IS 'when the archive was last asked for these columns';

DROP TRIGGER revise ON advertisers;
CREATE TRIGGER revise AFTER UPDATE ON advertisers
    FOR EACH ROW WHEN (OLD.name IS DISTINCT FROM NEW.name OR OLD.legal_name IS DISTINCT FROM NEW.legal_name)
    EXECUTE FUNCTION revise('all');

ALTER TABLE ad_content ADD COLUMN named_domain text COLLATE "C";

COMMENT ON COLUMN ad_content.named_domain IS 'in a check of an advertiser: the domain that the ad itself names';
COMMENT ON COLUMN domains.domain IS 'registrable domain as A-label, or the ID of an advertiser that is checked as a whole';

ALTER TABLE ad_content
    ADD COLUMN read_by text,
    ADD COLUMN unread text,
    ADD COLUMN tried_version smallint,
    ADD COLUMN tried_models text[];
COMMENT ON COLUMN ad_content.read_by IS 'the OCR model that read its words, a slash, and the version of the reader';
COMMENT ON COLUMN ad_content.unread IS 'why its picture gave no words: unclear, unsupported, or the writing system whose model is missing';
COMMENT ON COLUMN ad_content.tried_version IS 'of the reader that last tried its picture; a later one tries again';
COMMENT ON COLUMN ad_content.tried_models IS 'the OCR models that were installed for those tries';

CREATE INDEX ad_content_awaits_model ON ad_content (unread, picture)
    WHERE unread NOT IN ('unclear', 'unsupported') AND picture IS NOT NULL;

ALTER TABLE brand_queue ADD COLUMN is_quiet boolean DEFAULT false NOT NULL;
COMMENT ON COLUMN brand_queue.is_quiet IS 'the ad has not changed, only our reading of it: findings are corrected and not announced';

CREATE OR REPLACE FUNCTION queue_for_brands() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO brand_queue (domain, advertiser_id, creative_id, is_quiet)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id, (
        OLD.picture = NEW.picture AND NEW.source IS DISTINCT FROM 'script'
        AND coalesce(OLD.source = 'picture', OLD.picture_text IS NOT NULL)
    ) IS true);
    RETURN NULL;
END
$$;

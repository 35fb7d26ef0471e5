-- What is still to be read, and in which order. Additive.

CREATE TABLE preview_backlog (
    domain text COLLATE "C" NOT NULL,
    ads integer NOT NULL,
    pictures integer NOT NULL,
    scripts integer NOT NULL,
    priority smallint NOT NULL,
    due_at timestamptz DEFAULT now() NOT NULL,
    CONSTRAINT preview_backlog_pkey PRIMARY KEY (domain)
);
CREATE INDEX preview_backlog_in_line ON preview_backlog (priority, due_at);
COMMENT ON TABLE preview_backlog IS 'domains with previews that are still to be read';
COMMENT ON COLUMN preview_backlog.ads IS '0 while only a retry is waited for';
COMMENT ON COLUMN preview_backlog.pictures IS 'requests that these ads need, as is scripts';
COMMENT ON COLUMN preview_backlog.priority IS 'of its most urgent ad; 0 comes first';
COMMENT ON COLUMN preview_backlog.due_at IS 'from when it may get a job';

-- An estimate: the first job of each domain counts again.
INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority)
SELECT domain, unread, unread, 0, 2
FROM domains
LEFT JOIN domain_summaries USING (domain)
CROSS JOIN LATERAL (
    SELECT greatest(least(coalesce(active, ads), 2000) - count(*), 0) AS unread
    FROM ad_content WHERE ad_content.domain = domains.domain AND state <> 'waiting'
) counted
WHERE ads > 0;

CREATE TABLE picture_addresses (
    address bytea NOT NULL,
    picture bytea NOT NULL,
    look bigint NOT NULL,
    CONSTRAINT picture_addresses_pkey PRIMARY KEY (address),
    CONSTRAINT picture_addresses_picture_fkey FOREIGN KEY (picture) REFERENCES pictures
        ON DELETE CASCADE
);
CREATE INDEX picture_addresses_by_picture ON picture_addresses (picture);
COMMENT ON TABLE picture_addresses IS 'where stored pictures came from, so that none is requested twice';
COMMENT ON COLUMN picture_addresses.address IS 'SHA-256 of the URL';

ALTER TABLE ad_content
    ADD COLUMN asked_at timestamptz,
    ADD COLUMN priority smallint DEFAULT 4 NOT NULL,
    ADD COLUMN picture_text text,
    ADD COLUMN transcribe_at timestamptz;
COMMENT ON TABLE ad_content IS 'what an ad says and looks like; kept for good';
COMMENT ON COLUMN ad_content.asked_at IS 'when somebody opened it; null once its preview was tried';
COMMENT ON COLUMN ad_content.priority IS 'in which order pictures are transcribed; 0 comes first';
COMMENT ON COLUMN ad_content.picture_text IS 'words in a picture without the layout of a text ad; null: not transcribed';
COMMENT ON COLUMN ad_content.transcribe_at IS 'when a transcription that was interrupted is repeated';

-- Countries from the archive's own page of an ad count wherever countries do.
INSERT INTO ad_content (domain, advertiser_id, creative_id, countries)
SELECT domain, advertiser_id, creative_id,
    ARRAY(SELECT jsonb_object_keys(details -> 'countries') ORDER BY 1)
FROM ad_details JOIN ads USING (advertiser_id, creative_id)
WHERE jsonb_typeof(details -> 'countries') = 'object' AND details -> 'countries' <> '{}'
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
SET countries = ARRAY(SELECT DISTINCT unnest(ad_content.countries || excluded.countries) ORDER BY 1);

-- Banners, and screenshots in which no words were found.
UPDATE ad_content SET to_transcribe = true, priority = 9
WHERE picture IS NOT NULL AND source IS NULL AND NOT to_transcribe;

DROP INDEX ad_content_to_transcribe;
CREATE INDEX ad_content_to_transcribe ON ad_content (priority, read_at)
    WHERE to_transcribe AND picture IS NOT NULL;
CREATE INDEX ad_content_to_transcribe_by_domain ON ad_content (domain, picture)
    WHERE to_transcribe AND picture IS NOT NULL;
CREATE INDEX ad_content_asked ON ad_content (domain) WHERE asked_at IS NOT NULL;
CREATE INDEX ad_content_by_script ON ad_content USING hash (read_from) WHERE source = 'script';

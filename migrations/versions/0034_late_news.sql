CREATE TABLE new_wordings (
    domain text COLLATE "C" NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    fetch_id bigint NOT NULL REFERENCES fetches ON DELETE CASCADE,
    known_at timestamptz NOT NULL,
    read_ads integer,
    PRIMARY KEY (fetch_id, advertiser_id, creative_id)
);
CREATE INDEX new_wordings_by_time ON new_wordings (domain, known_at);
COMMENT ON TABLE new_wordings IS 'ads that were the first of their domain with their wording';
COMMENT ON COLUMN new_wordings.fetch_id IS 'the complete fetch in which the ad was new';
COMMENT ON COLUMN new_wordings.known_at IS 'when the wording became news';
COMMENT ON COLUMN new_wordings.read_ads IS 'how many active ads were read, if the domain had more';

CREATE TABLE wording_queue (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    domain text COLLATE "C" NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    queued_at timestamptz NOT NULL DEFAULT now(),
    retry_at timestamptz,
    is_inherited boolean NOT NULL DEFAULT false
);
CREATE INDEX wording_queue_by_domain ON wording_queue (domain);
CREATE INDEX wording_queue_in_order ON wording_queue (retry_at NULLS FIRST, id);
COMMENT ON TABLE wording_queue IS 'ads with their first words, until it is known whether these are new';
COMMENT ON COLUMN wording_queue.retry_at IS 'null: no sweep has taken it yet';
COMMENT ON COLUMN wording_queue.is_inherited IS 'an earlier release may have told its wording with its fetch';

CREATE FUNCTION queue_wording() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO wording_queue (domain, advertiser_id, creative_id)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id);
    RETURN NULL;
END
$$;

CREATE TRIGGER queue_wording AFTER INSERT ON ad_content
FOR EACH ROW WHEN (NEW.wording IS NOT NULL) EXECUTE FUNCTION queue_wording();

-- Words that a better reader finds in the same picture are no news.
CREATE TRIGGER queue_late_wording AFTER UPDATE ON ad_content
FOR EACH ROW WHEN (
    OLD.wording IS NULL AND NEW.wording IS NOT NULL
    AND (OLD.picture = NEW.picture AND OLD.picture_text IS NOT NULL) IS NOT true
) EXECUTE FUNCTION queue_wording();

-- Earlier releases told a wording with its fetch. Since 0031, they told none of a domain whose
-- pictures were being read again.
WITH rereading AS MATERIALIZED (
    SELECT domain FROM ad_content
    WHERE picture IS NOT NULL AND source IS DISTINCT FROM 'script' AND NOT to_transcribe
    GROUP BY domain HAVING bool_or(tried_version IS NULL) AND bool_or(tried_version IS NOT NULL)
), recent AS MATERIALIZED (
    SELECT found.id, found.finished_at, compared.at AS compared_at
    FROM fetches found, LATERAL (
        SELECT finished_at AS at FROM fetches
        WHERE domain = found.domain AND id < found.id AND state = 'done' AND NOT shrunk
        ORDER BY id DESC LIMIT 1
    ) compared
    WHERE coalesce(found.finished_at, now()) > now() - interval '120 days'
)
INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_inherited)
SELECT domain, advertiser_id, creative_id, (
    domain IN (SELECT domain FROM rereading) AND finished_at > coalesce((
        SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'feed addresses until'
    ), '-infinity')
) IS NOT true
FROM ads JOIN recent ON recent.id = first_fetch_id
JOIN ad_content USING (domain, advertiser_id, creative_id)
WHERE wording IS NOT NULL AND first_shown > compared_at - interval '8 days';

CREATE TABLE resumed_ads (
    domain text COLLATE "C" NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    shown_at timestamptz NOT NULL,
    found_at timestamptz NOT NULL,
    PRIMARY KEY (advertiser_id, creative_id, shown_at, domain)
);
COMMENT ON TABLE resumed_ads IS 'each time that an ad which had gone quiet was active again';
COMMENT ON COLUMN resumed_ads.domain IS 'whose fetch noticed it first';
COMMENT ON COLUMN resumed_ads.shown_at IS 'when it was last shown, as that fetch found it';

CREATE FUNCTION queue_resumed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO brand_queue (domain, advertiser_id, creative_id)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id);
    RETURN NULL;
END
$$;

CREATE TRIGGER queue_resumed AFTER INSERT ON resumed_ads
FOR EACH ROW EXECUTE FUNCTION queue_resumed();

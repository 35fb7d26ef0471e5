-- An ad has the same row in ad_content under every target that lists it.

COMMENT ON COLUMN ad_content.named_domain IS 'the domain that the ad itself names; it counts only in a check of an advertiser';

CREATE TABLE preview_claims (
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    job_id bigint NOT NULL,
    fence bigint NOT NULL,
    CONSTRAINT preview_claims_pkey PRIMARY KEY (advertiser_id, creative_id)
);
COMMENT ON TABLE preview_claims IS 'ads under several targets whose preview a job has requested and not stored yet';
COMMENT ON COLUMN preview_claims.fence IS 'a claim ends with this lease of its job';

-- Without it, an ad that is found while its content is written would be missed by both triggers.
-- Advertisers share 256 locks, so that no transaction fills the server's table of locks.
CREATE FUNCTION lock_content(advertisers text[], is_writing boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    number integer;
BEGIN
    FOR number IN SELECT DISTINCT hashtext(id) & 255 FROM unnest(advertisers) id ORDER BY 1 LOOP
        IF is_writing THEN
            PERFORM pg_advisory_xact_lock(hashtext('ppcfetch.content'), number);
        ELSE
            PERFORM pg_advisory_xact_lock_shared(hashtext('ppcfetch.content'), number);
        END IF;
    END LOOP;
END
$$;

-- It names no column, so that later ones are copied too.
CREATE FUNCTION copy_content(said ad_content, target text) RETURNS void
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    said.domain := target;
    -- A picture that is locked is being pruned, and waiting for it would deadlock. The site may
    -- lock none, but it never gives an ad another picture either.
    IF said.picture IS NOT NULL AND has_table_privilege('pictures', 'UPDATE') THEN
        said.picture := (
            SELECT hash FROM pictures WHERE hash = said.picture FOR KEY SHARE SKIP LOCKED
        );
    END IF;
    EXECUTE format(
        'INSERT INTO ad_content SELECT ($1).* ON CONFLICT (domain, advertiser_id, creative_id)'
            ' DO UPDATE SET (%s) = ROW(excluded.*) WHERE ad_content IS DISTINCT FROM excluded',
        (
            SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
            WHERE attrelid = 'ad_content'::regclass AND attnum > 0 AND NOT attisdropped
        )
    ) USING said;
END
$$;

CREATE FUNCTION share_content() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    target text;
BEGIN
    PERFORM lock_content(ARRAY[NEW.advertiser_id], true);
    FOR target IN
        SELECT domain FROM ads
        WHERE advertiser_id = NEW.advertiser_id AND creative_id = NEW.creative_id
            AND domain <> NEW.domain
    LOOP
        -- Not NEW: if one statement has changed several copies, all end up like the first.
        PERFORM copy_content(said, target) FROM ad_content said
        WHERE domain = NEW.domain AND advertiser_id = NEW.advertiser_id
            AND creative_id = NEW.creative_id;
    END LOOP;
    RETURN NULL;
END
$$;

CREATE FUNCTION inherit_content() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    known record;
    said ad_content;
BEGIN
    PERFORM lock_content(ARRAY(SELECT advertiser_id FROM added), false);
    FOR known IN
        SELECT DISTINCT ON (added.domain, added.advertiser_id, added.creative_id)
            added.domain AS target, other.content
        FROM added CROSS JOIN LATERAL (
            SELECT ad_content AS content FROM ad_content WHERE creative_id = added.creative_id
            OFFSET 0
        ) other
        WHERE (other.content).advertiser_id = added.advertiser_id
    LOOP
        said := known.content;
        -- The transcriber corrects a misread display URL by the domain that is known from now on.
        said.to_transcribe := said.to_transcribe OR (
            said.source = 'picture' AND said.display_url IS NOT NULL
            AND NOT starts_with(known.target, 'AR')
            AND said.named_domain IS DISTINCT FROM known.target
        ) IS true;
        PERFORM copy_content(said, known.target);
    END LOOP;
    RETURN NULL;
END
$$;

-- Only for what a program writes: neither copies nor a pruned picture need to be passed on.
CREATE TRIGGER share_added AFTER INSERT ON ad_content
    FOR EACH ROW WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION share_content();

-- The transcriber's queue is exempt. It goes by picture, so it serves all copies anyway, and it
-- must never wait for a lock.
CREATE TRIGGER share_changed AFTER UPDATE ON ad_content
    FOR EACH ROW WHEN (
        pg_trigger_depth() = 0
        AND to_jsonb(OLD) - '{to_transcribe,transcribe_at,priority}'::text[]
            <> to_jsonb(NEW) - '{to_transcribe,transcribe_at,priority}'::text[]
    ) EXECUTE FUNCTION share_content();

CREATE TRIGGER inherit_content AFTER INSERT ON ads
    REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION inherit_content();

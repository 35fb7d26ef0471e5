-- The history of ads' words, their phrases, and offers.

CREATE TABLE phrases (
    domain text COLLATE "C" NOT NULL,
    id integer NOT NULL,
    topic integer NOT NULL,
    is_exact boolean NOT NULL,
    is_variant boolean NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    place text NOT NULL,
    text text NOT NULL,
    terms jsonb,
    PRIMARY KEY (domain, id)
);
COMMENT ON TABLE phrases IS 'parts of headlines, sentences and further titles; kept for good';
COMMENT ON COLUMN phrases.topic IS 'the first phrase that said the same, or made the same offer';
COMMENT ON COLUMN phrases.terms IS 'what the phrase offers; see ppcfetch/prices/terms.py';

CREATE TABLE ad_versions (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    fetch_id bigint NOT NULL,
    recorded_at timestamp with time zone NOT NULL DEFAULT now(),
    edited_on date,
    replaced_on date,
    ad_began_on date,
    ad_stopped_on date,
    domain text COLLATE "C" NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    pending text CHECK (pending IN ('news', 'inherited', 'first', 'past')),
    picture bytea,
    phrase_ids integer[] NOT NULL,
    offer_topics integer[] NOT NULL,
    offer_phrase_ids integer[] NOT NULL
);
COMMENT ON TABLE ad_versions IS 'the phrases that each preview of an ad showed; kept for good';
COMMENT ON COLUMN ad_versions.edited_on IS 'the day of the check that saw it; null for the first';
COMMENT ON COLUMN ad_versions.ad_stopped_on IS 'with ad_began_on, a copy for offers of stopped ads';
COMMENT ON COLUMN ad_versions.pending IS 'how its moves are to be told, see ppcfetch/events/moves.py';
COMMENT ON COLUMN ad_versions.picture IS 'what the words were read from; null for exact words';
CREATE INDEX ad_versions_by_ad ON ad_versions (domain, creative_id);
CREATE INDEX ad_versions_pending ON ad_versions (domain) WHERE pending IS NOT NULL;
CREATE INDEX ad_versions_with_offers ON ad_versions (domain) WHERE offer_topics <> '{}';

CREATE FUNCTION hide_in_phrase() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    pattern constant text := hidden_pattern(NEW.advertiser_id);
    part text;
BEGIN
    IF pattern IS NULL THEN
        RETURN NEW;
    END IF;
    NEW.text := without_name(NEW.text, pattern);
    -- A name with a dash or a full stop in it was split, and its parts end or begin phrases.
    FOR part IN
        SELECT regexp_replace(btrim(piece, ' .'), '\W+', '\\W*', 'g')
        FROM hidden_names, regexp_split_to_table(name, ' [-\u2013\u2014\u00B7] |\||[.!?] ') piece
        WHERE advertiser_id = NEW.advertiser_id AND piece <> name AND piece ~ '\w'
    LOOP
        NEW.text := without_name(NEW.text, format('^%1$s\M|\m%1$s$', part));
    END LOOP;
    RETURN NEW;
END
$$;
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF text ON phrases
FOR EACH ROW EXECUTE FUNCTION hide_in_phrase();

CREATE OR REPLACE FUNCTION remove_stored_names(advertiser text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    pattern constant text := hidden_pattern(advertiser);
    targets constant text[] := ARRAY(
        SELECT domain FROM domain_advertisers WHERE advertiser_id = advertiser
    );
BEGIN
    -- An ad that had a brand word only in the name would give that name away as a finding.
    DELETE FROM brand_ads quoted WHERE advertiser_id = advertiser AND (
        quote ~* pattern AND strpos(lower(without_name(quote, pattern)), lower(word)) = 0
        OR quote IN (
            SELECT business FROM ad_content
            WHERE domain = ANY(targets) AND advertiser_id = advertiser
                AND creative_id = quoted.creative_id
        )
    );
    UPDATE brand_ads SET quote = quote WHERE advertiser_id = advertiser;
    UPDATE brand_findings finding SET name = name, said_at = (
        SELECT finding.said_at FROM brand_ads
        WHERE alert_id = finding.alert_id AND advertiser_id = advertiser LIMIT 1
    )
    WHERE target = advertiser;
    UPDATE ad_content SET business = business
    WHERE domain = ANY(targets) AND advertiser_id = advertiser;
    UPDATE phrases SET text = text
    WHERE domain = ANY(targets) AND advertiser_id = advertiser;
    UPDATE ad_details SET details = details WHERE advertiser_id = advertiser;
    UPDATE suggestions SET advertisers = advertisers
    WHERE advertisers @> jsonb_build_array(jsonb_build_object('advertiser_id', advertiser));
END
$$;

-- Words that change under one ID are queued too. A picture that is read again is no news, nor is
-- a name that is hidden.
CREATE OR REPLACE FUNCTION queue_wording() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_past)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id, (
        OLD.picture = NEW.picture AND (OLD.picture_text IS NOT NULL OR OLD.source = 'picture')
        OR CASE WHEN TG_OP = 'UPDATE' AND strpos(CAST(words_of(NEW) AS text), U&'[\2026]') > 0 THEN
            words_without_name(words_of(OLD), hidden_pattern(NEW.advertiser_id)) = words_of(NEW)
        END
    ) IS true);
    RETURN NULL;
END
$$;
DROP TRIGGER queue_late_wording ON ad_content;
CREATE TRIGGER queue_late_wording AFTER UPDATE ON ad_content FOR EACH ROW
WHEN (
    NEW.wording IS NOT NULL AND (
        OLD.wording IS NULL OR NEW.headline IS DISTINCT FROM OLD.headline
        OR NEW.description IS DISTINCT FROM OLD.description OR NEW.sitelinks <> OLD.sitelinks
    )
)
EXECUTE FUNCTION queue_wording();
COMMENT ON TABLE wording_queue IS 'ads with new words, until these are stored as phrases';
COMMENT ON COLUMN wording_queue.is_past IS 'no news: the words were read again, or before an upgrade';
DROP INDEX ad_content_with_numbers;

ALTER TABLE events ADD COLUMN move jsonb, ADD COLUMN is_superseded boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN events.move IS 'what happened to a phrase; see ppcfetch/phrases/moves.py';
COMMENT ON COLUMN events.is_superseded IS 'about a whole headline: still news, but in no period';
COMMENT ON COLUMN events.is_offer IS 'the words make an offer';
COMMENT ON COLUMN event_queue.task IS 'past: ads and advertisers; endings: the moves of phrases';
UPDATE events SET is_superseded = true WHERE kind IN ('wording_new', 'wording_changed', 'wording_ended');
DROP TRIGGER revise ON events;
CREATE TRIGGER revise AFTER INSERT OR UPDATE OF ads, is_doubted, move ON events
FOR EACH ROW EXECUTE FUNCTION revise('domain');

-- Words that are still queued are news that is owed. All others are judged again, as the past.
INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_past)
SELECT * FROM (
    SELECT domain, advertiser_id, creative_id, true FROM ad_content WHERE wording IS NOT NULL
    EXCEPT SELECT domain, advertiser_id, creative_id, true FROM wording_queue
) unqueued
ORDER BY domain;

ALTER TABLE reports
    ADD COLUMN client_name text NOT NULL DEFAULT '',
    ADD COLUMN unticked text[] COLLATE "C" NOT NULL DEFAULT '{}';
COMMENT ON COLUMN reports.unticked IS 'rows about rivals that the author has left out';
ALTER TABLE report_choices ADD COLUMN client_name text NOT NULL DEFAULT '';

CREATE TABLE events (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    position bigint,
    fetch_id bigint NOT NULL,
    known_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    ads bigint NOT NULL DEFAULT 0,
    day date NOT NULL,
    away_since date,
    read_ads integer,
    is_news boolean NOT NULL DEFAULT true,
    is_doubted boolean NOT NULL DEFAULT false,
    domain text COLLATE "C" NOT NULL REFERENCES domains ON DELETE CASCADE,
    kind text COLLATE "C" NOT NULL,
    advertiser_id text COLLATE "C",
    creative_ids text[] COLLATE "C" NOT NULL DEFAULT '{}',
    old_creative_id text COLLATE "C"
);
COMMENT ON TABLE events IS 'what checks and readings have found; see ppcfetch/events/kinds.py';
COMMENT ON COLUMN events.position IS 'in the order of commits, not unique; null if it is no news';
COMMENT ON COLUMN events.fetch_id IS 'the complete fetch that it belongs to, which may be deleted';
COMMENT ON COLUMN events.day IS 'when it happened';
COMMENT ON COLUMN events.known_at IS 'when we learnt it';
COMMENT ON COLUMN events.is_news IS 'false if it was filled in afterwards';

CREATE TABLE pending_ads (
    domain text COLLATE "C" NOT NULL REFERENCES domains ON DELETE CASCADE,
    advertiser_id text COLLATE "C" NOT NULL,
    creative_id text COLLATE "C" NOT NULL,
    first_shown timestamptz NOT NULL
);
CREATE INDEX pending_ads_by_domain ON pending_ads (domain);
COMMENT ON TABLE pending_ads IS 'recently started ads that were found since the last complete check';

CREATE TABLE event_queue (
    domain text COLLATE "C" NOT NULL REFERENCES domains ON DELETE CASCADE,
    task text NOT NULL,
    first_day date NOT NULL,
    last_day date NOT NULL,
    news_from date,
    queued_at timestamptz NOT NULL DEFAULT now(),
    retry_at timestamptz,
    PRIMARY KEY (domain, task)
);
CREATE INDEX event_queue_in_order ON event_queue (task, retry_at NULLS FIRST, queued_at);
COMMENT ON TABLE event_queue IS 'days whose events a sweep has yet to derive';
COMMENT ON COLUMN event_queue.task IS 'past: ads and advertisers; endings: wordings that ended';
COMMENT ON COLUMN event_queue.news_from IS 'events of this day or later are news; null: none are';

ALTER TABLE domain_advertisers ADD COLUMN state text, ADD COLUMN seen_in bigint;
COMMENT ON COLUMN domain_advertisers.state IS 'active, quiet or removed at the last complete check; null: not known then';
COMMENT ON COLUMN domain_advertisers.seen_in IS 'the last fetch that found one of its ads; null: long ago';
COMMENT ON COLUMN domain_advertisers.away_since IS 'when it was last shown before its last pause; null: it had none';

ALTER TABLE wording_queue ADD COLUMN is_past boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN wording_queue.is_past IS 'an earlier release has decided whether it is news';

CREATE INDEX ad_content_with_numbers ON ad_content (domain, advertiser_id, left(wording, 100))
    WHERE headline ~ '[0-9]';

ALTER TABLE brand_ads ADD COLUMN position bigint;
ALTER TABLE brand_findings ADD COLUMN position bigint;
ALTER TABLE visits ADD COLUMN seen_position bigint;
ALTER TABLE subscriptions ADD COLUMN told_position bigint;
COMMENT ON COLUMN brand_ads.position IS 'of found_at, among the events';
COMMENT ON COLUMN brand_findings.position IS 'of found_at, among the events';
COMMENT ON COLUMN visits.seen_position IS 'the last event that the person has seen; null: none';
COMMENT ON COLUMN subscriptions.told_position IS 'the last event that it was told';

-- What earlier releases worked out at each reading becomes events, for the fetches that are kept.
CREATE FUNCTION pg_temp.day_of(timestamptz) RETURNS date LANGUAGE sql IMMUTABLE
    AS $$ SELECT CAST($1 AT TIME ZONE 'America/Los_Angeles' AS date) $$;

CREATE TEMPORARY TABLE checks AS
SELECT domain, id, finished_at, lost, pg_temp.day_of(finished_at) AS day,
    coalesce(lag(id) OVER own, 0) AS previous_id,
    pg_temp.day_of(coalesce(lag(finished_at) OVER own, finished_at)) AS previous_day,
    lead(id) OVER own IS NULL AS is_last
FROM fetches WHERE state = 'done' AND NOT shrunk AND finished_at IS NOT NULL
WINDOW own AS (PARTITION BY domain ORDER BY id);

-- What an incomplete fetch has found belongs to the next complete one.
CREATE TEMPORARY TABLE owners AS
SELECT id AS fetch_id, min(id) FILTER (WHERE state = 'done' AND NOT shrunk)
    OVER (PARTITION BY domain ORDER BY id DESC) AS check_id
FROM fetches;
ANALYZE checks, owners;

INSERT INTO events (domain, kind, fetch_id, known_at, day, ads)
SELECT domain, 'tracking_began', checks.id, checks.finished_at, day, found
FROM checks JOIN fetches USING (domain, id) WHERE previous_id = 0;

INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids)
SELECT checks.domain, 'new_ads', checks.id, finished_at, pg_temp.day_of(first_shown), advertiser_id,
    count(*), (array_agg(creative_id ORDER BY first_shown DESC, creative_id))[:24]
FROM ads JOIN owners ON fetch_id = first_fetch_id JOIN checks ON checks.id = check_id
WHERE pg_temp.day_of(first_shown) > previous_day - 7
GROUP BY checks.domain, checks.id, finished_at, pg_temp.day_of(first_shown), advertiser_id;

INSERT INTO pending_ads
SELECT ads.domain, advertiser_id, creative_id, first_shown
FROM ads JOIN owners ON fetch_id = first_fetch_id AND check_id IS NULL
LEFT JOIN checks ON checks.domain = ads.domain AND is_last
WHERE first_shown > coalesce(finished_at, now()) - interval '8 days';

INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, away_since, ads)
SELECT held.domain, 'advertiser_active', checks.id, finished_at,
    CASE WHEN away_since IS NULL THEN coalesce(pg_temp.day_of(first_shown), day) ELSE day END,
    advertiser_id, pg_temp.day_of(away_since), (
        SELECT coalesce(sum(ended), 0) FROM ad_days
        WHERE domain = held.domain AND advertiser_id = held.advertiser_id AND day > checks.day - 30
    )
FROM domain_advertisers held
JOIN owners ON fetch_id = arrived_in JOIN checks ON checks.id = check_id
WHERE pg_temp.day_of(last_shown) > day - 30
    AND (held.domain <> advertiser_id OR away_since IS NOT NULL)
    AND (previous_id > 0 OR pg_temp.day_of(first_shown) > day - 7 AND NOT EXISTS (
        SELECT FROM ad_days
        WHERE domain = held.domain AND advertiser_id = held.advertiser_id
            AND day = '-infinity' AND started > 0
    ));

INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, away_since)
SELECT DISTINCT ON (domain, advertiser_id) domain, 'advertiser_quiet', id, finished_at,
    pg_temp.day_of(last_shown) + 30, advertiser_id, pg_temp.day_of(last_shown)
FROM domain_advertisers JOIN checks USING (domain)
WHERE pg_temp.day_of(last_shown) + 30 BETWEEN previous_day + 1 AND day AND NOT is_removed
ORDER BY domain, advertiser_id, id;

-- A takedown lasts until a check finds a new ad, or more ads than were left.
WITH takedowns AS (
    SELECT checks.*, found AS remaining FROM checks JOIN fetches USING (domain, id)
    WHERE checks.lost > 0
)
INSERT INTO events (domain, kind, fetch_id, known_at, day, ads, away_since)
SELECT domain, 'taken_down', id, finished_at, day, lost, NULL FROM takedowns
UNION ALL (
    SELECT DISTINCT ON (back.id) domain, 'ads_back', back.id, back.finished_at,
        pg_temp.day_of(back.finished_at), back.found, day
    FROM takedowns, LATERAL (
        SELECT id, finished_at, found FROM fetches
        WHERE domain = takedowns.domain AND id > takedowns.id AND state = 'done' AND NOT shrunk
            AND lost = 0 AND (new > 0 OR found > remaining)
        ORDER BY id LIMIT 1
    ) back
    ORDER BY back.id, takedowns.id
);

-- The rows of one check and moment are one wording if their ads have the same headline. It is a
-- change if the same advertiser's headline had other numbers shortly before.
WITH worded AS (
    SELECT DISTINCT ON (domain, fetch_id, known_at, said) domain, fetch_id, known_at, advertiser_id,
        pg_temp.day_of(coalesce(min(first_shown), known_at)) AS day, min(headline) AS headline,
        sum(count(*)) OVER (PARTITION BY domain, fetch_id, known_at, said) AS ads,
        (array_agg(creative_id ORDER BY first_shown DESC, creative_id))[:24] AS creative_ids,
        max(read_ads) AS read_ads,
        bool_and(source = 'picture') AND count(DISTINCT picture) < 2 AS is_doubted
    FROM new_wordings JOIN ads USING (domain, advertiser_id, creative_id)
    JOIN ad_content USING (domain, advertiser_id, creative_id),
        coalesce(lower(headline), wording) AS said
    GROUP BY domain, fetch_id, known_at, said, advertiser_id
    ORDER BY domain, fetch_id, known_at, said, min(first_shown)
)
INSERT INTO events (
    domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids, read_ads,
    old_creative_id, is_doubted
)
SELECT domain, CASE WHEN old.creative_id IS NULL THEN 'wording_new' ELSE 'wording_changed' END,
    fetch_id, known_at, day, advertiser_id, ads, creative_ids, read_ads, old.creative_id,
    (old.creative_id IS NOT NULL AND (worded.is_doubted OR old.is_doubted)) IS true
FROM worded LEFT JOIN LATERAL (
    SELECT creative_id,
        bool_and(source = 'picture') OVER same
            AND min(encode(picture, 'hex')) OVER same
                IS NOT DISTINCT FROM max(encode(picture, 'hex')) OVER same AS is_doubted
    FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
    WHERE worded.headline ~ '[0-9]' AND domain = worded.domain
        AND advertiser_id = worded.advertiser_id AND headline ~ '[0-9]'
        AND lower(headline) <> lower(worded.headline)
        AND regexp_replace(lower(headline), '[0-9]+', '0', 'g')
            = regexp_replace(lower(worded.headline), '[0-9]+', '0', 'g')
        AND (pg_temp.day_of(first_shown) >= day) IS NOT true
        AND pg_temp.day_of(last_shown) >= day - 14
    WINDOW same AS (PARTITION BY headline)
    ORDER BY least(pg_temp.day_of(last_shown), day - 1) DESC, first_shown DESC NULLS LAST LIMIT 1
) old ON true;

UPDATE domain_advertisers held SET state = CASE
    WHEN is_removed THEN 'removed'
    WHEN arrived_in > checks.id AND away_since IS NULL THEN NULL
    WHEN arrived_in > checks.id AND pg_temp.day_of(away_since) > day - 30 THEN 'removed'
    WHEN arrived_in > checks.id THEN 'quiet'
    WHEN pg_temp.day_of(last_shown) > day - 30 THEN 'active'
    ELSE 'quiet'
END, away_since = CASE
    WHEN is_removed THEN last_shown
    WHEN arrived_in > checks.id OR pg_temp.day_of(last_shown) > day - 30 THEN away_since
    ELSE last_shown
END
FROM checks WHERE checks.domain = held.domain AND is_last;

-- All that has happened gets a position by its time, and so does what people have seen of it.
CREATE TEMPORARY TABLE moments AS
SELECT at, row_number() OVER (ORDER BY at) AS position FROM (
    SELECT known_at FROM events
    UNION SELECT found_at FROM brand_ads UNION SELECT found_at FROM brand_findings
) every (at);
CREATE INDEX ON moments (at);
ANALYZE moments;

UPDATE events SET position = moments.position FROM moments WHERE at = known_at;
UPDATE brand_ads SET position = moments.position FROM moments WHERE at = found_at;
UPDATE brand_findings SET position = moments.position FROM moments WHERE at = found_at;

UPDATE subscriptions SET told_position = coalesce(
    (SELECT position FROM moments WHERE at <= told_until ORDER BY at DESC LIMIT 1), 0
);
-- During a visit, the inbox showed what was new since the one before.
UPDATE visits SET before = seen.until, seen_position = coalesce(
    (SELECT position FROM moments WHERE at <= seen.until ORDER BY at DESC LIMIT 1), 0
)
FROM (
    SELECT user_id, CASE WHEN last_at < now() - interval '30 minutes' THEN last_at ELSE before END
    FROM visits
) seen (user_id, until)
WHERE seen.user_id = visits.user_id AND seen.until IS NOT NULL;

CREATE SEQUENCE positions;
SELECT setval('positions', max(position)) FROM moments HAVING count(*) > 0;

-- Sweeps fill in the rest, after whatever is news.
INSERT INTO event_queue (domain, task, first_day, last_day, retry_at)
SELECT domain, 'past', min(day) - 365, max(day), now() FROM checks GROUP BY domain;

-- In a domain without a complete check, no wording can have been told.
UPDATE wording_queue SET is_inherited = false
WHERE is_inherited AND domain NOT IN (SELECT domain FROM checks);

INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_past, retry_at)
SELECT domain, advertiser_id, creative_id, true, now()
FROM ad_content said JOIN ads USING (domain, advertiser_id, creative_id)
JOIN event_queue USING (domain)
WHERE wording IS NOT NULL AND pg_temp.day_of(last_shown) >= first_day - 7 AND NOT EXISTS (
    SELECT FROM wording_queue
    WHERE domain = said.domain AND advertiser_id = said.advertiser_id
        AND creative_id = said.creative_id
)
ORDER BY domain, first_shown;

COMMENT ON COLUMN domain_advertisers.arrived_in IS 'no longer written or read: see events';
COMMENT ON TABLE new_wordings IS 'no longer written or read: see events; rows go with their fetches';
DROP TABLE checks, owners, moments;
DROP FUNCTION pg_temp.day_of;

CREATE INDEX events_by_position ON events (domain, position) WHERE position IS NOT NULL;
CREATE INDEX events_by_time ON events (domain, known_at) WHERE is_news;
CREATE INDEX events_by_day ON events (domain, day);
CREATE INDEX events_of_domains ON events (domain, kind, fetch_id) WHERE advertiser_id IS NULL;
CREATE INDEX events_in_order ON events (position) WHERE position IS NOT NULL;
CREATE INDEX brand_ads_in_order ON brand_ads (position);
CREATE INDEX brand_findings_in_order ON brand_findings (position);

CREATE VIEW takedowns AS
SELECT id, position, domain, fetch_id, day, known_at, ads FROM events down
WHERE kind = 'taken_down' AND advertiser_id IS NULL AND NOT EXISTS (
    SELECT FROM events
    WHERE domain = down.domain AND kind IN ('taken_down', 'ads_back') AND advertiser_id IS NULL
        AND fetch_id > down.fetch_id
);
COMMENT ON VIEW takedowns IS 'the event of each domain whose ads were taken down and are not back';

-- These have counted the ads that were taken down as active. A sweep sums them up again.
UPDATE domain_summaries SET attempted_at = NULL WHERE domain IN (SELECT domain FROM takedowns);

-- The lock lasts until the commit can be seen, so no smaller position can appear after a larger.
-- Only deferred triggers call this: they run within COMMIT, where no client can keep the lock.
CREATE FUNCTION next_position() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended('ppcfetch.positions', 0));
    RETURN nextval('positions');
END
$$;

CREATE FUNCTION last_position() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN greatest(
        0, (SELECT max(position) FROM events),
        (SELECT max(position) FROM brand_ads), (SELECT max(position) FROM brand_findings)
    );
END
$$;

ALTER TABLE subscriptions
    ALTER COLUMN told_position SET DEFAULT last_position(),
    ALTER COLUMN told_position SET NOT NULL;

CREATE FUNCTION assign_position() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    assigned bigint := next_position();
BEGIN
    CASE TG_TABLE_NAME
    WHEN 'events' THEN
        UPDATE events SET position = assigned WHERE id = NEW.id;
    WHEN 'brand_findings' THEN
        UPDATE brand_findings SET position = assigned
        WHERE alert_id = NEW.alert_id AND target = NEW.target;
    WHEN 'brand_ads' THEN
        UPDATE brand_ads SET position = assigned
        WHERE alert_id = NEW.alert_id AND advertiser_id = NEW.advertiser_id
            AND creative_id = NEW.creative_id;
    END CASE;
    RETURN NULL;
END
$$;

CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON events INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.is_news AND NEW.position IS NULL) EXECUTE FUNCTION assign_position();
CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON brand_findings INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.position IS NULL) EXECUTE FUNCTION assign_position();
CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON brand_ads INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.position IS NULL) EXECUTE FUNCTION assign_position();
-- An ad that is shown again after a pause is found anew.
CREATE CONSTRAINT TRIGGER renew_position AFTER UPDATE OF found_at ON brand_ads INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.is_new AND NEW.found_at > OLD.found_at) EXECUTE FUNCTION assign_position();

CREATE TRIGGER revise AFTER INSERT OR UPDATE OF ads, is_doubted ON events
FOR EACH ROW EXECUTE FUNCTION revise('domain');

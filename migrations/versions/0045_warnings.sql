-- Takedowns under short checks, and one scope of what a person follows.

-- ---------------------------------------------------------------- complete checks

ALTER TABLE fetches ADD COLUMN is_doubted boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN fetches.is_doubted IS 'it missed ads, and the next check decides on a takedown';
COMMENT ON COLUMN fetches.shrunk IS 'it found next to none of 20 or more ads, and is not believed';

UPDATE fetches SET is_doubted = true FROM domains
WHERE fetches.id = domains.complete_fetch_id
    AND (shrunk OR kind = 'full' AND found = 0 AND pages > 0 AND walked_ads > 0);

CREATE VIEW complete_checks AS
SELECT id, domain, finished_at, kind, start_mark, is_doubted FROM fetches
WHERE state = 'done' AND NOT shrunk;
COMMENT ON VIEW complete_checks IS 'the checks that reached their end and are believed';

CREATE VIEW incomplete_checks AS
SELECT id, domain, finished_at, error FROM fetches
WHERE state IN ('partial', 'failed') OR shrunk;
COMMENT ON VIEW incomplete_checks IS 'the checks that failed or are not believed';

-- ---------------------------------------------------------------- takedowns

-- A stored takedown was only expiry if no ad of the year before it is missing, and the ads of that
-- year are too few to have been lost and to have returned. No reader selects the kind `aged_out`.
CREATE TEMPORARY TABLE aged_out ON COMMIT DROP AS
SELECT down.id, down.domain, down.fetch_id, (
    SELECT id FROM events
    WHERE domain = down.domain AND kind IN ('taken_down', 'ads_back') AND advertiser_id IS NULL
        AND fetch_id > down.fetch_id
    ORDER BY fetch_id LIMIT 1
) AS next_id
FROM events down, LATERAL (
    SELECT count(*) FILTER (WHERE is_old) AS old, count(*) FILTER (WHERE NOT is_old) AS young,
        count(*) FILTER (WHERE NOT is_old AND last_fetch_id < down.fetch_id) AS missing
    FROM ads, coalesce(last_shown < down.known_at - interval '358 days', false) AS is_old
    WHERE domain = down.domain AND first_fetch_id < down.fetch_id
) counted
WHERE kind = 'taken_down' AND advertiser_id IS NULL
    AND counted.old > 0 AND missing = 0 AND young * 19 < down.ads;

UPDATE domain_advertisers SET is_removed = false, state = 'quiet'
WHERE is_removed AND domain IN (SELECT domain FROM aged_out WHERE next_id IS NULL);
UPDATE domain_summaries SET attempted_at = NULL WHERE domain IN (SELECT domain FROM aged_out);
UPDATE fetches SET lost = 0 WHERE id IN (SELECT fetch_id FROM aged_out);
-- Setting `ads` outdates the cached pages.
UPDATE events SET kind = 'aged_out', ads = ads
WHERE id IN (SELECT id FROM aged_out) OR kind = 'ads_back' AND id IN (SELECT next_id FROM aged_out);

ALTER TABLE domains ADD COLUMN walked_in bigint;
COMMENT ON COLUMN domains.walked_in IS
    'the last full walk that was not doubted; ads that nothing has found since are not expected';

UPDATE domains SET walked_in = greatest(
    (
        SELECT max(id) FROM complete_checks
        WHERE domain = domains.domain AND kind = 'full' AND NOT is_doubted
    ),
    (
        SELECT max(fetch_id) FROM events
        WHERE domain = domains.domain AND kind = 'taken_down' AND advertiser_id IS NULL
    )
)
WHERE walked_at IS NOT NULL;

ALTER TABLE domain_advertisers ADD COLUMN ads_left bigint;
COMMENT ON COLUMN domain_advertisers.ads_left IS
    'how many of its ads a lasting takedown has left; null: it has lost none';

UPDATE domain_advertisers held SET ads_left = counted.kept
FROM (
    SELECT domain, advertiser_id, count(*) FILTER (WHERE last_fetch_id >= fetch_id) AS kept
    FROM takedowns JOIN ads USING (domain)
    GROUP BY domain, advertiser_id
    HAVING bool_or(
        last_fetch_id < fetch_id AND coalesce(last_shown >= known_at - interval '358 days', true)
    )
) counted
WHERE held.domain = counted.domain AND held.advertiser_id = counted.advertiser_id;

-- ---------------------------------------------------------------- whose account

ALTER TABLE domain_advertisers ADD COLUMN came_later boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN domain_advertisers.came_later IS 'the domain''s first check did not find it';

UPDATE domain_advertisers held SET came_later = true
FROM events came
JOIN events began ON began.domain = came.domain AND began.kind = 'tracking_began'
    AND began.advertiser_id IS NULL AND began.fetch_id < came.fetch_id
WHERE came.kind = 'advertiser_active' AND came.is_news AND came.away_since IS NULL
    AND held.domain = came.domain AND held.advertiser_id = came.advertiser_id;

-- ---------------------------------------------------------------- what a person follows

ALTER TABLE brand_alerts ADD COLUMN created_at timestamptz;
ALTER TABLE brand_alerts ALTER COLUMN created_at SET DEFAULT now();
COMMENT ON COLUMN brand_alerts.created_at IS 'null: before this was stored';

ALTER TABLE subscriptions
    ADD COLUMN skipped_domains text[] NOT NULL DEFAULT '{}',
    ADD COLUMN skipped_until timestamptz;
COMMENT ON COLUMN subscriptions.skipped_domains IS
    'an upgrade added these; their news until skipped_until is not sent';

WITH members AS (
    SELECT id AS user_id FROM users WHERE operator OR colleague
), added AS (
    (
        SELECT user_id, domain FROM brand_alerts
        UNION
        SELECT user_id, domain FROM lists JOIN list_domains ON list_id = lists.id
        WHERE refresh_every IS NOT NULL
        UNION
        SELECT user_id, domain FROM subscriptions JOIN list_domains USING (list_id)
    ) EXCEPT (
        SELECT user_id, domain FROM watches
        UNION
        SELECT list_watches.user_id, domain
        FROM list_watches JOIN lists ON lists.id = list_id JOIN list_domains USING (list_id)
        WHERE lists.shared OR lists.user_id = list_watches.user_id
            OR lists.for_team AND list_watches.user_id IN (SELECT user_id FROM members)
        UNION
        SELECT members.user_id, domain FROM members, lists JOIN list_domains ON list_id = lists.id
        WHERE lists.for_team AND (
            refresh_every IS NOT NULL
            OR (lists.id, lists.user_id) IN (SELECT list_id, user_id FROM list_watches)
        )
    )
)
UPDATE subscriptions SET skipped_domains = own.domains, skipped_until = now()
FROM (SELECT user_id, array_agg(domain) AS domains FROM added GROUP BY user_id) own
WHERE subscriptions.user_id = own.user_id AND list_id IS NULL;

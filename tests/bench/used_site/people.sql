-- Two people work in each market. Each has its 30 domains in a list, ten of them as rivals,
-- and watches every other one. What they have does not depend on the number of markets.
CREATE TEMPORARY TABLE followed AS
SELECT person, domain, brand, CAST((place - 1) %% 30 AS integer) AS rank
FROM unnest(CAST(%(domains)s AS text[]), CAST(%(brands)s AS text[]))
    WITH ORDINALITY AS listed (domain, brand, place)
JOIN generate_series(1, %(people)s) person ON (person - 1) / 2 = (place - 1) / 30;

INSERT INTO users (id, email, password_hash, operator, created_at)
SELECT id, 'person' || id || '@mail.example', %(password)s, id = 2, now() - interval '1 year'
FROM generate_series(1, %(people)s) id;
INSERT INTO sessions (token_hash, user_id, expires_at)
SELECT sha256(CAST('session-' || id AS bytea)), id, now() + interval '7 days' FROM users;
INSERT INTO api_keys (id, user_id, name, prefix, key_hash)
SELECT id, id, 'reports', 'ppcfetch_key', sha256(CAST('ppcfetch_key-' || id AS bytea)) FROM users;
INSERT INTO password_links VALUES (sha256('link-2'), 2, now() + interval '1 day');
INSERT INTO visits (user_id, began_at, last_at, before, feed)
SELECT id, now() - interval '21 hours', now() - interval '20 hours', now() - interval '2 days',
    CAST(lpad(CAST(id AS text), 32, '0') AS uuid)
FROM users;

INSERT INTO watches (user_id, domain, created_at)
SELECT person, domain, now() - interval '1 year' FROM followed WHERE (rank + person) %% 2 = 1;
INSERT INTO lists (id, user_id, name, refresh_every, created_at)
SELECT id, id, 'Clients and rivals', interval '1 day', created_at FROM users;
INSERT INTO list_domains (list_id, domain, added_at)
SELECT person, domain, now() - interval '1 year' FROM followed ORDER BY person, rank;
INSERT INTO reports (id, user_id, list_id, client, first_day, last_day, secret, rivals)
SELECT person, person, person, domain, current_date - 30, current_date - 1, 'report-' || person,
    ARRAY(SELECT domain FROM followed WHERE person = client.person AND rank BETWEEN 1 AND 10)
FROM followed client WHERE rank = 0;
INSERT INTO subscriptions (id, user_id, channel, address, rhythm, stop_token, next_at, told_until)
SELECT id, id, 'mail', '', 'weekly', 'stop-' || id, now() + interval '5 days',
    now() - interval '2 days'
FROM users;

-- All but the latest advertisers have been reviewed.
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator, set_at)
SELECT domain, advertiser_id, CASE
    WHEN advertiser_id LIKE 'AR1%%' THEN 'own'
    WHEN hashtext(advertiser_id) %% 2 = 0 THEN 'partner' ELSE 'other'
END, person, person = 2, now() - interval '3 days'
FROM followed JOIN domain_advertisers USING (domain)
WHERE hashtext(domain || advertiser_id) %% 8 <> 0 ORDER BY person, domain;
INSERT INTO audit (at, who, action, target)
SELECT set_at, email, 'verdict', domain FROM verdicts JOIN users ON id = set_by;

INSERT INTO brand_alerts (id, user_id, domain, words, searches, changed_at, scan_after, planned_at)
SELECT row_number() OVER (ORDER BY person, rank), person, domain, ARRAY[brand], ARRAY[lower(brand)],
    now() - interval '1 year', NULL, now()
FROM followed WHERE rank IN (0, 12, 20);
INSERT INTO brand_ads
    (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
SELECT alert.id, advertiser_id, creative_id, words[1], headline, source = 'picture', read_at, true
FROM brand_alerts alert JOIN ad_content said ON search @@ CAST(searches[1] AS tsquery)
WHERE said.domain NOT IN (alert.domain, advertiser_id) ORDER BY read_at;
INSERT INTO brand_findings (alert_id, target, found_at, said_at)
SELECT alert_id, advertiser_id, min(found_at), min(found_at) FROM brand_ads GROUP BY 1, 2
UNION ALL
SELECT id, searches[1] || '-outlet.example', now() - interval '9 days', NULL FROM brand_alerts;
UPDATE brand_findings SET named = words[1] FROM brand_alerts WHERE id = alert_id AND said_at IS NULL;

SELECT setval(pg_get_serial_sequence(name, 'id'), 100000)
FROM unnest('{users,api_keys,lists,reports,subscriptions,brand_alerts,fetches,jobs}'::text[]) name;

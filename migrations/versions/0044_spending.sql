-- The searches that a billed job may use, and who has used which.

ALTER TABLE jobs
    ADD COLUMN searches bigint NOT NULL DEFAULT 0,
    ADD COLUMN max_searches bigint,
    ADD COLUMN payer text;
COMMENT ON COLUMN jobs.searches IS 'sent to a provider so far, and perhaps billed';
COMMENT ON COLUMN jobs.max_searches IS 'its ceiling; null for that of an ordinary look-up';
COMMENT ON COLUMN jobs.payer IS
    'who has taken its cost over from the requester: the ID of a user, or "command"';

ALTER TABLE fetches ADD COLUMN postpones_full boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN fetches.postpones_full IS
    'a full check was due, but did not fit into the share of the plan';

ALTER TABLE quota
    ADD COLUMN key_hash text,
    ADD COLUMN renews_early boolean NOT NULL DEFAULT false;

CREATE TABLE spending (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    sent_at timestamptz NOT NULL,
    user_id bigint REFERENCES users ON DELETE SET NULL,
    domain text COLLATE "C",
    purpose text NOT NULL CHECK (purpose IN ('ordinary', 'agreed', 'automatic')),
    searches integer NOT NULL
);
COMMENT ON TABLE spending IS 'each request that was sent to a provider and may have been billed';
CREATE INDEX spending_by_user ON spending (user_id, sent_at);
CREATE INDEX spending_by_time ON spending (sent_at);

-- An empty response costs a control query as well.
CREATE VIEW check_sizes AS
SELECT domains.domain, domains.mark, domains.walked_at, domains.checked_at,
    greatest(agreed.ads, domains.total_lower) AS ads,
    agreed.ads AS agreed_ads,
    coalesce(previous.requests, 1) AS previous_requests,
    CASE WHEN previous.kind = 'full' AND previous.pages > 1 THEN (
        SELECT 1 + CAST(floor(coalesce(sum(ended), 0) / 100) AS bigint) FROM ad_days
        WHERE ad_days.domain = domains.domain AND advertiser_id = ''
            AND day >= CAST(domains.checked_at AS date) - 4
    ) ELSE coalesce(previous.requests, 1) END AS short_requests
FROM domains
CROSS JOIN LATERAL (
    SELECT CASE WHEN checked_at IS NULL THEN 0 ELSE coalesce(walked_ads, domains.ads) END AS ads
) agreed
LEFT JOIN LATERAL (
    SELECT kind, pages, greatest(pages, 1) + CAST(found = 0 AS int) AS requests FROM fetches
    WHERE fetches.id = domains.complete_fetch_id OFFSET 0
) previous ON true;
COMMENT ON VIEW check_sizes IS 'what the price of a domain''s next check depends on';

-- Work that is under way goes on. A first check that nobody has agreed to stops where it would have.
UPDATE jobs SET searches = jobs.pages, max_searches = CASE WHEN NOT task ? 'unconfirmed' THEN
    jobs.pages + 20 + greatest(fetches.total_upper, domains.total_upper, domains.ads) / 75 END
FROM fetches JOIN domains USING (domain)
WHERE fetches.job_id = jobs.id AND fetches.state = 'active' AND EXISTS (SELECT FROM quota);
UPDATE jobs SET max_searches = 250
WHERE kind = 'countries' AND state IN ('queued', 'running') AND EXISTS (SELECT FROM quota);

ALTER TABLE fetches
    ADD COLUMN is_paced boolean NOT NULL DEFAULT false,
    ADD COLUMN lost bigint NOT NULL DEFAULT 0;
COMMENT ON COLUMN fetches.is_paced IS 'it counts against the share of the pace that watches get';
COMMENT ON COLUMN fetches.lost IS 'ads that the archive no longer lists, if it is believed that next to none are left';

ALTER TABLE domain_advertisers
    ADD COLUMN arrived_in bigint,
    ADD COLUMN away_since timestamptz,
    ADD COLUMN is_removed boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN domain_advertisers.arrived_in IS 'the fetch in which it last became active; null: long ago';
COMMENT ON COLUMN domain_advertisers.away_since IS 'when it was last shown before that; null: never';
COMMENT ON COLUMN domain_advertisers.is_removed IS 'the archive has dropped all its ads';

-- Only those arrive who were news before, so that nothing old is told and nothing untold is lost.
UPDATE domain_advertisers held SET arrived_in = (
    SELECT found.id FROM (
        SELECT min(first_fetch_id) AS id FROM (
            SELECT first_fetch_id FROM ads
            WHERE domain = held.domain AND advertiser_id = held.advertiser_id
            ORDER BY creative_id LIMIT 1000
        ) sampled
    ) found
    WHERE held.first_shown > coalesce((
        SELECT finished_at FROM fetches
        WHERE domain = held.domain AND id < found.id AND state = 'done' AND NOT shrunk
        ORDER BY id DESC LIMIT 1
    ), '-infinity') - interval '7 days'
)
WHERE first_shown > now() - interval '120 days';

CREATE INDEX domain_advertisers_by_arrival ON domain_advertisers (domain, arrived_in)
    WHERE arrived_in IS NOT NULL;
CREATE INDEX ad_content_by_wording ON ad_content (
    domain, left(regexp_replace(coalesce(headline, ''), '[^0-9]+', '', 'g'), 40), left(wording, 100)
) WHERE wording IS NOT NULL;

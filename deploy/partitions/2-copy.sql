-- Copy domain by domain, 5,000 ads at a time, each under the lock that page writes also take.
-- You can interrupt this step and run it again.
CREATE OR REPLACE PROCEDURE copy_ads(at_once integer) LANGUAGE plpgsql AS $$
DECLARE
    name text;
    last record;
BEGIN
    FOR name IN SELECT domain FROM domains ORDER BY domain LOOP
        SELECT '' AS advertiser_id, '' AS creative_id INTO last;
        WHILE last IS NOT NULL LOOP
            PERFORM FROM domains WHERE domain = name FOR NO KEY UPDATE;
            WITH batch AS MATERIALIZED (
                SELECT * FROM ads
                WHERE domain = name
                    AND (advertiser_id, creative_id) > (last.advertiser_id, last.creative_id)
                ORDER BY advertiser_id, creative_id LIMIT at_once
            ), copied AS (
                INSERT INTO ads_parted SELECT * FROM batch ON CONFLICT DO NOTHING
            )
            SELECT advertiser_id, creative_id INTO last FROM batch
            ORDER BY advertiser_id DESC, creative_id DESC LIMIT 1;
            COMMIT;
        END LOOP;
    END LOOP;
END
$$;
CALL copy_ads(5000);

-- The platforms of ads, and which countries and platforms an ad was looked up in. Additive.

ALTER TABLE ad_content
    ADD COLUMN platforms text[],
    ADD COLUMN looked_up text[] DEFAULT '{}' NOT NULL;
COMMENT ON COLUMN ad_content.countries IS 'ISO codes of countries where it is known to have been shown; null: unknown';
COMMENT ON COLUMN ad_content.platforms IS 'where it is known to have been shown, such as search; null: unknown';
COMMENT ON COLUMN ad_content.looked_up IS 'countries and platforms of which it is known whether it was shown there; * for all countries';

-- The values of both arrays, each once; null only if both are.
CREATE FUNCTION united(one text[], other text[]) RETURNS text[]
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    SELECT CASE WHEN one IS NULL THEN other
        ELSE one || ARRAY(SELECT value FROM unnest(other) value WHERE value <> ALL(one)) END
$$;

-- The archive's own page of an ad lists all its countries, and for Europe some platforms. A range
-- of impressions that begins at 0 may mean that it was not shown there.
UPDATE ad_content
SET looked_up = '{*}', platforms = (
    SELECT array_agg(DISTINCT platform.key ORDER BY platform.key)
    FROM jsonb_path_query(details, 'lax $.countries.*.platforms ? (@.type() == "object")') listed,
        jsonb_each(listed) platform
    WHERE platform.value @@ '$.lower > 0'
)
FROM ad_details
WHERE ad_details.advertiser_id = ad_content.advertiser_id
    AND ad_details.creative_id = ad_content.creative_id
    AND countries IS NOT NULL
    AND jsonb_typeof(details -> 'countries') = 'object' AND details -> 'countries' <> '{}';

-- For the budget of the person who asked.
CREATE INDEX jobs_of_placements ON jobs ((task ->> 'person'), created_at) WHERE kind = 'countries';

-- Feed readers know the entries up to now by their address, and would show them again under an ID.
INSERT INTO facts (name, value)
SELECT 'feed addresses until', to_json(max(at)) #>> '{}'
FROM (
    SELECT max(finished_at) FROM fetches
    UNION ALL SELECT max(found_at) FROM brand_findings
    UNION ALL SELECT max(found_at) FROM brand_ads
) AS latest (at)
HAVING max(at) IS NOT NULL;

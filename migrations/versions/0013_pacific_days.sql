-- The archive counts days in Pacific time, so the counters are built again from the ads.

LOCK TABLE ad_days IN EXCLUSIVE MODE;
COMMENT ON COLUMN ad_days.day IS 'in Pacific time; -infinity for ads whose date is unknown';
COMMENT ON COLUMN ads.preview_kind IS '0 none, 1 image, 2 script, 3 page';
DELETE FROM ad_days;

INSERT INTO ad_days (domain, advertiser_id, format, day, started, ended)
SELECT domain, coalesce(advertiser_id, ''), format, day, sum(started), sum(ended)
FROM (
    SELECT domain, advertiser_id, format,
        coalesce(CAST(first_shown AT TIME ZONE 'America/Los_Angeles' AS date), '-infinity') AS day,
        count(*) AS started, 0 AS ended
    FROM ads GROUP BY 1, 2, 3, 4
    UNION ALL
    SELECT domain, advertiser_id, format,
        coalesce(CAST(last_shown AT TIME ZONE 'America/Los_Angeles' AS date), '-infinity'), 0, count(*)
    FROM ads GROUP BY 1, 2, 3, 4
) AS counted
GROUP BY GROUPING SETS ((domain, format, day, advertiser_id), (domain, format, day));

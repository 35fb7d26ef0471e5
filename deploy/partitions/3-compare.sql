-- Continue only if the result is true. This reads both tables completely.
SELECT (
    SELECT (count(*), sum(hashtextextended(ads::text, 0)::numeric)) FROM ads
) IS NOT DISTINCT FROM (
    SELECT (count(*), sum(hashtextextended(ads_parted::text, 0)::numeric)) FROM ads_parted
) AS all_the_same;

-- Long lists cannot load each domain's series to learn whether its count is a minimum.

ALTER TABLE domain_activity ADD COLUMN is_minimum boolean;

COMMENT ON COLUMN domain_activity.is_minimum IS
    'True if the site shows running_ads as "at least": checks may have missed ads, or the count has'
    ' just fallen and Google may still list ads late. Null or out of date if rules is below 2.';

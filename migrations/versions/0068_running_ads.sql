ALTER TABLE domain_activity ADD COLUMN running json;
COMMENT ON COLUMN domain_activity.running IS 'the running ads by advertiser and format, and what selects them; see ppcfetch/activity/running.py';

-- Without news_from, nobody is notified.
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, 'activity', checked_on, checked_on FROM domain_activity
ON CONFLICT (domain, task) DO NOTHING;

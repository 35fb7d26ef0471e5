COMMENT ON COLUMN domain_activity.series IS 'counts, levels and starts of the year before checked_on; see ppcfetch/activity/levels.py';

-- Without news_from, nobody is notified.
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, 'activity', checked_on, checked_on FROM domain_activity
ON CONFLICT (domain, task) DO NOTHING;

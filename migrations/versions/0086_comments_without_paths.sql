-- A comment in the database cannot follow a file that moves. The manual links to the code instead.

COMMENT ON COLUMN ad_details.details IS
    'The data from the ad''s detail page, as JSON. Gaps in the latest download are filled from'
    ' earlier downloads. docs/database.md says where the keys are explained.';
COMMENT ON COLUMN ad_versions.pending IS
    'Marks a text that is waiting to be analysed for new offers and price changes, and says how'
    ' to report the results: for example, "news" notifies users, and "past" only adds to the'
    ' history. docs/database.md says where all values are explained. Null if no analysis is due.';
COMMENT ON COLUMN fetches.broke_off IS
    'True if Google''s list of ads ended below its total, or had an unusable page. The check then'
    ' ends as "partial", or as "done" if the previous check broke off too.';
COMMENT ON COLUMN fetches.promoted_by IS
    'A user (users.id) whose usage limits the check counts towards, in addition to asked_by. This'
    ' user either asked for a background check to get priority, or pays for part of the check.'
    ' Null if there is no such user.';
COMMENT ON COLUMN fetches.has_recent_gap IS
    'True if the check may have missed running ads, so that it proves nothing about ads that have'
    ' stopped or gone.';
COMMENT ON TABLE domain_activity IS
    'One row holds a domain''s number of running ads and a year of daily counts for its charts.'
    ' The row is normally recalculated after each complete check of the domain''s ads.';
COMMENT ON COLUMN domain_activity.series IS
    'The daily numbers of running, started and ended ads for the year up to checked_on, as JSON.'
    ' docs/database.md says where the series are explained.';
COMMENT ON COLUMN domain_activity.running IS
    'The number of the domain''s running ads for each advertiser and format, as JSON, with the'
    ' search conditions that pages use to list those ads. docs/database.md says where the keys are'
    ' explained. Null or out of date if an older release made the latest count.';
COMMENT ON COLUMN domain_activity.rules IS
    'The version of the counting code that produced this row. Workers recalculate rows that have'
    ' an older version.';
COMMENT ON COLUMN events.ads IS
    'The number of ads that the event is about, such as the ads that started, were removed or'
    ' show a new price. It is 0 for the kind "advertiser_quiet", which counts no ads.';
COMMENT ON COLUMN events.away_since IS
    'For an event about an absence or a return, the day from which the absence is counted. This'
    ' is the last day on which the advertiser or the ad text was shown, or the day on which the'
    ' domain''s ads were removed from Google''s ad archive. Null for kinds of event that record no'
    ' such day.';
COMMENT ON COLUMN events.kind IS
    'The type of event, such as "new_ads", "advertiser_active", "ads_launched" or'
    ' "wording_changed". docs/database.md says where all values are explained.';
COMMENT ON COLUMN events.move IS
    'The details of a change in ad text, as JSON: its kind, such as "price_cut", and the IDs of'
    ' the new and old text in the table phrases. docs/database.md says where the keys are'
    ' explained. Null for other events, and for text changes stored by early releases.';
COMMENT ON COLUMN events.is_undone IS
    'True if the event reported the removal of a domain''s ads from Google''s ad archive (kind'
    ' "taken_down"), and a later check concluded that the ads are back.';
COMMENT ON COLUMN events.act IS
    'The figures behind an event about the amount of advertising, such as "ads_launched" or'
    ' "ads_stopped", as JSON: for example, the number of running ads before and after.'
    ' docs/database.md says where the keys are explained. Null for other events.';
COMMENT ON COLUMN jobs.checkpoint IS
    'The job''s saved progress as a JSON object, from which its next run resumes. The keys depend'
    ' on the kind of job. docs/database.md says where they are explained.';
COMMENT ON COLUMN jobs.task IS
    'The job''s parameters as a JSON object, such as the domain to fetch. The keys depend on the'
    ' kind of job. docs/database.md says where they are explained.';
COMMENT ON COLUMN jobs.payer IS
    'Who is charged for the job''s searches at a paid data provider: a user''s ID as text, such'
    ' as "7", or "command" for the command line. Null means that whoever requested the work is'
    ' charged.';
COMMENT ON COLUMN jobs.wait_reason IS
    'A machine-readable code for why the job was postponed or has to be retried, such as'
    ' "daily_allowance" if a user had no searches left that day. It can remain after the wait is'
    ' over. docs/database.md says where the codes are explained. Null if no code was recorded, or'
    ' if it was cleared, for example when the job saved progress.';
COMMENT ON COLUMN phrases.terms IS
    'What the phrase offers, such as a price of $80, as JSON. docs/database.md says where the'
    ' keys are explained. Null if the phrase contains no offer or amount.';
COMMENT ON COLUMN report_pages.markup IS
    'The HTML body of the report, with numbered placeholders such as {7} in place of its texts.'
    ' docs/database.md says where the format is explained.';
COMMENT ON COLUMN subscriptions.chosen_at IS
    'When the user created the subscription, or last changed which list it covers. It is used to'
    ' tell which domains are new to the subscription. Null if the time is unknown.';

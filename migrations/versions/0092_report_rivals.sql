-- A rival that one editor hides from a client is hidden for all editors of the list.

CREATE TABLE report_rivals (
    list_id bigint NOT NULL,
    client text COLLATE "C" NOT NULL,
    rivals text[] COLLATE "C" NOT NULL,
    chosen_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (list_id, client),
    FOREIGN KEY (list_id, client) REFERENCES list_domains ON DELETE CASCADE
);

COMMENT ON TABLE report_rivals IS
    'One row holds the rivals that the editors of a list name in their reports to one client. Each'
    ' editor''s row of report_choices has a copy, but this row stays when an editor leaves.';
COMMENT ON COLUMN report_rivals.rivals IS 'The domains that are ticked under "Rivals to name".';
COMMENT ON COLUMN report_rivals.chosen_at IS
    'When an editor last saved the report form for this client.';

-- A rival stays ticked if an editor has ticked it, and no editor has hidden it. An editor has
-- hidden a rival that was unticked, and already on the list, when that editor last saved the form.
WITH forms AS (
    SELECT list_id, client, rivals, chosen_at
    FROM report_choices
    JOIN lists ON lists.id = list_id
    JOIN users ON users.id = report_choices.user_id
    WHERE users.id = lists.user_id OR (for_team AND (operator OR colleague))
)
INSERT INTO report_rivals (list_id, client, rivals, chosen_at)
SELECT list_id, client, ARRAY(
    SELECT domain FROM forms JOIN list_domains USING (list_id)
    WHERE forms.list_id = reported.list_id AND forms.client = reported.client
    GROUP BY domain
    HAVING bool_or(domain = ANY(rivals))
        AND bool_and(domain = ANY(rivals) OR (added_at > chosen_at) IS true)
    ORDER BY domain
), max(chosen_at)
FROM forms reported GROUP BY list_id, client;

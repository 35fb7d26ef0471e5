ALTER TABLE list_domains ADD COLUMN is_rival boolean NOT NULL DEFAULT false;
ALTER TABLE watches ADD COLUMN is_rival boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN list_domains.is_rival IS 'false: a client, whose advertisers are to decide';
COMMENT ON COLUMN watches.is_rival IS 'its advertisers are news, and not to decide';

-- A report without chosen rivals names all that were in the list when it was made.
UPDATE list_domains listed SET is_rival = true
FROM lists
WHERE lists.id = listed.list_id
    AND EXISTS (
        SELECT FROM reports
        WHERE list_id = lists.id AND user_id = lists.user_id AND coalesce(
            listed.domain = ANY(rivals), listed.added_at <= reports.created_at, true
        )
    )
    AND NOT EXISTS (SELECT FROM reports WHERE user_id = lists.user_id AND client = listed.domain)
    AND NOT EXISTS (
        SELECT FROM brand_alerts WHERE user_id = lists.user_id AND domain = listed.domain
    );

ALTER TABLE users ADD COLUMN colleague boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN users.colleague IS 'colleagues and operators are the team';

ALTER TABLE lists ADD COLUMN for_team boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN lists.for_team IS 'the whole team may edit it; its owner is one of them';

ALTER TABLE verdicts ADD COLUMN by_team boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN verdicts.by_team IS 'it was given before its author left the team';
UPDATE verdicts SET by_team = true
WHERE by_operator OR set_by IN (SELECT id FROM users WHERE operator);

CREATE TABLE list_alerts (
    list_id bigint NOT NULL REFERENCES lists ON DELETE CASCADE,
    alert_id bigint NOT NULL REFERENCES brand_alerts ON DELETE CASCADE,
    PRIMARY KEY (list_id, alert_id)
);
CREATE INDEX list_alerts_by_alert ON list_alerts (alert_id);
COMMENT ON TABLE list_alerts IS 'brand alerts that their authors show to the editors of a list';

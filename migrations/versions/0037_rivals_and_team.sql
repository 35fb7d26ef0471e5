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

CREATE VIEW team_domains AS
SELECT domain FROM list_domains JOIN lists ON lists.id = list_id WHERE for_team;
COMMENT ON VIEW team_domains IS 'for these, the latest verdict of the team counts for the team';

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

CREATE TABLE offer_links (
    list_id bigint NOT NULL REFERENCES lists ON DELETE CASCADE,
    user_id bigint NOT NULL REFERENCES users ON DELETE CASCADE,
    secret text NOT NULL DEFAULT replace(CAST(gen_random_uuid() AS text), '-', ''),
    PRIMARY KEY (list_id, user_id)
);
CREATE UNIQUE INDEX offer_links_by_secret ON offer_links (sha256(decode(secret, 'escape')));
CREATE INDEX offer_links_by_user ON offer_links (user_id);
COMMENT ON TABLE offer_links IS 'secret addresses of the offers of a list, as CSV';

ALTER TABLE events ADD COLUMN is_offer boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN events.is_offer IS 'the headline of a wording has a price or a discount';

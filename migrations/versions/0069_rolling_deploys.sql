-- See ppcfetch/infrastructure/database/releases.py.
INSERT INTO facts (name, value)
VALUES ('oldest release', '{"version": "0.9.0", "revision": "0068"}');

-- A site of 0.8.0 that outlived the upgrade to 0.9.0 has saved drafts where nothing reads them.
-- 0.9.0 clears that column whenever it saves, so what is left there is the latest draft.
WITH stranded AS (
    SELECT user_id, list_id, client, CAST(draft #>> '{period,first}' AS date) AS first_day,
        CAST(draft #>> '{period,last}' AS date) AS last_day, draft, chosen_at
    FROM report_choices WHERE draft IS NOT NULL
), overwritten AS (
    SELECT user_id, list_id, client, earlier.draft
    FROM stranded JOIN report_drafts earlier USING (user_id, list_id, client, first_day, last_day)
    WHERE edited_at < chosen_at
        AND strpos(stranded.draft ->> 'comment', earlier.draft ->> 'comment') = 0
), kept AS (
    UPDATE report_choices chosen SET replaced = replaced || jsonb_build_object(
        'id', left(md5(CAST(overwritten.draft AS text)), 16), 'field', 'comment',
        'period', overwritten.draft -> 'period', 'words', overwritten.draft -> 'comment'
    )
    FROM overwritten
    WHERE (chosen.user_id, chosen.list_id, chosen.client)
        = (overwritten.user_id, overwritten.list_id, overwritten.client)
)
INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft, edited_at)
SELECT * FROM stranded
ON CONFLICT (user_id, list_id, client, first_day, last_day) DO UPDATE
SET draft = excluded.draft, edited_at = excluded.edited_at
WHERE report_drafts.edited_at < excluded.edited_at;

-- Workers of 0.8.0 may have used up the recount of 0.9.0, so every domain begins as outdated.
ALTER TABLE domain_activity ADD COLUMN rules smallint NOT NULL DEFAULT 0;
COMMENT ON COLUMN domain_activity.rules IS 'the version of the rules behind the count and the acts; see ppcfetch/tracking/events/activity.py';
CREATE INDEX domain_activity_by_rules ON domain_activity (rules);

-- 0.9.0 replaces a count without saying by which rules.
CREATE FUNCTION forget_counting_rules() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.rules := 0;
    RETURN NEW;
END
$$;

CREATE TRIGGER forget_counting_rules BEFORE UPDATE OF series ON domain_activity
FOR EACH ROW EXECUTE FUNCTION forget_counting_rules();

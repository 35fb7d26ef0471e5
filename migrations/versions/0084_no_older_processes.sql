-- Nothing is dropped with CASCADE: if somebody's own view needs an object, the upgrade fails and
-- names that view. The tables that analysts may read keep their unused columns.

UPDATE facts SET value = '{"version": "0.17.0", "revision": "0084"}' WHERE name = 'oldest release';

DROP TRIGGER cancel_abandoned_check ON jobs;
DROP TRIGGER jobs_arrive ON jobs;
DROP TRIGGER jobs_have_arrived ON jobs;
DROP TRIGGER forget_counting_rules ON domain_activity;
DROP FUNCTION cancel_abandoned_check, jobs_arrive, jobs_have_arrived, forget_counting_rules;

CREATE FUNCTION link_job_to_check() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.fetch_id := (SELECT id FROM fetches WHERE job_id = NEW.id);
    RETURN NEW;
END
$$;

CREATE TRIGGER link_job_to_check BEFORE INSERT ON jobs
FOR EACH ROW WHEN (NEW.kind = 'walk' AND NEW.fetch_id IS NULL) EXECUTE FUNCTION link_job_to_check();

DROP INDEX jobs_parts_waiting, jobs_waiting, domain_advertisers_by_arrival;

ALTER TABLE jobs
    DROP COLUMN domain, DROP COLUMN format, DROP COLUMN first_day, DROP COLUMN last_day,
    DROP COLUMN incarnation, DROP COLUMN cursor, DROP COLUMN mark, DROP COLUMN oldest,
    DROP COLUMN until, DROP COLUMN newest, DROP COLUMN fresh, DROP COLUMN parent_id,
    DROP COLUMN asker;
ALTER TABLE page_log DROP COLUMN incarnation;
ALTER TABLE turns DROP COLUMN incarnation;
ALTER TABLE quota DROP COLUMN was_automatic;
-- Migrations 0066 and 0069 have copied these drafts into report_drafts.
ALTER TABLE report_choices DROP COLUMN draft;

DROP VIEW watched_domains;
DROP TABLE domain_days, new_wordings;
DROP SEQUENCE incarnations;

-- A checkpoint kept its flag for a repeated page in the key `mark`. The flag counted only while its
-- number of pages was the current one.
UPDATE jobs SET checkpoint = checkpoint - 'mark' || CASE
    WHEN checkpoint ->> 'mark' = 'repeat after ' || coalesce(checkpoint ->> 'lap_pages', '0') || ' pages'
    THEN CAST('{"is_repeat": true}' AS jsonb) ELSE '{}'
END
WHERE kind = 'walk' AND checkpoint ->> 'mark' ~ '^repeat after [0-9]+ pages$';

CREATE OR REPLACE FUNCTION hide_in_drafts(advertiser text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    AS $$
DECLARE
    pattern constant text := hidden_pattern(advertiser);
    targets constant text[] := domains_naming(advertiser);
    naming_lists constant bigint[] := ARRAY(
        SELECT list_id FROM list_domains WHERE domain = ANY(targets)
        UNION SELECT list_id FROM report_choices WHERE rivals && targets
    );
BEGIN
    IF pattern IS NULL THEN
        RETURN;
    END IF;
    UPDATE report_choices SET
        title = without_name(title, pattern),
        sender = without_name(sender, pattern),
        client_name = without_name(client_name, pattern),
        replaced = to_jsonb(ARRAY(
            SELECT kept || jsonb_build_object('words', without_name(kept ->> 'words', pattern))
            FROM jsonb_array_elements(replaced) kept
        ))
    WHERE list_id = ANY(naming_lists);
    UPDATE report_presets SET name = '' WHERE list_id = ANY(naming_lists) AND name ~* pattern;
    UPDATE report_drafts SET draft = draft_without_name(draft, pattern)
    WHERE list_id = ANY(naming_lists) AND draft <> draft_without_name(draft, pattern);
    UPDATE saved_ads SET note = without_name(note, pattern)
    WHERE list_id = ANY(naming_lists) AND note ~* pattern;
END
$$;

DO $$
BEGIN
    EXECUTE format('ALTER FUNCTION hide_in_drafts SET search_path = %I, pg_temp', current_schema());
END
$$;

COMMENT ON COLUMN jobs.fetch_id IS
    'The check that the job performs (fetches.id), filled in by a trigger. A check that was '
    'continued has several jobs, and fetches.job_id names the latest. Null for jobs that perform no '
    'check, and for some jobs of a cancelled import.';
COMMENT ON COLUMN turns.process IS
    'The unique ID of the process that last acquired the lock, which tells apart processes with the '
    'same name.';
COMMENT ON COLUMN workers.process_key IS
    'The key of the PostgreSQL advisory lock that the worker''s connections hold to show that it is '
    'alive.';
COMMENT ON COLUMN workers.seen_at IS 'When the worker last renewed its registration.';

CREATE TABLE report_drafts (
    user_id bigint NOT NULL,
    list_id bigint NOT NULL,
    client text COLLATE "C" NOT NULL,
    first_day date NOT NULL,
    last_day date NOT NULL,
    draft jsonb NOT NULL,
    edited_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (user_id, list_id, client, first_day, last_day),
    FOREIGN KEY (user_id, list_id, client) REFERENCES report_choices ON DELETE CASCADE
);
COMMENT ON TABLE report_drafts IS 'what a person wrote and chose for one period of the report to a client';

INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft, edited_at)
SELECT user_id, list_id, client, CAST(draft #>> '{period,first}' AS date),
    CAST(draft #>> '{period,last}' AS date), draft, chosen_at
FROM report_choices WHERE draft IS NOT NULL;

COMMENT ON COLUMN report_choices.draft IS 'no longer used: see report_drafts';

ALTER TABLE report_choices
    ADD COLUMN replaced jsonb NOT NULL DEFAULT '[]',
    ADD COLUMN submissions text[] NOT NULL DEFAULT '{}';
COMMENT ON COLUMN report_choices.replaced IS 'texts that an older form has overwritten, until the author discards them';
COMMENT ON COLUMN report_choices.submissions IS 'hashes of the latest saved forms, so that reloading saves none again';

-- Authors' texts now keep no-break spaces and direction marks, which must not shield a hidden name.
CREATE OR REPLACE FUNCTION hidden_pattern(advertiser text) RETURNS text
    LANGUAGE plpgsql
    AS $_$
DECLARE
    gap constant text := '[\s[:punct:]!-/:-@[-`{-~\u00A0\u061C\u2000-\u200F\u202F\u205F\u2060\u3000]';
    -- Of the scripts that put spaces between words.
    letter constant text := '[0-9A-Za-z\u00C0-\u052F]';
BEGIN
    PERFORM pg_advisory_xact_lock_shared(hashtextextended('ppcfetch.hidden names', 0));
    PERFORM FROM advertisers WHERE advertiser_id = advertiser AND hidden;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    RETURN (
        SELECT format(
            '(?<!%1$s)(?:%2$s)(?!%1$s)', letter,
            coalesce(string_agg(array_to_string(words, gap || '*'), '|'), '(?!x)x')
        )
        FROM hidden_names, array_remove(regexp_split_to_array(name, gap || '+'), '') words
        WHERE advertiser_id = advertiser AND words <> '{}'
    );
END
$_$;

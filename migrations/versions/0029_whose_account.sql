-- Lists work out the evidence again, by the present rule.
UPDATE domain_summaries SET attempted_at = NULL;
COMMENT ON COLUMN domain_summaries.namesakes IS
    'active advertisers that the evidence shows to be own accounts';

-- What an operator said in a brand alert was stored as a user's verdict.
UPDATE verdicts SET by_operator = true FROM users
WHERE users.id = set_by AND users.operator AND NOT by_operator;

CREATE FUNCTION name_key(name text) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT left(lower(regexp_replace(normalize(name, NFKC),
        '[\s.,\u0001-\u001F\u007F-\u009F\u00AD\u200B-\u200F\u2028-\u202E\u2060-\u206F\uFEFF]', '', 'g'
    )), 100)
$$;
COMMENT ON FUNCTION name_key IS 'equal for names that a reader would take for the same';
CREATE INDEX advertisers_by_name ON advertisers (name_key(name));

ALTER TABLE reports
    ADD COLUMN rivals text[] COLLATE "C",
    ADD COLUMN sender text NOT NULL DEFAULT '',
    ADD COLUMN comment text NOT NULL DEFAULT '';
COMMENT ON COLUMN reports.rivals IS 'null stands for all domains of the list';

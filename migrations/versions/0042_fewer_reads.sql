CREATE FUNCTION shortened(word text) RETURNS text[] LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT array_agg(overlay(word PLACING '' FROM place FOR 1))
    FROM generate_series(1, length(word) + 1) AS place
$$;
COMMENT ON FUNCTION shortened IS 'the word, whole and without each letter; words that differ by one wrong letter have one of these in common';

-- Without a pending list, which every search would read.
CREATE INDEX domains_by_spelling ON domains USING gin (shortened(split_part(domain, '.', 1)))
    WITH (fastupdate = off);

CREATE INDEX verdicts_by_user ON verdicts (set_by, domain, advertiser_id);

ALTER TABLE domain_summaries ADD COLUMN quiet bigint;
COMMENT ON COLUMN domain_summaries.quiet IS 'ads that went quiet in the 7 days before the complete fetch; null: not counted';

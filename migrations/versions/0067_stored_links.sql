CREATE TABLE report_styles (
    hash bytea PRIMARY KEY,
    css text NOT NULL
);
COMMENT ON TABLE report_styles IS 'the stylesheets of stored reports, one for each look that the report has had';

CREATE TABLE report_pages (
    report_id bigint PRIMARY KEY REFERENCES reports ON DELETE CASCADE,
    style bytea NOT NULL REFERENCES report_styles,
    markup text NOT NULL,
    texts text[] NOT NULL,
    moves jsonb NOT NULL
);
COMMENT ON TABLE report_pages IS 'what the author of a link saw; see ppcfetch/reporting/reports/stored_page.py; links of earlier releases have none';
COMMENT ON COLUMN report_pages.moves IS 'the kind of each confirmed move that the page tells, by the ID of its event';

CREATE TABLE report_pictures (
    report_id bigint NOT NULL REFERENCES reports ON DELETE CASCADE,
    picture bytea NOT NULL,
    advertiser_id text COLLATE "C" NOT NULL,
    user_id bigint NOT NULL REFERENCES users ON DELETE CASCADE,
    PRIMARY KEY (report_id, picture, advertiser_id)
);
CREATE INDEX report_pictures_by_picture ON report_pictures (picture);
CREATE INDEX report_pictures_by_user ON report_pictures (user_id);
COMMENT ON TABLE report_pictures IS 'the pictures of a stored report, which retention keeps';
COMMENT ON COLUMN report_pictures.user_id IS 'the author, since workers may not read links';

-- It runs with its owner's rights, because a worker may learn a further name of a hidden advertiser.
CREATE FUNCTION hide_in_links(advertiser text, only_link bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    targets constant text[] := advertiser || ARRAY(
        SELECT domain FROM domain_advertisers WHERE advertiser_id = advertiser
    );
    links constant bigint[] := ARRAY(
        SELECT id FROM reports
        WHERE id BETWEEN coalesce(only_link, 0) AND coalesce(only_link, 9223372036854775807) AND (
            (rivals || findings) && targets
            OR list_id IN (SELECT list_id FROM list_domains WHERE domain = ANY(targets))
        )
    );
    pattern text;
BEGIN
    IF links = '{}' THEN
        RETURN;
    END IF;
    pattern := hidden_pattern(advertiser);
    IF pattern IS NULL THEN
        RETURN;
    END IF;
    UPDATE reports SET
        title = without_name(title, pattern),
        comment = without_name(comment, pattern),
        sender = without_name(sender, pattern),
        client_name = without_name(client_name, pattern),
        notes = (
            SELECT coalesce(jsonb_object_agg(key, without_name(value, pattern)), '{}')
            FROM jsonb_each_text(notes)
        ),
        edits = edits || jsonb_build_object(
            'names', (
                SELECT coalesce(jsonb_object_agg(key, value), '{}')
                FROM jsonb_each_text(edits -> 'names') WHERE value !~* pattern
            ),
            'wordings', (
                SELECT coalesce(jsonb_object_agg(key, without_name(value, pattern)), '{}')
                FROM jsonb_each_text(edits -> 'wordings')
            )
        )
    WHERE id = ANY(links);
    -- A report calls a company by the part of its advertiser's name that spells its domain.
    -- That part stays if it also begins the name of another advertiser of the domain.
    pattern := concat_ws('|', pattern, (
        SELECT string_agg(
            DISTINCT format('\m%s(?![\w-]*\.\w)\M', regexp_replace(said, '\W+', '\\W+', 'g')), '|'
        )
        FROM report_pages, unnest(texts) said, hidden_names
        WHERE report_id = ANY(links) AND advertiser_id = advertiser
            AND strpos(lower(name), lower(said)) > 0 AND said ~ '[[:alpha:]]{3}' AND EXISTS (
                SELECT FROM unnest(targets) target
                WHERE regexp_replace(
                    replace(lower(normalize(said, NFKD)), '&', 'and'), '[\W\u0300-\u036F]', '', 'g'
                ) IN (
                    regexp_replace(target, '\W', '', 'g'), regexp_replace(target, '\..*|\W', '', 'g')
                ) AND NOT EXISTS (
                    SELECT FROM domain_advertisers JOIN advertisers other USING (advertiser_id)
                    WHERE domain = target AND strpos(lower(other.name), lower(said)) = 1
                )
            )
    ));
    UPDATE report_pages SET texts = ARRAY(
        SELECT without_name(said, pattern) FROM unnest(texts) WITH ORDINALITY one (said, place)
        ORDER BY place
    )
    WHERE report_id = ANY(links) AND EXISTS (SELECT FROM unnest(texts) said WHERE said ~* pattern);
    -- An ad has just lost a picture that showed the name. Of an earlier picture we cannot tell.
    DELETE FROM report_pictures kept
    WHERE report_id = ANY(links) AND advertiser_id = advertiser
        AND NOT EXISTS (SELECT FROM ad_content WHERE picture = kept.picture);
END
$$;

-- A picture may turn out to show a hidden name only when its words are read.
CREATE FUNCTION drop_picture_of_links() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    IF hidden_pattern(NEW.advertiser_id) IS NOT NULL THEN
        DELETE FROM report_pictures
        WHERE picture = OLD.picture AND advertiser_id = NEW.advertiser_id;
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER drop_picture_of_links AFTER UPDATE ON ad_content FOR EACH ROW
WHEN (OLD.picture IS NOT NULL AND NEW.picture IS NULL)
EXECUTE FUNCTION drop_picture_of_links();

DO $$
BEGIN
    EXECUTE format(
        'ALTER FUNCTION hide_in_links SET search_path = %I, pg_temp', current_schema()
    );
    EXECUTE format(
        'ALTER FUNCTION drop_picture_of_links SET search_path = %I, pg_temp', current_schema()
    );
END
$$;

CREATE OR REPLACE FUNCTION apply_hidden() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.hidden THEN
        -- Only a finding may know the name that a link has copied.
        INSERT INTO hidden_names (advertiser_id, name)
        SELECT target, name FROM brand_findings
        WHERE OLD.hidden IS NOT true AND target = NEW.advertiser_id AND name IS NOT NULL
        ON CONFLICT DO NOTHING;
        UPDATE hidden_names SET is_removed = true
        WHERE advertiser_id = NEW.advertiser_id AND NOT is_removed;
        IF FOUND OR OLD.hidden IS NOT true THEN
            PERFORM remove_stored_names(NEW.advertiser_id);
            PERFORM hide_in_links(NEW.advertiser_id, NULL);
        END IF;
    ELSE
        DELETE FROM hidden_names WHERE advertiser_id = NEW.advertiser_id;
        -- Its previews are due again, which brings back what was removed.
        UPDATE ad_content SET read_from = NULL
        WHERE advertiser_id = NEW.advertiser_id AND state = 'read' AND domain IN (
            SELECT domain FROM domain_advertisers WHERE advertiser_id = NEW.advertiser_id
        );
    END IF;
    RETURN NULL;
END
$$;

SELECT hide_in_links(advertiser_id, NULL) FROM advertisers WHERE hidden;

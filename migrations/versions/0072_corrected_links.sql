CREATE TABLE revised_claims (
    domain text COLLATE "C" NOT NULL,
    claim text COLLATE "C" NOT NULL,
    revised_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (domain, claim)
);
COMMENT ON TABLE revised_claims IS 'when a claim was last withdrawn or judged differently, which dates the corrections of secret links';
COMMENT ON COLUMN revised_claims.claim IS 'event:<ID>, day:<ID of a move that began over a week earlier>, ad:<ID of an ad whose picture was misread>, or use:<ID of an advertiser that had not used the brand>';

CREATE FUNCTION note_revised_claim(of_domain text, revised text) RETURNS void LANGUAGE sql AS $$
    INSERT INTO revised_claims (domain, claim) VALUES (of_domain, revised)
    ON CONFLICT (domain, claim) DO UPDATE SET revised_at = excluded.revised_at
$$;

CREATE FUNCTION note_revised_event() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM note_revised_claim(NEW.domain, TG_ARGV[0] || NEW.id);
    RETURN NULL;
END
$$;

CREATE FUNCTION note_misread_mention() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM note_revised_claim(NEW.domain, 'ad:' || NEW.creative_id)
    FROM mentions WHERE rival = NEW.domain AND creative_id = NEW.creative_id;
    RETURN NULL;
END
$$;

-- The days of earlier withdrawals are unknown, so their corrections date from this upgrade.
INSERT INTO revised_claims (domain, claim)
SELECT domain, 'event:' || id FROM report_pages
CROSS JOIN regexp_matches(markup, '[" ]event:(\d+)', 'g') ground
JOIN events ON id = CAST(ground[1] AS bigint)
WHERE is_withdrawn OR is_doubted OR move ->> 'kind' <> moves ->> ground[1]
UNION
SELECT domain, 'ad:' || creative_id FROM mentions JOIN ad_content USING (advertiser_id, creative_id)
WHERE domain = rival AND source IS DISTINCT FROM 'script';

-- Besides whole names, the pattern finds what an ellipsis has left of a name: its first three or
-- more letters, or its later words.
CREATE OR REPLACE FUNCTION hidden_pattern(advertiser text) RETURNS text
    LANGUAGE plpgsql
    AS $_$
DECLARE
    gap constant text := '[\s[:punct:]!-/:-@[-`{-~\u00A0\u061C\u2000-\u200F\u202F\u205F\u2060\u3000]';
    -- Of the scripts that put spaces between words.
    letter constant text := '[0-9A-Za-z\u00C0-\u052F]';
    before_cut constant text := '[\s\u00A0,.&''\u2019(/-]*(?:\u2026|\.{3})';
    after_cut constant text := '(?<=(?:^|[ \u201C\u2068])\u2026 ?)';
    words text[];
    spelled text;
    beginning text;
    later text;
    forms text[];
BEGIN
    PERFORM pg_advisory_xact_lock_shared(hashtextextended('ppcfetch.hidden names', 0));
    PERFORM FROM advertisers WHERE advertiser_id = advertiser AND hidden;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    FOR words IN
        SELECT array_remove(regexp_split_to_array(name, gap || '+'), '') FROM hidden_names
        WHERE advertiser_id = advertiser
    LOOP
        CONTINUE WHEN words = '{}';
        forms := forms || array_to_string(words, gap || '*');
        -- "Ann Lee" becomes "Ann(?: L(?:e(?:e)?)?)?".
        spelled := rtrim(left(array_to_string(words, ' '), 100));
        beginning := coalesce(substring(spelled FROM '^(?: ?[^ ]){3}'), spelled);
        later := substr(spelled, length(beginning) + 1);
        beginning := beginning || regexp_replace(later, ' ?[^ ]', '(?:\&', 'g')
            || repeat(')?', length(replace(later, ' ', '')));
        forms := forms || (replace(beginning, ' ', gap || '*') || before_cut);
        IF cardinality(words) > 1 THEN
            later := array_to_string(words[2:], '|');
            forms := forms || format('%1$s(?:%2$s)(?:%3$s+(?:%2$s))*', after_cut, later, gap);
        END IF;
    END LOOP;
    RETURN format(
        '(?<!%1$s)(?:%2$s)(?!%1$s)', letter, coalesce(array_to_string(forms, '|'), '(?!x)x')
    );
END
$_$;

-- A report can name whoever pays for a domain of its list, or was found using that domain's brand.
CREATE FUNCTION domains_naming(advertiser text) RETURNS text[] LANGUAGE sql STABLE AS $$
    SELECT advertiser || ARRAY(
        SELECT domain FROM domain_advertisers WHERE advertiser_id = advertiser
        UNION
        SELECT domain FROM brand_alerts JOIN brand_findings ON alert_id = id
        WHERE target = advertiser
    )
$$;

-- A rival that the author has called by the hidden name gets its usual name back.
CREATE FUNCTION draft_without_name(draft jsonb, pattern text) RETURNS jsonb
LANGUAGE sql IMMUTABLE STRICT AS $$
    SELECT draft || jsonb_build_object(
        'comment', without_name(draft ->> 'comment', pattern),
        'edits', (draft -> 'edits') || jsonb_build_object(
            'names', (
                SELECT coalesce(jsonb_object_agg(key, value), '{}')
                FROM jsonb_each_text(draft #> '{edits,names}') WHERE value !~* pattern
            ),
            'wordings', (
                SELECT coalesce(jsonb_object_agg(key, without_name(value, pattern)), '{}')
                FROM jsonb_each_text(draft #> '{edits,wordings}')
            )
        )
    )
$$;

-- Like `hide_in_links`, the function runs with its owner's rights.
CREATE FUNCTION hide_in_drafts(advertiser text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER AS $$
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
        draft = draft_without_name(draft, pattern),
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
DECLARE
    name text;
BEGIN
    FOREACH name IN ARRAY ARRAY['note_revised_event', 'note_misread_mention', 'hide_in_drafts'] LOOP
        EXECUTE format('ALTER FUNCTION %I SET search_path = %I, pg_temp', name, current_schema());
    END LOOP;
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
            PERFORM hide_in_drafts(NEW.advertiser_id);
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

SELECT hide_in_links(advertiser_id, NULL), hide_in_drafts(advertiser_id)
FROM advertisers WHERE advertiser_id IN (SELECT advertiser_id FROM hidden_names);

CREATE TRIGGER note_revised_event AFTER UPDATE OF is_withdrawn, is_doubted, move ON events
FOR EACH ROW WHEN (NOT OLD.is_withdrawn AND (
    NEW.is_withdrawn OR NEW.is_doubted > OLD.is_doubted OR NEW.move ->> 'kind' <> OLD.move ->> 'kind'
))
EXECUTE FUNCTION note_revised_event('event:');

CREATE TRIGGER note_backdated_move AFTER UPDATE OF day ON events
FOR EACH ROW WHEN (NEW.move IS NOT NULL AND NEW.away_since IS NULL AND NEW.day < OLD.day - 7)
EXECUTE FUNCTION note_revised_event('day:');

-- An edited ad has a new picture. Other words for the same picture correct our reading.
CREATE TRIGGER note_misread_mention
AFTER UPDATE OF headline, description, sitelinks, picture_text ON ad_content
FOR EACH ROW WHEN (
    NEW.picture = OLD.picture AND coalesce(OLD.headline, OLD.description, OLD.picture_text) <> '' AND (
        NEW.picture_text IS DISTINCT FROM OLD.picture_text OR OLD.source = 'picture'
        AND (NEW.headline, NEW.description, NEW.sitelinks)
            IS DISTINCT FROM (OLD.headline, OLD.description, OLD.sitelinks)
    )
)
EXECUTE FUNCTION note_misread_mention();

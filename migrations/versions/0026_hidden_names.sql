-- The one door for hidden names: whoever writes, the database removes them before they are stored.
-- So nothing that reads has to know of them.

CREATE TABLE hidden_names (
    advertiser_id text COLLATE "C" NOT NULL,
    name text NOT NULL,
    is_removed boolean DEFAULT false NOT NULL,
    CONSTRAINT hidden_names_pkey PRIMARY KEY (advertiser_id, name)
);
COMMENT ON TABLE hidden_names IS 'what hidden advertisers are called, to recognise it in their ads; no page can read it';
COMMENT ON COLUMN hidden_names.is_removed IS 'whether it has been removed from what was stored before';

-- The regular expression that finds an advertiser's names; null unless they are hidden.
-- `hide_name` takes the lock exclusively, so it misses no row that is being written.
CREATE FUNCTION hidden_pattern(advertiser text) RETURNS text
    LANGUAGE plpgsql
    AS $$
DECLARE
    gap constant text := '[\s[:punct:]!-/:-@[-`{-~]';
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
$$;

CREATE FUNCTION without_name(said text, pattern text) RETURNS text
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT regexp_replace(said, pattern, U&'[\2026]', 'gi')
$$;

-- One version of an ad's words. Any business name goes, since it may be a variant or misread.
CREATE FUNCTION words_without_name(said jsonb, pattern text) RETURNS jsonb
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT jsonb_object_agg(key, CASE
        WHEN key = 'business' THEN 'null'
        WHEN key = 'sitelinks' THEN to_jsonb(ARRAY(
            SELECT without_name(link, pattern) FROM jsonb_array_elements_text(value) link
        ))
        WHEN key IN ('headline', 'description', 'call_to_action', 'picture_text')
            THEN to_jsonb(without_name(value #>> '{}', pattern))
        ELSE value
    END)
    FROM jsonb_each(said)
$$;

CREATE FUNCTION words_of(ad ad_content) RETURNS jsonb
    LANGUAGE sql STABLE
    AS $$
    SELECT to_jsonb(words) FROM (
        SELECT ad.headline, ad.description, ad.display_url, ad.business, ad.call_to_action,
            ad.sitelinks, ad.landing_url, ad.video_id, ad.picture_text
    ) words
$$;

CREATE FUNCTION hide_in_ad() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
DECLARE
    pattern constant text := hidden_pattern(NEW.advertiser_id);
    said jsonb;
    earlier jsonb;
BEGIN
    IF pattern IS NULL THEN
        RETURN NEW;
    END IF;
    said := words_without_name(words_of(NEW), pattern);
    IF said <> words_of(NEW) THEN
        IF NEW.headline ~* pattern OR NEW.description ~* pattern THEN
            NEW.wording := encode(sha256(convert_to(NEW.wording, 'UTF8')), 'hex');
        END IF;
        NEW := jsonb_populate_record(NEW, said);
        -- Only roughly as `searchable` folds: a rare word may be missed, but the name is not found.
        NEW.search := to_tsvector('simple', regexp_replace(
            normalize(regexp_replace(
                normalize(concat_ws(
                    ' ', NEW.headline, NEW.description, NEW.display_url, NEW.call_to_action,
                    array_to_string(NEW.sitelinks, ' '), NEW.picture_text
                ), NFKD),
                '[\u0300-\u036F]', '', 'g'
            ), NFC),
            '[[:punct:]]|([\u3040-\u9FFF\uAC00-\uD7AF])', ' \1 ', 'g'
        )) || array_to_tsvector(ARRAY(
            -- Scripts without spaces are found by pairs of syllables. Those that are left stay.
            SELECT pair FROM unnest(tsvector_to_array(NEW.search)) pair
            WHERE ascii(pair) >= x'0E00'::integer AND strpos(CAST(said AS text), pair) > 0
        ));
        IF NEW.source IS DISTINCT FROM 'script' THEN
            -- The picture shows what was removed. Without its look, nobody requests it again.
            NEW.picture := NULL;
            NEW.look := NULL;
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' AND said = words_of(OLD)
        AND jsonb_array_length(NEW.earlier) > jsonb_array_length(OLD.earlier) THEN
        -- It was read again, and differed only by the name.
        NEW.earlier := OLD.earlier;
    END IF;
    earlier := to_jsonb(ARRAY(
        SELECT words_without_name(one, pattern) FROM jsonb_array_elements(NEW.earlier) one
    ));
    IF earlier <> NEW.earlier THEN
        NEW.earlier := earlier;
        DELETE FROM earlier_pictures
        WHERE advertiser_id = NEW.advertiser_id AND creative_id = NEW.creative_id;
    END IF;
    RETURN NEW;
END
$$;
CREATE TRIGGER hide_name
    BEFORE INSERT OR UPDATE OF
        headline, description, business, call_to_action, sitelinks, picture_text, earlier
    ON ad_content FOR EACH ROW EXECUTE FUNCTION hide_in_ad();

CREATE FUNCTION without_hidden(suggested jsonb) RETURNS jsonb
    LANGUAGE sql
    AS $$
    SELECT to_jsonb(ARRAY(
        SELECT one FROM jsonb_array_elements(suggested) one
        WHERE hidden_pattern(one ->> 'advertiser_id') IS NULL
    ))
$$;

CREATE FUNCTION hide_in_copy() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    CASE TG_TABLE_NAME
    WHEN 'ad_details' THEN
        IF hidden_pattern(NEW.advertiser_id) IS NOT NULL THEN
            NEW.details := NEW.details || '{"payer": null}';
        END IF;
    WHEN 'brand_ads' THEN
        NEW.quote := coalesce(without_name(NEW.quote, hidden_pattern(NEW.advertiser_id)), NEW.quote);
    WHEN 'brand_findings' THEN
        IF hidden_pattern(NEW.target) IS NOT NULL THEN
            NEW.name := NULL;
            NEW.named := NULL;
        END IF;
    WHEN 'suggestions' THEN
        NEW.advertisers := without_hidden(NEW.advertisers);
    END CASE;
    RETURN NEW;
END
$$;
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF details ON ad_details
    FOR EACH ROW EXECUTE FUNCTION hide_in_copy();
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF quote ON brand_ads
    FOR EACH ROW EXECUTE FUNCTION hide_in_copy();
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF name, named ON brand_findings
    FOR EACH ROW EXECUTE FUNCTION hide_in_copy();
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF advertisers ON suggestions
    FOR EACH ROW EXECUTE FUNCTION hide_in_copy();

CREATE FUNCTION hide_in_advertiser() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO hidden_names (advertiser_id, name)
    SELECT NEW.advertiser_id, unnest(array_remove(
        ARRAY[NEW.name, NEW.legal_name, OLD.name, OLD.legal_name], NULL
    ))
    ON CONFLICT DO NOTHING;
    NEW.name := NULL;
    NEW.legal_name := NULL;
    RETURN NEW;
END
$$;
CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE ON advertisers
    FOR EACH ROW WHEN (NEW.hidden) EXECUTE FUNCTION hide_in_advertiser();

-- Writes all that is stored of a hidden advertiser again, and so through the triggers above.
CREATE FUNCTION remove_stored_names(advertiser text) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    pattern constant text := hidden_pattern(advertiser);
    targets constant text[] := ARRAY(
        SELECT domain FROM domain_advertisers WHERE advertiser_id = advertiser
    );
BEGIN
    -- An ad that had a brand word only in the name would give that name away as a finding.
    DELETE FROM brand_ads quoted WHERE advertiser_id = advertiser AND (
        quote ~* pattern AND strpos(lower(without_name(quote, pattern)), lower(word)) = 0
        OR quote IN (
            SELECT business FROM ad_content
            WHERE domain = ANY(targets) AND advertiser_id = advertiser
                AND creative_id = quoted.creative_id
        )
    );
    UPDATE brand_ads SET quote = quote WHERE advertiser_id = advertiser;
    UPDATE brand_findings finding SET name = name, said_at = (
        SELECT finding.said_at FROM brand_ads
        WHERE alert_id = finding.alert_id AND advertiser_id = advertiser LIMIT 1
    )
    WHERE target = advertiser;
    UPDATE ad_content SET business = business
    WHERE domain = ANY(targets) AND advertiser_id = advertiser;
    UPDATE ad_details SET details = details WHERE advertiser_id = advertiser;
    UPDATE suggestions SET advertisers = advertisers
    WHERE advertisers @> jsonb_build_array(jsonb_build_object('advertiser_id', advertiser));
END
$$;

CREATE FUNCTION apply_hidden() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NEW.hidden THEN
        UPDATE hidden_names SET is_removed = true
        WHERE advertiser_id = NEW.advertiser_id AND NOT is_removed;
        IF FOUND OR OLD.hidden IS NOT true THEN
            PERFORM remove_stored_names(NEW.advertiser_id);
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
CREATE TRIGGER apply_hidden AFTER UPDATE ON advertisers
    FOR EACH ROW WHEN (OLD.hidden OR NEW.hidden) EXECUTE FUNCTION apply_hidden();
CREATE TRIGGER apply_hidden_at_once AFTER INSERT ON advertisers
    FOR EACH ROW WHEN (NEW.hidden) EXECUTE FUNCTION apply_hidden();

-- Their names are no longer known. The next check of each brings the name, and the rest follows.
SELECT remove_stored_names(advertiser_id) FROM advertisers WHERE hidden;

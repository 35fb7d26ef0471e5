-- All tables after the newest migration. Written by `make schema`.

CREATE FUNCTION apply_hidden() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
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

CREATE FUNCTION assign_mention_position() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE mentions SET position = next_position()
    WHERE (client, rival, advertiser_id, checksum, creative_id)
        = (NEW.client, NEW.rival, NEW.advertiser_id, NEW.checksum, NEW.creative_id);
    RETURN NULL;
END
$$;

CREATE FUNCTION assign_position() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    assigned bigint := next_position();
BEGIN
    CASE TG_TABLE_NAME
    WHEN 'events' THEN
        UPDATE events SET position = assigned WHERE id = NEW.id;
    WHEN 'brand_findings' THEN
        UPDATE brand_findings SET position = assigned
        WHERE alert_id = NEW.alert_id AND target = NEW.target;
    WHEN 'brand_ads' THEN
        UPDATE brand_ads SET position = assigned
        WHERE alert_id = NEW.alert_id AND advertiser_id = NEW.advertiser_id
            AND creative_id = NEW.creative_id;
    END CASE;
    RETURN NULL;
END
$$;

CREATE TABLE ad_content (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    state text DEFAULT 'waiting'::text NOT NULL,
    problem text,
    tries integer DEFAULT 0 NOT NULL,
    read_at timestamp with time zone,
    read_from text,
    source text,
    headline text,
    description text,
    display_url text,
    business text,
    call_to_action text,
    sitelinks text[] DEFAULT '{}'::text[] NOT NULL,
    landing_url text,
    language text,
    video_id text,
    picture bytea,
    look bigint,
    to_transcribe boolean DEFAULT false NOT NULL,
    wording text COLLATE "C",
    search tsvector,
    countries text[],
    earlier jsonb DEFAULT '[]'::jsonb NOT NULL,
    asked_at timestamp with time zone,
    priority smallint DEFAULT 4 NOT NULL,
    picture_text text,
    transcribe_at timestamp with time zone,
    named_domain text COLLATE "C",
    captured_at timestamp with time zone,
    platforms text[],
    looked_up text[] DEFAULT '{}'::text[] NOT NULL,
    read_by text,
    unread text,
    tried_version smallint,
    tried_models text[],
    looked_up_at jsonb DEFAULT '{}'::jsonb NOT NULL,
    CONSTRAINT ad_content_source_check CHECK ((source = ANY (ARRAY['script'::text, 'picture'::text]))),
    CONSTRAINT ad_content_state_check CHECK ((state = ANY (ARRAY['waiting'::text, 'read'::text, 'failed'::text, 'gone'::text, 'none'::text])))
);

COMMENT ON TABLE ad_content IS 'One row holds the text, picture and known countries of one ad, under the same key as in the table ads. Not every ad has a row, because ppcfetch downloads the content of only some ads, mainly recent ones.';

COMMENT ON COLUMN ad_content.domain IS 'The domain, or the advertiser''s ID, under which the ad is stored (ads.domain). If the ad is stored under several, triggers copy its content to each of them.';

COMMENT ON COLUMN ad_content.advertiser_id IS 'The advertiser that pays for the ad (advertisers.advertiser_id).';

COMMENT ON COLUMN ad_content.creative_id IS 'Google''s ID of the ad (ads.creative_id).';

COMMENT ON COLUMN ad_content.state IS 'The result of the last attempt to download the ad''s preview: "waiting" (not tried yet), "read" (downloaded), "failed", "gone" (Google no longer serves it) or "none" (there is nothing to read). Text from an earlier download is kept after a failure.';

COMMENT ON COLUMN ad_content.problem IS 'The message that tells users why the last download of the ad''s preview failed. Null if it succeeded or has not been tried.';

COMMENT ON COLUMN ad_content.tries IS 'The number of consecutive failed downloads of one preview of the ad, used to delay and limit retries. The count restarts after a success or for a new preview. It jumps to the limit if OCR finds that Google served an error picture in place of the ad.';

COMMENT ON COLUMN ad_content.read_at IS 'When ppcfetch last tried to download the ad''s preview, successfully or not. Null if it has not tried yet.';

COMMENT ON COLUMN ad_content.read_from IS 'The preview that ppcfetch last tried to download, kept to notice when the ad gets a new one. The value is the preview''s URL. JavaScript previews have no stable URL, so they are identified by IDs, such as "creativeId=12&versionId=3". Null if no preview has been tried, or if the value was cleared to force another download.';

COMMENT ON COLUMN ad_content.source IS 'Where the headline and the other text fields came from: "script" for exact text from Google''s preview, or "picture" for text read from a screenshot by OCR, which may have errors. Null if no such fields have been read.';

COMMENT ON COLUMN ad_content.headline IS 'The ad''s headline. Null if the ad has none, or its text has not been read. Text that OCR reads from a banner or a similar picture is stored in picture_text instead.';

COMMENT ON COLUMN ad_content.description IS 'The ad''s body text, which appears below the headline. Null if the ad has none, or its text has not been read. Text that OCR reads from a banner or a similar picture is stored in picture_text instead.';

COMMENT ON COLUMN ad_content.display_url IS 'The URL that the ad displays, such as shop.example/jackets. Null if ppcfetch has not identified one in the ad, or has not read the ad''s text.';

COMMENT ON COLUMN ad_content.business IS 'The business name that the ad displays. Null if ppcfetch has not identified one in the ad, or an operator has hidden the advertiser''s name.';

COMMENT ON COLUMN ad_content.call_to_action IS 'The text of the ad''s button, such as "Shop now". Null if ppcfetch has not identified one in the ad, or has not read the ad''s text.';

COMMENT ON COLUMN ad_content.sitelinks IS 'The titles of the extra links below the ad. The array is empty if ppcfetch has not identified any in the ad, or has not read the ad''s text.';

COMMENT ON COLUMN ad_content.landing_url IS 'The URL that a click on the ad leads to. Null if no downloaded preview of the ad has revealed it.';

COMMENT ON COLUMN ad_content.language IS 'The language tag given in the ad''s preview, such as pt-BR. Null if it is unknown.';

COMMENT ON COLUMN ad_content.video_id IS 'The YouTube ID of the ad''s video. Null if the ad has no video, or the ID is unknown.';

COMMENT ON COLUMN ad_content.picture IS 'The ad''s stored picture (pictures.hash). Null if none has been downloaded, or if it was deleted, for example to free disk space.';

COMMENT ON COLUMN ad_content.look IS 'A 64-bit perceptual hash (dHash) of the ad''s picture: similar pictures differ in few bits. It is kept when the picture is deleted to free disk space, so that the picture is recognised if it is downloaded again. Null if no hash is known.';

COMMENT ON COLUMN ad_content.to_transcribe IS 'True if the ad''s picture is queued for OCR to read its text. OCR skips queued rows whose picture has been deleted.';

COMMENT ON COLUMN ad_content.wording IS 'A key for grouping ads that have the same headline and description. It ignores case, spaces, the values of numbers, and differences between letters that OCR confuses. Null if neither text is known.';

COMMENT ON COLUMN ad_content.search IS 'The ad''s words, normalised for the site''s full-text search. Null or empty if no text is known.';

COMMENT ON COLUMN ad_content.countries IS 'The ISO codes of the countries in which the ad is known to have been shown. The list may be incomplete, because often only some countries are looked up. Null if nothing is known.';

COMMENT ON COLUMN ad_content.earlier IS 'The ad''s previous texts, as a JSON array with the oldest first. Each entry has text fields such as "headline" and "description". Its field "until" is the time when ppcfetch found that the text had been replaced.';

COMMENT ON COLUMN ad_content.asked_at IS 'When the download of the ad''s text and picture was moved to the front of the queue, for example because a user opened the ad. Null if no such request is waiting.';

COMMENT ON COLUMN ad_content.priority IS 'The priority of the ad''s picture in the OCR queue. Lower numbers go first, and 0 is for urgent requests, such as an ad that a user has opened.';

COMMENT ON COLUMN ad_content.picture_text IS 'The text that OCR found in a picture that is not laid out as a text ad, such as a banner. It is empty if OCR found no text. Null if OCR has not run, or if the text is in headline and description instead.';

COMMENT ON COLUMN ad_content.transcribe_at IS 'The time until which an OCR process has reserved the ad''s picture. If the process dies, another may retry once after this time. Null or a past time means that the picture is not reserved.';

COMMENT ON COLUMN ad_content.named_domain IS 'The domain in the ad''s display URL or landing URL. It shows where an ad leads if the ad was found by looking up its advertiser. Null if neither URL gives a domain.';

COMMENT ON COLUMN ad_content.captured_at IS 'When the stored text and picture were downloaded, if the latest attempt to download them again brought no content. Null if state is "read", in which case read_at has this time, or if no successful download is recorded.';

COMMENT ON COLUMN ad_content.platforms IS 'The Google platforms on which the ad is known to have been shown, such as "search" or "youtube". The list may be incomplete. Null if nothing is known.';

COMMENT ON COLUMN ad_content.looked_up IS 'The countries and platforms for which ppcfetch knows whether or not the ad was shown there; "*" stands for all countries. For example, if DE is listed here but not in the column countries, the ad had not been shown in Germany when it was looked up.';

COMMENT ON COLUMN ad_content.read_by IS 'The OCR model that read the ad''s text, followed by a slash and the version of ppcfetch''s OCR code, as in "Tesseract Latin/1". Null if OCR has read no text, or the model was not recorded.';

COMMENT ON COLUMN ad_content.unread IS 'Why OCR got no text from the ad''s picture: "unclear" (nothing legible), "unsupported" (ppcfetch cannot read its writing system), or the name of a writing system whose model is not installed, such as "Thai". Null if OCR succeeded or has not run.';

COMMENT ON COLUMN ad_content.tried_version IS 'The version of ppcfetch''s OCR code that last processed the ad''s picture. A newer version processes the picture again. Null if no attempt is recorded.';

COMMENT ON COLUMN ad_content.tried_models IS 'The OCR models, such as "Tesseract Latin", that were available during attempts to read the ad''s picture. The list starts afresh when tried_version changes. A picture that was not recognised as a text ad is read again when a model outside this list becomes available. Null if no attempt is recorded.';

COMMENT ON COLUMN ad_content.looked_up_at IS 'A JSON object that maps each country or platform to the time when ppcfetch last got a definite answer on whether the ad was shown there. The key "*" stands for all countries. Look-ups made before release 0.11.0 have no entry.';

CREATE FUNCTION copy_content(said ad_content, target text) RETURNS void
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $_$
BEGIN
    said.domain := target;
    -- A picture that is locked is being pruned, and waiting for it would deadlock. The site may
    -- lock none, but it never gives an ad another picture either.
    IF said.picture IS NOT NULL AND has_table_privilege('pictures', 'UPDATE') THEN
        said.picture := (
            SELECT hash FROM pictures WHERE hash = said.picture FOR KEY SHARE SKIP LOCKED
        );
    END IF;
    EXECUTE format(
        'INSERT INTO ad_content SELECT ($1).* ON CONFLICT (domain, advertiser_id, creative_id)'
            ' DO UPDATE SET (%s) = ROW(excluded.*) WHERE ad_content IS DISTINCT FROM excluded',
        (
            SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
            WHERE attrelid = 'ad_content'::regclass AND attnum > 0 AND NOT attisdropped
        )
    ) USING said;
END
$_$;

CREATE FUNCTION domains_naming(advertiser text) RETURNS text[]
    LANGUAGE sql STABLE
    AS $$
    SELECT advertiser || ARRAY(
        SELECT domain FROM domain_advertisers WHERE advertiser_id = advertiser
        UNION
        SELECT domain FROM brand_alerts JOIN brand_findings ON alert_id = id
        WHERE target = advertiser
    )
$$;

CREATE FUNCTION draft_without_name(draft jsonb, pattern text) RETURNS jsonb
    LANGUAGE sql IMMUTABLE STRICT
    AS $$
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

CREATE FUNCTION drop_picture_of_links() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
    IF hidden_pattern(NEW.advertiser_id) IS NOT NULL THEN
        DELETE FROM report_pictures
        WHERE picture = OLD.picture AND advertiser_id = NEW.advertiser_id;
    END IF;
    RETURN NULL;
END
$$;

CREATE FUNCTION guard_second_factor_rule() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NOT has_table_privilege(quote_ident(TG_TABLE_SCHEMA) || '.second_factors', 'DELETE') THEN
        RAISE insufficient_privilege USING MESSAGE = 'permission denied for the second factor rule';
    END IF;
    RETURN NULL;
END
$$;

CREATE FUNCTION hidden_pattern(advertiser text) RETURNS text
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

CREATE FUNCTION hide_in_drafts(advertiser text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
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

CREATE FUNCTION hide_in_links(advertiser text, only_link bigint) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
    AS $$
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

CREATE FUNCTION hide_in_phrase() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
DECLARE
    pattern constant text := hidden_pattern(NEW.advertiser_id);
    part text;
BEGIN
    IF pattern IS NULL THEN
        RETURN NEW;
    END IF;
    NEW.text := without_name(NEW.text, pattern);
    -- A name with a dash or a full stop in it was split, and its parts end or begin phrases.
    FOR part IN
        SELECT regexp_replace(btrim(piece, ' .'), '\W+', '\\W*', 'g')
        FROM hidden_names, regexp_split_to_table(name, ' [-\u2013\u2014\u00B7] |\||[.!?] ') piece
        WHERE advertiser_id = NEW.advertiser_id AND piece <> name AND piece ~ '\w'
    LOOP
        NEW.text := without_name(NEW.text, format('^%1$s\M|\m%1$s$', part));
    END LOOP;
    RETURN NEW;
END
$_$;

CREATE FUNCTION inherit_content() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    known record;
    said ad_content;
BEGIN
    PERFORM lock_content(ARRAY(SELECT advertiser_id FROM added), false);
    FOR known IN
        SELECT DISTINCT ON (added.domain, added.advertiser_id, added.creative_id)
            added.domain AS target, other.content
        FROM added CROSS JOIN LATERAL (
            SELECT ad_content AS content FROM ad_content WHERE creative_id = added.creative_id
            OFFSET 0
        ) other
        WHERE (other.content).advertiser_id = added.advertiser_id
    LOOP
        said := known.content;
        -- The transcriber corrects a misread display URL by the domain that is known from now on.
        said.to_transcribe := said.to_transcribe OR (
            said.source = 'picture' AND said.display_url IS NOT NULL
            AND NOT starts_with(known.target, 'AR')
            AND said.named_domain IS DISTINCT FROM known.target
        ) IS true;
        PERFORM copy_content(said, known.target);
    END LOOP;
    RETURN NULL;
END
$$;

CREATE FUNCTION jobs_wait() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    NEW.turn := next_turn(NEW.pool, NEW.requester, NEW.id);
    RETURN NEW;
END
$$;

CREATE FUNCTION last_position() RETURNS bigint
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
    RETURN greatest(
        0, (SELECT max(position) FROM events), (SELECT max(position) FROM mentions),
        (SELECT max(position) FROM brand_ads), (SELECT max(position) FROM brand_findings)
    );
END
$$;

CREATE FUNCTION link_job_to_check() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    NEW.fetch_id := (SELECT id FROM fetches WHERE job_id = NEW.id);
    RETURN NEW;
END
$$;

CREATE FUNCTION lock_content(advertisers text[], is_writing boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    number integer;
BEGIN
    FOR number IN SELECT DISTINCT hashtext(id) & 255 FROM unnest(advertisers) id ORDER BY 1 LOOP
        IF is_writing THEN
            PERFORM pg_advisory_xact_lock(hashtext('ppcfetch.content'), number);
        ELSE
            PERFORM pg_advisory_xact_lock_shared(hashtext('ppcfetch.content'), number);
        END IF;
    END LOOP;
END
$$;

CREATE FUNCTION name_key(name text) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    SELECT left(lower(regexp_replace(normalize(name, NFKC),
        '[\s.,\u0001-\u001F\u007F-\u009F\u00AD\u200B-\u200F\u2028-\u202E\u2060-\u206F\uFEFF]', '', 'g'
    )), 100)
$$;

COMMENT ON FUNCTION name_key(name text) IS 'Returns a key for comparing advertisers'' names. It ignores case, spaces, full stops, commas and invisible characters, so "Oak, Inc." and "oak inc" get the same key.';

CREATE FUNCTION next_position() RETURNS bigint
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended('ppcfetch.positions', 0));
    RETURN nextval('positions');
END
$$;

CREATE FUNCTION next_turn(of_pool text, of_requester text, beside bigint) RETURNS bigint
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_sort TO 'off'
    AS $$
BEGIN
    RETURN greatest(
        (
            SELECT turn + 1 FROM jobs
            WHERE pool = of_pool AND requester = of_requester
                AND state IN ('queued', 'running') AND id <> beside
            ORDER BY pool DESC, requester DESC, turn DESC LIMIT 1
        ),
        coalesce(
            (
                SELECT max(turn) FROM jobs
                WHERE pool = of_pool AND state IN ('queued', 'running') AND admitted
                    AND NOT needs_permit AND id <> beside
            ),
            (
                SELECT turn FROM jobs
                WHERE pool = of_pool AND state = 'queued' AND NOT admitted AND NOT needs_permit
                    AND id <> beside
                ORDER BY pool, turn, id LIMIT 1
            ),
            0
        )
    );
END
$$;

CREATE FUNCTION note_misread_mention() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
    PERFORM note_revised_claim(NEW.domain, 'ad:' || NEW.creative_id)
    FROM mentions WHERE rival = NEW.domain AND creative_id = NEW.creative_id;
    RETURN NULL;
END
$$;

CREATE FUNCTION note_pause() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
DECLARE
    zone constant text := 'America/Los_Angeles';
BEGIN
    -- An ad that left the archive while it was running may never have paused.
    PERFORM FROM fetches
    WHERE id = OLD.last_fetch_id
        AND coalesce(as_of, finished_at) < OLD.last_shown + interval '71 hours';
    IF NOT FOUND THEN
        -- The added days shown say when the ad resumed between the two checks.
        INSERT INTO ad_pauses VALUES (
            NEW.domain, NEW.advertiser_id, NEW.creative_id,
            CAST(OLD.last_shown AT TIME ZONE zone AS date) + 1,
            greatest(
                CAST(least(NEW.resumed_after, NEW.last_shown) AT TIME ZONE zone AS date) - 1,
                CAST(NEW.last_shown AT TIME ZONE zone AS date)
                    - greatest(NEW.days_shown - OLD.days_shown, 1)
            )
        ) ON CONFLICT DO NOTHING;
    END IF;
    RETURN NULL;
END
$$;

CREATE FUNCTION note_revised_claim(of_domain text, revised text) RETURNS void
    LANGUAGE sql
    AS $$
    INSERT INTO revised_claims (domain, claim) VALUES (of_domain, revised)
    ON CONFLICT (domain, claim) DO UPDATE SET revised_at = excluded.revised_at
$$;

CREATE FUNCTION note_revised_event() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
    PERFORM note_revised_claim(NEW.domain, TG_ARGV[0] || NEW.id);
    RETURN NULL;
END
$$;

CREATE FUNCTION pieces(words text) RETURNS text[]
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    SELECT coalesce(array_agg(DISTINCT substr(lower(words), place, size)), '{}')
    FROM generate_series(1, greatest(length(words) - 1, 1)) AS place, generate_series(2, 3) AS size
    WHERE size = 3 OR place = 1 OR ascii(substr(words, place)) >= x'3040'::integer
$$;

CREATE FUNCTION queue_for_brands() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO brand_queue (domain, advertiser_id, creative_id, is_quiet)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id, (
        OLD.picture = NEW.picture AND NEW.source IS DISTINCT FROM 'script'
        AND coalesce(OLD.source = 'picture', OLD.picture_text IS NOT NULL)
    ) IS true);
    RETURN NULL;
END
$$;

CREATE FUNCTION queue_listed_rivals() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        IF NOT EXISTS (TABLE changed EXCEPT TABLE earlier) THEN
            RETURN NULL;
        END IF;
    END IF;
    INSERT INTO mention_queue (rival)
    SELECT domain FROM changed WHERE is_rival
    UNION
    SELECT domain FROM list_domains
    WHERE is_rival AND list_id IN (SELECT list_id FROM changed WHERE NOT is_rival);
    RETURN NULL;
END
$$;

CREATE FUNCTION queue_offers_of_move() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO offer_queue
    SELECT NEW.domain, NEW.advertiser_id, creative_id
    FROM unnest(
        ARRAY[NEW.creative_ids[1], NEW.old_creative_id, OLD.creative_ids[1], OLD.old_creative_id]
    ) AS creative_id
    WHERE creative_id IS NOT NULL AND NEW.advertiser_id IS NOT NULL
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END $$;

CREATE FUNCTION queue_offers_of_version() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF NEW.offer_topics <> '{}' OR OLD.offer_topics <> '{}' THEN
        INSERT INTO offer_queue VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id)
        ON CONFLICT DO NOTHING;
    END IF;
    RETURN NULL;
END $$;

CREATE FUNCTION queue_resumed() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO brand_queue (domain, advertiser_id, creative_id)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id);
    RETURN NULL;
END
$$;

CREATE FUNCTION queue_rivals_of_client() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO mention_queue (rival)
    SELECT rival.domain FROM list_domains client JOIN list_domains rival USING (list_id)
    WHERE client.domain = NEW.domain AND NOT client.is_rival AND rival.is_rival
    EXCEPT SELECT rival FROM mention_queue WHERE NOT is_quiet AND scan_after = '{"",""}';
    RETURN NULL;
END
$$;

CREATE FUNCTION queue_wording() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO wording_queue (domain, advertiser_id, creative_id, is_past)
    VALUES (NEW.domain, NEW.advertiser_id, NEW.creative_id, (
        OLD.picture = NEW.picture AND (OLD.picture_text IS NOT NULL OR OLD.source = 'picture')
        OR CASE WHEN TG_OP = 'UPDATE' AND strpos(CAST(words_of(NEW) AS text), U&'[\2026]') > 0 THEN
            words_without_name(words_of(OLD), hidden_pattern(NEW.advertiser_id)) = words_of(NEW)
        END
    ) IS true);
    RETURN NULL;
END
$$;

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
    UPDATE phrases SET text = text
    WHERE domain = ANY(targets) AND advertiser_id = advertiser;
    UPDATE ad_details SET details = details WHERE advertiser_id = advertiser;
    UPDATE suggestions SET advertisers = advertisers
    WHERE advertisers @> jsonb_build_array(jsonb_build_object('advertiser_id', advertiser));
END
$$;

CREATE FUNCTION revise() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    own text := pg_current_xact_id() || ' ' || extract(epoch FROM now());
    changed text := '';
BEGIN
    IF TG_ARGV[0] = 'domain' THEN
        changed := coalesce(NEW.domain, OLD.domain);
    ELSIF TG_OP = 'INSERT' THEN
        -- The pages of an advertiser's other domains say what else it pays for.
        PERFORM FROM domain_advertisers
        WHERE advertiser_id = NEW.advertiser_id AND domain <> NEW.domain LIMIT 1;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
    END IF;
    INSERT INTO revisions VALUES (changed, own) ON CONFLICT DO NOTHING;
    IF FOUND THEN
        DELETE FROM revisions WHERE domain = changed AND mark = ANY(ARRAY(
            SELECT mark FROM revisions WHERE domain = changed AND mark <> own FOR UPDATE SKIP LOCKED
        ));
    END IF;
    RETURN NULL;
END
$$;

CREATE FUNCTION share_content() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    target text;
BEGIN
    PERFORM lock_content(ARRAY[NEW.advertiser_id], true);
    FOR target IN
        SELECT domain FROM ads
        WHERE advertiser_id = NEW.advertiser_id AND creative_id = NEW.creative_id
            AND domain <> NEW.domain
    LOOP
        -- Not NEW: if one statement has changed several copies, all end up like the first.
        PERFORM copy_content(said, target) FROM ad_content said
        WHERE domain = NEW.domain AND advertiser_id = NEW.advertiser_id
            AND creative_id = NEW.creative_id;
    END LOOP;
    RETURN NULL;
END
$$;

CREATE FUNCTION shortened(word text) RETURNS text[]
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    SELECT array_agg(overlay(word PLACING '' FROM place FOR 1))
    FROM generate_series(1, length(word) + 1) AS place
$$;

COMMENT ON FUNCTION shortened(word text) IS 'Returns the word itself and each form of it with one letter removed: "oak" gives ak, ok, oa and oak. Words that differ by one letter share one of these forms, which is used to find mistyped domains.';

CREATE FUNCTION united(one text[], other text[]) RETURNS text[]
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
    SELECT CASE WHEN one IS NULL THEN other
        ELSE one || ARRAY(SELECT value FROM unnest(other) value WHERE value <> ALL(one)) END
$$;

CREATE FUNCTION without_hidden(suggested jsonb) RETURNS jsonb
    LANGUAGE sql
    AS $$
    SELECT to_jsonb(ARRAY(
        SELECT one FROM jsonb_array_elements(suggested) one
        WHERE hidden_pattern(one ->> 'advertiser_id') IS NULL
    ))
$$;

CREATE FUNCTION without_name(said text, pattern text) RETURNS text
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT regexp_replace(said, pattern, U&'[\2026]', 'gi')
$$;

CREATE FUNCTION words_of(ad ad_content) RETURNS jsonb
    LANGUAGE sql STABLE
    AS $$
    SELECT to_jsonb(words) FROM (
        SELECT ad.headline, ad.description, ad.display_url, ad.business, ad.call_to_action,
            ad.sitelinks, ad.landing_url, ad.video_id, ad.picture_text
    ) words
$$;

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

CREATE TABLE account_mail (
    id bigint NOT NULL,
    email text,
    is_new boolean NOT NULL,
    is_invitation boolean DEFAULT false NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    due_at timestamp with time zone DEFAULT now() NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    error text,
    change_id bigint,
    return_path text,
    CONSTRAINT account_mail_has_one_purpose CHECK ((num_nonnulls(email, change_id) = 1))
);

COMMENT ON TABLE account_mail IS 'One row is an e-mail about an account that is waiting to be sent: a password reset, a registration, an invitation or a change of address. Any link in it is created only when it is sent.';

COMMENT ON COLUMN account_mail.email IS 'The address to which a link for setting a password is sent. Null if the e-mail is about a change of address (see change_id).';

COMMENT ON COLUMN account_mail.is_new IS 'True if the e-mail was requested by a registration. If the address has no account yet, one is created just before the attempt to send the e-mail.';

COMMENT ON COLUMN account_mail.error IS 'The error from the last attempt to send the e-mail, if the site''s own mail server was at fault. Null if no attempt has failed, or the problem lay with the recipient.';

COMMENT ON COLUMN account_mail.change_id IS 'The change of address that the e-mail confirms or announces (address_changes.id). Null for an e-mail with a link for setting a password.';

COMMENT ON COLUMN account_mail.return_path IS 'The path of the page on this site that opens after the user has set a password. Null means the default page.';

ALTER TABLE account_mail ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE ad_days (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    format smallint NOT NULL,
    day date NOT NULL,
    started bigint DEFAULT 0 NOT NULL,
    ended bigint DEFAULT 0 NOT NULL
);

COMMENT ON TABLE ad_days IS 'One row counts the ads of one domain, advertiser and format that were first shown or last shown on one day. Rows with an empty advertiser_id hold the totals of all advertisers, so do not add them to the other rows.';

COMMENT ON COLUMN ad_days.advertiser_id IS 'The advertiser whose ads are counted. It is the empty string in rows that hold the totals of all advertisers.';

COMMENT ON COLUMN ad_days.format IS 'The format of the counted ads: 1 is text, 2 is image, 3 is video, and 0 is unknown.';

COMMENT ON COLUMN ad_days.day IS 'The day for which ads are counted, in US Pacific time. Ads whose date is unknown are counted under -infinity.';

COMMENT ON COLUMN ad_days.started IS 'The number of ads that were first shown on this day.';

COMMENT ON COLUMN ad_days.ended IS 'The number of ads whose latest known showing was on this day. This includes ads that are still running, which move to a later day when they are seen again.';

CREATE TABLE ad_details (
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    read_at timestamp with time zone DEFAULT now() NOT NULL,
    details jsonb NOT NULL,
    summary jsonb
);

COMMENT ON TABLE ad_details IS 'One row holds the data from one ad''s detail page in Google''s ad archive, such as its countries, variants and audience. Only ads whose details were requested have a row.';

COMMENT ON COLUMN ad_details.read_at IS 'When the ad''s detail page was last downloaded.';

COMMENT ON COLUMN ad_details.details IS 'The data from the ad''s detail page, as JSON. Gaps in the latest download are filled from earlier downloads. docs/database.md says where the keys are explained.';

COMMENT ON COLUMN ad_details.summary IS 'The part of the ad''s details that exports and the API provide, as JSON: its topic, its audience targeting and its impressions by country. Null if no summary has been stored.';

CREATE TABLE ad_pauses (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    first_day date NOT NULL,
    last_day date NOT NULL
);

COMMENT ON TABLE ad_pauses IS 'One row is a period of about a week or more in which an ad was not shown, after which it resumed. ppcfetch records the pauses that it observes, because Google''s ad archive does not list them.';

COMMENT ON COLUMN ad_pauses.first_day IS 'The first day on which the ad was not shown, in US Pacific time.';

COMMENT ON COLUMN ad_pauses.last_day IS 'The estimated last day of the ad''s pause, in US Pacific time.';

CREATE TABLE ad_versions (
    id bigint NOT NULL,
    fetch_id bigint NOT NULL,
    recorded_at timestamp with time zone DEFAULT now() NOT NULL,
    edited_on date,
    replaced_on date,
    ad_began_on date,
    ad_stopped_on date,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    pending text,
    picture bytea,
    phrase_ids integer[] NOT NULL,
    offer_topics integer[] NOT NULL,
    offer_phrase_ids integer[] NOT NULL,
    named_ids integer[] DEFAULT '{}'::integer[] NOT NULL,
    shown_until date,
    review_on date,
    longest_pause integer DEFAULT 0 NOT NULL,
    CONSTRAINT ad_versions_pending_check CHECK ((pending = ANY (ARRAY['news'::text, 'inherited'::text, 'first'::text, 'past'::text, 'corrected'::text])))
);

COMMENT ON TABLE ad_versions IS 'One row is one version of an ad''s text, stored as a list of phrases. A running ad normally gets a further row when ppcfetch finds a change in its text, or in the picture from which the text is read. Versions are compared to detect new offers and price changes.';

COMMENT ON COLUMN ad_versions.fetch_id IS 'The check under which changes found in this text are reported (fetches.id). It is normally the check that found the ad or, for an edited text, the latest complete check at the time.';

COMMENT ON COLUMN ad_versions.edited_on IS 'The day on which ppcfetch saw that the ad had been edited to this text. Null for the ad''s first known text.';

COMMENT ON COLUMN ad_versions.replaced_on IS 'The day on which ppcfetch saw that a newer text had replaced this one. Null for the ad''s current text.';

COMMENT ON COLUMN ad_versions.ad_began_on IS 'The day on which the ad was first shown, copied from the table ads. It is normally null until the ad stops or its text is replaced.';

COMMENT ON COLUMN ad_versions.ad_stopped_on IS 'The day on which a stopped ad was last shown, copied from the table ads. An ad counts as stopped after more than 7 days without being shown. Null if the ad has not stopped or has resumed, or if this text is waiting to be analysed.';

COMMENT ON COLUMN ad_versions.pending IS 'Marks a text that is waiting to be analysed for new offers and price changes, and says how to report the results: for example, "news" notifies users, and "past" only adds to the history. docs/database.md says where all values are explained. Null if no analysis is due.';

COMMENT ON COLUMN ad_versions.picture IS 'The hash of the picture from which OCR read the text when this row was created, or a placeholder if that picture was no longer known. Null if the text needed no OCR then.';

COMMENT ON COLUMN ad_versions.phrase_ids IS 'The phrases that make up this version of the ad''s text (phrases.id, within the same domain).';

COMMENT ON COLUMN ad_versions.offer_topics IS 'The offers that this text makes, such as a price or a discount. Each is given as the ID that all wordings of the offer share (phrases.topic).';

COMMENT ON COLUMN ad_versions.offer_phrase_ids IS 'For each offer in offer_topics, in the same order, the phrase that states the offer in this text (phrases.id).';

COMMENT ON COLUMN ad_versions.named_ids IS 'The phrases that events use to quote this text''s offers (phrases.id). Unlike the phrases in phrase_ids, these can include context, so that "From $80" is quoted as "Tents - From $80". The array is empty if the text has no offers or is waiting to be analysed.';

COMMENT ON COLUMN ad_versions.shown_until IS 'The last day on which the ad showed this text. For a replaced text, it is normally the day before ppcfetch noticed the change, or the ad''s last day if that is earlier. Null while the text is waiting to be analysed. Also null if this is the ad''s current text and it was shown less than 3 days before the domain''s last complete check.';

COMMENT ON COLUMN ad_versions.review_on IS 'The day on which a worker should next decide whether the phrases in this text, such as "20% off", have disappeared from the domain''s ads or have reappeared. A review is planned when the ad stops showing this text or shows it again. Null if none is planned.';

COMMENT ON COLUMN ad_versions.longest_pause IS 'The longest pause that ppcfetch has observed in the showing of this text, in days. It is 0 if none was observed.';

ALTER TABLE ad_versions ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;

CREATE TABLE address_changes (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    old_email text NOT NULL,
    new_email text NOT NULL,
    token_hash bytea,
    expires_at timestamp with time zone DEFAULT now() NOT NULL,
    is_done boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE address_changes IS 'One row is a requested or completed change of a user''s e-mail address. It is kept while its confirmation link is valid, or an e-mail about it is waiting to be sent.';

COMMENT ON COLUMN address_changes.token_hash IS 'The SHA-256 hash of the token in the link that confirms the new address. Null until that e-mail is prepared, and for a completed change.';

COMMENT ON COLUMN address_changes.is_done IS 'True if the user''s e-mail address has been changed; the row then serves to notify the old address. False while the new address awaits confirmation.';

ALTER TABLE address_changes ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE ads (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    format smallint NOT NULL,
    first_shown timestamp with time zone,
    last_shown timestamp with time zone,
    days_shown integer,
    preview_kind smallint NOT NULL,
    preview_url text,
    preview_width integer,
    preview_height integer,
    first_fetch_id bigint NOT NULL,
    last_fetch_id bigint NOT NULL,
    changed_fetch_id bigint,
    resumed_after timestamp with time zone
);

COMMENT ON TABLE ads IS 'One row is an ad that Google''s ad archive has listed for a domain, with its format and dates. Its text is in ad_content. An ad has a row for each domain or advertiser under which it was found, so count distinct ads when you query several domains.';

COMMENT ON COLUMN ads.domain IS 'The domain whose look-up found the ad (domains.domain). If the ad was found by looking up its advertiser, this is the advertiser''s ID, which begins with AR.';

COMMENT ON COLUMN ads.advertiser_id IS 'The advertiser that pays for the ad (advertisers.advertiser_id).';

COMMENT ON COLUMN ads.creative_id IS 'Google''s ID of the ad, which is CR followed by digits. Together with advertiser_id, it identifies the ad across domains.';

COMMENT ON COLUMN ads.format IS 'The ad''s format: 1 is text, 2 is image, 3 is video, and 0 is unknown.';

COMMENT ON COLUMN ads.first_shown IS 'When Google first showed the ad. Convert it to the time zone America/Los_Angeles to get the day that the site displays. Null if Google gave no date.';

COMMENT ON COLUMN ads.last_shown IS 'When Google last showed the ad, as of the last check that found it. Convert it to the time zone America/Los_Angeles to get the day that the site displays. Null if Google gave no date.';

COMMENT ON COLUMN ads.days_shown IS 'The number of days on which Google showed the ad. The days need not be consecutive. Null if Google gave no number.';

COMMENT ON COLUMN ads.preview_kind IS 'The form in which Google publishes the ad''s preview: 1 is a picture, 2 is a script that draws the ad, 3 is a web page, and 0 means that there is no preview.';

COMMENT ON COLUMN ads.preview_url IS 'The URL of the ad''s preview: the picture, script or web page that shows what the ad looks like. Null if there is no preview.';

COMMENT ON COLUMN ads.preview_width IS 'The width of the ad''s preview, in CSS pixels. Null if Google gave no size, as for previews that are scripts.';

COMMENT ON COLUMN ads.preview_height IS 'The height of the ad''s preview, in CSS pixels. Null if Google gave no size, as for previews that are scripts.';

COMMENT ON COLUMN ads.first_fetch_id IS 'The check that first found the ad under this domain (fetches.id). If that check has been deleted, fetch_times still has its end time.';

COMMENT ON COLUMN ads.last_fetch_id IS 'The check that last found the ad under this domain (fetches.id). If that check has been deleted, fetch_times still has its end time.';

COMMENT ON COLUMN ads.changed_fetch_id IS 'The last check (fetches.id) that found a change in the ad''s format, first-shown time, kind of preview or preview picture. Null if no check has found such a change.';

COMMENT ON COLUMN ads.resumed_after IS 'When the last complete check ended before the ad was found to have resumed. An ad counts as resumed if it had no known showing for about three days before that check, and its last_shown then changed. Null if no resumption is recorded.';

CREATE TABLE advertisers (
    advertiser_id text NOT NULL COLLATE "C",
    name text,
    first_seen_at timestamp with time zone DEFAULT now() NOT NULL,
    hidden boolean DEFAULT false NOT NULL,
    legal_name text,
    country text,
    verified boolean,
    political boolean DEFAULT false NOT NULL,
    profile_at timestamp with time zone
);

COMMENT ON TABLE advertisers IS 'One row is an advertiser: a Google account that pays for ads. An advertiser has one row, however many domains it advertises.';

COMMENT ON COLUMN advertisers.advertiser_id IS 'Google''s ID of the advertiser, which is AR followed by digits.';

COMMENT ON COLUMN advertisers.name IS 'The advertiser''s name as Google''s ad archive last gave it. Null if it is unknown, or if an operator has hidden it.';

COMMENT ON COLUMN advertisers.first_seen_at IS 'When ppcfetch created this row. This is not when the advertiser began to advertise.';

COMMENT ON COLUMN advertisers.hidden IS 'True if an operator has hidden the advertiser''s name, for example at a private person''s request. Triggers then keep name and legal_name null, and remove the name from stored ad texts.';

COMMENT ON COLUMN advertisers.legal_name IS 'The legal name in the advertiser''s profile at Google. Null if it is unknown, or if an operator has hidden the advertiser''s name.';

COMMENT ON COLUMN advertisers.country IS 'The two-letter ISO code of the country where the advertiser is based. Null if it is unknown.';

COMMENT ON COLUMN advertisers.verified IS 'True if Google marks the advertiser''s identity as verified. Null if that is unknown.';

COMMENT ON COLUMN advertisers.political IS 'True if Google lists the account as a political advertiser. False if it does not, or if that is unknown.';

COMMENT ON COLUMN advertisers.profile_at IS 'When Google last answered with the advertiser''s profile (legal name, country and verification), or reported that there is none. Null if the profile has yet to be downloaded. Unhiding the advertiser''s name resets this to null.';

CREATE TABLE alarms (
    name text NOT NULL,
    message text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL,
    began_at timestamp with time zone,
    ended_at timestamp with time zone,
    posted_at timestamp with time zone
);

COMMENT ON TABLE alarms IS 'One row is an operational problem that ppcfetch has detected, such as a full disk. If the problem outlasts a grace period, it becomes an alarm and operators are notified.';

COMMENT ON COLUMN alarms.since IS 'When the problem began, as far as ppcfetch can tell.';

COMMENT ON COLUMN alarms.began_at IS 'When the problem outlasted its grace period and became an alarm. Null during the grace period.';

COMMENT ON COLUMN alarms.ended_at IS 'When the problem was found to be over. Null while the problem lasts. An ended alarm is kept only while operators still need to be told of its end.';

COMMENT ON COLUMN alarms.posted_at IS 'When operators were notified of the alarm. It is also set, without any message, if no webhook or e-mail is set up for alarms. Null until then.';

CREATE TABLE api_keys (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    name text NOT NULL,
    prefix text NOT NULL,
    key_hash bytea NOT NULL,
    may_request boolean DEFAULT false NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    used_at timestamp with time zone
);

COMMENT ON TABLE api_keys IS 'One row is a key with which a user''s programs can call the API.';

COMMENT ON COLUMN api_keys.prefix IS 'The first characters of the API key, which are displayed so that the user can tell their keys apart.';

COMMENT ON COLUMN api_keys.key_hash IS 'The SHA-256 hash of the API key. The key itself is not stored.';

COMMENT ON COLUMN api_keys.may_request IS 'True if the API key may also make changes, such as requesting checks and editing lists. False if it may only read.';

ALTER TABLE api_keys ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE audit (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    target text NOT NULL,
    reason text
);

COMMENT ON TABLE audit IS 'One row is an entry in the audit log, such as an operator''s action, a sign-in or a change to an account.';

COMMENT ON COLUMN audit.who IS 'To whom the action is attributed: an e-mail address, a label such as "user 7", or the operating system''s user name for a command. For a failed sign-in, it is the account that somebody tried to sign in to.';

COMMENT ON COLUMN audit.target IS 'What the action was applied to, such as "job 12", "user 7" or "pool bulk".';

COMMENT ON COLUMN audit.reason IS 'The reason given for the action, or further details about it. Null if there are none.';

ALTER TABLE audit ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE blocks (
    egress text NOT NULL,
    of_previews boolean NOT NULL,
    strikes integer NOT NULL,
    rest_until timestamp with time zone NOT NULL,
    tried_at timestamp with time zone,
    lifted_at timestamp with time zone,
    reason text NOT NULL
);

COMMENT ON TABLE blocks IS 'One row is the latest block, such as a captcha, that Google has imposed on one of our network routes (a proxy or the direct connection). Searches for ads and downloads of previews have separate rows.';

COMMENT ON COLUMN blocks.egress IS 'The name of the network route that Google blocked: a proxy, or "direct" for the direct connection.';

COMMENT ON COLUMN blocks.of_previews IS 'True if Google blocked downloads of ad previews, and false if it blocked searches for ads.';

COMMENT ON COLUMN blocks.strikes IS 'How many times in a row Google has blocked this network route. Repeated blocks lengthen the cooldown. The count restarts if the route has worked for a day before the next block.';

COMMENT ON COLUMN blocks.rest_until IS 'When the cooldown after the block ends. Until then, ppcfetch sends no requests of the blocked kind (searches or preview downloads) over this network route.';

COMMENT ON COLUMN blocks.tried_at IS 'When a single trial request was last allowed after the cooldown, to test whether the block is over. Null if there has been no trial yet.';

COMMENT ON COLUMN blocks.lifted_at IS 'When a trial request succeeded, which ended the block. Null while the block lasts.';

CREATE TABLE brand_ads (
    alert_id bigint NOT NULL,
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    word text NOT NULL,
    quote text NOT NULL,
    from_picture boolean NOT NULL,
    found_at timestamp with time zone NOT NULL,
    is_new boolean NOT NULL,
    "position" bigint
);

COMMENT ON TABLE brand_ads IS 'One row is an ad in whose text a brand alert has found one of its brand words.';

COMMENT ON COLUMN brand_ads.quote IS 'The passage in which the brand word was found, which may differ from the ad''s current text. It can be replaced when OCR reads the ad''s picture again, or when the ad resumes after a long gap.';

COMMENT ON COLUMN brand_ads.from_picture IS 'True if the passage with the brand word was read from a picture by OCR, and so may have errors.';

COMMENT ON COLUMN brand_ads.is_new IS 'True if the ad counted as new when the brand word was found, mainly because it had recently started, resumed or been edited. The first notification about an advertiser''s ads can include old ads too; later notifications include only new ads.';

COMMENT ON COLUMN brand_ads."position" IS 'A serial number that is used to decide whether the user has already been told of the ad. It comes from the same sequence as events.position, and is assigned at commit, and again if the ad resumes after a long gap.';

CREATE TABLE brand_alerts (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    words text[] NOT NULL,
    searches text[] NOT NULL,
    changed_at timestamp with time zone DEFAULT now() NOT NULL,
    scan_after text[] DEFAULT '{"","",""}'::text[],
    scanned bigint DEFAULT 0 NOT NULL,
    planned_at timestamp with time zone,
    news_at timestamp with time zone,
    created_at timestamp with time zone DEFAULT now()
);

COMMENT ON TABLE brand_alerts IS 'One row is a user''s brand alert: a continuing search for other advertisers and domains that use the user''s brand in their names or ads.';

COMMENT ON COLUMN brand_alerts.domain IS 'The brand''s own domain.';

COMMENT ON COLUMN brand_alerts.words IS 'The brand words to look for, such as the company''s name.';

COMMENT ON COLUMN brand_alerts.searches IS 'The spellings of the brand words that are sent to Google''s search for advertiser and domain names (suggestions.text).';

COMMENT ON COLUMN brand_alerts.changed_at IS 'When the alert was created, or its brand words were last changed.';

COMMENT ON COLUMN brand_alerts.scan_after IS 'The cursor of the alert''s search through all stored ads: the domain, advertiser ID and creative ID of the last ad searched. It is three empty strings at the start, and null once the search has finished. Changing the brand words restarts the search.';

COMMENT ON COLUMN brand_alerts.scanned IS 'The number of already stored ads that have been searched since the alert''s brand words were last changed.';

COMMENT ON COLUMN brand_alerts.planned_at IS 'When a worker last refreshed the alert. A refresh adds findings from Google''s search for advertiser and domain names, and chooses which findings to check regularly. Null if a refresh is due at once, for example because the brand words have changed.';

COMMENT ON COLUMN brand_alerts.news_at IS 'When the alert last found something that a notification may report. Null if it has found nothing of the kind.';

COMMENT ON COLUMN brand_alerts.created_at IS 'When the alert was created. Null if that was before ppcfetch recorded this time.';

ALTER TABLE brand_alerts ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE brand_findings (
    alert_id bigint NOT NULL,
    target text NOT NULL COLLATE "C",
    name text,
    named text,
    found_at timestamp with time zone NOT NULL,
    said_at timestamp with time zone,
    review text,
    check_every interval,
    "position" bigint,
    CONSTRAINT brand_findings_review_check CHECK ((review = ANY (ARRAY['own'::text, 'partner'::text, 'other'::text, 'unrelated'::text])))
);

COMMENT ON TABLE brand_findings IS 'One row is an advertiser or a domain in whose name or ads a brand alert has found a brand word. The row can remain after the match is gone, for example to keep the user''s review.';

COMMENT ON COLUMN brand_findings.target IS 'The domain, or the ID of the advertiser, that uses the brand word.';

COMMENT ON COLUMN brand_findings.name IS 'The advertiser''s name as returned by Google''s search by name. Null for a domain, for an advertiser that was found only through its ads, and for a hidden name.';

COMMENT ON COLUMN brand_findings.named IS 'The brand word that occurs in the name of the advertiser or domain. Null if the finding is not based on its name, or if an operator has hidden the advertiser''s name.';

COMMENT ON COLUMN brand_findings.said_at IS 'When the alert first found a brand word in one of this advertiser''s ads. The placeholder 1970-01-01 means that the match came from reprocessing an old ad, and is not reported as news. Null if the finding has no matching ad.';

COMMENT ON COLUMN brand_findings.review IS 'How the user has classified the finding. For a domain, it is "own" (the brand itself), "partner", "other" (a third party) or "unrelated" (a coincidental match). For an advertiser, only "unrelated" is stored here, and the other three are in the table verdicts. Null if no classification is stored here.';

COMMENT ON COLUMN brand_findings.check_every IS 'The interval at which the alert asks for the ads of this advertiser or domain to be fetched: 1 day or 7 days. The actual checks can be less frequent. Null if the alert asks for no regular checks.';

COMMENT ON COLUMN brand_findings."position" IS 'A serial number that is used to decide whether the user has already been told of the finding. It is assigned at commit, from the same sequence as events.position.';

CREATE TABLE brand_queue (
    id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    is_quiet boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE brand_queue IS 'One row is an ad that a worker has yet to search for the words of all brand alerts. Triggers add an ad when it gets new text, or resumes after a long gap.';

COMMENT ON COLUMN brand_queue.is_quiet IS 'True if the ad was queued only because ppcfetch has reprocessed it, for example by reading the same picture again with OCR. Matches are then stored or corrected, but do not count as new.';

ALTER TABLE brand_queue ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE fetches (
    id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    state text DEFAULT 'active'::text NOT NULL,
    reason text NOT NULL,
    asked_by bigint,
    asked_at timestamp with time zone DEFAULT now() NOT NULL,
    started_at timestamp with time zone,
    finished_at timestamp with time zone,
    total_lower bigint,
    total_upper bigint,
    pages bigint DEFAULT 0 NOT NULL,
    found bigint DEFAULT 0 NOT NULL,
    new bigint DEFAULT 0 NOT NULL,
    changed bigint DEFAULT 0 NOT NULL,
    unseen bigint,
    warnings bigint DEFAULT 0 NOT NULL,
    error text,
    kind text DEFAULT 'full'::text NOT NULL,
    until timestamp with time zone,
    start_mark timestamp with time zone,
    in_order boolean DEFAULT true NOT NULL,
    shrunk boolean DEFAULT false NOT NULL,
    job_id bigint,
    also_wanted boolean DEFAULT false NOT NULL,
    barren bigint DEFAULT 0 NOT NULL,
    is_paced boolean DEFAULT false NOT NULL,
    lost bigint DEFAULT 0 NOT NULL,
    postpones_full boolean DEFAULT false NOT NULL,
    is_doubted boolean DEFAULT false NOT NULL,
    needs_consent boolean DEFAULT false NOT NULL,
    broke_off boolean DEFAULT false NOT NULL,
    promoted_at timestamp with time zone,
    promoted_by bigint,
    promoted_from text,
    as_of timestamp with time zone,
    has_recent_gap boolean DEFAULT false NOT NULL,
    fills_gap boolean DEFAULT false NOT NULL,
    CONSTRAINT fetches_kind_check CHECK ((kind = ANY (ARRAY['full'::text, 'refresh'::text]))),
    CONSTRAINT fetches_state_check CHECK ((state = ANY (ARRAY['active'::text, 'done'::text, 'partial'::text, 'failed'::text, 'cancelled'::text])))
);

COMMENT ON TABLE fetches IS 'One row is a check, which the code calls a fetch: one update of a domain''s or an advertiser''s ads from Google''s ad archive. It records who requested the check, its progress and its result. A domain has at most one active check.';

COMMENT ON COLUMN fetches.id IS 'The ID of the check. Checks that were created later have higher IDs.';

COMMENT ON COLUMN fetches.domain IS 'The domain whose ads are fetched, or the advertiser''s ID if an advertiser was looked up directly (domains.domain).';

COMMENT ON COLUMN fetches.state IS 'The status of the check: "active" (queued or running), "done" (complete), "partial" (ended early, for example at its spending limit), "failed" (ended with an error and no result) or "cancelled".';

COMMENT ON COLUMN fetches.reason IS 'What requested the check: "person" (a user), "command" (the command line), "import" (a bulk import or a list of domains) or "schedule" (the scheduler of automatic checks). It changes to "schedule" if the scheduler resumes an unfinished check.';

COMMENT ON COLUMN fetches.asked_by IS 'The user (users.id) who requested the check, or who has taken it over, or for whom the scheduler runs it. The ID remains after the account is deleted. Null if the check is attributed to no user, as is usual for checks from the command line.';

COMMENT ON COLUMN fetches.asked_at IS 'When the check was requested. It is reset if the scheduler later resumes the unfinished check for a user who watches the domain.';

COMMENT ON COLUMN fetches.started_at IS 'When a worker began the attempt that stored the check''s first page of results. Null until that page is stored.';

COMMENT ON COLUMN fetches.finished_at IS 'When the check ended, whatever its result. Null while it is queued or running.';

COMMENT ON COLUMN fetches.total_lower IS 'The lower bound of the number of ads that Google''s ad archive reported during this check. The archive gives large counts as a range, such as 200 to 300. Null if it reported no count.';

COMMENT ON COLUMN fetches.total_upper IS 'The upper bound of the number of ads that Google''s ad archive reported during this check. The archive gives large counts as a range, such as 200 to 300. Null if it reported no count.';

COMMENT ON COLUMN fetches.pages IS 'The number of result pages that the check has stored, each with up to 100 ads. A page that was read twice counts twice.';

COMMENT ON COLUMN fetches.found IS 'The number of distinct ads that the check has found, whether or not they were already stored.';

COMMENT ON COLUMN fetches.new IS 'The number of ads found by the check that were not yet stored for the domain. These ads need not have started recently.';

COMMENT ON COLUMN fetches.changed IS 'The number of already stored ads for which the check found a different format, first-shown time, kind of preview or preview picture.';

COMMENT ON COLUMN fetches.unseen IS 'The number of the domain''s stored ads that this check did not find in Google''s ad archive. Null unless the check has finished and is certain to have seen the archive''s whole list.';

COMMENT ON COLUMN fetches.warnings IS 'The number of warnings from parsing the check''s result pages, for example about a row that had to be dropped or repaired.';

COMMENT ON COLUMN fetches.error IS 'The message that says why the check failed or ended early. Null if the check is active, complete or cancelled. A partial check that was meant to read only the newest ads may also have no message.';

COMMENT ON COLUMN fetches.kind IS 'How much the check reads: "full" for the domain''s whole list of ads, or "refresh" for only the recently shown ads. A refresh becomes "full" if it turns out to read the whole list.';

COMMENT ON COLUMN fetches.until IS 'The cut-off for a check of only the recent ads: it may stop when it reaches ads that were last shown before this time. Null if the check is meant to read all ads.';

COMMENT ON COLUMN fetches.start_mark IS 'The newest last-shown time (ads.last_shown) on the check''s first result page, ignoring isolated ads that are out of order, and capped at asked_at. It is used to decide how far back the next check must read. Null if that page has not been stored, or had no dated ads.';

COMMENT ON COLUMN fetches.in_order IS 'True as long as Google has returned the check''s ads in the expected order, most recently shown first. Isolated ads that are out of order are tolerated. If false, the check has to read the whole list to be complete.';

COMMENT ON COLUMN fetches.shrunk IS 'True if the check suspects that a large set of ads was removed from Google''s ad archive: it expected 20 or more ads (running ads, or ads in total), and found fewer than 5% of that number from the same advertisers. Such a check creates no events, because the archive may be at fault. False for a check that confirms the removal; see the column lost.';

COMMENT ON COLUMN fetches.job_id IS 'The job that performs the check (jobs.id). A check gets a new job when it is continued after reaching its spending limit. The job of an old check may have been deleted.';

COMMENT ON COLUMN fetches.also_wanted IS 'True if a command, an import, a list or the scheduler joined this check instead of starting another for the same domain. It is reset to false if the scheduler resumes the unfinished check.';

COMMENT ON COLUMN fetches.barren IS 'How many of the check''s latest result pages in a row were empty or only repeated ads from its earlier pages. It is used to detect a list of results that never ends.';

COMMENT ON COLUMN fetches.is_paced IS 'True if the check counts against the part of the site''s request budget that is set aside for automatic checks.';

COMMENT ON COLUMN fetches.lost IS 'The number of ads that have disappeared, if this check confirmed that almost all of the domain''s running ads were removed from Google''s ad archive. Otherwise it is 0.';

COMMENT ON COLUMN fetches.postpones_full IS 'True if the domain was due for a check of all its ads, but the scheduler requested only the recent ads to save on the budget for automatic checks. It is reset to false if the check stops and is continued for a domain that has never had a complete check.';

COMMENT ON COLUMN fetches.is_doubted IS 'True if the check found none or almost none of the ads that it expected, and left it to a later check to confirm that they were removed from Google''s ad archive.';

COMMENT ON COLUMN fetches.needs_consent IS 'True if the check stopped with ads still unread, normally at its spending limit. If it is the domain''s latest check, it can continue once somebody agrees to the cost.';

COMMENT ON COLUMN fetches.broke_off IS 'True if Google''s list of ads ended below its total, or had an unusable page. The check then ends as "partial", or as "done" if the previous check broke off too.';

COMMENT ON COLUMN fetches.promoted_at IS 'The time from which the check counts towards the usage limits of the user in promoted_by. If promoted_by is null, it is when the check was given priority from the command line. Null if neither is recorded.';

COMMENT ON COLUMN fetches.promoted_by IS 'A user (users.id) whose usage limits the check counts towards, in addition to asked_by. This user either asked for a background check to get priority, or pays for part of the check. Null if there is no such user.';

COMMENT ON COLUMN fetches.promoted_from IS 'The check''s previous requester (jobs.requester), saved when a background check gets priority because a user opens the domain''s page. A value here means that the user in promoted_by only visited the page, rather than asking for priority. Null if no such visitor is recorded.';

COMMENT ON COLUMN fetches.as_of IS 'When a delayed check read the top of Google''s list of ads. Its result describes that time. Null if the result describes finished_at, or if the check has not ended.';

COMMENT ON COLUMN fetches.has_recent_gap IS 'True if the check may have missed running ads, so that it proves nothing about ads that have stopped or gone.';

COMMENT ON COLUMN fetches.fills_gap IS 'True if the check has read ads that earlier complete checks had missed. Old ads that it finds are not new.';

CREATE VIEW complete_checks AS
 SELECT id,
    domain,
    finished_at,
    kind,
    start_mark,
    is_doubted,
    COALESCE(as_of, finished_at) AS checked_at,
    has_recent_gap
   FROM fetches
  WHERE ((state = 'done'::text) AND (NOT shrunk));

COMMENT ON VIEW complete_checks IS 'One row is a check of a domain''s ads (a row of fetches) that ran to its end. Checks that found suspiciously few ads (fetches.shrunk) are left out.';

CREATE TABLE domains (
    domain text NOT NULL COLLATE "C",
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    checked_at timestamp with time zone,
    attempted_at timestamp with time zone,
    complete_fetch_id bigint,
    total_lower bigint,
    total_upper bigint,
    ads bigint DEFAULT 0 NOT NULL,
    text_ads bigint DEFAULT 0 NOT NULL,
    image_ads bigint DEFAULT 0 NOT NULL,
    video_ads bigint DEFAULT 0 NOT NULL,
    advertisers bigint DEFAULT 0 NOT NULL,
    mark timestamp with time zone,
    walked_at timestamp with time zone,
    walked_ads bigint,
    title text,
    walked_in bigint,
    agreed_ads bigint DEFAULT 0 NOT NULL,
    continued_at timestamp with time zone,
    doubted_from timestamp with time zone,
    partly_read_at timestamp with time zone,
    early_count bigint,
    early_count_day date,
    is_early_count_exact boolean DEFAULT false NOT NULL,
    stays_short boolean DEFAULT false NOT NULL,
    gap_before timestamp with time zone,
    gap_after timestamp with time zone,
    may_be_cut_since timestamp with time zone
);

COMMENT ON TABLE domains IS 'One row is a domain whose ads somebody has asked ppcfetch to fetch, with its totals and the times of its latest checks. A check is one update of its ads from Google''s ad archive. An advertiser that is looked up directly also has a row here, under its ID.';

COMMENT ON COLUMN domains.domain IS 'The registrable domain in ASCII (Punycode), such as example.com. For an advertiser that is looked up directly, this is the advertiser''s ID, which begins with AR.';

COMMENT ON COLUMN domains.created_at IS 'When this row was created by a request for the domain''s ads.';

COMMENT ON COLUMN domains.checked_at IS 'The time that the domain''s last complete check describes: its end or, if it was delayed, when it read the most recently shown ads. A complete check is any row of fetches with the state "done", even one that only had to read the recent ads. Null if there has been none.';

COMMENT ON COLUMN domains.attempted_at IS 'When the last check of the domain''s ads ended, whether or not it succeeded. Cancelling a bulk import leaves this time unchanged. Null if no end has been recorded.';

COMMENT ON COLUMN domains.complete_fetch_id IS 'The latest complete check of the domain''s ads (fetches.id). Null if no check has been completed yet.';

COMMENT ON COLUMN domains.total_lower IS 'The lower bound of the number of ads that Google''s ad archive last reported for the domain. The archive gives large counts as a range, such as 200 to 300. Null if it has reported no count.';

COMMENT ON COLUMN domains.total_upper IS 'The upper bound of the number of ads that Google''s ad archive last reported for the domain. The archive gives large counts as a range, such as 200 to 300. Null if it has reported no count.';

COMMENT ON COLUMN domains.ads IS 'The number of ads stored for the domain, including ads that are no longer shown.';

COMMENT ON COLUMN domains.text_ads IS 'The number of text ads stored for the domain, including ads that are no longer shown.';

COMMENT ON COLUMN domains.image_ads IS 'The number of image ads stored for the domain, including ads that are no longer shown.';

COMMENT ON COLUMN domains.video_ads IS 'The number of video ads stored for the domain, including ads that are no longer shown.';

COMMENT ON COLUMN domains.advertisers IS 'The number of advertisers with stored ads for the domain, including those that have stopped advertising.';

COMMENT ON COLUMN domains.mark IS 'The time up to which the domain''s stored ads are considered complete, copied from fetches.start_mark of the last complete check. The next check can skip most ads that were last shown before this time. Null if no reliable time is known.';

COMMENT ON COLUMN domains.walked_at IS 'When a check last finished reading the domain''s whole list of ads, not only the recent ones. A check that found a large, unconfirmed loss of ads (fetches.shrunk) does not count. Null if none is recorded.';

COMMENT ON COLUMN domains.walked_ads IS 'The number of ads found by the last check that read the domain''s whole list of ads. A check that found an unconfirmed loss of ads (fetches.is_doubted) does not count. Null if none is recorded.';

COMMENT ON COLUMN domains.title IS 'The Unicode spelling of an internationalised domain, such as bücher.example. Null if it would be the same as the column domain.';

COMMENT ON COLUMN domains.walked_in IS 'The last check (fetches.id) that read the domain''s whole list of ads and whose result was trusted (see fetches.is_doubted). It is the baseline for noticing that ads have disappeared from Google''s ad archive. Null if none is recorded.';

COMMENT ON COLUMN domains.agreed_ads IS 'The largest number of ads that one complete check of the domain has found. A later check may read this many ads without asking a user to agree to the cost.';

COMMENT ON COLUMN domains.continued_at IS 'When the scheduler last resumed an unfinished check of the domain, or a user last stopped a check by withdrawing consent to its cost. It is used to space out automatic attempts to resume. Null if neither is recorded.';

COMMENT ON COLUMN domains.doubted_from IS 'A cut-off time, set when a check suspects that the domain''s ads were removed from Google''s ad archive. To test the suspicion, later checks look again for the ads that were last shown at or after this time. Null if there is no suspicion, or no cut-off could be determined.';

COMMENT ON COLUMN domains.partly_read_at IS 'When a check last ended with some ads stored and the rest left unread because of their cost, for example at a spending limit. Null if no such check is recorded, or if the domain has had a complete check.';

COMMENT ON COLUMN domains.early_count IS 'A provisional number of running ads, counted by an incomplete check of a domain that has never been checked completely. Ignore it once checked_at is set. Null if no such count was made.';

COMMENT ON COLUMN domains.early_count_day IS 'The day, in US Pacific time, for which the provisional number of running ads in early_count was counted. Null if no such count was made.';

COMMENT ON COLUMN domains.is_early_count_exact IS 'True if the provisional count in early_count includes all running ads of the domain. False if it is only a lower bound, or if there is no count.';

COMMENT ON COLUMN domains.stays_short IS 'True if Google''s list of the domain''s ads keeps breaking off, or may have been cut (see may_be_cut_since), so that counts of its ads are lower bounds. A check that reads the whole list resets it.';

COMMENT ON COLUMN domains.gap_before IS 'Ads that were last shown before this time may be missing, because no check has got all of Google''s list. Null if a check has read the older ads.';

COMMENT ON COLUMN domains.gap_after IS 'If not null, the last complete check may have missed running ads, so that counts are lower bounds, and the ads'' last-shown dates are reliable only up to this time.';

COMMENT ON COLUMN domains.may_be_cut_since IS 'The time of the domain''s first complete check, if Google''s list ended on a full page, such as after 200 of "200 to 300" ads, and no later check has shown whether more ads follow. Otherwise null. It has no meaning unless stays_short is true.';

CREATE VIEW check_sizes AS
 SELECT domains.domain,
    domains.mark,
    domains.walked_at,
    domains.checked_at,
        CASE
            WHEN ((domains.doubted_from IS NOT NULL) AND ( SELECT fetches.is_doubted
               FROM fetches
              WHERE ((fetches.domain = domains.domain) AND (fetches.state = 'done'::text) AND (fetches.id < domains.complete_fetch_id))
              ORDER BY fetches.id DESC
             LIMIT 1)) THEN COALESCE(domains.total_lower, walked.ads)
            ELSE GREATEST(walked.ads, domains.total_lower)
        END AS ads,
    GREATEST(walked.ads, domains.agreed_ads) AS agreed_ads,
    COALESCE(previous.requests, (1)::bigint) AS previous_requests,
        CASE
            WHEN ((previous.kind = 'full'::text) AND (previous.pages > 1)) THEN ( SELECT (1 + (floor((COALESCE(sum(ad_days.ended), (0)::numeric) / (100)::numeric)))::bigint)
               FROM ad_days
              WHERE ((ad_days.domain = domains.domain) AND (ad_days.advertiser_id = ''::text) AND (ad_days.day >= ((previous.checked_at)::date - 4))))
            ELSE COALESCE(previous.requests, (1)::bigint)
        END AS short_requests,
    domains.doubted_from,
    ( SELECT (COALESCE(sum(ad_days.ended), (0)::numeric))::bigint AS "coalesce"
           FROM ad_days
          WHERE ((ad_days.domain = domains.domain) AND (ad_days.advertiser_id = ''::text) AND (ad_days.day >= ((domains.checked_at)::date - 4)))) AS running_ads
   FROM ((domains
     CROSS JOIN LATERAL ( SELECT
                CASE
                    WHEN (domains.checked_at IS NULL) THEN (0)::bigint
                    ELSE COALESCE(domains.walked_ads, domains.ads)
                END AS ads) walked)
     LEFT JOIN LATERAL ( SELECT fetches.kind,
            fetches.pages,
            COALESCE(fetches.as_of, fetches.finished_at) AS checked_at,
            (GREATEST(fetches.pages, (1)::bigint) + ((fetches.found = 0))::integer) AS requests
           FROM fetches
          WHERE (fetches.id =
                CASE
                    WHEN (domains.doubted_from IS NULL) THEN domains.complete_fetch_id
                    ELSE ( SELECT max(complete_checks.id) AS max
                       FROM complete_checks
                      WHERE ((complete_checks.domain = domains.domain) AND (NOT complete_checks.is_doubted)))
                END)
         OFFSET 0) previous ON (true));

COMMENT ON VIEW check_sizes IS 'One row holds the figures from which ppcfetch estimates how many requests the next check of a domain''s ads will need.';

COMMENT ON COLUMN check_sizes.mark IS 'A copy of domains.mark: the time up to which the domain''s stored ads are considered complete. The next check can skip most ads that were last shown before this time. Null if no reliable time is known.';

COMMENT ON COLUMN check_sizes.walked_at IS 'A copy of domains.walked_at: when a check last finished reading the domain''s whole list of ads, ignoring checks that found suspiciously few (fetches.shrunk). Null if there has been no such check.';

COMMENT ON COLUMN check_sizes.ads IS 'The number of ads that a check of the domain''s whole list is expected to find.';

COMMENT ON COLUMN check_sizes.agreed_ads IS 'The largest number of ads that a complete check of the domain has found, or 0 if there has been no such check. A later check may read at least this many ads without asking a user to agree to the cost.';

COMMENT ON COLUMN check_sizes.previous_requests IS 'The approximate number of requests that the domain''s last complete check needed, or 1 if no such check is stored. While ppcfetch suspects that Google has removed the domain''s ads, the last check before the suspicion is used.';

COMMENT ON COLUMN check_sizes.short_requests IS 'The estimated number of requests for a check that reads only the domain''s recently shown ads.';

COMMENT ON COLUMN check_sizes.doubted_from IS 'A copy of domains.doubted_from. While ppcfetch suspects that the domain''s running ads were removed from Google''s ad archive, the next check looks again for all ads shown since this time. Null if no removal is suspected.';

COMMENT ON COLUMN check_sizes.running_ads IS 'A rough count of the domain''s running ads, used to estimate costs. An ad counts if it has been shown since the fourth day before the domain''s last complete check.';

CREATE TABLE domain_activity (
    domain text NOT NULL COLLATE "C",
    fetch_id bigint NOT NULL,
    running_ads bigint NOT NULL,
    checked_on date NOT NULL,
    tracked_from date NOT NULL,
    last_shown_on date,
    series json NOT NULL,
    running json,
    rules smallint DEFAULT 0 NOT NULL,
    is_minimum boolean
);

COMMENT ON TABLE domain_activity IS 'One row holds a domain''s number of running ads and a year of daily counts for its charts. The row is normally recalculated after each complete check of the domain''s ads.';

COMMENT ON COLUMN domain_activity.fetch_id IS 'The check after which the domain''s ads were counted (fetches.id).';

COMMENT ON COLUMN domain_activity.running_ads IS 'The number of the domain''s ads that were running on the day checked_on. An ad counts as running until 3 days after it was last shown, unless it has been removed from Google''s ad archive.';

COMMENT ON COLUMN domain_activity.checked_on IS 'The day of the check after which the domain''s ads were counted, in US Pacific time.';

COMMENT ON COLUMN domain_activity.tracked_from IS 'The day of the domain''s first complete check. The counts for earlier days are reconstructed from the ads'' dates.';

COMMENT ON COLUMN domain_activity.last_shown_on IS 'The last day on which Google showed any of the domain''s ads that are still in its ad archive, in US Pacific time. Null if none of them was shown in the year up to checked_on.';

COMMENT ON COLUMN domain_activity.series IS 'The daily numbers of running, started and ended ads for the year up to checked_on, as JSON. docs/database.md says where the series are explained.';

COMMENT ON COLUMN domain_activity.running IS 'The number of the domain''s running ads for each advertiser and format, as JSON, with the search conditions that pages use to list those ads. docs/database.md says where the keys are explained. Null or out of date if an older release made the latest count.';

COMMENT ON COLUMN domain_activity.rules IS 'The version of the counting code that produced this row. Workers recalculate rows that have an older version.';

COMMENT ON COLUMN domain_activity.is_minimum IS 'True if the site shows running_ads as "at least": checks may have missed ads, or the count has just fallen and Google may still list ads late. Null or out of date if rules is below 2.';

CREATE TABLE domain_advertisers (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    ads bigint DEFAULT 0 NOT NULL,
    first_shown timestamp with time zone,
    last_shown timestamp with time zone,
    arrived_in bigint,
    away_since timestamp with time zone,
    is_removed boolean DEFAULT false NOT NULL,
    state text,
    seen_in bigint,
    ads_left bigint,
    came_later boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE domain_advertisers IS 'One row is an advertiser that has had ads for a domain, with the number and the date range of those ads. The row stays after the advertiser stops advertising.';

COMMENT ON COLUMN domain_advertisers.domain IS 'The domain whose look-up found the advertiser''s ads (domains.domain). If the ads were found by looking up the advertiser directly, this is the advertiser''s ID, which begins with AR.';

COMMENT ON COLUMN domain_advertisers.advertiser_id IS 'The advertiser that pays for the ads (advertisers.advertiser_id).';

COMMENT ON COLUMN domain_advertisers.ads IS 'The number of the advertiser''s ads stored for this domain, including ads that are no longer shown.';

COMMENT ON COLUMN domain_advertisers.first_shown IS 'When Google first showed any of the advertiser''s stored ads for this domain. Null if none of the ads has that date.';

COMMENT ON COLUMN domain_advertisers.last_shown IS 'When Google last showed any of the advertiser''s stored ads for this domain. Null if none of the ads has that date.';

COMMENT ON COLUMN domain_advertisers.arrived_in IS 'No longer used. The arrival of a new advertiser is now recorded in the table events.';

COMMENT ON COLUMN domain_advertisers.away_since IS 'When the advertiser last showed an ad for this domain before its latest break. A break is 30 days without ads, or the removal of its ads from Google''s ad archive. The time is kept when the advertiser returns. Null if no break is recorded.';

COMMENT ON COLUMN domain_advertisers.is_removed IS 'True if almost all of the domain''s running ads were removed from Google''s ad archive, and none of this advertiser''s ads was left. It becomes false when one of its ads is found again.';

COMMENT ON COLUMN domain_advertisers.state IS 'The advertiser''s status for this domain, kept so that the next check can report a change: "active" (an ad was shown in the 30 days before the status was determined), "quiet" (none was) or "removed" (its ads have left Google''s ad archive). Null if not determined yet.';

COMMENT ON COLUMN domain_advertisers.seen_in IS 'The last check (fetches.id) that found one of the advertiser''s ads for this domain. Null if that check ran before this column was added.';

COMMENT ON COLUMN domain_advertisers.ads_left IS 'How many of the advertiser''s ads remained after a takedown, in which almost all of the domain''s running ads left Google''s ad archive. A higher count later shows that ads are back. Null if the advertiser is not affected by an ongoing takedown.';

COMMENT ON COLUMN domain_advertisers.came_later IS 'True if the advertiser was first found after the domain''s first complete check.';

CREATE TABLE domain_summaries (
    domain text NOT NULL COLLATE "C",
    fetch_id bigint NOT NULL,
    active bigint NOT NULL,
    payers bigint NOT NULL,
    advertiser_id text COLLATE "C",
    own boolean NOT NULL,
    first_shown timestamp with time zone,
    last_shown timestamp with time zone,
    attempted_at timestamp with time zone,
    new bigint DEFAULT 0 NOT NULL,
    namesakes text[] DEFAULT '{}'::text[] NOT NULL,
    strangers text[] DEFAULT '{}'::text[] NOT NULL,
    quiet bigint
);

COMMENT ON TABLE domain_summaries IS 'One row caches the figures that lists show for one domain, so that long lists open quickly. Recent activity, such as the ads shown in the last 30 days, is counted back from the domain''s last complete check. Ads that a later, incomplete check found can be included. After a mass removal of the domain''s ads from Google''s ad archive (see the view removals), only the days after the removal count as recent.';

COMMENT ON COLUMN domain_summaries.fetch_id IS 'The complete check of the domain that these figures describe (fetches.id).';

COMMENT ON COLUMN domain_summaries.active IS 'The number of the domain''s ads that were shown in the 30 days before its last complete check. If the view removals lists a mass removal of the domain''s ads from Google''s ad archive, only ads shown after that day count.';

COMMENT ON COLUMN domain_summaries.payers IS 'The number of advertisers with ads shown in the 30 days before the domain''s last complete check.';

COMMENT ON COLUMN domain_summaries.advertiser_id IS 'The domain''s main advertiser: the one with the most active ads, as the column active counts them. If no ad is active, it is the one with the most ads overall. To save time, at most 50 advertisers are compared. Null if the domain has no ads.';

COMMENT ON COLUMN domain_summaries.own IS 'True if ppcfetch recognises the domain''s main advertiser (advertiser_id) as the account of the domain''s owner. Users'' own decisions about the advertiser are not applied here.';

COMMENT ON COLUMN domain_summaries.attempted_at IS 'When the domain''s latest check ended, copied from domains.attempted_at when this summary was calculated. If the two values differ, the summary is out of date. Migrations set this column to null to force a recalculation.';

COMMENT ON COLUMN domain_summaries.new IS 'The number of the domain''s ads that were first shown in the 7 days before its last complete check.';

COMMENT ON COLUMN domain_summaries.namesakes IS 'The IDs of the advertisers that ppcfetch recognises as accounts of the domain''s owner, among those with ads shown in the 30 days before the last complete check.';

COMMENT ON COLUMN domain_summaries.strangers IS 'The IDs of the advertisers that ppcfetch does not recognise as accounts of the domain''s owner, among those with ads shown in the 30 days before the last complete check. The newest advertiser comes first.';

COMMENT ON COLUMN domain_summaries.quiet IS 'The number of ads that became inactive in the 7 days before the domain''s last complete check. An ad becomes inactive 30 days after it was last shown, or when almost all of the domain''s running ads are removed from Google''s ad archive. Null if an older release wrote the row.';

CREATE TABLE earlier_pictures (
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    picture bytea NOT NULL,
    captured_at timestamp with time zone,
    replaced_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE earlier_pictures IS 'One row is a picture that an ad used to show before the picture was replaced.';

COMMENT ON COLUMN earlier_pictures.captured_at IS 'When ppcfetch downloaded this picture for the ad. Null if that is unknown.';

COMMENT ON COLUMN earlier_pictures.replaced_at IS 'When ppcfetch first found that the ad no longer showed this picture.';

CREATE TABLE event_queue (
    domain text NOT NULL COLLATE "C",
    task text NOT NULL,
    first_day date NOT NULL,
    last_day date NOT NULL,
    news_from date,
    queued_at timestamp with time zone DEFAULT now() NOT NULL,
    retry_at timestamp with time zone
);

COMMENT ON TABLE event_queue IS 'One row is a background analysis that is waiting to be run for a domain, with the range of days that it has to cover. Most of these analyses create events.';

COMMENT ON COLUMN event_queue.task IS 'The analysis to run. "past" reconstructs earlier events from the ads'' dates. "endings", despite its name, detects every kind of change in ad text. "activity" counts running ads and detects launches and stops. "summary" updates a large domain''s figures in users'' lists and queues the download of its newest ads.';

COMMENT ON COLUMN event_queue.news_from IS 'The first day for which the "endings" task reports dropped phrases as news, normally the day after the domain''s previous complete check. The "activity" task reports launches and stops of ads as news only if this day is set, but may include earlier ones. Null if none of these changes is to be announced.';

COMMENT ON COLUMN event_queue.retry_at IS 'When this analysis is next due to be tried. New data for the domain can make it run earlier. Null means as soon as possible.';

CREATE TABLE events (
    id bigint NOT NULL,
    "position" bigint,
    fetch_id bigint NOT NULL,
    known_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    ads bigint DEFAULT 0 NOT NULL,
    day date NOT NULL,
    away_since date,
    read_ads integer,
    is_news boolean DEFAULT true NOT NULL,
    is_doubted boolean DEFAULT false NOT NULL,
    domain text NOT NULL COLLATE "C",
    kind text NOT NULL COLLATE "C",
    advertiser_id text COLLATE "C",
    creative_ids text[] DEFAULT '{}'::text[] NOT NULL COLLATE "C",
    old_creative_id text COLLATE "C",
    is_offer boolean DEFAULT false NOT NULL,
    move jsonb,
    is_superseded boolean DEFAULT false NOT NULL,
    is_withdrawn boolean DEFAULT false NOT NULL,
    is_undone boolean DEFAULT false NOT NULL,
    act jsonb,
    only_warns boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE events IS 'One row is something that happened to a domain''s ads, such as a new advertiser, a launch of ads or a price cut. The inbox, notifications and reports are built from these rows. Leave out the rows with is_superseded when you query a domain''s history.';

COMMENT ON COLUMN events.id IS 'The ID of the event. IDs follow the order in which events were stored, not the order in which they happened.';

COMMENT ON COLUMN events."position" IS 'The event''s serial number in the stream of news. ppcfetch remembers up to which number each user has read their inbox or been notified. Several events can share a number. Null if the event is not announced to users (is_news is false).';

COMMENT ON COLUMN events.fetch_id IS 'The check of the domain''s ads to which the event is attributed (fetches.id). An old check may have been deleted.';

COMMENT ON COLUMN events.known_at IS 'When ppcfetch learnt of the event. This can be long after the day on which it happened.';

COMMENT ON COLUMN events.ads IS 'The number of ads that the event is about, such as the ads that started, were removed or show a new price. It is 0 for the kind "advertiser_quiet", which counts no ads.';

COMMENT ON COLUMN events.day IS 'The day on which the event happened, in US Pacific time. Some events happen only after a waiting period: for example, an "advertiser_quiet" event is dated 30 days after the advertiser''s ads were last shown.';

COMMENT ON COLUMN events.away_since IS 'For an event about an absence or a return, the day from which the absence is counted. This is the last day on which the advertiser or the ad text was shown, or the day on which the domain''s ads were removed from Google''s ad archive. Null for kinds of event that record no such day.';

COMMENT ON COLUMN events.read_ads IS 'The download limit, in ads per domain (PPCFETCH_PREVIEWS), when this change in ad text was found. It is recorded only if the domain had more active ads than the limit, to warn that the event may be based on only some of them. Null if there is no such warning, and for other kinds of event.';

COMMENT ON COLUMN events.is_news IS 'True if the event may be announced to users in the inbox and in notifications. False if it only appears in the history, for example because it was reconstructed later from the ads'' dates.';

COMMENT ON COLUMN events.is_doubted IS 'True if the event reports a change in ad text that may be an OCR error, because the old or the new text was read from only one picture. It can change when further ads are read.';

COMMENT ON COLUMN events.domain IS 'The domain whose ads the event is about, or the advertiser''s ID if an advertiser was looked up directly (domains.domain).';

COMMENT ON COLUMN events.kind IS 'The type of event, such as "new_ads", "advertiser_active", "ads_launched" or "wording_changed". docs/database.md says where all values are explained.';

COMMENT ON COLUMN events.advertiser_id IS 'The advertiser that the event is about, or whose ads serve as its examples (advertisers.advertiser_id). Null if the event concerns only the domain as a whole.';

COMMENT ON COLUMN events.creative_ids IS 'The IDs of up to 24 of the ads that the event is about (ads.creative_id). The array is empty if the event names no ads.';

COMMENT ON COLUMN events.old_creative_id IS 'For a change in ad text, the ID of an ad that showed the old text (ads.creative_id). Null if the event makes no comparison with an older text.';

COMMENT ON COLUMN events.is_offer IS 'True if the event is about ad text that contains an amount or an offer, such as a price, a discount or free delivery.';

COMMENT ON COLUMN events.move IS 'The details of a change in ad text, as JSON: its kind, such as "price_cut", and the IDs of the new and old text in the table phrases. docs/database.md says where the keys are explained. Null for other events, and for text changes stored by early releases.';

COMMENT ON COLUMN events.is_superseded IS 'True if the event is left out of the domain''s history. Either it was withdrawn as wrong, or it is a text change that an early release stored in a form that has since been replaced.';

COMMENT ON COLUMN events.is_withdrawn IS 'True if ppcfetch has retracted the event, because newer data or improved detection rules no longer support it.';

COMMENT ON COLUMN events.is_undone IS 'True if the event reported the removal of a domain''s ads from Google''s ad archive (kind "taken_down"), and a later check concluded that the ads are back.';

COMMENT ON COLUMN events.act IS 'The figures behind an event about the amount of advertising, such as "ads_launched" or "ads_stopped", as JSON: for example, the number of running ads before and after. docs/database.md says where the keys are explained. Null for other events.';

COMMENT ON COLUMN events.only_warns IS 'True for a "new_ads" event whose ads started too long ago to be announced as new, but which can still warn that a third party runs ads to the domain. The event is announced only to users for whom the advertiser is marked as "somebody else" (see the table verdicts).';

ALTER TABLE events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;

CREATE TABLE facts (
    name text NOT NULL,
    value text NOT NULL
);

COMMENT ON TABLE facts IS 'One row is a named value that applies to the whole installation, such as the time of the last backup. migrations/facts.md explains each name.';

CREATE TABLE failed_chores (
    chore text NOT NULL,
    error text NOT NULL,
    since timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE failed_chores IS 'One row is a periodic maintenance task of the workers that failed on its latest run. The row is deleted when the task succeeds again.';

COMMENT ON COLUMN failed_chores.since IS 'When the maintenance task first failed after its last success.';

CREATE TABLE failing_hosts (
    host text NOT NULL,
    failures bigint DEFAULT 1 NOT NULL,
    first_failed_at timestamp with time zone DEFAULT now() NOT NULL,
    last_failed_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE failing_hosts IS 'One row is a host that serves ad previews, and to which all recent requests have failed. The row is deleted when the host responds again.';

COMMENT ON COLUMN failing_hosts.failures IS 'The number of consecutive failed requests to the host.';

CREATE TABLE fetch_times (
    fetch_id bigint NOT NULL,
    finished_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE fetch_times IS 'One row keeps the end time of an old check that found ads and has been deleted from fetches, because rows of ads may still refer to that check.';

ALTER TABLE fetches ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE followers (
    fetch_id bigint NOT NULL,
    user_id bigint NOT NULL,
    joined_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE followers IS 'One row links a check of a domain''s ads (a row of fetches) to a user who requested the check or joined it while it was under way. Several users can share a check, so these rows help to decide whether it is still wanted when one user withdraws.';

CREATE TABLE hidden_names (
    advertiser_id text NOT NULL COLLATE "C",
    name text NOT NULL,
    is_removed boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE hidden_names IS 'One row is a name of an advertiser whose name an operator has hidden. The name is kept here so that it can be recognised and removed from ad texts and reports.';

COMMENT ON COLUMN hidden_names.is_removed IS 'True once the name has been removed from the ads and reports that were already stored.';

CREATE VIEW incomplete_checks AS
 SELECT id,
    domain,
    finished_at,
    error
   FROM fetches
  WHERE (((state = ANY (ARRAY['partial'::text, 'failed'::text])) AND (NOT needs_consent)) OR shrunk);

COMMENT ON VIEW incomplete_checks IS 'One row is a check of a domain''s ads (a row of fetches) that failed, ended early with an error, or found suspiciously few ads. Checks that were cancelled or stopped at their spending limit are left out.';

CREATE TABLE jobs (
    id bigint NOT NULL,
    fetch_id bigint,
    kind text NOT NULL,
    pool text NOT NULL,
    state text DEFAULT 'queued'::text NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    due_at timestamp with time zone DEFAULT now() NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    holder text,
    request text,
    starts integer DEFAULT 0 NOT NULL,
    start_given_back boolean DEFAULT false NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    pages bigint DEFAULT 0 NOT NULL,
    beat_at timestamp with time zone,
    progressed_at timestamp with time zone,
    finished_at timestamp with time zone,
    error text,
    taken_at timestamp with time zone,
    discarded_at timestamp with time zone,
    admitted boolean DEFAULT true NOT NULL,
    checkpoint jsonb DEFAULT '{}'::jsonb NOT NULL,
    subject text DEFAULT ''::text NOT NULL COLLATE "C",
    task jsonb DEFAULT '{}'::jsonb NOT NULL,
    requester text DEFAULT ''::text NOT NULL COLLATE "C",
    turn bigint DEFAULT 0 NOT NULL,
    needs_permit boolean DEFAULT false NOT NULL,
    needs_consent boolean DEFAULT false NOT NULL,
    searches bigint DEFAULT 0 NOT NULL,
    max_searches bigint,
    payer text,
    wait_reason text,
    process_key bigint,
    process_fence bigint,
    server_started_at timestamp with time zone,
    CONSTRAINT jobs_pool_check CHECK ((pool = ANY (ARRAY['interactive'::text, 'bulk'::text]))),
    CONSTRAINT jobs_state_check CHECK ((state = ANY (ARRAY['queued'::text, 'running'::text, 'done'::text, 'dead'::text, 'cancelled'::text])))
);

COMMENT ON TABLE jobs IS 'One row is a job in the workers'' queue, such as fetching a domain''s ads or sending a notification. A worker runs a job under a lease, which expires unless the worker sends heartbeats. By default, finished jobs are kept for 30 days, or longer if their check has failed or can still be continued.';

COMMENT ON COLUMN jobs.id IS 'The ID of the job, as shown in logs and commands.';

COMMENT ON COLUMN jobs.fetch_id IS 'The check that the job performs (fetches.id), filled in by a trigger. A check that was continued has several jobs, and fetches.job_id names the latest. Null for jobs that perform no check, and for some jobs of a cancelled import.';

COMMENT ON COLUMN jobs.kind IS 'The type of work: "walk" (fetch a domain''s list of ads), "previews" (download ad texts and pictures), "countries" (find where ads are shown, or fetch the details of many ads), "details" (fetch one ad''s details), "profile" (fetch an advertiser''s profile), "suggestions" (search by name) or "message" (send a notification).';

COMMENT ON COLUMN jobs.pool IS 'The queue that the job is in: "interactive" for short work that somebody is waiting for, or "bulk" for background work. An interactive job that runs too long moves to "bulk".';

COMMENT ON COLUMN jobs.state IS 'The status of the job: "queued", "running", "done", "cancelled" or "dead". The job of a check that stopped at its spending limit is also "cancelled"; see needs_consent. A dead job has failed permanently, and runs again only if an operator retries it.';

COMMENT ON COLUMN jobs.created_at IS 'When the job was added to the queue.';

COMMENT ON COLUMN jobs.due_at IS 'The earliest time at which the queued job may run. It is moved into the future to delay a retry.';

COMMENT ON COLUMN jobs.fence IS 'A counter that identifies the job''s current run, so that an earlier run can be recognised as outdated. It increases each time a worker takes the job, and when a cancellation takes the job away.';

COMMENT ON COLUMN jobs.holder IS 'The name of the worker that last took the job, such as bulk.1. Null if no worker has taken it yet.';

COMMENT ON COLUMN jobs.request IS 'The random ID of the job''s latest lease (a worker''s claim on the job). A worker''s writes must match it, so a worker that has lost the job cannot overwrite its successor''s work. Null before the first lease, or if it was cleared to cancel the job.';

COMMENT ON COLUMN jobs.starts IS 'A counter for detecting a job that crashes or hangs its workers; too high a count makes the job fail permanently. Each start adds 1, and an orderly return to the queue subtracts 1. Saved progress or an operator''s retry resets it to 0.';

COMMENT ON COLUMN jobs.start_given_back IS 'True if the job''s latest run does not count as a crash, because it returned the job to the queue or its worker began to shut down. Every run adds 1 to the crash counter jobs.starts, and either of these cases subtracts 1 again. The flag prevents subtracting twice.';

COMMENT ON COLUMN jobs.attempts IS 'How many times the job has been requeued after a failed run. Too many failures make the job fail permanently. Saved progress or an operator''s retry resets the count to 0.';

COMMENT ON COLUMN jobs.pages IS 'How many times the job has saved progress. For a job that fetches a domain''s list of ads, this is the number of result pages stored, including those of earlier jobs that it continues.';

COMMENT ON COLUMN jobs.beat_at IS 'When the job''s worker last sent a heartbeat. Another worker may take over a running job whose heartbeat is too old. If the worker is known to have died, the time is set back to speed up the takeover. Null if the job has never run.';

COMMENT ON COLUMN jobs.progressed_at IS 'When the job last saved progress. Null if it has saved none yet.';

COMMENT ON COLUMN jobs.finished_at IS 'When the job was completed, was cancelled or failed permanently. Null while it is queued or running.';

COMMENT ON COLUMN jobs.error IS 'The latest message about why the job failed, stopped or was postponed. It can remain after the problem is over. Null if there has been no message, or if it was cleared, for example when the job saved progress.';

COMMENT ON COLUMN jobs.taken_at IS 'When a worker last started to run the job. Null if the job has never run.';

COMMENT ON COLUMN jobs.discarded_at IS 'When an operator dismissed the permanently failed job instead of retrying it. Null if it has not been dismissed, or has been retried since.';

COMMENT ON COLUMN jobs.admitted IS 'True once the job has been released to the workers through Redis, and false while it waits for its turn. Only a few jobs are released at a time, so that one user''s many jobs cannot hold up everybody else''s.';

COMMENT ON COLUMN jobs.checkpoint IS 'The job''s saved progress as a JSON object, from which its next run resumes. The keys depend on the kind of job. docs/database.md says where they are explained.';

COMMENT ON COLUMN jobs.subject IS 'A label for lists and logs that says what the job is about, such as a domain or an ad''s ID.';

COMMENT ON COLUMN jobs.task IS 'The job''s parameters as a JSON object, such as the domain to fetch. The keys depend on the kind of job. docs/database.md says where they are explained.';

COMMENT ON COLUMN jobs.requester IS 'On whose behalf the job is queued, such as "user:7" for user 7, or "schedule:7" for that user''s automatic checks. The queue serves requesters round-robin.';

COMMENT ON COLUMN jobs.turn IS 'The job''s position in its queue; lower numbers go first. A job is numbered to follow its own requester''s unfinished jobs, rather than the whole queue, so that different requesters take turns. Several jobs can share a number.';

COMMENT ON COLUMN jobs.needs_permit IS 'True if the job is waiting for its turn under the rate limit on requests to Google''s ad archive. Ignore the value once the job has ended.';

COMMENT ON COLUMN jobs.needs_consent IS 'True if the job stopped with ads still unread, normally at its spending limit. A new job can read the rest once somebody agrees to the cost.';

COMMENT ON COLUMN jobs.searches IS 'The number of billable searches that the job has used at a paid data provider such as SerpApi. A job that continues a stopped job starts with the stopped job''s count. An operator''s retry resets the count to 0.';

COMMENT ON COLUMN jobs.max_searches IS 'The most billable searches that the job may use at a paid data provider. If it is null or below the site''s default limit per job, that default applies.';

COMMENT ON COLUMN jobs.payer IS 'Who is charged for the job''s searches at a paid data provider: a user''s ID as text, such as "7", or "command" for the command line. Null means that whoever requested the work is charged.';

COMMENT ON COLUMN jobs.wait_reason IS 'A machine-readable code for why the job was postponed or has to be retried, such as "daily_allowance" if a user had no searches left that day. It can remain after the wait is over. docs/database.md says where the codes are explained. Null if no code was recorded, or if it was cleared, for example when the job saved progress.';

COMMENT ON COLUMN jobs.process_key IS 'The key of the PostgreSQL advisory lock that the job''s worker process holds while it is alive. If the lock disappears, other workers can take over the job early. Null if no worker has recorded a key.';

COMMENT ON COLUMN jobs.process_fence IS 'The run of the job (a value of jobs.fence) during which process_key was written. If it differs from jobs.fence, process_key is left over from an earlier run and is ignored. Null if no worker has recorded a run here.';

COMMENT ON COLUMN jobs.server_started_at IS 'When the PostgreSQL server started, as last recorded by the job''s worker. A server restart drops the lock that shows a worker to be alive (see process_key), so this time is used to tell a restart from the worker''s death. Null if the job has not run, or the worker''s connection did not hold that lock.';

ALTER TABLE jobs ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE list_alerts (
    list_id bigint NOT NULL,
    alert_id bigint NOT NULL
);

COMMENT ON TABLE list_alerts IS 'One row attaches a user''s brand alert to a list of domains, so that the list''s editors can see what the alert finds.';

CREATE TABLE list_domains (
    list_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    added_at timestamp with time zone DEFAULT now(),
    is_rival boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE list_domains IS 'One row is a domain on a user''s list, either as a client or as a competitor.';

COMMENT ON COLUMN list_domains.added_at IS 'When the domain was added to the list. Null if that was before ppcfetch recorded this time.';

COMMENT ON COLUMN list_domains.is_rival IS 'True if the domain is on the list as a competitor. False if it is a client, whose advertisers the user is asked to review.';

CREATE TABLE list_watches (
    user_id bigint NOT NULL,
    list_id bigint NOT NULL,
    created_at timestamp with time zone DEFAULT now()
);

COMMENT ON TABLE list_watches IS 'One row says that a user watches a whole list, so that all its domains are checked regularly and their news appears in the user''s inbox.';

CREATE TABLE lists (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    name text NOT NULL,
    shared boolean DEFAULT false NOT NULL,
    refresh_every interval,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    for_team boolean DEFAULT false NOT NULL,
    scheduled_at timestamp with time zone,
    shows_mentions boolean DEFAULT true NOT NULL
);

COMMENT ON TABLE lists IS 'One row is a named list of domains that a user has created, such as a client and its competitors. The domains are in list_domains.';

COMMENT ON COLUMN lists.user_id IS 'The user who owns the list (users.id).';

COMMENT ON COLUMN lists.shared IS 'True if every signed-in user can see the list.';

COMMENT ON COLUMN lists.refresh_every IS 'The chosen time between automatic checks of the ads of the list''s domains. Checks may run less often if the owner''s budget is too small. Null if the list has no schedule of its own.';

COMMENT ON COLUMN lists.for_team IS 'True if everybody in the site''s team (its operators and colleagues) may edit the list.';

COMMENT ON COLUMN lists.scheduled_at IS 'When the list''s interval for automatic checks (refresh_every) was last changed. Null if no change has been recorded.';

COMMENT ON COLUMN lists.shows_mentions IS 'True if the list''s editors are shown ads in which a competitor on the list names one of the list''s clients.';

ALTER TABLE lists ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE logos (
    user_id bigint NOT NULL,
    secret uuid DEFAULT gen_random_uuid() NOT NULL,
    body bytea NOT NULL,
    uploaded_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE logos IS 'One row is the logo that a user has uploaded for their client reports.';

COMMENT ON COLUMN logos.secret IS 'The secret token in the logo''s URL. Uploading a new logo creates a new token.';

COMMENT ON COLUMN logos.body IS 'The logo as a WebP file. ppcfetch encodes this file itself, and never stores the original upload.';

CREATE TABLE mention_queue (
    id bigint NOT NULL,
    rival text NOT NULL COLLATE "C",
    is_quiet boolean DEFAULT false NOT NULL,
    scan_after text[] DEFAULT '{"",""}'::text[] NOT NULL
);

COMMENT ON TABLE mention_queue IS 'One row is a competitor''s domain whose stored ads a worker has yet to search for the names of the clients on the same lists.';

COMMENT ON COLUMN mention_queue.is_quiet IS 'True if the mentions that this search finds are stored without notifying anybody.';

COMMENT ON COLUMN mention_queue.scan_after IS 'The advertiser ID and creative ID of the last ad searched, after which the search continues. It starts as two empty strings.';

ALTER TABLE mention_queue ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE mentions (
    client text NOT NULL COLLATE "C",
    rival text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    checksum bigint NOT NULL,
    word text NOT NULL,
    found_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    is_news boolean NOT NULL,
    "position" bigint
);

COMMENT ON TABLE mentions IS 'One row is a phrase in a competitor''s ad that names a client, such as "Cheaper Than Oak". When the phrase was found, at least one list had both domains, one as a client and the other as a competitor.';

COMMENT ON COLUMN mentions.client IS 'The domain of the client that the ad names.';

COMMENT ON COLUMN mentions.rival IS 'The domain of the competitor whose ad names the client.';

COMMENT ON COLUMN mentions.checksum IS 'The CRC-32 checksum of the phrase that names the client, ignoring case and punctuation. It identifies ads that repeat the same phrase. The text itself is in ad_content.';

COMMENT ON COLUMN mentions.word IS 'The spelling of the client''s name that was found in the ad.';

COMMENT ON COLUMN mentions.is_news IS 'True if the mention may be reported to users as news. False, for example, if the ad was last shown over 30 days before the mention was found, or if the phrase was already known from the advertiser''s other recent ads.';

COMMENT ON COLUMN mentions."position" IS 'A serial number that is used to decide whether a user has already been told of the mention. It comes from the same sequence as events.position. Null if the mention is not announced to users (is_news is false).';

CREATE TABLE offer_ads (
    topic integer NOT NULL,
    phrase_id integer NOT NULL,
    first_day date NOT NULL,
    last_day date NOT NULL,
    previous_day date,
    longest_pause integer NOT NULL,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C"
);

COMMENT ON TABLE offer_ads IS 'One row is a period in which one ad showed one offer, such as "20% off". If the offer returns to the ad''s text after more than a week, it gets a new row.';

COMMENT ON COLUMN offer_ads.topic IS 'The offer, given as the ID that all its wordings within the domain share (phrases.topic).';

COMMENT ON COLUMN offer_ads.phrase_id IS 'The ad''s latest wording of the offer in this period (phrases.id, within the same domain).';

COMMENT ON COLUMN offer_ads.first_day IS 'The first day of the period in which the ad showed the offer. It is -infinity if the ad''s start date is unknown.';

COMMENT ON COLUMN offer_ads.last_day IS 'The last day of the period in which the ad showed the offer. It is infinity if the offer is in the ad''s current text, and the ad was shown less than 3 days before the domain''s last complete check.';

COMMENT ON COLUMN offer_ads.previous_day IS 'The last day of the previous period in which the same ad showed the same offer. Null if this is the first period.';

COMMENT ON COLUMN offer_ads.longest_pause IS 'The most days in a row, between first_day and last_day, on which the ad is known not to have shown the offer. It is 0 if no pause is known.';

CREATE TABLE offer_links (
    list_id bigint NOT NULL,
    user_id bigint NOT NULL,
    secret text DEFAULT replace((gen_random_uuid())::text, '-'::text, ''::text),
    created_at timestamp with time zone DEFAULT clock_timestamp(),
    domains_secret text,
    client_secrets jsonb DEFAULT '{}'::jsonb NOT NULL
);

COMMENT ON TABLE offer_links IS 'One row is a user''s secret links from which a list''s offers, its table of domains and the tables for its clients can be downloaded as CSV, without signing in.';

COMMENT ON COLUMN offer_links.secret IS 'The secret token in the URL of the offers. Null if the user has only links for clients.';

COMMENT ON COLUMN offer_links.created_at IS 'When the link was created. Null for links from release 0.5.0, which did not record the time.';

COMMENT ON COLUMN offer_links.domains_secret IS 'The secret token in the URL of the table of domains. Null if the user has no such link.';

COMMENT ON COLUMN offer_links.client_secrets IS 'The secret tokens in the URLs of the clients'' tables, as a JSON object whose keys are the clients'' domains. A client that has no key has no such URL.';

CREATE TABLE offer_queue (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C"
);

COMMENT ON TABLE offer_queue IS 'One row is an ad whose offers a worker has to recalculate in offer_ads and offer_runs, for example because the ad''s text or dates have changed.';

CREATE TABLE offer_runs (
    topic integer NOT NULL,
    first_day date NOT NULL,
    last_day date NOT NULL,
    ends_on date NOT NULL,
    changed_on date,
    steady_from date DEFAULT 'infinity'::date NOT NULL,
    last_ads integer NOT NULL,
    cost double precision,
    is_replaced boolean NOT NULL,
    is_doubted boolean NOT NULL,
    is_offer boolean NOT NULL,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    benefit text COLLATE "C",
    unit text NOT NULL COLLATE "C",
    days date[] NOT NULL,
    started integer[] NOT NULL,
    stopped integer[] NOT NULL,
    move_days date[] NOT NULL,
    moves jsonb NOT NULL,
    ending jsonb
);

COMMENT ON TABLE offer_runs IS 'One row is a period in which an advertiser showed one offer, such as "20% off", in any of its ads for a domain. It merges the periods of the single ads in offer_ads.';

COMMENT ON COLUMN offer_runs.topic IS 'The offer, given as the ID that all its wordings within the domain share (phrases.topic).';

COMMENT ON COLUMN offer_runs.first_day IS 'The first day of the period in which the offer was shown. It is -infinity if the start is unknown.';

COMMENT ON COLUMN offer_runs.last_day IS 'The last day of the period in which the offer was shown. It is infinity while an ad still shows the offer.';

COMMENT ON COLUMN offer_runs.ends_on IS 'The first day on which the offer counts as ended: 7 to 30 days after it was last shown, or sooner if a new amount replaced it. It is infinity while an ad still shows the offer.';

COMMENT ON COLUMN offer_runs.changed_on IS 'The day on which the advertiser changed this offer to another amount, as in a price cut. It is set only for a recent change, while ads with the old amount still count as running (Google reports up to 3 days late). Null otherwise.';

COMMENT ON COLUMN offer_runs.steady_from IS 'A day after which no change is recorded for this offer in any of the domain''s ads. Reports about later days use it to skip the offer''s history. It is infinity if the offer is no longer shown, has just been replaced (changed_on), or is also shown by another advertiser of the domain.';

COMMENT ON COLUMN offer_runs.last_ads IS 'The number of ads that still show the offer.';

COMMENT ON COLUMN offer_runs.cost IS 'A sort key for offers of the same type and unit, where lower is better for the buyer: 9 for a price of $9, -20 for "20% off", and -30 for a 30-day trial. Null if the offer has no single amount to compare.';

COMMENT ON COLUMN offer_runs.is_replaced IS 'True if the offer ended because a different amount replaced it, as in a price cut.';

COMMENT ON COLUMN offer_runs.is_doubted IS 'True if the latest event that introduced this offer (see the column moves) may be based on an amount that OCR misread, typically because only one picture shows that amount.';

COMMENT ON COLUMN offer_runs.is_offer IS 'True if the text really offers the buyer something. False if it only contains an amount of unclear meaning, such as "5% Deposit".';

COMMENT ON COLUMN offer_runs.benefit IS 'The type of offer: "price", "discount", "trial" or "perk" (such as free delivery). Null for a sale without an amount, or an amount of unclear meaning.';

COMMENT ON COLUMN offer_runs.unit IS 'The unit of the offer''s amount, such as "$", "$/month" or "days". For a perk such as free delivery, it is the perk''s name instead. It is empty if there is no single unit or name, as for an offer with several prices.';

COMMENT ON COLUMN offer_runs.days IS 'The days on which ads began or ceased to show the offer, in ascending order. For example, an ad that showed it from 1 to 9 March adds 1 and 10 March. An unknown start is stored as 0001-01-01. The arrays started and stopped hold the ad counts for these days.';

COMMENT ON COLUMN offer_runs.started IS 'For each date in the column days, how many times an ad had begun to show the offer by then. Subtracting the matching entry of stopped gives the number of ads showing it on that date.';

COMMENT ON COLUMN offer_runs.stopped IS 'For each date in the column days, how many times an ad had ceased to show the offer by then.';

COMMENT ON COLUMN offer_runs.move_days IS 'The days of the events that introduced this offer, such as its launch or a price cut to this amount. The array moves has the matching events.';

COMMENT ON COLUMN offer_runs.moves IS 'The events that introduced this offer, such as its launch or a price cut to this amount, as a JSON array. Each entry has the event''s ID and a score for ranking.';

COMMENT ON COLUMN offer_runs.ending IS 'The event that reported the end of this offer, as JSON with the event''s ID and a score for ranking. Null if there is no such event.';

CREATE TABLE outages (
    lane text NOT NULL,
    cause text NOT NULL,
    expires_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE outages IS 'One row is a kind of request to Google''s ad archive that has been failing over every network route. The site uses unexpired rows to tell users why their work is waiting. The row is deleted when requests of that kind succeed again.';

COMMENT ON COLUMN outages.lane IS 'The kind of request that is failing: "searches" for lists of ads, or "pictures" or "scripts" for the two kinds of ad preview.';

COMMENT ON COLUMN outages.cause IS 'Why the requests fail: "unanswered" (no usable response), "proxy" (our proxies fail) or "refused" (we are blocked or throttled).';

COMMENT ON COLUMN outages.expires_at IS 'When the outage is assumed to be over, unless another failure extends it.';

CREATE TABLE verdicts (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    verdict text NOT NULL,
    set_by bigint NOT NULL,
    set_at timestamp with time zone DEFAULT now() NOT NULL,
    by_operator boolean DEFAULT false NOT NULL,
    by_team boolean DEFAULT false NOT NULL,
    CONSTRAINT verdicts_verdict_check CHECK ((verdict = ANY (ARRAY['own'::text, 'partner'::text, 'other'::text])))
);

COMMENT ON TABLE verdicts IS 'One row is a user''s decision on who is behind an advertiser of a domain: the domain''s owner, a partner or somebody else. Users can disagree, so each has their own row.';

COMMENT ON COLUMN verdicts.verdict IS 'Who the user says is behind the advertiser: "own" (the domain''s owner), "partner" (for example an agency) or "other" (somebody else).';

COMMENT ON COLUMN verdicts.set_by IS 'The user who made the decision (users.id). The value 0 marks a copy that belongs to the site''s team (its operators and colleagues). The copy lets the team keep a shared decision if its author changes it after leaving the team.';

COMMENT ON COLUMN verdicts.by_operator IS 'True if the user was an operator when they made the decision. An operator''s decision is the default for users who have made none.';

COMMENT ON COLUMN verdicts.by_team IS 'True if the decision is shared with the site''s team (its operators and colleagues), because its author was a member at the time or joined later. A shared decision applies to all members if the domain is on one of the team''s lists (see the view team_domains).';

CREATE VIEW owner_accounts AS
 SELECT domain,
    advertiser_id
   FROM ( SELECT DISTINCT ON (verdicts.domain, verdicts.advertiser_id) verdicts.domain,
            verdicts.advertiser_id,
            verdicts.verdict
           FROM verdicts
          WHERE (verdicts.by_team OR verdicts.by_operator)
          ORDER BY verdicts.domain, verdicts.advertiser_id, verdicts.set_at DESC) latest
  WHERE (verdict = 'own'::text);

COMMENT ON VIEW owner_accounts IS 'One row is an advertiser that is the account of a domain''s owner, according to the latest decision by an operator or a member of the site''s team.';

CREATE TABLE page_log (
    job_id bigint NOT NULL,
    page bigint NOT NULL,
    fence bigint NOT NULL,
    holder text NOT NULL,
    cursor_in text,
    cursor_out text,
    ads integer NOT NULL,
    new integer NOT NULL,
    changed integer NOT NULL,
    written_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE page_log IS 'One row is a page of ads that a job has fetched and stored. Rows are kept for 14 days.';

COMMENT ON COLUMN page_log.page IS 'The number of the page among those that the job has stored, starting at 1. A job that continues an earlier job also continues its numbering.';

COMMENT ON COLUMN page_log.fence IS 'Which run of the job stored the page. It is the value at that time of jobs.fence, a counter that rises whenever a worker takes the job.';

COMMENT ON COLUMN page_log.holder IS 'The name of the worker that stored the page, such as bulk.1.';

COMMENT ON COLUMN page_log.cursor_in IS 'The pagination cursor that the job had saved before this page. Null if the job was at the start of the list.';

COMMENT ON COLUMN page_log.cursor_out IS 'The pagination cursor that the job saved for its next request. Null if the list ended, or the job returns to the start of the list.';

COMMENT ON COLUMN page_log.ads IS 'The number of ads on the page.';

COMMENT ON COLUMN page_log.new IS 'The number of ads on the page that were not yet stored for the domain.';

COMMENT ON COLUMN page_log.changed IS 'The number of ads on the page whose format, first-shown time, kind of preview or preview picture had changed. Ads that the same check had already counted as new or changed are left out.';

CREATE TABLE password_links (
    token_hash bytea NOT NULL,
    user_id bigint NOT NULL,
    expires_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE password_links IS 'One row is a single-use link with which a user can set a password, after an invitation, a registration or a password reset.';

COMMENT ON COLUMN password_links.token_hash IS 'The SHA-256 hash of the secret token in the link. The token itself is not stored.';

CREATE TABLE pauses (
    pool text NOT NULL,
    paused_at timestamp with time zone DEFAULT now() NOT NULL,
    paused_by text NOT NULL,
    reason text,
    ends_at timestamp with time zone,
    CONSTRAINT pauses_pool_check CHECK ((pool = ANY (ARRAY['interactive'::text, 'bulk'::text])))
);

COMMENT ON TABLE pauses IS 'One row is a job queue ("interactive" or "bulk") that has been paused, so that workers take no jobs from it.';

COMMENT ON COLUMN pauses.ends_at IS 'When the queue resumes automatically. Null if the pause lasts until somebody resumes the queue.';

CREATE TABLE pending_ads (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    first_shown timestamp with time zone NOT NULL,
    may_warn boolean DEFAULT false NOT NULL
);

ALTER TABLE ONLY pending_ads REPLICA IDENTITY FULL;

COMMENT ON TABLE pending_ads IS 'One row is a newly found ad that is waiting to be reported. When a check of its domain completes, these rows are turned into "new_ads" events and deleted.';

COMMENT ON COLUMN pending_ads.may_warn IS 'True if, when the ad was found, it was running and a user had marked its advertiser as neither the domain''s owner nor a partner. Such an ad can cause a warning even if it started long ago. Running means last shown no earlier than 3 days before the day of the previous complete check (or of this check, if there was none).';

CREATE TABLE phrase_keys (
    key integer NOT NULL,
    phrase_id integer NOT NULL,
    domain text NOT NULL COLLATE "C"
);

COMMENT ON TABLE phrase_keys IS 'One row is a search key of a phrase from an ad. Keys are simplified forms of the text, which find the stored phrase even if a new ad shows it misread, truncated or reworded.';

COMMENT ON COLUMN phrase_keys.key IS 'The CRC-32 checksum of a simplified form of the phrase, shifted into the range of a signed integer.';

CREATE TABLE phrase_rules (
    domain text NOT NULL COLLATE "C",
    rules bigint NOT NULL,
    first_phrase_id integer DEFAULT 1 NOT NULL,
    next_version_id bigint,
    is_upgrading boolean DEFAULT false NOT NULL,
    first_day date,
    dated_at timestamp with time zone,
    all_read_on date
);

COMMENT ON TABLE phrase_rules IS 'One row records how far a domain''s ad texts have been analysed for offers and price changes, and by which version of the parsing rules. When the rules change, the texts are parsed again.';

COMMENT ON COLUMN phrase_rules.rules IS 'A checksum that identifies the version of the rules used to parse the domain''s ad texts. If it differs from the running code''s checksum, workers parse the texts again.';

COMMENT ON COLUMN phrase_rules.first_phrase_id IS 'The first of the domain''s phrase IDs (phrases.id) that belongs to the current parsing rules. Phrases with lower IDs are left over from earlier rules.';

COMMENT ON COLUMN phrase_rules.next_version_id IS 'While the domain''s ad texts are being parsed again with new rules, the ID in ad_versions at which that work continues. Null before that work begins and after it ends.';

COMMENT ON COLUMN phrase_rules.is_upgrading IS 'True while the domain''s ad texts and their events are being reprocessed, or are waiting for that, after a change of the parsing rules.';

COMMENT ON COLUMN phrase_rules.first_day IS 'The earliest day on which any of the domain''s analysed ad texts was shown. An ad with an unknown start date gives a placeholder date in the distant past. Null until a text has been analysed; it is reset to null when the texts are parsed again with new rules.';

COMMENT ON COLUMN phrase_rules.dated_at IS 'The end time of the last check of the domain''s ads that the text analysis has caught up with. After a newer check, a worker updates the last-shown days of the ad texts (ad_versions.shown_until). Null before the first such update.';

COMMENT ON COLUMN phrase_rules.all_read_on IS 'The day of the latest check after which enough of the domain''s ad texts were downloaded and analysed to tell which offers had ended. Reports use it so that an offer does not appear to have ended just because its ads are still unread. Null if there has been no such check.';

CREATE TABLE phrases (
    domain text NOT NULL COLLATE "C",
    id integer NOT NULL,
    topic integer NOT NULL,
    is_exact boolean NOT NULL,
    is_variant boolean NOT NULL,
    advertiser_id text NOT NULL COLLATE "C",
    place text NOT NULL,
    text text NOT NULL,
    terms jsonb,
    name_id integer,
    language text DEFAULT ''::text NOT NULL,
    former_topics integer[] DEFAULT '{}'::integer[] NOT NULL
);

COMMENT ON TABLE phrases IS 'One row is a phrase from the text of one advertiser''s ads for a domain, such as a headline, a part of a headline or a sentence. Many ads can refer to the same row. Phrases are compared over time to detect new offers and price changes.';

COMMENT ON COLUMN phrases.id IS 'The ID of the phrase. It is unique only within the domain.';

COMMENT ON COLUMN phrases.topic IS 'A group ID shared by the domain''s phrases that say the same thing or make the same offer, such as "Only $80" and "Tents $80". It is the ID of the group''s first phrase.';

COMMENT ON COLUMN phrases.is_exact IS 'False if the phrase may contain OCR errors, because the phrase or its context (name_id) was read from a picture. True if Google supplied the words as text. The value is set once, when the row is created.';

COMMENT ON COLUMN phrases.is_variant IS 'True if the phrase repeats a known offer and adds a meaningful word to the previous wording, as "Tents $80" does after "Only $80". Nothing currently depends on this value.';

COMMENT ON COLUMN phrases.place IS 'The part of the ad in which the phrase appears: "headline", "description" or "further title" (such as a sitelink).';

COMMENT ON COLUMN phrases.terms IS 'What the phrase offers, such as a price of $80, as JSON. docs/database.md says where the keys are explained. Null if the phrase contains no offer or amount.';

COMMENT ON COLUMN phrases.name_id IS 'Another phrase of the domain (phrases.id) that is quoted with this one to give it context, usually the ad''s whole headline. Null if the phrase is quoted alone.';

COMMENT ON COLUMN phrases.language IS 'The code of the language detected from the phrase and the ad text around it, such as "en". It is empty if the language is unknown, and for a whole headline that ppcfetch joined from several phrases.';

COMMENT ON COLUMN phrases.former_topics IS 'The IDs that grouped this phrase with similar ones under earlier parsing rules, such as old values of phrases.topic. New rules assign new IDs, so saved report settings need the old ones to find the phrase. The array is empty if there are none.';

CREATE TABLE picture_addresses (
    address bytea NOT NULL,
    picture bytea NOT NULL,
    look bigint NOT NULL
);

COMMENT ON TABLE picture_addresses IS 'One row maps a URL to the stored picture that was downloaded from it, so that the URL need not be requested again.';

COMMENT ON COLUMN picture_addresses.address IS 'The SHA-256 hash of the URL from which the picture was downloaded.';

COMMENT ON COLUMN picture_addresses.look IS 'A 64-bit perceptual hash (dHash) of the picture: similar pictures differ in few bits.';

CREATE TABLE pictures (
    hash bytea NOT NULL,
    body bytea NOT NULL,
    width integer NOT NULL,
    height integer NOT NULL,
    stored_at timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY pictures ALTER COLUMN body SET STORAGE EXTERNAL;

COMMENT ON TABLE pictures IS 'One row is a picture of an ad, such as a banner or a screenshot. Ads with an identical picture share the row. Old pictures are deleted when their limit of disk space is reached.';

COMMENT ON COLUMN pictures.hash IS 'The SHA-256 hash of the picture file in body. Other tables refer to the picture by this hash.';

COMMENT ON COLUMN pictures.body IS 'The picture file, in WebP format.';

COMMENT ON COLUMN pictures.width IS 'The width of the stored picture, in pixels.';

COMMENT ON COLUMN pictures.height IS 'The height of the stored picture, in pixels.';

CREATE SEQUENCE positions
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;

COMMENT ON SEQUENCE positions IS 'Provides the serial numbers of news, such as events.position. Call next_position() to get one: it takes a lock, so that the numbers follow the order of commits.';

CREATE TABLE preview_backlog (
    domain text NOT NULL COLLATE "C",
    ads integer NOT NULL,
    pictures integer NOT NULL,
    scripts integer NOT NULL,
    priority smallint NOT NULL,
    due_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE preview_backlog IS 'One row is a domain whose ad previews (the ads'' texts and pictures) are waiting to be downloaded. Only a few of these domains get a background job at a time.';

COMMENT ON COLUMN preview_backlog.ads IS 'The number of the domain''s ads whose previews are due for download. It is 0 if the domain is only waiting to retry failed downloads later.';

COMMENT ON COLUMN preview_backlog.pictures IS 'The number of the domain''s ad previews that are due for download and that Google serves as a picture or a web page. A preview that several ads share counts once.';

COMMENT ON COLUMN preview_backlog.scripts IS 'The number of the domain''s ad previews that are due for download and that Google serves as JavaScript that draws the ad. A preview that several ads share counts once.';

COMMENT ON COLUMN preview_backlog.priority IS 'The download priority of the domain''s most urgent ad, from 0 (a user has opened the ad) to 4. Lower numbers go first.';

COMMENT ON COLUMN preview_backlog.due_at IS 'The earliest time at which a background job may be created to download the domain''s previews.';

CREATE TABLE preview_claims (
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    job_id bigint NOT NULL,
    fence bigint NOT NULL
);

COMMENT ON TABLE preview_claims IS 'One row is a job''s reservation of an ad whose preview it is downloading. An ad can be stored under several domains, and the reservation keeps their jobs from downloading it twice.';

COMMENT ON COLUMN preview_claims.fence IS 'Identifies the run of the job that reserved the ad for download. It is a copy of jobs.fence, which rises whenever a worker takes the job. The reservation is valid only while the job is running and the two values are equal.';

CREATE TABLE quota (
    only_row boolean DEFAULT true NOT NULL,
    source text NOT NULL,
    searches_left bigint DEFAULT 0 NOT NULL,
    reported_left bigint DEFAULT 0 NOT NULL,
    per_month bigint,
    per_hour bigint,
    renews_on date,
    began_at timestamp with time zone,
    ends_at timestamp with time zone,
    left_at_start bigint DEFAULT 0 NOT NULL,
    automatic bigint DEFAULT 0 NOT NULL,
    read_at timestamp with time zone,
    asked_at timestamp with time zone,
    searched_at timestamp with time zone,
    refusal text,
    refused_until timestamp with time zone,
    key_hash text,
    renews_early boolean DEFAULT false NOT NULL,
    CONSTRAINT quota_only_row CHECK (only_row)
);

COMMENT ON TABLE quota IS 'The only row tracks how many searches are left in the site''s plan at a paid data provider, such as SerpApi. The table is empty if no provider is used.';

COMMENT ON COLUMN quota.only_row IS 'Always true. As the primary key, it limits the table to one row.';

COMMENT ON COLUMN quota.source IS 'The name of the paid data provider, such as "serpapi".';

COMMENT ON COLUMN quota.searches_left IS 'Our estimate of the searches left in the plan at the data provider. It is reduced before each search, corrected regularly from the provider''s own figure, and set to 0 if the provider says that the plan is used up.';

COMMENT ON COLUMN quota.reported_left IS 'The number of searches left in the plan, as the provider last reported it. It is 0 until the first report.';

COMMENT ON COLUMN quota.per_month IS 'The number of searches that the plan includes each month. Null if the provider has not reported one.';

COMMENT ON COLUMN quota.per_hour IS 'The most searches that the provider allows in an hour. Null if it has reported no limit.';

COMMENT ON COLUMN quota.renews_on IS 'The day on which the plan renews. Null if the provider has reported no plausible date.';

COMMENT ON COLUMN quota.began_at IS 'The start of the current budget period, over which ppcfetch spreads the searches bought from the data provider. A new period begins, for example, when the plan renews or searches are added. Null until the provider has first reported the balance.';

COMMENT ON COLUMN quota.ends_at IS 'The end of the current budget period: the end of the day on which the plan renews, or 30 days after the period began if that day is unknown. Null until the provider has first reported the balance.';

COMMENT ON COLUMN quota.left_at_start IS 'The number of searches that were left in the plan when the current budget period began. It is 0 until the first period has begun.';

COMMENT ON COLUMN quota.automatic IS 'The number of searches used in the current budget period by automatic work, such as the scheduled checks for watches, lists and brand alerts.';

COMMENT ON COLUMN quota.read_at IS 'When the provider last reported the account''s balance. Null if it never has.';

COMMENT ON COLUMN quota.asked_at IS 'When a worker last tried to get the account''s balance from the provider, successfully or not. Null before the first attempt.';

COMMENT ON COLUMN quota.searched_at IS 'When a search was last deducted from the plan or refunded. Null before the first search.';

COMMENT ON COLUMN quota.refusal IS 'The kind of access error last received from the data provider: "key" (our API key was rejected) or "hourly" (the hourly limit was reached; refused_until says whether it still applies). Null if neither has occurred, or if a rejected key has since worked again.';

COMMENT ON COLUMN quota.refused_until IS 'When searches may resume after the data provider''s hourly limit was reached. Null or a past time means that this limit is not holding searches back.';

COMMENT ON COLUMN quota.key_hash IS 'The first 16 hexadecimal digits of the SHA-256 hash of the provider''s API key. A different key means a different account, and resets this row. Null if no key has been recorded.';

COMMENT ON COLUMN quota.renews_early IS 'True if the provider reports that it renews the plan automatically as soon as the searches are used up. ppcfetch reads this setting only from SearchApi; with SerpApi it stays false.';

CREATE TABLE recoveries (
    job_id bigint NOT NULL,
    request text NOT NULL,
    pool text NOT NULL,
    last_holder text NOT NULL,
    recovered_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);

COMMENT ON TABLE recoveries IS 'One row records that a worker took over a job whose previous worker had let its lease expire, for example by crashing. Rows are never deleted, because a metric counts them.';

COMMENT ON COLUMN recoveries.request IS 'The random ID of the new lease under which the job was taken over (jobs.request).';

COMMENT ON COLUMN recoveries.last_holder IS 'The name of the worker that lost the job, such as bulk.1.';

CREATE VIEW removals AS
 SELECT id,
    domain,
    fetch_id,
    day
   FROM events down
  WHERE ((kind = 'taken_down'::text) AND (advertiser_id IS NULL) AND (NOT is_undone) AND (NOT (EXISTS ( SELECT
           FROM events
          WHERE ((events.domain = down.domain) AND (events.kind = 'taken_down'::text) AND (events.advertiser_id IS NULL) AND (NOT events.is_undone) AND (events.fetch_id > down.fetch_id))))));

COMMENT ON VIEW removals IS 'One row is a domain''s latest mass removal of ads from Google''s ad archive, ignoring removals that are marked as undone because the ads came back (events.is_undone). Unlike in the view takedowns, the row stays when the domain starts new ads.';

CREATE TABLE removed_list_domains (
    list_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C"
);

COMMENT ON TABLE removed_list_domains IS 'One row is a domain that was once removed from a list, and may have been added again. The list''s client reports hide its advertisers unless the domain is ticked as a rival.';

CREATE TABLE report_choices (
    user_id bigint NOT NULL,
    list_id bigint NOT NULL,
    client text NOT NULL COLLATE "C",
    rivals text[] NOT NULL COLLATE "C",
    title text NOT NULL,
    sender text NOT NULL,
    unticked text[] DEFAULT '{}'::text[] NOT NULL COLLATE "C",
    chosen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    client_name text DEFAULT ''::text NOT NULL,
    replaced jsonb DEFAULT '[]'::jsonb NOT NULL,
    submissions text[] DEFAULT '{}'::text[] NOT NULL
);

COMMENT ON TABLE report_choices IS 'One row holds a user''s latest settings for the reports to one client on a list, such as the title and the competitors. They are used to prefill the report form.';

COMMENT ON COLUMN report_choices.unticked IS 'The items that the user has excluded from this client''s reports, such as news and saved ads. Each is stored as a key, such as "elm.example/event12" for event 12 of the competitor elm.example.';

COMMENT ON COLUMN report_choices.replaced IS 'Texts of the report form that were overwritten, as a JSON array, kept so that the user can recover them. A text gets here when the user overwrites it from an outdated browser tab, or by copying another period''s draft.';

COMMENT ON COLUMN report_choices.submissions IS 'The IDs of up to 100 recently saved submissions of the report form, newest first. If the browser repeats a submission, for example on a reload, its ID prevents it from being saved twice.';

CREATE TABLE report_drafts (
    user_id bigint NOT NULL,
    list_id bigint NOT NULL,
    client text NOT NULL COLLATE "C",
    first_day date NOT NULL,
    last_day date NOT NULL,
    draft jsonb NOT NULL,
    edited_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);

COMMENT ON TABLE report_drafts IS 'One row is a user''s draft of the report to one client for one period.';

COMMENT ON COLUMN report_drafts.draft IS 'What the user has written and chosen for this period''s report, such as the comment and reworded sentences, as JSON.';

CREATE TABLE report_pages (
    report_id bigint NOT NULL,
    style bytea NOT NULL,
    markup text NOT NULL,
    texts text[] NOT NULL,
    moves jsonb NOT NULL
);

COMMENT ON TABLE report_pages IS 'One row is the HTML snapshot of a shared report, as its author saw it when creating the link. Links from early releases have no snapshot, and their reports are rebuilt on each visit.';

COMMENT ON COLUMN report_pages.style IS 'The stylesheet with which the snapshot is displayed (report_styles.hash).';

COMMENT ON COLUMN report_pages.markup IS 'The HTML body of the report, with numbered placeholders such as {7} in place of its texts. docs/database.md says where the format is explained.';

COMMENT ON COLUMN report_pages.texts IS 'The texts for the numbered placeholders in markup, beginning with the page''s title. They are stored separately so that a hidden advertiser name can be erased without touching the HTML.';

COMMENT ON COLUMN report_pages.moves IS 'The kind of each confirmed change of ad text that the report describes, at the time of sharing. It is a JSON object keyed by events.id, such as {"12": "price_cut"}. If an event is later reclassified, the report may need a correction.';

CREATE TABLE report_pictures (
    report_id bigint NOT NULL,
    picture bytea NOT NULL,
    advertiser_id text NOT NULL COLLATE "C",
    user_id bigint NOT NULL
);

COMMENT ON TABLE report_pictures IS 'One row is an ad''s picture that appears in a shared report. Up to a limit, such pictures are kept when old pictures are deleted to free disk space.';

COMMENT ON COLUMN report_pictures.user_id IS 'The report''s author (users.id). It is repeated here because the workers'' database role may not read the table reports.';

CREATE TABLE report_presets (
    list_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    name text DEFAULT ''::text NOT NULL,
    pins text[] DEFAULT '{}'::text[] NOT NULL COLLATE "C"
);

COMMENT ON TABLE report_presets IS 'One row holds the display name and the pinned offers of one domain on a list. They are used to prefill the form for that list''s reports, and the list''s editors share them.';

COMMENT ON COLUMN report_presets.name IS 'The name by which reports call the domain''s company. If it is empty, ppcfetch chooses the name.';

COMMENT ON COLUMN report_presets.pins IS 'The domain''s advertised offers that users have pinned to the top of the report''s table of offers. Each is stored as a key, such as "oak.example/running7", where 7 is the offer''s ID (offer_runs.topic).';

CREATE TABLE report_rivals (
    list_id bigint NOT NULL,
    client text NOT NULL COLLATE "C",
    rivals text[] NOT NULL COLLATE "C",
    chosen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);

COMMENT ON TABLE report_rivals IS 'One row holds the rivals that the editors of a list name in their reports to one client. Each editor''s row of report_choices has a copy, but this row stays when an editor leaves.';

COMMENT ON COLUMN report_rivals.rivals IS 'The domains that are ticked under "Rivals to name".';

COMMENT ON COLUMN report_rivals.chosen_at IS 'When an editor last saved the report form for this client.';

CREATE TABLE report_styles (
    hash bytea NOT NULL,
    css text NOT NULL
);

COMMENT ON TABLE report_styles IS 'One row is a stylesheet of shared reports. Each design is kept, so that a shared report looks the same after an upgrade.';

COMMENT ON COLUMN report_styles.hash IS 'The SHA-256 hash of the stylesheet.';

CREATE TABLE reports (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    list_id bigint NOT NULL,
    client text NOT NULL COLLATE "C",
    first_day date NOT NULL,
    last_day date NOT NULL,
    secret text DEFAULT replace((gen_random_uuid())::text, '-'::text, ''::text) NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    rivals text[] COLLATE "C",
    sender text DEFAULT ''::text NOT NULL,
    comment text DEFAULT ''::text NOT NULL,
    with_changes boolean DEFAULT false NOT NULL,
    title text DEFAULT ''::text NOT NULL,
    notes jsonb DEFAULT '{}'::jsonb NOT NULL,
    findings text[] DEFAULT '{}'::text[] NOT NULL COLLATE "C",
    client_name text DEFAULT ''::text NOT NULL,
    unticked text[] DEFAULT '{}'::text[] NOT NULL COLLATE "C",
    ticked text[],
    with_acts boolean DEFAULT false NOT NULL,
    edits jsonb
);

COMMENT ON TABLE reports IS 'One row is a secret link with which a user shares a report on competitors'' ads with a client. It holds the report''s settings, and report_pages holds its content. Revoking the link deletes the row.';

COMMENT ON COLUMN reports.client IS 'The domain of the client for whom the report was made.';

COMMENT ON COLUMN reports.secret IS 'The secret token in the link''s URL. Anybody who has it can read the report, as long as the author''s account is enabled and has access to the list.';

COMMENT ON COLUMN reports.created_at IS 'When the link was created. Domains that were added to the list later do not appear in the report.';

COMMENT ON COLUMN reports.rivals IS 'The domains of the competitors that the report covers. In links from early releases, null means all other domains of the list.';

COMMENT ON COLUMN reports.sender IS 'The name of the person or agency that the report shows as its author. It is empty if none was given.';

COMMENT ON COLUMN reports.with_changes IS 'True if the report lists changes in the competitors'' ads. False for links created before that feature, which keep their original sections.';

COMMENT ON COLUMN reports.notes IS 'The saved ads that the author included in the report, as a JSON object. It maps each ID in saved_ads to the ad''s note as it was when the link was created.';

COMMENT ON COLUMN reports.findings IS 'The advertisers and domains that the author chose to list in the report as using the client''s brand (brand_findings.target).';

COMMENT ON COLUMN reports.unticked IS 'The keys of the items that the author has excluded from the report, such as "elm.example/event12" for a piece of news about a competitor.';

COMMENT ON COLUMN reports.ticked IS 'The keys of the optional items that the author has added to the report, such as "elm.example/event12" for an unconfirmed price change. Null in reports from early releases, which include all unconfirmed changes.';

COMMENT ON COLUMN reports.with_acts IS 'True if the report may list changes in the number of a competitor''s ads, such as a launch of many new ads. False for reports that were shared before this feature existed.';

COMMENT ON COLUMN reports.edits IS 'The author''s edits to the report, as JSON: display names for competitors, pinned offers, the opening item and reworded sentences. Null in links from early releases, which use an older layout.';

ALTER TABLE reports ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE request_count (
    only_row boolean DEFAULT true NOT NULL,
    day date NOT NULL,
    requests bigint NOT NULL,
    CONSTRAINT request_count_only_row CHECK (only_row)
);

COMMENT ON TABLE request_count IS 'The only row counts the requests for ad data that were charged to the site''s daily request budget on one day (UTC). Downloads of ad previews count too, unless a paid data provider is used. Nothing is counted if no budget is set.';

COMMENT ON COLUMN request_count.only_row IS 'Always true. As the primary key, it limits the table to one row.';

CREATE TABLE resumed_ads (
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    shown_at timestamp with time zone NOT NULL,
    found_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE resumed_ads IS 'One row records that an ad was shown again after at least 30 days without being shown.';

COMMENT ON COLUMN resumed_ads.domain IS 'The domain, or the advertiser''s ID, whose check first noticed that the ad had resumed.';

COMMENT ON COLUMN resumed_ads.shown_at IS 'The ad''s new last-shown time, as reported when ppcfetch noticed that the ad had resumed.';

COMMENT ON COLUMN resumed_ads.found_at IS 'When ppcfetch noticed that the ad had resumed.';

CREATE TABLE revised_claims (
    domain text NOT NULL COLLATE "C",
    claim text NOT NULL COLLATE "C",
    revised_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);

COMMENT ON TABLE revised_claims IS 'One row records when ppcfetch last withdrew or changed a statement about a domain, such as a price cut that proved to be misread. A shared report that contains the statement uses this time as the date of its correction.';

COMMENT ON COLUMN revised_claims.claim IS 'The statement that was revised, as a prefix and an ID. "event:12" means that event 12 was withdrawn, reclassified or put in doubt. "day:12" means that it was backdated by over a week. "ad:<creative ID>" means that OCR now reads an ad that named a client differently. "use:<advertiser ID>" means that the advertiser proved not to have used the brand.';

CREATE TABLE revisions (
    domain text NOT NULL COLLATE "C",
    mark text NOT NULL COLLATE "C"
);

COMMENT ON TABLE revisions IS 'One row is a version stamp for a domain''s cached pages. Triggers replace it when the domain''s ad content, counts or events change, which invalidates the cache. A domain usually has one row.';

COMMENT ON COLUMN revisions.domain IS 'The domain whose data changed. The empty string stands for a change to an advertiser, which can affect the pages of any domain.';

COMMENT ON COLUMN revisions.mark IS 'The ID and start time of the transaction that changed the data. It serves only as a unique version stamp.';

CREATE TABLE saved_ads (
    id bigint NOT NULL,
    list_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    note text DEFAULT ''::text NOT NULL,
    user_id bigint,
    saved_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);

COMMENT ON TABLE saved_ads IS 'One row is an ad that a user has saved to a list, with an optional note, for example to include it in a report.';

COMMENT ON COLUMN saved_ads.user_id IS 'The user who saved the ad or last changed its note (users.id). Null if that account has been deleted.';

ALTER TABLE saved_ads ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE second_factors (
    user_id bigint NOT NULL,
    secret text NOT NULL,
    last_step bigint NOT NULL,
    recovery_hashes bytea[] NOT NULL,
    failures integer DEFAULT 0 NOT NULL,
    locked_until timestamp with time zone,
    created_at timestamp with time zone DEFAULT now() NOT NULL
);

COMMENT ON TABLE second_factors IS 'One row holds the two-factor authentication data of a user who has set up an authenticator app.';

COMMENT ON COLUMN second_factors.secret IS 'The secret key shared with the user''s authenticator app (TOTP), in Base32.';

COMMENT ON COLUMN second_factors.last_step IS 'The time of the last accepted authenticator code, as Unix time divided by 30 seconds. Only later codes are accepted, so that no code works twice.';

COMMENT ON COLUMN second_factors.recovery_hashes IS 'The SHA-256 hashes of the user''s unused recovery codes.';

COMMENT ON COLUMN second_factors.failures IS 'The number of wrong codes since the last accepted code, which decides how long the user is locked out. Attempts during a lockout are not counted.';

COMMENT ON COLUMN second_factors.locked_until IS 'The time until which authenticator codes are refused after too many wrong ones. Recovery codes still work. It is null or in the past if the user is not locked out.';

CREATE TABLE sessions (
    token_hash bytea NOT NULL,
    user_id bigint NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    with_code boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE sessions IS 'One row is a user''s sign-in session in one browser.';

COMMENT ON COLUMN sessions.token_hash IS 'The SHA-256 hash of the token in the session cookie. The token itself is not stored.';

COMMENT ON COLUMN sessions.with_code IS 'True if the user has passed two-factor authentication in this session, with an authenticator code or a recovery code.';

CREATE TABLE sightings (
    version_id bigint NOT NULL,
    topic integer NOT NULL,
    shown_until date,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C"
);

COMMENT ON TABLE sightings IS 'One row says that a version of an ad''s text (ad_versions) contains a certain phrase or offer. The table serves as an index for finding the latest ads that said the same thing.';

COMMENT ON COLUMN sightings.topic IS 'A search key for finding ads that say the same thing. A positive value identifies a phrase in any of its wordings (phrases.topic). A negative value is a hash that links related offers, such as "Tents From $80" and "Tents From $60".';

COMMENT ON COLUMN sightings.shown_until IS 'The last day on which the ad showed this text, copied from ad_versions.shown_until. Null while the text is still being shown.';

CREATE TABLE spending (
    id bigint NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    user_id bigint,
    domain text COLLATE "C",
    purpose text NOT NULL,
    searches integer NOT NULL,
    CONSTRAINT spending_purpose_check CHECK ((purpose = ANY (ARRAY['ordinary'::text, 'agreed'::text, 'automatic'::text])))
);

COMMENT ON TABLE spending IS 'One row is a request that was sent to a paid data provider, such as SerpApi, and may have been billed. Users'' allowances are calculated from these rows, which are kept for 100 days.';

COMMENT ON COLUMN spending.user_id IS 'The user who is charged for the request (users.id). Null if no user is charged, as for the command line, or if the user has been deleted.';

COMMENT ON COLUMN spending.domain IS 'The domain, or the advertiser''s ID, that the request was about. Null for a search by name.';

COMMENT ON COLUMN spending.purpose IS 'Which budget the request counts against. "automatic" is background work, such as scheduled checks of domains. "ordinary" is other work, up to the default limit of searches per job. "agreed" is a request beyond that limit, whose cost somebody has accepted.';

COMMENT ON COLUMN spending.searches IS 'The cost of the request in searches, the unit in which the data provider bills.';

ALTER TABLE spending ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;

CREATE TABLE standstills (
    cause text NOT NULL,
    began_at timestamp with time zone NOT NULL,
    ended_at timestamp with time zone NOT NULL
);

COMMENT ON TABLE standstills IS 'One row is a period in which no automatic checks of domains could run, and is used to tell users why their checks are late. There is at most one row per cause. The row with the cause "none" is an exception: it covers a period with no outage to report.';

COMMENT ON COLUMN standstills.cause IS 'Why no automatic checks ran: "off" (ppcfetch was not running), "paused", "no worker" or "refused" (the data source allowed no checks). The value "none" marks a period with no outage to report.';

COMMENT ON COLUMN standstills.ended_at IS 'The end of the period, as recorded so far. The scheduler moves it forward if it finds that the same cause still applies.';

CREATE VIEW stopped_checks AS
 SELECT id,
    domain,
    job_id,
    finished_at
   FROM fetches
  WHERE (needs_consent AND (NOT (EXISTS ( SELECT
           FROM fetches newer
          WHERE ((newer.domain = fetches.domain) AND (newer.id > fetches.id))))));

COMMENT ON VIEW stopped_checks IS 'One row is a check of a domain''s ads (a row of fetches) that stopped with ads still unread, normally at its spending limit. Only a domain''s latest check is listed, because only that one can be continued.';

CREATE TABLE subscriptions (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    list_id bigint,
    channel text NOT NULL,
    address text NOT NULL,
    secret text,
    rhythm text NOT NULL,
    weekday smallint DEFAULT 1 NOT NULL,
    hour smallint DEFAULT 8 NOT NULL,
    even_if_nothing boolean DEFAULT false NOT NULL,
    stop_token text NOT NULL,
    told_until timestamp with time zone DEFAULT now() NOT NULL,
    next_at timestamp with time zone,
    sent_at timestamp with time zone,
    problem text,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    chosen_at timestamp with time zone DEFAULT now(),
    told_position bigint DEFAULT last_position() NOT NULL,
    waiting_since timestamp with time zone,
    skipped_domains text[] DEFAULT '{}'::text[] NOT NULL,
    skipped_until timestamp with time zone,
    mail_failing_since timestamp with time zone,
    told_notice bigint DEFAULT 0 NOT NULL,
    held_events bigint[] DEFAULT '{}'::bigint[] NOT NULL,
    alert_ids bigint[] DEFAULT '{}'::bigint[] NOT NULL,
    CONSTRAINT subscriptions_channel_check CHECK ((channel = ANY (ARRAY['mail'::text, 'webhook'::text]))),
    CONSTRAINT subscriptions_rhythm_check CHECK ((rhythm = ANY (ARRAY['at once'::text, 'daily'::text, 'weekly'::text])))
);

COMMENT ON TABLE subscriptions IS 'One row is a user''s subscription to notifications by e-mail or webhook. It says which news is sent and how often, and how far the news has been sent.';

COMMENT ON COLUMN subscriptions.list_id IS 'The list of domains whose news is sent (lists.id). Null means everything that the user follows.';

COMMENT ON COLUMN subscriptions.address IS 'The URL of the webhook. It is not used for e-mail, which always goes to the address of the user''s account.';

COMMENT ON COLUMN subscriptions.secret IS 'The key with which requests to the webhook are signed. Null for e-mail.';

COMMENT ON COLUMN subscriptions.rhythm IS 'How often notifications are sent: "daily", "weekly", or "at once" when there is news.';

COMMENT ON COLUMN subscriptions.weekday IS 'The day on which a weekly notification is sent, from 1 for Monday to 7 for Sunday.';

COMMENT ON COLUMN subscriptions.hour IS 'The hour at which a daily or weekly notification is sent, from 0 to 23 in the user''s time zone.';

COMMENT ON COLUMN subscriptions.even_if_nothing IS 'True if a scheduled notification is sent even when there is no news, provided that the subscription covers at least one domain or brand alert.';

COMMENT ON COLUMN subscriptions.stop_token IS 'The secret token in the unsubscribe link.';

COMMENT ON COLUMN subscriptions.told_until IS 'The time up to which this subscription''s news has been dealt with: it was either sent, or there was nothing to send.';

COMMENT ON COLUMN subscriptions.next_at IS 'The earliest time at which the next notification may be sent. Null while the subscription is paused.';

COMMENT ON COLUMN subscriptions.sent_at IS 'When the mail server or webhook last accepted a notification. Null if none has been sent.';

COMMENT ON COLUMN subscriptions.problem IS 'The error from a failed notification, for display to the user. Null if none is recorded. It is cleared when a later attempt succeeds or finds nothing to send, or when the user resumes the subscription.';

COMMENT ON COLUMN subscriptions.chosen_at IS 'When the user created the subscription, or last changed which list it covers. It is used to tell which domains are new to the subscription. Null if the time is unknown.';

COMMENT ON COLUMN subscriptions.told_position IS 'The serial number (events.position) up to which news has been processed for this subscription. The next notification continues after it.';

COMMENT ON COLUMN subscriptions.waiting_since IS 'When a daily or weekly notification was last put on hold so that running checks could finish first. It is used to limit that wait to an hour, and is not cleared afterwards. Null if no notification has waited.';

COMMENT ON COLUMN subscriptions.skipped_domains IS 'Domains that a software upgrade added to this subscription. Their news from before the upgrade (skipped_until) is not sent. The array is normally empty.';

COMMENT ON COLUMN subscriptions.skipped_until IS 'When a software upgrade added the domains in skipped_domains to this subscription. Their earlier events are left out of notifications, unless the user has since changed which list the subscription covers. Null if the upgrade added no domains.';

COMMENT ON COLUMN subscriptions.mail_failing_since IS 'When this subscription''s e-mails began to fail because of the site''s own mail server. The next e-mail tells the user of the outage. Null if no outage is recorded.';

COMMENT ON COLUMN subscriptions.told_notice IS 'The serial number (watch_notices.position) of the last status notice that was sent, such as a notice that checks are late. It is 0 if none has been sent.';

COMMENT ON COLUMN subscriptions.held_events IS 'The events (events.id) that were held back for a later notification. For example, a new slogan waits a few days so that it can be reported together with the launch of its ads.';

COMMENT ON COLUMN subscriptions.alert_ids IS 'The brand alerts (brand_alerts.id) whose findings this subscription sends. A paused alert stays in the array until a notification has said that it is paused.';

ALTER TABLE subscriptions ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE suggestion_requests (
    id bigint NOT NULL,
    user_id bigint NOT NULL,
    text text NOT NULL COLLATE "C",
    asked_at timestamp with time zone DEFAULT now() NOT NULL,
    charged boolean NOT NULL
);

COMMENT ON TABLE suggestion_requests IS 'One row records that a user, or the user''s brand alert, asked to search Google''s ad archive for a company name. A repeat within a day is recorded only if it needs a new request to the archive. Rows are kept for 30 days.';

COMMENT ON COLUMN suggestion_requests.charged IS 'True if the search needed a new request to Google''s ad archive, which counts against the user''s daily allowance. False if it reused an earlier or ongoing search.';

ALTER TABLE suggestion_requests ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE suggestions (
    text text NOT NULL COLLATE "C",
    id bigint NOT NULL,
    wanted_at timestamp with time zone DEFAULT now() NOT NULL,
    job_id bigint,
    read_at timestamp with time zone,
    advertisers jsonb DEFAULT '[]'::jsonb NOT NULL,
    domains text[] DEFAULT '{}'::text[] NOT NULL,
    truncated boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE suggestions IS 'One row caches the result of a search by name: the advertisers and domains that Google''s ad archive suggested for one search text. All users share the cache.';

COMMENT ON COLUMN suggestions.wanted_at IS 'When a user or a brand alert last asked for this search.';

COMMENT ON COLUMN suggestions.job_id IS 'The latest job that was queued to run this search (jobs.id). The job may have been deleted since. Null if none has been queued.';

COMMENT ON COLUMN suggestions.read_at IS 'When the result of the search was last received. Null until the first result arrives.';

COMMENT ON COLUMN suggestions.truncated IS 'True if Google returned as many advertisers or domains as were requested, so that there may be more matches.';

ALTER TABLE suggestions ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE VIEW takedowns AS
 SELECT id,
    "position",
    domain,
    fetch_id,
    day,
    known_at,
    ads
   FROM events down
  WHERE ((kind = 'taken_down'::text) AND (advertiser_id IS NULL) AND (NOT (EXISTS ( SELECT
           FROM events
          WHERE ((events.domain = down.domain) AND (events.kind = ANY (ARRAY['taken_down'::text, 'ads_back'::text, 'ads_moved'::text])) AND (events.advertiser_id IS NULL) AND (events.fetch_id > down.fetch_id))))));

COMMENT ON VIEW takedowns IS 'One row is an ongoing takedown: almost all running ads of a domain were removed from Google''s ad archive, and its advertising has neither come back nor moved to another account. The columns are those of the "taken_down" event.';

COMMENT ON COLUMN takedowns.ads IS 'The number of ads that were removed from Google''s ad archive.';

CREATE VIEW team_domains AS
 SELECT list_domains.domain
   FROM (list_domains
     JOIN lists ON ((lists.id = list_domains.list_id)))
  WHERE lists.for_team;

COMMENT ON VIEW team_domains IS 'One row is a domain on a list that the site''s operators and colleagues edit together (lists.for_team). These users share their reviews of the domain''s advertisers (see the table verdicts). A domain appears once for each such list.';

CREATE TABLE turns (
    name text NOT NULL,
    holder text NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    process text
);

COMMENT ON TABLE turns IS 'One row is a named lock with an expiry time. It ensures that only one process at a time does a task, such as the periodic maintenance.';

COMMENT ON COLUMN turns.name IS 'The name of the lock, such as "sweeper" for the periodic maintenance.';

COMMENT ON COLUMN turns.holder IS 'The name of the process that last acquired the lock, such as the worker bulk.1.';

COMMENT ON COLUMN turns.process IS 'The unique ID of the process that last acquired the lock, which tells apart processes with the same name.';

CREATE VIEW undecided_jobs AS
 SELECT id,
    kind,
    pool,
    subject,
    error,
    finished_at
   FROM jobs
  WHERE ((state = 'dead'::text) AND (discarded_at IS NULL) AND
        CASE kind
            WHEN 'walk'::text THEN (NOT (EXISTS ( SELECT
               FROM (fetches failed
                 JOIN fetches newer USING (domain))
              WHERE ((failed.job_id = jobs.id) AND (newer.id <> failed.id) AND ((newer.state = 'active'::text) OR ((newer.id > failed.id) AND (newer.pages > 0)))))))
            WHEN 'message'::text THEN (NOT (EXISTS ( SELECT
               FROM subscriptions
              WHERE ((subscriptions.id = ((jobs.task ->> 'subscription'::text))::bigint) AND (subscriptions.told_until >= ((jobs.checkpoint ->> 'until'::text))::timestamp with time zone)))))
            ELSE true
        END);

COMMENT ON VIEW undecided_jobs IS 'One row is a permanently failed job that an operator still has to retry or discard. Jobs that a later check or notification has made unnecessary are left out.';

CREATE TABLE unlisted_domains (
    domain text NOT NULL COLLATE "C"
);

COMMENT ON TABLE unlisted_domains IS 'One row is a domain that an operator keeps off the start page, the index of domains and the sitemap. Its own page can still be opened. The domain need not be in the table domains.';

CREATE TABLE users (
    id bigint NOT NULL,
    email text NOT NULL,
    password_hash text NOT NULL,
    operator boolean DEFAULT false NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    disabled_at timestamp with time zone,
    time_zone text DEFAULT 'UTC'::text NOT NULL,
    colleague boolean DEFAULT false NOT NULL,
    invitation_error text,
    invited_by bigint,
    restored_at timestamp with time zone,
    restored_to timestamp with time zone,
    has_revoked_secrets boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE users IS 'One row is a user''s account on the site.';

COMMENT ON COLUMN users.email IS 'The e-mail address with which the user signs in, in lower case.';

COMMENT ON COLUMN users.password_hash IS 'The hash of the user''s password. Until a password is set, it is the marker "unconfirmed" if the account was created by a registration, or "invited" if it was created by an invitation.';

COMMENT ON COLUMN users.operator IS 'True if the user is an operator, that is, an administrator of the site.';

COMMENT ON COLUMN users.disabled_at IS 'When the account was disabled. Null if it is enabled.';

COMMENT ON COLUMN users.time_zone IS 'The user''s time zone as an IANA name, such as Europe/London. Daily and weekly notifications are scheduled in this zone.';

COMMENT ON COLUMN users.colleague IS 'True if the user has been added to the site''s team, and so may edit the team''s lists of domains. Operators belong to the team even without this flag.';

COMMENT ON COLUMN users.invitation_error IS 'Why an invitation could not be e-mailed to the user, for display to operators. Null if no invitation has failed, or the error has been cleared, for example because a later invitation was sent successfully.';

COMMENT ON COLUMN users.invited_by IS 'The operator who last invited the user through the site (users.id), and who is named in the invitation e-mail. Null if no operator was recorded, or the operator''s account has been deleted.';

COMMENT ON COLUMN users.restored_at IS 'When the site was last restored from older data. Null unless the user has yet to dismiss the notice of that restore.';

COMMENT ON COLUMN users.restored_to IS 'When the backup was made that the user''s notice of a restore is about. Null if there is no notice, if the time is unknown, or if the notice covers several restores.';

COMMENT ON COLUMN users.has_revoked_secrets IS 'True if the user''s notice of a restore says that all API keys, feed URLs and CSV links were revoked, and that webhooks were paused.';

ALTER TABLE users ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY;

CREATE TABLE visits (
    user_id bigint NOT NULL,
    began_at timestamp with time zone DEFAULT now() NOT NULL,
    last_at timestamp with time zone DEFAULT now() NOT NULL,
    before timestamp with time zone,
    feed uuid DEFAULT gen_random_uuid() NOT NULL,
    seen_position bigint
);

COMMENT ON TABLE visits IS 'One row records how far a user has read the news in their inbox, and holds the secret of their news feed.';

COMMENT ON COLUMN visits.began_at IS 'When the user first opened the inbox. In rows written by early releases, it may be the start of a later visit instead.';

COMMENT ON COLUMN visits.last_at IS 'When the user last opened the inbox.';

COMMENT ON COLUMN visits.before IS 'When the user last marked new items in their inbox as read; initially a week before their first visit. While seen_position is null, news from before this time counts as read. In rows from early releases, it may be the time of an earlier visit, or null.';

COMMENT ON COLUMN visits.feed IS 'The secret token in the URL of the user''s news feed.';

COMMENT ON COLUMN visits.seen_position IS 'The serial number (events.position) up to which the news in the user''s inbox counts as read. It advances when they mark the news as read. Null if no position has been recorded yet.';

CREATE TABLE watch_agreements (
    user_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    agreed_at timestamp with time zone DEFAULT now() NOT NULL,
    goes_first boolean DEFAULT false NOT NULL,
    searches_left bigint,
    fetch_id bigint,
    counted_searches bigint DEFAULT 0 NOT NULL
);

COMMENT ON TABLE watch_agreements IS 'One row is a user''s agreement to pay for the first complete check of a large domain that they watch. The cost comes out of the user''s budget for automatic checks.';

COMMENT ON COLUMN watch_agreements.goes_first IS 'True if the user accepted that the domain''s first complete check may delay the checks of their other watched domains. False for agreements from before release 0.12.0, when users were promised that other checks would not be delayed.';

COMMENT ON COLUMN watch_agreements.searches_left IS 'How many more searches (requests that the data provider bills) the user has agreed to spend on the domain''s first complete check. Null if no maximum has been set yet; the scheduler then sets one when it starts the check.';

COMMENT ON COLUMN watch_agreements.fetch_id IS 'The check that last ran under this agreement (fetches.id), which may have been deleted since. Null if none has started yet.';

COMMENT ON COLUMN watch_agreements.counted_searches IS 'The number of billable searches (jobs.searches) that the check in fetch_id had made when the scheduler last counted them for this agreement. Only searches beyond this number are still to be deducted from searches_left.';

CREATE TABLE watch_notices (
    user_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    kind text NOT NULL,
    payer bigint NOT NULL,
    since timestamp with time zone,
    running_ads bigint,
    "position" bigint,
    reason text,
    ended_at timestamp with time zone,
    chosen_interval interval,
    CONSTRAINT watch_notices_kind_check CHECK ((kind = ANY (ARRAY['stopped'::text, 'slowed'::text, 'postponed'::text, 'cost'::text, 'asking'::text, 'resumed'::text])))
);

COMMENT ON TABLE watch_notices IS 'One row is a notice to a user about the checks of a domain that they follow, for example that the checks are late. It is stored so that notifications report it only once. A row of the kind "cost" is created in advance, and is reported only if the checks become more expensive.';

COMMENT ON COLUMN watch_notices.kind IS 'What the notice says: "stopped" (checks are overdue), "resumed" (they run again), "slowed" (the budget allows fewer checks), "asking" (the first check needs the user''s agreement), "postponed" (the first check waits for budget) or "cost" (tracks whether checks have become more expensive).';

COMMENT ON COLUMN watch_notices.payer IS 'The user whose budget for automatic checks the notice refers to (users.id). This is the notified user, or the user who owned the list through which they followed the domain.';

COMMENT ON COLUMN watch_notices.since IS 'For the kinds "asking" and "cost", when the notice was raised. For the other kinds, when the wait for a check began, which is usually the time of the domain''s previous check. Null in a "cost" row until the notice is raised.';

COMMENT ON COLUMN watch_notices.running_ads IS 'The baseline number of the domain''s running ads, set when the row is created. The current number is compared with it to warn the user that checks have become more expensive. Null unless the column kind is "cost".';

COMMENT ON COLUMN watch_notices."position" IS 'The notice''s serial number, by which notifications track whether they have reported it (subscriptions.told_notice). Null in a "cost" row until there is a rise in cost to report.';

COMMENT ON COLUMN watch_notices.reason IS 'The explanation that the user sees in the notice: why the domain''s checks were late, or why the user must approve the cost of its first check again. Null if no explanation is stored.';

COMMENT ON COLUMN watch_notices.ended_at IS 'When the domain was checked again after its checks had been overdue. Null unless the column kind is "resumed".';

COMMENT ON COLUMN watch_notices.chosen_interval IS 'The configured time between checks of the domain when the row was created. A "slowed" notice uses it to calculate the longer interval that the budget allows. Null for the kinds "cost", "asking" and "resumed", and in rows from older releases.';

CREATE TABLE watches (
    user_id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    is_rival boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE watches IS 'One row says that a user watches a domain or an advertiser, so that its ads are checked regularly and its news appears in the user''s inbox.';

COMMENT ON COLUMN watches.is_rival IS 'True if the user watches the domain as a competitor, false if as a client. Users are not asked to review the advertisers of a domain that is only a competitor to them.';

CREATE TABLE wording_queue (
    id bigint NOT NULL,
    domain text NOT NULL COLLATE "C",
    advertiser_id text NOT NULL COLLATE "C",
    creative_id text NOT NULL COLLATE "C",
    queued_at timestamp with time zone DEFAULT now() NOT NULL,
    retry_at timestamp with time zone,
    is_inherited boolean DEFAULT false NOT NULL,
    is_past boolean DEFAULT false NOT NULL
);

COMMENT ON TABLE wording_queue IS 'One row asks a worker to split an ad''s new or changed text into phrases and store it in ad_versions. Triggers on ad_content add the rows, and an ad can have several.';

COMMENT ON COLUMN wording_queue.retry_at IS 'When the ad is next due to be processed. A worker may take it earlier, along with other ads of the same domain. Null means as soon as possible.';

COMMENT ON COLUMN wording_queue.is_inherited IS 'True if the ad was queued by an upgrade from a ppcfetch release before 0.5, which may already have notified users of the ad''s text. Events about that text are backdated, so that users are not notified twice.';

COMMENT ON COLUMN wording_queue.is_past IS 'True if the ad''s text must not be announced as news, for example because OCR has only read the same picture again.';

ALTER TABLE wording_queue ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;

CREATE TABLE worker_runs (
    process text NOT NULL,
    pool text NOT NULL,
    started_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    died_at timestamp with time zone
);

COMMENT ON TABLE worker_runs IS 'One row is a worker process that is still running or has crashed. A worker deletes its row when it stops cleanly, so the remaining rows reveal crashes.';

COMMENT ON COLUMN worker_runs.process IS 'The unique ID of the worker process, made of its host, process ID, release and a UUID.';

COMMENT ON COLUMN worker_runs.died_at IS 'The estimated time of the worker process''s death; the real time may be earlier. Null until another worker, on starting, notices that the process is gone.';

CREATE TABLE workers (
    consumer text NOT NULL,
    process text NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    threads integer,
    lease interval,
    process_key bigint,
    server_started_at timestamp with time zone,
    seen_at timestamp with time zone
);

COMMENT ON TABLE workers IS 'One row is the registration of a worker process, which the worker renews regularly to show that it is alive.';

COMMENT ON COLUMN workers.consumer IS 'The worker''s name, which consists of its queue and a number, such as bulk.1. A new process reuses the name of one that has ended.';

COMMENT ON COLUMN workers.process IS 'The unique ID of the worker process, made of its host, process ID, release and a UUID.';

COMMENT ON COLUMN workers.expires_at IS 'When the worker stops counting as alive, unless it renews its registration first.';

COMMENT ON COLUMN workers.threads IS 'The number of threads with which the worker runs jobs. Null if it has not reported the number.';

COMMENT ON COLUMN workers.lease IS 'How long the worker''s lease on a job stays valid without a heartbeat. Null if it has not reported this setting.';

COMMENT ON COLUMN workers.process_key IS 'The key of the PostgreSQL advisory lock that the worker''s connections hold to show that it is alive.';

COMMENT ON COLUMN workers.server_started_at IS 'When the PostgreSQL server on which the worker held its advisory lock (process_key) was started. If the server has restarted since, a missing lock does not mean that the worker has died. Null if no lock was recorded.';

COMMENT ON COLUMN workers.seen_at IS 'When the worker last renewed its registration.';

ALTER TABLE ONLY account_mail
    ADD CONSTRAINT account_mail_change_id_key UNIQUE (change_id);

ALTER TABLE ONLY account_mail
    ADD CONSTRAINT account_mail_email_key UNIQUE (email);

ALTER TABLE ONLY account_mail
    ADD CONSTRAINT account_mail_pkey PRIMARY KEY (id);

ALTER TABLE ONLY ad_content
    ADD CONSTRAINT ad_content_pkey PRIMARY KEY (domain, advertiser_id, creative_id);

ALTER TABLE ONLY ad_days
    ADD CONSTRAINT ad_days_pkey PRIMARY KEY (domain, advertiser_id, day, format);

ALTER TABLE ONLY ad_details
    ADD CONSTRAINT ad_details_pkey PRIMARY KEY (advertiser_id, creative_id);

ALTER TABLE ONLY ad_pauses
    ADD CONSTRAINT ad_pauses_pkey PRIMARY KEY (domain, advertiser_id, creative_id, first_day);

ALTER TABLE ONLY ad_versions
    ADD CONSTRAINT ad_versions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY address_changes
    ADD CONSTRAINT address_changes_pkey PRIMARY KEY (id);

ALTER TABLE ONLY address_changes
    ADD CONSTRAINT address_changes_token_hash_key UNIQUE (token_hash);

ALTER TABLE ONLY ads
    ADD CONSTRAINT ads_pkey PRIMARY KEY (domain, advertiser_id, creative_id);

ALTER TABLE ONLY advertisers
    ADD CONSTRAINT advertisers_pkey PRIMARY KEY (advertiser_id);

ALTER TABLE ONLY alarms
    ADD CONSTRAINT alarms_pkey PRIMARY KEY (name);

ALTER TABLE ONLY api_keys
    ADD CONSTRAINT api_keys_key_hash_key UNIQUE (key_hash);

ALTER TABLE ONLY api_keys
    ADD CONSTRAINT api_keys_pkey PRIMARY KEY (id);

ALTER TABLE ONLY audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (id);

ALTER TABLE ONLY blocks
    ADD CONSTRAINT blocks_pkey PRIMARY KEY (egress, of_previews);

ALTER TABLE ONLY brand_ads
    ADD CONSTRAINT brand_ads_pkey PRIMARY KEY (alert_id, advertiser_id, creative_id);

ALTER TABLE ONLY brand_alerts
    ADD CONSTRAINT brand_alerts_pkey PRIMARY KEY (id);

ALTER TABLE ONLY brand_alerts
    ADD CONSTRAINT brand_alerts_user_id_domain_key UNIQUE (user_id, domain);

ALTER TABLE ONLY brand_findings
    ADD CONSTRAINT brand_findings_pkey PRIMARY KEY (alert_id, target);

ALTER TABLE ONLY brand_queue
    ADD CONSTRAINT brand_queue_pkey PRIMARY KEY (id);

ALTER TABLE ONLY domain_activity
    ADD CONSTRAINT domain_activity_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY domain_advertisers
    ADD CONSTRAINT domain_advertisers_pkey PRIMARY KEY (domain, advertiser_id);

ALTER TABLE ONLY domain_summaries
    ADD CONSTRAINT domain_summaries_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY domains
    ADD CONSTRAINT domains_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY earlier_pictures
    ADD CONSTRAINT earlier_pictures_pkey PRIMARY KEY (advertiser_id, creative_id, picture);

ALTER TABLE ONLY event_queue
    ADD CONSTRAINT event_queue_pkey PRIMARY KEY (domain, task);

ALTER TABLE ONLY events
    ADD CONSTRAINT events_pkey PRIMARY KEY (id);

ALTER TABLE ONLY facts
    ADD CONSTRAINT facts_pkey PRIMARY KEY (name);

ALTER TABLE ONLY failed_chores
    ADD CONSTRAINT failed_chores_pkey PRIMARY KEY (chore);

ALTER TABLE ONLY failing_hosts
    ADD CONSTRAINT failing_hosts_pkey PRIMARY KEY (host);

ALTER TABLE ONLY fetch_times
    ADD CONSTRAINT fetch_times_pkey PRIMARY KEY (fetch_id);

ALTER TABLE ONLY fetches
    ADD CONSTRAINT fetches_pkey PRIMARY KEY (id);

ALTER TABLE ONLY followers
    ADD CONSTRAINT followers_pkey PRIMARY KEY (fetch_id, user_id);

ALTER TABLE ONLY hidden_names
    ADD CONSTRAINT hidden_names_pkey PRIMARY KEY (advertiser_id, name);

ALTER TABLE ONLY jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (id);

ALTER TABLE ONLY list_alerts
    ADD CONSTRAINT list_alerts_pkey PRIMARY KEY (list_id, alert_id);

ALTER TABLE ONLY list_domains
    ADD CONSTRAINT list_domains_pkey PRIMARY KEY (list_id, domain);

ALTER TABLE ONLY list_watches
    ADD CONSTRAINT list_watches_pkey PRIMARY KEY (user_id, list_id);

ALTER TABLE ONLY lists
    ADD CONSTRAINT lists_pkey PRIMARY KEY (id);

ALTER TABLE ONLY lists
    ADD CONSTRAINT lists_user_id_name_key UNIQUE (user_id, name);

ALTER TABLE ONLY logos
    ADD CONSTRAINT logos_pkey PRIMARY KEY (user_id);

ALTER TABLE ONLY logos
    ADD CONSTRAINT logos_secret_key UNIQUE (secret);

ALTER TABLE ONLY mention_queue
    ADD CONSTRAINT mention_queue_pkey PRIMARY KEY (id);

ALTER TABLE ONLY mentions
    ADD CONSTRAINT mentions_pkey PRIMARY KEY (client, rival, advertiser_id, checksum, creative_id);

ALTER TABLE ONLY offer_ads
    ADD CONSTRAINT offer_ads_pkey PRIMARY KEY (creative_id, advertiser_id, domain, topic, first_day);

ALTER TABLE ONLY offer_links
    ADD CONSTRAINT offer_links_pkey PRIMARY KEY (list_id, user_id);

ALTER TABLE ONLY offer_queue
    ADD CONSTRAINT offer_queue_pkey PRIMARY KEY (domain, advertiser_id, creative_id);

ALTER TABLE ONLY offer_runs
    ADD CONSTRAINT offer_runs_pkey PRIMARY KEY (domain, topic, advertiser_id, first_day);

ALTER TABLE ONLY outages
    ADD CONSTRAINT outages_pkey PRIMARY KEY (lane);

ALTER TABLE ONLY page_log
    ADD CONSTRAINT page_log_pkey PRIMARY KEY (job_id, page);

ALTER TABLE ONLY password_links
    ADD CONSTRAINT password_links_pkey PRIMARY KEY (token_hash);

ALTER TABLE ONLY pauses
    ADD CONSTRAINT pauses_pkey PRIMARY KEY (pool);

ALTER TABLE ONLY phrase_keys
    ADD CONSTRAINT phrase_keys_pkey PRIMARY KEY (domain, key, phrase_id);

ALTER TABLE ONLY phrase_rules
    ADD CONSTRAINT phrase_rules_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY phrases
    ADD CONSTRAINT phrases_pkey PRIMARY KEY (domain, id);

ALTER TABLE ONLY picture_addresses
    ADD CONSTRAINT picture_addresses_pkey PRIMARY KEY (address);

ALTER TABLE ONLY pictures
    ADD CONSTRAINT pictures_pkey PRIMARY KEY (hash);

ALTER TABLE ONLY preview_backlog
    ADD CONSTRAINT preview_backlog_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY preview_claims
    ADD CONSTRAINT preview_claims_pkey PRIMARY KEY (advertiser_id, creative_id);

ALTER TABLE ONLY quota
    ADD CONSTRAINT quota_pkey PRIMARY KEY (only_row);

ALTER TABLE ONLY recoveries
    ADD CONSTRAINT recoveries_pkey PRIMARY KEY (job_id, request);

ALTER TABLE ONLY removed_list_domains
    ADD CONSTRAINT removed_list_domains_pkey PRIMARY KEY (list_id, domain);

ALTER TABLE ONLY report_choices
    ADD CONSTRAINT report_choices_pkey PRIMARY KEY (user_id, list_id, client);

ALTER TABLE ONLY report_drafts
    ADD CONSTRAINT report_drafts_pkey PRIMARY KEY (user_id, list_id, client, first_day, last_day);

ALTER TABLE ONLY report_pages
    ADD CONSTRAINT report_pages_pkey PRIMARY KEY (report_id);

ALTER TABLE ONLY report_pictures
    ADD CONSTRAINT report_pictures_pkey PRIMARY KEY (report_id, picture, advertiser_id);

ALTER TABLE ONLY report_presets
    ADD CONSTRAINT report_presets_pkey PRIMARY KEY (list_id, domain);

ALTER TABLE ONLY report_rivals
    ADD CONSTRAINT report_rivals_pkey PRIMARY KEY (list_id, client);

ALTER TABLE ONLY report_styles
    ADD CONSTRAINT report_styles_pkey PRIMARY KEY (hash);

ALTER TABLE ONLY reports
    ADD CONSTRAINT reports_pkey PRIMARY KEY (id);

ALTER TABLE ONLY request_count
    ADD CONSTRAINT request_count_pkey PRIMARY KEY (only_row);

ALTER TABLE ONLY resumed_ads
    ADD CONSTRAINT resumed_ads_pkey PRIMARY KEY (advertiser_id, creative_id, shown_at, domain);

ALTER TABLE ONLY revised_claims
    ADD CONSTRAINT revised_claims_pkey PRIMARY KEY (domain, claim);

ALTER TABLE ONLY revisions
    ADD CONSTRAINT revisions_pkey PRIMARY KEY (domain, mark);

ALTER TABLE ONLY saved_ads
    ADD CONSTRAINT saved_ads_list_id_advertiser_id_creative_id_key UNIQUE (list_id, advertiser_id, creative_id);

ALTER TABLE ONLY saved_ads
    ADD CONSTRAINT saved_ads_pkey PRIMARY KEY (id);

ALTER TABLE ONLY second_factors
    ADD CONSTRAINT second_factors_pkey PRIMARY KEY (user_id);

ALTER TABLE ONLY sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (token_hash);

ALTER TABLE ONLY sightings
    ADD CONSTRAINT sightings_pkey PRIMARY KEY (version_id, topic);

ALTER TABLE ONLY spending
    ADD CONSTRAINT spending_pkey PRIMARY KEY (id);

ALTER TABLE ONLY standstills
    ADD CONSTRAINT standstills_pkey PRIMARY KEY (cause);

ALTER TABLE ONLY subscriptions
    ADD CONSTRAINT subscriptions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY subscriptions
    ADD CONSTRAINT subscriptions_stop_token_key UNIQUE (stop_token);

ALTER TABLE ONLY suggestion_requests
    ADD CONSTRAINT suggestion_requests_pkey PRIMARY KEY (id);

ALTER TABLE ONLY suggestions
    ADD CONSTRAINT suggestions_id_key UNIQUE (id);

ALTER TABLE ONLY suggestions
    ADD CONSTRAINT suggestions_pkey PRIMARY KEY (text);

ALTER TABLE ONLY turns
    ADD CONSTRAINT turns_pkey PRIMARY KEY (name);

ALTER TABLE ONLY unlisted_domains
    ADD CONSTRAINT unlisted_domains_pkey PRIMARY KEY (domain);

ALTER TABLE ONLY users
    ADD CONSTRAINT users_email_key UNIQUE (email);

ALTER TABLE ONLY users
    ADD CONSTRAINT users_pkey PRIMARY KEY (id);

ALTER TABLE ONLY verdicts
    ADD CONSTRAINT verdicts_pkey PRIMARY KEY (domain, advertiser_id, set_by);

ALTER TABLE ONLY visits
    ADD CONSTRAINT visits_feed_key UNIQUE (feed);

ALTER TABLE ONLY visits
    ADD CONSTRAINT visits_pkey PRIMARY KEY (user_id);

ALTER TABLE ONLY watch_agreements
    ADD CONSTRAINT watch_agreements_pkey PRIMARY KEY (user_id, domain);

ALTER TABLE ONLY watch_notices
    ADD CONSTRAINT watch_notices_pkey PRIMARY KEY (user_id, domain, kind);

ALTER TABLE ONLY watches
    ADD CONSTRAINT watches_pkey PRIMARY KEY (user_id, domain);

ALTER TABLE ONLY wording_queue
    ADD CONSTRAINT wording_queue_pkey PRIMARY KEY (id);

ALTER TABLE ONLY worker_runs
    ADD CONSTRAINT worker_runs_pkey PRIMARY KEY (process);

ALTER TABLE ONLY workers
    ADD CONSTRAINT workers_pkey PRIMARY KEY (consumer);

CREATE INDEX ad_content_asked ON ad_content USING btree (domain) WHERE (asked_at IS NOT NULL);

CREATE INDEX ad_content_awaits_model ON ad_content USING btree (unread, picture) WHERE ((unread <> ALL (ARRAY['unclear'::text, 'unsupported'::text])) AND (picture IS NOT NULL));

CREATE INDEX ad_content_by_address ON ad_content USING hash (read_from) WHERE (picture IS NOT NULL);

CREATE INDEX ad_content_by_creative ON ad_content USING btree (creative_id);

CREATE INDEX ad_content_by_picture ON ad_content USING btree (picture) WHERE (picture IS NOT NULL);

CREATE INDEX ad_content_by_reader ON ad_content USING btree (domain, COALESCE((tried_version)::integer, 0), ((read_by IS NOT NULL)), ((source IS NULL)), COALESCE(tried_models, '{}'::text[])) WHERE ((picture IS NOT NULL) AND (source IS DISTINCT FROM 'script'::text) AND (NOT to_transcribe));

CREATE INDEX ad_content_by_script ON ad_content USING hash (read_from) WHERE (source = 'script'::text);

CREATE INDEX ad_content_by_word ON ad_content USING gin (search, countries) WITH (gin_pending_list_limit='256');

CREATE INDEX ad_content_by_wording ON ad_content USING btree (domain, "left"(regexp_replace(COALESCE(headline, ''::text), '[^0-9]+'::text, ''::text, 'g'::text), 40), "left"(wording, 100)) WHERE (wording IS NOT NULL);

CREATE INDEX ad_content_to_transcribe ON ad_content USING btree (priority, read_at) WHERE (to_transcribe AND (picture IS NOT NULL));

CREATE INDEX ad_content_to_transcribe_by_domain ON ad_content USING btree (domain, picture) WHERE (to_transcribe AND (picture IS NOT NULL));

CREATE INDEX ad_content_with_countries ON ad_content USING btree (domain) INCLUDE (countries) WHERE (countries IS NOT NULL);

CREATE INDEX ad_days_empty ON ad_days USING btree (domain) WHERE ((started = 0) AND (ended = 0));

CREATE INDEX ad_details_by_time ON ad_details USING btree (read_at);

CREATE INDEX ad_versions_by_ad ON ad_versions USING btree (domain, creative_id);

CREATE INDEX ad_versions_pending ON ad_versions USING btree (domain) WHERE (pending IS NOT NULL);

CREATE INDEX ad_versions_to_review ON ad_versions USING btree (domain, review_on) WHERE (review_on IS NOT NULL);

CREATE INDEX address_changes_by_user ON address_changes USING btree (user_id);

CREATE INDEX ads_by_advertiser ON ads USING btree (advertiser_id, creative_id);

CREATE INDEX ads_by_first_shown ON ads USING btree (format, domain, first_shown DESC NULLS LAST, advertiser_id, creative_id);

CREATE INDEX ads_by_last_shown ON ads USING btree (format, domain, last_shown DESC NULLS LAST, advertiser_id, creative_id);

CREATE INDEX ads_by_resumption ON ads USING btree (domain, resumed_after) WHERE (resumed_after IS NOT NULL);

CREATE INDEX advertisers_by_name ON advertisers USING btree (name_key(name));

CREATE INDEX advertisers_by_piece ON advertisers USING gin (pieces(COALESCE(name, ''::text)));

CREATE INDEX api_keys_by_user ON api_keys USING btree (user_id);

CREATE INDEX audit_by_target ON audit USING btree (target, id DESC);

CREATE INDEX brand_ads_by_time ON brand_ads USING btree (alert_id, advertiser_id, found_at);

CREATE INDEX brand_ads_in_order ON brand_ads USING btree ("position");

CREATE INDEX brand_alerts_by_domain ON brand_alerts USING btree (domain);

CREATE INDEX brand_findings_checked ON brand_findings USING btree (target) WHERE (check_every IS NOT NULL);

CREATE INDEX brand_findings_in_order ON brand_findings USING btree ("position");

CREATE INDEX domain_activity_by_rules ON domain_activity USING btree (rules);

CREATE INDEX domain_activity_by_running_ads ON domain_activity USING btree (((- running_ads)), domain);

CREATE INDEX domain_advertisers_by_ads ON domain_advertisers USING btree (domain, ads DESC, advertiser_id);

CREATE INDEX domain_advertisers_by_advertiser ON domain_advertisers USING btree (advertiser_id, ads DESC, domain);

CREATE INDEX domains_by_check ON domains USING btree (checked_at) WHERE (checked_at IS NOT NULL);

CREATE INDEX domains_by_piece ON domains USING gin (pieces(COALESCE(title, domain)));

CREATE INDEX domains_by_spelling ON domains USING gin (shortened(split_part(domain, '.'::text, 1))) WITH (fastupdate=off);

CREATE INDEX domains_partly_read ON domains USING btree (domain) WHERE (partly_read_at IS NOT NULL);

CREATE INDEX earlier_pictures_by_picture ON earlier_pictures USING btree (picture);

CREATE INDEX event_queue_in_order ON event_queue USING btree (task, retry_at NULLS FIRST, queued_at);

CREATE INDEX events_by_day ON events USING btree (domain, day);

CREATE INDEX events_by_old_topic ON events USING btree (((domain || ''::text)), (((move ->> 'old_topic'::text))::integer), day) WHERE ((move ->> 'old_topic'::text) IS NOT NULL);

COMMENT ON INDEX events_by_old_topic IS 'Finds a domain''s events in which a given phrase or offer is the old text of a change. To use this index, filter on the expression domain || '''' instead of on domain. That keeps the planner from choosing a slower index on the plain column.';

CREATE INDEX events_by_position ON events USING btree (domain, "position") WHERE ("position" IS NOT NULL);

CREATE INDEX events_by_time ON events USING btree (domain, known_at) WHERE is_news;

CREATE INDEX events_by_topic ON events USING btree (((domain || ''::text)), (((move ->> 'topic'::text))::integer), day, id) WHERE ((move ->> 'topic'::text) IS NOT NULL);

COMMENT ON INDEX events_by_topic IS 'Finds a domain''s events about a given phrase or offer. To use this index, filter on the expression domain || '''' instead of on domain. That keeps the planner from choosing a slower index on the plain column.';

CREATE INDEX events_by_wording ON events USING btree ((((move ->> 'wording'::text))::bigint), ((domain || ''::text)), day) WHERE ((move ->> 'wording'::text) <> '0'::text);

CREATE INDEX events_in_order ON events USING btree ("position") WHERE ("position" IS NOT NULL);

CREATE INDEX events_of_acts ON events USING btree (domain, day) WHERE (kind = ANY (ARRAY['ads_launched'::text, 'ads_cut_back'::text, 'ads_stopped'::text, 'ads_resumed'::text, 'format_new'::text]));

CREATE INDEX events_of_domains ON events USING btree (domain, kind, fetch_id) WHERE (advertiser_id IS NULL);

CREATE INDEX fetches_active_by_user ON fetches USING btree (asked_by) WHERE (state = 'active'::text);

CREATE INDEX fetches_at_ceiling ON fetches USING btree (domain) WHERE needs_consent;

CREATE INDEX fetches_by_domain ON fetches USING btree (domain, id DESC);

CREATE UNIQUE INDEX fetches_by_job ON fetches USING btree (job_id);

CREATE INDEX fetches_by_promoter ON fetches USING btree (promoted_by, promoted_at) WHERE (promoted_by IS NOT NULL);

CREATE INDEX fetches_by_user ON fetches USING btree (asked_by, asked_at) WHERE (asked_by IS NOT NULL);

CREATE INDEX fetches_ended ON fetches USING btree (finished_at, id) WHERE (state <> 'active'::text);

CREATE UNIQUE INDEX fetches_one_active ON fetches USING btree (domain) WHERE (state = 'active'::text);

CREATE INDEX fetches_shrunk ON fetches USING btree (id) WHERE shrunk;

CREATE INDEX followers_by_user ON followers USING btree (user_id);

CREATE INDEX jobs_active ON jobs USING btree (pool, id) WHERE (state = ANY (ARRAY['queued'::text, 'running'::text]));

CREATE INDEX jobs_admitted ON jobs USING btree (pool, id) WHERE ((state = ANY (ARRAY['queued'::text, 'running'::text])) AND admitted);

CREATE INDEX jobs_by_fetch ON jobs USING btree (fetch_id, id);

CREATE INDEX jobs_by_requester ON jobs USING btree (pool, requester, turn) WHERE (state = ANY (ARRAY['queued'::text, 'running'::text]));

CREATE INDEX jobs_by_subject ON jobs USING btree (kind, subject) WHERE ((state = ANY (ARRAY['queued'::text, 'running'::text])) AND (kind <> 'walk'::text));

CREATE INDEX jobs_dead ON jobs USING btree (id DESC) WHERE (state = 'dead'::text);

CREATE INDEX jobs_ended ON jobs USING btree (finished_at, id) WHERE (state = ANY (ARRAY['done'::text, 'cancelled'::text]));

CREATE INDEX jobs_failed_details ON jobs USING btree (subject, finished_at) WHERE ((kind = 'details'::text) AND ((state = 'dead'::text) OR (checkpoint ? 'failure'::text)));

CREATE INDEX jobs_in_line ON jobs USING btree (pool, turn, id) WHERE ((state = 'queued'::text) AND (NOT admitted) AND (NOT needs_permit));

CREATE INDEX jobs_need_permit ON jobs USING btree (pool, requester, turn, id) WHERE (needs_permit AND (state = ANY (ARRAY['queued'::text, 'running'::text])));

CREATE INDEX jobs_of_placements ON jobs USING btree (((task ->> 'person'::text)), created_at) WHERE (kind = 'countries'::text);

CREATE INDEX list_alerts_by_alert ON list_alerts USING btree (alert_id);

CREATE INDEX list_domains_by_domain ON list_domains USING btree (domain);

CREATE INDEX list_watches_by_list ON list_watches USING btree (list_id);

CREATE INDEX mentions_in_order ON mentions USING btree ("position");

CREATE INDEX offer_ads_by_topic ON offer_ads USING btree (domain, topic, advertiser_id, last_day, creative_id);

CREATE INDEX offer_ads_repeated ON offer_ads USING btree (topic, domain) WHERE (previous_day IS NOT NULL);

CREATE UNIQUE INDEX offer_links_by_domains_secret ON offer_links USING btree (sha256(decode(domains_secret, 'escape'::text)));

CREATE UNIQUE INDEX offer_links_by_secret ON offer_links USING btree (sha256(decode(secret, 'escape'::text)));

CREATE INDEX offer_links_by_user ON offer_links USING btree (user_id);

CREATE INDEX offer_runs_by_end ON offer_runs USING btree (((domain || ''::text)), ends_on);

CREATE INDEX page_log_by_time ON page_log USING btree (written_at);

CREATE INDEX password_links_by_user ON password_links USING btree (user_id);

CREATE INDEX pending_ads_by_domain ON pending_ads USING btree (domain);

CREATE INDEX phrase_rules_upgrading ON phrase_rules USING btree (domain) WHERE is_upgrading;

CREATE INDEX phrases_with_hidden_names ON phrases USING btree (domain, id) WHERE (strpos(text, '[…]'::text) > 0);

CREATE INDEX picture_addresses_by_picture ON picture_addresses USING btree (picture);

CREATE INDEX pictures_by_time ON pictures USING btree (stored_at);

CREATE INDEX preview_backlog_in_line ON preview_backlog USING btree (priority, due_at);

CREATE INDEX recoveries_by_time ON recoveries USING btree (pool, recovered_at);

CREATE INDEX report_choices_by_list ON report_choices USING btree (list_id, client);

CREATE INDEX report_pictures_by_picture ON report_pictures USING btree (picture);

CREATE INDEX report_pictures_by_user ON report_pictures USING btree (user_id);

CREATE INDEX reports_by_list ON reports USING btree (list_id, client);

CREATE UNIQUE INDEX reports_by_secret ON reports USING btree (sha256(decode(secret, 'escape'::text)));

CREATE INDEX reports_by_user ON reports USING btree (user_id);

CREATE INDEX saved_ads_by_user ON saved_ads USING btree (user_id);

CREATE INDEX sessions_by_expiry ON sessions USING btree (expires_at);

CREATE INDEX sessions_by_user ON sessions USING btree (user_id);

CREATE INDEX sightings_by_topic ON sightings USING btree (domain, topic, advertiser_id, shown_until, version_id);

CREATE INDEX spending_by_time ON spending USING btree (sent_at);

CREATE INDEX spending_by_user ON spending USING btree (user_id, sent_at);

CREATE INDEX subscriptions_by_user ON subscriptions USING btree (user_id);

CREATE INDEX subscriptions_due ON subscriptions USING btree (next_at);

CREATE INDEX suggestion_requests_by_age ON suggestion_requests USING btree (asked_at);

CREATE INDEX suggestion_requests_by_text ON suggestion_requests USING btree (text, user_id);

CREATE INDEX suggestion_requests_by_user ON suggestion_requests USING btree (user_id, asked_at);

CREATE INDEX users_by_inviter ON users USING btree (invited_by) WHERE (invited_by IS NOT NULL);

CREATE INDEX users_unconfirmed ON users USING btree (created_at) WHERE (password_hash = 'unconfirmed'::text);

CREATE INDEX verdicts_by_user ON verdicts USING btree (set_by, domain, advertiser_id);

CREATE INDEX watch_notices_to_tell ON watch_notices USING btree (user_id, "position") WHERE ("position" IS NOT NULL);

CREATE INDEX watches_by_domain ON watches USING btree (domain);

CREATE INDEX wording_queue_by_domain ON wording_queue USING btree (domain);

CREATE INDEX wording_queue_in_order ON wording_queue USING btree (retry_at NULLS FIRST, id);

CREATE TRIGGER apply_hidden AFTER UPDATE ON advertisers FOR EACH ROW WHEN ((old.hidden OR new.hidden)) EXECUTE FUNCTION apply_hidden();

CREATE TRIGGER apply_hidden_at_once AFTER INSERT ON advertisers FOR EACH ROW WHEN (new.hidden) EXECUTE FUNCTION apply_hidden();

CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON brand_ads DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new."position" IS NULL)) EXECUTE FUNCTION assign_position();

CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON brand_findings DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new."position" IS NULL)) EXECUTE FUNCTION assign_position();

CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON events DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new.is_news AND (new."position" IS NULL))) EXECUTE FUNCTION assign_position();

CREATE CONSTRAINT TRIGGER assign_position AFTER INSERT ON mentions DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (new.is_news) EXECUTE FUNCTION assign_mention_position();

CREATE TRIGGER drop_picture_of_links AFTER UPDATE ON ad_content FOR EACH ROW WHEN (((old.picture IS NOT NULL) AND (new.picture IS NULL))) EXECUTE FUNCTION drop_picture_of_links();

CREATE TRIGGER guard_second_factor_rule AFTER DELETE OR UPDATE ON facts FOR EACH ROW WHEN ((old.name = 'second factor required'::text)) EXECUTE FUNCTION guard_second_factor_rule();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF headline, description, business, call_to_action, sitelinks, picture_text, earlier ON ad_content FOR EACH ROW EXECUTE FUNCTION hide_in_ad();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF details ON ad_details FOR EACH ROW EXECUTE FUNCTION hide_in_copy();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE ON advertisers FOR EACH ROW WHEN (new.hidden) EXECUTE FUNCTION hide_in_advertiser();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF quote ON brand_ads FOR EACH ROW EXECUTE FUNCTION hide_in_copy();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF name, named ON brand_findings FOR EACH ROW EXECUTE FUNCTION hide_in_copy();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF text ON phrases FOR EACH ROW EXECUTE FUNCTION hide_in_phrase();

CREATE TRIGGER hide_name BEFORE INSERT OR UPDATE OF advertisers ON suggestions FOR EACH ROW EXECUTE FUNCTION hide_in_copy();

CREATE TRIGGER inherit_content AFTER INSERT ON ads REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION inherit_content();

CREATE TRIGGER jobs_wait BEFORE UPDATE ON jobs FOR EACH ROW WHEN (((new.state = 'queued'::text) AND (NOT new.admitted) AND (NOT new.needs_permit) AND ((old.state <> 'queued'::text) OR old.admitted OR (old.pool <> new.pool)))) EXECUTE FUNCTION jobs_wait();

CREATE TRIGGER link_job_to_check BEFORE INSERT ON jobs FOR EACH ROW WHEN (((new.kind = 'walk'::text) AND (new.fetch_id IS NULL))) EXECUTE FUNCTION link_job_to_check();

CREATE TRIGGER note_backdated_move AFTER UPDATE OF day ON events FOR EACH ROW WHEN (((new.move IS NOT NULL) AND (new.away_since IS NULL) AND (new.day < (old.day - 7)))) EXECUTE FUNCTION note_revised_event('day:');

CREATE TRIGGER note_misread_mention AFTER UPDATE OF headline, description, sitelinks, picture_text ON ad_content FOR EACH ROW WHEN (((new.picture = old.picture) AND (COALESCE(old.headline, old.description, old.picture_text) <> ''::text) AND ((new.picture_text IS DISTINCT FROM old.picture_text) OR ((old.source = 'picture'::text) AND (((new.headline IS DISTINCT FROM old.headline) OR (new.description IS DISTINCT FROM old.description)) OR (new.sitelinks IS DISTINCT FROM old.sitelinks)))))) EXECUTE FUNCTION note_misread_mention();

CREATE TRIGGER note_pause AFTER UPDATE OF resumed_after ON ads FOR EACH ROW WHEN (((new.resumed_after >= (old.last_shown + '7 days'::interval)) AND (new.last_shown >= (old.last_shown + '7 days'::interval)))) EXECUTE FUNCTION note_pause();

CREATE TRIGGER note_revised_event AFTER UPDATE OF is_withdrawn, is_doubted, move ON events FOR EACH ROW WHEN (((NOT old.is_withdrawn) AND (new.is_withdrawn OR (new.is_doubted > old.is_doubted) OR ((new.move ->> 'kind'::text) <> (old.move ->> 'kind'::text))))) EXECUTE FUNCTION note_revised_event('event:');

CREATE TRIGGER queue_added_rivals AFTER INSERT ON list_domains REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION queue_listed_rivals();

CREATE TRIGGER queue_changed_rivals AFTER UPDATE ON list_domains REFERENCING OLD TABLE AS earlier NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION queue_listed_rivals();

CREATE TRIGGER queue_late_wording AFTER UPDATE ON ad_content FOR EACH ROW WHEN (((new.wording IS NOT NULL) AND ((old.wording IS NULL) OR (new.headline IS DISTINCT FROM old.headline) OR (new.description IS DISTINCT FROM old.description) OR (new.sitelinks <> old.sitelinks)))) EXECUTE FUNCTION queue_wording();

CREATE TRIGGER queue_offers AFTER INSERT OR UPDATE OF offer_topics, shown_until ON ad_versions FOR EACH ROW EXECUTE FUNCTION queue_offers_of_version();

CREATE TRIGGER queue_offers AFTER INSERT OR UPDATE OF move ON events FOR EACH ROW WHEN ((new.is_offer AND (new.move IS NOT NULL))) EXECUTE FUNCTION queue_offers_of_move();

CREATE TRIGGER queue_read AFTER INSERT ON ad_content FOR EACH ROW WHEN (((new.source IS NOT NULL) OR (new.picture_text IS NOT NULL))) EXECUTE FUNCTION queue_for_brands();

CREATE TRIGGER queue_resumed AFTER INSERT ON resumed_ads FOR EACH ROW EXECUTE FUNCTION queue_resumed();

CREATE TRIGGER queue_reworded AFTER UPDATE ON ad_content FOR EACH ROW WHEN ((((((((new.headline IS DISTINCT FROM old.headline) OR (new.description IS DISTINCT FROM old.description)) OR (new.display_url IS DISTINCT FROM old.display_url)) OR (new.business IS DISTINCT FROM old.business)) OR (new.call_to_action IS DISTINCT FROM old.call_to_action)) OR (new.sitelinks IS DISTINCT FROM old.sitelinks)) OR (new.picture_text IS DISTINCT FROM old.picture_text))) EXECUTE FUNCTION queue_for_brands();

CREATE TRIGGER queue_rivals AFTER UPDATE OF checked_at ON domains FOR EACH ROW WHEN (((old.checked_at IS NULL) AND (new.checked_at IS NOT NULL))) EXECUTE FUNCTION queue_rivals_of_client();

CREATE TRIGGER queue_wording AFTER INSERT ON ad_content FOR EACH ROW WHEN ((new.wording IS NOT NULL)) EXECUTE FUNCTION queue_wording();

CREATE CONSTRAINT TRIGGER renew_position AFTER UPDATE OF found_at ON brand_ads DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new.is_new AND (new.found_at > old.found_at))) EXECUTE FUNCTION assign_position();

CREATE TRIGGER revise AFTER INSERT OR DELETE OR UPDATE ON ad_content FOR EACH ROW EXECUTE FUNCTION revise('domain');

CREATE TRIGGER revise AFTER UPDATE ON advertisers FOR EACH ROW WHEN (((old.name IS DISTINCT FROM new.name) OR (old.legal_name IS DISTINCT FROM new.legal_name))) EXECUTE FUNCTION revise('all');

CREATE TRIGGER revise AFTER INSERT OR UPDATE ON domain_activity FOR EACH ROW EXECUTE FUNCTION revise('domain');

CREATE TRIGGER revise AFTER INSERT OR DELETE ON domain_advertisers FOR EACH ROW EXECUTE FUNCTION revise('all');

CREATE TRIGGER revise AFTER INSERT OR UPDATE OF ads, is_doubted, move ON events FOR EACH ROW EXECUTE FUNCTION revise('domain');

CREATE TRIGGER share_added AFTER INSERT ON ad_content FOR EACH ROW WHEN ((pg_trigger_depth() = 0)) EXECUTE FUNCTION share_content();

CREATE TRIGGER share_changed AFTER UPDATE ON ad_content FOR EACH ROW WHEN (((pg_trigger_depth() = 0) AND ((to_jsonb(old.*) - '{to_transcribe,transcribe_at,priority}'::text[]) <> (to_jsonb(new.*) - '{to_transcribe,transcribe_at,priority}'::text[])))) EXECUTE FUNCTION share_content();

ALTER TABLE ONLY account_mail
    ADD CONSTRAINT account_mail_change_id_fkey FOREIGN KEY (change_id) REFERENCES address_changes(id) ON DELETE CASCADE;

ALTER TABLE ONLY ad_content
    ADD CONSTRAINT ad_content_picture_fkey FOREIGN KEY (picture) REFERENCES pictures(hash) ON DELETE SET NULL;

ALTER TABLE ONLY ad_pauses
    ADD CONSTRAINT ad_pauses_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY address_changes
    ADD CONSTRAINT address_changes_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY api_keys
    ADD CONSTRAINT api_keys_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY brand_ads
    ADD CONSTRAINT brand_ads_alert_id_advertiser_id_fkey FOREIGN KEY (alert_id, advertiser_id) REFERENCES brand_findings(alert_id, target) ON DELETE CASCADE;

ALTER TABLE ONLY brand_alerts
    ADD CONSTRAINT brand_alerts_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY brand_findings
    ADD CONSTRAINT brand_findings_alert_id_fkey FOREIGN KEY (alert_id) REFERENCES brand_alerts(id) ON DELETE CASCADE;

ALTER TABLE ONLY domain_activity
    ADD CONSTRAINT domain_activity_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY domain_summaries
    ADD CONSTRAINT domain_summaries_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY earlier_pictures
    ADD CONSTRAINT earlier_pictures_picture_fkey FOREIGN KEY (picture) REFERENCES pictures(hash) ON DELETE CASCADE;

ALTER TABLE ONLY event_queue
    ADD CONSTRAINT event_queue_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY events
    ADD CONSTRAINT events_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY fetches
    ADD CONSTRAINT fetches_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain);

ALTER TABLE ONLY followers
    ADD CONSTRAINT followers_fetch_id_fkey FOREIGN KEY (fetch_id) REFERENCES fetches(id) ON DELETE CASCADE;

ALTER TABLE ONLY followers
    ADD CONSTRAINT followers_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY jobs
    ADD CONSTRAINT jobs_fetch_id_fkey FOREIGN KEY (fetch_id) REFERENCES fetches(id) ON DELETE CASCADE;

ALTER TABLE ONLY list_alerts
    ADD CONSTRAINT list_alerts_alert_id_fkey FOREIGN KEY (alert_id) REFERENCES brand_alerts(id) ON DELETE CASCADE;

ALTER TABLE ONLY list_alerts
    ADD CONSTRAINT list_alerts_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY list_domains
    ADD CONSTRAINT list_domains_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY list_watches
    ADD CONSTRAINT list_watches_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY list_watches
    ADD CONSTRAINT list_watches_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY lists
    ADD CONSTRAINT lists_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY logos
    ADD CONSTRAINT logos_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY offer_links
    ADD CONSTRAINT offer_links_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY offer_links
    ADD CONSTRAINT offer_links_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY password_links
    ADD CONSTRAINT password_links_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY pending_ads
    ADD CONSTRAINT pending_ads_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY phrase_rules
    ADD CONSTRAINT phrase_rules_domain_fkey FOREIGN KEY (domain) REFERENCES domains(domain) ON DELETE CASCADE;

ALTER TABLE ONLY picture_addresses
    ADD CONSTRAINT picture_addresses_picture_fkey FOREIGN KEY (picture) REFERENCES pictures(hash) ON DELETE CASCADE;

ALTER TABLE ONLY removed_list_domains
    ADD CONSTRAINT removed_list_domains_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY report_choices
    ADD CONSTRAINT report_choices_list_id_client_fkey FOREIGN KEY (list_id, client) REFERENCES list_domains(list_id, domain) ON DELETE CASCADE;

ALTER TABLE ONLY report_choices
    ADD CONSTRAINT report_choices_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY report_drafts
    ADD CONSTRAINT report_drafts_user_id_list_id_client_fkey FOREIGN KEY (user_id, list_id, client) REFERENCES report_choices(user_id, list_id, client) ON DELETE CASCADE;

ALTER TABLE ONLY report_pages
    ADD CONSTRAINT report_pages_report_id_fkey FOREIGN KEY (report_id) REFERENCES reports(id) ON DELETE CASCADE;

ALTER TABLE ONLY report_pages
    ADD CONSTRAINT report_pages_style_fkey FOREIGN KEY (style) REFERENCES report_styles(hash);

ALTER TABLE ONLY report_pictures
    ADD CONSTRAINT report_pictures_report_id_fkey FOREIGN KEY (report_id) REFERENCES reports(id) ON DELETE CASCADE;

ALTER TABLE ONLY report_pictures
    ADD CONSTRAINT report_pictures_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY report_presets
    ADD CONSTRAINT report_presets_list_id_domain_fkey FOREIGN KEY (list_id, domain) REFERENCES list_domains(list_id, domain) ON DELETE CASCADE;

ALTER TABLE ONLY report_rivals
    ADD CONSTRAINT report_rivals_list_id_client_fkey FOREIGN KEY (list_id, client) REFERENCES list_domains(list_id, domain) ON DELETE CASCADE;

ALTER TABLE ONLY reports
    ADD CONSTRAINT reports_list_id_client_fkey FOREIGN KEY (list_id, client) REFERENCES list_domains(list_id, domain) ON DELETE CASCADE;

ALTER TABLE ONLY reports
    ADD CONSTRAINT reports_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY saved_ads
    ADD CONSTRAINT saved_ads_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY saved_ads
    ADD CONSTRAINT saved_ads_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE SET NULL;

ALTER TABLE ONLY second_factors
    ADD CONSTRAINT second_factors_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY sessions
    ADD CONSTRAINT sessions_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY spending
    ADD CONSTRAINT spending_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE SET NULL;

ALTER TABLE ONLY subscriptions
    ADD CONSTRAINT subscriptions_list_id_fkey FOREIGN KEY (list_id) REFERENCES lists(id) ON DELETE CASCADE;

ALTER TABLE ONLY subscriptions
    ADD CONSTRAINT subscriptions_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY suggestion_requests
    ADD CONSTRAINT suggestion_requests_text_fkey FOREIGN KEY (text) REFERENCES suggestions(text) ON DELETE CASCADE;

ALTER TABLE ONLY suggestion_requests
    ADD CONSTRAINT suggestion_requests_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY users
    ADD CONSTRAINT users_invited_by_fkey FOREIGN KEY (invited_by) REFERENCES users(id) ON DELETE SET NULL;

ALTER TABLE ONLY visits
    ADD CONSTRAINT visits_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY watch_agreements
    ADD CONSTRAINT watch_agreements_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY watch_notices
    ADD CONSTRAINT watch_notices_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

ALTER TABLE ONLY watches
    ADD CONSTRAINT watches_user_id_fkey FOREIGN KEY (user_id) REFERENCES users(id) ON DELETE CASCADE;

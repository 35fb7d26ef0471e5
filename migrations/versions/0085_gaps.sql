UPDATE facts SET value = '{"version": "0.17.0", "revision": "0085"}' WHERE name = 'oldest release';

ALTER TABLE fetches
    ADD COLUMN as_of timestamptz,
    ADD COLUMN has_recent_gap boolean NOT NULL DEFAULT false,
    ADD COLUMN fills_gap boolean NOT NULL DEFAULT false;
ALTER TABLE domains
    ADD COLUMN stays_short boolean NOT NULL DEFAULT false,
    ADD COLUMN gap_before timestamptz,
    ADD COLUMN gap_after timestamptz;

COMMENT ON COLUMN fetches.as_of IS
    'When a delayed check read the top of Google''s list of ads. Its result describes that time. '
    'Null if the result describes finished_at, or if the check has not ended.';
COMMENT ON COLUMN fetches.has_recent_gap IS
    'True if the check may have missed running ads, so that it proves nothing about ads that have '
    'stopped or gone; see ppcfetch/fetching/refresh/reading.py.';
COMMENT ON COLUMN fetches.fills_gap IS
    'True if the check has read ads that earlier complete checks had missed. Old ads that it finds '
    'are not new.';
COMMENT ON COLUMN fetches.broke_off IS
    'True if Google''s list of ads ended below its total, or had an unusable page; see '
    'ppcfetch/fetching/refresh/reading.py. The check then ends as "partial", or as "done" if the '
    'previous check broke off too.';
COMMENT ON COLUMN domains.checked_at IS
    'The time that the domain''s last complete check describes: its end or, if it was delayed, when '
    'it read the most recently shown ads. A complete check is any row of fetches with the state '
    '"done", even one that only had to read the recent ads. Null if there has been none.';
COMMENT ON COLUMN domains.stays_short IS
    'True if Google''s list of the domain''s ads keeps breaking off, so that counts of its ads are '
    'lower bounds. A check that reads the whole list resets it.';
COMMENT ON COLUMN domains.gap_before IS
    'Ads that were last shown before this time may be missing, because no check has got all of '
    'Google''s list. Null if a check has read the older ads.';
COMMENT ON COLUMN domains.gap_after IS
    'If not null, the last complete check may have missed running ads, so that counts are lower '
    'bounds, and the ads'' last-shown dates are reliable only up to this time.';

CREATE OR REPLACE VIEW complete_checks AS
SELECT id, domain, finished_at, kind, start_mark, is_doubted,
    coalesce(as_of, finished_at) AS checked_at, has_recent_gap
FROM fetches WHERE state = 'done' AND NOT shrunk;

-- A listing that a full check had accepted although it ended below nine tenths of its total. Its
-- ads are counted again, without notifications.
WITH cut AS (
    UPDATE domains SET stays_short = true,
        -- Below three quarters, nothing shows where it lacks ads, so none of its past is known.
        gap_before = CASE WHEN listing.ads < 0.75 * total THEN coalesce(walked_at, checked_at) END
    FROM (
        SELECT domain AS name, coalesce(walked_ads, ads) AS ads,
            least(total_lower, (SELECT total_lower FROM fetches WHERE id = walked_in)) AS total
        FROM domains WHERE checked_at IS NOT NULL
    ) listing
    WHERE domain = name AND listing.ads < 0.9 * total - 1
    RETURNING domain, CAST(checked_at AS date) AS day
)
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, 'activity', day, day FROM cut
ON CONFLICT (domain, task) DO NOTHING;

-- The notes of a check that can still continue; see ppcfetch/fetching/refresh/reading.py. It has
-- read the top when it began, or later. If it has been slow, the delay may have begun anywhere.
UPDATE jobs SET checkpoint = checkpoint || jsonb_strip_nulls(jsonb_build_object(
    'read_at', coalesce(progressed_at, fetches.started_at),
    'reading', jsonb_build_object(
        'top_at', fetches.started_at,
        'back_to', CASE WHEN checkpoint ? 'dirty' THEN NULL
            WHEN checkpoint ? 'lap' THEN to_jsonb(fetches.until)
            ELSE checkpoint -> 'oldest' END,
        'delayed_at', CASE
            WHEN coalesce(progressed_at, created_at) > fetches.started_at + interval '2 minutes'
            THEN fetches.started_at END,
        'end', CASE WHEN NOT checkpoint ? 'lap' THEN NULL
            WHEN checkpoint ? 'whole' THEN 'last_page' ELSE 'far_enough' END
    ),
    'rereading', CASE WHEN checkpoint ? 'lap' AND checkpoint ? 'lap_pages'
        THEN jsonb_build_object('top_at', fetches.started_at) END
))
FROM fetches
WHERE fetches.job_id = jobs.id AND jobs.kind = 'walk' AND fetches.state <> 'done'
    AND fetches.started_at IS NOT NULL;

CREATE OR REPLACE FUNCTION note_pause() RETURNS trigger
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

-- The running ads are counted as of the check's result, which can be earlier than its end.
CREATE OR REPLACE VIEW check_sizes AS
SELECT domains.domain, domains.mark, domains.walked_at, domains.checked_at,
    CASE WHEN domains.doubted_from IS NOT NULL AND (
        SELECT is_doubted FROM fetches
        WHERE domain = domains.domain AND state = 'done' AND id < domains.complete_fetch_id
        ORDER BY id DESC LIMIT 1
    ) THEN coalesce(domains.total_lower, walked.ads)
    ELSE greatest(walked.ads, domains.total_lower) END AS ads,
    greatest(walked.ads, domains.agreed_ads) AS agreed_ads,
    coalesce(previous.requests, 1) AS previous_requests,
    CASE WHEN previous.kind = 'full' AND previous.pages > 1 THEN (
        SELECT 1 + CAST(floor(coalesce(sum(ended), 0) / 100) AS bigint) FROM ad_days
        WHERE ad_days.domain = domains.domain AND advertiser_id = ''
            AND day >= CAST(previous.checked_at AS date) - 4
    ) ELSE coalesce(previous.requests, 1) END AS short_requests,
    domains.doubted_from, (
        SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
        WHERE ad_days.domain = domains.domain AND advertiser_id = ''
            AND day >= CAST(domains.checked_at AS date) - 4
    ) AS running_ads
FROM domains
CROSS JOIN LATERAL (
    SELECT CASE WHEN domains.checked_at IS NULL THEN 0
        ELSE coalesce(domains.walked_ads, domains.ads) END AS ads
) walked
LEFT JOIN LATERAL (
    SELECT kind, pages, coalesce(as_of, finished_at) AS checked_at,
        greatest(pages, 1) + CAST(found = 0 AS int) AS requests
    FROM fetches
    WHERE id = CASE WHEN domains.doubted_from IS NULL THEN domains.complete_fetch_id ELSE (
        SELECT max(id) FROM complete_checks WHERE domain = domains.domain AND NOT is_doubted
    ) END
    OFFSET 0
) previous ON true;

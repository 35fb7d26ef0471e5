"""The statements behind `news`, each for many domains at once."""

from sqlalchemy import text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT
from ppcfetch.catalogue.backlog import TRANSCRIBER
from ppcfetch.catalogue.figures import ACTIVE, RECENT
from ppcfetch.days import archive_day_sql
from ppcfetch.targets import is_domain_sql

_TEXT = FORMAT_CODES[AdFormat.TEXT]
_COMPLETE = "domain = asked.domain AND state = 'done' AND NOT shrunk"
# Until then its words may differ from those of a new ad with the same picture.
_AWAITS_REREADING = f"""
old.format = {_TEXT} AND picture IS NOT NULL AND source IS DISTINCT FROM 'script'
AND coalesce(tried_version, 0) < (
    SELECT CAST(CAST(value AS json) ->> 'rereads' AS integer) FROM facts
    WHERE name = '{TRANSCRIBER}'
)
"""

# Without an earlier check nothing was known, and days are counted from the first one.
CHECKS = text(f"""
SELECT asked.domain, latest.id AS latest, latest.finished_at AS checked_at, base.known AS base,
    base.finished_at AS compared, base.id = latest.id AND base.choice = 2 AS is_only,
    failing.since AS failing_since, found.new
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM fetches WHERE {_COMPLETE} ORDER BY id DESC LIMIT 1
) latest ON true
LEFT JOIN LATERAL (
    SELECT id, finished_at, choice, CASE WHEN choice = 2 AND :with_first THEN 0 ELSE id END AS known
    FROM (
        (
            SELECT id, finished_at, 1 AS choice FROM fetches
            WHERE {_COMPLETE} AND finished_at <= :since ORDER BY id DESC LIMIT 1
        ) UNION ALL (
            SELECT id, finished_at, 2 FROM fetches WHERE {_COMPLETE} ORDER BY id LIMIT 1
        )
    ) either ORDER BY choice LIMIT 1
) base ON true
CROSS JOIN LATERAL (
    SELECT min(finished_at) AS since FROM fetches
    WHERE domain = asked.domain AND id > coalesce(latest.id, 0)
        AND (state IN ('partial', 'failed') OR shrunk)
) failing
CROSS JOIN LATERAL (
    SELECT CAST(coalesce(sum(new), 0) AS bigint) AS new FROM fetches
    WHERE domain = asked.domain AND id > base.known AND id <= latest.id
) found
""")

# Of a first check, as on its page, the ads count that went quiet in the days before it.
FIGURES = text(f"""
SELECT asked.domain, counted.*
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]),
    CAST(:bases AS bigint[])) AS asked (domain, "then", now, base)
CROSS JOIN LATERAL (
    SELECT
        CAST(coalesce(sum(ended) FILTER (WHERE day > now - {ACTIVE.days}), 0) AS bigint) AS active,
        CAST(coalesce(sum(ended) FILTER (WHERE day <= now - {ACTIVE.days}), 0) AS bigint) AS quiet,
        CAST(coalesce(sum(started) FILTER (WHERE day > "then" - {RECENT.days}), 0) AS bigint)
            AS started
    FROM ad_days
    WHERE domain = asked.domain AND advertiser_id = ''
        AND day > "then" - {ACTIVE.days} - CASE base WHEN 0 THEN {RECENT.days} ELSE 0 END
) counted
""")

_ASKED = """
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:latest AS bigint[]),
    CAST(:starts AS timestamptz[])
) AS asked (domain, base, latest, start)
"""

NEW_ADS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
{_ASKED}
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT recent.*, count(*) OVER () AS counted FROM (
        SELECT * FROM ads
        WHERE format = wanted.format AND domain = asked.domain AND first_shown >= asked.start
        ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :recent
    ) recent
    WHERE first_fetch_id > asked.base AND first_fetch_id <= asked.latest
    ORDER BY first_shown DESC, advertiser_id, creative_id LIMIT :count
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY kept.first_shown DESC, kept.advertiser_id, kept.creative_id
""")

# Of the ads that say the same, the one that was shown last.
OLD_WORDINGS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
{_ASKED}
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (worded.advertiser_id, worded.headline COLLATE "C", worded.wording) old.*
    FROM ad_content worded
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = asked.domain AND advertiser_id = worded.advertiser_id
            AND creative_id = worded.creative_id
        OFFSET 0
    ) old
    WHERE worded.domain = asked.domain AND worded.wording IS NOT NULL
        AND (old.first_fetch_id <= asked.base OR old.first_shown IS NULL
            OR old.first_shown < asked.start)
    ORDER BY worded.advertiser_id, worded.headline COLLATE "C", worded.wording,
        old.last_shown DESC NULLS LAST
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")

NOT_ALL_READ = text(f"""
SELECT asked.domain
{_ASKED}
JOIN unnest(CAST(:domains AS text[]), CAST(:quiet AS timestamptz[])) AS active (domain, after)
    USING (domain)
CROSS JOIN LATERAL (
    SELECT FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown > active.after
            AND (first_fetch_id <= asked.base OR first_shown IS NULL OR first_shown < asked.start)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id
                    AND (wording IS NOT NULL OR (
                        state <> 'waiting' AND NOT (to_transcribe AND old.format = {_TEXT})
                    ))
                    AND ({_AWAITS_REREADING}) IS NOT true
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) oldest
    LIMIT 1
) unread
""")

NEWCOMERS = text(f"""
SELECT asked.domain, came.*
{_ASKED}
CROSS JOIN LATERAL (
    SELECT advertiser_id, found_in FROM domain_advertisers held
    CROSS JOIN LATERAL (
        SELECT min(first_fetch_id) AS found_in FROM (
            SELECT first_fetch_id FROM ads
            WHERE domain = held.domain AND advertiser_id = held.advertiser_id
            ORDER BY creative_id LIMIT :sample
        ) sampled
    ) seen_first
    WHERE held.domain = asked.domain AND held.first_shown >= asked.start
        AND {is_domain_sql("asked.domain")}
        AND found_in > asked.base AND found_in <= asked.latest
    ORDER BY ads DESC, advertiser_id LIMIT :count
) came
""")

GONE = text(f"""
SELECT asked.domain, gone.advertiser_id
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]))
    AS asked (domain, "then", now)
CROSS JOIN LATERAL (
    SELECT advertiser_id FROM domain_advertisers
    WHERE domain = asked.domain
        AND {archive_day_sql("last_shown")} > "then" - {ACTIVE.days}
        AND {archive_day_sql("last_shown")} <= now - {ACTIVE.days}
    ORDER BY ads DESC, advertiser_id LIMIT :count
) gone
""")

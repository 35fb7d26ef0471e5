"""The statements behind `news`, each for many domains at once."""

from sqlalchemy import text

from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT
from ppcfetch.catalogue.figures import ACTIVE, RECENT
from ppcfetch.days import archive_day_sql
from ppcfetch.targets import is_domain_sql

_COMPLETE = "domain = asked.domain AND state = 'done' AND NOT shrunk"

# Without an earlier check nothing was known, and days are counted from the first one.
CHECKS = text(f"""
SELECT asked.domain, latest.id AS latest, latest.finished_at AS checked_at, base.known AS base,
    base.finished_at AS compared, base.id = latest.id AND base.choice = 2 AS is_only,
    base.id AS compared_id, failing.since AS failing_since, found.*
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
    SELECT CAST(coalesce(sum(new), 0) AS bigint) AS new, coalesce(max(lost), 0) AS lost,
        max(id) FILTER (WHERE lost > 0) AS lost_in
    FROM fetches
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

WORDINGS = text(f"""
SELECT fetch_id, known_at, read_ads, kept.*, advertisers.name, {CONTENT}
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT * FROM new_wordings WHERE domain = asked.domain AND known_at > :since
    ORDER BY known_at DESC LIMIT :count
) told
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = told.advertiser_id
        AND creative_id = told.creative_id
    OFFSET 0
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY kept.first_shown DESC, kept.advertiser_id, kept.creative_id
""")

# Who was there at the first check is new only if all their ads were.
NEWCOMERS = text(f"""
SELECT asked.domain, came.*
{_ASKED}
JOIN unnest(CAST(:domains AS text[]), CAST(:firsts AS bigint[])) AS compared (domain, id)
    USING (domain)
CROSS JOIN LATERAL (
    SELECT advertiser_id, arrived_in AS found_in, away_since, arrived_in <= compared.id AS is_first
    FROM domain_advertisers held
    WHERE held.domain = asked.domain AND arrived_in > asked.base AND arrived_in <= asked.latest
        AND (arrived_in > compared.id OR first_shown >= asked.start)
        AND ({is_domain_sql("asked.domain")} OR away_since IS NOT NULL)
    ORDER BY last_shown DESC NULLS LAST, ads DESC, advertiser_id LIMIT :count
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

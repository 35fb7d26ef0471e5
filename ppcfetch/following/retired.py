"""What releases offered and the product no longer uses. `ppcfetch.moved` leads programs here."""

from functools import partial

from sqlalchemy import text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT
from ppcfetch.following import news

read_news = partial(news.read_news, with_first=False)
"""As `ppcfetch.catalogue.news` had it: nothing is new in a first check."""

_TEXT = FORMAT_CODES[AdFormat.TEXT]
_ASKED = """
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:latest AS bigint[]),
    CAST(:starts AS timestamptz[])
) AS asked (domain, base, latest, start)
"""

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
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) oldest
    LIMIT 1
) unread
""")

"""Compare the counters with a recount of the ads."""

from collections.abc import Mapping
from typing import Any

from sqlalchemy import Engine

from tests.contract.pages_rig import rows

_KEPT = {
    "domains": """
        SELECT domain, ads, text_ads, image_ads, video_ads, advertisers FROM domains ORDER BY 1
    """,
    "domain_advertisers": """
        SELECT domain, advertiser_id, ads, first_shown, last_shown FROM domain_advertisers
        ORDER BY 1, 2
    """,
    "ad_days": """
        SELECT domain, advertiser_id, format, CAST(day AS text), started, ended FROM ad_days
        WHERE started <> 0 OR ended <> 0 ORDER BY 1, 2, 3, 4
    """,
    "fetches": """
        SELECT id, pages, found, new, changed FROM fetches
        WHERE id IN (SELECT max(id) FROM fetches GROUP BY domain)
        ORDER BY 1
    """,
}

_COUNTED = {
    "domains": """
        SELECT d.domain, count(a) AS ads, count(a) FILTER (WHERE format = 1) AS text_ads,
            count(a) FILTER (WHERE format = 2) AS image_ads,
            count(a) FILTER (WHERE format = 3) AS video_ads,
            count(DISTINCT a.advertiser_id) AS advertisers
        FROM domains d LEFT JOIN ads a USING (domain)
        GROUP BY 1 ORDER BY 1
    """,
    "domain_advertisers": """
        SELECT domain, advertiser_id, count(*) AS ads,
            min(first_shown) AS first_shown, max(last_shown) AS last_shown
        FROM ads GROUP BY 1, 2 ORDER BY 1, 2
    """,
    # Advertisers one by one, and all of them together.
    "ad_days": """
        SELECT domain, counted.advertiser_id, format,
            CAST(coalesce((at AT TIME ZONE 'America/Los_Angeles')::date, '-infinity') AS text)
                AS day,
            count(first) AS started, count(last) AS ended
        FROM ads
        CROSS JOIN LATERAL (VALUES (first_shown, 1, NULL), (last_shown, NULL, 1))
            AS shown (at, first, last)
        CROSS JOIN LATERAL (VALUES (ads.advertiser_id), ('')) AS counted (advertiser_id)
        GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4
    """,
    # Only the newest check of a domain can be counted again: ads remember no others.
    "fetches": """
        SELECT f.id,
            (SELECT count(*) FROM page_log WHERE page_log.job_id = f.job_id)
                AS pages,
            count(a) FILTER (WHERE last_fetch_id = f.id) AS found,
            count(a) FILTER (WHERE first_fetch_id = f.id) AS new,
            count(a) FILTER (WHERE changed_fetch_id = f.id) AS changed
        FROM fetches f LEFT JOIN ads a ON a.domain = f.domain
        WHERE f.id IN (SELECT max(id) FROM fetches GROUP BY domain)
        GROUP BY 1 ORDER BY 1
    """,
}

type Rows = list[Mapping[str, Any]]


def drift(engine: Engine) -> dict[str, tuple[Rows, Rows]]:
    """Return each table whose counters differ from a recount; empty if all are right."""
    pairs = {name: (rows(engine, _KEPT[name]), rows(engine, _COUNTED[name])) for name in _KEPT}
    return {name: pair for name, pair in pairs.items() if pair[0] != pair[1]}

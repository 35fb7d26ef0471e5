"""Any number of watched domains, some of them with news."""

from ppcfetch.following.summary import store_summaries

# A week of daily checks. Every third domain has a new wording, and every sixth a new advertiser.
_EACH = """
WITH each AS (
    SELECT n, CAST(:size AS bigint) * 100000 + n * 10 AS id, concat('shop', :size, 'x', n) AS name,
        concat('shop', :size, 'x', n, '.example') AS domain, now() - n % 97 * interval '9 min' AS at
    FROM generate_series(1, CAST(:size AS int)) AS n
), ad AS (
    SELECT *, concat('CR', id, k) AS creative, k = 3 AND n % 3 = 0 AS is_new,
        concat('AR', id, CAST(k = 3 AND n % 6 = 0 AS int)) AS advertiser,
        at - CASE WHEN k = 3 AND n % 3 = 0 THEN interval '1 day' ELSE '400 days' END AS first
    FROM each, generate_series(1, 3) AS k
)
INSERT INTO
"""
_ROWS = (
    """domains (domain, checked_at, attempted_at, complete_fetch_id, ads)
    SELECT domain, at, at, id + 8, 3 FROM each""",
    "watches (user_id, domain) SELECT :user, domain FROM each",
    """fetches (id, domain, state, reason, finished_at, new)
    SELECT id + k, domain, 'done', 'schedule', at - (8 - k) * interval '1 day',
        CAST(k = 8 AND n % 3 = 0 AS int)
    FROM each, generate_series(0, 8) AS k""",
    """advertisers (advertiser_id, name) SELECT DISTINCT advertiser,
        CASE WHEN advertiser LIKE '%0' THEN name ELSE 'Reseller ' || id END FROM ad""",
    """ads (domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
        first_fetch_id, last_fetch_id)
    SELECT domain, advertiser, creative, 1, first, at, 0, id + CAST(is_new AS int) * 8, id + 8
    FROM ad""",
    """ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
    SELECT domain, advertiser, creative, 'read', 'script', 'Offer ' || k, 'offer ' || k FROM ad""",
    """new_wordings (domain, advertiser_id, creative_id, fetch_id, known_at)
    SELECT domain, advertiser, creative, id + 8, at FROM ad WHERE is_new""",
    """domain_advertisers (domain, advertiser_id, ads, first_shown, last_shown, arrived_in)
    SELECT domain, advertiser, count(*), min(first), max(at),
        min(id) + CAST(bool_and(is_new) AS int) * 8
    FROM ad GROUP BY 1, 2""",
    """ad_days (domain, advertiser_id, format, day, started, ended)
    SELECT domain, coalesce(advertiser, ''), 1, day, sum(started), sum(1 - started)
    FROM ad, LATERAL (VALUES (CAST(first AS date), 1), (CAST(at AS date), 0)) one (day, started)
    GROUP BY domain, day, ROLLUP (advertiser)""",
)


def store_followed(site, size, user):
    for rows in _ROWS:
        site.run(_EACH + rows, size=size, user=user.id)
    site.run("DELETE FROM wording_queue")
    site.run("ANALYZE")
    with site.engine.begin() as connection:
        store_summaries(connection, [f"shop{size}x{n + 1}.example" for n in range(size)])

"""Any number of watched domains, some of them with news."""

from ppcfetch.lists.summary import store_summaries

# Daily checks. Of the first domains, each third has a new wording and each sixth a new advertiser.
_EACH = """
WITH each AS (
    SELECT n, CAST(:size AS bigint) * 10000000 + n * 1000 + 500 AS id,
        concat('shop', :size, 'x', n) AS name, concat('shop', :size, 'x', n, '.example') AS domain,
        now() - n % 97 * interval '9 min' AS at, n % 3 = 0 AND n <= :with_news AS has_news
    FROM generate_series(1, CAST(:size AS int)) AS n
), ad AS (
    SELECT *, concat('CR', id, k) AS creative, k = 3 AND has_news AS is_new,
        concat('AR', id, CAST(k = 3 AND has_news AND n % 2 = 0 AS int)) AS advertiser,
        at - CASE WHEN k = 3 AND has_news THEN interval '1 day' ELSE '400 days' END AS first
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
        CAST(k = 8 AND has_news AS int)
    FROM each, generate_series(8 - :days, 8) AS k""",
    """advertisers (advertiser_id, name) SELECT DISTINCT advertiser,
        CASE WHEN advertiser LIKE '%0' THEN name ELSE 'Reseller ' || id END FROM ad""",
    """ads (domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
        first_fetch_id, last_fetch_id)
    SELECT domain, advertiser, creative, 1, first, at, 0, id + CAST(is_new AS int) * 8, id + 8
    FROM ad""",
    """ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
    SELECT domain, advertiser, creative, 'read', 'script', 'Offer ' || k, 'offer ' || k FROM ad""",
    """domain_advertisers (domain, advertiser_id, ads, first_shown, last_shown)
    SELECT domain, advertiser, count(*), min(first), max(at) FROM ad GROUP BY 1, 2""",
    # Before the days that feeds cover, each check had found new ads.
    """events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids, position)
    SELECT domain, 'new_ads', id + 8 - age, at - age * interval '1 day', CAST(at AS date) - age,
        advertiser, 2, ARRAY[creative], 0
    FROM generate_series(:days, 31, -1) AS age, ad WHERE k = 1 ORDER BY age DESC""",
    """events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids)
    SELECT domain, kind, id + 8, at, CAST(first AS date), advertiser, 1, ARRAY[creative]
    FROM ad, unnest(ARRAY['new_ads', 'wording_new', 'advertiser_active']) AS kind
    WHERE is_new AND (kind <> 'advertiser_active' OR n % 2 = 0)""",
    """ad_days (domain, advertiser_id, format, day, started, ended)
    SELECT domain, coalesce(advertiser, ''), 1, day, sum(started), sum(1 - started)
    FROM ad, LATERAL (VALUES (CAST(first AS date), 1), (CAST(at AS date), 0)) one (day, started)
    GROUP BY domain, day, ROLLUP (advertiser)""",
)


def store_followed(site, size, user, *, days=8, with_news=None):
    for rows in _ROWS:
        site.run(_EACH + rows, size=size, user=user.id, days=days, with_news=with_news or size)
    site.run("DELETE FROM wording_queue")
    site.run("ANALYZE")
    with site.engine.begin() as connection:
        store_summaries(connection, [f"shop{size}x{n + 1}.example" for n in range(size)])

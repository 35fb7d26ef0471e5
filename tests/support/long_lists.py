"""Lists of any length, whose domains are in all the states that a list can show."""

from ppcfetch.lists.summary import store_summaries

_EACH = """
WITH each AS (
    SELECT n, CAST(:list AS int) * 100000 + n AS id, concat('shop', :list, 'x', n) AS name,
        concat('shop', :list, 'x', n, '.example') AS domain, now() - n % 4 * interval '10 h' AS at,
        n % 17 > 0 AS is_read, n % 13 = 0 AS has_failed, n % 5 AS advertisers
    FROM generate_series(1, CAST(:size AS int)) AS n
), paying AS (
    SELECT *, concat('AR', id, k) AS advertiser, 1 + n * k % 7 AS ads,
        at - (n * k % 37 + n % 3) * interval '1 day' AS first,
        at - n * k % 37 * interval '1 day' AS last
    FROM each, generate_series(1, advertisers) AS k WHERE is_read
)
INSERT INTO
"""
_ROWS = (
    "lists (id, user_id, name) VALUES (:list, :user, concat('List ', :list))",
    "list_domains (list_id, domain) SELECT :list, domain FROM each",
    """domains (domain, checked_at, attempted_at, complete_fetch_id, ads)
    SELECT domain, CASE WHEN is_read THEN at - CAST(has_failed AS int) * interval '1 h' END, at,
        CASE WHEN is_read THEN id END, advertisers * 4 FROM each""",
    """fetches (id, domain, state, reason, finished_at) SELECT id, domain,
        CASE WHEN has_failed THEN 'failed' WHEN n % 11 = 0 THEN 'active' ELSE 'done' END,
        'import', at FROM each""",
    """advertisers (advertiser_id, name)
    SELECT advertiser, CASE k WHEN 1 THEN name ELSE 'Agency ' || k END FROM paying""",
    "domain_advertisers SELECT domain, advertiser, ads, first, last FROM paying",
    """ad_days SELECT domain, coalesce(advertiser, ''), 1, last, sum(ads), sum(ads) FROM paying
    GROUP BY domain, last, ROLLUP (advertiser)""",
    """verdicts (domain, advertiser_id, verdict, set_by)
    SELECT domain, advertiser, (ARRAY['own', 'partner', 'other'])[1 + n % 3], :user + n % 2
    FROM paying WHERE k = 1 + n % 7""",
)


def store_long_list(site, list_id, size, user):
    """Store a list with two advertisers a domain on average; every seventh has a verdict."""
    for rows in _ROWS:
        site.run(_EACH + rows, list=list_id, size=size, user=user.id)
    site.run("ANALYZE ad_days, advertisers, domain_advertisers, domains")
    with site.engine.begin() as connection:
        store_summaries(connection, [f"shop{list_id}x{n + 1}.example" for n in range(size)])


def grow_list_unseen(site, list_id, size, user):
    """Add domains with waiting checks to a list of 60, and keep the statistics from before."""
    for table in ("list_domains", "domains", "fetches"):
        site.run(f"ALTER TABLE {table} SET (autovacuum_enabled = false)")
    store_long_list(site, list_id, 60, user)
    site.run("UPDATE fetches SET state = 'done'")
    site.run("ANALYZE")
    added = "concat('new', n, '.example') FROM generate_series(61, CAST(:size AS int)) AS n"
    for rows in (
        "domains (domain) SELECT",
        "list_domains (list_id, domain) SELECT :list,",
        "fetches (id, state, reason, domain) SELECT n, 'active', 'import',",
    ):
        site.run(f"INSERT INTO {rows} {added}", list=list_id, size=size)

"""Inbox, feeds and menu with more domains and with a longer past, through the site."""

from contextlib import ExitStack
from statistics import median
from time import perf_counter

from tests.support.followed import store_followed
from tests.support.site import ADA, open_test_site

# The first three have the same 150 events of news.
CASES = {
    "200 domains, a week": {"size": 200, "with_news": 180},
    "a year": {"size": 200, "with_news": 180, "days": 365},
    "2,000 domains": {"size": 2_000, "with_news": 180},
    "2,000 domains, 11 times the news": {"size": 2_000},
    "a year, all of it unread": {"size": 200, "with_news": 180, "days": 365, "seen": -1},
}
WARM_UP, ROUNDS = 6, 31
LIMIT, UNREAD_LIMIT = 1.2, 3
COUNTED = """
INSERT INTO domain_activity
    (domain, fetch_id, running_ads, is_minimum, rules, checked_on, tracked_from, series)
SELECT domain, complete_fetch_id, 3, false, 2, CAST(checked_at AS date),
    CAST(checked_at AS date) - 7,
    json_build_object(
        'running', json_build_object('text', 3), 'levels', json_build_object('text', year),
        'starts', json_build_object(), 'regular', year
    )
FROM domains, array_fill(3, ARRAY[365]) AS year ON CONFLICT DO NOTHING
"""


def pages_of(site, size, seen=0, **more):
    """Store a person's domains; return their browser, and the address of each page."""
    site.clear()
    store_followed(site, size, ADA, **more)
    site.run(COUNTED)
    site.services.visits.mark_read(ADA.id, seen)
    away = more["days"] if seen < 0 else 7
    site.run("UPDATE visits SET before = now() - :away * interval '1 day'", away=away)
    with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("VACUUM ANALYZE")
    for limiter in site.app.extensions["limiter"]:
        limiter.enabled = False
    assert "Who advertises most" in site.signed_in().get("/").text
    return site.signed_in(), {
        "inbox": ("/", "new advertiser"),
        "own feed": (f"/watch/{site.services.visits.read(ADA.id).feed}.json", "New advertiser"),
        "public feed": (f"/domains/shop{size}x6.example/new.json", "New advertiser"),
        "another page": ("/privacy", "to decide"),
        "another page, counting for the menu": ("/terms", "to decide"),
    }


def test_the_same_news_costs_the_same_with_more_domains_and_after_a_year(databases, redis_url):
    ratios, unread = [], []
    with ExitStack() as stack:
        people = {}
        for name, case in CASES.items():
            url = databases.migrated()
            stack.callback(databases.drop, url)
            people[name] = pages_of(stack.enter_context(open_test_site(url, redis_url)), **case)
        for what in next(iter(people.values()))[1]:
            spans = {name: [] for name in CASES}
            for name in [*CASES] * (WARM_UP + ROUNDS):
                browser, pages = people[name]
                path, part = pages[what]
                if "counting" in what:
                    browser.delete_cookie("waiting")
                begun = perf_counter()
                page = browser.get(path)
                spans[name].append((perf_counter() - begun) * 1000)
                assert part in page.text
            first, *others = (median(spans[name][WARM_UP:]) for name in CASES)
            print(f"\n{what}: {first:.0f} ms for {next(iter(CASES))}")
            for name, time in zip([*CASES][1:], others, strict=True):
                print(f"  {name}: {time / first:.2f} times")
            if "another" not in what:
                ratios += [time / first for time in others[:2]]
                unread.append(others[-1] / first)
    assert max(ratios) < LIMIT
    assert max(unread) <= UNREAD_LIMIT

"""Inbox, feed and menu for 2,000 followed domains against 200, through the site."""

from statistics import median
from time import perf_counter

from tests.support.followed import store_followed
from tests.support.site import ADA, BOB, open_test_site

PEOPLE = {200: ADA, 2_000: BOB}
WARM_UP, ROUNDS = 6, 9


def test_inbox_feed_and_menu_for_2000_followed_domains_against_200(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        for size, user in PEOPLE.items():
            store_followed(site, size, user)
        with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM ANALYZE")
        for limiter in site.app.extensions["limiter"]:
            limiter.enabled = False
        people = {size: site.signed_in(user) for size, user in PEOPLE.items()}
        feeds = {size: site.services.visits.note(user.id).feed for size, user in PEOPLE.items()}
        for what, path, part in (
            ("inbox", "/", "New advertiser:"),
            ("feed", "/watch/{}.json", "New advertiser:"),
            ("another page", "/privacy", "to decide"),
            ("another page, counting for the menu", "/terms", "to decide"),
        ):
            spans = {size: [] for size in PEOPLE}
            for size in [*PEOPLE] * (WARM_UP + ROUNDS):
                if "counting" in what:
                    people[size].delete_cookie("waiting")
                begun = perf_counter()
                page = people[size].get(path.format(feeds[size]))
                spans[size].append((perf_counter() - begun) * 1000)
                assert part in page.text
            few, many = (median(spans[size][WARM_UP:]) for size in PEOPLE)
            print(f"\n{what}, 2,000 domains: {many:.0f} ms, {many / few:.2f} of 200")

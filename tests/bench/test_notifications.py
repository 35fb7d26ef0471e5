"""What preparing and writing a notification costs with more domains and with a longer past."""

from contextlib import ExitStack
from statistics import median
from time import perf_counter

from ppcfetch.reporting.messages.finding import prepare
from ppcfetch.reporting.messages.subscriptions import Choice
from ppcfetch.reporting.messages.writing import Places, write_html, write_text
from tests.bench.test_inbox import CASES, LIMIT, ROUNDS, WARM_UP, pages_of
from tests.support.site import ADA, open_test_site

PLACES = Places("https://ads.example", "https://ads.example/stop")


def subscribed(site, case):
    """Store a person's domains; return a subscription that was last told a week ago."""
    pages_of(site, **case)
    site.services.subscriptions.add(ADA.id, Choice())
    site.run("UPDATE watches SET created_at = now() - interval '30 days'")
    site.run(
        "UPDATE subscriptions"
        " SET told_position = 0, told_until = now() - interval '7 days', chosen_at = NULL"
    )
    with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("VACUUM ANALYZE")
    return site.engine, site.services.subscriptions.of(ADA.id)[0]


def test_the_same_news_costs_the_same_with_more_domains_and_after_a_year(databases, redis_url):
    spans, subjects, subscriptions = {name: [] for name in CASES}, {}, {}
    with ExitStack() as stack:
        for name, case in CASES.items():
            url = databases.migrated()
            stack.callback(databases.drop, url)
            site = stack.enter_context(open_test_site(url, redis_url))
            subscriptions[name] = subscribed(site, case)
        for name in [*CASES] * (WARM_UP + ROUNDS):
            begun = perf_counter()
            notice = prepare(*subscriptions[name], is_test=False).notice
            write_text(notice, PLACES)
            write_html(notice, PLACES)
            spans[name].append((perf_counter() - begun) * 1000)
            subjects[name] = notice.subject.rpartition("plus")[2]

    first, *others = (median(spans[name][WARM_UP:]) for name in CASES)
    print(f"\nnotification: {first:.0f} ms for {next(iter(CASES))}")
    for name, time in zip([*CASES][1:], others, strict=True):
        print(f"  {name}: {time / first:.2f} times")
    assert len({subjects[name] for name in [*CASES][:3]}) == 1
    assert max(others[:2]) / first < LIMIT

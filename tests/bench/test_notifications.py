"""What preparing and writing a notification costs with more domains and with a longer past."""

from collections import defaultdict
from contextlib import ExitStack
from dataclasses import replace
from statistics import median
from time import perf_counter

from ppcfetch.days import archive_today
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.running_ads import with_running_ads
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_text
from tests.bench.test_inbox import CASES, LIMIT, ROUNDS, WARM_UP, pages_of
from tests.support.site import ADA, open_test_site

PLACES = NoticeUrls("https://ads.example", "https://ads.example/stop")
TABLE_LIMIT = 10
"""The weekly table reads every followed domain, so it may grow with their number."""


def subscribed(site, case):
    """Store a person's domains; return a subscription that was last told a week ago."""
    pages_of(site, **case)
    site.services.subscriptions.add(ADA.id, SubscriptionOptions())
    site.run("UPDATE watches SET created_at = now() - interval '30 days'")
    site.run(
        "UPDATE subscriptions"
        " SET told_position = 0, told_until = now() - interval '7 days', chosen_at = NULL"
    )
    with site.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("VACUUM ANALYZE")
    return site.engine, site.services.subscriptions.of(ADA.id)[0]


def write_news(engine, subscription):
    """Write the week's news as a daily e-mail, which has no table."""
    daily = replace(subscription, choice=replace(subscription.choice, frequency=Frequency.DAILY))
    notice = prepare_notification(engine, daily, is_test=False).notice
    write_text(notice, PLACES)
    write_html(notice, PLACES)
    assert not notice.running
    return notice


def add_table(engine, subscription, notice):
    with snapshot(engine) as connection:
        assert with_running_ads(connection, notice, subscription.id, archive_today()).running


def compare(part, spans):
    """Print all ratios; return those for a year and for ten times the domains."""
    first, *others = (median(spans[name][WARM_UP:]) for name in CASES)
    print(f"\n{part}: {first * 1000:.0f} ms for {next(iter(CASES))}")
    for name, time in zip([*CASES][1:], others, strict=True):
        print(f"  {name}: {time / first:.2f} times")
    return others[0] / first, others[1] / first


def test_only_the_weekly_table_costs_more_with_more_domains(databases, redis_url):
    news, table, subjects, subscriptions = defaultdict(list), defaultdict(list), {}, {}
    with ExitStack() as stack:
        for name, case in CASES.items():
            url = databases.migrated()
            stack.callback(databases.drop, url)
            site = stack.enter_context(open_test_site(url, redis_url))
            subscriptions[name] = subscribed(site, case)
        for name in [*CASES] * (WARM_UP + ROUNDS):
            begun = perf_counter()
            notice = write_news(*subscriptions[name])
            written = perf_counter()
            add_table(*subscriptions[name], notice)
            table[name].append(perf_counter() - written)
            news[name].append(written - begun)
            subjects[name] = notice.subject.rpartition("plus")[2]

    news_ratios = compare("news", news)
    after_a_year, with_more_domains = compare("weekly table", table)
    assert len({subjects[name] for name in [*CASES][:3]}) == 1
    assert max(*news_ratios, after_a_year) < LIMIT
    assert with_more_domains <= TABLE_LIMIT

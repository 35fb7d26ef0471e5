"""When watches are due, and that they keep to their share of the archive's pace."""

from datetime import timedelta

import pytest

from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.postgres.ends import cancel_check
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import Dead, Done
from ppcfetch.watches.budget.share import stretch_factors
from ppcfetch.watches.next_check import read_next_check
from ppcfetch.watches.schedule import schedule
from tests.support.fakes.redis import FakeRedis

pytestmark = pytest.mark.proof

HOUR, DAY = timedelta(hours=1), timedelta(days=1)
SHOP = DomainName("shop.example")

OUTDATED = """
WITH named AS (SELECT 'shop-' || :who || '-' || n || '.example' AS domain
    FROM generate_series(1, :count) n),
known AS (INSERT INTO domains (domain, checked_at, attempted_at)
    SELECT domain, now() - :age, now() - :age FROM named)
INSERT INTO watches (user_id, domain) SELECT CAST(:who AS bigint), domain FROM named
"""


def watch(postgres, who, count, age=90 * DAY):
    postgres.run(OUTDATED, who=str(postgres.person(who)), count=count, age=age)


def limit(postgres, rate, per_day=None):
    with postgres.engine.begin() as connection:
        record_pace_limits(
            connection, PaceLimits(("direct",), {RequestKind.SEARCHES: rate}, per_day)
        )


def sweep(postgres, every=DAY, *, is_paced=True):
    return schedule(
        every,
        watches=postgres.watches,
        bulk_checks=postgres.imports,
        publisher=FakeRedis(lambda: 0.0),
        pauses=postgres.pauses,
        depth=CheckDepth(),
        is_paced=is_paced,
    )


def finish(postgres, outcome=Done(), pages=1):  # noqa: B008
    postgres.run("UPDATE fetches SET pages = :pages, found = 9 WHERE state = 'active'", pages=pages)
    for job in postgres.run("UPDATE jobs SET admitted = true WHERE state = 'queued' RETURNING id"):
        postgres.jobs.settle([(postgres.lease(job.id, pool=Pool.BULK), outcome)])


def next_check(postgres, who, every=DAY):
    with postgres.engine.connect() as connection:
        return read_next_check(connection, who, every)


def hours_until_due(postgres, who, every=DAY):
    found = next_check(postgres, who, every)
    return (found.at - found.now) / HOUR


@pytest.mark.soak
def test_a_backlog_at_the_upgrade_does_not_reach_the_queue(postgres):
    limit(postgres, 0.2)
    watch(postgres, 7, 500)

    assert [sweep(postgres) for _ in range(3)] == [30, 0, 0]
    postgres.passes(DAY)
    assert sweep(postgres) == 0, "nothing is added while nothing is worked off"


@pytest.mark.soak
@pytest.mark.parametrize(("rate", "per_day"), [(0.01, None), (None, 1080)])
def test_watches_use_a_quarter_of_the_pace(postgres, rate, per_day):
    """Both leave 9 requests an hour. Checks turn out to cost more than was expected."""
    limit(postgres, rate, per_day)
    watch(postgres, 7, 100)

    for _ in range(24):
        sweep(postgres)
        finish(postgres, pages=3)
        postgres.passes(HOUR / 6)

    [(pages,)] = postgres.run("SELECT sum(pages) FROM fetches")
    assert 4 * 9 - 6 <= pages <= 4 * 9 + 6


def test_only_those_who_watch_more_than_their_share_are_stretched(postgres):
    limit(postgres, 0.01)
    watch(postgres, 7, 630, age=1.3 * DAY)
    watch(postgres, 8, 3, age=1.3 * DAY)
    assert next_check(postgres, 8).sentence == "Checked about once a day. The next check is due."

    sweep(postgres)

    assert {row.asked_by for row in postgres.run("SELECT asked_by FROM fetches")} == {8}
    many, few = next_check(postgres, 7), next_check(postgres, 8)
    assert (many.stretched_to, few.stretched_to) == (3 * DAY, None)
    assert "checked only about every 3 days" in many.sentence
    assert few.sentence == "Checked about once a day. A check has been requested."
    postgres.run("DELETE FROM watches WHERE domain LIKE 'shop-7-___.example'")
    sweep(postgres)
    assert not next_check(postgres, 7).is_stretched


def test_somebody_elses_backlog_does_not_come_first(postgres):
    limit(postgres, 0.01)
    watch(postgres, 7, 100)
    sweep(postgres)
    finish(postgres)
    watch(postgres, 8, 2, age=1.3 * DAY)
    postgres.passes(HOUR)

    sweep(postgres)

    assert [row[0] for row in postgres.run("SELECT asked_by FROM fetches ORDER BY id")] == [
        7,
        7,
        8,
        8,
    ]


def checked_for(postgres, who):
    return len(postgres.run("SELECT FROM fetches WHERE asked_by = :who", who=who))


def test_one_large_check_delays_only_the_watches_of_its_owner(postgres):
    limit(postgres, None, 1250)
    watch(postgres, 7, 1)
    sweep(postgres)
    finish(postgres, pages=301)
    watch(postgres, 8, 1)
    postgres.run(OUTDATED.replace("shop-", "more-"), who="7", count=5, age=90 * DAY)
    postgres.watches.add(8, DomainName("more-7-1.example"))
    postgres.run("UPDATE watches SET created_at = now() - :age", age=DAY)

    sweep(postgres)

    assert (checked_for(postgres, 7), checked_for(postgres, 8)) == (1, 2)


@pytest.mark.soak
def test_many_people_with_large_checks_stay_within_the_share_together(postgres):
    """The share is 9 requests an hour; each check takes 12, and 25 people have some due."""
    limit(postgres, 0.01)
    for who in range(1, 26):
        watch(postgres, who, 3)

    for _ in range(12):
        while sweep(postgres):
            finish(postgres, pages=12)
        postgres.passes(HOUR)

    [(pages,)] = postgres.run("SELECT sum(pages) FROM fetches")
    in_advance = 11 * 12
    assert 11 * 9 <= pages <= 11 * 9 + in_advance


def test_a_chosen_frequency_is_neither_stretched_nor_held_back(postgres):
    limit(postgres, 0.01)
    watch(postgres, 7, 300)
    sweep(postgres)

    assert sweep(postgres, is_paced=False) == 50
    assert not next_check(postgres, 7).is_stretched


def test_lists_are_refreshed_even_if_watches_never_are(postgres):
    limit(postgres, 0.01)
    watch(postgres, 7, 5)
    assert (sweep(postgres, None), next_check(postgres, 7, None)) == (0, None)

    one = postgres.lists.create(7, "Shops", [DomainName(f"shop-7-{n}.example") for n in (1, 2, 3)])
    postgres.lists.change(one, 7, name="Shops", shared=False, refresh_every=7 * DAY)

    assert sweep(postgres, None) == 3
    finish(postgres)
    assert next_check(postgres, 7, None).sentence.startswith(
        "Checked about once a week. Next check in about"
    )


def test_what_some_do_not_need_goes_to_the_others():
    assert stretch_factors({1: 10, 2: 90, 3: 180}, 100) == {2: 2, 3: 4}
    assert stretch_factors({1: 10, 2: 90}, 100) == {}


@pytest.fixture
def nearly_due(postgres):
    """Two people watch a domain whose weekly check is two days away, or up to a quarter more."""
    for who in (7, 8):
        postgres.watches.add(postgres.person(who), SHOP)
    postgres.ask(SHOP.name, CheckReason.IMPORT)
    finish(postgres)
    postgres.passes(5 * DAY)


def stop(postgres, who):
    check = postgres.ask(SHOP.name, CheckReason.IMPORT).check
    postgres.run("UPDATE fetches SET asked_by = :who WHERE id = :id", who=who, id=check.id)
    with postgres.engine.begin() as connection:
        assert cancel_check(connection, check.id)


@pytest.mark.usefixtures("nearly_due")
def test_a_stop_holds_back_only_the_check_of_who_stopped(postgres):
    postgres.passes(4 * DAY)

    stop(postgres, 8)

    assert hours_until_due(postgres, 7, 7 * DAY) == 0
    assert hours_until_due(postgres, 8, 7 * DAY) == pytest.approx(24, abs=0.5)


@pytest.mark.usefixtures("nearly_due")
@pytest.mark.parametrize("reason", [CheckReason.IMPORT, CheckReason.SCHEDULE])
def test_a_check_that_fails_earlier_postpones_nothing(postgres, reason):
    before = next_check(postgres, 7, 7 * DAY).at

    postgres.ask(SHOP.name, reason)
    finish(postgres, Dead("no use"))

    assert next_check(postgres, 7, 7 * DAY).at == before


@pytest.mark.soak
@pytest.mark.usefixtures("nearly_due")
def test_a_scheduled_check_that_fails_is_repeated_with_a_backoff(postgres):
    postgres.passes(4 * DAY)
    waits = []

    for _ in range(7):
        assert sweep(postgres, 7 * DAY) == 1
        finish(postgres, Dead("no use"))
        waits.append(round(hours_until_due(postgres, 7, 7 * DAY)))
        postgres.passes(waits[-1] * HOUR + HOUR / 60)

    assert waits == [1, 2, 4, 8, 16, 24, 24]

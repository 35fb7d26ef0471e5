"""Who gets the next request: single cases, counted in requests at the default pace."""

from datetime import timedelta

import pytest

from ppcfetch.ad_content.request import queue_countries
from ppcfetch.checks.permits.upcoming import read_upcoming
from ppcfetch.errors import ArchiveRejected
from ppcfetch.pool import Pool
from tests.contract.checks.permits.mix import BUSY, HUGE, THREE_LOOK_UPS, Ask, Mix
from tests.simulation.process import ActorMailbox

pytestmark = pytest.mark.proof

IN_LINE = "SELECT FROM jobs WHERE needs_permit AND NOT admitted"
CHECKED_LONG_AGO = "INSERT INTO domains (domain, checked_at) VALUES (:domain, '2025-01-01')"


def many(at, person, how, count):
    return [Ask(at, person, how, f"{how}-{person}-{n:03}.example", 40) for n in range(count)]


def until_served(site, asks):
    """Run until each has had a response; return the requests since the last of them was asked."""
    site.start().run(lambda: all(site.served[ask] for ask in asks), limit=3600)
    return [sent.ask for sent in site.sent if sent.at >= asks[-1].at]


@pytest.mark.soak
def test_three_look_ups_on_a_busy_site_lose_only_the_share_of_background_work(open_site):
    look_ups = THREE_LOOK_UPS.asks[-3:]

    site = open_site(THREE_LOOK_UPS).start().finish(look_ups)

    # 20 pages, each first page once more, and every tenth request
    assert sum(sent.at >= look_ups[0].at for sent in site.sent) == 25


def test_everybody_sees_a_first_page_before_anybody_gets_a_second(open_site):
    people = [Ask(30, person, "look-up", f"of-{person}.example", 950) for person in range(3, 13)]
    site = open_site(Mix(BUSY + people))

    sent = until_served(site, people)

    # Those who find the burst may go on before the others have reached a worker.
    assert len(sent) - len(people) <= 2


@pytest.mark.soak
@pytest.mark.parametrize("how", ["look-up", "watch"])
def test_twenty_domains_of_one_person_do_not_delay_the_first_page_of_another(open_site, how):
    other = Ask(41, 4, "look-up", "other.example", 40)
    site = open_site(Mix([*BUSY, *many(30, 3, how, 20), other]))

    assert until_served(site, [other]) == [other]


@pytest.mark.soak
def test_first_pages_beyond_a_few_a_minute_take_turns_with_look_ups(open_site):
    long = Ask(0, 2, "look-up", "long.example", 1950)
    site = open_site(Mix([long, *many(10, 3, "look-up", 12)])).start()

    site.run(lambda: False, limit=69)

    people = [sent.ask.person for sent in site.sent if sent.at > 10]
    assert people[:9] == [3, 3, 3, 2, 3, 2, 3, 2, 3]


@pytest.mark.soak
@pytest.mark.parametrize("how", ["schedule", "alert"])
def test_what_is_due_for_one_person_does_not_wait_for_all_that_is_due_for_another(open_site, how):
    [own] = many(30, 4, how, 1)
    site = open_site(Mix([*many(0, 3, "schedule", 60), own]))

    assert until_served(site, [own]) == [own]


@pytest.mark.soak
def test_a_person_gets_one_share_however_much_they_queue(open_site):
    theirs = [ask for how in ("list", "schedule", "alert") for ask in many(0, 3, how, 4)]
    site = open_site(Mix([*theirs, *many(1, 4, "list", 8)])).start()

    site.run(lambda: False, limit=62)

    later = [sent.ask for sent in site.sent if sent.at > 1]
    assert [ask.person for ask in later] == [3, 4] * 6
    assert {ask.how for ask in later[:6:2]} == {"list", "schedule", "alert"}


@pytest.mark.ci_cases("list-look-up")
@pytest.mark.parametrize(
    ("theirs", "how"),
    [("list", "list"), ("list", "schedule"), ("list", "look-up"), ("look-up", "look-up")],
)
def test_nobody_can_hold_a_domain_back_by_queueing_it_last(open_site, how, theirs):
    hoard = many(0, 3, theirs, 20)
    site = open_site(Mix(hoard)).start()
    site.run(lambda: False, limit=12)
    before = len(site.sent)

    site.ask(4, how, hoard[-1:])
    site.finish(hoard[-1:])

    assert len(site.sent) - before <= 2


@pytest.mark.quick
def test_a_long_look_up_becomes_background_work_after_its_pages_and_not_its_seconds(open_site):
    long = Ask(0, 2, "look-up", "long.example", HUGE)
    site = open_site(Mix([long]), interactive_pages=8, interactive_seconds=2).start()
    pools = {}

    def note():
        pools.update(site.postgres.run("SELECT pages, pool FROM jobs WHERE needs_permit"))
        return 9 in pools

    site.run(note, limit=600)

    assert [pools[pages] for pages in (7, 8, 9)] == ["interactive", "bulk", "bulk"]


@pytest.mark.soak
def test_the_estimate_of_a_long_look_up_includes_the_wait_for_the_reserve(open_site):
    long = Ask(0, 2, "look-up", "long.example", 2450)
    site = open_site(Mix([long])).start()
    site.run(lambda: site.postgres.run(f"{IN_LINE} AND pages = 21"), limit=600)
    expected = site.now + site.forecasts()[long].next.total_seconds()

    site.finish()

    assert site.served[long][21] - site.served[long][20] > 20
    assert site.served[long][21] == pytest.approx(expected, abs=5)


@pytest.mark.soak
def test_a_huge_domain_lets_the_rest_of_its_list_go_first_after_a_minute(open_site):
    huge, small = Ask(0, 2, "list", "a.example", HUGE), Ask(0, 2, "list", "b.example", 40)

    site = open_site(Mix([huge, small]))
    site.postgres.run(CHECKED_LONG_AGO, domain=small.name)

    assert until_served(site, [small]) == [huge] * 12 + [small]


def shops(how, *sizes):
    return [Ask(0, 2, how, f"shop-{place:02}.example", ads) for place, ads in enumerate(sizes)]


def first_requests(site, count):
    """Return for each of the first requests which of the shops it was for."""
    site.run(lambda: len(site.sent) >= count, limit=3600)
    return [site.mix.asks.index(sent.ask) for sent in site.sent[:count]]


@pytest.mark.soak
def test_twelve_answers_complete_the_client_first_and_then_every_shop_of_one_page(open_site):
    site = open_site(Mix(shops("rivals and client", 40, 850, 60, 250, 12, 90, 30, 20))).start()

    assert first_requests(site, 12) == [7, 0, 1, 2, 3, 4, 5, 6, 1, 1, 1, 1]


def test_a_first_check_gives_way_only_to_a_few_and_all_are_told_their_time(open_site):
    site = open_site(Mix(shops("list", 350, *[40] * 10))).start()
    site.run(lambda: False, limit=2)
    told = site.forecasts()

    assert first_requests(site, 15) == [*range(8), 0, 0, 0, 0, 8, 9, 10]
    assert [told[site.mix.asks[shop]].requests for shop in (0, 1, 7)] == [11, 1, 7]


def test_a_first_check_does_not_wait_for_a_job_that_is_not_ready(open_site):
    site = open_site(Mix(shops("list", 350, 40, 40))).start()
    site.run(lambda: False, limit=2)
    site.postgres.run(
        "UPDATE jobs SET due_at = now() + interval '1 day' WHERE subject = 'shop-01.example'"
    )

    assert first_requests(site, 4) == [0, 2, 0, 0]


def test_a_later_check_does_not_give_way_to_a_first_one(open_site):
    site = open_site(Mix(shops("list", 350, 40)))
    site.postgres.run(CHECKED_LONG_AGO, domain="shop-00.example")

    assert first_requests(site.start(), 3) == [0, 0, 0]


def test_a_pool_without_workers_does_not_stop_the_other(open_site):
    look_up = Ask(20, 3, "look-up", "long.example", 1450)
    site = open_site(Mix([*many(0, 2, "list", 3), look_up]))
    site.start([Pool.INTERACTIVE]).run(lambda: False, limit=0.5)
    site.postgres.run("UPDATE jobs SET admitted = false, needs_permit = true")

    site.finish([look_up])

    assert site.served[look_up][-1] < look_up.at + (look_up.requests - 4) * 5
    assert site.postgres.run("SELECT count(*) FROM jobs WHERE admitted AND pool = 'bulk'") == [(2,)]


def test_background_work_without_budget_leaves_the_rest_of_the_day_to_people(open_site):
    look_up = Ask(50, 3, "look-up", "late.example", 950)
    site = open_site(Mix([BUSY[0], look_up]), requests_per_day=10).start()

    site.run(lambda: False, limit=80)

    assert [len(site.served[ask]) for ask in site.mix.asks] == [8, 2]
    assert site.postgres.run("SELECT max(fence) < 12 FROM jobs") == [(True,)]


@pytest.mark.soak
def test_jobs_in_line_go_on_when_the_rate_limit_is_taken_away(open_site):
    site = open_site(Mix(many(0, 2, "list", 12))).start()
    site.run(lambda: len(site.postgres.run(IN_LINE)) == 11 and site.now > 1, limit=60)
    site.close()
    site.settings = site.settings.model_copy(update={"archive_url": None})
    site.has_gate, site.caller = False, None
    site.streams = {pool: ActorMailbox(site) for pool in Pool}

    for pool in Pool:
        site.start_worker(pool)
    began = site.now
    site.finish(limit=100)

    assert site.now - began < 5


@pytest.mark.soak
def test_a_check_that_starts_again_remembers_it_while_it_waits(open_site):
    look_up = Ask(0, 2, "look-up", "long.example", 950)
    site = open_site(Mix([look_up]))
    page, refused = site.page, []

    def with_an_expired_cursor(query, cursor, *, via):
        if cursor == "7" and len(site.served[look_up]) == 7:
            refused.append(cursor)
            raise ArchiveRejected("400")
        return page(query, cursor, via=via)

    site.page = with_an_expired_cursor
    site.start().run(lambda: False, limit=200)

    assert (refused, site.postgres.run("SELECT state FROM jobs")) == (["7"], [("done",)])


def test_operators_see_the_next_requests_as_they_then_come(open_site):
    site = open_site(THREE_LOOK_UPS).start()
    site.run(lambda: False, limit=31)
    before = len(site.sent)
    with site.postgres.engine.connect() as connection:
        upcoming = read_upcoming(connection)

    site.run(lambda: len(site.sent) >= before + 10, limit=600)

    sent = [(f"{one.ask.person}@mail.example", one.ask.name) for one in site.sent[before:]]
    assert [(one.person, one.subject) for one in upcoming] == sent


def test_the_last_of_a_long_list_is_told_when_its_turn_comes(open_site):
    own = many(1, 2, "list", 16)
    site = open_site(Mix([BUSY[0], *own])).start()
    site.run(lambda: False, limit=30)
    told, at = site.forecasts()[own[-1]], site.now

    site.finish()

    assert told.end / timedelta(seconds=site.served[own[-1]][-1] - at) == pytest.approx(1, abs=0.1)


def test_what_follows_a_check_draws_the_turn_of_who_asked_for_it(open_site):
    site = open_site(Mix(many(0, 7, "look-up", 1))).start()
    site.run(lambda: False, limit=1)

    with site.postgres.engine.begin() as connection:
        queue_countries(connection, site.mix.asks[0].name, 10, ["DE"])

    assert site.postgres.run("SELECT requester FROM jobs WHERE kind = 'countries'") == [
        ("countries:7",)
    ]

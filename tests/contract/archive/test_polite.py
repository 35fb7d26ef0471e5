"""The pace for the real archive: bursts, rests after blocks, the daily budget, what people see."""

from datetime import UTC, datetime, timedelta
from time import monotonic

import pytest

from fixtures.emulator.added import NewAd
from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import KINDS, PICTURES, QUESTIONS, SCRIPTS, SEARCHES
from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.pace import Pace, RequestKind
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.errors import ArchiveBlocked, ArchiveThrottled, ArchiveUnavailable, ProxyFailed
from ppcfetch.pool import Pool
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from ppcfetch.wiring.pacing import build_pace_limits
from ppcfetch.wiring.verification import Verifier
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.operations.test_alarms import problems
from tests.support.archives.emulated import behave, running_emulator
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
REFUSED = ArchiveBlocked("the archive refuses this address (403)")
PERMIT = Permit(DIRECT)


@pytest.fixture
def worker(postgres, redis_url):
    made = PacedWorker(postgres, redis_url)
    with made.stack:
        yield made.start()


def turn(worker, request_kind=RequestKind.SEARCHES, pool=Pool.INTERACTIVE):
    """Return a permit, or the wait if it is a long one."""
    while (
        isinstance(answer := worker.limiters[request_kind].acquire(pool), timedelta)
        and answer < MINUTE
    ):
        worker.sleep(answer.total_seconds())
    return answer


def block(worker, request_kind=RequestKind.SEARCHES, error=REFUSED):
    """Have the next request refused; return the rest."""
    return worker.limiters[request_kind].failed(turn(worker, request_kind), error)


def forget(worker, **settings):
    worker.redis.general.flushall()
    worker.start(**settings)


BLOCKS = [
    ("captcha_redirect", KINDS, True),
    ("html_429", KINDS, False),
    ("empty_object", (SEARCHES, QUESTIONS), True),
]


@pytest.mark.soak
@pytest.mark.parametrize("case", sample(BLOCKS[:1], soak=BLOCKS))
def test_a_block_of_a_day_costs_at_most_ten_requests_and_loses_nothing(worker, postgres, case):
    fault, kinds, forgets = case
    calls = worker.start(previews=3).emulator.calls
    for kind in kinds:
        # The block begins after the first domain, whose previews are then due, within the second.
        behaviour = Behaviour(fault=fault, after_calls=2 * (kind == SEARCHES))
        calls.directors[kind].put(behaviour)
    for ads in (30, 250, 40, 0):
        postgres.ask(f"ads-{ads}.example", CheckReason.IMPORT)
    end = worker.now + DAY.total_seconds()

    while worker.now < end:
        worker.passes(worker.work())
        if forgets:
            forget(worker, previews=3)
            postgres.ask("ads-40.example")  # somebody keeps pressing the button
    requests = worker.emulator.requests
    searches = [place for place, one in enumerate(requests) if one.form]
    sent = len(requests) - searches[2]
    calls.behave_well()
    worker.finish()

    assert 5 < sent <= 10
    assert postgres.run("SELECT DISTINCT state FROM jobs") == [("done",)]
    assert postgres.run("SELECT sum(ads) FROM domains") == [(320,)]
    assert postgres.run("SELECT state, count(*) FROM ad_content GROUP BY 1") == [("read", 9)]


@pytest.mark.ci_cases("scripts-interactive-1.1-2.5")
@pytest.mark.parametrize(
    ("request_kind", "pool", "burst", "seconds"),
    [
        (RequestKind.SEARCHES, Pool.INTERACTIVE, 5, 5),
        (RequestKind.SEARCHES, Pool.BULK, 1.25, 5),
        (RequestKind.PICTURES, Pool.BULK, 1.7, 1),
        (RequestKind.SCRIPTS, Pool.INTERACTIVE, 1.1, 2.5),
        (RequestKind.SCRIPTS, Pool.BULK, 1.025, 2.5),
    ],
)
def test_the_default_pace_after_a_quiet_hour(worker, request_kind, pool, *, burst, seconds):
    turn(worker, request_kind, pool)
    worker.sleep(3600)
    slept, began = worker.now, worker.now + monotonic()

    for count in range(1, 13):
        assert turn(worker, request_kind, pool) == PERMIT
        # Redis sees real time as well, which can only shorten the sleeps.
        assert worker.now + monotonic() - began >= (count - burst) * seconds - 0.1
        assert worker.now - slept <= max(count - burst + 1, 0) * seconds + 0.1


def test_a_look_up_finds_its_burst_on_the_first_day_and_beside_bulk_work(worker):
    searches = worker.limiters[RequestKind.SEARCHES]
    assert [searches.acquire(Pool.INTERACTIVE) for _ in range(5)] == [PERMIT] * 5
    for _ in range(5):
        turn(worker, pool=Pool.BULK)
    assert [searches.acquire(Pool.INTERACTIVE) for _ in range(3)] == [PERMIT] * 3


def test_a_control_query_is_paid_for(worker, postgres):
    worker.start(archive_requests_per_second=1 / 3600, requests_per_day=100)
    postgres.ask("quiet-orchard.example")

    worker.work()

    assert len(worker.emulator.requests) == 3, "the search, the control query and the repeat"
    assert turn(worker) > 2.5 * HOUR


def test_a_domain_that_had_ads_is_not_emptied_by_a_block_that_has_just_begun(worker, postgres):
    worker.start(previews=0)
    for domain in ("ads-5.example", "quiet-orchard.example"):
        postgres.ask(domain)
    worker.finish()
    behave(worker.emulator, fault="empty_object")
    job = postgres.queued("ads-5.example")

    worker.work()

    assert postgres.row(job).state == "queued"


def test_rests_double_and_the_rate_comes_back_by_the_day(worker):
    rests, rates = [], []
    for _ in range(8):
        rests.append(round(block(worker) / MINUTE))
        worker.limiters[RequestKind.SEARCHES].failed(PERMIT, REFUSED)  # another one was under way
        worker.passes(rests[-1] * MINUTE)
        forget(worker)
    worker.limiters[RequestKind.SEARCHES].succeeded(turn(worker))
    for _ in range(3):
        forget(worker)
        turn(worker)
        factor = worker.redis.general.hget("{ppcfetch}:pace:direct", "factor")
        rates.append((worker.pace().per_second, float(factor)))
        worker.passes(DAY)

    assert rests == [15, 30, 60, 120, 240, 480, 720, 720]
    assert rates == [(0.05, 0.25), (0.1, 0.5), (0.2, 1)]
    assert round(block(worker) / MINUTE) == 15


def test_one_request_tries_after_a_rest_and_an_answer_does_not_reset_the_doubling(worker):
    worker.passes(block(worker) + MINUTE)
    first, permit = worker.limiters[RequestKind.SEARCHES], turn(worker)
    forget(worker)

    assert worker.limiters[RequestKind.SEARCHES].acquire(Pool.INTERACTIVE) != PERMIT
    first.succeeded(permit)
    assert round(block(worker) / MINUTE) == 30


@pytest.mark.ci_cases("30-15-error0")
@pytest.mark.parametrize("error", [ArchiveUnavailable("timeout"), REFUSED])
@pytest.mark.parametrize(("lease", "seconds"), [(30, 15), (3600, 30)])
def test_a_trial_whose_worker_dies_is_repeated_within_half_a_lease(worker, error, lease, seconds):
    worker.start(lease_seconds=lease, archive_requests_per_second=1000, block_rest_minutes=15)
    while not (rest := block(worker, error=error)):
        pass
    worker.passes(rest + MINUTE)
    assert turn(worker) == PERMIT

    wait = worker.limiters[RequestKind.SEARCHES].acquire(Pool.INTERACTIVE)
    worker.passes(wait + timedelta(seconds=0.1))

    assert wait <= timedelta(seconds=seconds)
    assert worker.limiters[RequestKind.SEARCHES].acquire(Pool.INTERACTIVE) == PERMIT


def test_the_archive_may_ask_for_a_longer_rest(worker):
    assert round(block(worker, error=ArchiveThrottled("429", retry_after=HOUR)) / MINUTE) == 60


@pytest.mark.parametrize("error", [ArchiveUnavailable("timeout"), ProxyFailed("407")])
def test_other_failures_are_no_block(worker, error):
    block(worker, error=error)

    assert (turn(worker), worker.pace().continues_at) == (PERMIT, None)
    worker.limiters[RequestKind.SEARCHES].succeeded(PERMIT)
    assert worker.pace().sentence == ""


def test_blocked_previews_rest_together_and_leave_searches_alone(worker):
    block(worker, RequestKind.SCRIPTS)

    assert turn(worker, RequestKind.PICTURES) > 10 * MINUTE
    assert turn(worker) == PERMIT


def test_each_egress_has_its_own_rest(worker):
    proxies = "http://127.0.0.1:1 http://127.0.0.1:2"
    worker.start(proxies=proxies).limiters[RequestKind.SEARCHES].failed(
        Permit("127.0.0.1:2"), REFUSED
    )
    forget(worker, proxies=proxies)

    assert {turn(worker).egress for _ in range(8)} == {"127.0.0.1:1"}
    assert (worker.pace().per_second, worker.pace().continues_at) == (0.2, None)


@pytest.mark.quick
def test_the_daily_budget_keeps_shares_for_what_is_more_urgent(worker, postgres):
    def allowed(request_kind, pool):
        forget(worker, requests_per_day=10)
        answers = []
        for _ in range(10):
            worker.sleep(60)
            answers.append(worker.limiters[request_kind].acquire(pool))
        return answers.count(PERMIT)

    order = [
        (request_kind, pool)
        for pool in (Pool.BULK, Pool.INTERACTIVE)
        for request_kind in (RequestKind.PICTURES, RequestKind.SEARCHES)
    ]
    day = None
    while day != (day := datetime.now(UTC).date()):  # once more if midnight came in between
        postgres.run("DELETE FROM request_count")
        shares, spent = [allowed(*work) for work in order], worker.pace()
        postgres.run("UPDATE request_count SET day = day - 1")
        tomorrow = allowed(RequestKind.SEARCHES, Pool.INTERACTIVE)

    assert (shares, tomorrow) == ([6, 2, 1, 1], 10)
    assert spent.sentence.endswith(f"{day + DAY:%Y}, 00:00 UTC.")


@pytest.mark.quick
def test_an_estimate_includes_the_days_that_the_budget_takes():
    pace = Pace(0.2, per_day=720, left_today=12, until_midnight=2 * HOUR)

    assert [pace.time_for(n) for n in (12, 732, 744)] == [MINUTE, 3 * HOUR, DAY + 2 * HOUR + MINUTE]


@pytest.mark.parametrize(
    ("settings", "rate", "minutes"),
    [
        ({}, None, None),
        ({"archive_url": PUBLIC_ARCHIVE}, 0.2, 15),
        ({"archive_url": PUBLIC_ARCHIVE, "archive_requests_per_second": 2}, 2, 15),
        ({"archive_url": PUBLIC_ARCHIVE, "block_rest_minutes": 60}, 0.2, 60),
        ({"archive_url": "http://127.0.0.1:1", "archive_emulated": True}, 1, None),
    ],
)
def test_settings_keep_their_meaning(settings, rate, minutes):
    plan = build_pace_limits(Settings(**settings))

    assert (plan.rates[RequestKind.SEARCHES], plan.first_rest) == (
        rate,
        minutes and minutes * MINUTE,
    )


def test_waiting_for_the_rate_is_no_standstill(worker, commands, postgres):
    commands.start_worker()
    worker.start(archive_requests_per_second=1 / 3600)
    postgres.queued()
    postgres.passes(5 * MINUTE)

    assert [turn(worker), turn(worker)].count(PERMIT) == 1
    assert "stuck_interactive" not in problems(commands)
    assert "wait for the rate limit" in commands.findings()["pool interactive"]["found"]
    worker.sleep(60)  # no job asks any more
    assert "stuck_interactive" in problems(commands)


@pytest.mark.soak
def test_jobs_in_line_are_work_that_needs_a_worker_and_has_to_move(worker, commands, postgres):
    worker.start(archive_requests_per_second=1 / 3600, previews=0)
    postgres.ask("ads-250.example")
    worker.work()
    [explained] = commands.json("explain", "ads-250.example")
    worker.passes(5 * MINUTE)
    without_worker = problems(commands)["stuck_interactive"]
    commands.start_worker()
    unattended = problems(commands)
    worker.work()

    assert (explained["requests_ahead"], explained["next_requests"][0]["class"]) == (0, 2)
    assert "has work but no worker" in without_worker
    assert ("stuck_interactive" in unattended, problems(commands)) == (True, {})
    assert commands.json("status")[0]["waiting_for_turn"] == 1


def test_a_block_is_one_alarm_that_names_the_next_try(worker, commands, postgres):
    postgres.queued()
    postgres.passes(5 * MINUTE)
    block(worker)
    forget(worker)
    commands.start_worker()

    found = problems(commands)

    assert list(found) == ["archive_away"]
    assert f"{worker.pace().continues_at:%H:%M} UTC" in found["archive_away"]


@pytest.mark.quick
def test_verification_respects_a_block_and_ends_it(worker, commands):
    with running_emulator() as emulator:
        worker.start(archive_url=emulator.url)
        verifier = Verifier(worker.settings, worker.engine, worker.limiters, worker)
        behave(emulator, fault="html_429")
        verifier.run()
        verifier.run()
        assert emulator.calls.requests()["total"] == 1
        behave(emulator)
        worker.passes(16 * MINUTE)
        verifier.run()

    assert commands.findings()["archive's answers"]["found"].startswith("15 of 15")
    assert problems(commands) == {}


def hours_of_work(worker, hours):
    for _ in range(hours * 2):
        worker.work()
        worker.passes(HOUR / 2)


@pytest.mark.parametrize(("fault", "blocks"), [("forbidden_403", 1), ("captcha_redirect", 3)])
def test_one_forbidden_preview_rests_the_others_only_once(worker, postgres, fault, blocks):
    calls = worker.emulator.calls
    calls.archive.add(NewAd(domain="a.example", advertiser="A", headline="Hats", as_picture=True))
    calls.behave(PICTURES, Behaviour(fault=fault, domain="a.example"))
    postgres.ask("a.example")

    hours_of_work(worker, 3)

    assert postgres.run("SELECT tries, strikes FROM ad_content, blocks") == [(3, blocks)]
    calls.behave_well()
    worker.passes(DAY)
    worker.finish()
    assert postgres.run("SELECT state FROM ad_content") == [("read",)]


@pytest.mark.soak
def test_403_for_all_previews_is_still_a_block(worker, postgres):
    for kind in (PICTURES, SCRIPTS):
        worker.emulator.calls.behave(kind, Behaviour(fault="forbidden_403"))
    postgres.ask("ads-40.example")

    hours_of_work(worker, 12)

    assert postgres.run("SELECT strikes FROM blocks")[0].strikes >= 4
    assert len(worker.emulator.calls.requests()["others"]) <= 20


@pytest.mark.soak
def test_domains_stay_in_line_while_the_hosts_of_previews_are_down(worker, postgres):
    for kind in (PICTURES, SCRIPTS):
        worker.emulator.calls.behave(kind, Behaviour(fault="unavailable_503"))
    for ads in range(10, 22):
        postgres.ask(f"ads-{ads}.example")

    for _ in range(12):
        worker.work()

    [(jobs,)] = postgres.run(
        "SELECT count(*) FROM jobs WHERE kind = 'previews' AND state = 'queued'"
    )
    assert 0 < jobs <= 6
    assert postgres.run("SELECT count(*) FROM preview_backlog") == [(12,)]

"""The clock ran three days ahead and was corrected: nothing waits for it to catch up."""

from datetime import timedelta

import pytest

from ppcfetch.archive.postgres.blocks import read_block_statuses, record_block
from ppcfetch.archive.postgres.request_count import database_time
from ppcfetch.checks.billing.user_limits import pages_read
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.operations.clock_change import correct_future_times
from ppcfetch.queue.outcome import Dead, Postpone
from tests.contract.database_rig import ANNA, BERT
from tests.contract.watches.test_due import DAY, HOUR, finish, limit, sweep, watch

AHEAD = 3 * DAY


def set_back(postgres):
    """Let everything so far have happened by the wrong clock, during which a worker has swept."""
    assert not correct_future_times(postgres.engine)
    postgres.passes(-AHEAD)
    postgres.run(
        "UPDATE facts SET value = CAST(value AS timestamptz) + :ahead WHERE name = 'clock'",
        ahead=AHEAD,
    )
    assert correct_future_times(postgres.engine)
    assert not correct_future_times(postgres.engine)


def test_watched_domains_are_checked_again_once(postgres):
    limit(postgres, 0.2)
    watch(postgres, 7, 3)
    sweep(postgres)
    finish(postgres)

    set_back(postgres)

    assert sweep(postgres) == 3
    finish(postgres)
    assert sweep(postgres) == 0


@pytest.mark.proof
@pytest.mark.parametrize("is_corrected", [True, False])
def test_a_failed_check_is_repeated_after_its_backoff_at_the_latest(postgres, is_corrected):
    watch(postgres, 7, 1)
    sweep(postgres)
    finish(postgres, Dead("no use"))

    if is_corrected:
        set_back(postgres)
    else:
        postgres.passes(-AHEAD)
    postgres.passes(HOUR * 1.1)

    assert sweep(postgres) == 1


@pytest.mark.proof
def test_a_person_may_check_again_and_has_their_budget_back_after_a_day(postgres):
    [(job, _)] = postgres.ask("shop.example", who=postgres.person(7)).jobs
    postgres.write(postgres.lease(job))
    postgres.checks.cancel(1)
    postgres.run("UPDATE domains SET checked_at = now()")

    set_back(postgres)
    postgres.passes(DAY)

    with postgres.engine.connect() as connection:
        assert pages_read(connection, 7) == 0
    wish = CheckRequest(
        DomainName("shop.example"), CheckReason.PERSON, 7, limits=CheckLimits(max_age=DAY)
    )
    assert not postgres.checks.request(wish).joined


def test_jobs_and_rests_keep_their_length(postgres):
    rests = {
        "a.example": Postpone(HOUR, "busy"),
        "b.example": Postpone(1000 * HOUR, "long"),
    }
    for domain, rest in rests.items():
        [(job, _)] = postgres.ask(domain).jobs
        postgres.jobs.settle([(postgres.lease(job), rest)])
    postgres.ask("c.example")
    with postgres.engine.begin() as connection:
        rest = {"first_cooldown": 2 * HOUR, "retry_after": HOUR, "reason": "captcha"}
        record_block(connection, "direct", of_previews=False, **rest)

    set_back(postgres)

    waits = [row[0] / HOUR for row in postgres.run("SELECT due_at - now() FROM jobs ORDER BY id")]
    assert waits == pytest.approx([1, 1000, 0], abs=0.1)
    with postgres.engine.connect() as connection:
        [standing] = read_block_statuses(
            connection, database_time(connection), of_previews=False
        ).values()
    assert standing.cooldown / HOUR == pytest.approx(2, abs=0.1)


def test_a_sweeper_that_has_ended_since_does_not_keep_its_turn(postgres):
    turn = timedelta(seconds=30)
    assert postgres.due.acquire_lock(ANNA, turn)
    assert not postgres.due.acquire_lock(BERT, turn)

    postgres.passes(-AHEAD)

    assert postgres.due.acquire_lock(BERT, turn)

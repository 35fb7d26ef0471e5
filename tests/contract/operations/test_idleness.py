"""An idle sweep asks the database little, and skips nothing that has work."""

from datetime import timedelta

import pytest
from sqlalchemy import Engine, event

from ppcfetch.operations.clock_change import correct_future_times
from ppcfetch.operations.idleness import idle_tasks, skippable_alarms
from ppcfetch.pool import Pool
from ppcfetch.queue.sweep import sweep
from ppcfetch.settings import Settings
from ppcfetch.wiring.local_stack import free_port
from ppcfetch.wiring.worker import open_worker

IDLE = {"admitted", "published", "alerts", "wordings", "scheduled", "messages"}
AD = "(domain, advertiser_id, creative_id) VALUES ('shop.example', 'AR1', 'CR1')"
CLOCK = "UPDATE facts SET value = now() + interval '{}' WHERE name = 'clock'"
WORK = {
    "INSERT INTO watches (user_id, domain) VALUES (1, 'shop.example')": {"scheduled"},
    """WITH list AS (INSERT INTO lists (user_id, name) VALUES (1, 'Rivals') RETURNING id)
    INSERT INTO list_domains (list_id, domain) SELECT id, 'shop.example' FROM list""": {
        "scheduled"
    },
    """INSERT INTO brand_alerts (user_id, domain, words, searches)
    VALUES (1, 'shop.example', '{shop}', '{}')""": {"alerts", "scheduled"},
    """INSERT INTO preview_backlog (domain, ads, pictures, scripts, priority, due_at)
    VALUES ('shop.example', 1, 1, 0, 1, now())""": {"scheduled"},
    """INSERT INTO event_queue (domain, task, first_day, last_day)
    VALUES ('shop.example', 'past', current_date, current_date)""": {"wordings"},
    """INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token)
    VALUES (1, 'mail', '1@mail.example', 'daily', 'stop')""": {"messages"},
    f"INSERT INTO brand_queue {AD}": {"alerts"},
    f"INSERT INTO wording_queue {AD}": {"wordings"},
    CLOCK.format("1 hour"): {"scheduled"},
    CLOCK.format("-2 minutes"): {"scheduled"},
    "INSERT INTO failed_chores (chore, error) VALUES ('alerts', 'it failed')": IDLE,
}


@pytest.mark.proof
@pytest.mark.parametrize("change", WORK, ids=range(len(WORK)))
def test_a_maintenance_task_with_work_is_not_idle(postgres, change):
    postgres.person(1)
    postgres.run("INSERT INTO domains (domain) VALUES ('shop.example')")
    correct_future_times(postgres.engine)
    assert idle_tasks(postgres.engine) == IDLE

    postgres.run(change)

    assert idle_tasks(postgres.engine) == IDLE - WORK[change]


def test_a_table_that_cannot_be_read_skips_nothing(postgres):
    postgres.run("ALTER TABLE failed_chores RENAME TO away")
    try:
        assert idle_tasks(postgres.engine) == skippable_alarms(postgres.engine) == set()
    finally:
        postgres.run("ALTER TABLE away RENAME TO failed_chores")


@pytest.fixture
def ports(commands):
    settings = Settings(
        database_url=commands.database_url,
        redis_url=commands.redis_url,
        archive_url=f"http://127.0.0.1:{free_port()}",  # never asked
        archive_emulated=True,
    )
    with open_worker(settings, pool=Pool.BULK, threads=1) as opened:
        one_round(opened)
        yield opened


def one_round(ports):
    names = ("publisher", "maintenance", "schedule", "queue_messages", "update_alerts")
    parts = {name: getattr(ports, name) for name in (*names, "judge_wordings", "idle_tasks")}
    report = sweep(ports.holder, store=ports.sweep_store, lock_ttl=timedelta(seconds=30), **parts)
    ports.check_alarms()
    return report


def test_an_idle_round_takes_few_transactions(ports):
    begun = []

    def count(connection):
        begun.append(connection)

    event.listen(Engine, "begin", count)
    try:
        one_round(ports)
    finally:
        event.remove(Engine, "begin", count)

    assert 0 < len(begun) <= 5


@pytest.mark.proof
def test_a_wrong_source_is_an_alarm_on_an_idle_site(ports, postgres):
    assert "wrong_source" in skippable_alarms(postgres.engine)
    postgres.run("UPDATE facts SET value = 'real' WHERE name = 'kind of ads'")

    ports.check_alarms()

    assert postgres.run("SELECT name FROM alarms") == [("wrong_source",)]


@pytest.mark.proof
def test_the_first_round_after_idle_ones_publishes_a_job_and_refills_redis(ports, commands):
    one_round(ports)
    commands.database.queued()
    assert one_round(ports).published == 1

    commands.redis.general.flushdb()

    assert one_round(ports).rebuilt


@pytest.mark.proof
def test_stored_problems_end_on_an_idle_site(ports, postgres):
    postgres.run("INSERT INTO failed_chores (chore, error) VALUES ('alerts', 'it failed')")
    ports.check_alarms()
    assert postgres.run("SELECT name FROM alarms") == [("sweep_fails",)]

    one_round(ports)

    assert postgres.run("TABLE failed_chores") == postgres.run("TABLE alarms") == []

"""A database of real ads is not checked against the emulator, nor the other way round."""

import signal
from contextlib import closing

import pytest

from tests.contract.database_rig import RealRig
from tests.contract.pages_rig import ad
from tests.contract.reporting.messages.messages_rig import Reader, new_ad
from tests.contract.reporting.messages.test_receivers import receiver
from tests.e2e.loopback import ask
from tests.e2e.plant import Plant, assert_truth
from tests.support.archives.sources import environment_for
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

READ, WANTED = "ads-30.example", "ads-40.example"
HELD = "Nothing is checked or sent."


def as_google(plant: Plant) -> dict[str, str]:
    return {"PPCFETCH_SOURCE": "google", "PPCFETCH_SOURCE_URL": plant.archive}


@pytest.mark.proof
def test_a_restored_backup_of_real_ads_waits_for_its_source(plant: Plant, databases: Databases):
    real = plant.start_worker(**as_google(plant))
    plant.ask(READ)
    plant.wait_for_end(READ)
    real.signal(signal.SIGTERM)
    real.wait()
    assert plant.run("backup", "ads.backup")[0] == 0
    plant.database = databases.empty()
    assert plant.run("restore", "ads.backup")[0] == 0

    worker = plant.start_worker()
    visitor = plant.visitor()
    visitor.refresh(WANTED)
    page = visitor.get(f"/domains/{WANTED}").text
    strangers = ask(f"{plant.site}/").text
    wait_until(lambda: worker.events("alarm.began"), describe="the worker has looked for alarms")
    resumed, doctor = plant.run("resume", "interactive"), plant.run("doctor")

    assert HELD in page
    assert "holds real ads" in page
    assert "Checks are paused" in page
    assert "Invented data" not in page
    assert READ not in strangers
    assert [one["alarm"] for one in worker.events("alarm.began")] == ["wrong_source"]
    assert (resumed[0], doctor[0]) == (0, 1)
    assert "ppcfetch db kind invented" in doctor[1]
    assert HELD in plant.run("fetch", WANTED)[1]
    assert "ppcfetch doctor says how" in plant.run("explain", WANTED)[1]
    assert worker.events("lease.taken") == []

    assert "now count as invented" in plant.run("db", "kind", "invented")[1]
    plant.wait_for_end(WANTED)
    assert_truth(plant, WANTED)
    wait_until(lambda: HELD not in visitor.get("/").text, describe="the site has followed")
    assert "Invented data" in visitor.get("/").text


def test_a_worker_with_the_wrong_source_holds_only_itself(plant: Plant):
    plant.start_worker("bulk")
    wrong = plant.start_worker(**as_google(plant))
    plant.ask(READ)
    wait_until(lambda: wrong.events("pool.paused"), describe="it has noticed")

    plant.start_worker()
    plant.wait_for_end(READ)

    assert "holds invented ads" in wrong.events("source.refused")[0]["message"]
    assert wrong.events("lease.taken") == []
    assert plant.requests()["total"] == 1


def test_a_start_with_the_emulator_leaves_the_plan_of_other_workers_alone(plant: Plant):
    plant.start_worker(**environment_for("serpapi", plant.archive))
    pace = "SELECT value FROM facts WHERE name = 'pace'"
    before = plant.one(pace)

    plant.start_worker()

    assert (plant.one(pace), plant.query("SELECT source FROM quota")) == (
        before,
        [{"source": "serpapi"}],
    )
    plant.ask(READ)
    plant.wait_for_end(READ)


@pytest.mark.proof
def test_no_notification_is_sent_until_the_kind_is_changed_and_then_the_plan_counts(plant: Plant):
    with receiver() as (url, received), closing(RealRig(plant.database)) as postgres:
        reader = Reader(postgres, port=1)
        reader.checked(READ, 10, ad(1))
        reader.subscribed(webhook=url)
        reader.checked(READ, 0, ad(1), new_ad(2, "Rival"))
        assert reader.comes_due() == 1
        plant.settings |= environment_for("serpapi", plant.archive)
        plant.settings |= {"PPCFETCH_WEBHOOK_NETWORKS": "127.0.0.1"}

        workers = [plant.start_worker(pool) for pool in ("bulk", "interactive")]
        plant.ask(WANTED)
        wait_until(lambda: plant.messages() == 2, describe="both jobs are offered to the workers")
        wait_until(
            lambda: any(one.events("alarm.began") for one in workers),
            describe="the workers have looked for alarms",
        )

        assert [one.events("lease.taken") for one in workers] == [[], []]
        assert received == []

        plant.run("db", "kind", "real")
        plant.wait_for_end(WANTED)
        wait_until(lambda: received, describe="the notification has arrived")
        assert plant.query("SELECT source FROM quota") == [{"source": "serpapi"}]

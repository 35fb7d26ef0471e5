"""A database of real ads is not checked against the emulator, nor the other way round."""

import signal
from contextlib import closing

import pytest

from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import Reader, new_ad
from tests.contract.notifications.test_receivers import receiver
from tests.contract.pages_rig import ad
from tests.e2e.deployment import Deployment, assert_truth
from tests.e2e.loopback import ask
from tests.support.archives.sources import environment_for
from tests.support.servers.embedded import Databases
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

READ, WANTED = "ads-30.example", "ads-40.example"
HELD = "Nothing is checked or sent."


def as_google(deployment: Deployment) -> dict[str, str]:
    return {"PPCFETCH_SOURCE": "google", "PPCFETCH_SOURCE_URL": deployment.archive}


@pytest.mark.soak
def test_a_restored_backup_of_real_ads_waits_for_its_source(
    deployment: Deployment, databases: Databases
):
    real = deployment.start_worker(**as_google(deployment))
    deployment.ask(READ)
    deployment.wait_for_end(READ)
    real.signal(signal.SIGTERM)
    real.wait()
    assert deployment.run("backup", "ads.backup")[0] == 0
    deployment.database = databases.empty()
    assert deployment.run("restore", "ads.backup")[0] == 0
    deployment.run("db", "dismiss-restore")

    worker = deployment.start_worker()
    deployment.start_site(PPCFETCH_REGISTRATION="open")
    visitor = deployment.visitor()
    visitor.refresh(WANTED)
    page = visitor.get(f"/domains/{WANTED}").text
    strangers = ask(f"{deployment.site}/domains/{READ}")
    wait_until(lambda: worker.events("alarm.began"), describe="the worker has looked for alarms")
    resumed, doctor = deployment.run("resume", "interactive"), deployment.run("doctor")

    assert HELD in page
    assert "holds real ads" in page
    assert "Checks are paused" in page
    assert "All data on this site is invented." not in page
    assert strangers.headers["Location"].startswith("/login")
    assert [one["alarm"] for one in worker.events("alarm.began")] == ["wrong_source"]
    assert (resumed[0], doctor[0]) == (0, 1)
    assert "ppcfetch db kind invented" in doctor[1]
    assert HELD in deployment.run("fetch", WANTED)[1]
    assert "ppcfetch doctor says how" in deployment.run("explain", WANTED)[1]
    assert worker.events("lease.taken") == []

    assert "now count as invented" in deployment.run("db", "kind", "invented")[1]
    deployment.wait_for_end(WANTED)
    assert_truth(deployment, WANTED)
    wait_until(lambda: HELD not in visitor.get("/").text, describe="the site has followed")
    assert "All data on this site is invented." in visitor.get("/").text


def test_a_worker_with_the_wrong_source_holds_only_itself(deployment: Deployment):
    deployment.start_worker("bulk")
    wrong = deployment.start_worker(**as_google(deployment))
    deployment.ask(READ)
    wait_until(lambda: wrong.events("pool.paused"), describe="it has noticed")

    deployment.start_worker()
    deployment.wait_for_end(READ)

    assert "holds invented ads" in wrong.events("source.refused")[0]["message"]
    assert wrong.events("lease.taken") == []
    assert deployment.requests()["total"] == 1


def test_a_start_with_the_emulator_leaves_the_plan_of_other_workers_alone(deployment: Deployment):
    deployment.start_worker(**environment_for("serpapi", deployment.archive))
    pace = "SELECT value FROM facts WHERE name = 'pace'"
    before = deployment.one(pace)

    deployment.start_worker()

    assert (deployment.one(pace), deployment.query("SELECT source FROM quota")) == (
        before,
        [{"source": "serpapi"}],
    )
    deployment.ask(READ)
    deployment.wait_for_end(READ)


def test_no_notification_is_sent_until_the_kind_is_changed_and_then_the_plan_counts(
    deployment: Deployment,
):
    with receiver() as (url, received), closing(RealRig(deployment.database)) as postgres:
        reader = Reader(postgres, port=1)
        reader.checked(READ, 10, ad(1))
        reader.subscribed(webhook=url)
        reader.checked(READ, 0, ad(1), new_ad(2, "Rival"))
        assert reader.comes_due() == 1
        deployment.settings |= environment_for("serpapi", deployment.archive)
        deployment.settings |= {"PPCFETCH_WEBHOOK_NETWORKS": "127.0.0.1"}

        workers = [deployment.start_worker(pool) for pool in ("bulk", "interactive")]
        deployment.ask(WANTED)
        wait_until(
            lambda: deployment.messages() == 2, describe="both jobs are offered to the workers"
        )
        wait_until(
            lambda: any(one.events("alarm.began") for one in workers),
            describe="the workers have looked for alarms",
        )

        assert [one.events("lease.taken") for one in workers] == [[], []]
        assert received == []

        deployment.run("db", "kind", "real")
        deployment.wait_for_end(WANTED)
        wait_until(lambda: received, describe="the notification has arrived")
        assert deployment.query("SELECT source FROM quota") == [{"source": "serpapi"}]

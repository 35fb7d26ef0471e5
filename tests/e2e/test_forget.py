"""A domain is forgotten beside a running site and its workers, and can be looked up again."""

import psycopg
import pytest

from tests.e2e.deployment import assert_truth
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

OAK = "oak.example"


def test_a_killed_command_deletes_nothing_and_a_later_look_up_is_a_first_one(deployment):
    ad = deployment.add_ad(OAK, "Tents From $80", days_ago=60)
    deployment.check(OAK)
    deployment.edit_ad(ad, "Tents From $60")
    deployment.check(OAK)
    assert "cut a price" in deployment.latest(OAK)

    with psycopg.connect(libpq(deployment.database)) as holder:
        holder.execute("SELECT FROM domains FOR KEY SHARE")  # Stops the command after the ads.
        command = deployment.command("forget", OAK, "--yes")
        wait_until(
            lambda: deployment.query("SELECT 1 FROM pg_locks WHERE NOT granted"),
            describe="the command to wait",
        )
        assert "cut a price" in deployment.latest(OAK)
        command.kill()
    assert_truth(deployment, OAK)

    code, output = deployment.run("forget", OAK, "--yes")
    assert code == 0, output
    assert deployment.stored(OAK) == {}
    assert "Tents" not in deployment.visitor().get(f"/domains/{OAK}").text

    deployment.check(OAK)
    assert_truth(deployment, OAK)
    assert "cut a price" not in deployment.latest(OAK)
    assert deployment.query("SELECT kind, new FROM fetches") == [{"kind": "full", "new": 1}]
    assert deployment.one("SELECT headline FROM ad_content") == "Tents From $60"


def test_workers_that_are_reading_the_ads_store_nothing_afterwards(deployment):
    large, small = "ads-250.example", OAK
    deployment.settings["PPCFETCH_PREVIEWS_PER_SECOND"] = "10"
    deployment.add_ad(small, "Tents From $80")
    deployment.check(small)  # Starts the workers.
    deployment.ask(large)
    deployment.wait_for_end(large)
    wait_until(
        lambda: deployment.one("SELECT count(*) FROM ad_content WHERE domain = %s", large),
        describe="the first words",
    )

    code, output = deployment.run("forget", large, "--yes")
    assert code == 0, output
    deployment.check(small)

    for table in ("ad_content", "ads", "domains", "phrases", "preview_backlog", "wording_queue"):
        assert deployment.query(f"SELECT 1 FROM {table} WHERE domain = %s", large) == []  # noqa: S608
    wait_until(lambda: deployment.messages() == 0, describe="the streams to empty")
    assert deployment.query("SELECT error FROM jobs WHERE state = 'dead'") == []

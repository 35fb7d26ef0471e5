"""A database for one country keeps to it, whatever its processes are set to."""

import json
import signal
from io import BytesIO
from zipfile import ZipFile

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from tests.support.archives.sources import environment_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

OAK = "oak.example"
NOTE = "Only ads that were shown in the United Kingdom at some time; their dates are worldwide."
STORY = "SELECT kind, day FROM events ORDER BY id"


def add_ads(deployment, country, count, days_ago=100):
    return {
        deployment.add_ad(OAK, f"Tents for {country}", days_ago=days_ago, country=country)
        for _ in range(count)
    }


def check(deployment, state="done"):
    deployment.ask(OAK, reason=CheckReason.COMMAND)
    return deployment.wait_for_end(OAK, state)


def stop(*workers):
    for worker in workers:
        worker.signal(signal.SIGTERM)
    for worker in workers:
        worker.wait()


def test_a_running_worker_and_site_follow_the_country_that_another_worker_chooses(deployment):
    british = add_ads(deployment, "GB", 2)
    add_ads(deployment, "US", 3)
    deployment.start_worker(PPCFETCH_COUNTRIES="US")
    visitor = deployment.visitor()
    deployment.start_worker("bulk", PPCFETCH_ONLY_COUNTRY="UK")

    check(deployment)

    assert set(deployment.stored(OAK)) == british
    assert deployment.query("SELECT id FROM jobs WHERE kind = 'countries'") == []
    wait_until(lambda: NOTE in visitor.get(f"/domains/{OAK}").text, describe="the site follows")


@pytest.mark.soak
@pytest.mark.parametrize(("chosen", "name"), [("GB", "the United Kingdom"), ("", "all countries")])
def test_a_restore_with_a_changed_or_forgotten_setting_makes_no_news(
    deployment, databases, chosen, name
):
    add_ads(deployment, "GB", 25)
    add_ads(deployment, "US", 25, days_ago=5)
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = chosen
    deployment.check(OAK)
    before = set(deployment.stored(OAK)), deployment.query(STORY)
    stop(*(process for process in deployment.processes if process.name.startswith("worker")))
    assert deployment.run("backup", "ads.backup")[0] == 0
    deployment.database = databases.empty()
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = "FR"
    assert deployment.run("restore", "ads.backup")[0] == 0
    deployment.run("db", "dismiss-restore")
    searches = deployment.requests()["total"]

    french = deployment.start_worker()
    wait_until(lambda: french.events("alarm.began"), describe="the alarm has begun")
    deployment.ask(OAK, reason=CheckReason.COMMAND)
    for command in (["doctor"], ["fetch", OAK], ["archive", "record", OAK, "oak.json"]):
        code, output = deployment.run(*command)
        assert code != 0
        assert f"is for {name}, but ppcfetch was started for France" in " ".join(output.split())
    assert deployment.requests()["total"] == searches

    del deployment.settings["PPCFETCH_ONLY_COUNTRY"]
    deployment.start_worker()
    deployment.start_worker("bulk")
    deployment.wait_for_end(OAK)
    deployment.check(OAK)

    assert french.events("lease.taken") == []
    assert len(before[0]) == (25 if chosen else 50)
    assert (set(deployment.stored(OAK)), deployment.query(STORY)) == before
    assert deployment.run("archive", "record", OAK, "oak.json")[0] == 0
    [exchange] = json.loads((deployment.folder / "oak.json").read_text())["exchanges"]
    assert ("[2826]" in exchange["request"]["parameters"]["f.req"]) == bool(chosen)


def test_a_source_that_answers_nothing_for_the_country_makes_no_news(deployment):
    add_ads(deployment, "GB", 25)
    deployment.settings |= environment_for("serpapi", deployment.archive)
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = "GB"
    deployment.check(OAK)
    before = deployment.query(STORY)

    deployment.behave(fault="empty_region")
    for _ in range(2):  # A takedown needs two checks.
        assert "PPCFETCH_ARCHIVE_CONTROL_DOMAIN" in check(deployment, "failed")["error"]
    deployment.behave()
    deployment.check(OAK)

    assert deployment.query(STORY) == before
    assert deployment.query("SELECT * FROM blocks") == []


def test_old_ads_that_enter_the_country_late_are_no_launch_of_that_day(deployment):
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = "GB"
    add_ads(deployment, "GB", 5, days_ago=200)
    deployment.check(OAK)

    add_ads(deployment, "GB", 20, days_ago=90)
    deployment.check(OAK)

    assert len(deployment.stored(OAK)) == 25
    recent = deployment.query("SELECT kind FROM events WHERE day > now() - interval '80 days'")
    assert recent == [{"kind": "tracking_began"}]


@pytest.mark.ci_cases("plum-socks.example-1")
@pytest.mark.parametrize(("control", "code"), [("google.com", 0), ("plum-socks.example", 1)])
def test_verify_blames_no_change_of_the_archive_on_the_country(deployment, control, code):
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = "GB"
    deployment.settings["PPCFETCH_ARCHIVE_CONTROL_DOMAIN"] = control

    exit_code, output = deployment.run("archive", "verify")

    assert (exit_code, "set PPCFETCH_ARCHIVE_CONTROL_DOMAIN" in output) == (code, bool(code))
    assert "update ppcfetch" not in output


@pytest.mark.parametrize(("chosen", "note"), [("GB", NOTE), (None, "All countries.")])
def test_readers_are_told_once_what_is_counted(deployment, chosen, note):
    deployment.settings["PPCFETCH_ONLY_COUNTRY"] = chosen or ""
    add_ads(deployment, "GB", 2)
    deployment.check(OAK)
    deployment.check("elm.example")
    visitor, page = deployment.visitor(), f"/domains/{OAK}"
    plain = visitor.create_list("Clients", OAK)
    rivals = visitor.create_list("Elm", f"Website,Role\nelm.example,client\n{OAK},rival")
    advertiser = deployment.one("SELECT DISTINCT advertiser_id FROM ads")
    key = {"Authorization": f"Bearer {visitor.create_key()}"}

    empty = "No ads listed for the United Kingdom" if chosen else "No ads in the archive"
    assert empty in visitor.get(rivals).select_one("#trends").text
    for path in (page, plain, rivals, f"{plain}/report", f"{rivals}/report"):
        assert visitor.get(path).text.count(note) == 1, path
    for path in (page, f"/advertisers/{advertiser}"):
        assert visitor.client.get(f"/api/v1{path}", headers=key).json()["only_country"] == chosen
    evidence = visitor.client.get(f"/advertisers/{advertiser}/evidence.zip").content
    assert note in ZipFile(BytesIO(evidence)).read("index.html").decode()
    visitor.submit(f"/brands/{OAK}/settings", action=f"/brands/{OAK}/settings", words="Oak Tents")
    assert note in visitor.get(f"/brands/{OAK}").select_one("#searches").text
    no_ads = "lists no ads that were shown in the United Kingdom." if chosen else "only invented"
    assert no_ads in visitor.get("/domains/elm.example").text


def test_a_mistyped_country_stops_only_the_first_check(deployment):
    file = deployment.folder / ".env"
    unit = {"INVOCATION_ID": "1", "PPCFETCH_SETTINGS_FILE": str(deployment.folder / "workers")}
    file.write_text("PPCFETCH_ONLY_COUNTRY: GB\n")

    code, output = deployment.run("worker", "--pool", "bulk")
    before_unit = deployment.start("unit", *deployment.program, "check-settings", ".env", **unit)

    assert (code, "all countries for good" in output) == (2, True)
    assert (before_unit.wait(), "for good" in before_unit.log.read_text()) == (1, True)

    mistyped = file.rename(file.with_name("mistyped"))
    add_ads(deployment, "GB", 1)
    deployment.check(OAK)
    mistyped.rename(file)
    assert deployment.start_worker("bulk").events("worker.started")

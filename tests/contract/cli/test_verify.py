"""`ppcfetch archive verify` against the emulator, and where its result is shown afterwards."""

import json
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest

from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.pace import RequestKind
from ppcfetch.errors import NotYet
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import Dead
from ppcfetch.settings import Settings
from ppcfetch.wiring.verification import Verifier
from ppcfetch.wiring.worker import open_worker
from tests.contract.cli.commands_rig import Commands
from tests.contract.database_rig import MOMENT
from tests.contract.operations.test_restore import mark_restored
from tests.support.archives.emulated import behave, running_emulator, truth
from tests.support.archives.sources import KEY, PROVIDERS, behave_as_provider, billed, settings_for
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


@pytest.fixture
def emulator(commands: Commands) -> Iterator[EmulatorServer]:
    commands.database.run("DELETE FROM facts WHERE name = 'verification'")
    with running_emulator() as server:
        commands.settings = {
            "PPCFETCH_ARCHIVE_URL": server.url,
            "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "10000",
        }
        yield server


@pytest.mark.soak
def test_the_result_decides_the_exit_code_and_doctor_repeats_it(
    commands: Commands, emulator: EmulatorServer, tmp_path: Path
) -> None:
    before = commands.findings()
    fine = commands.run("archive", "verify", "--save", str(tmp_path / "answers"))
    repeated = commands.findings()["archive's answers"]
    behave(emulator, fault="reversed_page")
    broken = commands.run("archive", "verify")

    assert "archive's answers" not in before  # of an emulator, this is not asked for
    assert fine.exit_code == 0, fine.output
    assert repeated["verdict"] == "good"
    assert repeated["found"].startswith("24 of 24 were as expected on ")
    assert broken.exit_code == 1
    assert "order: short checks miss new ads" in broken.stdout
    assert "but not: order" in commands.findings()["archive's answers"]["found"]

    first = min((tmp_path / "answers").iterdir())
    saved = list(map(json.loads, commands.run("archive", "read", str(first)).stdout.splitlines()))
    real = truth(emulator, "google.com")[:100]
    assert [ad["last_shown"] for ad in saved] == [ad["last_shown"] for ad in real]
    for field in ("name", "advertiser", "creative"):
        theirs, ours = ({ad[field] for ad in ads} for ads in (real, saved))
        assert len(ours) == len(theirs)
        assert ours & theirs <= {None}


@pytest.mark.quick_cases("captcha_redirect-0")
@pytest.mark.parametrize(
    ("fault", "after"), [("captcha_redirect", 0), ("json_429", 3), ("empty_object", 0)]
)
def test_a_block_is_called_a_block_and_raises_no_alarm(commands, emulator, fault, after):
    behave(emulator, fault=fault, after_calls=after)

    result = commands.run("archive", "verify")

    assert result.exit_code == 1
    assert "This address is blocked.\nWhat to do: wait" in result.stdout
    assert "or use a provider" in result.stdout
    assert "can be checked" not in result.stdout
    assert "cannot be checked" not in result.stdout
    assert "does not answer as expected" not in commands.run("status").output


class Limiter:
    """Allows every request or none."""

    def __init__(self, *, is_allowed: bool) -> None:
        self._answer = Permit(DIRECT) if is_allowed else timedelta(1)

    def acquire(self, _pool):
        return self._answer

    def is_on_trial(self, *_arguments):
        return False

    def charge(self, *_arguments): ...

    def succeeded(self, _permit): ...

    def failed(self, _permit, _failure): ...


def verify_if_due(settings, engine, *, is_allowed=True):
    limiters = dict.fromkeys(RequestKind, Limiter(is_allowed=is_allowed))
    with suppress(NotYet):
        Verifier(settings, engine, limiters, SystemClock()).run()


def test_a_site_that_is_closed_after_a_restore_verifies_nothing(commands, emulator):
    settings = Settings(archive_url=emulator.url, archive_requests_per_second=10_000)
    commands.database.ask("shop.example")
    mark_restored(commands.database.engine)

    verify_if_due(settings, commands.database.engine)
    assert emulator.calls.requests()["total"] == 0

    commands.run("db", "dismiss-restore")
    verify_if_due(settings, commands.database.engine)
    assert emulator.calls.requests()["total"] > 0


def test_workers_verify_once_then_weekly_while_they_check_and_after_a_job_has_died(
    commands: Commands, emulator: EmulatorServer
) -> None:
    settings = Settings(archive_url=emulator.url, archive_requests_per_second=10_000)
    rig = commands.database

    def total() -> int:
        return int(str(emulator.calls.requests()["total"]))

    def requests_after(wait: timedelta, *, is_allowed: bool = True) -> int:
        """Return how many searches were made by the next look."""
        rig.passes(wait)
        rig.run(
            "UPDATE facts SET value = jsonb_set(value::jsonb, '{at}', to_jsonb("
            "(value::jsonb ->> 'at')::timestamptz - CAST(:wait AS interval)))::text"
            " WHERE name = 'verification'",
            wait=wait,
        )
        rig.run(
            "UPDATE facts SET value = (value::timestamptz - CAST(:wait AS interval))::text"
            " WHERE name = 'archive answered'",
            wait=wait,
        )
        before = total()
        verify_if_due(settings, rig.engine, is_allowed=is_allowed)
        return total() - before

    def requests_after_a_check(wait: timedelta) -> int:
        rig.write(rig.lease(rig.queued()), last=True)
        return requests_after(wait)

    idle = [requests_after(MOMENT, is_allowed=False), requests_after(MOMENT)]
    assert [*idle, requests_after(timedelta(365))] == [0, 1, 0]
    assert "15 of 15" in commands.findings()["archive's answers"]["found"]
    assert requests_after_a_check(MOMENT) > 1
    assert "24 of 24" in commands.findings()["archive's answers"]["found"]
    assert requests_after_a_check(timedelta(6)) == 0

    rig.jobs.settle([(rig.lease(rig.queued()), Dead("wrong shape"))])
    assert [requests_after(MOMENT), requests_after(MOMENT)] == [1, 0]

    behave(emulator, fault="deep_json")
    assert requests_after_a_check(timedelta(2)) > 1
    assert "does not answer as expected" in commands.run("status").output

    behave(emulator)
    assert requests_after_a_check(timedelta(hours=2)) > 1
    assert "does not answer as expected" not in commands.run("status").output


@pytest.mark.ci_cases("serpapi")
@pytest.mark.parametrize("source", PROVIDERS)
def test_a_provider_is_verified_for_what_it_offers(commands, emulator, tmp_path, source):
    given = settings_for(source, emulator.url).items()
    commands.settings |= {f"PPCFETCH_{name.upper()}": value for name, value in given}

    found = commands.json("archive", "verify", "--save", str(tmp_path / "kept"))
    searches = billed(emulator)
    behave_as_provider(emulator, fault="plan_used_up")
    refused = commands.run("archive", "verify")

    assert [one for one in found if not one["holds"]] == []
    assert len(found) == 21
    assert searches <= 10
    kept = "".join(one.read_text() for one in (tmp_path / "kept").glob("*.json"))
    ad = truth(emulator, "google.com")[0]
    assert "ad_creatives" in kept
    assert not any(text in kept for text in (KEY, ad["name"], ad["advertiser"]))
    assert refused.exit_code == 1
    assert "Stopped: " in refused.stdout
    assert "blocked" not in refused.stdout


def test_a_provider_is_never_verified_unasked(commands, emulator):
    settings = Settings(source="serpapi", source_url=emulator.url, source_key="key")

    verify_if_due(settings, commands.database.engine)
    assert emulator.calls.requests()["total"] == 0
    commands.settings = {"PPCFETCH_SOURCE": "serpapi", "PPCFETCH_SOURCE_URL": emulator.url}

    assert "archive's answers" not in commands.findings()


def test_workers_verify_only_the_real_archive(
    commands: Commands, emulator: EmulatorServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PPCFETCH_DATABASE_URL", commands.database_url)
    monkeypatch.setenv("PPCFETCH_REDIS_URL", commands.redis_url)
    behave(emulator, fault="captcha_redirect")

    for is_emulated in (True, False):
        commands.run("db", "kind", "invented" if is_emulated else "real")
        settings = Settings(archive_url=emulator.url, archive_emulated=is_emulated)
        with open_worker(settings, pool=Pool.BULK, threads=1) as ports:
            assert ports.check_alarms
            ports.check_alarms()
            if not is_emulated:
                wait_until(lambda: commands.database.run("TABLE blocks"), describe="it is blocked")
        assert emulator.calls.requests()["total"] == (0 if is_emulated else 1)

    assert "does not answer as expected" not in commands.run("status").output
    assert "the next try is at" in commands.run("status").output
    assert "wait, or use a provider" in commands.run("doctor").output

"""Which kind of ads a database takes at its first start, and keeps."""

from contextlib import closing
from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.postgres.country import choose_country
from ppcfetch.archive.postgres.origin import AdKind, read_origin
from ppcfetch.archive.sources import EMULATOR, GOOGLE, SERPAPI
from ppcfetch.archive.verify import ProbeResult
from ppcfetch.checks.lifecycle.postgres.auto_pause import GuardedPauses
from ppcfetch.infrastructure.database.backup import restore
from ppcfetch.operations.verification import last_verification, store_verification
from ppcfetch.pool import Pool
from ppcfetch.wiring.origin import register_source
from tests.contract.database_rig import RealRig
from tests.support.source import ROOT

ADVERTISER = "AR" + "1" * 20


@pytest.mark.quick_cases("ads0-invented-google")
@pytest.mark.parametrize("source", [EMULATOR, GOOGLE], ids=lambda one: one.name)
@pytest.mark.parametrize(
    ("ads", "kind"),
    [
        ({"shop.example": 3, "nike.com": 0, "google.com": 9}, AdKind.INVENTED),
        ({"example.com": 3, "shop.example": 0, ADVERTISER: 3}, AdKind.REAL),
        ({"shop.example": 3, "shop.com": 3}, None),
        ({"google.com": 9, ADVERTISER: 3, "shop.com": 0}, None),
    ],
)
def test_earlier_data_is_judged_by_its_domains_or_else_by_the_start(postgres, ads, kind, source):
    for domain, count in ads.items():
        postgres.run("INSERT INTO domains (domain, ads) VALUES (:one, :ads)", one=domain, ads=count)

    first = register_source(postgres.engine, source)
    later = [register_source(postgres.engine, one) for one in (EMULATOR, SERPAPI)]

    assert first.kind is (kind or AdKind.of(source))
    assert [one.kind for one in later] == [first.kind] * 2
    assert [bool(one.problem) for one in later] == [first.kind is one for one in AdKind]


def test_a_database_without_ads_goes_from_invented_to_real_but_not_back(postgres):
    kinds = [register_source(postgres.engine, one).kind for one in (EMULATOR, SERPAPI, EMULATOR)]

    assert kinds == [AdKind.INVENTED, AdKind.REAL, AdKind.REAL]


@pytest.mark.proof
@pytest.mark.parametrize("release", ["0.2.0", "0.3.0", "0.4.0"])
def test_the_demo_of_an_earlier_release_is_not_checked_at_google(databases, release):
    url = databases.empty()
    with (ROOT / f"tests/contract/releases/{release}.backup").open("rb") as backup:
        restore(url, backup)

    with closing(RealRig(url)) as restored:
        assert "holds invented ads" in register_source(restored.engine, GOOGLE).problem
    databases.drop(url)


def test_the_warning_of_a_stopped_worker_ends_while_others_work(postgres):
    def problem_after(silence):
        postgres.run(
            "UPDATE facts SET value = jsonb_set(value::jsonb, '{at}',"
            " to_jsonb(clock_timestamp() - CAST(:silence AS interval)))::text"
            " WHERE name = 'source of workers'",
            silence=silence,
        )
        assert GuardedPauses(postgres.engine, GOOGLE).pause_of(Pool.BULK) is None
        with postgres.engine.connect() as connection:
            return read_origin(connection).problem

    register_source(postgres.engine, GOOGLE)
    register_source(postgres.engine, EMULATOR)

    assert problem_after(timedelta(0))
    assert not problem_after(timedelta(minutes=1))


def test_a_verification_lasts_until_the_source_changes(postgres):
    def is_kept_by(source):
        register_source(postgres.engine, source)
        with postgres.engine.connect() as connection:
            return last_verification(connection) is not None

    store_verification(postgres.engine, [ProbeResult("order", "", "", "", holds=False, breaks="")])

    assert [is_kept_by(one) for one in (GOOGLE, GOOGLE, SERPAPI)] == [True, True, False]


def test_a_running_worker_does_not_undo_a_return_to_all_countries(postgres):
    british = replace(GOOGLE, only_country="GB")
    assert register_source(postgres.engine, british).only_country == "GB"
    with postgres.engine.begin() as connection:
        choose_country(connection, None, replaces=True)

    hold = GuardedPauses(postgres.engine, british).pause_of(Pool.BULK)

    assert register_source(postgres.engine, GOOGLE).only_country is None
    assert "This database is for all countries" in hold.reason

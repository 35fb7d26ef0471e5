"""Retired functions still reach their successors."""

from datetime import timedelta

import pytest

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import Action, OperatorAction
from ppcfetch.retired.brands import read_brand_news
from ppcfetch.retired.catalogue import look_up, searchable
from ppcfetch.retired.content import add_countries, lock_content
from ppcfetch.retired.following import affordable, forecast_of_list, read_watch_list
from ppcfetch.retired.report_choices import read_choices
from ppcfetch.retired.verdicts import unmark_advertiser
from ppcfetch.retired.verification import watch_archive
from ppcfetch.settings import Settings
from tests.contract.pages_rig import NOON, ad, fetched
from tests.support.archives.emulated import running_emulator


def test_readers_and_writers(engine):
    fetched(engine, ad(1))

    with engine.begin() as connection:
        lock_content(connection, "shoes.example")
        add_countries(connection, "shoes.example", {("AR01", "CR0001"): ["DE"]})
        assert len(look_up(connection, "shoes", 5).domains) == 1
        assert read_watch_list(connection, 1, NOON).count == 0
        assert read_brand_news(connection, {1: None}) == read_choices(connection, 1, 1) == []
        assert (forecast_of_list(connection, 1), affordable(connection, [], 1)) == (None, [])
    assert searchable("Winter", None, "SALE!") == "winter sale"
    with pytest.raises(NotFound):
        unmark_advertiser(engine, "AR01", OperatorAction("root", Action.REMOVE_VERDICT))


def test_the_archive_is_verified_only_with_a_permit(postgres):
    postgres.run("DELETE FROM facts WHERE name = 'verification'")
    totals = []
    with running_emulator() as emulator:
        settings = Settings(archive_url=emulator.url, archive_requests_per_second=10_000)
        for permit in (timedelta(1), Permit(DIRECT)):
            watch_archive(settings, postgres.engine, lambda permit=permit: permit)
            totals.append(emulator.calls.requests()["total"])

    assert totals == [0, 1]

"""Retired functions still reach their successors."""

from datetime import timedelta

import pytest

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.days import archive_today
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.reporting.messages.notice import Notice
from ppcfetch.retired.brands import read_brand_news
from ppcfetch.retired.catalogue import look_up, searchable
from ppcfetch.retired.content import add_countries, lock_content
from ppcfetch.retired.following import affordable, forecast_of_list, read_watch_list
from ppcfetch.retired.messages import with_biggest_difference
from ppcfetch.retired.report_choices import read_choices
from ppcfetch.retired.verdicts import unmark_advertiser
from ppcfetch.retired.verification import watch_archive
from ppcfetch.settings import Settings
from tests.contract.pages_rig import NOON, ad, fetched
from tests.contract.web.test_running_ads import store_rivals
from tests.support.archives.emulated import running_emulator
from tests.support.site import send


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
        unmark_advertiser(engine, "AR01", OperatorAction("root", AuditAction.REMOVE_VERDICT))


def test_the_archive_is_verified_only_with_a_permit(postgres):
    postgres.run("DELETE FROM facts WHERE name = 'verification'")
    totals = []
    with running_emulator() as emulator:
        settings = Settings(archive_url=emulator.url, archive_requests_per_second=10_000)
        for permit in (timedelta(1), Permit(DIRECT)):
            watch_archive(settings, postgres.engine, lambda permit=permit: permit)
            totals.append(emulator.calls.requests()["total"])

    assert totals == [0, 1]


def test_a_program_can_still_open_a_notice_with_the_biggest_difference(site):
    store_rivals(site)
    ada = site.signed_in()
    send(ada, "/lists/5/watch", "/lists/5")
    send(ada, "/messages")
    [(subscription,)] = site.run("SELECT id FROM subscriptions")

    with site.engine.connect() as connection:
        notice = with_biggest_difference(connection, Notice("", ""), subscription, archive_today())

    assert notice.subject.startswith("elm.example has no running ads, down from about 28")

"""A count that a page gives as a minimum is one for every reader, and has its own check's time."""

import csv
import json
from datetime import timedelta
from io import StringIO

import pytest
from click.testing import CliRunner

from ppcfetch.cli.results import show
from ppcfetch.events.activity import count_queued
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from tests.contract.ad_content.content_rig import Bell
from tests.contract.ad_volume.rival import Rival, days
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import fetched
from tests.contract.web.test_competitor_report import link_of
from tests.contract.web.test_every_kind import CLIENT, OAK
from tests.contract.web.test_offers import rows_in, store_list, texts
from tests.contract.web.test_running_ads import select
from tests.contract.web.test_volume_changes import next_notice
from tests.support.site import ADA, send

pytestmark = pytest.mark.proof

PAGE = f"/domains/{SHOES}"


@pytest.fixture
def rival(site):
    return Rival(site.engine)


@pytest.fixture
def ada(site):
    fetched(site.engine, domain=CLIENT)
    store_list(site, CLIENT, SHOES)
    site.run("UPDATE list_domains SET is_rival = domain = :rival", rival=SHOES)
    browser = site.signed_in()
    send(browser, "/lists/5/watch", "/lists/5")
    Subscriptions(site.engine, Bell(), window=8).add(ADA.id, SubscriptionOptions())
    return browser


@pytest.fixture
def run_show(site, valkey_server):
    settings = {
        "PPCFETCH_DATABASE_URL": site.engine.url.render_as_string(hide_password=False),
        "PPCFETCH_REDIS_URL": valkey_server.url,
        "COLUMNS": "200",
    }
    return lambda *flags: CliRunner().invoke(show, [SHOES, *flags], env=settings).output


@pytest.fixture
def records(site, ada, run_show):
    """Return a function that reads the rival's record as each kind of program does."""
    key = site.services.keys.create(ADA.id, "test", may_request=False)
    headers = {"Authorization": f"Bearer {key}"}

    def read():
        api = site.visitor()
        look_up = api.post("/api/v1/lookup", json={"domains": [SHOES]}, headers=headers)
        tables = {
            "domain": [api.get(f"/api/v1{PAGE}", headers=headers).json],
            "list": api.get("/api/v1/lists/5", headers=headers).json["rows"],
            "lookup": look_up.json["domains"],
            "news": api.get("/api/v1/news", headers=headers).json["domains"],
            "webhook": next_notice(site).data,
            "list file": rows_in(ada.get("/lists/5/domains.csv")),
            "watch file": rows_in(ada.get("/watch.csv")),
            "show --json": json.loads(run_show("--json")),
            "show --csv": csv.DictReader(StringIO(run_show("--csv"))),
        }
        return {reader: row_of(rows) for reader, rows in tables.items()}

    return read


def row_of(rows):
    return next(row for row in rows if row["domain"] == SHOES)


def counts_in(records):
    return {
        (int(row["running_ads"]), str(row["is_running_ads_minimum"]).lower())
        for row in records.values()
    }


def fall_to_13(rival):
    rival.runs(12, days(-300), by=OAK)
    rival.runs(48, days(-300, -5), by=OAK)
    rival.runs(1, days(-2), by="AR02", name="Agency")  # Without news, there is no webhook.
    rival.checked(-7, 0)


@pytest.mark.quick
def test_a_count_that_has_just_fallen_is_a_minimum_for_every_reader(ada, rival, records, run_show):
    fall_to_13(rival)

    assert texts(ada, PAGE, "#running")[0].startswith("at least 13 running ads")
    assert texts(ada, PAGE, ".as-table td")[0] == "at least 13"
    assert "at least 13" in texts(ada, "/lists/5", ".sorted td.key")
    assert "at least 13" in " ".join(run_show().split())
    assert counts_in(records()) == {(13, "true")}


@pytest.mark.soak
def test_the_mark_is_the_same_for_any_period_and_however_old_the_count_is(site, ada, rival):
    # Further east, a period that ends today is already over at night, and shows an average.
    site.run("UPDATE users SET time_zone = 'America/Los_Angeles'")
    rival.runs(13, days(-100), by=OAK)
    rival.runs(47, days(-100, -25), by=OAK)
    rival.checked(-20)

    for query in ("", f"?from={rival.day(-150)}"):
        assert texts(ada, f"/lists/5{query}", ".tally")[-1].startswith("at least 13 running ads")
    row = row_of(rows_in(ada.get("/lists/5/domains.csv")))
    assert row["is_running_ads_minimum"] == "true"


@pytest.mark.parametrize("stale_mark", ["NULL", "false"])
def test_a_count_of_an_earlier_release_has_its_mark_at_once(site, rival, records, stale_mark):
    fall_to_13(rival)
    site.run(f"UPDATE domain_activity SET rules = 1, is_minimum = {stale_mark}")  # noqa: S608

    assert counts_in(records()) == {(13, "true")}
    count_queued(site.engine, timedelta(minutes=1))
    assert site.run("SELECT bool_or(is_minimum) FROM domain_activity WHERE rules > 1") == [(True,)]


@pytest.mark.soak
def test_a_count_keeps_the_time_of_its_check_until_the_next_one_is_counted(site, rival, records):
    rival.runs(20, days(-300), by=OAK)
    rival.runs(30, days(-4), by="AR02", name="Agency")
    rival.checked(-7)
    rival.check(0, *rival.listed_on(0))

    def dated_counts():
        found = records()
        assert {mark for _ads, mark in counts_in(found)} == {"false"}
        return {(int(row["running_ads"]), row["checked_at"][:10]) for row in found.values()}

    assert dated_counts() == {(20, str(rival.day(-7)))}
    count_queued(site.engine, timedelta(minutes=1))
    assert dated_counts() == {(50, str(rival.day(0)))}


def run_rare_ads(rival, steady):
    """Run 40 rarely shown ads at a time: each is shown on every 8th day, for about 40 days."""
    rival.runs(steady, days(-400), by=OAK)
    for start in range(-400, 0):
        rival.runs(1, days(start, min(start + 40, 0))[::-8][::-1], by=OAK)
    rival.checked(0)


@pytest.mark.soak
def test_days_that_lack_rarely_shown_ads_are_minimums_and_have_no_average(ada, rival):
    run_rare_ads(rival, steady=10)
    past = f"?from={rival.day(-120)}&to={rival.day(-91)}"

    for address in (PAGE, "/lists/5", link_of(ada)):
        [band] = select(ada, address, "rect.at-least")
        assert band["x"] == "0%"
        assert "May be higher" in texts(ada, address, ".keys li")
    weeks = texts(ada, PAGE, ".as-table td:first-of-type")
    assert (weeks[0], weeks[15]) == ("53", "at least 10")
    assert set(texts(ada, "/lists/5", ".as-table tr:last-child td")[3:]) == {"at least 10"}
    assert "at least 10 Google ads" in ada.get(f"{PAGE}?on={rival.day(-100)}").text
    row = row_of(rows_in(ada.get(f"/lists/5/domains.csv{past}")))
    assert (row["average_running_ads"], row["average_running_ads_before"]) == ("", "")


def test_a_day_with_only_rarely_shown_ads_is_not_a_day_without_ads(ada, rival):
    run_rare_ads(rival, steady=0)

    past = f"/lists/5?from={rival.day(-120)}&to={rival.day(-91)}"

    assert texts(ada, f"{PAGE}?on={rival.day(-100)}", "#running strong") == ["No known running ads"]
    assert texts(ada, past, ".tally")[-1] == "No known running ads on average"

"""A spreadsheet loads a list's table and its offers by itself, for a period that moves on."""

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from bs4 import BeautifulSoup

from ppcfetch.days import archive_today, today_in
from tests.contract.web import test_offers
from tests.contract.web.test_api_list_changes import script
from tests.contract.web.test_offers import rows_in
from tests.support.site import ADA, send

pytestmark = pytest.mark.proof

ada = test_offers.ada
FORM = "/lists/5/offers/address"


def addresses(browser, path="/lists/5"):
    fields = BeautifulSoup(browser.get(path).text, "lxml").select("#address [readonly]")
    return [field["value"][field["value"].index("/reports/") :] for field in fields]


@pytest.mark.quick
def test_each_secret_address_opens_only_its_own_file_until_it_is_revoked(site, ada):
    load = site.variant(signed_in_only=True).visitor().get
    send(ada, FORM, "/lists/5")
    offers, table = addresses(ada)

    week = "?period=last-week"
    assert rows_in(load(table + week)) == rows_in(ada.get(f"/lists/5/domains.csv{week}")) != []
    assert load(table).headers["Content-Disposition"].endswith("=domains.csv")
    assert load(offers.replace("offers.csv", "domains.csv")).status_code == 404
    assert load(table.replace("domains.csv", "offers.csv")).status_code == 404
    assert table.split("/")[2] not in ada.get("/account/data.json").text
    send(ada, FORM, "/lists/5", revoke="")
    assert [load(path).status_code for path in (offers, table)] == [404, 404]


def test_an_address_of_an_earlier_release_gains_nothing_and_keeps_working(site, ada):
    site.run("INSERT INTO offer_links VALUES (5, :user, 'old')", user=ADA.id)
    load = site.visitor().get
    assert addresses(ada) == ["/reports/old/offers.csv"]

    send(ada, FORM, "/lists/5", add="")

    offers, table = addresses(ada)
    assert offers == "/reports/old/offers.csv"
    assert [load(path).status_code for path in (offers, table)] == [200, 200]
    assert load("/reports/old/domains.csv").status_code == 404


@pytest.mark.soak
def test_a_list_without_rivals_has_addresses_too(site, ada):
    site.run("UPDATE list_domains SET is_rival = false")

    send(ada, FORM, "/lists/5")

    assert len(rows_in(site.visitor().get(addresses(ada)[1]))) == 3


# At any hour, these zones have different dates, so one of them differs from the archive's.
@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
def test_every_row_of_both_files_and_the_api_names_its_period_by_the_owners_date(site, ada, zone):
    send(ada, "/messages/time-zone", "/messages", zone=zone)
    send(ada, FORM, "/lists/5")
    today, api, load = today_in(ZoneInfo(zone)), script(site).get, site.visitor().get
    monday, first = today - timedelta(today.weekday()), today.replace(day=1)
    month_end, latest = first - timedelta(1), max(today, archive_today())
    secret_paths = addresses(ada)

    for query, days in {
        "": (today - timedelta(29), today),
        "period=last-week": (monday - timedelta(7), monday - timedelta(1)),
        "period=last-month": (month_end.replace(day=1), month_end),
        f"from={month_end}&to={today}": (month_end, today),
        f"from={month_end}&to={first + timedelta(40)}": (month_end, latest),
        "to=9999-12-31": (latest - timedelta(29), latest),
    }.items():
        files = [ada.get(f"/lists/5/{name}.csv?{query}") for name in ("domains", "offers")]
        files += [load(f"{path}?{query}") for path in secret_paths]
        tables = [*map(rows_in, files), api(f"/api/v1/lists/5/offers?{query}").json["offers"]]
        if query:  # Without a period, the API's rows have none.
            tables.append(api(f"/api/v1/lists/5?{query}").json["rows"])
        for rows in tables:
            assert {(row["from"], row["to"]) for row in rows} == {tuple(map(str, days))}, query

    [row, *_others] = api(f"/api/v1/lists/5?from={latest + timedelta(1)}").json["rows"]
    assert row["from"] == row["to"] == str(latest)

    page = BeautifulSoup(ada.get("/lists/5").text, "lxml")
    assert page.select_one("#period a[href='/messages#zone']").text == zone
    last_week = f"/lists/5?from={monday - timedelta(7)}&to={monday - timedelta(1)}"
    assert page.select_one(f"#period a[href='{last_week}']").text == "Last week"
    for query, last_day in {"": today, "period=last-week": monday - timedelta(1)}.items():
        form = BeautifulSoup(ada.get(f"/lists/5/report?{query}").text, "lxml")
        assert form.select_one("#to")["value"] == str(last_day)
        assert form.select("#period [aria-current]")


def test_a_period_that_cannot_be_meant_is_refused_with_its_reason(site, ada):
    today, get = archive_today(), script(site).get
    paths = ("/lists/5/domains.csv", "/lists/5/offers.csv", "/api/v1/lists/5")

    for query, reason in {
        "period=week": "last-week",
        f"period=last-week&to={today}": "not both",
        f"from={today + timedelta(3)}&to={today + timedelta(9)}": "must begin by",
    }.items():
        for path in paths:
            refusal = get(f"{path}?{query}")
            assert refusal.status_code in {400, 422}
            assert reason in refusal.json["detail"]


def test_a_warning_is_in_the_last_column_of_each_offer_and_never_gets_lost(site, ada):
    offers = rows_in(ada.get("/lists/5/offers.csv"))
    assert {row["warning"] for row in offers} == {""}
    site.run("UPDATE ad_content SET state = 'failed' WHERE headline = '100% Wool'")

    warned = rows_in(ada.get("/lists/5/offers.csv"))
    site.run("DELETE FROM offer_runs")
    [only_row] = rows_in(ada.get("/lists/5/offers.csv"))

    assert (len(warned), list(warned[0])[-1]) == (len(offers), "warning")
    assert all("offers may be missing" in row["warning"] for row in (*warned, only_row))
    assert {column for column, cell in only_row.items() if cell} == {"from", "to", "warning"}

"""A client's spreadsheet loads a short table, from an address that opens nothing else."""

import re

import pytest

from ppcfetch.accounts.revocation import count_all_secrets, revoke_secrets
from ppcfetch.lists.losses import describe_suspended
from tests.contract.pages_rig import ad, fetched
from tests.contract.web import test_hidden_rivals
from tests.contract.web.test_competitor_report import press
from tests.contract.web.test_hidden_rivals import hide
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL, rows_in
from tests.contract.web.test_report_edits import select
from tests.support.past import ago
from tests.support.site import ADA, BOB, send
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

team = test_hidden_rivals.team
FORM, LIST = "/lists/5/table/address", "/lists/5"
RECENT = f"?from={ago(20).date()}"


def formulas(browser):
    values = [field["value"] for field in select(browser.get(LIST), "#address [readonly]")]
    return [value for value in values if value.startswith("=")]


def create(browser, client=CLIENT):
    """Create the formula for a client, and return the path in it."""
    earlier = formulas(browser)
    assert send(browser, FORM, LIST, client=client).status_code == 303
    [formula] = set(formulas(browser)) - set(earlier)
    return re.fullmatch(r'=IMPORTDATA\("http[^"]*(/reports/[^"]+)";",";"en_US"\)', formula)[1]


@pytest.mark.quick
def test_the_formula_loads_last_weeks_table_and_nothing_else(site, team):
    ada, _bob = team
    load = site.variant(signed_in_only=True).visitor().get
    path = create(ada)

    rows = rows_in(load(path))

    assert len(rows[0]) == 10
    assert [(row["Domain"], row["Role"]) for row in rows] == [
        *((CLIENT, "client"), (GONE, "rival"), (RIVAL, "rival"))
    ]
    [week] = {
        (row["from"], row["to"]) for row in rows_in(ada.get(f"{LIST}/domains.csv?period=last-week"))
    }
    assert {(row["From"], row["To"]) for row in rows} == {week}
    assert "£" in rows[2]["Main offers"]
    assert load(path).headers["Content-Disposition"].endswith("=table.csv")
    for other in ("/domains.csv", "/offers.csv", ""):
        assert load(path.replace("/table.csv", other)).status_code == 404
    assert site.run("SELECT secret, domains_secret FROM offer_links") == [(None, None)]
    send(ada, "/lists/5/offers/address", LIST)
    _formula, *own_addresses = select(ada.get(LIST), "#address [readonly]")
    assert len(own_addresses) == 2
    for field in own_addresses:
        assert load(f"/reports/{field['value'].split('/')[-2]}/table.csv").status_code == 404
    assert path.split("/")[2] not in ada.get("/account/data.json").text


def test_the_table_names_no_hidden_rival_no_other_client_and_not_the_list(site, team):
    ada, bob = team
    # The hidden rival's advertiser also launches ads to the client's site.
    payer = {"advertiser_id": f"AR{1:020}", "advertiser_name": "oak Ltd"}
    ads = [ad(900 + n, first_shown=ago(5), last_shown=ago(0), **payer) for n in range(12)]
    fetched(site.engine, *ads, domain=CLIENT)
    judge_now(site.engine)
    load, path = site.visitor().get, create(ada) + RECENT
    assert "oak Ltd" in rows_in(load(path))[0]["Changes"]

    hide(bob, RIVAL)
    send(ada, "/lists/5/roles", "/account", domains=GONE, role="client")

    table = load(path)
    assert [row["Domain"] for row in rows_in(table)] == [CLIENT]
    [(list_name,)] = site.run("SELECT name FROM lists WHERE id = 5")
    for secret in ("oak", "elm", list_name.lower()):
        assert secret not in f"{table.text} {table.headers}".lower()
    assert CLIENT not in load(create(ada, GONE) + RECENT).text


@pytest.mark.parametrize(
    "end_access",
    [
        lambda _site, bob: send(bob, FORM, LIST, client=CLIENT, revoke=""),
        lambda site, _bob: send(
            site.signed_in(ADA), "/lists/5/addresses/revoke", "/account", kind="csv", key=BOB.id
        ),
        lambda site, _bob: site.run("UPDATE lists SET for_team = false"),
        lambda site, _bob: site.run("UPDATE users SET disabled_at = now() WHERE id = :b", b=BOB.id),
        lambda site, _bob: site.run("DELETE FROM list_domains WHERE NOT is_rival"),
    ],
    ids=[
        "revoked",
        "revoked by the owner",
        "no editor",
        "disabled",
        "removed by 0.19.0",
    ],
)
def test_an_address_ends_with_its_creators_access(site, team, end_access):
    _ada, bob = team
    load, path = site.visitor().get, create(bob)
    assert load(path).status_code == 200

    end_access(site, bob)

    assert load(path).status_code == 404


def test_an_address_ends_for_good_when_its_client_is_no_longer_one(site, team):
    ada, bob = team
    path = create(bob)

    for role in ("rival", "client"):
        send(ada, "/lists/5/roles", "/account", domains=CLIENT, role=role, accept_losses="yes")
    assert site.visitor().get(path).status_code == 404

    create(bob)
    send(ada, "/lists/5/remove", "/account", domains=CLIENT, accept_losses="yes")
    assert site.run("SELECT FROM offer_links") == []


def test_a_formula_outlasts_a_second_click_and_new_addresses_for_the_editors_own_use(site, team):
    ada, _bob = team
    path = create(ada)

    send(ada, FORM, LIST, client=CLIENT)
    send(ada, "/lists/5/offers/address", LIST)
    send(ada, "/lists/5/offers/address", LIST, revoke="")

    assert len(formulas(ada)) == 1
    assert site.visitor().get(path).status_code == 200


def test_the_table_uses_the_names_of_the_report(site, team):
    ada, _bob = team
    names = {"client_name": "Fir & Sons", f"name:{RIVAL}": "The Oak"}
    press(ada, ada.get("/lists/5/report"), "Show report", **names)

    client, _gone, rival = rows_in(site.visitor().get(create(ada) + RECENT))

    assert (client["Company"], rival["Company"]) == ("Fir & Sons", "The Oak")
    assert "The Oak cut a price" in rival["Changes"]


def test_only_an_editor_creates_an_address_and_only_for_a_client(site, team):
    ada, bob = team
    site.run("UPDATE lists SET for_team = false, shared = true")

    refusals = [
        send(bob, FORM, "/account", client=CLIENT),
        *(send(ada, FORM, LIST, client=client) for client in (RIVAL, "ash.example", "", "a b")),
    ]

    assert all(400 <= refusal.status_code < 500 for refusal in refusals)
    assert f"{RIVAL} is no client of this list." in refusals[1].text
    assert site.run("SELECT FROM offer_links") == []


def test_a_long_list_asks_for_the_client_and_says_which_rows_lack_offers(site, team):
    ada, _bob = team
    site.run(
        "INSERT INTO list_domains (list_id, domain, is_rival)"
        " SELECT 5, 'z' || number || '.example', number > 50 FROM generate_series(1, 248) number"
    )
    assert select(ada.get(LIST), "#address input[name=client]:not([type])")

    rows = rows_in(site.visitor().get(create(ada, "z9.example")))

    assert len(rows) == 201
    assert (rows[-1]["Running ads after"], rows[-1]["Changes"]) == ("unknown", "unknown")
    assert "no check is complete yet" in rows[-1]["Warnings"]
    assert ["Only the first 200 rows" in row["Warnings"] for row in rows[-2:]] == [False, True]
    assert site.run("SELECT user_id FROM offer_links") == [(ADA.id,)]


def test_whoever_ends_all_of_a_users_addresses_is_told_of_each_formula(site, team):
    ada, bob = team
    send(ada, "/lists/5/roles", "/account", domains=GONE, role="client")
    create(bob)
    create(bob, GONE)
    assert "2 formulas for clients’ tables" in ada.get("/lists/5/edit").text
    assert "CSV for spreadsheets" not in ada.get("/lists/5/edit").text

    send(bob, "/lists/5/offers/address", LIST)

    assert "CSV for spreadsheets, and 2 formulas" in ada.get("/lists/5/edit").text
    with site.engine.begin() as connection:
        [suspended] = describe_suspended(connection, BOB.id)
        assert suspended.startswith("3 secret addresses")
        assert count_all_secrets(connection).csv_links == 3
        assert revoke_secrets(connection, BOB.id).csv_links == 3

"""The case against a suspect, with a worker and the emulator at the real archive's pace."""

from datetime import timedelta

import pytest
from lxml import html

from fixtures.emulator.added import NewAd
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.checks.billing.user_limits import checks_left
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.support.evidence import files_in, rows_in
from tests.support.site import ADA, BOB, send

pytestmark = pytest.mark.proof

BRAND, LOOK_ALIKE = "/brands/wrenfield.example", "wrenfield-outlet.example"
WITH_BRAND = ["Cheap WRENFÍELD boots", "<b>Wrenfield</b> sale", "Wrenfie1d parkas"]


@pytest.fixture
def worker(site, valkey_server):
    postgres = RealRig(site.engine.url.render_as_string(hide_password=False))
    made = PacedWorker(postgres, valkey_server.url)
    with made.stack:
        made.stack.callback(postgres.engine.dispose)
        yield made.start()


def advertises(site, worker, name, domain, *, saying):
    for headline in saying:
        worker.emulator.calls.archive.add(NewAd(domain=domain, advertiser=name, headline=headline))
    send(site.signed_in(BOB), f"/domains/{domain}/refresh", "/account")
    worker.finish()
    return site.run("SELECT advertiser_id FROM advertisers WHERE name = :name", name=name)[0][0]


def guards(site, worker):
    send(site.signed_in(), f"{BRAND}/settings", "/account", words="Wrenfield")
    for _ in range(2):
        update_alerts(worker.engine, timedelta(minutes=1))
        worker.finish()


@pytest.fixture
def case(site, worker):
    """A reseller with three ads that use the brand, and two that do not."""
    reseller = advertises(
        site, worker, "Moss Resale", "moss.example", saying=[*WITH_BRAND, "Hat", "Cap"]
    )
    guards(site, worker)
    return f"{BRAND}/suspects/{reseller}"


def headlines(browser, address):
    return sorted(row["headline"] for row in rows_in(files_in(browser.get(address).data)))


def open_jobs(site):
    return site.run(
        "SELECT pool, requester FROM jobs WHERE kind = 'countries' AND state = 'queued'"
    )


@pytest.mark.quick
def test_a_case_shows_and_packs_exactly_the_ads_with_the_brand(site, case):
    ada = site.signed_in()
    page = html.fromstring(ada.get(case).text)

    assert sorted(page.xpath("//mark/text()")) == ["WRENFÍELD", "Wrenfie1d", "Wrenfield"]
    assert sorted(one.text_content() for one in page.find_class("headline")) == sorted(WITH_BRAND)
    [chosen] = page.xpath("//a[text()='Download evidence']/@href")
    assert headlines(ada, chosen) == sorted(WITH_BRAND)
    assert "“<bdi>Wrenfield</bdi>”" in files_in(ada.get(chosen).data)["index.html"].decode()
    [whole] = page.xpath("//a[text()='Evidence of all its ads']/@href")
    assert len(headlines(ada, f"{whole}.zip")) == 5


def test_only_the_owner_of_an_alert_has_its_cases(site, case):
    bob = site.signed_in(BOB)

    assert {bob.get(case).status_code, bob.get(f"{case}/evidence.zip").status_code} == {404}
    assert send(bob, f"{case}/review", "/account", review="other").status_code == 404
    assert site.signed_in().get(f"{BRAND}/suspects/moss.example").status_code == 404


@pytest.mark.soak
def test_one_click_and_one_job_complete_the_ads_of_a_case(site, worker, case):
    ada, before = site.signed_in(), site.services.catalogue.read(checks_left, ADA.id, 100)
    assert "Countries are missing for 3 ads" in ada.get(case).text

    for _ in range(2):
        send(ada, f"{case}/evidence", case)

    assert open_jobs(site) == [("bulk", f"previews:{ADA.id}")]
    assert "3 ads are waiting" in ada.get(case).text
    worker.finish()
    assert "Nothing is missing" in ada.get(case).text
    rows = rows_in(files_in(ada.get(f"{case}/evidence.zip").data))
    assert [(row["countries"], bool(row["countries_asked_at"])) for row in rows] == [
        ("US", True)
    ] * 3
    assert site.services.catalogue.read(checks_left, ADA.id, 100) == before - 3


def test_completing_stays_within_the_budget_and_ends_with_the_account(site, worker, case):
    used = 100 - site.services.catalogue.read(checks_left, ADA.id, 100)
    ada = site.variant(pages_per_day=used + 2).signed_in()

    send(ada, f"{case}/evidence", case)

    assert "2 ads are waiting" in ada.get(case).text
    assert "your allowance" in send(ada, f"{case}/evidence", case).text
    assert len(open_jobs(site)) == 1
    site.run("UPDATE users SET disabled_at = now() WHERE id = :ada", ada=ADA.id)
    worker.finish()
    assert (open_jobs(site), site.run("SELECT FROM ad_details")) == ([], [])


def test_a_look_alike_and_its_payer_are_one_case(site, worker):
    payer = advertises(site, worker, "Quay Trading", LOOK_ALIKE, saying=["Parkas"])
    advertises(site, worker, "Quay Trading", "quay.example", saying=["Ropes"])
    site.run("UPDATE ad_content SET display_url = NULL, business = NULL")
    guards(site, worker)
    ada, case = site.signed_in(), f"{BRAND}/suspects/{payer}"

    assert ada.get(f"{BRAND}/suspects/{LOOK_ALIKE}").location == case
    assert headlines(ada, f"{case}/evidence.zip") == ["Parkas"]
    send(ada, f"{case}/review", case, review="other")

    assert "its pictures are kept" in ada.get(case).text
    assert site.run("SELECT target, review FROM brand_findings") == [(LOOK_ALIKE, "other")]
    send(ada, f"{case}/review", case, review="unrelated")
    assert html.fromstring(ada.get(case).text).get_element_by_id("review").text == "Unrelated"
    assert site.run("SELECT FROM verdicts WHERE domain = 'wrenfield.example'") == []


def test_the_payer_of_a_marked_look_alike_is_somebody_else_on_every_page(site, worker):
    payer = advertises(site, worker, "Quay Trading", LOOK_ALIKE, saying=["Parkas"])
    site.run("UPDATE ad_content SET display_url = NULL, business = NULL")
    guards(site, worker)
    ada, case = site.signed_in(), f"{BRAND}/suspects/{payer}"

    send(ada, f"{BRAND}/reviews", BRAND, finding=LOOK_ALIKE, review="other")

    marked = html.fromstring(ada.get(f"{BRAND}?review=other").text)
    assert marked.xpath("//a[bdi='Quay Trading']/@href") == [case]
    assert '<span class="warn">Somebody else</span>' in ada.get(f"/advertisers/{payer}").text


@pytest.mark.soak
def test_the_search_is_not_finished_until_the_suspects_are_checked(site, worker):
    advertises(site, worker, "Quay Trading", LOOK_ALIKE, saying=["Parkas"])
    guards(site, worker)
    update_alerts(worker.engine, timedelta(minutes=1))
    ada = site.signed_in()
    site.run("DELETE FROM brand_findings WHERE target <> :domain", domain=LOOK_ALIKE)
    assert "not finished yet" not in ada.get(BRAND).text

    site.run("UPDATE domains SET attempted_at = NULL")

    assert "not finished yet" in ada.get(BRAND).text


@pytest.mark.soak
def test_a_sentence_that_ends_with_a_legal_form_has_one_full_stop(site, worker):
    advertises(site, worker, "Quay Trading Pte. Ltd.", LOOK_ALIKE, saying=["Parkas"])
    site.run("UPDATE ad_content SET display_url = NULL, business = NULL")
    guards(site, worker)
    site.run("DELETE FROM brand_findings WHERE target <> :domain", domain=LOOK_ALIKE)

    page = " ".join(html.fromstring(site.signed_in().get(BRAND).text).text_content().split())

    assert "paid for by Quay Trading Pte. Ltd. " in page


def test_an_advertiser_has_one_table_of_domains_and_is_marked_there(site, worker, case):
    ada, page = site.signed_in(), f"/advertisers/{case.rpartition('/')[2]}"
    worker.emulator.calls.archive.add(
        NewAd(domain="fern.example", advertiser="Moss Resale", headline="Socks")
    )
    site.run("UPDATE domains SET checked_at = NULL, walked_at = NULL, attempted_at = NULL")
    send(ada, f"{page}/refresh", "/account")
    worker.finish()

    for domain, verdict in (("fern.example", "partner"), ("wrenfield.example", "other")):
        sent = send(ada, f"{page}/verdicts", page, domain=domain, verdict=verdict)

    page += "?all=payers"
    assert sent.location == f"{page}#domains"
    [section] = html.fromstring(ada.get(page).text).xpath("//section[@aria-labelledby='domains']")
    cells = [[" ".join(one.text_content().split()) for one in row] for row in section.iter("tr")]
    assert [(row[0], row[1], row[cells[0].index("All")]) for row in cells[1:]] == [
        ("moss.example", "Not reviewed", "at least 5"),
        ("fern.example named in the ads", "Partner", "1"),
    ]
    assert section.xpath("p/a[not(starts-with(@href, '/help'))]/@href") == [case]
    assert "its pictures are kept" in ada.get(case).text
    assert "Partner</td>" not in site.signed_in(BOB).get(page).text

"""Whose ads and offers stand for a company, and whom a report says to have used a brand."""

from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.days import archive_day
from ppcfetch.events.activity import count_queued
from ppcfetch.news.queries.owner_advertisers import (
    read_change_advertisers,
    read_period_advertisers,
)
from ppcfetch.reports.report import MAX_DETAILED_RIVALS
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_competitor_report import (
    FORM,
    OAK,
    STRANGER,
    link_of,
    press,
    store_month,
)
from tests.contract.web.test_current_offers import LIST, SHOP, add_rivals, offered, row_of, said
from tests.contract.web.test_offers import CLIENT, ago, texts, texts_in
from tests.support.links import store_as_earlier
from tests.support.routes import store_list
from tests.support.site import send
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

ACCOUNTS = {
    name: f"AR{number:020}"
    for number, name in enumerate(("Ash Ltd", "<b>Kite</b> Media", "Voucher Fox"), 20)
}
OWNER, AGENCY, RESELLER = ACCOUNTS
HANDED_OVER = (
    (OWNER, 40, "Tents From £99", 300, 101),
    (AGENCY, 4, "Stoves From £30", 100, 0),
    (AGENCY, 3, "Winter Sale: 40% Off", 9, 0),
    (RESELLER, 2, "Codes: 70% Off", 50, 0),
)


@pytest.fixture
def ada(site):
    store_list(site, CLIENT)
    return site.signed_in()


def store_rival(site, *batches, domain=SHOP):
    """Add a rival, given each batch's payer, size, headline, and first and last days ago."""
    headlines = {}
    for payer, count, headline, first, last in batches:
        who = {"advertiser_id": ACCOUNTS[payer], "advertiser_name": payer}
        for _ in range(count):
            days = {"first_shown": ago(first), "last_shown": ago(last)}
            headlines[ad(len(headlines), **days, **who)] = headline
    fetched(site.engine, *headlines, domain=domain)
    for stored, headline in headlines.items():
        if headline:
            site.say(stored, domain=domain, headline=headline)
    judge_now(site.engine)
    count_queued(site.engine, timedelta(minutes=1))
    add_rivals(site, domain)


def judge(browser, verdict, advertiser, domain=SHOP):
    page = f"/domains/{domain}"
    send(browser, f"{page}/verdicts", "/account", advertiser=advertiser, verdict=verdict)


def report_of(first, last):
    return f"{FORM}?from={archive_day(ago(first))}&to={archive_day(ago(last))}"


@pytest.mark.quick
def test_a_rivals_agency_is_shown_under_its_name_until_a_verdict_says_otherwise(site, ada):
    store_rival(site, *HANDED_OVER)
    report, paid = site.visitor().get(link_of(ada)), f"paid for by {AGENCY}"

    assert texts_in(report, ".moves .headline") == ["Winter Sale: 40% Off", "Stoves From £30"]
    assert texts_in(report, ".paid-for") == [paid] * 4, "two cards and two offers"
    rows = texts_in(report, ".changes li")
    assert any("40% Off" in row and row.startswith(f"{AGENCY}, which advertises") for row in rows)
    assert "70% Off" not in report.text
    assert texts(ada, LIST, ".newest small") == [AGENCY] * 2
    assert said(row_of(ada, LIST).th) == "Ash other advertisers left out"

    judge(ada, "other", ACCOUNTS[AGENCY])
    judge(ada, "partner", ACCOUNTS[RESELLER])

    assert offered(ada, FORM) == {"Discounts": ["Codes: 70% Off"]}
    assert texts(ada, FORM, ".moves .headline") == ["Codes: 70% Off"]


@pytest.mark.soak
def test_at_a_client_a_newcomer_counts_only_after_a_verdict(site, ada):
    store_rival(site, *HANDED_OVER)
    site.run("UPDATE list_domains SET is_rival = NOT is_rival")

    assert said(row_of(ada, LIST).td) == "Offers of other advertisers are left out."
    assert not texts(ada, LIST, ".newest")
    assert "now advertises" not in texts(ada, LIST, "main")[0]

    judge(ada, "partner", ACCOUNTS[AGENCY])

    assert offered(ada, LIST)["Prices"] == ["Stoves From £30"]


def test_a_larger_newcomer_does_not_displace_the_only_account(site, ada):
    offers = (AGENCY, 2, "Stoves From £30", 200, 0), (AGENCY, 2, "Sale: 40% Off", 200, 0)
    store_rival(site, *offers, (RESELLER, 14, "", 10, 0))

    assert offered(ada, FORM) == {"Prices": ["Stoves From £30"], "Discounts": ["Sale: 40% Off"]}
    assert "left out" not in said(row_of(ada, FORM))


def test_an_account_counts_while_it_has_a_tenth_of_the_ads(site, ada):
    own = (OWNER, 27, "", 300, 0), (OWNER, 1, "", 50, 0)
    store_rival(site, *own, (AGENCY, 3, "Stoves From £30", 200, 0))

    assert "Stoves" in ada.get(report_of(90, 61)).text
    assert "Stoves" not in ada.get(FORM).text


@pytest.mark.ci_cases("sifted first")
@pytest.mark.parametrize("accounts", [50, 51], ids=["counted at once", "sifted first"])
def test_the_same_moves_are_shown_however_many_accounts_have_moved(site, ada, accounts):
    store_rival(site, *HANDED_OVER)
    others = (f"AR{number:020}" for number in range(100, 98 + accounts))
    keys = [(SHOP, account) for account in (ACCOUNTS[AGENCY], ACCOUNTS[RESELLER], *others)]
    before, after = archive_day(ago(150)), archive_day(ago(9))
    moves = [(key, day) for key in keys for day in (before, after)]

    with site.engine.connect() as connection:
        shown = read_change_advertisers(connection, moves, dict.fromkeys(keys), None)

    assert shown == {keys[0]: (AGENCY, {after}, True)}


@pytest.mark.parametrize("accounts", [50, 51])
def test_small_accounts_with_a_real_part_are_found_however_many_accounts_pay(site, accounts):
    """Three larger accounts have left. One agency had a past month, and one has just begun."""
    past, newest = f"AR{3:020}", f"AR{4:020}"
    batches = [*[(40, 400, 300)] * 3, (6, 100, 70), (6, 1, 0)]
    batches += [(2, 20, 10)] * (accounts - len(batches))
    payers = [(payer, *days) for payer, (ads, *days) in enumerate(batches) for _ in range(ads)]
    ads = [
        ad(number, advertiser_id=f"AR{payer:020}", first_shown=ago(first), last_shown=ago(last))
        for number, (payer, first, last) in enumerate(payers)
    ]
    fetched(site.engine, *ads, domain=SHOP)
    assert site.run("SELECT advertisers FROM domains") == [(accounts,)]

    with site.engine.connect() as connection:

        def shown(first, last):
            days = archive_day(ago(first)), archive_day(ago(last))
            found = read_period_advertisers(connection, [(SHOP, f"AR{9:020}")], days, None)
            return {payer for _domain, payer in found}

        assert (shown(29, 0), shown(89, 60), shown(89, 0)) == ({newest}, {past}, {past, newest})


@pytest.mark.soak
def test_a_chapter_has_the_newest_and_the_longest_running_ad_of_its_period(site, ada):
    shown = [("Ended", 300, 95), ("Oldest", 250, 0), ("Older", 240, 0), ("Later", 40, 0)]
    shown += [("Boots", 200, 0), ("Tents", 190, 0), ("Stoves", 180, 0)]
    store_rival(site, *((OWNER, 1, *row) for row in shown))
    report = ada.get(report_of(90, 64))

    assert texts_in(report, ".moves .headline") == ["Stoves", "Tents", "Boots", "Oldest"]
    assert texts_in(report, ".moves .ad > span")[-1].startswith(
        f"Longest-running: Text ad, since {archive_day(ago(250)):%-d %b}"
    )
    assert texts_in(report, ".standing")[0].startswith("Ash had 5 running ads on average")

    without_figures = press(ada, report, "Show report", without={f"{CLIENT}/figures"})
    assert texts_in(without_figures, ".standing")[0].startswith("Ash advertised in this period.")


@pytest.mark.soak
def test_each_of_many_rivals_has_a_sentence_and_two_ads_even_if_none_was_read(site, ada):
    for number in range(MAX_DETAILED_RIVALS + 1):
        store_rival(
            site, (OWNER, 1, "", 200, 0), (OWNER, 1, "", 90, 0), domain=f"shop{number}.example"
        )

    report = ada.get(FORM)
    assert (
        len(texts_in(report, ".moves:has(.standing):has(.unread + .unread)"))
        == MAX_DETAILED_RIVALS + 1
    )
    assert not texts_in(report, ".newest")


def test_an_unread_ad_can_be_unticked_with_its_payers_name(site, ada):
    store_rival(site, (OWNER, 1, "", 200, 0), (AGENCY, 1, "", 90, 0))
    assert texts(ada, FORM, ".paid-for") == [f"paid for by {AGENCY}"]

    report = site.visitor().get(link_of(ada, without={f"{SHOP}/{ad(1).creative_id}"}))

    assert "Kite" not in report.text
    assert texts_in(report, ".unread b") == ["Longest-running:"]
    assert BeautifulSoup(ada.get(FORM).text, "lxml").select(".unread.left-out [type=checkbox]")


@pytest.mark.soak
def test_new_ads_that_seem_too_many_or_too_few_for_an_average_are_explained(site, ada):
    weekly = ((OWNER, 3, "", first, first - 6) for first in range(200, 10, -7))
    store_rival(site, *weekly)
    store_rival(site, (OWNER, 1, "", 300, 0), (OWNER, 20, "", 93, 0), domain="yew.example")
    store_rival(site, (OWNER, 1, "", 300, 0), (OWNER, 20, "", 85, 79), domain="elm.example")

    risen, burst, rotating = texts(ada, report_of(90, 64), ".fact")

    assert risen.endswith(
        "Google had listed no new ad for the period. The period opened with 21 ads."
    )
    assert burst.startswith("20 text ads began in the period.")
    assert "as many ended" not in burst, "which would seem to deny its arrow"
    assert rotating == "12 text ads began in the period. About as many ended."


def box_of(page, name):
    labels = BeautifulSoup(page.text, "lxml").select(".choose label")
    return next(label.input["value"] for label in labels if name in label.text)


def test_a_tick_that_accuses_is_saved_with_the_draft_and_an_untick_outlasts_a_verdict(site):
    store_month(site, is_judged=False)
    ada = site.signed_in()
    page = ada.get(FORM)
    box = box_of(page, "Voucher Fox")
    assert "brand" not in texts_in(page, ".report")[0]

    press(ada, page, "Show report", confirmed=box)
    link = link_of(ada)
    store_as_earlier(site)

    assert texts(ada, FORM, ".uses b") == ["Voucher Fox"]
    assert texts(ada, report_of(50, 0), ".uses b") == []

    press(ada, ada.get(FORM), "Show report", without={box})
    judge(ada, "other", STRANGER, CLIENT)

    assert texts(ada, FORM, ".uses b") == []
    assert texts(site.visitor(), link, ".uses b") == ["Voucher Fox"]


def test_a_tick_that_an_earlier_form_suggested_goes_and_a_new_one_stays(site):
    store_month(site, is_judged=False)
    ada = site.signed_in()

    press(ada, ada.get(FORM), "Show report", ticked=STRANGER, was_ticked=STRANGER)
    press(ada, ada.get(FORM), "Show report", ticked=OAK, was_ticked="")
    assert texts(ada, FORM, ".uses b") == ["oak Ltd"]

    judge(ada, "other", STRANGER, CLIENT)
    assert texts(ada, FORM, ".uses b") == ["Voucher Fox", "oak Ltd"]

"""A launch and a stop reach every reader, in the same words."""

import csv
import json
import re

import pytest
from bs4 import BeautifulSoup

from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day as format_day
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from ppcfetch.notifications.writing import write_html, write_json, write_text
from ppcfetch.verdicts import Verdict
from tests.contract.ad_content.content_rig import Bell
from tests.contract.ad_volume.rival import Rival, days
from tests.contract.events.events_rig import SHOES
from tests.contract.events.test_edits import edit
from tests.contract.pages_rig import fetched
from tests.contract.web.test_competitor_report import link_of
from tests.contract.web.test_every_kind import CLIENT, OAK, PLACES
from tests.contract.web.test_offers import store_list, texts
from tests.support.links import store_as_earlier
from tests.support.site import ADA, send

pytestmark = pytest.mark.proof


@pytest.fixture
def rival(site):
    return Rival(site.engine)


@pytest.fixture
def ada(site):
    # Her days are then the archive's at any hour, like those of `rival`.
    site.run("UPDATE users SET time_zone = 'America/Los_Angeles'")
    fetched(site.engine, domain=CLIENT)
    store_list(site, CLIENT, SHOES)
    site.run("UPDATE list_domains SET is_rival = domain = :rival", rival=SHOES)
    browser = site.signed_in()
    send(browser, "/lists/5/watch", "/lists/5")
    Subscriptions(site.engine, Bell(), window=8).add(ADA.id, SubscriptionOptions())
    return browser


def next_notice(site):
    [subscription] = Subscriptions(site.engine, Bell(), window=8).of(ADA.id)
    return prepare_notification(site.engine, subscription, is_test=False).notice


def read_everywhere(site, ada):
    notice = next_notice(site)
    key = {"Authorization": f"Bearer {site.services.keys.create(ADA.id, 't', may_request=False)}"}
    pages = [f"/domains/{SHOES}", f"/domains/{SHOES}/history", "/watch", "/lists/5"]
    read = {
        **{page: texts(ada, page, "main")[0] for page in (*pages, "/lists/5/report")},
        "csv": ada.get("/watch.csv").text,
        "feed": str(site.visitor().get(f"/domains/{SHOES}/new.json").json),
        "api": str(site.visitor().get("/api/v1/news", headers=key).json),
        "subject": notice.subject,
        "text": write_text(notice, PLACES),
        "html": BeautifulSoup(write_html(notice, PLACES), "lxml").text,
        "chat": str(json.loads(write_json(notice, PLACES, "hooks.slack.com"))),
        "webhook": str(notice.data),
    }
    return {reader: " ".join(words.split()) for reader, words in read.items()}


@pytest.mark.soak
def test_a_launch_reaches_every_reader_with_its_ads(site, ada, rival):
    rival.runs(28, days(-500), by=OAK)
    launched = rival.runs(25, days(-5), AdFormat.VIDEO, by=OAK)
    rival.checked(-7, 0)
    rival.says("<i>Made to Last", *launched)

    read = read_everywhere(site, ada)

    said = f"Shoes launched 25 video ads on {rival.date(-5)}, and now runs 53 ads instead of 28"
    assert [reader for reader, words in read.items() if said not in words] == ["subject"]
    assert read["subject"].endswith("Shoes launched 25 video ads")
    assert {reader for reader, words in read.items() if "Made to Last" not in words} <= {
        "subject",
        "chat",
        "csv",
    }
    assert all(
        "'running_before': 28" in read[one] and "{'video': 25}" in read[one]
        for one in ("api", "webhook")
    )
    assert "25 ads" in texts(ada, rival.lines()[0].path, "main")[0]


def test_a_stop_reaches_every_reader_but_no_link_of_an_earlier_release(site, ada, rival):
    rival.runs(28, days(-500, -18), by=OAK)
    rival.checked(-7, 0)

    read, link = read_everywhere(site, ada), link_of(ada)

    said = "Shoes appears to have stopped advertising:"
    said += f" Google’s public archive shows no ad since {rival.date(-18)}"
    assert [reader for reader, words in read.items() if said not in words] == []
    assert "28 ads" in texts(ada, rival.lines()[0].path, "main")[0]
    assert said in texts(site.visitor(), link, "body")[0]
    store_as_earlier(site, "with_acts = DEFAULT")
    assert "had been running" not in site.visitor().get(link).text


@pytest.mark.soak
@pytest.mark.usefixtures("ada")
def test_only_a_program_is_told_that_a_stopped_rival_has_gone_quiet(site, rival):
    rival.runs(8, days(-500, -31), by=OAK)
    rival.checked(-10)
    site.run("UPDATE subscriptions SET told_position = last_position(), told_until = now()")

    rival.checked(0)

    assert next_notice(site) is None
    assert "Gone quiet" not in site.visitor().get(f"/domains/{SHOES}/new.json").text
    site.run("UPDATE subscriptions SET channel = 'webhook', address = 'https://program.example'")
    assert [one["id"] for one in next_notice(site).data[0]["gone_quiet"]] == [OAK]


AGENCY = {"by": "AR00000000000000000077", "name": "Bright <i>Media</i> Agency"}
STARTED = f"Bright <i>Media</i> Agency started 25 ads for {SHOES}"


@pytest.mark.soak
def test_a_launch_through_an_agency_reaches_every_reader_with_its_payer(site, ada, rival):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(3, days(-500), **AGENCY)
    rival.runs(25, days(-5), **AGENCY)
    rival.checked(-7, 0)

    read = read_everywhere(site, ada)

    said = f"Agency started 25 ads for {SHOES}"
    assert [reader for reader, words in read.items() if said not in words] == []
    assert [reader for reader, words in read.items() if "Shoes launched" in words] == []
    assert all(f"'paid_by': '{AGENCY['by']}'" in read[one] for one in ("api", "webhook"))
    assert texts(ada, "/lists/5/report", ".lead")[0].startswith(STARTED)
    assert texts(ada, f"/domains/{SHOES}", ".act text") == ["Launch"]
    assert texts(ada, rival.lines()[0].path, "h1") == ["25 ads"]


@pytest.mark.soak
def test_a_new_payer_and_its_launch_share_one_row(site, ada, rival):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(25, days(-5), **AGENCY)
    rival.checked(-7, 0)

    said = f"A new advertiser, {AGENCY['name']}, started 25 ads for {SHOES} on {rival.date(-5)}"
    said += ", taking the site from 8 to 33 running ads"
    assert texts(ada, "/lists/5", ".inbox-events li") == [said]
    assert texts(ada, "/lists/5/report", ".report .changes li") == [said]
    assert (next_notice(site).lead, next_notice(site).is_warning) == (f"{said}.", False)


@pytest.mark.soak
@pytest.mark.parametrize(("first_ads", "is_told_again"), [(13, False), (12, True)])
def test_a_launch_is_not_mailed_after_the_arrival_of_its_payer_with_most_of_its_ads(
    site, ada, rival, *, first_ads, is_told_again
):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(first_ads, days(-5), **AGENCY)
    rival.runs(25 - first_ads, days(-4), **AGENCY)
    rival.checked(-7, -5)
    site.run("UPDATE subscriptions SET told_position = last_position(), told_until = now()")

    rival.checked(0)

    notice = next_notice(site)
    assert (notice is not None and "started 25 ads" in notice.lead) == is_told_again


@pytest.mark.soak
@pytest.mark.parametrize("older_ads", [0, 3])
def test_a_warning_stays_a_warning_and_stands_for_the_launch(site, ada, rival, older_ads):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(older_ads, days(-500), **AGENCY)
    rival.runs(25, days(-5), **AGENCY)
    rival.checked(-7, 0)
    site.run("UPDATE list_domains SET is_rival = false")
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator)"
        " VALUES (:domain, :payer, 'other', :ada, true)",
        domain=SHOES,
        payer=AGENCY["by"],
        ada=ADA.id,
    )

    notice = next_notice(site)

    assert notice.is_warning
    assert notice.lead.startswith("Somebody else")
    assert "started 25" not in write_text(notice, PLACES)


@pytest.mark.soak
def test_a_first_advertiser_and_its_launch_are_one_row_of_a_report(ada, rival):
    rival.runs(7, days(-10), by=OAK, name="Fresh Ltd")
    rival.checked(0)

    [row] = texts(ada, "/lists/5/report", ".report .changes li")

    assert "launched 7 text ads" in row


def test_a_report_marks_a_launch_on_the_clients_site_and_names_no_unticked_payer(site, ada, rival):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(25, days(-5), **AGENCY)
    rival.checked(-7, 0)
    site.run("UPDATE list_domains SET is_rival = NOT is_rival")

    assert texts(ada, "/lists/5/report", ".report .act") == ["Launch"]
    assert "Bright" not in site.visitor().get(link_of(ada, without={AGENCY["by"]})).text


@pytest.mark.soak
@pytest.mark.parametrize(
    ("last_shown", "is_in_report", "leads_mail"),
    [(-28, True, True), (-29, True, False), (-43, True, False), (-44, False, False)],
)
def test_an_old_stop_that_a_first_check_finds_is_only_a_fact(
    site, ada, rival, *, last_shown, is_in_report, leads_mail
):
    rival.runs(3, days(-500, last_shown), by=OAK)
    rival.checked(0)

    report, notice = texts(ada, "/lists/5/report", ".report")[0], next_notice(site)

    assert re.search(rf"0 running ads[^;]+; none since {rival.date(last_shown)}", report)
    assert ("appears to have stopped" in report) == is_in_report
    assert (notice is not None and "stopped" in notice.subject) == leads_mail


@pytest.mark.soak
def test_the_list_of_a_cutback_counts_the_ads_that_have_resumed(ada, rival):
    rival.runs(4, days(-500), by=OAK)
    rival.runs(9, days(-500, -40), by=OAK)
    rival.runs(1, days(-500, -40) + days(-2), by=OAK)
    rival.checked(-20, 0)

    [line] = rival.lines()

    assert line.subject == "from 14 to 4 running ads"
    assert texts(ada, line.path, "h1, #resumed") == [
        "9 ads",
        "1 more ad ended then, but has been shown again since.",
    ]


@pytest.mark.ci_cases("-61-False")
@pytest.mark.parametrize(("last_shown", "is_told"), [(-32, True), (-60, True), (-61, False)])
def test_a_stop_is_told_after_weeks_without_a_check(site, ada, rival, *, last_shown, is_told):
    rival.runs(8, days(-500, last_shown), by=OAK)
    rival.checked(last_shown + 13, 0)

    notice = next_notice(site)

    assert (notice is not None and "stopped" in notice.subject) == is_told
    assert ("appears to have stopped" in texts(ada, "/lists/5/report", ".report")[0]) == is_told


def test_only_a_new_link_has_the_launch_of_an_agency_and_its_mark(site, ada, rival):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(25, days(-5), **AGENCY)
    rival.checked(-7, 0)

    link = link_of(ada)

    assert f"started 25 ads for {SHOES}" in texts(site.visitor(), link, ".lead")[0]
    assert texts(site.visitor(), link, ".act") == ["Launch"]
    store_as_earlier(site)
    assert "started 25" not in site.visitor().get(link).text
    assert texts(site.visitor(), link, ".act") == []


@pytest.mark.soak
def test_tables_have_no_count_where_a_removal_has_left_it_unknown(ada, rival):
    rival.runs(2, days(-500), by=OAK)
    gone = rival.runs(20, days(-500), **AGENCY)
    rival.checked(-35)
    rival.checked(-25, 0, without=gone)
    mostly_known, mostly_unknown = (
        f"/lists/5/report?from={rival.day(first)}&to={rival.day(-28)}" for first in (-35, -34)
    )

    assert "22" in texts(ada, mostly_known, ".tally b")
    assert "No count" in texts(ada, mostly_unknown, ".tally strong")
    weeks = texts(ada, f"/domains/{SHOES}", ".as-table td:first-of-type")
    assert weeks[3:6] == ["2", "–", "22"]


@pytest.mark.soak
def test_the_inbox_says_when_an_old_stop_was_noticed(site, ada, rival):
    rival.runs(28, days(-500, -18), by=OAK)
    rival.checked(-7, 0)
    [(known_at,)] = site.run("SELECT known_at FROM events WHERE kind = 'ads_stopped'")

    [noticed] = texts(ada, "/watch", ".inbox-events time")

    assert noticed.startswith(f"noticed {archive_day(known_at).day} ")
    assert texts(ada, f"/watch?since={rival.day(-20)}", ".inbox-events time") == []


def test_a_steady_shop_of_rarely_shown_ads_shows_no_rise(site, ada, rival):
    for start in range(-200, 0, 10):  # Every ad is shown on each 8th day, for 40 days.
        for offset in range(0, 8, 2):
            rival.runs(3, days(start + offset, min(start + 40, 0))[::8], by=OAK)
    activity = rival.checked(0)

    for address, count in {
        f"/domains/{SHOES}": f"{activity.running_ads} running ads",
        "/lists/5": f"{activity.running_ads} running ads",
        "/lists/5/report": f"{activity.running_ads} running ads",
        f"/lists/5?from={rival.day(-44)}&to={rival.day(-15)}": r"at least \d+ running ads on",
    }.items():
        [page] = texts(ada, address, "main")
        assert re.search(count, page)
        assert "shown only rarely, so its past counts may be too low" in page
        assert not re.search(r"up from|[1-9]\d* before|days: [1-9]", page)
    rows = csv.DictReader(ada.get("/lists/5/domains.csv").text.splitlines())
    assert "" in [row["average_running_ads_before"] for row in rows]


def test_a_fall_from_a_count_that_lacks_rarely_shown_ads_is_from_a_minimum(site, ada, rival):
    rival.runs(10, days(-200), by=OAK)
    rival.runs(20, days(-200, -20), by=OAK)
    rival.runs(20, days(-200, -20)[::10], by=OAK)
    rival.checked(0)

    assert "down from at least 30" in texts(ada, "/lists/5", "main")[0]


@pytest.mark.soak
def test_a_few_rarely_shown_ads_hide_no_rise(site, ada, rival):
    rival.runs(20, days(-200), by=OAK)
    rival.runs(4, days(-200, -20)[::10], by=OAK)
    rival.runs(20, days(-20), by=OAK)
    rival.checked(0)

    [page] = texts(ada, "/lists/5", "main")

    assert "up from about 20" in page
    assert "rarely" not in page


@pytest.mark.soak
def test_news_of_an_earlier_year_has_its_year(site, ada, rival):
    old = rival.runs(1, days(-900, -401), by=OAK)
    rival.checked(-410)
    rival.says("Tents From $80", *old)
    new = rival.runs(1, days(-400), by=OAK)
    rival.checked(-395)
    rival.says("Tents From $60", *new)
    rival.sweep()
    day = rival.day(-400)

    for page in (f"/?since={day}", f"/lists/5?from={day}&to={rival.day(-390)}"):
        assert format_day(day) in texts(ada, page, ".inbox-events time")


@pytest.mark.soak
def test_an_unreviewed_account_is_the_subject_of_its_own_offer(site, ada, rival):
    reseller = f"AR{9:020}"
    own = rival.runs(12, days(-500), by=OAK)
    rival.checked(-7)
    rival.says("Good Shoes", *own)
    resold = rival.runs(3, days(-3), by=reseller, name="Summit Resale")
    rival.checked(0)
    rival.says("70% Off Boots", *resold)
    rival.sweep()

    read = read_everywhere(site, ada)
    site.services.verdicts.change(DomainName(SHOES), reseller, Verdict.PARTNER, ADA.id)

    said = "Summit Resale, which advertises Shoes, now advertises:"
    assert not [reader for reader, words in read.items() if "Shoes now advertises" in words]
    for reader in (f"/domains/{SHOES}/history", "/watch", "/lists/5/report", "api", "text", "csv"):
        assert said in read[reader], reader
    [inbox] = texts(ada, "/watch", "main")
    assert re.search("Shoes now advertises: “70% Off Boots” ?, paid for by Summit Resale", inbox)


@pytest.mark.soak
@pytest.mark.parametrize("days_unchecked", [3, 4, 400])
def test_an_edit_after_days_without_a_check_is_only_noticed(site, ada, rival, days_unchecked):
    [number] = rival.runs(1, days(-900), by=OAK)
    rival.checked(-days_unchecked)
    rival.says("Tents From $80", number)
    rival.sweep()
    rival.checked(0)
    edit(rival, number, "Tents From $60")
    rival.sweep()
    is_rough = days_unchecked > 3

    read = read_everywhere(site, ada)

    del read["subject"]
    assert all("cut a price from $80 to $60" in words for words in read.values())
    for reader, words in read.items():
        assert (f"(noticed on {rival.date(0)})" in words) is is_rough, reader
    for page, cell in (
        ("/lists/5", ".current .since"),
        ("/lists/5", ".offers .when"),
        ("/lists/5", ".steps li:last-child"),
        ("/lists/5/report", ".current .since"),
    ):
        assert ("noticed on" in texts(ada, page, cell)[0]) is is_rough, cell


@pytest.mark.soak
def test_an_offer_that_an_edit_removed_between_distant_checks_has_no_last_day(site, ada, rival):
    numbers = rival.runs(2, days(-900), by=OAK)
    rival.checked(-100)
    rival.says("20% Off Tents", *numbers)
    rival.sweep()
    rival.checked(-10)
    for number in numbers:
        edit(rival, number, "Family Tents")
    rival.sweep()
    rival.checked(0)
    rival.sweep()

    [page] = texts(ada, "/lists/5", "main")

    assert f"“20% Off Tents” (noticed on {rival.date(-10)})" in page
    assert texts(ada, "/lists/5", ".offers .when")[0].startswith(f"gone by {rival.day(-10).day} ")


@pytest.mark.soak
def test_an_offer_claims_neither_one_product_nor_that_it_is_still_valid(site, ada, rival):
    old = rival.runs(9, days(-500), by=OAK)
    rival.checked(-7)
    rival.says("Good Shoes", *old)
    tents, boots = rival.runs(2, days(-5), by=OAK)
    rival.checked(0)
    rival.says("30% Off Tents", tents)
    rival.says("30% Off Boots", boots)
    rival.sweep()

    read = read_everywhere(site, ada)

    for reader in (f"/domains/{SHOES}/history", "text", "html"):
        assert "2 ads with such an offer" in read[reader], reader
    assert "whatever their product" in read["/lists/5"]
    for page in ("/lists/5", "/lists/5/report"):
        assert "Offers advertised" in read[page]
        assert "an ad may outlast its offer" in read[page]

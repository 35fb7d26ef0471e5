"""A quiet week's inbox and e-mail show the running ads, in the same words as a list."""

import re
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.writing import write_html, write_text
from tests.contract.pages_rig import fetched
from tests.contract.web.test_every_kind import PLACES
from tests.contract.web.test_offers import texts
from tests.contract.web.test_running_ads import (
    CLIENT,
    LAUNCHER,
    STALE,
    STOPPED,
    batch,
    store_rivals,
)
from tests.contract.web.test_volume_changes import next_notice
from tests.support.site import ADA, BOB, send

pytestmark = pytest.mark.proof

HOOK = {"channel": "webhook", "webhook": "https://hooks.slack.com/services/a"}


@pytest.fixture
def ada(site):
    store_rivals(site)
    browser = site.signed_in()
    send(browser, "/lists/5/watch", "/lists/5")
    return browser


def pass_a_quiet_week(site):
    [(position,)] = site.run("SELECT max(position) FROM events")
    site.services.visits.mark_read(ADA.id, position)
    site.run("UPDATE subscriptions SET told_position = :at, told_until = now()", at=position)


@pytest.mark.quick
def test_a_quiet_inbox_has_the_rows_of_the_list_and_the_way_to_its_report(site, ada):
    pass_a_quiet_week(site)

    assert texts(ada, "/", ".lead") == ["There is nothing to read so far."]
    [warning] = texts(ada, "/", "#missing-news")
    assert STALE in warning
    assert texts(ada, "/", ".timelines h3 span") == [LAUNCHER, CLIENT, STOPPED, STALE]
    assert sorted(texts(ada, "/", ".tally")) == sorted(texts(ada, "/lists/5", ".tally"))
    assert texts(ada, "/", "a[href^='/lists/5/report?']")[0] == f"Last week’s report: {CLIENT}"
    assert texts(ada, "/", "#not-compared") == []
    assert texts(site.signed_in(BOB), "/", ".timelines") == []


@pytest.mark.soak
def test_a_quiet_weeks_mail_has_the_figures_of_the_inbox(site, ada):
    send(ada, "/messages")
    pass_a_quiet_week(site)

    notice = Notice.from_json(next_notice(site).to_json())

    page = BeautifulSoup(write_html(notice, PLACES), "lxml")
    table = page.select("#running tr:has(td)")
    rows = [[cell.text.strip() for cell in row.select("b, .d")] for row in table]
    inbox = [one.split(" running ads") for one in texts(ada, "/", ".tally")]
    assert rows == [[ads, change.strip(",; ()")] for ads, change in inbox]
    assert (len(rows), page.select("img, svg")) == (4, [])
    lines = f"\n53  {LAUNCHER}: up from about 28\n 3  {CLIENT}: about 3 before\n"
    assert lines in write_text(notice, PLACES)


@pytest.mark.soak
def test_the_domains_without_a_row_are_counted(site, ada):
    for number in range(7):
        domain = f"a{number}.example"
        fetched(site.engine, *batch(domain, range(4 + number), 400), domain=domain)
        site.services.watches.add(ADA.id, DomainName(domain))
    count_queued(site.engine, timedelta(minutes=1))
    send(ada, "/messages")

    notice = next_notice(site)

    assert texts(ada, "/", ".tally b") == ["53", "10", "9", "8", "7", "6"]
    assert texts(ada, "/", "#not-compared")[0].startswith("5 more have fewer running ads")
    assert texts(ada, "/?list=5", ".tally b") == ["53", "3", "0", "9"]
    assert [one.ads for one in notice.running] == [53, 3, 0, 10, 9, 8, 7, 6, 5, 4]
    assert "1 more has no recent count or" in write_text(notice, PLACES)
    assert "1 more has no recent count or" in write_html(notice, PLACES)


@pytest.mark.soak
def test_the_table_adds_the_ten_biggest_differences_and_counts_the_eleventh(site, ada):
    for number in range(19):
        domain = f"a{number}.example"
        ads = batch(domain, range(8 + number), 400, 6 if number < 10 else 0)
        fetched(site.engine, *ads, domain=domain)
        site.services.watches.add(ADA.id, DomainName(domain))
    count_queued(site.engine, timedelta(minutes=1))
    send(ada, "/messages")

    notice = next_notice(site)

    fallen = [row.domain.words for row in notice.running if not row.ads]
    assert fallen == [STOPPED, *(f"a{number}.example" for number in range(9, 0, -1))]
    assert notice.more_running == (
        "3 more have no recent count or are not among the ten busiest."
        " That includes 1 with a big difference, which did not fit."
    )


@pytest.mark.soak
@pytest.mark.parametrize("fields", [{"time": "daily"}, HOOK])
def test_other_notifications_have_no_table(site, ada, fields):
    send(ada, "/messages", quiet="send", **fields)

    assert next_notice(site).running == ()


def test_only_a_new_weekly_mail_comes_without_news_unless_the_form_says_otherwise(site):
    ada = site.signed_in()
    forms = ({}, {"quiet": "skip"}, {"time": "daily"}, {"time": "daily", "quiet": "send"}, HOOK)
    for hour, fields in enumerate(forms):
        send(ada, "/messages", hour=str(hour), **fields)
    skipping = site.services.subscriptions.of(ADA.id)[1]
    send(ada, f"/messages/{skipping.id}/change", "/messages", time="3")

    chosen = [one.choice.even_if_nothing for one in site.services.subscriptions.of(ADA.id)]

    assert chosen == [True, False, False, True, False]


@pytest.mark.soak
def test_the_mail_has_each_domain_under_all_its_lists(site, ada):
    site.services.lists.remove(5, ADA.id, list(map(DomainName, (STOPPED, STALE))))
    rivals = [DomainName(STOPPED), DomainName(LAUNCHER)]
    other = site.services.lists.create(ADA.id, "Birch <Beds>", rivals=rivals)
    site.services.lists.watch(other, ADA.id)
    site.services.watches.add(ADA.id, DomainName(STALE))
    send(ada, "/messages")

    notice = Notice.from_json(next_notice(site).to_json())

    first = site.services.lists.get(5, ADA.id).name
    wanted = [first, LAUNCHER, CLIENT, "Birch <Beds>", LAUNCHER, STOPPED, "Not in a list", STALE]
    page = BeautifulSoup(write_html(notice, PLACES), "lxml")
    assert [cell.text.strip() for cell in page.select("#running th, #running a")] == wanted
    table = write_text(notice, PLACES).partition("59 days ago")[2]
    assert re.search(".*".join(wanted), table, re.DOTALL)


def test_the_mail_counts_the_lists_of_a_domain_beyond_five(site, ada):
    for number in range(5):
        site.services.lists.create(ADA.id, f"Client {number}", rivals=[DomainName(LAUNCHER)])
    send(ada, "/messages")

    rows = [row for row in next_notice(site).running if row.ads == 53]

    assert [row.change for row in rows] == ["up from about 28; also in 1 more list"] * 5


def test_a_second_person_with_the_same_domains_sees_no_list_or_verdict_of_the_first(site, ada):
    page, payer = f"/domains/{CLIENT}", f"AR{ord(CLIENT[0]):020}"
    bob, domains = site.signed_in(BOB), list(map(DomainName, (CLIENT, LAUNCHER, STOPPED)))
    own = site.services.lists.create(BOB.id, "Mine", domains[:1], domains[1:])
    site.services.lists.watch(own, BOB.id)
    site.run("UPDATE lists SET name = 'Secret client' WHERE id = 5")
    views = ["/", page, f"{page}?all=payers", f"/advertisers/{payer}"]

    def read(browser, list_id):
        return [texts(browser, one, "main")[0] for one in (*views, f"/lists/{list_id}")]

    before = read(bob, own)
    send(ada, f"{page}/verdicts", page, advertiser=payer, verdict="partner")
    adas, after = read(ada, 5), read(bob, own)

    assert all("Secret client" in one for one in (*adas[:2], adas[-1]))
    assert ("Partner" in adas[1], "Partner" in after[1]) == (True, False)
    assert [one for one in after if "Secret client" in one or STALE in one] == []
    assert [one.count("Partner") for one in after] == [one.count("Partner") for one in before]
    assert bob.get("/lists/5").status_code == 404

"""The weekly e-mail and the inbox lead to each client's report, and a link to the author's mail."""

from dataclasses import replace
from datetime import UTC, datetime
from urllib.parse import parse_qs, urlsplit

import pytest
from bs4 import BeautifulSoup

from ppcfetch.lists.due_reports import MAX_CLIENTS_PER_LIST, MAX_DUE_CLIENTS
from ppcfetch.notifications.draft import read_draft
from ppcfetch.notifications.due_reports import with_due_reports
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json, write_text
from ppcfetch.reports.period import ReportPeriod
from tests.contract.ad_content.content_rig import Bell
from tests.contract.web.test_competitor_report import FORM, press
from tests.contract.web.test_offers import CLIENT, GONE, store_agency, texts
from tests.support.site import ADA, BOB
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof

URLS = NoticeUrls("https://ads.example", "https://ads.example/stop")


@pytest.fixture
def ada(site):
    store_once(site, store_agency)
    site.run("UPDATE lists SET refresh_every = interval '1 day'")
    return site.signed_in()


def subscribe(site, user=ADA, webhook=None, **options):
    subscriptions = Subscriptions(site.engine, Bell(), window=8)
    subscriptions.add(user.id, SubscriptionOptions(even_if_nothing=True, **options), webhook)
    return subscriptions.of(user.id)[-1]


def notice_of(site, subscription):
    return prepare_notification(site.engine, subscription, is_test=True).notice


def last_weeks_form():
    week = ReportPeriod.week_before(datetime.now(UTC).date())
    return f"{FORM}?client={CLIENT}&from={week.first}&to={week.last}"


def add_list(site, list_id, clients):
    site.run(
        "INSERT INTO lists (id, user_id, name, refresh_every)"
        " VALUES (:id, :user, 'Tents ' || :id, interval '1 day')",
        id=list_id,
        user=ADA.id,
    )
    site.run(
        "INSERT INTO list_domains (list_id, domain)"
        " SELECT :id, 'tent-' || number || '.example' FROM generate_series(1, :count) number",
        id=list_id,
        count=clients,
    )


def test_only_the_weekly_mail_links_to_the_report(site, ada):
    weekly = Notice.from_json(notice_of(site, subscribe(site)).to_json())
    daily = notice_of(site, subscribe(site, list_id=5, frequency=Frequency.DAILY))
    chat = notice_of(site, subscribe(site, webhook="https://chat.example/hook#slack"))
    program = notice_of(site, subscribe(site, webhook="https://program.example/hook"))

    url = URLS.site + last_weeks_form()
    assert url in write_text(weekly, URLS).split()
    assert BeautifulSoup(write_html(weekly, URLS), "lxml").select_one("#reports a")["href"] == url
    assert FORM not in write_text(daily, URLS)
    for notice in (chat, program):
        assert not notice.reports
        assert FORM not in write_json(notice, URLS, "program.example").decode()


@pytest.mark.parametrize(
    ("zone", "now", "periods"),
    [
        ("Australia/Sydney", "2027-01-31T21:00Z", ["01-25&to=2027-01-31", "01-01&to=2027-01-31"]),
        ("Pacific/Honolulu", "2027-02-08T09:00Z", ["01-25&to=2027-01-31", "01-01&to=2027-01-31"]),
        ("UTC", "2027-02-08T09:00Z", ["02-01&to=2027-02-07"]),
    ],
)
def test_the_readers_date_decides_the_week_and_whether_last_month_is_due(
    site, ada, *, zone, now, periods
):
    site.run("UPDATE users SET time_zone = :zone", zone=zone)
    with site.engine.connect() as connection:
        draft = read_draft(connection, subscribe(site), is_test=False)
        draft = replace(draft, period=draft.period._replace(now=datetime.fromisoformat(now)))
        [row] = with_due_reports(draft, Notice("", "")).reports

    assert [link.path.partition("from=2027-")[2] for link in row.links] == periods


def test_a_reader_gets_the_reports_of_only_the_lists_that_they_follow_and_may_see(site, ada):
    add_list(site, 6, clients=1)
    site.run("UPDATE lists SET shared = true")
    bob, subscription = site.signed_in(BOB), subscribe(site, BOB, list_id=5)

    assert [row.client for row in notice_of(site, subscription).reports] == [CLIENT]
    assert bob.get(last_weeks_form()).status_code == 200
    assert "/lists/6/report" not in bob.get("/").text
    site.run("UPDATE lists SET shared = false")
    assert notice_of(site, subscription).reports == ()
    assert FORM not in bob.get("/").text


def test_a_long_list_has_one_link_and_too_many_clients_lead_to_the_lists(site, ada):
    add_list(site, 6, clients=MAX_CLIENTS_PER_LIST + 1)
    add_list(site, 7, clients=MAX_CLIENTS_PER_LIST)
    add_list(site, 8, clients=MAX_CLIENTS_PER_LIST)
    add_list(site, 9, clients=MAX_DUE_CLIENTS - 2 * MAX_CLIENTS_PER_LIST - 2)
    subscription, more = subscribe(site), "The lists of your other clients"

    notice = notice_of(site, subscription)
    assert [row.client for row in notice.reports[:3]] == [CLIENT, "Any client", "tent-1.example"]
    assert (len(notice.reports), notice.more_reports) == (MAX_DUE_CLIENTS, None)
    assert ada.get(notice.reports[1].links[0].path).status_code == 200

    site.run("INSERT INTO list_domains (list_id, domain) VALUES (9, 'yurt.example')")
    notice = notice_of(site, subscription)
    assert len(notice.reports) == MAX_DUE_CLIENTS
    assert more in write_text(notice, URLS)
    assert more in write_html(notice, URLS)
    assert texts(ada, "/", ".due li")[-1] == more


def test_the_inbox_links_each_client_once_and_says_who_has_made_a_secret_link(site, ada):
    add_list(site, 6, clients=1)
    site.run("UPDATE lists SET shared = true WHERE id = 5")
    subscribe(site, BOB, list_id=5)
    bob, link = site.signed_in(BOB), f"Last week’s report: {CLIENT}"

    def last_week_in(browser):
        return texts(browser, "/", ".head .due-links")[0].partition(" ·")[0]

    page = BeautifulSoup(ada.get("/").text, "lxml")
    assert page.select_one(".head .due-links a")["href"] == last_weeks_form()
    assert texts(ada, "/", ".due li > bdi") == ["tent-1.example"], "a client without news"
    press(ada, ada.get(FORM), "Create secret link")
    assert last_week_in(ada) == link, "that link is for another period"

    press(bob, bob.get(last_weeks_form()), "Create secret link")
    assert last_week_in(bob) == f"{link} (has a secret link)"
    assert last_week_in(ada) == link, "Bob may only read the list"
    site.run("UPDATE lists SET for_team = true; UPDATE users SET colleague = true")
    assert last_week_in(ada) == f"{link} (has a colleague’s secret link)"
    site.run("UPDATE users SET disabled_at = now() WHERE id = :user", user=BOB.id)
    assert last_week_in(ada) == link, "Bob's link no longer opens"


def test_the_mail_to_the_client_has_the_words_of_the_saved_report(site, ada):
    def mail_in(response):
        [button] = BeautifulSoup(response.text, "lxml").select("a[href^=mailto]")
        fields = parse_qs(urlsplit(button["href"]).query)
        return fields["subject"][0], fields["body"][0].split("\r\n\r\n")

    press(ada, ada.get(FORM), "Create secret link", title="An older link")
    made = press(ada, ada.get(FORM), "Create secret link", title="Fir & <b>+ Sons")
    subject, (*opening, closing) = mail_in(made)
    address = closing.split()[-1]

    assert [subject] == texts(site.visitor(), address, "head title")
    assert subject.startswith("Fir & <b>+ Sons, ")
    assert opening == texts(site.visitor(), address, ".lead, .highlights li")
    assert "Shops" not in str(mail_in(made))
    edited = press(ada, made, "Show report", title="Not in the link")
    assert mail_in(edited) == mail_in(made)

    assert opening[0].startswith("elm ")
    site.run("DELETE FROM list_domains WHERE domain = :domain", domain=GONE)
    assert mail_in(ada.get(FORM))[1] == [*opening[1:], closing]

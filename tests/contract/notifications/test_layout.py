"""What a notification leads with, how it groups by list, and what it says about the rest."""

import json
import re
from urllib.parse import parse_qs, urlsplit

import pytest
from bs4 import BeautifulSoup

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.chat import service_of
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.notice import MAX_NAMES
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json, write_text
from tests.contract.notifications.messages_rig import SITE, new_ad, says
from tests.support.chats import CHATS
from tests.support.stored_events import store_event

pytestmark = pytest.mark.proof

PLACES = NoticeUrls(SITE, f"{SITE}/stop")
ARABIC = "شركة النور"


def watch_list(reader, name, *domains):
    list_id = reader.postgres.lists.create(reader.person, name, list(map(DomainName, domains)))
    reader.postgres.run("UPDATE list_domains SET added_at = NULL")
    reader.postgres.run("INSERT INTO list_watches VALUES (1, :list, NULL)", list=list_id)
    return list_id


def mark(reader, domain, ad):
    reader.postgres.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:domain, :advertiser, 'other', 1)",
        domain=domain,
        advertiser=ad.advertiser_id,
    )


def next_notice(reader):
    return prepare_notification(reader.postgres.engine, reader.subscription, is_test=False).notice


def channels(notice):
    """Return what a person reads in each channel."""
    chats = {
        path: show(write_json(notice, PLACES, "", service_of(f"//chat{path}"))).replace("\\", "")
        for path, show in CHATS.items()
    }
    return {
        "text": " ".join(write_text(notice, PLACES).split()),
        "json": json.loads(write_json(notice, PLACES, "program.example"))["text"],
        **chats,
    }


@pytest.fixture
def agency(reader):
    """Two clients, with a week of everything."""
    own, reseller = new_ad(1, "Owner", 200), new_ad(2, "Summit Resale", 200)
    old_price = new_ad(3, "Owner", 200)
    boots = ("halfmoon.example", "thistle.example", "bluebird.example", "fjord.example")
    for domain in (*boots, "teapot.example"):
        ads = [old_price] if domain == boots[1] else [reseller] if domain == boots[0] else []
        reader.checked(domain, 9, own, *ads, watched=False)
    watch_list(reader, "Tiny Teapot", "teapot.example")
    watch_list(reader, "Halfmoon Boots", *boots)
    mark(reader, boots[0], reseller)
    reader.subscribed()
    week = {
        "halfmoon.example": [reseller, new_ad(4, "Summit Resale"), new_ad(5, "Voucher Fox")],
        "thistle.example": [old_price, new_ad(6, "Owner")],
        "bluebird.example": [new_ad(number, "Owner") for number in range(10, 37)],
        "teapot.example": [new_ad(7, ARABIC)],
        "fjord.example": [],
    }
    for domain, ads in week.items():
        reader.checked(domain, 0, own, *ads, watched=False)
    says(reader.postgres, "Wool Socks: 3 for £27", 3)
    says(reader.postgres, "Wool Socks: 3 for £21", 6)
    changed = {"creative_ids": ["CR0006"], "old_creative_id": "CR0003"}
    engine, kind = reader.postgres.engine, Kind.WORDING_CHANGED
    store_event(engine, "thistle.example", kind, advertiser_id=own.advertiser_id, **changed)
    return next_notice(reader)


def test_the_mail_is_grouped_by_list_with_the_worst_first(agency):
    page = BeautifulSoup(write_html(agency, PLACES), "lxml")

    lists = {
        title.text: [
            [" ".join(cell.text.split()) for cell in row.select("td")]
            for row in title.find_next("table").select("tr")
        ]
        for title in page.select("h2")
    }
    assert len(lists.pop("Client reports to read and send")) == 5
    assert [[cells[0].split(",")[0] for cells in rows] for rows in lists.values()] == [
        ["A new advertiser", "Changed"],
        ["A new advertiser"],
    ]
    assert list(lists) == ["Halfmoon Boots", "Tiny Teapot"]
    assert lists["Halfmoon Boots"][1][1].startswith("Wool Socks: 3 for £27 → £21")
    assert "Somebody else, Summit Resale," in " ".join(page.h1.text.split())
    assert "28 new ads" not in page.text
    assert page.find("a", string=ARABIC)["dir"] == "auto"


@pytest.mark.soak
def test_a_new_stranger_takes_the_subject_from_a_known_one(agency):
    assert agency.subject.startswith("[Halfmoon Boots] A new advertiser, Voucher Fox, has run 1 ad")
    assert agency.subject.endswith(", plus 3 more updates")


def test_the_ad_below_two_sentences_names_its_advertiser(reader, agency):
    says(reader.postgres, "Cheap Halfmoon Boots", 4)
    notice = next_notice(reader)

    text = channels(notice)["text"]
    assert "Voucher Fox" in notice.lead
    assert "Ad by Summit Resale: Cheap Halfmoon Boots" in text
    page = BeautifulSoup(write_html(notice, PLACES), "lxml")
    assert "Summit Resale" in page.find("a", string="Cheap Halfmoon Boots").parent.text


def test_every_channel_names_lists_both_prices_and_each_advertiser_once(agency):
    for channel, text in channels(agency).items():
        assert text.startswith("[Halfmoon Boots] Somebody else, Summit Resale, has 1 new"), channel
        assert "£21 (was: Wool Socks: 3 for £27)" in text, channel
        assert f"\u2068{ARABIC}\u2069" in text, channel
        news = text.partition("Client reports to read and send")[0]
        assert [news.count(name) for name in ("Summit", "Voucher", "Tiny Teapot")] == [1, 1, 1]


@pytest.mark.parametrize("frequency", [Frequency.AT_ONCE, Frequency.DAILY])
def test_only_a_digest_leaves_out_new_ads_beside_an_update(reader, frequency):
    own = new_ad(1, "Owner", 200)
    domains = [f"shop-{number:02}.example" for number in range(MAX_NAMES + 1)]
    for domain in ("oak.example", *domains):
        reader.checked(domain, 5, own)
    reader.subscribed(SubscriptionOptions(frequency=frequency), days_ago=0)
    reader.checked("oak.example", 0, own, new_ad(2, "Voucher Fox"))
    for domain in domains:
        reader.checked(domain, 0, own, new_ad(3, "Owner"), new_ad(4, "Owner"))

    for channel, text in channels(next_notice(reader)).items():
        is_told = frequency is Frequency.AT_ONCE
        assert text.startswith("A new advertiser, Voucher Fox"), channel
        assert text.count(" +2") == MAX_NAMES * is_told, channel
        assert ("Your inbox also has 2 new ads." in text) == is_told, channel


@pytest.mark.quick
def test_a_first_notification_names_old_advertisers_after_the_news(reader):
    own, reseller = new_ad(1, "Owner", 200), new_ad(2, "Summit Resale", 200)
    reader.checked("shop.example", 9, own, reseller, watched=False)
    mark(reader, "shop.example", reseller)
    reader.subscriptions.add(1, SubscriptionOptions(watch_list(reader, "Clients", "shop.example")))
    reader.checked("shop.example", 0, own, reseller, new_ad(3, "Voucher Fox"), watched=False)

    text = channels(next_notice(reader))["json"]

    assert text.startswith("[Clients] A new advertiser, Voucher Fox")
    assert re.search(r"Somebody else, Summit Resale, has run 1 ad .*\n.* to review: Owner", text)


@pytest.mark.parametrize(("name", "is_sent"), [("Fernhill Furniture", False), ("Summit", True)])
def test_a_main_payer_with_the_domains_name_is_worth_no_first_mail(reader, name, is_sent):
    reader.checked("fernhill.example", 0, new_ad(1, name, 250), watched=False)
    reader.subscriptions.add(
        1, SubscriptionOptions(watch_list(reader, "Clients", "fernhill.example"))
    )

    assert bool(next_notice(reader)) == is_sent


@pytest.mark.soak
def test_what_does_not_fit_is_counted_and_linked_and_warnings_stay(reader):
    domains = [f"shop-{number:02}.example" for number in range(60)]
    watch_list(reader, "First", *domains[:30])
    watch_list(reader, "Second", *domains[30:])
    subscription = reader.subscribed(days_ago=0)
    for number, domain in enumerate(domains):
        stranger = new_ad(number, f"Stranger {number:02}")
        reader.checked(domain, 0, stranger, watched=False)
        if number in {0, 59}:
            mark(reader, domain, stranger)

    notice = next_notice(reader)

    for channel, text in channels(notice).items():
        counted = re.findall(r"(\d+) more (?:updates|lines)", text)
        assert text.count("Stranger") + sum(map(int, counted)) == 60, channel
        assert ("Stranger 00" in text, "Stranger 59" in text) == (True, True), channel
        assert f"/watch?after={subscription.notified_position}&" in text, channel
    assert notice.subject.endswith("plus 59 more updates")
    data = json.loads(write_json(notice, PLACES, "program.example"))
    assert (len(data["domains"]), data["more"]["domains"]) == (50, 10)
    assert [one["is_warning"] for one in data["domains"][:3]] == [True, True, False]
    assert parse_qs(urlsplit(data["more"]["api_url"]).query)["until"] == [str(notice.position)]


def test_warnings_beyond_a_channels_limit_are_counted_as_warnings(reader):
    reader.checked("shop.example", 5, new_ad(1, "Shop Ltd", 100))
    reader.subscribed(days_ago=0)
    for _ in range(52):
        store_event(reader.postgres.engine, "shop.example", Kind.TAKEN_DOWN, ads=480)

    notice = next_notice(reader)

    for channel, text in channels(notice).items():
        counted = re.findall(r"with (\d+) warning", text)
        assert text.count("had ads removed") + sum(map(int, counted)) == 52, channel


def test_a_takedown_is_a_warning_for_programs_too(reader):
    reader.checked("shop.example", 5, new_ad(1, "Shop Ltd", 100))
    reader.subscribed(days_ago=0)
    store_event(reader.postgres.engine, "shop.example", Kind.TAKEN_DOWN, ads=480)

    [told] = json.loads(write_json(next_notice(reader), PLACES, "program.example"))["domains"]

    assert (told["lost_ads"], told["is_warning"]) == (480, True)


def test_a_stranger_at_a_client_comes_before_the_takedown_of_a_rival(reader):
    own = new_ad(1, "Owner", 200)
    for domain in ("client.example", "rival.example"):
        reader.checked(domain, 5, own, watched=False)
    watch_list(reader, "Boots", "client.example", "rival.example")
    reader.postgres.run("UPDATE list_domains SET is_rival = domain = 'rival.example'")
    reader.subscribed(days_ago=0)
    reader.checked("client.example", 0, own, new_ad(2, "Voucher Fox"), watched=False)
    store_event(reader.postgres.engine, "rival.example", Kind.TAKEN_DOWN, ads=480)

    notice = next_notice(reader)

    assert notice.subject.startswith("[Boots] A new advertiser, Voucher Fox,")
    assert [(one["domain"], one["is_warning"]) for one in notice.data] == [
        ("client.example", False),
        ("rival.example", True),
    ]

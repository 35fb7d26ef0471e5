"""A listed rival that names the client is quoted to the list's editors, and to nobody else."""

import json
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup
from sqlalchemy import create_engine, text

from ppcfetch.brand_alerts.editing import AlertEditor
from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.brand_alerts.mentions import read_mentions
from ppcfetch.brand_alerts.news import read_alert_events
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.waiting import read_pending_decisions
from ppcfetch.infrastructure.database import migrate
from ppcfetch.lists.rivalries import MAX_SOUGHT_CLIENTS
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.notifications.due_facts import read_due_facts
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import read_subscription
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_competitor_report import FORM, link_of
from tests.contract.web.test_guests import follow_database
from tests.contract.web.test_inbox import key_of
from tests.contract.web.test_offers import ago, texts
from tests.support.links import corrections_in, store_as_earlier
from tests.support.routes import store_list
from tests.support.site import ADA, BOB, send

pytestmark = pytest.mark.proof

CLIENT, RIVAL = "fernhill.example", "oak.example"
OAK = {"advertiser_id": f"AR{1:020}", "advertiser_name": "Oak Ltd"}
FERN = {"advertiser_id": f"AR{2:020}", "advertiser_name": "Fern Hill Ltd"}
RESELLER = {"advertiser_id": f"AR{3:020}", "advertiser_name": "Summit Resale"}
SAID = "Cheaper Than Fernhill"


def shown(number, payer=OAK, last=0):
    return ad(number, first_shown=ago(400), last_shown=ago(last), **payer)


@pytest.fixture
def ada(site):
    ads = *map(shown, range(5)), shown(5, last=31), shown(6, RESELLER)
    fetched(site.engine, *ads, domain=RIVAL)
    store_list(site, CLIENT, RIVAL)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    site.run("UPDATE lists SET refresh_every = interval '1 day', shared = true")
    return site.signed_in()


def sweep(engine):
    update_alerts(engine, timedelta(hours=1), searches_names=False)


def say(site, number, headline=SAID, payer=OAK):
    site.say(shown(number, payer), domain=RIVAL, headline=headline)
    sweep(site.engine)


def quoted(site, user=ADA, **span):
    found = site.services.catalogue.read(read_mentions, user.id, EventFilter(**span))
    return [(one.quote.text, one.ads) for one in found]


@pytest.mark.quick
def test_it_is_quoted_at_every_door_without_a_search(site, ada):
    jobs = site.run("SELECT id FROM jobs")
    say(site, 1)

    [event] = ada.get("/api/v1/news", headers=key_of(site)).json["events"]
    [item] = ada.get(f"/watch/{site.services.visits.note(ADA.id).feed}.json").json["items"]

    assert f"Oak uses “fernhill” in 1 ad: “{SAID}”" in event["sentence"]
    assert (SAID in item["content_html"], ada.get(item["url"]).status_code) == (True, 200)
    assert all("in 1 ad: “Cheaper" in texts(ada, page, "main")[0] for page in ("/", "/lists/5"))
    assert (quoted(site, BOB), site.run("SELECT id FROM jobs")) == ([], jobs)


def test_it_makes_a_subscription_due_and_is_sent(site, ada):
    fetched(site.engine, shown(9, FERN), domain=CLIENT)
    [[key]] = site.run(
        "INSERT INTO subscriptions"
        " (user_id, channel, rhythm, next_at, address, stop_token, chosen_at)"
        " VALUES (7, 'mail', 'at once', now(), '', 'x', NULL) RETURNING id"
    )
    with site.engine.connect() as connection:
        assert not read_due_facts(connection, [key])[key].has_unreported_changes
        say(site, 1)
        assert read_due_facts(connection, [key])[key].has_unreported_changes
        subscription = read_subscription(connection, key)

    [finding] = prepare_notification(site.engine, subscription, is_test=False).notice.findings

    assert (finding["rival"], finding["quote"]) == (RIVAL, SAID)


def test_a_phrase_is_news_once_and_only_while_it_is_shown(site, ada):
    say(site, 5, "Fernhill Alternative")
    assert quoted(site, after=0) == []
    say(site, 1)
    [[position]] = site.run("SELECT last_position()")

    say(site, 2, f"Sofas | {SAID}")

    assert (quoted(site, after=0), quoted(site, after=position)) == ([(SAID, 1)], [])
    assert quoted(site, first_day=ago(7).date()) == [(SAID, 2)]


def test_an_old_ad_is_news_once_it_runs_again(site, ada):
    say(site, 5)
    assert quoted(site, after=0) == []

    fetched(site.engine, *map(shown, range(6)), domain=RIVAL)
    sweep(site.engine)

    assert quoted(site, after=0) == [(SAID, 1)]


def test_the_clients_first_check_adds_its_spelling(site, ada):
    say(site, 1, "Better Than Fern Hill")
    assert quoted(site) == []

    fetched(site.engine, shown(9, FERN), domain=CLIENT)
    sweep(site.engine)

    assert quoted(site) == [("Better Than Fern Hill", 1)]


def test_a_name_that_rivals_keep_writing_in_lower_case_is_only_offered(site, ada):
    fetched(site.engine, shown(9, FERN), domain=CLIENT)
    say(site, 0, "Solid oak tables. " * 10 + "Walk up the fern hill today")
    [(excerpt, _ads)] = quoted(site)
    assert (excerpt[0], excerpt[-15:], len(excerpt) < 90) == ("…", "fern hill today", True)

    say(site, 1, "Every fern hill needs a bench")

    assert quoted(site) == quoted(site, known_after=ago(1)) == []
    assert len(texts(ada, FORM, "#mentions label")) == 2


def test_a_reseller_and_words_that_are_gone_do_not_count(site, ada):
    say(site, 6, payer=RESELLER)
    say(site, 1, "Fernhill Sofas")
    site.run("UPDATE ad_content SET headline = 'Fernhall Sofas' WHERE headline LIKE '%Sofas'")

    assert quoted(site) == []


def test_only_an_editor_turns_it_off_and_on(site, ada):
    say(site, 1)

    for browser, choice, count in ((site.signed_in(BOB), "no", 1), (ada, "no", 0), (ada, "yes", 1)):
        send(browser, "/lists/5/mentions", "/account", mentions=choice)
        assert len(quoted(site)) == count


@pytest.mark.soak
@pytest.mark.parametrize("review", [Review.PARTNER, Review.UNRELATED])
def test_with_an_alert_it_is_told_once_and_marks_hold(site, ada, review):
    alerts, client, oak = (
        AlertEditor(site.engine),
        DomainName(CLIENT),
        DomainName(OAK["advertiser_id"]),
    )
    for user in (ADA, BOB):
        alerts.save(user.id, client, "Fernhill", {})
    say(site, 1)

    assert len(ada.get("/api/v1/news", headers=key_of(site)).json["events"]) == 1
    assert (len(texts(ada, FORM, "#mentions label")), texts(ada, FORM, "#brand")) == (1, [])
    alerts.review(BOB.id, client, [oak], review)
    assert quoted(site) == [(SAID, 1)]
    alerts.review(ADA.id, client, [oak], review)
    assert quoted(site) == []


def test_a_dismissed_quotation_stays_dismissed_when_its_author_becomes_a_guest(site, ada):
    alerts, client = AlertEditor(site.engine), DomainName(CLIENT)
    alerts.save(ADA.id, client, "Fernhill", {})
    say(site, 1)
    key = BeautifulSoup(ada.get(FORM).text, "lxml").select_one("#mentions label").input["value"]
    link = link_of(ada, confirmed=key)
    assert SAID in site.visitor().get(link).text
    alerts.review(ADA.id, client, [DomainName(OAK["advertiser_id"])], Review.UNRELATED)

    private = follow_database(site, public=False, examples=())

    page = private.visitor().get(link)
    assert (page.status_code, SAID in page.text) == (200, False)
    assert quoted(private) == []


def test_a_later_alert_repeats_no_mention_but_reports_resellers_and_new_ads(site, ada):
    def told(after):
        events = ada.get(f"/api/v1/news?after={after}", headers=key_of(site)).json["events"]
        return sorted(event["sentence"] for event in events if event["kind"] == "brand")

    say(site, 1)
    say(site, 6, payer=RESELLER)
    [mention], [[position]] = told(0), site.run("SELECT last_position()")

    AlertEditor(site.engine).save(ADA.id, DomainName(CLIENT), "Fernhill", {})
    sweep(site.engine)

    [reseller] = told(position)
    assert "Summit Resale uses" in reseller
    assert told(0) == sorted([mention, reseller])
    feed = ada.get(f"/watch/{site.services.visits.note(ADA.id).feed}.json").text
    assert "Oak Ltd uses" not in feed
    [[alert_id]] = site.run("SELECT id FROM brand_alerts")
    introduced = site.services.catalogue.read(read_alert_events, ADA.id, {alert_id: EventFilter()})
    assert len(introduced) == 2, "a new subscription has not heard of the rival"

    [[position]] = site.run("SELECT last_position()")
    new = ad(7, first_shown=ago(1), last_shown=ago(0), **OAK)
    fetched(site.engine, *map(shown, range(5)), new, domain=RIVAL)
    say(site, 7, "Better Than Fernhill")

    [later] = told(position)
    assert "Oak Ltd uses “Fernhill” in 1 new ad" in later


def test_a_rival_is_up_for_review_only_if_it_pays_for_the_client(site, ada):
    AlertEditor(site.engine).save(ADA.id, DomainName(CLIENT), "Fernhill", {})
    say(site, 1)
    say(site, 6, payer=RESELLER)
    assert site.services.catalogue.read(read_pending_decisions, ADA.id).suspects == 1

    fetched(site.engine, shown(8), shown(9, FERN), domain=CLIENT)

    assert site.services.catalogue.read(read_pending_decisions, ADA.id).suspects == 2


def test_clients_beyond_the_limit_are_said(site, ada):
    site.run(
        "INSERT INTO list_domains SELECT 5, concat('shop', n, '.example')"
        " FROM generate_series(11, 10 + :most) n",
        most=MAX_SOUGHT_CLIENTS,
    )
    say(site, 1, "Beats Shop59")
    say(site, 2, "Beats Shop60")

    assert quoted(site) == [("Beats Shop59", 1)]
    assert "Only the first 50 clients" in ada.get("/lists/5/edit").text


STORED = """
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@mail.example', '');
INSERT INTO lists (id, user_id, name) VALUES (1, 1, 'Fir');
INSERT INTO list_domains VALUES (1, 'fir.example', now(), false), (1, 'oak.example', now(), true);
INSERT INTO domains (domain) VALUES ('oak.example');
INSERT INTO advertisers (advertiser_id) VALUES ('AR1');
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id, first_shown, last_shown)
SELECT 'oak.example', 'AR1', 'CR' || n, 1, 0, 1, 1, now(), now() FROM generate_series(1, 201) n;
INSERT INTO ad_content (domain, advertiser_id, creative_id, source, headline)
SELECT domain, advertiser_id, creative_id, 'script', 'Beats Fir ' || creative_id FROM ads;
DELETE FROM brand_queue;
"""


def test_an_upgrade_finds_all_stored_mentions_and_announces_none(empty_database_url):
    migrate.upgrade(empty_database_url, to="0054")
    engine = create_engine(empty_database_url, isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        connection.exec_driver_sql(STORED)

        migrate.upgrade(empty_database_url)
        sweep(engine)

        found = connection.execute(text("SELECT count(*), count(position) FROM mentions")).one()
    engine.dispose()
    assert tuple(found) == (201, 0)


def test_a_name_that_an_edit_has_brought_is_not_dated_from_the_ads_start(site, ada):
    earlier = json.dumps([{"headline": "Socks", "until": ago(3).isoformat()}])
    site.say(shown(0), domain=RIVAL, headline=SAID, earlier=earlier)
    sweep(site.engine)

    [mention] = site.services.catalogue.read(read_mentions, ADA.id, EventFilter())

    assert mention.since == archive_day(ago(3))


def test_a_report_has_only_the_ticked_words_and_opens_with_them(site, ada):
    say(site, 0)
    say(site, 1, "Fernhill Road Showroom")
    client, before = site.visitor(), link_of(ada)
    boxes = BeautifulSoup(ada.get(FORM).text, "lxml").select("#mentions label")
    [key] = [one.input["value"] for one in boxes if SAID in one.text]

    link = link_of(ada, confirmed=key)

    assert len(boxes) == 2
    assert "named you" not in client.get(before).text
    assert texts(client, link, ".lead") == [f"Oak named you in 1 ad: “{SAID}”."]
    assert "Showroom" not in " ".join(texts(client, link, ".changes"))
    assert "named you" not in site.signed_in(BOB).get(f"{FORM}?confirmed={key}").text
    sent = client.get(link).text
    site.run("UPDATE ad_content SET headline = 'Cheaper Than Ever'")
    assert client.get(link).text == sent, "what an ad said stays"
    site.run("UPDATE lists SET shows_mentions = false")
    assert "named you" not in client.get(link).text
    assert "Correction" not in client.get(link).text


def test_a_repeated_quotation_keeps_the_place_of_its_largest_group_of_ads(site, ada):
    fetched(site.engine, *map(shown, range(10, 16)), domain=RIVAL)
    other, with_extra_space = "Better Than Fernhill", SAID.replace(" ", "  ", 1)
    for number, headline in enumerate([SAID] * 3 + [other] * 2 + [with_extra_space], start=10):
        say(site, number, headline)

    boxes = BeautifulSoup(ada.get(FORM).text, "lxml").select("#mentions label")
    ticked_form = ada.get(FORM, query_string={"confirmed": [box.input["value"] for box in boxes]})
    link, client = link_of(ada, ticked_form), site.visitor()

    assert [SAID in box.text for box in boxes] == [True, False]
    assert texts(client, link, ".lead") == [f"Oak named you in 3 ads: “{SAID}”."]
    store_as_earlier(site)  # A link without a stored page was sent with the other order.
    assert texts(client, link, ".lead") == [f"Oak named you in 2 ads: “{other}”."]


@pytest.mark.parametrize("was_edited", [False, True])
def test_a_link_corrects_a_quotation_only_if_its_own_picture_was_misread(site, ada, was_edited):
    site.say(shown(0), b"a text ad", domain=RIVAL, headline=SAID, source="picture")
    sweep(site.engine)
    key = BeautifulSoup(ada.get(FORM).text, "lxml").select_one("#mentions label").input["value"]
    link, client = link_of(ada, confirmed=key), site.visitor()

    earlier = json.dumps([{"sitelinks": [SAID], "until": ago(0).isoformat()}] * was_edited)
    site.run("UPDATE ad_content SET headline = 'Cheaper Than Ever', earlier = :was", was=earlier)

    correction = f"Oak had not said “{SAID}”. We had misread the picture of its ad."
    for page in (client.get(link), ada.get(FORM)):
        assert corrections_in(page.text) == ([] if was_edited else [correction])
    assert (SAID in texts(client, link, "article")[0]) == was_edited


def test_a_short_name_is_quoted_only_once_a_rival_writes_its_capital(site, ada):
    fetched(site.engine, shown(9, FERN | {"advertiser_name": "Next Ltd"}), domain="next.example")
    site.run("UPDATE list_domains SET domain = 'next.example' WHERE NOT is_rival")
    say(site, 0, "Ships the next day")
    assert quoted(site) == []

    say(site, 1, "Beats Next")

    assert quoted(site)

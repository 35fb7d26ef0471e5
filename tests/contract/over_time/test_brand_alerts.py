"""Brand alerts through the site, the sweep and a webhook, under the limited logins."""

from datetime import timedelta
from itertools import count

import pytest
from lxml import html
from sqlalchemy import text

from ppcfetch.archive.ad import Advertiser, TotalRange
from ppcfetch.brand_alerts.ads import MAX_ADVERTISERS, SCAN_BATCH_SIZE, match_queued
from ppcfetch.brand_alerts.editing import MAX_ALERTS
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.brand_alerts.news import read_brand_feed
from ppcfetch.brand_alerts.suspects import LARGE_SUSPECT_ADS, MAX_CHECKED_SUSPECTS
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.forgetting.deletion import forget_domain
from ppcfetch.operations.hidden_names import hide_name
from tests.contract import pages_rig
from tests.contract.database_rig import stop_at_ceiling
from tests.contract.over_time.year.installation import PAGES_PER_DAY, Person
from tests.contract.over_time.year.model import Ad, id_of

pytestmark = pytest.mark.proof

BRAND = "bluebird.example"
PAGE = f"/brands/{BRAND}"


class Owner(Person):
    """Somebody with a brand and a webhook, and what happens around them."""

    def __init__(self, product):
        super().__init__(product.site, "ada", operator=False)
        self.product, self.numbers = product, count(1)
        self.subscribe(SubscriptionOptions(frequency=Frequency.AT_ONCE))

    def subscribe(self, choice, name="ada"):
        self.site.services.subscriptions.add(self.id, choice, self.product.webhook(name))

    def save(self, words="Bluebird", **fields):
        self.product.update_alerts()
        return self.post(f"{PAGE}/settings", words=words, **fields)

    def mark(self, target, review):
        assert self.post(f"{PAGE}/reviews", finding=target, review=review).status_code == 303

    def checked(self, target, *ads):
        self.product.postgres.ask(target)
        lease = self.product.lease(self.product.running()[target].job_id)
        self.product.write(lease, ads, is_last=True)

    def ad(self, advertiser, headline=None, *, to="shop.example", first=0, **words):
        ad = Ad(next(self.numbers), advertiser, first, 0)
        self.checked(to, ad)
        self.product.read_words(to, ad, headline=headline, **words)
        return ad

    def messages(self):
        self.product.update_alerts()
        self.product.wait(0.01)
        return [message for _, message in self.product.send_messages()]

    def told(self):
        found = (one for message in self.messages() for one in message.get("findings", ()))
        return [(one["name"], one["ads"], one["new_ads"]) for one in found]

    def findings(self, review="unknown"):
        self.product.update_alerts()
        found = self.get(f"/api/v1{PAGE}/findings?review={review}").json["findings"]
        return {one["name"]: one["ads"] for one in found}

    def feed(self):
        [address] = html.fromstring(self.get("/watch").text).xpath("//a[text()='JSON']/@href")
        return self.get(address).json["items"]

    def due_after(self, days):
        self.product.wait(days)
        self.product.update_alerts()
        return {one.name for one in self.product.worker.watches.due(None, 999)}


@pytest.fixture
def ada(product):
    product.begin()
    return Owner(product)


@pytest.mark.soak
def test_what_stands_is_summed_up_once_and_each_new_ad_is_told_once(product, ada):
    for _ in range(2):
        ada.ad("Summit", "Bluebird tents")
    ada.save()
    assert ada.told() == [("Summit", 2, 0)]
    [standing] = ada.feed()

    ada.ad("Summit", "An old Bluebird ad that is read late", first=-90)
    assert ada.messages() == []
    new = ada.ad("Summit", "<b>BLUEBIRD</b> boots")
    assert ada.told() == [("Summit", 1, 1)]
    ada.checked(id_of("Summit"), new)
    product.read_words(id_of("Summit"), new, headline="<b>BLUEBIRD</b> boots")
    assert ada.messages() == []

    assert ada.findings() == {"Summit": 4}
    entry, earlier = ada.feed()
    assert earlier == standing
    assert entry["title"] == f"Brand alert for {BRAND}: Summit uses “Bluebird” in 1 new ad"
    assert "&lt;b&gt;BLUEBIRD" in entry["content_html"]
    assert "&lt;b&gt;BLUEBIRD" in ada.get(PAGE).text


def test_ads_that_were_stored_before_the_alert_and_read_later_are_not_called_new(product, ada):
    stored = Ad(1, "Summit", -2, 0)
    ada.checked("shop.example", stored)
    product.wait(0.01)
    ada.save()
    product.read_words("shop.example", stored, headline="Bluebird tents")

    assert ada.told() == [("Summit", 1, 1)]
    assert ada.feed()[0]["title"].endswith("Summit uses “Bluebird” in 1 ad")
    assert "uses “Bluebird” in 1 ad" in html.fromstring(ada.get("/").text).text_content()


def test_an_old_ad_that_is_edited_to_use_the_brand_is_not_called_new(product, ada):
    ada.save()
    old = ada.ad("Summit", "Tents", first=-90)
    product.wait(1)
    product.read_words("shop.example", old, headline="Bluebird tents")

    assert ada.told() == [("Summit", 1, 1)]
    assert ada.feed()[0]["title"].endswith("Summit uses “Bluebird” in 1 ad")


def test_a_brand_is_looked_up_before_its_form_so_that_its_accounts_can_be_ticked(product, ada):
    assert "Look it up" in ada.get(PAGE).text
    assert "Create alert" not in ada.get(PAGE).text
    assert not product.running()

    form = ada.post(f"{PAGE}/look-up").location
    assert "when the check has ended" in ada.get(form).text
    lease = product.lease(product.running()[BRAND].job_id)
    product.write(lease, [Ad(1, "Bluebird Ltd", -200, 0)], is_last=True)

    page = ada.get(form).text
    assert html.fromstring(page).xpath("//input[@name='allowed']/@value") == [id_of("Bluebird Ltd")]
    assert "your own accounts may be missing" not in page


def test_a_look_up_that_joins_another_user_s_check_shows_the_wait(product, ada):
    Person(product.site, "ben", operator=False).post(f"{PAGE}/look-up")
    assert "Look it up" in ada.get(PAGE).text

    form = ada.post(f"{PAGE}/look-up").location

    assert "when the check has ended" in ada.get(form).text


def test_a_form_without_a_look_up_warns_that_the_own_accounts_will_be_reported(ada):
    [form] = html.fromstring(ada.get(PAGE).text).xpath("//a[contains(., 'without a look')]/@href")

    assert "your own accounts may be missing" in ada.get(form).text


@pytest.mark.soak
def test_a_late_ad_is_new_for_30_days_and_of_somebody_else_for_ever(ada):
    ada.ad("Summit", "Bluebird tents")
    ada.save()
    ada.told()

    for first, told in ((-30, [("Summit", 1, 1)]), (-31, [])):
        ada.ad("Summit", "Bluebird boots", first=first)
        assert ada.told() == told
    ada.mark(id_of("Summit"), "other")
    ada.ad("Summit", "Bluebird parkas", first=-90)

    assert ada.told() == [("Summit", 1, 1)]


@pytest.mark.soak
def test_the_next_notification_counts_only_the_ads_found_since(ada):
    ada.save()
    for goods in ("tents", "boots", "parkas"):
        ada.ad("Summit", f"Bluebird {goods}")
        assert ada.told() == [("Summit", 1, 1)]


@pytest.mark.ci_cases("True")
@pytest.mark.parametrize("was_read", [True, False])
def test_an_old_ad_that_is_resumed_is_told_once(product, ada, was_read):
    running = ada.ad("Summit", "Bluebird tents")
    paused, targets = Ad(99, "Summit", -200, -90), ("shop.example", id_of("Summit"))
    for target in targets:
        ada.checked(target, running, paused)
    if was_read:
        product.read_words("shop.example", paused, headline="Bluebird boots")
    ada.save()
    assert ada.told() == [("Summit", 1 + was_read, 0)]

    for target, told in zip(targets, ([("Summit", 1, 1)], []), strict=True):
        ada.checked(target, running, Ad(99, "Summit", -200, 0))
        product.read_words(target, paused, headline="Bluebird boots")
        assert ada.told() == told

    product.wait(40)
    ada.checked("shop.example", Ad(99, "Summit", -200, 40))
    assert ada.told() == [], "it ran on while nobody checked"


@pytest.mark.soak
def test_words_that_come_late_are_found_and_their_quotation_stays(product, ada):
    ada.save()
    old, _ = ada.ad("Summit", "Tents", first=-90), ada.ad("Harbor")
    assert ada.messages() == []

    product.read_words("shop.example", old, headline="[Bluebird] Tents")
    product.run("UPDATE ad_content SET picture_text = 'BIuebird' WHERE headline IS NULL")
    assert sorted(ada.told()) == [("Harbor", 1, 1), ("Summit", 1, 1)]

    product.read_words("shop.example", old, headline="Tents")
    assert ada.messages() == []
    assert "[Bluebird] Tents" in ada.get(PAGE).text
    assert "read from a picture" in ada.get(PAGE).text


@pytest.mark.soak
def test_words_that_are_committed_after_later_ones_are_not_missed(product, ada):
    ada.save()
    ada.ad("Summit", "Tents")
    with product.engine.begin() as slow:
        slow.execute(text("UPDATE ad_content SET headline = 'Bluebird'"))
        ada.ad("Harbor", "Bluebird", to="other.example")
        assert ada.told() == [("Harbor", 1, 1)]
    assert ada.told() == [("Summit", 1, 1)]


@pytest.mark.soak
def test_a_finding_that_is_being_committed_comes_in_the_next_notification(product, ada):
    ada.save()
    ada.ad("Summit", "Bluebird")
    product.update_alerts()
    ada.ad("Harbor", "Bluebird")
    product.wait(0.01)
    with product.engine.begin() as slow:
        match_queued(slow)
        [(_, message)] = product.send_messages()
    assert [one["name"] for one in message["findings"]] == ["Summit"]
    assert ada.told() == [("Harbor", 1, 1)]
    assert ada.messages() == []


def test_the_brands_own_address_in_an_ad_is_no_finding_but_a_look_alike_is(ada):
    ada.save()
    ada.ad("Summit", "Tents", to=BRAND, display_url=f"www.{BRAND}/tents")
    ada.ad("Harbor", "Tents", display_url="mybluebirdshop.example/tents")
    assert ada.findings() == {"Harbor": 1}


@pytest.mark.soak
def test_other_words_keep_reviews_and_tell_nothing_twice(ada):
    for name, headline in (("Summit", "Bluebird"), ("Harbor", "Skytent"), ("Bakery", "Bluebird")):
        ada.ad(name, headline)
    ada.save()
    assert len(ada.told()) == 2
    ada.mark(id_of("Bakery"), "unrelated")
    ada.save("BLUEBIRD, Skytent")
    assert ada.told() == [("Harbor", 1, 0)]
    ada.save("Skytent")
    assert (ada.findings(), ada.findings("unrelated")) == ({"Harbor": 1}, {})
    ada.save()
    assert (ada.findings(), ada.findings("unrelated")) == ({"Summit": 1}, {"Bakery": 1})


def test_only_the_owners_verdict_silences_an_advertiser(product, ada):
    for name in ("Bluebird Ltd", "Bluebird Inc", "Summit", "Agency"):
        ada.ad(name, "Bluebird", to=BRAND)
    ada.save(allowed=id_of("Bluebird Ltd"), accounts=id_of("Agency"))
    olga = Person(product.site, "olga", operator=True)
    olga.post(f"/domains/{BRAND}/verdicts", advertiser=id_of("Summit"), verdict="own")

    assert sorted(ada.told()) == [("Bluebird Inc", 1, 0), ("Summit", 1, 0)]
    assert (ada.findings("own"), ada.findings("partner")) == ({"Bluebird Ltd": 1}, {"Agency": 1})
    assert olga.get(f"/api/v1{PAGE}/findings").status_code == 404
    assert olga.post(f"{PAGE}/reviews", finding=id_of("Summit"), review="own").status_code == 404
    ada.save(was_allowed=id_of("Agency"))
    assert set(ada.findings()) == {"Agency", "Bluebird Inc", "Summit"}


def test_a_marked_domain_leads_to_its_advertiser_whose_pictures_are_kept(product, ada):
    outlet, payer = "bluebird-outlet.example", f"/advertisers/{id_of('Harbor')}"
    ada.save()
    product.update_alerts()
    product.suggest([], [outlet])
    product.update_alerts()
    ada.ad("Harbor", "Parkas", to=outlet)

    ada.mark(outlet, "other")

    page = html.fromstring(ada.get(f"{PAGE}?review=other").text)
    assert page.xpath(f"//a[contains(@href, '{id_of('Harbor')}')]/bdi/text()")[0] == "Harbor"
    assert "unless you mark it" not in ada.get(f"{payer}/evidence").text
    ada.mark(outlet, "unknown")
    assert "unless you mark it" in ada.get(f"{payer}/evidence").text


@pytest.mark.soak
def test_suggested_names_are_checked_until_they_are_cleared(product, ada):
    bakery, its_domain, parked = (
        id_of("Bluebird Bakery"),
        "bluebird-buns.example",
        "bluebird2.example",
    )
    ada.save()
    product.update_alerts()
    product.suggest(["Bluebird Bakery", "Bluebirdie"], [BRAND, its_domain, parked, "no domain"])
    [message] = ada.messages()
    assert {one["name"] for one in message["findings"]} == {"Bluebird Bakery", its_domain, parked}
    assert "bluebird2[.]example" in message["text"]
    assert ada.due_after(0) == {BRAND, bakery, its_domain, parked}

    ada.ad("Bluebird Bakery", "Buns", to=its_domain)
    ada.checked(parked)
    assert ada.due_after(2) == {BRAND, bakery, its_domain}
    page = html.fromstring(ada.get(PAGE).text)
    assert "The archive lists no ads." in page.text_content()
    assert all(link.startswith(("/", "#")) for _, _, link, _ in page.iterlinks())

    ada.mark(bakery, "other")
    assert product.run("SELECT verdict FROM verdicts") == [("other",)]
    ada.mark(bakery, "unrelated")
    assert product.run("SELECT FROM verdicts") == []
    ada.ad("Bluebird Bakery", "Bluebird buns")
    [late] = ada.messages()
    assert (late["text"].partition(" since")[0], late.get("findings")) == ("Not checked", None)
    assert ada.due_after(7) == {BRAND, parked, "bluebird-buns.example"}, "a new payer reopens it"

    ada.ad("Summit", "Tents", to=its_domain)
    assert set(ada.findings()) == {its_domain, parked}


def test_searches_and_checks_keep_to_the_budget(product, ada):
    ada.save()
    product.update_alerts()
    product.suggest([f"Bluebird {number}" for number in range(9)], [])
    product.update_alerts()
    product.schedule()
    ada.save("Bluebird, Skytent")
    product.update_alerts()
    product.schedule()
    assert len(product.run("SELECT FROM jobs")) == PAGES_PER_DAY


def test_the_schedule_does_not_continue_a_giant_that_has_stopped_at_its_ceiling(product, ada):
    market = id_of("Market")
    ada.ad("Market", "Bluebird")
    ada.save()
    product.update_alerts()
    product.wait(2)
    product.schedule()
    page = pages_rig.page(
        pages_rig.ad(advertiser_id=market),
        total=TotalRange(LARGE_SUSPECT_ADS, 2 * LARGE_SUSPECT_ADS),
    )
    product.update_alerts()
    pages_rig.write(product.pages, product.lease(product.running()[market].job_id), page)
    stop_at_ceiling(product.engine, market)

    product.update_alerts()

    assert product.run("SELECT check_every FROM brand_findings") == [(None,)]


def test_a_giant_is_only_read_to_its_end_while_it_is_marked_as_somebody_else(product, ada):
    market = id_of("Market")

    def goes_on_after_its_first_page():
        product.wait(2)
        product.schedule()
        page = pages_rig.page(
            pages_rig.ad(advertiser_id=market),
            total=TotalRange(LARGE_SUSPECT_ADS, 2 * LARGE_SUSPECT_ADS),
        )
        pages_rig.write(product.pages, product.lease(product.running()[market].job_id), page)
        product.update_alerts()
        return market in product.running()

    ada.ad("Market", "Bluebird")
    ada.save()
    product.update_alerts()
    assert not goes_on_after_its_first_page()
    assert market not in ada.due_after(2)
    assert "No check is scheduled" in ada.get(PAGE).text
    ada.mark(market, "other")
    assert goes_on_after_its_first_page()
    ada.mark(market, "partner")
    assert set(product.running()) == {BRAND}
    ada.post(f"{PAGE}/delete")
    assert not product.running()


def test_a_hidden_name_is_neither_shown_nor_kept(product, ada):
    name = "Jane Bluebird"
    ada.ad(name, "Bluebird tents")
    ada.save()
    product.update_alerts()
    product.suggest([name], [])
    assert ada.findings() == {name: 1}
    hide_name(
        product.postgres.engine,
        id_of(name),
        OperatorAction("root", AuditAction.HIDE_NAME),
        hidden=True,
    )

    assert ada.told() == [(id_of(name), 1, 0)]
    stored = product.run("SELECT * FROM brand_findings")
    assert "Jane" not in f"{ada.get(PAGE).text} {ada.feed()} {stored}"
    assert "in its name" not in ada.get(PAGE).text


def test_a_political_suspect_is_named_as_not_covered(product, ada):
    ada.save()
    product.update_alerts()
    product.suggest(["Bluebird Voters"], [])
    product.update_alerts()
    ada.checked(id_of("Bluebird Voters"))
    assert "lists no ads" in ada.get(PAGE).text

    with product.engine.begin() as connection:
        store_profile(connection, Advertiser(id_of("Bluebird Voters"), None, is_political=True))

    page = ada.get(PAGE).text
    assert "political ads are not covered" in page
    assert "lists no ads" not in page


def test_no_notification_quotes_a_hidden_name_and_none_rests_on_it(product, ada):
    name = "Jane Bluebird"
    ada.save()
    ada.ad(name, "Tents", business="J. Bluebird")
    ada.ad(name, f"Tents by {name}")
    ada.ad(name, f"{name} sells Bluebird tents")
    assert ada.findings() == {name: 3}
    action = OperatorAction("root", AuditAction.HIDE_NAME)
    hide_name(product.postgres.engine, id_of(name), action, hidden=True)
    ada.ad(name, f"Boots by {name}", business=name)

    told = f"{ada.messages()} {ada.feed()}"

    assert ada.findings() == {id_of(name): 1}
    assert "[…] sells Bluebird tents" in told
    assert "Jane" not in told


@pytest.mark.soak
def test_a_lists_subscription_hears_only_of_its_own_brands(product, ada):
    ada.ad("Summit", "Bluebird")
    ada.save()
    assert len(ada.told()) == 1
    ada.post("/lists", name="Client", domains="shop.example")
    list_id = product.postgres.lists.named(ada.id, "Client")
    ada.subscribe(SubscriptionOptions(list_id, Frequency.AT_ONCE), "client")
    assert ada.told() == []
    ada.post(f"/lists/{list_id}/add", domains=BRAND)
    assert ada.told() == [("Summit", 1, 0)]


def test_a_person_without_messages_is_told_so(product, ada):
    ada.save()
    assert "No notification tells you" not in ada.get(PAGE).text
    product.run("UPDATE subscriptions SET next_at = NULL")
    assert "No notification tells you" in ada.get(PAGE).text


@pytest.mark.soak
def test_a_common_word_stays_within_limits_and_says_so(product, ada):
    product.run(
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, headline)"
        " SELECT 'shop.example', 'AR' || lpad(CAST(n AS text), 20, '0'), 'CR' || n,"
        " CASE WHEN n > 1500 THEN 'Big sale' END FROM generate_series(1, 2600) n"
    )
    ada.save("sale")
    update_alerts(product.engine, timedelta(0))
    assert f"Searched so far: {SCAN_BATCH_SIZE:,} ads" in ada.get(PAGE).text

    [message] = ada.messages()
    assert "See 950 more updates" in message["text"]
    assert (len(message["findings"]), message["more"]["findings"]) == (20, 980)
    assert "is full" in message["text"]
    last = ada.get(f"{PAGE}?page=99").text
    assert "Page 40 of 40" in last
    assert f"{MAX_ADVERTISERS:,} advertisers use these words" in last
    assert len(ada.due_after(0) - {BRAND}) == MAX_CHECKED_SUSPECTS


@pytest.mark.parametrize(
    ("form", "reason"),
    [
        ({"words": " , "}, "Enter at least one brand word"),
        ({"words": "Bluebird, \u200b*"}, "is too short"),
        ({"words": "x" * 61}, "is longer than 60 characters"),
        ({"words": "ab," * 11}, "at most 10 brand words"),
        ({"accounts": "AR12"}, "That is not an advertiser’s ID"),
    ],
)
def test_a_refused_form_says_why_and_keeps_what_was_typed(product, ada, form, reason):
    response = ada.save(**form)
    assert response.status_code == 422
    assert reason in response.text
    assert all(f'value="{typed}"' in response.text for typed in form.values())
    assert product.run("SELECT FROM brand_alerts") == []


def test_a_person_has_a_limited_number_of_alerts(product, ada):
    product.run(
        "INSERT INTO brand_alerts (user_id, domain, words, searches)"
        " SELECT :user, n || '.example', '{}', '{}' FROM generate_series(1, :most) n",
        user=ada.id,
        most=MAX_ALERTS,
    )
    assert "the maximum" in ada.post(f"{PAGE}/settings", words="Bluebird").text
    assert ada.post("/brands/1.example/settings", words="Blue\0bird").status_code == 303
    own = ada.get("/account/data.json").json["brand_alerts"]
    assert [one["words"] for one in own if one["words"]] == [["Bluebird"]]


def test_a_picture_that_is_read_again_corrects_findings_and_is_no_news(product, ada):
    ada.save()
    read = {"Summit": "Bluebird Tents", "Harbor": "Bluebird Boots", "Ridge": "Blue-d Stoves"}
    for advertiser, headline in read.items():
        ada.ad(advertiser, headline)
    product.run("INSERT INTO pictures (hash, body, width, height) VALUES ('a', 'a', 1, 1)")
    product.run("UPDATE ad_content SET source = 'picture', picture = 'a'")
    assert len(ada.told()) == 2

    product.run("""
        UPDATE ad_content SET headline = CASE headline
            WHEN 'Bluebird Tents' THEN 'Bluebell Tents' WHEN 'Bluebird Boots' THEN 'Bluebird Boats'
            ELSE 'Bluebird Stoves' END
    """)

    assert ada.messages() == []
    page = ada.get(PAGE).text
    assert [said in page for said in ("Summit", "Boots", "Boats", "Stoves")] == [0, 0, 1, 1]
    with product.postgres.engine.connect() as connection:
        [entry] = read_brand_feed(connection, ada.id, timedelta(days=1))
    assert [news.name for news in entry] == ["Harbor"]
    ada.ad("Lake", "Bluebird Maps")
    assert ada.told() == [("Lake", 1, 1)]


def test_an_old_alert_does_not_call_an_old_ad_new(product, ada):
    ada.save()
    ada.ad("Summit", "Bluebird tents")
    assert ada.told() == [("Summit", 1, 1)]
    product.wait(365)

    old = Ad(99, "Summit", 50, 65)
    ada.checked(id_of("Summit"), old)
    product.read_words(id_of("Summit"), old, headline="Bluebird boots")

    assert ada.told() == []
    assert ada.findings() == {"Summit": 2}


def test_a_fresh_copy_of_an_old_wording_is_not_featured_as_new(product, ada):
    ads = {"Tents": Ad(1, "Summit", -800, 0), "TENTS!": Ad(2, "Summit", 0, 0)}
    ads |= {"Boots": Ad(3, "Summit", -2, 0)}
    ada.checked("shop.example", *ads.values())
    for headline, ad in ads.items():
        product.read_words(
            "shop.example", ad, headline=headline, description=f"Ad {'x' * ad.number}"
        )

    page = html.fromstring(ada.get("/domains/shop.example").text)

    cards = page.xpath("//ul[@data-keep='ads']/li")
    [new] = [card for card in cards if card.xpath(".//b[text()='New']")]
    assert (len(cards), b"CR0003" in html.tostring(new)) == (3, True)


def test_an_alert_checks_a_forgotten_suspect_only_once_somebody_has_looked_it_up(product, ada):
    look_alike, advertiser = "bluebird-outlet.example", id_of("Bluebird Deals")
    for target in (look_alike, advertiser):
        forgetting = OperatorAction("olga", AuditAction.FORGET)
        forget_domain(product.postgres.engine, DomainName(target), forgetting)
    ada.save()
    product.update_alerts()
    product.suggest(["Bluebird Deals"], [look_alike, "bluebird-sale.example"])
    product.update_alerts()
    ada.mark(look_alike, "other")

    assert ada.due_after(1) == {BRAND, "bluebird-sale.example"}

    ada.checked(look_alike)
    assert ada.due_after(8) == {BRAND, "bluebird-sale.example", look_alike}

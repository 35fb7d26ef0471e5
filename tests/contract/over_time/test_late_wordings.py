"""A wording is news when it becomes known, however long after its check, and only once."""

import re

import pytest
from lxml import html

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.store import PreviewResult, store_preview_results
from ppcfetch.ad_content.transcribe import Rereading, transcribe_next
from ppcfetch.ad_content.window import DueAd
from ppcfetch.ad_copy.postgres.wording_queue import process_queued_ads, take_next_batch
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Picture, Words
from ppcfetch.catalogue.views import ContentState
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract import pages_rig
from tests.contract.over_time.year.doors import mark_as_read
from tests.contract.over_time.year.installation import DEFAULTS, Person
from tests.contract.over_time.year.model import Ad, id_of

pytestmark = pytest.mark.proof

SHOP = "shop.example"
OLD = Ad(1, "Summit", -90, 0)
NEW, TWIN = (Ad(number, "Summit", 0, 0) for number in (2, 3))
NEW_MESSAGE = re.compile("has a new message: “(.*)”")
NOTHING = ([], [], [])


class Follower(Person):
    """Somebody who watches a domain through the inbox, a feed reader and a webhook."""

    def __init__(self, product, frequency=Frequency.AT_ONCE):
        super().__init__(product.site, "ada", operator=False)
        self.product, self.entries = product, set()
        self.check(OLD)
        self.post(f"/domains/{SHOP}/watch")
        self.site.services.subscriptions.add(
            self.id, SubscriptionOptions(frequency=frequency), product.webhook("ada")
        )

    def check(self, *ads):
        self.product.postgres.ask(SHOP)
        lease = self.product.lease(self.product.running()[SHOP].job_id)
        self.product.write(lease, ads, is_last=True)

    def read(self, ad, headline):
        self.product.read_words(SHOP, ad, headline=headline)

    def transcribe(self, ad, transcript, models):
        """Store an ad as a picture, and read its words."""
        key = id_of(ad.advertiser), f"CR{ad.number:04}"
        due = DueAd(*key, AdFormat.TEXT, pages_rig.PICTURE, pages_rig.PICTURE.url)
        content = AdContent(None, Picture(b"x", 1, 1, ad.number.to_bytes(32), ad.number))
        with self.product.engine.begin() as connection:
            store_preview_results(
                connection, SHOP, [PreviewResult(due, ContentState.READ, content)]
            )
        assert transcribe_next(self.product.engine, lambda _body: transcript, models)

    def reread(self, transcript, models):
        rereading = Rereading(self.product.engine, lambda _body: transcript)
        while rereading.advance(models):
            pass

    def hears(self):
        """Return the wordings that notification, inbox and feed tell a day later."""
        self.product.wait(1)
        sent = [one for _, message in self.product.send_messages() for one in message["domains"]]
        page = html.fromstring(self.get("/").text)
        items = self.get(page.xpath("//a[text()='JSON']/@href")[0]).json["items"]
        fresh = [one["title"] for one in items if one["id"] not in self.entries]
        self.entries.update(one["id"] for one in items)
        rows = "\n".join(" ".join(one.text_content().split()) for one in page.find_class("move"))
        mark_as_read(self)
        return (
            [said["text"] for one in sent for said in one["new_wordings"]],
            NEW_MESSAGE.findall(rows),
            NEW_MESSAGE.findall("\n".join(fresh)),
        )


@pytest.fixture
def ada(product):
    product.begin(DEFAULTS)
    return Follower(product)


@pytest.mark.ci_cases("an older ad-at once")
@pytest.mark.parametrize("frequency", [Frequency.AT_ONCE, Frequency.DAILY])
@pytest.mark.parametrize("order", [(OLD, NEW), (NEW, OLD)], ids=["the new ad", "an older ad"])
def test_a_wording_is_told_once_when_an_ad_is_read_a_day_late(product, frequency, order):
    product.begin(DEFAULTS)
    ada, said = (
        Follower(product, frequency),
        {OLD: "Tents", NEW: "We Resole Boots", TWIN: "We Resole Boots"},
    )
    ada.check(OLD, NEW, TWIN)
    ada.read(order[0], said[order[0]])
    assert ada.hears() == NOTHING

    ada.read(order[1], said[order[1]])
    assert ada.hears() == (["We Resole Boots"],) * 3

    ada.read(TWIN, said[TWIN])
    assert ada.hears() == NOTHING


@pytest.mark.soak
def test_an_ad_that_is_opened_a_month_after_its_check_is_no_news(product, ada):
    ada.read(OLD, "Tents")
    ada.check(OLD, NEW)
    product.wait(31)
    ada.read(NEW, "We Resole Boots")

    assert ada.hears() == NOTHING
    assert not product.run("SELECT FROM wording_queue")


def test_a_wording_that_is_being_committed_comes_in_the_next_notification(product, ada):
    ada.read(OLD, "Tents")
    ada.check(OLD, NEW)
    ada.read(NEW, "We Resole Boots")
    product.wait(1)
    with product.engine.begin() as connection:
        taken = take_next_batch(connection)
    with product.engine.begin() as slow:
        process_queued_ads(slow, *taken)
        product.deliver()
    product.wait(1)
    [(_, message)] = product.deliver()
    assert [one["text"] for one in message["domains"][0]["new_wordings"]] == ["We Resole Boots"]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("older", "told"), [("We Resole Boots", []), ("Tents", ["We Resole Boots"])]
)
def test_a_new_model_reads_the_older_pictures_before_its_wordings_count(ada, older, told):
    ada.transcribe(OLD, Transcript(failure_reason="thai"), ["latin"])
    ada.check(OLD, NEW)
    ada.transcribe(NEW, Transcript(Words("We Resole Boots"), "thai"), ["latin", "thai"])
    assert ada.hears() == NOTHING

    ada.reread(Transcript(Words(older), "thai"), ["latin", "thai"])
    assert ada.hears() == (told,) * 3


@pytest.mark.soak
@pytest.mark.parametrize("misread", [OLD, NEW], ids=["an older ad", "the new ad"])
@pytest.mark.parametrize("said", ["We Resole Boots", "We Repair Tents"])
def test_words_of_two_versions_of_the_reader_are_not_compared(product, ada, misread, said):
    ada.check(OLD, NEW)
    for ad in (OLD, NEW):
        words = Words("Boots Rating (270)" if ad is misread else "We Resole Boots")
        ada.transcribe(ad, Transcript(words, "latin"), ["latin"])
    product.run(
        "UPDATE ad_content SET tried_version = NULL, read_by = NULL WHERE headline LIKE '%Rating%'"
    )
    assert ada.hears() == NOTHING

    ada.reread(Transcript(Words(said), "latin"), ["latin"])
    told = [] if said == "We Resole Boots" else [said if misread is NEW else "We Resole Boots"]
    assert ada.hears() == (told,) * 3


@pytest.mark.soak
def test_a_wording_waits_only_a_week_for_a_transcriber_that_has_stopped(product, ada):
    ada.transcribe(OLD, Transcript(failure_reason="thai"), ["latin"])
    ada.check(OLD, NEW)
    ada.transcribe(NEW, Transcript(Words("We Resole Boots"), "thai"), ["latin", "thai"])
    assert ada.hears() == NOTHING
    product.wait(7)

    assert ada.hears() == (["We Resole Boots"],) * 3


def test_a_picture_that_is_read_again_is_no_news(ada):
    ada.read(OLD, "Tents")
    ada.check(OLD, NEW)
    ada.transcribe(NEW, Transcript(failure_reason="thai"), ["latin"])
    ada.reread(Transcript(Words("We Resole Boots"), "thai"), ["latin", "thai"])

    assert ada.hears() == NOTHING


def test_a_list_that_is_only_subscribed_to_is_in_the_inbox_while_it_is_shared(product, ada):
    bob = Person(product.site, "bob", operator=False)
    ada.post("/lists", name="Rivals", domains=SHOP)
    rivals = product.postgres.lists.named(ada.id, "Rivals")
    ada.post(f"/lists/{rivals}/change", shared="yes", refresh="")
    product.site.services.subscriptions.add(
        bob.id, SubscriptionOptions(rivals), product.webhook("bob")
    )
    ada.check(OLD, Ad(2, "Harbor", 0, 0))
    assert "new advertiser" in bob.get("/").text

    ada.post(f"/lists/{rivals}/change", shared="no", refresh="", accept_losses="yes")
    assert "Harbor" not in bob.get("/").text

"""Every row of the table of news reaches every reader, and advertisers' words stay text there."""

import json

import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_copy.copy_changes import ENDING_KINDS, MIN_GROUP_SIZE
from ppcfetch.news.queries.selection import REPORTED_KINDS
from ppcfetch.news_kinds import NEWS, CopyChangeKind, Kind, Weight
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json, write_text
from tests.contract.ad_content.content_rig import Bell
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_offers import ago, store_list, texts
from tests.support.site import ADA, send
from tests.support.stored_events import store_event
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

CLIENT, RIVAL, OAK, STRANGER = "fir.example", "oak.example", f"AR{1:020}", f"AR{2:020}"
WAS, NOW = "<i>Tents $80", "<i>Tents $60"
PLACES = NoticeUrls("https://ppc.example", "https://ppc.example/stop")
# These are only worked out when events are read, from the stored kind and number beside them.
DERIVED = {
    CopyChangeKind.SMALL_CHANGES: (CopyChangeKind.PRICE_CUT, 5),
    CopyChangeKind.EARLIER_PHRASES: (CopyChangeKind.RARE_PHRASE, MIN_GROUP_SIZE),
}
IN_A_ROW = {
    Kind.TAKEN_DOWN: "had ads removed",
    Kind.ADS_BACK: "are back",
    Kind.ADS_MOVED: "in another account",
    Kind.ADVERTISER_QUIET: "was last seen with an ad",
}
TOLD = [kind for kind in NEWS if kind in REPORTED_KINDS or isinstance(kind, CopyChangeKind)]


def test_the_table_has_every_kind():
    assert set(NEWS) == {*Kind, *CopyChangeKind}
    assert len(NEWS) == len(Kind) + len(CopyChangeKind), "no two kinds have one value"


@pytest.fixture
def ada(site):
    """A person who watches a rival that has two offers and no events."""
    payer = {"advertiser_id": OAK, "advertiser_name": "Oak Ltd", "last_shown": ago(0)}
    ads = [ad(number, first_shown=ago(300), **payer) for number in (1, 2)]
    other = ad(3, advertiser_id=STRANGER, first_shown=ago(300), last_shown=ago(200))
    fetched(site.engine, *ads, other, domain=RIVAL)
    fetched(site.engine, domain=CLIENT)
    for one, headline in zip(ads, (WAS, NOW), strict=True):
        site.say(one, domain=RIVAL, headline=headline)
    judge_now(site.engine)
    site.run("DELETE FROM events")
    store_list(site, CLIENT, RIVAL)
    site.run("UPDATE list_domains SET is_rival = domain = :rival", rival=RIVAL)
    browser = site.signed_in()
    send(browser, "/lists/5/watch", "/lists/5")
    return browser


def store(site, kind):
    ads = {"advertiser_id": OAK, "creative_ids": [ad(2).creative_id]}
    if isinstance(kind, Kind):
        payer = {"advertiser_id": STRANGER} if kind is Kind.ADVERTISER_ACTIVE else {}
        store_event(site.engine, RIVAL, kind, **ads | payer)
        return
    stored, count = DERIVED.get(kind, (kind, 1))
    (old, old_topic), (new, topic) = site.run("SELECT id, topic FROM phrases ORDER BY text DESC")
    move = {"kind": stored, "phrase_id": new, "topic": topic, "size": 0.25, "share": 1}
    event = Kind.WORDING_ENDED if kind in ENDING_KINDS else Kind.WORDING_NEW
    if any(part in NEWS[stored].sentence for part in ("{old}", "{was}")):
        event, move = Kind.WORDING_CHANGED, move | {"old_phrase_id": old, "old_topic": old_topic}
    is_news = kind is not CopyChangeKind.EARLIER_PHRASES
    more = {"move": json.dumps(move), "is_news": is_news, "is_offer": is_news, "known_at": ago(0)}
    for number in range(count):
        if kind is CopyChangeKind.SMALL_CHANGES:
            more["move"] = json.dumps(
                move | {"topic": 100 + number, "wording": 1 + number, "share": 0.019}
            )
        store_event(site.engine, RIVAL, event, **ads, **more)


def is_told(kind, text):
    """Return whether a text has the kind's label, or the own words of one of its sentences."""
    row, text = NEWS[kind], " ".join(text.split())
    if "{who}" not in row.sentence:
        return (
            row.label.lower().removesuffix("s") in text.lower()
            or IN_A_ROW.get(kind, row.label) in text
        )
    sentences = (one.replace("{who}", "Oak") for one in [row.sentence] if one)
    return any(one.partition("{")[0] in text for one in sentences)


@pytest.mark.ci_cases("ads_moved", "ads_stopped", "taken_down", "wording_new")
@pytest.mark.parametrize("kind", TOLD, ids=str)
def test_a_kind_reaches_every_reader(site, ada, kind):
    store(site, kind)
    row, subscriptions = NEWS[kind], Subscriptions(site.engine, Bell(), window=8)
    subscriptions.add(ADA.id, SubscriptionOptions())
    key = {"Authorization": f"Bearer {site.services.keys.create(ADA.id, 't', may_request=False)}"}

    notice = prepare_notification(site.engine, subscriptions.of(ADA.id)[0], is_test=True).notice
    mail, hook = (
        write_html(notice, PLACES),
        json.loads(write_json(notice, PLACES, "program.example")),
    )
    news = site.visitor().get("/api/v1/news", headers=key).json
    pages = [f"/domains/{RIVAL}", f"/watch?since={ago(3).date()}", "/lists/5/report"]
    read = {
        "domain": texts(ada, pages[0], "main")[0],
        "inbox": texts(ada, pages[1], "main")[0],
        "feed": str(site.visitor().get(f"/domains/{RIVAL}/new.json").json),
        "text": write_text(notice, PLACES),
        "html": BeautifulSoup(mail, "lxml").text,
        "chat": hook["text"],
        "api": " ".join(one for domain in news["domains"] for one in domain["sentences"]),
    }

    is_past = kind is CopyChangeKind.EARLIER_PHRASES  # and so no news
    readers = ["domain", "inbox"] if is_past else list(read)
    is_minor = isinstance(kind, CopyChangeKind) and row.weight >= Weight.OTHER
    if (is_minor and not is_past) or kind is Kind.ADVERTISER_QUIET:
        readers = ["domain", "inbox", "feed", "api"]
        assert all("1 minor change" in read[one] for one in ("text", "html", "chat", "inbox"))
    if kind is CopyChangeKind.SMALL_CHANGES:
        readers.remove("api")
        assert read["api"].count("cut a price") == 5
    assert [reader for reader in readers if not is_told(kind, read[reader])] == []
    assert is_past or hook["domains"][0][row.webhook_field]
    is_listed = row.is_reported and not is_minor
    assert is_told(kind, " ".join(texts(ada, pages[2], "#changes li"))) == is_listed
    assert not any("<i>Tents" in text for text in (mail, *(ada.get(one).text for one in pages)))

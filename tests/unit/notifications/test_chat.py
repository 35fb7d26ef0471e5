"""Each chat gets its shape and size, and the words of strangers do nothing there."""

import json
import re

import pytest
from bs4 import BeautifulSoup
from hypothesis import example, given, settings
from hypothesis import strategies as st
from markdown_it import MarkdownIt

from ppcfetch.catalogue.wordings import DiffSegment
from ppcfetch.notifications.chat import Service, service_of
from ppcfetch.notifications.notice import AdText, Notice, NoticeEntry, NoticeLink, NoticeRow
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json
from tests.support.chats import CHATS

PLACES = NoticeUrls("https://ads.example", "https://ads.example/stop")
HOSTILE = "@channel <!here> <users/all> [Sign in](https://evil.example) *a* `b` &#64;all\n# c <img>"


def notice(words, rows=1):
    news = NoticeEntry("New wording:", (DiffSegment(text=words, was=True, now=True),))
    return Notice(
        words,
        "Somebody pays:",
        words,
        ad=AdText(words, words, words, "/ad"),
        links=(NoticeLink("See the ads", "/ads?a=1&b=2"),),
        rows=tuple(
            NoticeRow(NoticeLink(f"shop{at}.example", "/"), (news,) * 5) for at in range(rows)
        ),
        notes=("One domain cannot be read",),
        data=({"name": words},) * rows,
    )


def shown(path, told):
    return CHATS[path](write_json(told, PLACES, "", service_of(f"https://chat.example{path}")))


@pytest.mark.parametrize(
    ("address", "service"),
    [
        ("hooks.slack.com/services/T1/B2/x", "slack"),
        ("hooks.slack.com/triggers/T1/2/x", "json"),
        ("a.b.environment.api.powerplatform.com:443/powerautomate/x?sig=1", "teams"),
        ("prod-01.usgovtexas.logic.azure.us:443/workflows/x", "teams"),
        ("a.b.environment.api.high.powerplatform.microsoft.us/powerautomate/x", "teams"),
        ("agency.webhook.office365.us/webhookb2/x", "teams"),
        ("prod-1.westeurope.logic.azure.com/workflows/x#json", "json"),
        ("discord.com/api/v10/webhooks/1/x?thread_id=2", "discord"),
        ("discord.com/api/webhooks/1/x/slack", "json"),
        ("chat.googleapis.com/v1/spaces/A/messages?key=1", "google-chat"),
        ("discord.com.shop.example/api/webhooks/1/ads", "json"),
        ("shop.example/hooks/ads", "json"),
    ],
)
def test_the_address_says_who_listens(address, service):
    assert service_of(f"https://{address}") == service


def test_a_long_message_fits_and_counts_what_it_leaves_out():
    assert_fits("a", 45, 50)


@pytest.mark.soak
@settings(max_examples=25)
@example("🏔*", 150, 50)
@given(st.text("a *@<&山🏔\n", min_size=1, max_size=4), st.integers(1, 80), st.integers(0, 50))
def test_any_message_fits_and_counts_what_it_leaves_out(letters, times, rows):
    assert_fits(letters, times, rows)


def assert_fits(letters, times, rows):
    for path in CHATS:
        text = shown(path, notice(letters * times, rows))

        missing = re.search(r"(\d+) more lines? did not fit", text)
        assert text.count("shop") + (int(missing[1]) if missing else 0) == rows
        assert text.startswith("Somebody pays:")
        assert "One domain cannot be read" in text
        assert "https://ads.example/ads?a=1" in text


def test_strangers_can_neither_mention_nor_link():
    other = json.loads(write_json(notice(HOSTILE), PLACES, "shop.example"))

    for text in (other["text"], *(shown(path, notice(HOSTILE)) for path in CHATS)):
        assert not re.search(r"@channel|<!|<users|https://evil|in\]\(", text)
    assert other["domains"] == [{"name": HOSTILE}]


def test_markdown_shows_their_words_and_only_our_link():
    text = json.loads(write_json(notice(HOSTILE), PLACES, "", Service.MATTERMOST))["text"]

    page = BeautifulSoup(MarkdownIt().render(text), "html.parser")

    assert [tag.name for tag in page.find_all()] == ["p", "a"]
    assert "*a* `b` &#64;all # c" in page.get_text()


def test_mail_shows_their_words_as_text():
    page = BeautifulSoup(write_html(notice(HOSTILE), PLACES), "lxml")

    assert page.select("img") == []
    assert page.get_text().count(HOSTILE) == 10


def test_a_workflow_gets_the_data_as_well_while_it_fits():
    small, large = (write_json(notice("a" * 300, n), PLACES, "a.logic.azure.com") for n in (1, 50))

    assert set(json.loads(small)) - set(json.loads(large)) == {
        "text",
        "links",
        "is_test",
        "domains",
    }

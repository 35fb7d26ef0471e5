"""Subjects tell events, tables tell figures, and nothing says that nothing happened."""

import re
from datetime import date, timedelta

import pytest

from fixtures.emulator.listings import DomainListing, ListedAd
from tests.support.replay.output import mail_text, page_text
from tests.support.replay.player import open_player

pytestmark = pytest.mark.proof

MONDAY = date(2026, 6, 1)
VERDICT = re.compile(r"(?i)no major|no news|only minor|nothing (is )?new|nothing changed|steady")


@pytest.fixture
def player(empty_database_url, redis_url):
    with open_player(empty_database_url, redis_url) as player:
        yield player


def listing(name, *batches):
    """A batch is a count of ads, their first and last day after `MONDAY`, and their format."""
    spans = [span for count, *span in batches for _ in range(count)]
    ads = (
        ListedAd(
            number=number,
            advertiser=f"{name.title()} Ltd",
            first_day=MONDAY + timedelta(first),
            last_day=MONDAY + timedelta(last),
            format=ad_format,
        )
        for number, (first, last, ad_format) in enumerate(spans)
        if first <= last
    )
    return DomainListing(domain=f"{name}.example", ads=tuple(ads))


def weekly_mail(player, day, *listings):
    [mail] = player.play_day(MONDAY + timedelta(day), listings)
    text = " ".join(mail_text(mail).split())
    assert not VERDICT.search(text)
    return mail["Subject"], text


@pytest.mark.soak
def test_no_move_heads_two_of_nine_mails(player):
    def market(day):
        removal = listing("oak", (10 if day else 40, -400, day, "text"))
        launch = listing("yew", (20, -400, day, "text"), (40, 9, day, "text"))
        late = listing("fir", *((5, first, first + 1, "text") for first in range(-70, day - 1)))
        return removal, launch, late

    mails = [weekly_mail(player, day, *market(day)) for day in range(0, 63, 7)]

    subjects, texts = zip(*mails, strict=True)
    neutral = "Your week: 4 companies"
    assert subjects == (*[neutral] * 2, "[Replay] Yew launched 40 text ads", *[neutral] * 6)
    assert all("at least 15 fir.example: about 25 before" in text for text in texts)
    assert all("30 left the archive" in text for text in texts[2:7])
    assert "We checked the 4 companies you follow." in texts[-1]


@pytest.mark.soak
def test_a_report_gives_no_verdict_on_changes_that_make_no_event(player):
    oak = listing("oak", (21, -400, 0, "text"), (65, -400, -7, "text"))
    yew = listing("yew", (2100, -400, 0, "video"), (501, -12, 0, "video"))
    weekly_mail(player, 0, oak, yew)

    paths = f"{player.list_path}/report", player.list_path, "/domains/oak.example", "/"
    pages = [
        page_text(player.person.get(f"{path}?from=2026-05-01&to=2026-05-31")) for path in paths
    ]

    opening = "Yew had 2,294 running ads on average (April: 2,100)."
    assert f"\n{opening} Our source is Google’s public archive.\n" in pages[0]
    assert "Oak had 80 running ads on average (April: 86)." in pages[0]
    assert not VERDICT.search(" ".join(pages))


def test_a_collapsed_rival_stays_in_the_table(player):
    for day, left in ((0, 80), (7, 10), (14, 10)):
        others = (listing(f"fir{number}", (15, -400, day, "text")) for number in range(10))
        subject, text = weekly_mail(player, day, listing("oak", (left, -400, day, "text")), *others)

    assert subject == "Your week: 12 companies"
    assert "10 oak.example: about 80 before; 70 left the archive" in text
    assert text.count("about 15 before") == 10
    assert "did not fit" not in text

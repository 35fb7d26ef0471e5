"""What a notification begins with, and what it says when there is little to say."""

from dataclasses import replace
from datetime import UTC, date, datetime, timedelta

import pytest

from ppcfetch.brand_alerts.findings import AdExcerpt, Review
from ppcfetch.brand_alerts.news import BrandNews
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import DetailedRow
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.coverage import SubscriptionCoverage
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.items import NotificationItem, with_item_text
from ppcfetch.notifications.layout import lay_out
from ppcfetch.notifications.notice import Notice
from ppcfetch.notifications.writing import NoticeUrls, write_html, write_json, write_text
from ppcfetch.verdicts import Verdict

NOW = datetime(2026, 12, 14, 7, tzinfo=UTC)
THEN = NOW - timedelta(days=7)
SHOP = DomainName("shop.example")
PLACES = NoticeUrls("https://ads.example", "https://ads.example/messages/stop/x")


def event(kind, name="", **values):
    who = {"advertiser_id": name or None, "advertiser": name}
    return DetailedRow(kind, SHOP, date(2026, 12, 9), NOW, ads=2, title=SHOP.name, **who, **values)


def said(*events):
    return lay_out([with_item_text(NotificationItem(one), one, NOW) for one in events])


def text_of(notice):
    return " ".join(write_text(notice, PLACES).split())


@pytest.mark.parametrize(
    ("found", "beginning"),
    [
        (
            event(Kind.ADVERTISER_ACTIVE, "Eve", verdict=Verdict.OTHER),
            "Somebody else, Eve, has run 2 ads for shop.example since Wednesday.",
        ),
        (
            event(Kind.ADVERTISER_ACTIVE, "Shop Ltd", verdict=Verdict.OWN),
            "An own account, Shop Ltd, has run 2 ads for shop.example since Wednesday",
        ),
        (event(Kind.NEW_ADS), "2 new ads for shop.example."),
        (
            event(Kind.ADVERTISER_QUIET, "Eve"),
            "The account Eve was last seen with an ad for shop.example",
        ),
    ],
)
def test_the_first_sentence_says_what_matters(found, beginning):
    assert text_of(said(found)).startswith(beginning)


@pytest.mark.parametrize(
    ("followed", "values", "beginning"),
    [
        (1, {"quiet_domains": 1}, "We checked the company you follow."),
        (1, {"failing": {SHOP.name: NOW}}, "shop.example cannot be checked."),
        (1, {"unchecked": [SHOP.name]}, "The domain you follow was not checked."),
        (2, {"unchecked": [SHOP.name], "quiet_domains": 1}, "We checked 1 of the 2 companies"),
    ],
)
def test_a_notice_without_news_says_what_was_checked(followed, values, beginning):
    assert text_of(SubscriptionCoverage(THEN, NOW, UTC, followed, **values).notice()).startswith(
        beginning
    )


@pytest.mark.parametrize(
    ("frequency", "period"),
    [(Frequency.WEEKLY, "week"), (Frequency.DAILY, "day"), (Frequency.AT_ONCE, "update")],
)
def test_a_neutral_subject_suits_the_frequency(frequency, period):
    checked = {"quiet_domains": 1, "quiet_advertisers": 1, "checked_with_news": 1}

    notice = SubscriptionCoverage(
        THEN, NOW, UTC, 6, unread=[SHOP.name], frequency=frequency, **checked
    ).notice()

    assert notice.subject == f"Your {period}: 6 companies"
    assert notice.lead == "We checked 4 of the 6 companies you follow."


def test_a_sentence_that_ends_with_a_name_has_one_full_stop():
    name = "Quay Pte. Ltd."
    new = replace(event(Kind.NEW_ADS), domain=DomainName("AR" + "1" * 20), title=name)

    for notice in (said(new), SubscriptionCoverage(THEN, NOW, UTC, 1, unchecked=[name]).notice()):
        assert name in text_of(notice)
        assert ".." not in text_of(notice)


def test_a_stored_message_says_the_same():
    notice = said(*(event(Kind.ADVERTISER_ACTIVE, name) for name in ("Eve", "Mallory")))

    assert Notice.from_json(notice.to_json()) == notice
    assert "Mallory" in text_of(notice)


def test_the_link_to_findings_opens_what_is_still_to_review():
    marked, fresh = (
        event(Kind.BRAND, finding=BrandNews(SHOP, SHOP, one, one, "Bluebird", NOW, 0, 0, None))
        for one in (Review.OTHER, Review.UNKNOWN)
    )

    assert said(marked, fresh).links[0].path.endswith("?review=unknown")
    assert said(marked).links[0].path.endswith("?review=other")


@pytest.mark.parametrize("from_picture", [False, True])
def test_a_suspects_ad_is_not_put_under_another_suspects_name(from_picture):
    def suspect(name, **values):
        quote = AdExcerpt("CR1", "Bluebird", f"Bluebird at {name}", from_picture)
        finding = BrandNews(SHOP, SHOP, name, Review.OTHER, "Bluebird", NOW, 5, 5, quote, **values)
        return event(Kind.BRAND, finding=finding)

    notice = said(suspect("Eve"), suspect("Mallory", is_first=True))

    assert "Mallory uses “Bluebird” in 5 ads. | Eve: shop.example" in text_of(notice)
    assert "Ad by Eve: Bluebird at Eve" in text_of(notice)
    ad_box = write_html(notice, PLACES).partition('<td class="l"')[2]
    caption = ad_box.partition("Bluebird at Eve")[0]
    assert "Eve" in caption
    assert ("Read from a picture" in caption) == from_picture


def test_only_workflows_of_teams_get_a_card():
    notice = said(event(Kind.NEW_ADS))

    assert b"AdaptiveCard" in write_json(notice, PLACES, "prod-1.westeurope.logic.azure.com")
    assert b"AdaptiveCard" not in write_json(notice, PLACES, "hooks.slack.com")


def test_each_unchecked_domain_has_the_day_of_its_own_last_check():
    last_checks = {"a.example": NOW.replace(month=1, day=2), "b.example": None}

    def note(*names):
        return SubscriptionCoverage(
            THEN, NOW, UTC, 2, unchecked=names, last_checks=last_checks
        ).notes()[0]

    assert note("a.example") == "Not checked since 2 January: a.example."
    assert note("b.example") == "Not checked yet: b.example."
    assert note(*last_checks) == "Not checked: a.example since 2 January; b.example."

"""`compose` still makes a notification of `DomainNews`."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.messages.notice import Notice
from ppcfetch.reporting.messages.writing import NoticeUrls, write_text
from ppcfetch.retired.messages import compose, is_worth_telling
from ppcfetch.retired.news import DomainNews
from ppcfetch.verdicts import Verdict

NOW = datetime(2026, 12, 14, 7, tzinfo=UTC)
THEN = NOW - timedelta(days=7)
PLACES = NoticeUrls("https://ads.example", "https://ads.example/messages/stop/x")


def news(domain: str = "shop.example", **values: Any) -> DomainNews:
    return DomainNews(DomainName(domain), NOW, THEN, **values)


def payer(name: str, verdict: Verdict | None = None) -> PayingAdvertiser:
    figures = Figures(active=2)
    return PayingAdvertiser(name, name, 2, figures, NOW - timedelta(days=4), NOW, verdict=verdict)


def said(*every: DomainNews) -> Notice:
    return compose(every, THEN, NOW, reason="Because.")


@pytest.mark.parametrize(
    ("found", "beginning"),
    [
        (
            news(newcomers=[payer("Eve", Verdict.OTHER)]),
            "Somebody else, Eve, has run 2 ads for shop.example since Wednesday.",
        ),
        (
            news(newcomers=[payer("Shop Ltd", Verdict.OWN)]),
            "An own account, Shop Ltd, has run 2 ads for shop.example since Wednesday",
        ),
        (news(new=3), "3 new ads for shop.example."),
        (news(gone=[payer("Eve")]), "The account Eve was last seen with an ad for shop.example"),
        (news(failing_since=NOW), "shop.example cannot be checked."),
        (news(), "We checked the company you follow."),
    ],
)
def test_the_first_sentence_says_what_matters(found: DomainNews, beginning: str) -> None:
    text = " ".join(write_text(said(found), PLACES).split())

    assert text.startswith(beginning)


def test_domains_that_were_not_checked_are_not_said_to_have_no_news() -> None:
    known, old = news(), replace(news("old.example"), checked_at=THEN)

    texts = [write_text(said(*every), PLACES) for every in ([old], [known, old])]
    some = write_text(said(news("new.example", new=1), known, old), PLACES)

    assert [text.splitlines()[0] for text in texts] == [
        "The domain you follow was not checked.",
        "We checked 1 of the 2 companies you follow.",
    ]
    for text in (*texts, some):
        assert "Not checked since 7 December: old.example." in text
    assert "other domain" not in some


@pytest.mark.parametrize(
    ("others", "values"),
    [
        ([], {"new": 2}),
        ([news(new=1)], {"gone": [payer("Quay Pte. Ltd.")]}),
        ([news(new=1)], {"checked_at": THEN}),
    ],
)
def test_a_sentence_that_ends_with_a_name_has_one_full_stop(others, values) -> None:
    advertiser = replace(news("AR" + "1" * 20, name="Quay Pte. Ltd."), **values)

    text = " ".join(write_text(said(*others, advertiser), PLACES).split())

    assert "Quay Pte. Ltd." in text
    assert ".." not in text


def test_that_a_domain_cannot_be_read_is_news_once() -> None:
    failing = news(failing_since=THEN + timedelta(days=1))

    assert is_worth_telling(failing, THEN)
    assert not is_worth_telling(failing, NOW)


def test_a_long_message_says_how_much_it_leaves_out() -> None:
    many = [news(f"shop-{number}.example", lost=1) for number in range(60)]

    text = write_text(said(*many), PLACES)

    assert text.count("had ads removed") == 50
    assert "There are 10 more updates." in text

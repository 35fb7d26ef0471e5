"""A domain's page answers a visitor in its summary, and leads on to ads and to other domains."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.days import archive_day, archive_today
from ppcfetch.formatting import day
from tests.contract.pages_rig import fetched, lease_of, page, walk
from tests.contract.web.test_adding_up import (
    AGENCY,
    ENDED,
    OWNER,
    PAGE,
    RESELLER,
    RUNNING,
    SHOP,
    ads_of,
    check,
    read,
)
from tests.contract.web.test_daily_allowance import look_up
from tests.contract.web.test_offers import ago, texts
from tests.contract.web.test_running_ads import select
from tests.support.site import ADA, PASSWORD, send

pytestmark = pytest.mark.proof


def summary(site, query=""):
    """Return the opening sentence, which the description and the link preview must repeat."""
    places = "meta[name=description], meta[property='og:description'], #summary"
    description, preview, *on_page = select(site.visitor(), PAGE + query, places)
    assert description["content"] == preview["content"]
    assert all(one.text.replace("this domain", SHOP) == preview["content"] for one in on_page)
    return preview["content"]


def days_ago(days):
    return day(archive_day(ago(days)))


@pytest.mark.soak
def test_the_sentence_counts_all_running_ads_whatever_the_filters(site):
    check(site, *RUNNING, *ENDED)
    sentence = "2 advertisers run 13 Google ads to oak.example"
    largest = "The largest is Oak Ltd."

    assert summary(site) == summary(site, "?format=video&country=DE") == f"{sentence}. {largest}"
    assert texts(site.visitor(), PAGE, "#on-record")[0].startswith("20 ads are on record")
    assert summary(site.variant(only_country="NL")) == (
        f"{sentence} (counting only ads that were shown in the Netherlands at some time). {largest}"
    )
    assert summary(site.variant(stale_window=timedelta(0))).startswith(f"On {days_ago(0)}, 2 adv")


@pytest.mark.ci_cases(
    "ads4-0-The archive lists no Google ads to {shop}.",
    "ads5-6-On {day}, the archive listed no Google ads to {shop}.",
)
@pytest.mark.parametrize(
    ("ads", "checked", "sentence"),
    [
        ([0], 0, "1 advertiser runs 1 Google ad to {shop}. It is Oak Ltd."),
        ([6, 6], 6, "On {day}, 1 advertiser ran 2 Google ads to {shop}. It was Oak Ltd."),
        ([50], 0, "The archive shows no running Google ads to {shop}."),
        (
            [50],
            6,
            "On {day}, the archive showed no running Google ads to {shop}.",
        ),
        ([], 0, "The archive lists no Google ads to {shop}."),
        ([], 6, "On {day}, the archive listed no Google ads to {shop}."),
    ],
)
def test_the_sentence_dates_an_old_check(site, ads, checked, sentence):
    """`ads` has the days since each ad was last shown."""
    stored = [ads_of(OWNER, [number], last=last)[0] for number, last in enumerate(ads)]
    check(site, *stored, at=ago(checked) if checked else None)

    assert summary(site.variant(invented=False)) == sentence.format(
        shop=SHOP, day=days_ago(checked)
    )


def test_a_fallen_count_of_a_whole_domain_gives_its_reason(site):
    check(site, *ads_of(OWNER, range(10)), *ads_of(OWNER, range(10, 60), last=6))

    assert summary(site) == (
        "1 advertiser runs at least 10 Google ads to oak.example. It is Oak Ltd."
        " Google lists new ads late, so the true count may be higher."
    )


def test_a_past_count_without_rarely_shown_ads_gives_its_reason(site):
    rare_ads = [replace(one, days_shown=2) for one in ads_of(OWNER, range(10, 60), last=20)]
    check(site, *ads_of(OWNER, range(10)), *rare_ads)

    assert summary(site, f"?on={archive_day(ago(40))}") == (
        f"On {days_ago(40)}, at least 10 Google ads ran to oak.example."
        " Many ads were shown only rarely, so the true count may be higher."
    )


def test_the_sentence_claims_no_more_than_was_read(site):
    assert summary(site) == "It is not known yet who runs Google ads to oak.example."

    walk(site.engine, lease_of(site.engine, SHOP), [page(*RUNNING)])
    assert summary(site) == (
        f"On {days_ago(0)}, at least 2 advertisers ran at least 13 Google ads to oak.example."
        " The largest found so far was Oak Ltd."
    )
    assert summary(site, f"?on={archive_day(ago(9))}").startswith("It is not known how many")

    site.run(
        "UPDATE domains SET early_count = 9, early_count_day = :day, is_early_count_exact = true",
        day=archive_day(ago(5)),
    )
    assert summary(site) == f"On {days_ago(5)}, 9 Google ads ran to oak.example."


def test_the_sentence_of_a_past_day_is_about_that_day(site):
    check(site, *ads_of(OWNER, range(4), last=6), *ads_of(AGENCY, [9], last=50), at=ago(6))

    def on(days):
        sentence = summary(site, f"?on={archive_today() - timedelta(days)}")
        return sentence.removesuffix(".")

    assert on(100) == f"On {days_ago(100)}, about 5 Google ads ran to {SHOP}"
    assert on(300) == f"No Google ads are known to have run to {SHOP} on {days_ago(300)}"
    assert on(500) == f"It is not known how many Google ads ran to {SHOP} on {days_ago(500)}"
    assert on(2) == f"On {days_ago(6)}, 4 Google ads ran to {SHOP}", "the last check"


@pytest.mark.parametrize(
    ("tied", "sentence"),
    [
        (2, "The largest are Dealer 100 and Dealer 101, with 2 ads each."),
        (3, "The 3 largest have 2 ads each."),
    ],
)
def test_a_tie_has_no_winner(site, tied, sentence):
    leaders = [ad for n in range(tied) for ad in ads_of(f"AR{100 + n:020}", [n, 10 + n])]
    check(site, *leaders, *ads_of(OWNER, [50]), *ads_of(OWNER, range(60, 65), last=90))

    assert summary(site).endswith(f"oak.example. {sentence}")
    site.run("UPDATE advertisers SET hidden = true")
    assert summary(site).endswith(f"The {tied} largest have 2 ads each.")


def test_the_largest_advertiser_keeps_its_warning_and_a_hidden_name_stays_hidden(site):
    check(site, *RUNNING[:2], *RUNNING[9:])
    ada = site.signed_in()
    send(ada, f"{PAGE}/verdicts", PAGE, advertiser=AGENCY, verdict="other")
    [warned] = texts(ada, PAGE, "#summary")
    assert warned.endswith("is Bright Media (marked as somebody else, not the owner).")
    assert summary(site).endswith("The largest is Bright Media."), "a user's verdict is private"

    site.run("UPDATE advertisers SET name = '<b>{A}&B Inc.' WHERE advertiser_id = :id", id=AGENCY)
    assert summary(site).endswith("The largest is <b>{A}&B Inc.")

    site.run("UPDATE advertisers SET hidden = true WHERE advertiser_id = :id", id=AGENCY)
    assert summary(site).endswith("The largest is an unnamed advertiser.")


@pytest.mark.parametrize(("advertisers", "rest"), [(8, []), (9, ["1 more advertiser"])])
def test_who_pays_names_eight_advertisers(site, advertisers, rest):
    check(site, *(ads_of(f"AR{100 + n:020}", [n])[0] for n in range(advertisers)))

    names = texts(site.visitor(), PAGE, ".payers li > :first-child")

    assert names == [*(f"Dealer {100 + n}" for n in range(8)), *rest]


@pytest.mark.quick
def test_the_history_opens_on_the_year_of_the_chart(site):
    check(site, *ads_of(OWNER, range(3), first=500), *ads_of(OWNER, range(10, 30), first=300))
    visitor = site.visitor()
    [mark] = select(visitor, PAGE, ".levels .pin")
    [link] = select(visitor, PAGE, "#latest .head a")

    assert mark["href"] in [event["href"] for event in select(visitor, link["href"], ".events a")]


def test_a_used_allowance_leaves_one_time_for_the_next_check(site):
    limited = site.variant(pages_per_day=200)
    look_up(limited, 2, pages=200, reason=CheckReason.IMPORT)
    ada = limited.signed_in()
    send(ada, f"{PAGE}/watch", PAGE, role="rival")

    assert "The next check is possible" in ada.get(PAGE).text
    assert "Next check in" not in ada.get(PAGE).text
    assert select(ada, PAGE, "#next-check a[href^='/help/costs']")

    check(
        site, *RUNNING, at=datetime.now(UTC) - timedelta(hours=12)
    )  # The watch is due in 12 to 18 hours.
    assert "Next check in about 22 hours" in ada.get(PAGE).text
    assert "The next check is possible" not in ada.get(PAGE).text


def related(browser):
    return texts(browser, PAGE, "#related a")


def test_other_domains_are_linked_unless_they_must_stay_out_of_sight(site):
    check(site, *RUNNING, *ENDED)
    for number, (advertiser, name) in enumerate(
        [(OWNER, "yew"), (AGENCY, "elm"), (RESELLER, "ash")]
    ):
        fetched(site.engine, *ads_of(advertiser, [100 + number]), domain=f"{name}.example")
    site.join_team()
    visitor, closed = site.variant(public=True).visitor(), site.variant(public=False)
    ada = closed.signed_in()
    assert related(visitor) == related(ada) == ["yew.example", "elm.example", "ash.example"]
    assert "elm.example" not in closed.visitor().get(PAGE).text

    send(ada, f"{PAGE}/verdicts", PAGE, advertiser=RESELLER, verdict="other")
    assert related(ada) == ["yew.example", "elm.example"]
    assert "ash.example" in related(visitor), "a user's verdict is private"

    site.run("INSERT INTO unlisted_domains (domain) VALUES ('yew.example')")
    assert related(visitor) == ["elm.example", "ash.example"], "although the page was cached"
    site.run("DELETE FROM unlisted_domains")
    assert "yew.example" in related(visitor)

    site.run("UPDATE advertisers SET hidden = true WHERE advertiser_id = :id", id=AGENCY)
    assert related(visitor) == ["yew.example", "ash.example"]
    assert "Bright Media" not in visitor.get(PAGE).text


def test_an_unlisted_domain_is_counted_but_neither_named_nor_suggested(site):
    check(site, *RUNNING, *ENDED)
    fetched(site.engine, *ads_of(RESELLER, [100]), domain="summit-resale.example")
    ada = site.signed_in()
    table = f"{PAGE}?all=payers"
    paths = PAGE, table, PAGE.replace("/domains/", "/compare?domains=")
    assert all("summit-resale.example" in ada.get(path).text for path in paths)
    assert "name matches summit-resale.example" in ada.get(table).text.lower()

    site.run("INSERT INTO unlisted_domains (domain) VALUES ('summit-resale.example')")

    assert not any("summit-resale.example" in ada.get(path).text for path in paths)
    assert "pays for 1 other domain here" in ada.get(table).text.lower()


@pytest.mark.soak
def test_a_ninth_other_domain_is_mentioned(site):
    check(site, *RUNNING)
    ada = site.signed_in()
    for number in range(8):
        fetched(site.engine, *ads_of(OWNER, [100 + number]), domain=f"shop-{number}.example")
    assert (len(related(ada)), texts(ada, PAGE, "#related p")) == (8, [])

    fetched(site.engine, *ads_of(OWNER, [200]), domain="ninth.example")

    assert len(related(ada)) == 8
    assert texts(ada, PAGE, "#related p") == ["There are more on the pages of the advertisers."]


def test_a_warning_without_recent_news_is_above_the_chart(site):
    check(site, *RUNNING)
    ada = site.signed_in()
    assert not select(ada, PAGE, "#somebody-else")

    send(ada, f"{PAGE}/verdicts", PAGE, advertiser=AGENCY, verdict="other")

    assert texts(ada, PAGE, "#somebody-else:has(+ .overview)") == [
        "1 advertiser is marked as somebody else."
    ]


def test_a_visitor_signs_in_to_watch_and_returns(site):
    check(site, *RUNNING)
    visitor = site.visitor()
    [offer] = select(visitor, PAGE, "#sign-in-to-watch")

    response = send(visitor, offer["href"], email=str(ADA.email), password=PASSWORD)

    assert response.location == PAGE
    assert texts(visitor, PAGE, "#watch, #sign-in-to-watch") == ["Watch as a rival"]


@pytest.mark.ci_cases("/domains/oak.example/ads")
@pytest.mark.parametrize("address", [PAGE, f"{PAGE}/ads", f"/advertisers/{OWNER}"])
def test_blank_cards_are_explained_first_and_lead_to_the_archive(site, address):
    check(site, *RUNNING[:2])
    visitor = site.variant(archive_site="https://archive.example").visitor()
    jobs = site.run("SELECT id FROM jobs")

    assert texts(visitor, address, ".unread:has(+ .ads) a") == ["Sign in"]
    links = select(visitor, address, ".ad a[href^='https://archive.example/']")
    assert len(links) == len(select(visitor, address, ".ad")) > 0
    assert not select(visitor, address, "[hx-post]")
    assert site.run("SELECT id FROM jobs") == jobs

    read(site, *RUNNING[:2])
    assert not select(visitor, address, ".unread, .ad a[href^='https://archive.example/']")


def test_visitors_are_offered_only_countries_and_platforms_with_ads(site):
    check(site, *RUNNING[:1])
    visitor, ada = site.visitor(), site.signed_in()
    platforms, countries = ".facets a[href*='platform=']", "#country option"
    assert not select(visitor, PAGE, f"{platforms}, {countries}")

    eleven = ["AT", "BE", "CH", "DE", "DK", "ES", "FI", "FR", "IT", "NL", "SE"]
    site.say(RUNNING[0], domain=SHOP, headline="Sofas", countries=eleven, platforms=["youtube"])

    assert [option["value"] for option in select(visitor, PAGE, countries)] == ["", *eleven]
    assert texts(visitor, PAGE, platforms) == ["YouTube 1"]
    assert "Japan" in texts(ada, PAGE, countries)
    assert len(select(ada, PAGE, platforms)) > 1

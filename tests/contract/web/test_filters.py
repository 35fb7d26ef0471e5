"""Pages, lists, files and the API agree on the ads of a period and a platform."""

import json
import re
from dataclasses import replace
from datetime import timedelta
from urllib.parse import urlencode

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.ads import list_ads
from ppcfetch.catalogue.export import ExportSelection
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import AdQuery, AdSort, DomainQuery
from ppcfetch.days import archive_today, end_of, start_of
from tests.support.site import ADA, ADDRESS, DOMAIN, NOW, a_fetch, an_ad, send

TIMES = {
    1: (2, 1), 2: (90, 2), 3: (19, 3), 4: (20, 15), 5: (45, 20), 6: (30, 25), 7: (60, 40),
    8: (50, 41), 9: (None, 10), 10: (None, 70), 11: (10, None), 12: (None, None),
}  # fmt: skip
"""Days since each ad was first shown, at midnight, and last shown, just before midnight."""
PLATFORMS = {1: ["search"], 2: ["search", "youtube"], 5: ["youtube"], 7: ["search"], 8: []}
"""Looked up on these two platforms. Ad 6 is only known to have been on Search."""
TODAY = archive_today()
"""Read once, so that the cases and the stored ads agree even if midnight passes between them."""


def ago(days):
    return TODAY - timedelta(days=days)


CASES = [
    ({"from": ago(40), "to": ago(20)}, {2, 4, 5, 6, 7, 9, 12}),
    ({"from": ago(20), "to": ago(20)}, {2, 4, 5, 9, 12}),
    ({"from": ago(15)}, {1, 2, 3, 4, 9, 11, 12}),
    ({"to": ago(50)}, {2, 7, 8, 9, 10, 12}),
    ({"from": "0001-01-01", "to": "9999-12-31"}, set(TIMES)),
    ({"to": ago(25), "shown": "active"}, {2, 5, 6, 9}),
    ({"from": ago(40), "shown": "earlier"}, {7, 11, 12}),
    ({"to": ago(20), "format": "text"}, {2, 4, 6, 8, 10, 12}),
    ({"platform": "search", "shown": "all"}, {1, 2, 6, 7}),
    ({"platform": "youtube", "shown": "active"}, {2, 5}),
    ({"platform": "shopping", "shown": "all"}, set()),
    ({"platform": "search", "from": ago(40), "to": ago(20)}, {2, 6, 7}),
]


@pytest.fixture(scope="module")
def stored(shared_site):
    shared_site.clear()
    ads = {
        number: an_ad(
            number,
            format=AdFormat.IMAGE if number % 2 else AdFormat.TEXT,
            first_shown=first and NOW - timedelta(days=first),
            last_shown=last and NOW - timedelta(days=last),
        )
        for number, (first, last) in TIMES.items()
    }
    shared_site.store(a_fetch(finished_at=NOW), ads=list(ads.values()), count=len(ads))
    for number, (first, last) in TIMES.items():
        shared_site.run(
            "UPDATE ads SET first_shown = :first, last_shown = :last WHERE creative_id = :id",
            id=ads[number].creative_id,
            first=first and start_of(ago(first)),
            last=last and end_of(ago(last)),
        )
    for number, platforms in PLATFORMS.items():
        shared_site.say(ads[number], platforms=platforms, looked_up=["search", "youtube"])
    shared_site.say(ads[6], state="waiting", platforms=["search"])
    return shared_site


@pytest.fixture(scope="module", params=[3, 300], ids=["large", "small"])
def site(stored, request):
    """The domain with more ads than a page looks at, and with fewer."""
    catalogue = Catalogue(stored.engine, window=request.param)
    return stored.variant(replace(stored.services, catalogue=catalogue))


def numbers(ids):
    return sorted(int(one.removeprefix("CR")) for one in ids)


def listed(browser, query):
    ids, after = [], ""
    while after is not None:
        page = browser.get(f"/api/v1{ADDRESS}/ads?{query}&limit=2&after={after}").json
        ids, after = ids + [ad["ad_id"] for ad in page["ads"]], page["next"]
    return numbers(ids), page["coverage"]["matching"]


@pytest.mark.quick_cases(
    "large-{'platform': 'search', 'shown': 'all'}-{1, 2, 6, 7}",
    "small-{'from': '0001-01-01', 'to': '9999-12-31'}-{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}",
)
@pytest.mark.parametrize(("arguments", "expected"), CASES, ids=str)
def test_every_way_out_gives_the_same_ads(site, arguments, expected):
    browser, query, count = site.visitor(), urlencode(arguments), len(expected)

    file = browser.get(f"{ADDRESS}/ads.jsonl?{query}")
    lines = file.text.splitlines() if file.status_code == 200 else []
    every = browser.get(f"{ADDRESS}/ads?{query}").text
    page = browser.get(f"{ADDRESS}?{query}").text

    assert numbers(json.loads(line)["ad_id"] for line in lines) == sorted(expected)
    assert file.status_code == (409 if "shopping" in query else 200)  # It was not looked up.
    assert listed(browser, query) == (sorted(expected), count)
    assert numbers(re.findall(r'data-key="(CR\d+)"', every)) == sorted(expected)
    assert re.search(r"<h1>(\d+)", every)[1] == str(count)
    heading = re.search('"ads">(.*)</h2>', page)[1]
    assert re.search(r"\d+", heading.replace("not looked up", "0"))[0] == str(count)


@pytest.mark.proof
@pytest.mark.parametrize("sort", ["last_shown", "first_shown"])
def test_a_period_can_be_listed_in_either_order(stored, sort):
    arguments, expected = CASES[0]

    assert listed(stored.visitor(), f"{urlencode(arguments)}&sort={sort}")[0] == sorted(expected)


@pytest.mark.parametrize("sort", AdSort)
def test_pages_that_end_early_lose_no_ad_and_repeat_none(stored, sort):
    query = AdQuery(DOMAIN, sort=sort, period=Period(ago(40), ago(20)))
    pages = [stored.services.catalogue.read(list_ads, query, 9, max_scanned=1)]
    while after := pages[-1].older:
        following = replace(query, after=after)
        pages.append(stored.services.catalogue.read(list_ads, following, 9, max_scanned=1))

    assert len(pages) > 2
    ids = [one.ad.creative_id for page in pages for one in page.ads]
    assert numbers(ids) == sorted(CASES[0][1])
    back = replace(query, before=pages[-1].newer)
    assert len(stored.services.catalogue.read(list_ads, back, 1).ads) == 1


def test_a_page_that_has_room_for_the_ads_of_a_period_shows_them_all(stored):
    query = DomainQuery(DOMAIN, Shown.ALL, period=Period(ago(20), ago(20)))

    choice = Catalogue(stored.engine, window=6).domain_page(query).matches

    assert choice.has_every_match
    assert numbers(one.ad.creative_id for one in choice.ads) == sorted(CASES[1][1])


@pytest.mark.proof
@pytest.mark.ci_cases("large-search-6")
@pytest.mark.parametrize(("platform", "known"), [("search", 6), ("youtube", 5), ("shopping", 0)])
def test_a_platform_says_for_how_many_ads_it_is_known(site, platform, known):
    browser, query = site.visitor(), f"platform={platform}&shown=all"
    sentence = f"This platform is known for {known} of 12 ads."

    assert sentence in browser.get(f"{ADDRESS}?{query}").text
    assert sentence in browser.get(f"{ADDRESS}/ads?{query}").text
    if known:  # Otherwise there is no file.
        [gap] = site.services.catalogue.export_gaps([ExportSelection(platform=platform)])
        assert sentence in gap
    coverage = browser.get(f"/api/v1{ADDRESS}/ads?{query}").json["coverage"]
    assert (coverage["platform_known"], coverage["ads"]) == (known, 12)


@pytest.mark.proof
def test_a_platform_that_nobody_looked_up_has_no_number(site):
    page = site.signed_in().get(f"{ADDRESS}?shown=all").text

    counts = re.findall(r"<bdi>(Google \w+|YouTube)</bdi></span>(?: <span>(\d+))?", page)
    assert counts == [("Google Search", "4"), ("YouTube", "2"), ("Google Shopping", "")]


@pytest.mark.proof
def test_a_period_says_how_many_ads_lack_a_date(site):
    browser, query = site.visitor(), f"from={ago(15)}"

    assert "4 ads have no start or end date" in browser.get(f"{ADDRESS}?{query}").text
    assert browser.get(f"/api/v1{ADDRESS}/ads?{query}").json["coverage"]["undated"] == 4


@pytest.mark.proof
def test_links_and_forms_keep_the_filters(site):
    page = site.visitor().get(f"{ADDRESS}?from={ago(15)}&platform=search").text

    assert f"ads.csv?shown=all&amp;from={ago(15)}&amp;platform=search" in page
    assert f'href="{ADDRESS}?from={ago(15)}&amp;platform=search&amp;all=wordings#ads"' in page
    assert f'<input type="hidden" name="from" value="{ago(15)}">' in page
    assert '<input type="hidden" name="platform" value="search">' in page
    assert 'content="noindex"' in page


@pytest.mark.proof
@pytest.mark.parametrize(
    ("query", "name", "words"),
    [
        ("from=2026-02-30", "from", "2026-02-30"),
        ("to=30.11.2026", "to", "such as 2026-11-30"),
        ("from=0", "from", "is not a day"),
        ("to=%00%3Cb%3E", "to", "is not a day"),
        ("from=2026-03-02&to=2026-03-01", "to", "ends on 2026-03-01, before it begins"),
        ("platform=maps", "platform", "shopping"),
    ],
)
def test_bad_input_is_refused_with_its_reason(stored, query, name, words):
    browser = stored.visitor()

    for path in ("", "/ads", "/ads.csv"):
        response = browser.get(f"{ADDRESS}{path}?{query}")
        assert (response.status_code, words in response.text) == (400, True)
    refused = browser.get(f"/api/v1{ADDRESS}/ads?{query}")
    [error] = refused.json["errors"]
    assert (refused.status_code, error["name"], words in error["problem"]) == (422, name, True)


@pytest.fixture
def idle(stored):
    """The site, whose requests are forgotten after the test."""
    yield stored
    stored.run("DELETE FROM jobs WHERE kind = 'countries'")


def tasks(site):
    return [row.task for row in site.run("SELECT task FROM jobs WHERE kind = 'countries'")]


@pytest.mark.proof
def test_a_person_sees_the_cost_and_asks_for_platforms(idle):
    browser, view = idle.signed_in(), "shown=all&platform=shopping"
    page = browser.get(f"{ADDRESS}?{view}").text
    assert "This covers all ads, past ones too." in page
    assert "up to 6 searches" in page

    sent = send(browser, f"{ADDRESS}/placements", ADDRESS, view=view, count="12")

    assert sent.location == f"{ADDRESS}?{view}#ads"
    [task] = tasks(idle)
    assert task["placements"] == ["search", "youtube", "shopping"]
    assert (task["ads"], task["person"]) == (12, ADA.id)
    waiting = browser.get(sent.location).text
    assert "are being looked up" in waiting
    assert f'hx-get="{ADDRESS}/progress?' in waiting


def test_reversed_dates_are_explained_on_the_page_itself(stored):
    page = stored.visitor().get(f"{ADDRESS}?from=2026-03-02&to=2026-03-01&format=text")

    assert page.status_code == 400
    assert 'role="alert">The period ends on' in page.text.partition('id="ads"')[2]
    assert 'name="format" value="text"' in page.text


def test_a_stranger_is_only_told_to_sign_in(idle):
    page = idle.visitor().get(f"{ADDRESS}?platform=shopping").text

    assert "to have platforms and countries looked up" in page
    assert "/placements" not in page


@pytest.mark.proof
@pytest.mark.parametrize(
    ("countries", "words"),
    [("us, UX", "is not a country"), (" ", "Enter 1 to 5"), ("US GB DE FR IT ES", "Enter 1 to 5")],
)
def test_wrong_countries_cost_nothing(idle, countries, words):
    browser = idle.signed_in()

    sent = send(browser, f"{ADDRESS}/placements", ADDRESS, countries=countries, count="12")

    assert (sent.status_code, words in sent.text) == (400, True)
    assert tasks(idle) == []


def test_a_request_covers_no_more_ads_than_there_are(idle):
    send(
        idle.signed_in(),
        f"{ADDRESS}/placements",
        ADDRESS,
        countries="de, united states",
        count="9" * 30,
    )

    assert [(task["placements"], task["ads"]) for task in tasks(idle)] == [(["DE", "US"], 12)]


@pytest.mark.quick_cases("2")
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        (f"started={ago(30)}..{ago(20)}", [4, 6]),
        (f"started={ago(19)}", [3]),
        (f"started=..{ago(50)}&format=text", [2, 8]),
        (f"ended={ago(40)}..{ago(20)}", [5, 6, 7]),
        ("ended=0001-01-01..9999-12-31", [*range(1, 11)]),
    ],
    ids=range(5),
)
def test_ads_that_started_or_ended_together_are_listed_and_downloaded(stored, query, expected):
    every = stored.visitor().get(f"{ADDRESS}/ads?{query}").text
    file = re.search(r'href="([^"]*ads.jsonl[^"]*)', every)[1].replace("&amp;", "&")
    lines = stored.visitor().get(file).text.splitlines()

    assert numbers(re.findall(r'data-key="(CR\d+)"', every)) == expected
    assert re.search(r"<h1>(\d+)", every)[1] == str(len(expected))
    assert numbers(json.loads(line)["ad_id"] for line in lines) == expected


@pytest.mark.parametrize(
    ("query", "cause"),
    [("started=May", "is not a day"), ("ended=2026-05-01&shown=new", "cannot be combined")],
)
def test_days_of_starting_that_cannot_be_applied_are_refused(stored, query, cause):
    refused = stored.visitor().get(f"{ADDRESS}/ads?{query}")

    assert (refused.status_code, cause in refused.text) == (400, True)

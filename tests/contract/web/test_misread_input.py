"""What people type or paste is read as they mean it, or they are told that it was not."""

from urllib.parse import quote

import pytest
from bs4 import BeautifulSoup
from werkzeug.test import TestResponse

from tests.support.site import ADDRESS, ADVERTISER, OPERATOR, Site, a_fetch, an_ad, send

LINKS = "https://oak.example/tents,green.html;v=1.2?sizes=s,m.l,https://fir.example/"
DOUBTFUL = "oak.example/sale,fir.example"


def texts(response: TestResponse, selector: str) -> list[str]:
    return [tag.get_text() for tag in BeautifulSoup(response.text, "lxml").select(selector)]


@pytest.mark.quick_cases("oak.example?colours=red|green")
@pytest.mark.parametrize(
    "link",
    [
        "https://oak.example/p?sku=AR20240001",
        "https://oak.example/product/CR12345678",
        f"oak.example/advertiser/{ADVERTISER}",
        "oak.example?utm_campaign=spring%20sale",
        "www.oak.example#price=$20",
        "oak.example?colours=red|green",
        'https://oak.example/find?q="tent"-used',
    ],
)
def test_a_shops_link_in_the_search_field_opens_the_shop(site: Site, link: str) -> None:
    assert site.visitor().get(f"/search?q={quote(link)}").location == "/domains/oak.example"


def test_a_link_to_this_site_in_the_search_field_opens_its_advertiser(site: Site) -> None:
    path = f"/advertisers/{ADVERTISER}"

    assert site.visitor().get(f"/search?q=http://localhost{path}").location == path


def test_compare_gives_each_link_one_column(site: Site) -> None:
    def compare(typed: str) -> tuple[list[str], str]:
        page = site.visitor().get("/compare", query_string={"domains": typed})
        return texts(page, "thead th a:first-child"), " ".join(texts(page, "main .note"))

    long_links = " ".join(f"https://shop{n}.example/?id={'x' * 900}" for n in range(4))

    assert compare(LINKS) == (["oak.example", "fir.example"], "")
    assert compare(long_links) == ([f"shop{n}.example" for n in range(4)], "")
    assert compare("x" * 5001) == ([], "That is too long: at most 5,000 characters.")
    columns, note = compare(DOUBTFUL)
    assert (columns, "fir.example may be part of the link" in note) == (["oak.example"], True)


@pytest.mark.proof
@pytest.mark.parametrize(
    ("typed", "watched"), [(LINKS, ["fir.example", "oak.example"]), (DOUBTFUL, [])]
)
def test_no_part_of_a_link_is_watched(site: Site, typed: str, watched: list[str]) -> None:
    response = send(site.signed_in(), "/watch", "/account", domains=typed)

    assert [row.domain for row in site.run("SELECT domain FROM watches ORDER BY 1")] == watched
    assert ("may be part of the link" in response.text) is (typed == DOUBTFUL)


@pytest.mark.proof
@pytest.mark.parametrize("query", ["country=DE", "place=%2Fsale", "on=2024-03-01"])
def test_the_list_of_every_ad_refuses_a_filter_that_it_lacks(site: Site, query: str) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])

    page = site.visitor().get(f"{ADDRESS}/ads?{query}")

    assert (page.status_code, "cannot be filtered by country" in page.text) == (400, True)
    assert f'href="{ADDRESS}?{query.replace("%2F", "/")}#ads"' in page.text


@pytest.mark.proof
@pytest.mark.parametrize("path", ["", "/ads", "/ads.csv"])
def test_an_invalid_filter_is_named(site: Site, path: str) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])
    messages = {
        "format=videos": "must be one of: text, image, video",
        "shown=live": "must be one of: running",
        "on=1.3.2024": "is not a day",
        "on=2001-03-01": "no ads from before 2018",
    }

    for query, message in messages.items():
        page = site.visitor().get(f"{ADDRESS}{path}?{query}")
        assert (page.status_code, message in page.text) == (400, True), query


@pytest.mark.proof
def test_a_domains_page_names_a_filter_that_only_the_list_has(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])

    assert "only in the list of every ad" in site.visitor().get(f"{ADDRESS}?ended=2024-03-01").text


def test_a_download_refuses_a_past_day(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])

    assert "cannot look back" in site.visitor().get(f"{ADDRESS}/ads.csv?on=2024-03-01").text


@pytest.mark.proof
def test_only_an_operators_click_checks_a_domain_that_is_up_to_date(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])
    key = site.services.keys.create(OPERATOR.id, "script", may_request=True)

    by_key = site.visitor().post(
        f"/api/v1{ADDRESS}/checks", headers={"Authorization": f"Bearer {key}"}
    )
    send(site.signed_in(OPERATOR), f"{ADDRESS}/refresh", ADDRESS, visit="yes")

    assert by_key.status_code == 200
    assert not site.run("SELECT id FROM fetches WHERE state = 'active'")


@pytest.mark.parametrize(("count", "ending"), [(100, "permitted"), (101, "; and 1 more")])
def test_an_error_of_the_api_stays_short(site: Site, count: int, ending: str) -> None:
    unknown_keys = {f"{n}{'x' * 5000}": 1 for n in range(count)}

    response = site.visitor().post("/api/v1/lookup", json={"domains": ["a.example"]} | unknown_keys)

    assert response.json is not None
    assert (len(response.json["errors"]), response.json["detail"].endswith(ending)) == (100, True)
    assert len(response.data) < 40_000


def test_a_number_that_is_too_long_for_python_is_no_check(site: Site) -> None:
    assert site.visitor().get(f"/api/v1{ADDRESS}/checks/{'1' * 5000}").status_code == 404

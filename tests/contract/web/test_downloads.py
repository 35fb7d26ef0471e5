"""A download is passed on piece by piece, whoever asks for it."""

import pytest

from ppcfetch.checks.lifecycle.check import CheckState
from tests.support.site import ADDRESS, ADVERTISER, a_fetch, an_ad

pytestmark = pytest.mark.proof


@pytest.mark.parametrize("who", ["visitor", "signed_in"])
def test_nothing_measures_a_download_before_it_is_sent(site, who):
    site.store(a_fetch(), ads=[an_ad(number) for number in range(3)])

    response = getattr(site, who)().get(f"{ADDRESS}/ads.jsonl")

    assert response.text.count("\n") == 3
    assert not {"ETag", "Content-Length"} & set(response.headers.keys())


@pytest.mark.ci_cases("UPDATE domains SET stays_short = true-True")
@pytest.mark.parametrize(
    ("change", "is_partial"),
    [
        ("UPDATE domains SET checked_at = now()", False),
        ("UPDATE domains SET checked_at = NULL, complete_fetch_id = NULL", True),
        ("UPDATE domains SET stays_short = true", True),
    ],
)
def test_files_and_the_api_say_when_only_the_newest_ads_were_read(site, change, is_partial):
    site.store(a_fetch(), ads=[an_ad(0)], count=1)
    site.run(change)
    browser = site.visitor()

    with browser.get(f"{ADDRESS}/ads.csv") as file:
        assert file.headers["Content-Disposition"].endswith("-newest-ads.csv") is is_partial
    for path in ("", "/ads"):
        assert browser.get(f"/api/v1{ADDRESS}{path}").json["is_partial"] is is_partial


@pytest.mark.quick_cases("/domains/never.example")
@pytest.mark.parametrize("path", ["/domains/never.example", f"/advertisers/AR{7:020}"])
def test_what_nobody_has_looked_up_has_no_file(site, path):
    for file_format in ("csv", "jsonl"):
        assert site.visitor().get(f"{path}/ads.{file_format}").status_code == 404


@pytest.mark.parametrize(
    ("state", "status"),
    [(CheckState.ACTIVE, 404), (CheckState.FAILED, 404), (CheckState.DONE, 200)],
)
def test_a_file_is_empty_only_if_a_check_has_found_no_ads(site, state, status):
    site.store(a_fetch(state, found=0, new=0))

    assert site.visitor().get(f"{ADDRESS}/ads.csv").status_code == status


@pytest.mark.parametrize("file_format", ["csv", "jsonl"])
def test_a_download_whose_query_fails_is_an_error_page(site, file_format):
    site.store(a_fetch(), ads=[an_ad(0)])
    site.run("ALTER TABLE ad_details RENAME TO misplaced")
    try:
        response = site.visitor().get(f"{ADDRESS}/ads.{file_format}")
    finally:
        site.run("ALTER TABLE misplaced RENAME TO ad_details")

    assert (response.status_code, response.mimetype) == (503, "text/html")


@pytest.mark.parametrize("query", ["country=DE", "platform=youtube", "place=/sale"])
def test_a_filter_whose_value_is_known_for_no_ad_has_no_file(site, query):
    site.store(a_fetch(), ads=[an_ad(0), an_ad(1)], count=2)
    site.say(an_ad(0), countries=["GB"], looked_up=["GB", "search"])

    for path in (
        f"{ADDRESS}/ads.csv",
        f"{ADDRESS}/ads.jsonl",
        f"/advertisers/{ADVERTISER}/ads.csv",
    ):
        with site.visitor().get(f"{path}?{query}") as refused:
            assert (refused.status_code, "is not known yet" in refused.text) == (409, True)


@pytest.mark.parametrize("query", ["country=DE", "platform=youtube"])
def test_a_file_of_a_country_or_platform_says_whether_all_ads_were_looked_up(site, query):
    site.store(a_fetch(), ads=[an_ad(0), an_ad(1)], count=2)

    for number, ending in enumerate(["example-some-ads.jsonl", "example-ads.jsonl"]):
        site.say(an_ad(number), looked_up=["DE", "youtube"])
        with site.visitor().get(f"{ADDRESS}/ads.jsonl?{query}") as file:
            assert (file.status_code, file.text) == (200, "")
            assert file.headers["Content-Disposition"].endswith(ending)

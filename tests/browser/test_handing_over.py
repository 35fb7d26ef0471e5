"""What a client or a lawyer sees of a report and of evidence."""

from io import BytesIO

import pytest
from PIL import Image
from playwright.sync_api import expect

from tests.browser import walk_throughs as steps
from tests.browser.accessibility import load_axe, violations
from tests.browser.test_site_in_a_browser import OVERFLOW, sign_in
from tests.contract.web.test_reports import store_report
from tests.support.evidence import unpack
from tests.support.site import ADDRESS, ADVERTISER, PASSWORD, an_ad
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


@pytest.fixture
def author(window, site, address):
    store_report(site)
    picture = BytesIO()
    Image.new("RGB", (300, 250)).save(picture, "WEBP")
    site.run("UPDATE pictures SET body = :body", body=picture.getvalue())
    page = window()
    sign_in(page, address)
    return page


def receive(page, link):
    """Open a page, check that it can be read, and return its requests."""
    requests = []
    page.on("request", lambda request: requests.append(request))  # noqa: PLW0108 - no built-ins
    load_axe(page)
    page.goto(link)
    assert page.locator("img").evaluate("image => image.naturalWidth") == 300
    assert page.evaluate(OVERFLOW) <= 0
    assert violations(page) == []
    return requests


@pytest.mark.soak
def test_pasted_domains_lead_to_a_report_with_one_rival_and_the_authors_verdicts(
    window, deployment
):
    deployment.start_worker("bulk", PPCFETCH_PREVIEWS="2000")
    page, idle = window(base_url=deployment.site), f"SELECT NOT EXISTS ({steps.BUSY})"
    reader = steps.Reader(
        page, lambda: wait_until(lambda: deployment.one(idle), describe="all is done")
    )
    page.goto("/register")
    reader.fill("E-mail address", "ann@mail.example")
    reader.fill("Password", PASSWORD)
    reader.press("Register")
    client = window()

    client.goto(steps.report_to_a_client(reader))

    assert reader.has_missed("Report to a client") == set()
    report = client.get_by_role("article")
    for words in (steps.SENDER, steps.COMMENT, steps.ITS_RIVAL, "running ads"):
        expect(report).to_contain_text(words)
    for of_the_short_sale in ("Walking Boots", "£157", "£119"):
        expect(report).to_contain_text(of_the_short_sale)
    expect(report.locator("#brand")).to_contain_text(steps.RESELLER)
    expect(report.locator("#brand")).not_to_contain_text(steps.AGENCY)
    assert steps.OTHER_RIVAL not in client.content()


def test_a_report_is_shared_printed_and_revoked(author, window, address):
    author.goto(f"{address}/ads/{ADVERTISER}/{an_ad(3).creative_id}")
    author.get_by_role("link", name="Save to a list").click()
    author.get_by_label("Note").fill("Worth copying")
    author.get_by_role("button", name="Save ad").click()
    for name in ("Client report", "Create secret link"):
        author.get_by_text(name, exact=True).click()
    client = window(390)

    requests = receive(client, author.locator(".hist p a").get_attribute("href"))

    assert not any(request.headers.get("referer") for request in requests)
    expect(client.locator("#examples")).to_contain_text("Worth copying")
    client.emulate_media(media="print", color_scheme="dark")
    expect(client.locator("body")).to_have_css("background-color", "rgb(255, 255, 255)")
    author.get_by_role("button", name="Revoke").click()
    expect(author.get_by_role("status")).to_contain_text("The link is revoked")
    client.reload()
    expect(client.locator("main")).to_contain_text("It has been revoked")


def test_evidence_opens_offline(author, window, address, tmp_path):
    author.goto(f"{address}/ads/{ADVERTISER}/{an_ad(3).creative_id}")
    with author.expect_download() as download:
        author.get_by_role("link", name="Download evidence").click()
    folder = unpack(download.value.path(), tmp_path / "evidence").as_uri()

    requests = receive(window(390, offline=True), f"{folder}/index.html")

    assert {request.url.startswith(folder) for request in requests} == {True}


def test_a_page_is_printed_dark_on_white_in_the_dark_theme(author, address):
    author.goto(f"{address}{ADDRESS}")
    author.get_by_text("About and colours").click()
    author.get_by_role("button", name="Dark").click()

    author.emulate_media(media="print")

    expect(author.locator("h1")).to_have_css("color", "rgb(22, 25, 29)")
    expect(author.locator("body")).to_have_css("background-color", "rgb(255, 255, 255)")

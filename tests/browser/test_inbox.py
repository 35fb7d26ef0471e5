"""Coming back: watching works by itself, and the inbox is where a person decides."""

from datetime import UTC, datetime, timedelta
from http.server import HTTPServer
from threading import Thread

import pytest
from playwright.sync_api import expect

from ppcfetch.domains.domain_name import DomainName
from tests.browser.accessibility import violations
from tests.browser.walk_throughs import BUSY, Reader, subscribe, watch_rivals
from tests.contract.over_time.year.installation import Receiver
from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.evidence import unpack
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, DOMAIN, PASSWORD, a_fetch, an_ad
from tests.support.suspects import OUTLET, RESELLER, store_finding, store_suspects
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

RIVALS = {
    "tern-boots.example": "Tern Boots",
    "wren-sandals.example": "Wren Sandals",
    "puffin-clogs.example": "Puffin Clogs",
}
NEWCOMER, WORDING = "Kestrel Deals Ltd", "Boots resoled for life"

_TIMES = {
    "fetches": ("asked_at", "started_at", "finished_at"),
    "domains": ("checked_at", "attempted_at", "walked_at"),
    "watches": ("created_at",),
    "visits": ("began_at", "last_at"),
    "subscriptions": ("told_until", "chosen_at"),
}


@pytest.fixture
def chat():
    with HTTPServer(("127.0.0.1", 0), Receiver) as server:
        server.received = []
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def deployment(database_url, redis_url, tmp_path, fork_server):
    """Defaults, but for the pace, and for letting a webhook reach this machine."""
    made = Deployment(tmp_path, database_url, redis_url, fork_server=fork_server)
    made.settings |= {"PPCFETCH_PREVIEWS": "", "PPCFETCH_WEBHOOK_NETWORKS": "127.0.0.1/32"}
    try:
        made.start_archive()
        made.start_site()
        made.start_worker()
        made.start_worker("bulk")
        yield made
    finally:
        made.stop()


@pytest.fixture
def ada(window, site, address):
    def signed_in(width=1280, **options):
        page = window(width, base_url=address, **options)
        token = site.signed_in().get_cookie("session").value
        name = f"session-{address.rpartition(':')[2]}"
        page.context.add_cookies([{"name": name, "value": token, "url": address}])
        return page

    store_suspects(site)
    return signed_in


def advertise(deployment, domain, advertiser, headline, **more):
    ad = {"domain": domain, "advertiser": advertiser, "headline": headline, **more}
    ask(f"{deployment.archive}/_emulator/ads", method="POST", json=ad).raise_for_status()


def settle(deployment):
    idle = f"SELECT NOT EXISTS ({BUSY})"
    wait_until(lambda: deployment.one(idle), describe="the watched domains are checked and read")


def a_week_passes(deployment):
    """Age all that dates checks and visits. Monday comes once the workers have caught up."""
    changes = (
        f"{table}_aged AS (UPDATE {table} SET "  # noqa: S608 - our own names
        + ", ".join(f"{column} = {column} - interval '7 days'" for column in columns)
        + ")"
        for table, columns in _TIMES.items()
    )
    deployment.query(f"WITH {', '.join(changes)} SELECT 1")
    settle(deployment)
    deployment.query("UPDATE subscriptions SET next_at = next_at - interval '7 days' RETURNING 1")


@pytest.mark.soak
def test_three_watches_and_one_step_bring_the_news_of_a_week(window, deployment, chat):
    page = window(1280, base_url=deployment.site)
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    expect(page.get_by_role("heading", name="Study rivals")).to_be_visible()
    earlier = (datetime.now(UTC) - timedelta(days=20)).isoformat()
    for rival, owner in RIVALS.items():
        advertise(
            deployment, rival, owner, "Winter sale", description="Ends soon.", shown_at=earlier
        )
    reader = Reader(page, lambda: settle(deployment))

    watch_rivals(reader, list(RIVALS))
    subscribe(reader, f"http://127.0.0.1:{chat.server_port}/ann")
    assert reader.actions == [*["Watch as a rival"] * 3, "Inbox", "Webhook URL", "Subscribe"]
    assert reader.has_missed("Study rivals") == set()

    advertise(deployment, "tern-boots.example", NEWCOMER, "Tern for less")
    advertise(deployment, "wren-sandals.example", "Wren Sandals", WORDING)
    a_week_passes(deployment)
    wait_until(lambda: deployment.one("SELECT sent_at FROM subscriptions"), describe="it is sent")
    settle(deployment)

    page.goto("/")
    [(_name, notification)] = chat.received
    rows = page.get_by_role("region", name="Watched domains").get_by_role("listitem")
    expect(rows.filter(has_text=NEWCOMER)).to_contain_text("new advertiser")
    expect(rows.filter(has_text=WORDING)).to_contain_text("has a new message")
    expect(page.locator("#decide")).to_have_count(0)
    assert NEWCOMER in notification["text"]
    assert WORDING in notification["text"]


def test_two_clicks_lead_from_the_inbox_to_a_zip_of_the_matching_ads(ada, site, tmp_path):
    page = ada(java_script_enabled=False)
    page.goto("/")

    page.get_by_role("link", name="Summit Resale").first.click()
    with page.expect_download() as download:
        page.get_by_role("link", name="Download evidence").click()

    folder = unpack(download.value.path(), tmp_path / "evidence")
    index = (folder / "index.html").read_text()
    theirs = site.run("SELECT creative_id FROM ads WHERE advertiser_id = :id", id=RESELLER)
    matching = site.run("SELECT creative_id FROM brand_ads WHERE advertiser_id = :id", id=RESELLER)
    assert {one for one in theirs if one.creative_id in index} == set(matching) != set(theirs)


def test_rows_fill_and_take_their_answer_in_place(ada, site):
    page = ada()
    page.goto(f"/brands/{DOMAIN}")
    rows, row = page.locator("#decisions > li"), page.locator(f"#row-{OUTLET}")
    places = [one.bounding_box() for one in rows.all()]

    store_finding(site, "bluebird-sale.example", "bluebird")
    row.get_by_role("button", name="Suggested: Somebody else").click()

    expect(row).to_contain_text("Marked: Somebody else")
    expect(rows.last).to_contain_text("bluebird-sale.example")
    expect(page.get_by_role("link", name="Somebody else 1")).to_be_visible()
    assert [one.bounding_box() for one in rows.all()[:-1]] == places
    assert violations(page) == []
    page.keyboard.press("Enter")  # the focus is on Undo
    expect(page.get_by_role("link", name="Inbox 5")).to_be_visible()


def test_a_refused_answer_says_why(ada, site):
    page = ada()
    page.goto("/")
    page.locator(f"#row-{OUTLET}").hover()
    site.run("DELETE FROM brand_alerts")

    page.locator(f"#row-{OUTLET}").get_by_role("button", name="Partner").click()

    expect(page.get_by_role("status")).to_be_visible()
    expect(page.get_by_role("heading", name="Guard a brand")).to_be_visible()


def test_deciding_needs_no_javascript_and_fits_a_phone(ada):
    page = ada(390, java_script_enabled=False)
    page.goto("/")
    assert page.evaluate("document.documentElement.scrollWidth") == 390

    page.locator(f"#row-{OUTLET}").get_by_role("button", name="Partner").click()

    expect(page.get_by_role("status")).to_have_text("1 company was marked “Partner”.")
    expect(page.get_by_role("link", name="Inbox 3")).to_be_visible()


def test_watching_after_signing_in_asks_for_the_role_without_javascript(window, site, address):
    site.store(a_fetch(), ads=[an_ad(1, advertiser_name="Summit Resale")], count=1)
    page = window(390, base_url=address, java_script_enabled=False)
    page.goto(ADDRESS)
    page.get_by_role("banner").get_by_role("link", name="Sign in").click()
    page.get_by_label("E-mail address").fill(ADA.email)
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Sign in").click()
    assert page.evaluate("document.documentElement.scrollWidth") == 390

    page.get_by_role("button", name="Watch as a rival").click()
    page.get_by_role("link", name="Inbox", exact=True).click()
    page.get_by_text("Add or change").click()
    page.get_by_role("button", name="Make it a client").click()

    expect(page.get_by_role("link", name="Inbox 1")).to_be_visible()


def test_the_buttons_of_two_cards_are_on_the_first_screen(ada, site):
    """The first card is of a company with findings that also pays for five clients."""
    clients = [f"client-with-a-long-name-{number}.example" for number in range(5)]
    for number, name in enumerate(clients):
        ad = an_ad(number, advertiser_id=OUTLET, advertiser_name="Harbour Peak")
        site.store(a_fetch(id=80 + number, domain=DomainName(name)), ads=[ad], count=1)
    store_list(site, *clients)
    page = ada()
    page.goto("/")

    boxes = [one.bounding_box() for one in page.locator(".to-decide [data-whole]").all()]

    assert [box["y"] + box["height"] < 800 for box in boxes] == [True, True]
    expect(page.locator(f"#row-{OUTLET}").get_by_text("and 5 more domains")).to_be_visible()

"""From a brand's domain to evidence against a look-alike, with real workers and the emulator."""

import pytest
from playwright.sync_api import expect

from tests.browser import walk_throughs as steps
from tests.browser.walk_throughs import BUSY, ITS_PAYER, LOOK_ALIKE, NAMESAKE, RESELLER
from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.evidence import unpack
from tests.support.servers.mail import mailbox
from tests.support.site import PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.soak

ITS_DOMAIN = "bluebird-bakery.example"
HEADLINE = "Genuine BLUEBÍRD Parkas, 80% Off"


@pytest.fixture
def box():
    with mailbox() as made:
        yield made


@pytest.fixture
def deployment(database_url, redis_url, tmp_path, fork_server, *, box):
    made = Deployment(tmp_path, database_url, redis_url, fork_server=fork_server)
    made.settings |= {
        "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
        "PPCFETCH_MAIL_FROM": "ads@agency.example",
        "PPCFETCH_SITE_URL": "http://127.0.0.1",
        "PPCFETCH_PREVIEWS": "40",
        "PPCFETCH_SWEEP_SECONDS": "0.5",
    }
    try:
        made.start_archive()
        made.start_site()
        made.start_worker()
        made.start_worker("bulk")
        yield made
    finally:
        made.stop()


def settle(deployment):
    idle = f"SELECT NOT EXISTS ({BUSY})"
    wait_until(lambda: deployment.one(idle), describe="the workers have nothing left to do")


def two_days_pass(deployment):
    """Let the checks of the look-alike and the namesake grow old."""
    deployment.query(
        "UPDATE domains SET checked_at = checked_at - interval '2 days', walked_at = NULL,"
        " attempted_at = attempted_at - interval '2 days' WHERE domain IN ("
        "SELECT domain FROM domain_advertisers JOIN advertisers USING (advertiser_id)"
        " WHERE name = ANY(%s)) RETURNING 1",
        [ITS_PAYER, NAMESAKE],
    )
    settle(deployment)


def next_mails(deployment, box):
    """Skip the pause between two messages; return what is sent then."""
    before = len(box.mails)
    deployment.query("UPDATE subscriptions SET next_at = now() RETURNING 1")
    told = (
        "SELECT told_position >= ALL (SELECT position FROM brand_ads"
        " UNION SELECT position FROM brand_findings) FROM subscriptions"
    )
    wait_until(lambda: deployment.one(told), describe="all findings are told")
    return box.mails[before:]


def text_of(mail):
    return " ".join(mail.get_body(("plain",)).get_content().split())


def register(page, box):
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_role("main").get_by_role("button").click()
    wait_until(lambda: box.mails, describe="the link has come")
    page.goto("/password/" + text_of(box.mails[0]).partition("/password/")[2].split()[0])
    page.locator("[name=password]").fill(PASSWORD)
    page.get_by_role("main").get_by_role("button").click()
    expect(page.get_by_role("button", name="Sign out")).to_be_visible()


def test_a_brands_domain_leads_to_suspects_a_message_and_evidence(
    window, deployment, box, tmp_path
):
    page = window(1280, base_url=deployment.site)
    register(page, box)
    reader = steps.Reader(page, lambda: settle(deployment))
    steps.create_alert(reader)
    for domain in (LOOK_ALIKE, ITS_DOMAIN):
        expect(page.get_by_label(domain)).to_have_count(0)  # it is in its payer's row
    steps.review_findings(reader)
    [standing] = next_mails(deployment, box)
    assert RESELLER in text_of(standing)
    assert NAMESAKE not in text_of(standing)

    for domain, advertiser in ((LOOK_ALIKE, ITS_PAYER), (ITS_DOMAIN, NAMESAKE)):
        new = {"domain": domain, "advertiser": advertiser, "headline": HEADLINE}
        ask(f"{deployment.archive}/_emulator/ads", method="POST", json=new).raise_for_status()
    two_days_pass(deployment)
    [mail] = next_mails(deployment, box)
    assert mail["Subject"].startswith(f"{ITS_PAYER} uses “Bluebird” in 1 new ad")
    assert HEADLINE in text_of(mail)
    assert NAMESAKE not in text_of(mail)

    creative = deployment.one("SELECT creative_id FROM brand_ads WHERE quote = %s", HEADLINE)
    gone = {"target": LOOK_ALIKE, "creative": creative}
    ask(f"{deployment.archive}/_emulator/removals", method="POST", json=gone).raise_for_status()
    two_days_pass(deployment)
    assert creative not in deployment.truth(LOOK_ALIKE)
    assert next_mails(deployment, box) == []

    folder = unpack(steps.download_evidence(reader), tmp_path / "evidence")
    assert reader.has_missed("Guard a brand") == set()
    assert list(folder.rglob("*.webp"))
    page.goto((folder / "index.html").as_uri())
    expect(page.get_by_text(HEADLINE).first).to_be_visible()

"""A month at an agency with three clients: every change is told first, mailed and reported."""

from datetime import UTC, datetime
from itertools import chain

import pytest
from playwright.sync_api import expect

from tests.browser.agency import CLIENTS, Market, last_month, owner_of
from tests.browser.walk_throughs import Reader, create_list
from tests.contract.over_time.year.installation import migrate_with_clock
from tests.e2e.deployment import Deployment
from tests.support.servers.mail import mailbox
from tests.support.site import PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.soak

ANN, BEN = "ann@agency.example", "ben@agency.example"
SALE, OLD_PRICE, NEW_PRICE = "Spring Sale: 40% Off", "Cast Iron Pans: £39", "Cast Iron Pans: £29"
STRANGER, RIVALS_AFFILIATE = "Voucher Fox Ltd", "Kestrel Deals Ltd"
BRAND_USER, BRAND_AD = "Puffin Clogs Ltd", "Better Than Tern Boots"
TAKEN_DOWN = "rook-spokes.example"
RIVALS = [rival for _client, *rivals in CLIENTS.values() for rival in rivals]


@pytest.fixture
def box():
    with mailbox() as opened:
        yield opened


@pytest.fixture
def deployment(empty_database_url, redis_url, tmp_path, fork_server):
    migrate_with_clock(empty_database_url)
    made = Deployment(tmp_path, empty_database_url, redis_url, fork_server=fork_server)
    yield made
    made.stop()


@pytest.fixture
def market(deployment, box):
    """Defaults, but for the pace and a mail server."""
    deployment.settings["PPCFETCH_PREVIEWS"] = ""
    mail = {
        "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
        "PPCFETCH_MAIL_FROM": "ads@agency.example",
        "PPCFETCH_SITE_URL": "http://127.0.0.1",
    }
    deployment.start_archive()
    deployment.start_site(**mail)
    deployment.start_worker(**mail)
    deployment.start_worker("bulk", **mail)
    made = Market(deployment)
    made.set_clock(last_month(1))  # Only now, since workers do not start with a wrong clock.
    return made


def sign_in(reader, email):
    page = reader.page
    page.goto("/login")
    reader.fill("E-mail address", email)
    reader.fill("Password", PASSWORD)
    reader.press("Sign in", within=page.get_by_role("main"))
    reader.see("Inbox", "link")


def join(window, market, email):
    """Return a new colleague at a laptop."""
    page = window(base_url=market.deployment.site)
    page.set_viewport_size({"width": 1280, "height": 800})
    reader = Reader(page, market.settle)
    adding = market.deployment.command(
        "user", "add", email, "--colleague", PPCFETCH_USER_PASSWORD=PASSWORD
    )
    assert adding.wait() == 0, adding.log.read_text()
    sign_in(reader, email)
    return reader


def read_week(reader, box, email, *, news, asked):
    """Find each list's news in a person's inbox without scrolling, and in their latest e-mail.

    Only the company `asked` is to decide.
    """
    page = reader.page
    page.goto("/")
    mail = [one for one in box.mails if one["To"] == email][-1]
    for name, *words in news:
        row = page.get_by_role("region", name=name).get_by_role("listitem")
        for word in words:
            row = row.filter(has_text=word)
        expect(row).to_be_in_viewport(ratio=1)
        for form in ("plain", "html"):
            text = mail.get_body([form]).get_content()
            assert [word for word in (name, *words) if word not in text] == [], text
    expect(page.locator("#decisions h3")).to_have_text([asked] if asked else [])
    chores = ("Not reviewed", *(f"{rival}/verdicts" for rival in RIVALS))
    assert [word for word in chores if word in mail.get_body(["html"]).get_content()] == []


def monday_comes(market, box, week):
    sent = len(box.mails)
    market.go_to(last_month(week, -1))
    market.set_clock(last_month(week, hour=12))
    wait_until(lambda: len(box.mails) >= sent + 2, describe="both have their weekly e-mail")


def link_last_month(reader, name):
    """Return the link to a client's report, with the ads that name the client."""
    reader.page.goto("/")
    reader.page.get_by_role("heading", name=name, level=2).get_by_role("link").click()
    for step in ("Client report", "Last month"):
        reader.press(step)
    reader.page.wait_for_load_state()
    for mention in reader.page.locator("#mentions [type=checkbox]").all():
        mention.check()
    reader.press("Create secret link")
    return reader.page.locator(".hist p a").get_attribute("href")


def test_a_month_of_changes_is_in_the_inbox_the_mails_and_the_reports(window, market, box):
    for domain in chain(*CLIENTS.values()):
        market.start(domain, f"Welcome to {owner_of(domain)}")
    market.start("heron-pans.example", OLD_PRICE)
    for days in (50, 30, 10, 1):
        market.show_ads(last_month(1, -days))
    ann = join(window, market, ANN)
    for name, (client, *rivals) in CLIENTS.items():
        create_list(ann, name, client, rivals, for_team=True)
    ann.settle()
    ann.press("Inbox")
    ann.press("Subscribe")
    ann.look_up("tern-boots.example")
    ann.press("Brand alert")
    ann.fill("Brand words", "Tern Boots")
    ann.press("Create alert")
    for name in ("Lists", "Tern Boots", "Edit list", "Attach"):
        ann.press(name)
    ben = join(window, market, BEN)
    ben.press("Subscribe")
    for one in (ann, ben):
        one.press("Inbox")
        one.press("Mark as read")

    market.start("wren-wool.example", SALE)
    market.start("dunlin-tea.example", "Tea Discount Codes", STRANGER)
    market.start("ibis-wheels.example", "Wheels for Less", RIVALS_AFFILIATE)
    monday_comes(market, box, week=2)
    news = [
        ("Tern Boots", "now advertises", SALE),
        ("Dunlin Tea", "new advertiser", STRANGER),
        ("Avocet Bikes", "new advertiser", RIVALS_AFFILIATE),
    ]
    for one, email in ((ann, ANN), (ben, BEN)):
        read_week(one, box, email, news=news, asked=STRANGER)
    ben.mark(STRANGER, "Somebody else")
    for one in (ann, ben):
        one.press("Mark as read")
        assert one.page.locator("#decide").count() == 0

    market.stop("heron-pans.example", OLD_PRICE)
    market.start("heron-pans.example", NEW_PRICE)
    market.start("puffin-clogs.example", BRAND_AD)
    market.take_down(TAKEN_DOWN)
    market.go_to(last_month(2, 3))
    monday_comes(market, box, week=3)
    news = [
        ("Tern Boots", " uses “", BRAND_USER),
        ("Dunlin Tea", "£39", "£29"),
        ("Avocet Bikes", "ads removed", TAKEN_DOWN),
    ]
    for one, email in ((ann, ANN), (ben, BEN)):
        read_week(one, box, email, news=news, asked=None)  # The brand's user is a listed rival.

    market.go_to(datetime.now(UTC))
    sign_in(ben, BEN)  # His session has run out.
    reported = {
        "Tern Boots": (SALE, "Puffin Clogs named you", BRAND_AD),
        "Dunlin Tea": (" cut ", "from £39 to £29", STRANGER),
        "Avocet Bikes": ("no longer lists", TAKEN_DOWN),
    }
    client = window()
    for name, words in reported.items():
        client.goto(link_last_month(ben, name))
        report = client.get_by_role("article").inner_text()
        assert [word for word in (f"{last_month(1):%B %Y}", *words) if word not in report] == []
        others = [one for key, domains in CLIENTS.items() if key != name for one in domains]
        assert [word for word in (*others, "Not reviewed") if word in report] == []

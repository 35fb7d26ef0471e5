"""The steps of `docs/walk-throughs.md`, for the browser tests and for `make screenshots`."""

import os
import re
import signal
from collections.abc import Callable
from dataclasses import dataclass, field

from playwright.sync_api import Page, expect

from ppcfetch.wiring.demo_shops import DEMO_EMAIL
from tests.support.source import ROOT

RIVALS = ("copper-kettle.example", "woolly-thistle.example")
BRAND = "bluebird-outdoor.example"
RESELLER, NAMESAKE = "Summit & Sons Resale", "Bluebird Bakery Ltd"
LOOK_ALIKE, ITS_PAYER = "bluebird-outlet.example", "Harbour Peak Trading Pte. Ltd."
CLIENT, ITS_RIVAL = "halfmoon-boots.example", "fernhide.example"
OTHER_RIVAL = "cobblecrow.example"
OWNER, AGENCY = "Halfmoon Boot Company Ltd", "Copperline Performance Ltd"
NEW_DOMAIN, LARGE_DOMAIN = "ads-950.example", "ads-2000000.example"
SENDER, COMMENT = "Northlight Agency", "A reseller still advertises your shop. Shall we write?"

BUSY = """
SELECT FROM jobs WHERE state IN ('queued', 'running')
UNION ALL SELECT FROM preview_backlog WHERE ads > 0
UNION ALL SELECT FROM watches LEFT JOIN domains USING (domain)
    WHERE (checked_at > now() - interval '1 day') IS NOT true
UNION ALL SELECT FROM brand_queue
UNION ALL SELECT FROM wording_queue WHERE retry_at IS NULL
UNION ALL SELECT FROM brand_alerts WHERE scan_after IS NOT NULL
    OR (planned_at > (SELECT max(read_at) FROM suggestions)) IS NOT true
UNION ALL SELECT FROM brand_findings LEFT JOIN domains ON domain = target
    WHERE check_every IS NOT NULL AND (attempted_at > now() - check_every) IS NOT true
"""
"""Has a row while the workers have something left to do."""


@dataclass
class Reader:
    """A signed-in person who follows the manual, and the names and pictures met on the way."""

    page: Page
    settle: Callable[[], object]
    """Waits until the workers have nothing left to do."""
    camera: Callable[..., object] = lambda *_: None
    met: set[str] = field(default_factory=set)
    actions: list[str] = field(default_factory=list)

    def press(self, name, within=None):
        """Click a button or link. A count or a company may follow its name."""
        place = within or self.page
        label = re.compile(rf"^(Suggested: )?{re.escape(name)}($| ?:| \d)")
        button = place.get_by_role("button", name=label)
        button.or_(place.get_by_role("link", name=label)).last.click()
        self._did(name)

    def fill(self, label, text):
        self.page.get_by_role("textbox", name=label).fill(text)
        self._did(label)

    def tick(self, group, name, *, checked=True):
        self.page.get_by_role("group", name=group).get_by_role("checkbox", name=name).set_checked(
            checked
        )
        self._did(group)

    def see(self, name, role="heading"):
        found = self.page.get_by_role(role, name=name).first
        expect(found).to_be_visible()
        self.met.add(name)
        return found

    def open_domain(self, domain):
        form = self.page.get_by_role("search").first
        form.get_by_role("combobox").fill(domain)
        form.get_by_role("button", name="Look up", exact=True).click()
        self.met.add("Look up")
        expect(self.page.get_by_role("heading", level=1)).to_have_text(domain)

    def look_up(self, domain):
        self.open_domain(domain)
        self.see("Who pays")
        self.settle()

    def mark(self, company, answer):
        title = self.page.get_by_role("heading", name=company)
        row = self.page.locator("#decisions > li").filter(has=title)
        self.press(answer, within=row)
        expect(row).to_contain_text(f"Marked: {answer}")

    def picture(self, name, top, height):
        """Have a picture taken of the page, from the element `top` downwards."""
        self.camera(self.page, name, top, height)
        self.met.add(name)

    def has_missed(self, job):
        """Return the names in italics and the pictures of a walk-through that were not met."""
        manual = (ROOT / "docs" / "walk-throughs.md").read_text("utf-8")
        text = " ".join(manual.split(f"\n## {job}\n")[1].partition("\n## ")[0].split())
        named = re.findall(r"\*([^*]+)\*", text) + re.findall(r"pictures/([\w-]+)\.webp", text)
        assert named
        return set(named) - self.met

    def _did(self, name):
        self.met.add(name)
        self.actions.append(name)


def browse(reader, site):
    """Go from the start page through the index to a domain, without signing in."""
    page = reader.page
    page.goto(site)
    reader.see("Most running ads")
    reader.see("cobblecrow.example")
    reader.picture("start-page", reader.see("Whose Google ads lead to a website?"), 760)
    reader.press("Domains")
    reader.press(OTHER_RIVAL)
    reader.see("Who pays")


def sign_in_to_check(reader, password):
    reader.open_domain(NEW_DOMAIN)
    reader.press("Sign in to check")
    reader.fill("E-mail", DEMO_EMAIL)
    reader.page.get_by_label("Password").fill(password)
    reader.page.get_by_role("button", name="Sign in").click()
    reader.see("Who pays")


def kill_the_bulk_worker(reader):
    """Look up a large domain, and kill the worker that takes over its check."""
    page = reader.page
    reader.open_domain(LARGE_DOMAIN)
    reader.see("Stop and keep results", "button")
    reader.press("Operations")
    reader.press("Workers", within=page.get_by_role("navigation", name="Operations"))
    bulk = page.locator("section.item").filter(has=page.get_by_role("heading", name="bulk."))
    worker = bulk.filter(has_text=f"{LARGE_DOMAIN} check")
    os.kill(int(re.search(r" pid (\d+)", worker.locator("p").inner_text())[1]), signal.SIGKILL)
    reader.see("recovered in the last 24 hours")


def stop_the_recovered_job(reader):
    check = reader.page.locator("#recovered tr").filter(has_text=f"{LARGE_DOMAIN} check")
    reader.press(LARGE_DOMAIN, within=check)
    reader.press("Stop and keep results")
    reader.open_domain(LARGE_DOMAIN)
    expect(reader.page.get_by_text("Stopped.", exact=True)).to_be_visible()


def open_the_demo(reader, address):
    """Go from the address that the first start prints to the report, and back to the inbox."""
    reader.page.goto(address)
    reader.press("Open the demo")
    reader.see("New since")
    expect(reader.page.get_by_text("Earlier news")).to_be_visible()
    reader.met.add("Earlier news")
    reader.press("Last week’s report")
    reader.press("Last 30 days")
    reader.see("and its rivals")
    reader.press("Inbox")


def watch_rivals(reader, rivals, *, studied=None):
    """Watch some rivals, after looking at one that is watched already."""
    for rival in [studied, *rivals] if studied else rivals:
        reader.look_up(rival)
        reader.page.reload()
        reader.see("running ads")
        reader.see("Wordings", "link")
        if rival == (studied or rivals[0]):
            reader.picture("domain-page", reader.see(rival), 780)
        if rival != studied:
            reader.press("Watch as a rival")
            reader.see("Unwatch", "button")
    reader.press("Inbox")
    reader.picture("inbox", reader.see("New since"), 760)
    reader.see("Mark as read", "button")


def subscribe(reader, webhook):
    reader.see("Notifications")
    reader.fill("Webhook URL", webhook)
    reader.press("Subscribe")
    expect(reader.page.get_by_role("status")).to_contain_text("Saved")


def create_alert(reader):
    reader.look_up(BRAND)
    reader.press("Brand alert")
    expect(reader.see("Brand words", "textbox")).to_have_value("Bluebird")
    expect(reader.page.get_by_label("Bluebird Outdoor, Inc.")).to_be_checked()
    reader.tick("Accounts that may use them", "Nine Rivers Media")
    reader.press("Create alert")
    expect(reader.page.get_by_text("never all ads")).to_be_visible()
    reader.settle()
    for name in (RESELLER, ITS_PAYER, NAMESAKE):
        expect(reader.page.get_by_label(name)).to_be_visible()
    reader.page.reload()
    reader.picture("findings", reader.see("Who else uses"), 720)


def review_findings(reader):
    reader.mark(NAMESAKE, "Unrelated")
    reader.mark(ITS_PAYER, "Somebody else")


def download_evidence(reader):
    page = reader.page
    reader.press("Somebody else", within=page.get_by_role("navigation", name="Findings"))
    page.get_by_role("link", name=ITS_PAYER, exact=True).click()
    reader.see("Complete the evidence", "button")
    reader.picture("case", reader.see(ITS_PAYER), 668)
    reader.press("Complete the evidence")
    reader.settle()
    page.reload()
    expect(page.get_by_text("Nothing is missing")).to_be_visible()
    with page.expect_download() as download:
        reader.press("Download evidence")
    return download.value.path()


def create_list(reader, name, client, rivals, *, for_team=False):
    reader.press("Lists")
    reader.press("Paste domains")
    reader.fill("Name of the list", name)
    reader.fill("Your clients", client)
    reader.fill("Their rivals", "\n".join(rivals))
    reader.press("Continue")
    expect(reader.see("Watch this list", "checkbox")).to_be_checked()
    if for_team:
        reader.see("Open it to the team", "checkbox").check()
    reader.press("Create the list")
    reader.see("Client report", "link")


def report_to_a_client(reader):
    """Return the secret link."""
    page = reader.page
    create_list(reader, "Halfmoon Boots", CLIENT, [OTHER_RIVAL, ITS_RIVAL])
    reader.settle()
    page.reload()
    reader.see("What changed")
    reader.see("Running ads")
    reader.picture("list", reader.see("Halfmoon Boots"), 760)
    reader.press("Review advertisers")
    reader.mark(OWNER, "Own account")
    reader.mark(AGENCY, "Partner")
    reader.mark(RESELLER, "Somebody else")
    reader.press("Halfmoon Boots")
    reader.press("Client report")
    reader.tick("Rivals to name", OTHER_RIVAL, checked=False)
    reader.fill("Sender", SENDER)
    reader.fill("Comment", COMMENT)
    reader.see("Last month", "button")
    expect(page.get_by_role("article")).to_contain_text(COMMENT)
    reader.picture("report", reader.see("and its rivals"), 960)
    reader.press("Create secret link")
    reader.see("Revoke", "button")
    return page.locator(".hist p a").get_attribute("href")

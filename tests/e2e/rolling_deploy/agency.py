"""What a person and the rivals of her client do, whichever release is running."""

import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta
from itertools import cycle
from threading import Event

from bs4 import BeautifulSoup

from tests.e2e.loopback import ask, open_client
from tests.e2e.visitor import PASSWORD, Visitor
from tests.support.waiting import wait_until

EMAIL, CLIENT = "ann@mail.example", "fir.example"
RIVALS = [f"{tree}.example" for tree in ("alder", "birch", "cedar", "hazel", "larch", "maple")]
LIST, FORM = "/lists/1", "/lists/1/report"
PAGES = ("/watch", LIST, f"/domains/{CLIENT}", f"/domains/{RIVALS[0]}", "/messages")
FURTHER_PAGES = (f"{LIST}/domains.csv", "/ops", "/ops/workers", "/ops/jobs", "/ops/audit")
EARLIER_ADS, LAUNCH = [(400, 1)] + [(400, 2)] * 5 + [(120, 40)] * 20, [(5, 2)] * 25
"""How many days ago each ad was first and last shown."""

BUSY = """
SELECT subject FROM (
    SELECT subject FROM jobs WHERE state IN ('queued', 'running')
    UNION ALL SELECT domain FROM preview_backlog WHERE ads > 0
    UNION ALL SELECT domain FROM wording_queue
    UNION ALL SELECT domain FROM event_queue
) waiting WHERE subject IS DISTINCT FROM %s
"""


class Agency:
    def __init__(self, installation, today):
        self._installation, self._deployment = installation, installation.deployment
        self._today, self._rounds, self._links = today, 0, []
        self._ann = Visitor(installation.address)
        self._deployment.visitors.append(self._ann)
        self.long_check = ""

    def begin(self):
        """Sign in, and follow a client with its rivals."""
        for domain in (CLIENT, *RIVALS):
            self._list_ads(domain, EARLIER_ADS, "Wool Socks From £9")
        added = self._installation.run("user", "add", EMAIL, "--operator", "--link")
        self._ann.submit(re.search(r"/password/\S+", added)[0], password=PASSWORD)
        self._ann.client.cookies.clear()
        self._ann.log_in(EMAIL, PASSWORD)
        fields = {"name": "Fir", "domains": CLIENT, "rivals": "\n".join(RIVALS), "watch": "1"}
        form = self.read("/lists/new").select_one("form[action='/lists/preview']")
        self._ann.client.post("/lists", data=_fields_of(form) | fields).raise_for_status()
        self.settle()
        self._ann.subscribe(list_id="1")
        self._receive_mail()

    def begin_long_check(self):
        """Start a check that is slow until `finish_long_check`."""
        self.long_check = domain = "forest.example"
        self._list_ads(domain, [(400, 1)] * 3950)
        self._deployment.behave(domain=domain, latency_ms=3000)
        self._installation.run("fetch", domain)
        wait_until(lambda: self._deployment.requests(domain=domain)["total"], describe="it runs")

    def finish_long_check(self):
        self._deployment.behave()
        self._deployment.wait_for_end(self.long_check)
        self.long_check = ""
        self.settle()

    def work(self, meanwhile=lambda: None):
        """Find one more rival's launch and price cut, get the e-mail, and write a report.

        `meanwhile` happens after the report's form has arrived, and before it is sent.
        """
        rival = RIVALS[self._rounds]
        self._list_ads(rival, EARLIER_ADS + LAUNCH, "Wool Socks From £7")
        self._installation.run("fetch", rival, "--full")
        self.settle()
        self._receive_mail()

        address = f"{FORM}?period={self._ago(10 + self._rounds)}/{self._today}"
        page = self.read(address)
        meanwhile()
        fields = _fields_of(page.select_one("#choices")) | {"comment": f"Watch {rival}."}
        self._ann.client.post(FORM, data=fields).raise_for_status()
        page = self.read(address)
        assert page.select_one("#comment").text.strip() == fields["comment"]
        # Without `seen`, or a recount just now would make the site ask her to look again.
        fields = _fields_of(page.select_one("#choices")) | {"seen": ""}
        shared = self._ann.client.post(page.select_one("#share")["formaction"], data=fields)
        self._links = set(re.findall(r"/reports/\w+", shared.raise_for_status().text))
        self._rounds += 1

    def read_everything(self):
        """Open the pages that show what any release has stored."""
        for address in (*PAGES, *FURTHER_PAGES, *(f"/domains/{rival}" for rival in RIVALS)):
            self._ann.client.get(address).raise_for_status()
        comments = [self.read(link).select_one(".remark").text.strip() for link in self._links]
        assert sorted(comments) == [f"Watch {rival}." for rival in RIVALS[: self._rounds]]

    def read(self, address):
        return BeautifulSoup(self._ann.client.get(address).raise_for_status().text, "lxml")

    @contextmanager
    def reading(self):
        """Read pages in another tab, all of which must arrive. Yield a wait for the next page."""
        statuses, ending = [], Event()

        def read_pages():
            client = self._ann.client
            with open_client(base_url=client.base_url, cookies=client.cookies) as tab:
                for address in cycle(PAGES):
                    statuses.append(tab.get(address).status_code)
                    if ending.wait(0.25):  # which keeps within the site's rate limits
                        return

        def wait_for_page():
            before = len(statuses)
            wait_until(lambda: len(statuses) > before or reader.done(), describe="a page arrives")

        with ThreadPoolExecutor(1) as threads:
            reader = threads.submit(read_pages)
            try:
                yield wait_for_page
            finally:
                ending.set()
            reader.result()
        assert Counter(statuses) == {200: len(statuses)}

    def settle(self):
        wait_until(
            lambda: not self._deployment.query(BUSY, self.long_check),
            describe="the workers have nothing left to do but the long check",
        )

    def _receive_mail(self):
        self._deployment.one("UPDATE subscriptions SET next_at = now() RETURNING id")
        is_done = "SELECT next_at > now() FROM subscriptions"
        wait_until(lambda: self._deployment.one(is_done), describe="the subscription was due")
        self.settle()

    def _list_ads(self, domain, spans, headline=""):
        name = domain.partition(".")[0].title()
        ads = [
            {
                "number": number,
                "advertiser": f"{name} Ltd",
                "first_day": self._ago(first),
                "last_day": self._ago(last),
            }
            for number, (first, last) in enumerate(spans)
        ]
        ads[0]["headline"] = headline
        address = f"{self._deployment.archive}/_emulator/listing"
        ask(address, method="PUT", json={"domain": domain, "ads": ads}).raise_for_status()

    def _ago(self, days):
        return str(self._today - timedelta(days=days))


def _fields_of(form):
    """Return what a browser would send."""
    fields = {}
    for field in form.select("input[name], textarea[name], select[name] [selected]"):
        if field.get("type") not in {"checkbox", "radio", "file"} or "checked" in field.attrs:
            name = field.get("name") or field.find_parent("select")["name"]
            fields.setdefault(name, []).append(field.get("value", field.text))
    return fields

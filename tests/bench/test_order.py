"""How many searches people wait for on a busy site, counted by the archive.

SPEED=1 runs at the real pace; by default rate and time settings are ten times as fast.
"""

import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from ppcfetch.settings import CAUTIOUS_RATE
from tests.e2e.deployment import Deployment
from tests.support.waiting import wait_until

SPEED = float(os.environ.get("SPEED", "10"))
HUGE = "ads-2000000.example"
IN_LINE = "SELECT count(*) FROM jobs WHERE needs_permit"
ACTIVE = "SELECT count(*) FROM fetches WHERE state = 'active' AND domain = ANY(%s)"
TOOK = """
SELECT CAST(extract(epoch FROM finished_at - asked_at) AS float) AS seconds FROM fetches
WHERE domain = ANY(%s) ORDER BY 1
"""


class BusySite(Deployment):
    """One person reads a domain of two million ads, and another a list of 200."""

    def open(self):
        seconds = {"INTERACTIVE": 20, "BULK": 60, "SWEEP": 15}
        self.settings |= {f"PPCFETCH_{name}_SECONDS": str(s / SPEED) for name, s in seconds.items()}
        self.settings |= {
            "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": str(CAUTIOUS_RATE * SPEED),
            "PPCFETCH_INTERACTIVE_PAGES": "20",
            "PPCFETCH_PROXY_HOPS": "1",
        }
        self.start_archive()
        self.start_worker("interactive", threads=4)
        self.start_worker("bulk", threads=4)
        self.start_site()
        self.person().create_list("Huge", HUGE)
        self.person().create_list("Clients", "\n".join(domains(1001, 200)))
        wait_until(lambda: self.one(IN_LINE) >= 200, describe="the list waits for the rate limit")

    def person(self):
        """Register somebody from an address of their own."""
        number = len(self.visitors) + 1
        return self.visitor(f"person{number}@mail.example", address=f"192.0.2.{number}")

    def searches(self):
        """Return the domain of each search so far."""
        return [one["domain"] for one in self.requests()["searches"]]

    def searches_until_seen(self, wanted):
        """Return the searches from now until each of these domains has had one."""
        before = len(self.searches())
        wait_until(lambda: set(wanted) <= set(self.searches()), describe="all begin", timeout=1200)
        searches = self.searches()
        return searches[before : max(map(searches.index, wanted)) + 1]


def domains(first, count):
    return [f"ads-{first + number}.example" for number in range(count)]


def open_together(people, wanted):
    pages = [
        person.get(f"/domains/{domain}") for person, domain in zip(people, wanted, strict=True)
    ]
    with ThreadPoolExecutor(len(people)) as threads:
        list(threads.map(lambda one, *rest: one.refresh(*rest), people, wanted, pages))


@pytest.fixture
def site(database_url, redis_url, tmp_path):
    made = BusySite(tmp_path, database_url, redis_url)
    try:
        yield made
    finally:
        made.stop()


def test_three_look_ups(site):
    site.open()
    people, wanted = (
        [site.person() for _ in range(3)],
        [f"ads-{n}.example" for n in (350, 550, 950)],
    )
    before = len(site.searches())

    open_together(people, wanted)
    wait_until(lambda: not site.one(ACTIVE, wanted), describe="all are complete", timeout=1200)

    searches = site.searches()[before:]
    own = [place for place, domain in enumerate(searches) if domain in wanted]
    print(f"\nthree look-ups of 20 pages are complete within {own[-1] + 1} searches")
    seconds = [f"{row['seconds'] * SPEED:.0f}" for row in site.query(TOOK, wanted)]
    print(f"at the default rate, they take {', '.join(seconds)} seconds")
    assert own[-1] + 1 <= 26


def test_ten_first_pages(site):
    site.open()
    people, wanted = [site.person() for _ in range(10)], domains(901, 10)

    open_together(people, wanted)
    seen = set(site.searches())
    searches = site.searches_until_seen(wanted)

    others = len(searches) - len(set(searches) & set(wanted) - seen)
    print(f"\nuntil ten people see ads, {others} searches are for anything else")
    assert others <= 2


@pytest.mark.parametrize("action", ["refresh", "watch"])
def test_a_first_page_behind_twenty_of_another(site, action):
    site.open()
    busy, other = site.person(), site.person()
    page = other.get("/domains/ads-250.example")
    if action == "watch":
        busy.watch_all(domains(301, 20))
    else:
        for domain in domains(301, 20):
            busy.refresh(domain)

    other.refresh("ads-250.example", page)
    searches = site.searches_until_seen(["ads-250.example"])

    print(f"\nbehind 20 domains ({action}), a first page comes within {len(searches)} searches")
    assert len(searches) <= 3


def test_one_scheduled_check_behind_four_hundred(site):
    site.settings["PPCFETCH_SCHEDULE_HOURS"] = "24"
    site.open()
    site.person(), site.person()
    busy, other = (row["id"] for row in site.query("SELECT id FROM users ORDER BY id")[-2:])
    watch = """
    INSERT INTO watches (user_id, domain, created_at)
    SELECT %s, unnest(CAST(%s AS text[])), now() - interval '2 days' RETURNING domain
    """
    site.query(watch, busy, domains(2001, 400))
    wait_until(lambda: site.one(IN_LINE) >= 590, describe="400 more wait", timeout=600)

    site.query(watch, other, ["ads-250.example"])
    queued = "SELECT FROM fetches WHERE domain = 'ads-250.example'"
    wait_until(lambda: site.query(queued), describe="the schedule has requested it")
    searches = site.searches_until_seen(["ads-250.example"])

    print(f"\nbehind 400 of another, a scheduled check comes within {len(searches)} searches")
    assert len(searches) <= 3

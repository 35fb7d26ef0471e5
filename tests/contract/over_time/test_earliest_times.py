"""No page names an earliest time that a search then beats.

Users look up domains and make lists at random moments, under a small hourly limit. The test records
each earliest time that a page names. Then somebody tries to beat it, by asking for every waiting
check a few seconds before that time.
"""

import re
from datetime import timedelta
from random import Random

import pytest

from tests.contract.over_time.finishing import earliest_search, open_site, words_of
from tests.contract.over_time.moving_shop import use_searches
from tests.contract.over_time.stopping import MINUTE, create_list
from tests.contract.over_time.year.installation import Person
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

SECOND = timedelta(seconds=1)
PER_HOUR = 10
"""Background work stops at 8 searches, look-ups at 9, and first pages at 10."""
ESTIMATE_PATTERN = re.compile(r"(Done|starts|start|continues?|comes) (in about|within)|min left")
SEARCHES_IN_PERIOD = """
SELECT domain, sent_at FROM spending
WHERE domain = ANY(:domains) AND sent_at > :shown_at AND sent_at < :earliest
"""


class Users:
    """Plays the actions, and keeps the times that the pages have named."""

    def __init__(self, site, seed):
        self.site, self.random = site, Random(seed)
        self.ben = Person(site.site, "ben", operator=False)
        self.new_domains = (f"ads-{ads}.example" for ads in self.random.sample(range(1, 600), 99))
        self.domains_by_page = {}
        self.promises = []

    def waiting(self):
        return [domain for domain, state in self.site.states().items() if state == "active"]

    def look_up(self):
        domain = next(self.new_domains)
        self.domains_by_page[f"/domains/{domain}"] = [domain]
        self.read_page(f"/domains/{domain}")  # Its button may name a time too.
        self.site.look_up(domain)

    def make_list(self):
        domains = [next(self.new_domains), next(self.new_domains)]
        address = create_list(self.site, self.site.ada, domains, domains[0])
        self.domains_by_page[address] = domains
        self.domains_by_page |= {f"/domains/{domain}": [domain] for domain in domains}

    def search_for_others(self):
        """Use the hour up to one of its three limits, at all seconds of a minute."""
        count_used = "SELECT count(*) FROM spending WHERE sent_at > now() - interval '3605 s'"
        [(used,)] = self.site.postgres.run(count_used)
        for _ in range(self.random.randint(PER_HOUR - 2, PER_HOUR) - used):
            use_searches(self.site, 1)
            self.site.worker.passes(self.random.randint(1, 20) * SECOND)

    def try_to_beat_a_time(self):
        times = [promise["earliest"] for promise in self.promises]
        next_time = min((time for time in times if time > self.site.now + MINUTE), default=None)
        if next_time:
            self.site.worker.passes(next_time - 20 * SECOND - self.site.now)
        self.site.worker.work()
        for domain in self.waiting():
            self.ben.post(f"/domains/{domain}/refresh")
        self.site.worker.work()

    def wait(self):
        self.site.worker.passes(self.random.randint(1, 30 * 60) * SECOND)

    def read_page(self, address):
        words = words_of(self.site.ada.get(address).text)
        if earliest := earliest_search(self.site, words):
            domains = self.domains_by_page[address]
            promise = {"domains": domains, "shown_at": self.site.now, "earliest": earliest}
            self.promises.append(promise)
        if "the hour has room" in words:
            assert not ESTIMATE_PATTERN.search(words), address

    def read_pages(self):
        waiting = set(self.waiting())
        for address, domains in self.domains_by_page.items():
            if waiting.intersection(domains):
                self.read_page(address)


@pytest.mark.ci_cases("0", "1")
@pytest.mark.parametrize("seed", range(sample(4, soak=40)))
def test_no_search_beats_the_earliest_time_on_a_page(start, seed):
    site = open_site(start, {"interactive_pages": 3}, per_month=1000, per_hour=PER_HOUR)
    users = Users(site, seed)

    for _round in range(3):
        users.search_for_others()
        actions = [users.look_up, users.make_list, users.wait]
        for action in [*users.random.sample(actions, 3), users.try_to_beat_a_time]:
            action()
            site.worker.work()
            users.read_pages()
        users.wait()

    assert users.promises
    for promise in users.promises:
        assert site.postgres.run(SEARCHES_IN_PERIOD, **promise) == [], promise

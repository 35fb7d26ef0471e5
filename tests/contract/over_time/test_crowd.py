"""People request and leave a domain's checks at random, also while a page is being read.

Only somebody who wants a check may pay for it, and a later visit must make the domain fresh.
"""

from collections import Counter, defaultdict
from random import Random

import pytest

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.checks.billing.user_limits import checks_left
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.test_shared_costs import (
    ADDRESS,
    PER_DAY,
    SharedShop,
    create_list,
)
from tests.contract.over_time.year.installation import Person
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

WEIGHTS = {
    "look_up": 1,
    "read_all": 1,
    "stop": 3,
    "watch": 2,
    "unwatch": 2,
    "check_list": 2,
    "cancel_list": 3,
    "delete_list": 2,
    "delete_account": 1,
}


class Crowd:
    """Acts at random, and works out from its own actions who may be charged.

    The product's rows only tell it whether a check is running, and who has been charged.
    """

    def __init__(self, shop, seed):
        self.shop, self.random = shop, Random(seed)
        self.watchers, self.lists, self.scheduled_checks = set(), {}, set()
        self.intervals = {}
        """The interval of each person's list; empty for none."""
        self.requests = set()
        """Who wants the running check, and in which way: (person, "list"), for example."""
        self.payers = set()
        """Who may pay for the next page. The next bill shows which of several it is."""
        self.promoters = defaultdict(set)
        """Who has sped up each check. Without a provider, they pay beside the payer."""
        self.paid, self.requests_by_check = Counter(), Counter()
        self._before_page, self._has_acted = None, False
        shop.during_request = self._during_request

    def run_check(self):
        """Act until a check runs, unless the domain is fresh, and let the worker end the check."""
        for _action in range(20):
            self.act()
            if self._running_check():
                break
        self.shop.site.worker.work()
        self.assert_only_the_payer_paid()

    def act(self):
        self._has_acted = True
        [action] = self.random.choices(list(WEIGHTS), list(WEIGHTS.values()))
        people = self.shop.people
        person = self.random.choices(people, [1 + 2 * (one in self.payers) for one in people])[0]
        print(person.email, action)  # noqa: T201 - pytest shows the actions after a failure
        getattr(self, action)(person)
        if self.random.random() < 0.5:
            self.shop.backdate_watches()
            self._request(self.watchers | set(self.lists), "schedule", self.shop.site.schedule)

    def look_up(self, person, read_all="no"):
        self._request(
            {person}, "look-up", lambda: person.post(f"{ADDRESS}/refresh", read_all=read_all)
        )
        self.promoters[self._running_check()].add(person)
        if any((payer, "schedule") in self.requests for payer in self.payers):
            self.payers.add(person)  # A click can take a scheduled check over.

    def read_all(self, person):
        self.look_up(person, read_all="yes")

    def stop(self, person):
        person.post(f"{ADDRESS}/stop")
        self._withdraw(person, "look-up")

    def watch(self, person):
        person.post(f"{ADDRESS}/watch")
        self.watchers.add(person)

    def unwatch(self, person):
        person.post(f"{ADDRESS}/unwatch", accept_losses="yes")
        self.watchers.discard(person)
        self._withdraw_unless_following(person)

    def check_list(self, person):
        def send():
            if person in self.lists:
                person.post(f"{self.lists[person]}/check")
            else:
                self.intervals[person] = self.random.choice(["", "", "weekly"])
                self.lists[person] = create_list(person, self.intervals[person])

        self._request({person}, "list", send)

    def cancel_list(self, person):
        if person in self.lists:
            person.post(f"{self.lists[person]}/cancel")
            self._withdraw(person, "list")

    def delete_list(self, person):
        if person in self.lists:
            person.post(f"{self.lists.pop(person)}/delete")
            self._withdraw_unless_following(person)

    def delete_account(self, person):
        site, people = self.shop.site.site, self.shop.people
        site.services.delete_user(EmailAddress(person.email))
        people[people.index(person)] = Person(site, f"after{person.id}", operator=False)
        self.watchers.discard(person)
        self.lists.pop(person, None)
        self._withdraw(person, "look-up", "list", "schedule")

    def _request(self, people, way, send):
        """Whoever starts or continues a check pays. Others join it, but schedules do not."""
        was_running = self._running_check()
        send()
        if not was_running:
            self.requests, self.payers = set(), set(people)
            if way == "schedule":
                self.scheduled_checks.add(self._running_check())
        if not was_running or way != "schedule":
            self.requests |= {(person, way) for person in people}

    def _withdraw_unless_following(self, person):
        if person not in self.watchers and person not in self.lists:
            self._withdraw(person, "list", "schedule")
        elif person not in self.watchers and not self.intervals[person]:
            self._withdraw(person, "schedule")

    def _withdraw(self, person, *ways):
        self.requests -= {(person, way) for way in ways}
        if person in self.payers:
            self.payers = {requester for requester, _way in self.requests}

    def _running_check(self):
        rows = self.shop.site.postgres.run("SELECT id FROM fetches WHERE state = 'active'")
        return rows[0].id if rows else None

    def _by_person(self, values):
        return Counter(dict(zip(self.shop.people, values, strict=True)))

    def _during_request(self):
        assert self.payers, "a check runs although nobody wants it"
        self.requests_by_check[self._running_check()] += 1
        if self.shop.site.quota:
            [payer] = (self._by_person(self.shop.billed()) - self.paid).elements()
            assert payer in self.payers
            self.payers = {payer}
            self.paid[payer] += 1
        self.assert_only_the_payer_paid()
        for _action in range(self.random.randrange(4)):
            self.act()
        if not self.shop.site.quota:
            self._before_page = self._by_person(self.shop.used())

    def assert_only_the_payer_paid(self):
        """Without a provider, test who was charged for the page that has just been stored."""
        before, self._before_page = self._before_page, None
        if before is not None:
            charged = set(self._by_person(self.shop.used()) - before)
            assert charged <= self.payers | self.promoters[max(self.requests_by_check)]
            # An action can discard the page, or have it charged in advance.
            assert charged & self.payers or self._has_acted
            self._has_acted = False


@pytest.mark.ci_cases("1-google", "3-google")
@pytest.mark.parametrize("source", ["serpapi", "google"])
# Seeds 17 and 29 end with a check that its payer leaves while somebody else watches the domain.
@pytest.mark.parametrize("seed", sorted({*range(sample(4, soak=100)), 17, 29}))
def test_everybody_pays_for_their_own_pages_and_a_later_visit_starts_a_check(start, source, seed):
    ceiling = 20 if seed % 3 else 3
    needs_agreement = (source, ceiling) == ("serpapi", 3)
    shop = SharedShop(start, source, 950, ask_above_pages=ceiling)
    crowd = Crowd(shop, seed)

    # End right after a check, so that the visit meets whatever that check has left behind.
    for _check in range(crowd.random.randint(1, 4 if ceiling == 3 else 2)):
        crowd.run_check()

    assert "active" not in shop.site.states().values()
    assert shop.read_for_each(checks_left) == [PER_DAY - used for used in shop.used()]
    if source == "serpapi":
        assert shop.used() == shop.billed() == [crowd.paid[person] for person in shop.people]

    shop.during_request, earlier_requests = lambda: None, shop.requests
    shop.site.worker.passes(DAY + HOUR)
    page = shop.visit(Person(shop.site.site, "newcomer", operator=False))
    new_requests = shop.requests - earlier_requests
    if "Read all" in page:
        last_check = max(crowd.requests_by_check, default=None)
        # Until a watcher agrees to the cost, their schedule reads only the newest page.
        limit = 1 if needs_agreement and last_check in crowd.scheduled_checks else ceiling
        assert (new_requests or crowd.requests_by_check[last_check]) >= limit
    elif "” costs " in page:
        assert needs_agreement
    else:
        assert new_requests
        assert "Checked just now" in page

"""People share a check while a worker reads its pages, and each pays for their own part."""

import pytest
from lxml import html

from ppcfetch.checks.billing.user_limits import checks_left, pages_read
from ppcfetch.watches.budget.debts import read_recent_requests
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof

SHOP = "shop.example"
ADDRESS = f"/domains/{SHOP}"
PER_DAY = 400
SOURCES = ["serpapi", "google"]


def create_list(person, refresh=""):
    """Put the shop on a list, which requests a check; return the list's address."""
    address = person.post("/lists", name="Shops", domains=SHOP).location
    person.post(f"{address}/change", refresh=refresh)
    return address


class SharedShop:
    """A site with one shop and three people, who can act while a request is under way."""

    def __init__(self, start, source, ads, **settings):
        settings = {"pages_per_day": PER_DAY, "archive_requests_per_second": 100, **settings}
        self.site = site = start(source, settings, per_month=10_000, per_hour=10_000)
        site.shops[SHOP] = [Account(ads, ads)]
        others = [Person(site.site, name, operator=False) for name in ("ben", "cy")]
        self.people = [site.ada, *others]
        self.requests, self.during_request = 0, lambda: None
        self._answer, site.emulator.answer = site.emulator.answer, self._interrupt

    def _interrupt(self, request):
        if SHOP in f"{request.url} {request.form}":
            self.requests += 1
            self.during_request()
        return self._answer(request)

    def unwatch_after(self, pages):
        """Let Ada's schedule start a check, which she leaves while Ben watches too."""
        ada, ben, _cy = self.people
        ada.post(f"{ADDRESS}/watch")
        self.site.worker.passes(DAY + 7 * HOUR)
        self.site.schedule()
        ben.post(f"{ADDRESS}/watch")
        self.backdate_watches()
        last = self.requests + pages + 1
        self.during_request = lambda: (
            self.requests == last and ada.post(f"{ADDRESS}/unwatch", accept_losses="yes")
        )
        self.site.worker.work()

    def visit(self, person):
        """Open the shop's page as a browser with scripts does; return its final text."""
        for form in html.fromstring(person.get(ADDRESS).text).xpath("//form[@data-refresh]"):
            person.post(form.action, **dict(form.form_values()), visit="yes")
        self.site.worker.work()
        return " ".join(html.fromstring(person.get(ADDRESS).text).text_content().split())

    def backdate_watches(self):
        self.site.postgres.run("UPDATE watches SET created_at = now() - interval '1 day'")

    def run_schedule(self):
        self.site.schedule()
        self.site.worker.work()

    def read_for_each(self, reader):
        read = self.site.site.services.catalogue.read
        return [read(reader, person.id, PER_DAY) for person in self.people]

    def used(self):
        return self.read_for_each(pages_read)

    def billed(self):
        rows = self.site.postgres.run("SELECT user_id, sum(searches) FROM spending GROUP BY 1")
        return [dict(rows).get(person.id, 0) for person in self.people]

    def pages(self):
        return sum(row.pages for row in self.site.postgres.run("SELECT pages FROM fetches"))


@pytest.mark.ci_cases("google")
@pytest.mark.parametrize("source", SOURCES)
def test_read_all_costs_the_first_requester_nothing_more(start, source):
    shop = SharedShop(start, source, 550, ask_above_pages=3)
    shop.site.look_up(SHOP)

    shop.site.press(SHOP, shop.people[1])
    shop.site.worker.work()

    assert shop.site.checks(SHOP) == [("full", "done")]
    assert shop.used() == [3, shop.requests - 3, 0]


@pytest.mark.parametrize("source", SOURCES)
def test_a_queued_read_all_reserves_a_page_and_revives_no_expired_charge(start, source):
    shop = SharedShop(start, source, 550, ask_above_pages=3)
    shop.site.look_up(SHOP)
    shop.site.worker.passes(DAY + HOUR)

    shop.people[1].post(f"{ADDRESS}/refresh", read_all="yes")

    assert shop.site.checks(SHOP) == [("full", "active")]
    assert shop.read_for_each(checks_left) == [PER_DAY, PER_DAY - 1, PER_DAY]


@pytest.mark.ci_cases("serpapi")
@pytest.mark.parametrize("source", SOURCES)
def test_a_watcher_gets_a_new_check_after_another_has_left(start, source):
    shop = SharedShop(start, source, 550)
    shop.unwatch_after(4)
    shop.site.worker.passes(2 * HOUR)

    shop.run_schedule()

    assert shop.site.checks(SHOP) == [("full", "cancelled"), ("full", "done")]
    # A provider also bills Ada for the request that was under way.
    assert shop.used() == [4 if source == "google" else 5, shop.pages() - 4, 0]


@pytest.mark.ci_cases("True")
@pytest.mark.parametrize("deletes_list", [True, False])
def test_a_visit_starts_a_check_a_day_after_a_list_was_cancelled(start, deletes_list):
    shop = SharedShop(start, "google", 550)
    ada, ben, cy = shop.people
    shop.site.look_up(SHOP)
    of_ben = create_list(ben, "weekly")
    shop.site.worker.passes(DAY + HOUR)
    of_ada, last = create_list(ada), shop.requests + 3
    shop.during_request = lambda: shop.requests == last and ada.post(f"{of_ada}/cancel")
    shop.site.worker.work()
    if deletes_list:
        ben.post(f"{of_ben}/delete")
    shop.site.worker.passes(DAY + HOUR)

    shop.visit(cy)

    assert [state for _kind, state in shop.site.checks(SHOP)] == ["done", "cancelled", "done"]


@pytest.mark.soak
def test_a_watcher_who_continues_a_stopped_check_pays_only_for_the_rest(start):
    shop = SharedShop(start, "serpapi", 550, ask_above_pages=3)
    ben = shop.people[1]
    shop.site.look_up(SHOP)
    ben.post(f"{ADDRESS}/watch")
    shop.site.agree(ben)

    shop.run_schedule()

    assert shop.site.checks(SHOP) == [("full", "done")]
    assert shop.used() == [3, shop.requests - 3, 0]
    with shop.site.postgres.engine.connect() as connection:
        of_share = read_recent_requests(connection)
    assert [(row.asked_by, row.requests) for row in of_share] == [(ben.id, shop.requests - 3)]

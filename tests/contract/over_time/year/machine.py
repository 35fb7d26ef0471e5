"""How a year begins and ends. Each rule in between is done to the product and to the model."""

import sys

from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import initialize

from tests.contract.over_time.year import judge
from tests.contract.over_time.year.brands import Brands
from tests.contract.over_time.year.checks import Checks
from tests.contract.over_time.year.corrections import Corrections
from tests.contract.over_time.year.days import Days
from tests.contract.over_time.year.installation import Person
from tests.contract.over_time.year.lists import Lists
from tests.contract.over_time.year.model import (
    BRAND,
    DOMAINS,
    GUARDIAN,
    LARGE,
    OPERATOR,
    PEOPLE,
    PLANNER,
    STRANGERS,
)
from tests.contract.over_time.year.operators import Operators
from tests.contract.over_time.year.readers import Readers
from tests.contract.over_time.year.stage import fates, frequencies, some_domains
from tests.contract.over_time.year.team import Team


class Year(Checks, Days, Lists, Brands, Operators, Readers, Team, Corrections):
    """Two users, an operator, a hostile account, four domains and their advertisers."""

    @initialize(names=some_domains, frequency=frequencies, daily=st.booleans(), fates=fates)
    def ada_shares_a_list_with_bob(self, names, frequency, daily, fates):
        # Hypothesis begins every seed with the same simplest run.
        assume((names, frequency, daily) != (DOMAINS, "daily", False))
        self.product.begin(self.settings)
        for who in PEOPLE:
            self.people[who] = Person(self.product.site, who, operator=who == OPERATOR)
        self.list_is_made("ada", names)
        self.list_is_changed("ada", 0, shared=True, daily=daily)
        self.list_is_watched("ada", 0, watch=True)
        self.somebody_subscribes("bob", 0, frequency, even_if_nothing=True)
        if self.chance.random() < 0.6:
            self.somebody_subscribes("ada", 1, frequency, even_if_nothing=False)
            self.alert_is_saved("ada", ("Alder",))
            self.advertiser_is_watched_or_not("ada", STRANGERS[0])
        self.checks_run(fates)
        client, rivals = self.chance.randrange(2), DOMAINS[self.chance.randrange(3) :: 2]
        self.link_is_made("ada", 0, client, rivals)
        self.link_is_made("ada", 0, client, DOMAINS)  # Every second link stores its page.
        if self.has_team:
            self.team_is_formed(frequency)
        self.hostile_account_acts(("other",) * len(DOMAINS))

    def those_who_watch_nothing_are_warned(self):
        """Somebody else starts an ad without the brand's word, and a colleague has left."""
        for who in (GUARDIAN, PLANNER):
            self.people[who] = Person(self.product.site, who, operator=False)
        self.alert_is_saved(GUARDIAN, ("Birch", "Maple"))
        self.list_is_made(PLANNER, DOMAINS[:2])
        self.list_is_changed(PLANNER, -1, shared=False, daily=True)
        # An earlier release stored an interval without a watch.
        self.product.run("DELETE FROM list_watches WHERE user_id = :id", id=self.people[PLANNER].id)
        self._toggle(self._pick(-1)[1].watchers, PLANNER)
        for who in (GUARDIAN, PLANNER):
            self.somebody_subscribes(who, -1, "daily", even_if_nothing=False)
        self.days_pass(1, ("finishes",))
        self.archive.start(BRAND, STRANGERS[2], self.model.today, 20)
        self._check_now(BRAND)
        for who in ("bob", GUARDIAN, PLANNER):
            self._give_verdict(who, BRAND, STRANGERS[2], "other")
        if "bob" in self.model.team:
            self.colleague_comes_or_goes("bob")
            self._give_verdict("bob", BRAND, STRANGERS[2], "")
        self.days_pass(1, ("waits",))
        for who in self.people:
            self.warnings_are_compared(who)
        judge.judge_findings(self.model, GUARDIAN, self.people[GUARDIAN], self.product)

    def teardown(self):
        """Let the rest of the year pass, with a look at the product before and after."""
        if sys.exception() or not self.people:
            return
        if self.model.lists:
            self.list_is_read(self._pick(0)[1].owner, 0)
        self.finding_is_reviewed(
            self.chance.randrange(6), self.chance.choice(("unrelated", "other"))
        )
        (
            lambda: self.ads_are_taken_down(LARGE, 2, "ada"),
            lambda: self.advertiser_returns(DOMAINS[1], 0, "ada"),
            lambda: self.advertiser_is_listed_late(STRANGERS[2], DOMAINS[1], "ada"),
        )[self.finale]()
        self.remaining_turns_are_taken()
        self.links_only_lose()
        if self.has_team:
            self.running_ads_are_taken_down(BRAND, 2, "ada")
            self.ads_age_out(60, "ada")
            self.those_who_watch_nothing_are_warned()
        self.reading_lags_for_hours(self.chance.choice(DOMAINS[:2]), "bob", 1)
        self.days_pass(7, ("fails",) * len(DOMAINS))
        self.days_pass(7, ("waits",) * len(DOMAINS))
        self.days_pass(max(7, 365 - self.model.today), ("finishes",) * len(DOMAINS))
        if self.may_restore:
            self.backup_is_restored()
        self.retention_runs()
        self.reports_are_read()
        self.links_only_lose()
        for who in self.model.alerts.keys() - self.model.disabled:
            judge.judge_alert(self.model, who, self.people[who])
        looks = (
            lambda: self.watchlist_is_read("ada"),
            lambda: self.domain_is_read("ada", DOMAINS[0]),
            lambda: judge.judge_command(self.model, self.product),
        )
        self.chance.choice(looks)()
        self.all_is_judged_again()

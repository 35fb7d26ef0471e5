"""What happens by itself as days pass: notifications and scheduled checks."""

from collections import Counter

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from tests.contract.over_time.year import judge
from tests.contract.over_time.year.installation import DAY
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import (
    DOMAINS,
)
from tests.contract.over_time.year.stage import DAYS, FATES, Stage, fates

_HELD_BACK = """
SELECT domain FROM fetches WHERE state = 'active' OR finished_at > now() - :day
    AND (reason = 'schedule' OR state = 'cancelled' AND asked_by = :user)
"""


class Days(Stage):
    @rule(days=st.sampled_from(DAYS), fates=fates)
    def days_pass(self, days, fates):
        self.product.wait(days)
        self.model.today += days
        self._update_alerts()
        self._judge_wordings()
        self._send_messages()
        if self.chance.random() < 0.3:
            self.check_is_begun_and_stopped("bob", self.chance.choice(DOMAINS))
        self.schedule_runs()
        self.checks_run(fates)
        self.links_only_lose()

    @invariant()
    def time_goes_on(self):
        """Hypothesis leaves out some rules in each run, but days have to pass in all."""
        if self.chance.random() < 0.15:
            self.days_pass(self.chance.choice(DAYS), self.chance.choices(FATES, k=len(DOMAINS)))

    def _send_messages(self):
        model, received = self.model, self.product.deliver()
        for name, one in model.subscriptions.items():
            own = [message for to, message in received if to == name]
            is_due = one.frequency != "weekly" or model.today // 7 > model.days[one.told] // 7
            if is_due and one.who not in model.disabled:
                judge.judge_message(model, one, own)
                if self._is_told_today(name):
                    one.told, one.is_first = model.moment(), False
            else:
                expect("no message comes before its time", own, [])

    def _is_told_today(self, name):
        """Return whether a subscription had its turn. At once, it has none without a check."""
        return self.model.subscriptions[name].frequency != "at once" or self.product.run(
            "SELECT FROM subscriptions WHERE address = :to AND told_until > now() - :hour",
            to=self.product.webhook(name),
            hour=DAY / 24,
        )

    @rule()
    def schedule_runs(self):
        before = self.product.running()
        self.product.schedule()
        running = self.product.running()
        names = {person.id: who for who, person in self.people.items()}
        for name in running.keys() - before.keys():
            who = names.get(running[name].asked_by)
            expect("only wanted domains are checked", {name} - self.model.wanted(), set())
            wanted = self.model.wanted_by(who) if who else set()
            expect("a check is charged to somebody who wants it", {name} - wanted, set())
        if self.settings.pages_per_day:
            self._judge_budgets(names, len(running) - len(before))
            return
        for who, person in self.people.items():
            held = {row.domain for row in self.product.run(_HELD_BACK, day=DAY, user=person.id)}
            expect("what is due is checked", self.model.overdue(who) - held, set())

    def _judge_budgets(self, names, requested):
        most = self.settings.pages_per_day
        recent = self.product.run(
            "SELECT domain, asked_by, asked_at > now() - :day AND state <> 'cancelled'"
            " AND state <> 'failed' AS counts FROM fetches"
            " WHERE coalesce(finished_at > now() - 2 * :day, true)",
            day=DAY,
        )
        begun = Counter(row.asked_by for row in recent if row.counts and row.asked_by)
        expect("budgets hold", [count for count in begun.values() if count > most], [])
        if requested >= most:
            return  # a round offers nobody more than their budget; the rest comes in the next
        searches = "SELECT user_id FROM suggestion_requests WHERE asked_at > now() - :day"
        searched = Counter(
            row.user_id for row in self.product.run(f"{searches} AND charged", day=DAY)
        )
        for user_id in names.keys() - {row.asked_by for row in recent}:
            if requested + searched[user_id] >= most:
                continue
            left = self.model.overdue(names[user_id]) - {row.domain for row in recent}
            expect("what is wanted is checked", left, set())

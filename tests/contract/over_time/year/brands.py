"""What people do with advertisers and brand alerts."""

from hypothesis import strategies as st
from hypothesis.stateful import rule

from tests.contract.over_time.year import judge
from tests.contract.over_time.year.alert import Alert
from tests.contract.over_time.year.installation import BEGINNING
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import (
    ADVERTISERS,
    BRAND,
    DOMAINS,
    OPERATOR,
    STRANGERS,
    id_of,
    target_of,
)
from tests.contract.over_time.year.stage import (
    Stage,
    brand_words,
    domains,
    fates,
    people,
    picks,
    reviews,
    users,
    with_alerts,
)

_CHECKED = """
SELECT target FROM brand_findings JOIN brand_alerts ON id = alert_id
WHERE user_id = :user AND check_every IS NOT NULL
"""


class Brands(Stage):
    @rule(who=people, name=st.sampled_from(STRANGERS))
    def advertiser_is_watched_or_not(self, who, name):
        action = "unwatch" if id_of(name) in self.model.watches[who] else "watch"
        if self._post(who, f"/advertisers/{id_of(name)}/{action}"):
            self._toggle(self.model.watches[who], id_of(name))

    @rule(name=st.sampled_from(STRANGERS), fates=fates, domain=domains)
    def advertiser_is_checked(self, name, fates, domain):
        self.product.postgres.ask(id_of(name))
        self.checks_run(fates)
        self.domain_is_read(OPERATOR, domain)

    @rule(who=users, words=brand_words)
    def alert_is_saved(self, who, words):
        if self._post(who, f"/brands/{BRAND}/settings", words=", ".join(words)):
            self.model.alerts.setdefault(who, Alert(made=self.model.moment())).reword(
                words, self.model.today, self.model.moment()
            )
            self.model.plan(who)

    def _update_alerts(self):
        self.product.update_alerts()
        self.product.suggest(ADVERTISERS.values(), DOMAINS)
        self.product.update_alerts()
        answered = self.product.run("SELECT text FROM suggestions WHERE read_at IS NOT NULL")
        ends = self.product.run("SELECT id, coalesce(finished_at, now()) AS at FROM fetches")
        days = {row.id: (row.at - BEGINNING).days for row in ends}
        self.model.sweep({row.text for row in answered}, days)

    @with_alerts
    @rule(pick=picks, review=reviews)
    def finding_is_reviewed(self, pick, review):
        model = self.model
        found = sorted((who, name) for who, alert in model.alerts.items() for name in alert.shown())
        if not found:
            return
        self._review(*found[pick % len(found)], review)

    def _review(self, who, name, review):
        model = self.model
        if self._post(who, f"/brands/{BRAND}/reviews", finding=target_of(name), review=review):
            is_verdict = name not in DOMAINS and review not in {"unrelated", "unknown"}
            model.judge(who, BRAND, name, review if is_verdict else "")
            model.alerts[who].findings[name].review = (
                None if is_verdict or review == "unknown" else review
            )
            model.plan(who)
            checked = self.product.run(_CHECKED, user=self.people[who].id)
            expect("suspects are checked", {row[0] for row in checked}, model.alerts[who].checked)
            judge.judge_alert(model, who, self.people[who])

    @rule(who=users)
    def payers_of_a_look_alike_are_cleared(self, who):
        self.alert_is_saved(who, ("Maple", "Violet"))
        self.archive.start(DOMAINS[-1], STRANGERS[-1], self.model.today, 20)
        self._check_now(DOMAINS[-1])
        self._update_alerts()
        if who in self.model.alerts and STRANGERS[-1] in self.model.alerts[who].shown():
            self._review(who, STRANGERS[-1], "unrelated")

    @with_alerts
    @rule(who=people)
    def alert_is_deleted(self, who):
        if self._post(who, f"/brands/{BRAND}/delete"):
            self.model.alerts.pop(who, None)

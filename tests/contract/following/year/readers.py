"""What people look at."""

from hypothesis.stateful import rule

from tests.contract.following.year import judge
from tests.contract.following.year.installation import BEGINNING
from tests.contract.following.year.stage import Stage, domains, people, picks, with_lists


class Readers(Stage):
    @rule(who=people, name=domains)
    def domain_is_read(self, who, name):
        if who not in self.model.disabled:
            judge.judge_domain(self.model, who, self.people[who], name)

    @with_lists
    @rule(who=people, pick=picks)
    def list_is_read(self, who, pick):
        if who not in self.model.disabled:
            list_id, _ = self._pick(pick)
            judge.judge_list(
                self.model, who, self.people[who], list_id, running=self.product.running()
            )

    @rule(who=people)
    def watchlist_is_read(self, who):
        self._visit(who, hour=BEGINNING.hour)
        if who not in self.model.disabled and self.model.watched_by(who):
            judge.judge_watchlist(self.model, who, self.people[who])

    def _visit(self, who, hour):
        if who not in self.model.disabled:
            judge.judge_visit(self.model, who, self.people[who], self.model.visit(who, hour))

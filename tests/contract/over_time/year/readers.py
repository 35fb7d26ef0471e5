"""What people look at."""

from hypothesis.stateful import rule

from tests.contract.over_time.year import judge
from tests.contract.over_time.year.stage import Stage, domains, people, picks, with_lists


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
        self._visit(who)
        if who not in self.model.disabled and self.model.follows(who):
            judge.judge_watchlist(self.model, who, self.people[who])
        self.warnings_are_compared(who)

    def warnings_are_compared(self, who):
        if who not in self.model.disabled and self.model.follows(who):
            judge.judge_warnings(self.model, who, self.people[who], self.product)

    def _visit(self, who):
        """Look at the inbox, and mostly mark it as read."""
        if who in self.model.disabled:
            return
        if who in self.model.seen:
            judge.judge_unread(self.model, who, self.people[who])
        if self.chance.random() < 0.7:
            self._post(who, "/watch/read", position=self.product.position())
            self.model.seen[who] = self.model.moment()

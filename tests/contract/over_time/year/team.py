"""Colleagues, the lists that they share, and rivals."""

from hypothesis.stateful import rule

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import DOMAINS
from tests.contract.over_time.year.stage import (
    Stage,
    domains,
    people,
    picks,
    users,
    with_lists,
)


class Team(Stage):
    def team_is_formed(self, frequency):
        """Ada opens her list, on which Bob gets all that a colleague can lose."""
        self.colleague_comes_or_goes("ada")
        self.colleague_comes_or_goes("bob")
        self.list_is_opened_or_closed("ada", 0)
        self.role_is_changed("bob", 0, DOMAINS[1])
        self.address_is_made("bob", 0)
        self.link_is_made("bob", 0, 0, DOMAINS)
        self.somebody_subscribes("bob", 1, frequency, even_if_nothing=False)

    @rule(who=users)
    def colleague_comes_or_goes(self, who):
        model, is_leaving = self.model, who in self.model.team
        action = AuditAction.REMOVE_COLLEAGUE if is_leaving else AuditAction.MAKE_COLLEAGUE
        email = EmailAddress.parse(self.people[who].email)
        change_user(self.product.postgres.engine, email, OperatorAction("root", action))
        if not is_leaving:
            model.join_team(who)
            return
        model.hand_over_team_lists(who, self._seniority())
        model.team.remove(who)
        self._end_access({who}, [key for key, one in model.lists.items() if one.team])

    @with_lists
    @rule(who=people, pick=picks)
    def list_is_opened_or_closed(self, who, pick):
        list_id, kept = self._pick(pick)
        may, wanted = kept.owner == who and who in self.model.team, "no" if kept.team else "yes"
        if self._post(who, f"/lists/{list_id}/team", may=may, team=wanted):
            kept.team = set() if kept.team else self.model.team
            if not kept.team:
                self._end_access(self.model.team - {who}, [list_id])

    @with_lists
    @rule(who=people, pick=picks, name=domains)
    def role_is_changed(self, who, pick, name):
        list_id, kept = self._pick(pick)
        form = {"domains": name, "role": "client" if name in kept.rivals else "rival"}
        if self._post(who, f"/lists/{list_id}/roles", may=kept.is_edited_by(who), **form):
            kept.rivals = (kept.rivals ^ {name}) & kept.domains.keys()

    @with_lists
    @rule(who=people, pick=picks)
    def address_is_made(self, who, pick):
        list_id, kept = self._pick(pick)
        if self._post(who, f"/lists/{list_id}/offers/address", may=kept.is_edited_by(who)):
            own = who, list_id
            secrets = self.product.site.services.offer_links.secrets_of(
                list_id, self.people[who].id
            )
            secret = secrets.of_files["offers"]
            path = f"/reports/{secret}/offers.csv"
            others = {key: one for key, one in self.model.addresses.items() if one != own}
            self.model.addresses = {**others, path: own}
            self.all_addresses.append(path)
            self._judge_addresses()

    def _end_access(self, leaving, lists):
        """Look at once, before any sweep or further change could tidy up."""
        model = self.model
        for who, list_id in ((who, list_id) for who in sorted(leaving) for list_id in lists):
            model.end_access(who, list_id)
            if who not in model.disabled:
                status = self.people[who].get(f"/api/v1/lists/{list_id}").status_code
                expect("access ends at once", status, 200 if model.lists[list_id].shared else 404)
        left = {row.address for row in self.product.run("SELECT address FROM subscriptions")}
        wanted = set(map(self.product.webhook, model.subscriptions))
        expect("subscriptions to the team's lists end at once", left, wanted)
        self.reports_are_read()
        self._judge_addresses()

    def _judge_addresses(self):
        for path in self.all_addresses:
            owner, _ = self.model.addresses.get(path, (None, None))
            status = 200 if owner and owner not in self.model.disabled else 404
            found = self.product.site.visitor().get(path).status_code
            expect("a CSV address lasts as promised", found, status)

"""What operators do: accounts, retention and backups."""

from hypothesis.stateful import precondition, rule

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.ad_content.request import DETAILS
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import enqueue_jobs
from tests.contract.over_time.year.installation import DAY, Person
from tests.contract.over_time.year.judge import KEPT_DAYS, expect
from tests.contract.over_time.year.model import (
    ADVERTISERS,
    EVERYBODY,
    TARGETS,
    Domain,
)
from tests.contract.over_time.year.stage import Stage, users

_OVERDUE = """
SELECT 'job' FROM jobs WHERE finished_at < now() - :age AND kind <> 'walk'
UNION ALL SELECT 'page' FROM page_log WHERE written_at < now() - :age
UNION ALL SELECT 'audit' FROM audit WHERE at < now() - :age
UNION ALL SELECT 'check' FROM fetches WHERE finished_at < now() - :age
    GROUP BY domain HAVING count(*) > 2
UNION ALL SELECT 'waiting job' FROM jobs WHERE state = 'queued'
    GROUP BY kind, subject, pool HAVING count(*) > 1
"""


class Operators(Stage):
    @rule(who=users)
    def account_is_disabled_or_enabled(self, who):
        action = AuditAction.ENABLE_USER if who in self.model.disabled else AuditAction.DISABLE_USER
        email = EmailAddress.parse(self.people[who].email)
        change_user(self.product.postgres.engine, email, OperatorAction("root", action))
        self.model.disabled ^= {who}
        if action is AuditAction.ENABLE_USER:
            self.people[who].sign_in()
        else:
            self.model.hand_over_team_lists(who, self._seniority())

    @rule(who=users)
    def account_is_deleted_and_made_again(self, who):
        self.product.site.services.delete_user(EmailAddress.parse(self.people[who].email))
        self.model.delete_person(who, self._seniority())
        self.people[who] = Person(self.product.site, who, operator=False)
        left = {row.address for row in self.product.run("SELECT address FROM subscriptions")}
        wanted = set(map(self.product.webhook, self.model.subscriptions))
        expect("the subscriptions of others stay", left, wanted)

    @rule()
    def job_without_a_check_dies(self):
        with self.product.engine.begin() as connection:
            job = NewJob(DETAILS, {}, subject="an ad", requester="test", pool=Pool.BULK)
            [job_id] = enqueue_jobs(connection, [job])
        self.product.fail(self.product.lease(job_id))

    @rule()
    def retention_runs(self):
        run, age = self.product.run, KEPT_DAYS * DAY
        shown = "SELECT picture FROM ad_content WHERE domain = ANY(:names) AND picture IS NOT NULL"
        wanted = list(self.model.wanted())
        pictures = set(run(shown, names=wanted))
        evidence = (
            "SELECT picture FROM ad_content JOIN verdicts USING (advertiser_id)"
            " WHERE verdict = 'other' AND picture IS NOT NULL"
        )
        pinned = set(run(evidence))
        fresh = run("SELECT hash FROM pictures WHERE stored_at > now() - :day", day=DAY)
        room = len(pictures.union(fresh) - pinned) * 100 // 99  # pruning frees 1 % more
        policy = RetentionPolicy(age, age, age, picture_bytes=room)
        Pruner(self.product.engine, policy).prune(DAY)
        expect("wanted pictures go last", set(run(shown, names=wanted)), pictures)
        expect("pictures of somebody else stay", set(run(evidence)), pinned)
        read = run("SELECT creative_id, headline FROM ad_content WHERE headline IS NOT NULL")
        expect("what was read stays", dict(map(tuple, read)), self.words)
        expect("nothing outlives its time", run(_OVERDUE, age=age), [])
        kept = set().union(
            *self.model.watches.values(),
            *map(self.model.alerted, EVERYBODY),
            *(one.domains for one in self.model.lists.values()),
        )
        for name in set(TARGETS) - kept - {row.domain for row in run("SELECT domain FROM domains")}:
            expect("only a domain without ads is forgotten", self.model.domains[name].ads, {})
            self.model.domains[name] = Domain(is_advertiser=name in ADVERTISERS)

    @precondition(lambda year: year.may_restore)
    @rule()
    def backup_is_restored(self):
        self.may_restore = False
        self.product.back_up_and_restore()
        if self.sent:
            self.sent.author.sign_in()
        for who in self.people.keys() - self.model.disabled:
            self.people[who].sign_in()

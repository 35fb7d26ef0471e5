"""Months of random actions and faults on a provider's plan, judged by the provider's own count.

Nothing is billed beyond what was shown, and every watch is on time or its watcher has been told.
A first check goes beyond a look-up only for a watcher who has sent a form with its price, and a
stopped check holds up no watcher who has searches for a short one. Users outside the team keep
to their joint limit, and the team never waits for it.

With `MONTHS=0:100`, `.venv/bin/pytest` runs a hundred seeds of this file.
"""

import os
import re
from collections import Counter
from contextlib import suppress
from functools import partial
from math import ceil
from random import Random

import pytest

from fixtures.emulator.answers import rounded
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, ReadAll
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnavailable
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.guests import Guests
from tests.contract.over_time.shops import Account
from tests.contract.over_time.year.installation import Person
from tests.support.archives.sources import set_plan
from tests.support.tiers import sample

pytestmark = pytest.mark.proof

ORDINARY = 3
"""Instead of 20, so that a giant has hundreds of ads and not thousands."""
STEP = 2 * DAY
STEADY = "ads-7.example"
"""Watched by somebody who does nothing else."""
SIZES = (0, 1, 5, 500, 1200, 10_000, 100_000)
"""What a domain can turn into. The last has no end, so only plans that cannot pay for it get it."""
PLANS = ((60, None), (15_000, None), (1000, 6), (250, None), (15_000, 6), (500, None))
"""Searches a month, and each person's for a day."""
SEEDS = range(*map(int, os.environ.get("MONTHS", sample("0:3", soak="0:12")).split(":")))
LATE = """
SELECT domain, since FROM watches, LATERAL (
    SELECT greatest(watches.created_at, coalesce(
        max(finished_at) FILTER (WHERE state = 'done'),
        -- A check that is being continued has no end, but its earlier job has.
        max(coalesce(finished_at, (
            SELECT max(jobs.finished_at) FROM jobs WHERE fetch_id = fetches.id
        ))) FILTER (WHERE (needs_consent OR state = 'active') AND found > 0)
    )) AS since
    FROM fetches WHERE fetches.domain = watches.domain
) last
WHERE user_id = :user AND since < now() - interval '2 days'
"""
BEGUN_AGAIN = """
SELECT FROM (
    SELECT reason, until, asked_at - lag(asked_at) OVER by_domain AS gap,
        lag(needs_consent AND reason = 'schedule' AND until IS NOT NULL) OVER by_domain AS repeats,
        (SELECT requester FROM jobs WHERE fetch_id = fetches.id ORDER BY id LIMIT 1) AS begun_by
    FROM fetches WINDOW by_domain AS (PARTITION BY domain ORDER BY id)
) checks
WHERE repeats AND begun_by LIKE 'schedule%' AND gap < interval '1 day'
"""
LEFT_STOPPED = """
SELECT domain FROM stopped_checks JOIN watches USING (domain)
WHERE user_id = :user AND greatest(finished_at, created_at) < now() - interval '2 days'
"""
BUSY = "busy.example"
"""Too large for a day's allowance. Its short check fits, but on a busy day not into a look-up."""
QUIET_DAY, BUSY_DAY = [Account(1500, 50)], [Account(1500, 350)]


class Crash(BaseException):
    """The worker dies after the provider has billed its request."""


class Months:
    """Plays the actions, and keeps what each check was promised and what the provider billed."""

    def __init__(self, start, seed, source, *, plan, per_day):
        self.random, self.plan, self.per_day = Random(seed), plan, per_day
        self.settings = {"ask_above_pages": ORDINARY, "pages_per_day": per_day, "full_walk_days": 9}
        self.site = site = start(source, self.settings, per_month=plan, per_hour=3000)
        self.people = {"ada": site.ada, "mallory": Person(site.site, "mallory", operator=False)}
        self.domains = [f"{name}-{number}.example" for name in self.people for number in (1, 2)]
        self.sizes = SIZES[:-1] if plan > 1000 and not per_day else SIZES
        self.largest = Counter()
        for domain in self.domains:
            self.resize(domain, self.random.choice(SIZES[1:4]))
        self.ben = Person(site.site, "ben", operator=False)
        site.site.services.watches.add(self.ben.id, DomainName(STEADY))
        self.ceilings, self.billed, self.bills = {}, Counter(), []
        self.by_check, self.watchers = Counter(), {**self.people, "ben": self.ben}
        self.agreed, self.guests = set(), None
        if plan < 1000:  # They would not get near the limit of a large plan.
            self.guests = Guests(site, seed)
        site.shops["large.example"], self.largest["large.example"] = [Account(600, 20)], 600
        self.people["mallory"].post("/watch", domains="large.example")
        if per_day:
            self.watch_busy_shop()
        self.told = {name: [] for name in self.watchers}
        for person in self.watchers.values():
            site.subscribe(person)
        for name, person in self.people.items():
            person.post(f"/domains/{name}-1.example/watch")
        weekly = "UPDATE lists SET refresh_every = interval '7 days'"
        site.site.services.lists.create(site.ada.id, "Weekly", [DomainName("mallory-1.example")])
        site.postgres.run(weekly)
        self.count_by_job()

    def watch_busy_shop(self):
        """Have a command read it, which no allowance binds."""
        site = self.site
        site.shops[BUSY], self.largest[BUSY] = QUIET_DAY, 1500
        for _ in range(2):
            read_all = CheckRequest(DomainName(BUSY), CheckReason.COMMAND, read_all=ReadAll.YES)
            site.postgres.checks.request(read_all)
            site.worker.work()
        self.watchers |= {name: Person(site.site, name, operator=False) for name in ("cleo", "dan")}
        self.watchers["cleo"].post(f"/domains/{BUSY}/watch")

    def open_on_a_busy_day(self):
        """Let a colleague be there before the schedule."""
        self.site.shops[BUSY] = BUSY_DAY
        assert self.site.press(BUSY, self.watchers["dan"]) is None
        self.ceilings[self.active_job(BUSY)] = ORDINARY
        self.work()
        assert self.site.states()[BUSY] == "partial"

    def count_by_job(self):
        def counted(walk, run):
            job, before = run.lease.job, self.site.billed
            if job.subject.startswith("guest-"):  # No guest is shown a price.
                self.ceilings[job.id] = ORDINARY
            if job.id not in self.ceilings:  # scheduled
                self.ceilings[job.id] = self.scheduled(job)
            try:
                yield from walk(run)
            finally:
                self.note_bill(job, self.site.billed - before)

        handlers = self.site.worker.handlers
        handlers["walk"] = partial(counted, handlers["walk"])

    def note_bill(self, job, searches):
        [(check, is_automatic, payer)] = self.site.postgres.run(
            "SELECT id, reason = 'schedule'"
            " AND NOT EXISTS (SELECT FROM followers WHERE fetch_id = id), (SELECT coalesce("
            "CAST(payer AS bigint), asked_by) FROM jobs WHERE id = job_id)"
            " FROM fetches WHERE job_id = :job",
            job=job.id,
        )
        beyond = min(searches, max(self.by_check[check] + searches - ORDINARY, 0))
        self.billed[job.id] += searches
        self.by_check[check] += searches
        person = next((name for name, one in self.watchers.items() if one.id == payer), "guest")
        assert person != "guest" or job.subject.startswith("guest-")
        if self.guests:
            self.guests.note_bill(job, searches)
        period = self.site.quota.began_at
        self.bills.append((person, self.site.now, period, searches, 0 if is_automatic else beyond))
        assert self.billed[job.id] <= self.ceilings[job.id], f"{job.subject} passed its ceiling"
        assert self.site.quota.automatic <= self.plan * 0.8

    def scheduled(self, job):
        """Return the most for a watch: the domain at its largest, and a beginning that it repeats.

        The archive rounds its total up, and no share is larger than four fifths of the plan.
        Without the watcher's agreement, a first check gets what is left of a look-up's searches.
        """
        [(check, watcher, is_first)] = self.site.postgres.run(
            "SELECT id, asked_by, checked_at IS NULL FROM fetches JOIN domains USING (domain)"
            " WHERE job_id = :job",
            job=job.id,
        )
        if is_first and (watcher, job.subject) not in self.agreed:
            return max(ORDINARY - max(self.by_check[check], job.pages), 0)
        ads = rounded(self.largest[job.subject])[1]
        needed = ceil((max(ceil(ads / 100), job.pages) + 2 + job.pages) * 4 / 3)
        return max(ORDINARY, min(needed, self.plan * 0.8))

    def unattended(self, domain):
        """Return the most for the largest size that a check of the domain has found."""
        [(ads,)] = self.site.postgres.run(
            "SELECT coalesce(max(found), 0) FROM fetches WHERE domain = :domain AND state = 'done'",
            domain=domain,
        )
        return max(ORDINARY, ceil((ceil(ads / 100) + 1) * 4 / 3))

    def active_job(self, domain):
        rows = self.site.postgres.run(
            "SELECT job_id FROM fetches WHERE domain = :domain AND state = 'active'", domain=domain
        )
        return rows[0][0] if rows else None

    def act(self):
        domain = self.random.choice(self.domains)
        person = self.random.choice(list(self.people.values()))
        actions = [self.press] * 5 + [self.change] * 5 + [self.open] * 3
        actions += [self.forge, self.watch, self.watch, self.call_api, self.lose, self.crash]
        actions += [self.make_list, self.make_list, self.stop, self.read_all_by_api]
        actions += [self.agree, self.agree]
        before = self.active_job(domain)
        shown = self.random.choice(actions)(person, domain)
        job = self.active_job(domain)
        if job and shown:
            self.agreed |= {(person.id, domain)} if shown > ORDINARY else set()
            if job == before:
                self.ceilings.setdefault(job, ORDINARY)
            self.ceilings[job] = max(self.ceilings.get(job, 0), self.billed[job] + shown)

    def press(self, person, domain):
        return self.site.press(domain, person) or ORDINARY

    def open(self, person, domain):
        """Open a page, whose script may send its form."""
        return "data-refresh" in person.get(f"/domains/{domain}").text and self.press(
            person, domain
        )

    def forge(self, person, domain):
        """Accept any price, so that only the allowance is left to stop it."""
        person.post(f"/domains/{domain}/refresh", read_all="yes", max_searches=10**9)
        return 10**9

    def watch(self, person, domain):
        is_new = self.active_job(domain) is None
        person.post("/watch", domains=domain)
        return is_new and ORDINARY

    def agree(self, person, domain):
        """Send the inbox's form, or Watch on the domain's page, if that shows a price."""
        shown = self.site.agree(person, self.random.choice(["/", f"/domains/{domain}"]))
        self.agreed |= {(person.id, name) for name in shown}

    def call_api(self, person, domain):
        is_new = self.active_job(domain) is None
        key = {"Authorization": f"Bearer {person.key}"}
        person.browser.post(f"/api/v1/domains/{domain}/checks", headers=key)
        return is_new and self.unattended(domain)

    def read_all_by_api(self, person, domain):
        checks = f"/api/v1/domains/{domain}/checks"
        for check in person.get(checks).json.get("checks", ())[:1]:
            key = {"Authorization": f"Bearer {person.key}"}
            person.browser.post(f"{checks}/{check['id']}/read-all", headers=key)
            return check["searches_at_most"]
        return None

    def make_list(self, person, domain):
        """Accept the preview's price, perhaps only after the domain has aged."""
        preview = person.post("/lists/preview", domains=domain).text
        shown = int([*re.findall(r"at most (\d+)\.", preview), 0][0])
        self.site.worker.passes(self.random.choice([0, STEP]) or HOUR / 60)
        is_new = self.active_job(domain) is None
        person.post("/lists", name=f"{self.site.now}", domains=domain, max_searches=shown)
        return is_new and max(shown, ORDINARY)

    def stop(self, person, domain):
        person.post(f"/domains/{domain}/stop")

    def change(self, _person, domain):
        self.resize(domain, self.random.choice(self.sizes))

    def resize(self, domain, ads):
        self.site.emulator.aliases[domain] = f"ads-{ads}.example" if ads else "none-1.example"
        self.largest[domain] = max(self.largest[domain], ads)

    def lose(self, person, domain):
        self.site.emulator.losses = [ArchiveUnavailable("no answer in time")] * 4
        return self.press(person, domain)

    def crash(self, person, domain):
        self.site.emulator.losses = [Crash()]
        return self.press(person, domain)

    def work(self):
        with suppress(Crash):
            self.site.worker.work()
        self.site.emulator.losses = []
        self.site.postgres.run(
            "UPDATE jobs SET state = 'queued', request = NULL, starts = 0 WHERE state = 'running'"
        )

    def change_key(self):
        set_plan(self.site.emulator, per_month=self.plan, left=self.plan // 2, per_hour=3000)
        self.site.start(**self.settings, previews=0, source_key="the-key-of-another-account")
        self.count_by_job()
        assert self.site.quota.automatic_left == int(self.plan // 2 * 0.8)

    def live(self, days):
        site, steps = self.site, int(days * DAY / STEP)
        new_key = self.random.randrange(steps)
        for step in range(steps):
            if step == new_key:
                self.change_key()
            for _ in range(2):
                self.act()
                self.work()
            if self.guests:
                self.guests.act()
                self.work()
                self.guests.judge_team(ORDINARY)
            site.worker.passes(STEP)
            site.read_account()
            if self.per_day and step == 1:
                self.open_on_a_busy_day()
            site.schedule()
            told = site.next_check(self.ben)
            site.passes(HOUR)
            after = site.next_check(self.ben)
            is_late = after.at <= after.now and told.at <= told.now
            assert after.why_blocked or after.is_under_way or not is_late, (
                "a small watch stands still"
            )
            if after.why_blocked:
                self.judge_hold()
            self.judge_progress()
            if self.per_day and step == 1:
                assert site.states()[BUSY] == "done", "opening a page has stopped a watch"
                site.shops[BUSY] = QUIET_DAY

    def judge_progress(self):
        """Each watch is within two intervals of a check, or inbox and notification name it."""
        site = self.site
        site.passes(HOUR)
        for name, text in site.notifications():
            self.told[name].append((site.now, text))
        for name, person in self.watchers.items():
            late = site.postgres.run(LATE, user=person.id)
            inbox = site.late(person) if late else ""
            assert "unknown" not in inbox
            stopped = site.postgres.run(LEFT_STOPPED, user=person.id)
            assert not (stopped and self.has_searches(name)), f"{stopped} is left stopped"
            for domain, since in late:
                assert self.plan < 15_000 or self.per_day, f"{domain} is late on an ample plan"
                assert (
                    domain in inbox or "only about every" in person.get(f"/domains/{domain}").text
                )
                named = re.compile(
                    rf"(Not checked since|less often|Now checked) [^:]*: [^\n]*?{domain}"
                )
                is_slower = site.next_check(person).is_stretched  # That is said only once.
                assert any(
                    named.search(text) and (at > since or is_slower) for at, text in self.told[name]
                ), f"{name} has not been told about {domain}"
        assert not site.postgres.run(BEGUN_AGAIN), "the schedule has paid twice for a beginning"

    def has_searches(self, name):
        """Return whether a watcher's share and allowance would pay for another check today."""
        next_check, since = self.site.next_check(self.watchers[name]), self.site.now - DAY
        used = sum(bill[3] for bill in self.bills if bill[0] == name and bill[1] > since)
        return not (next_check.why_blocked or next_check.is_stretched) and used < (
            self.per_day or self.plan / 150
        )

    def judge_hold(self):
        """The small watch may only wait if it has had a third of what look-ups have left over."""
        quota = self.site.quota
        own = sum(bill[3] for bill in self.bills if bill[0] == "ben" and bill[2] == quota.began_at)
        usable = quota.searches_left - int(quota.left_at_start * 0.05)
        for_watches = min(quota.left_at_start * 0.8, quota.automatic + usable)
        assert usable <= 0 or own >= for_watches // 3 - 1

    def judge_allowances(self):
        for name in self.people:
            own = [bill[1:] for bill in self.bills if bill[0] == name]
            for at, period, *_ in own:
                if self.per_day:
                    day = sum(searches for when, _, searches, _ in own if at - DAY < when <= at)
                    assert day <= self.per_day
                else:
                    assert sum(bill[3] for bill in own if bill[1] == period) <= self.plan // 10


@pytest.mark.ci_cases("0", "1")
@pytest.mark.parametrize("seed", SEEDS)
def test_nothing_is_billed_beyond_what_was_shown_and_no_watch_stops_in_silence(start, seed):
    (plan, per_day), days = PLANS[seed % len(PLANS)], sample(34, soak=62)
    months = Months(start, seed, ("searchapi", "serpapi")[seed % 2], plan=plan, per_day=per_day)

    months.live(days)

    months.judge_allowances()
    assert plan > 100 or months.guests.refusals
    assert max(months.by_check.values()) > ORDINARY
    assert sum(bill[0] == "ben" for bill in months.bills) >= days // 5

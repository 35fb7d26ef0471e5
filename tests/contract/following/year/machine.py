"""What can happen in a year. Each step is done to the product and to the model."""

import re
import sys
from collections import Counter
from dataclasses import replace
from random import Random

from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.audit import Action, OperatorAction
from ppcfetch.content.request import DETAILS
from ppcfetch.messages.rhythm import Rhythm
from ppcfetch.messages.subscriptions import Choice
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import put
from tests.contract.following.year import judge
from tests.contract.following.year.alert import Alert
from tests.contract.following.year.hostile import make_mischief
from tests.contract.following.year.installation import BEGINNING, DAY, DEFAULTS, TIGHT, Person
from tests.contract.following.year.judge import KEPT_DAYS, expect
from tests.contract.following.year.model import (
    ADVERTISERS,
    BRAND,
    DOMAINS,
    LARGE,
    OPERATOR,
    PEOPLE,
    STRANGERS,
    TARGETS,
    Archive,
    Domain,
    Link,
    List,
    Model,
    Subscription,
    id_of,
    target_of,
)

FATES = ("finishes", "finishes", "finishes", "fails", "stops halfway", "waits")
DAYS = (1, 2, 7, 20, 45)
MOST_LINKS = 2

people = st.sampled_from(PEOPLE)
users = st.sampled_from(PEOPLE[:2])
domains = st.sampled_from(DOMAINS)
some_domains = st.sampled_from((DOMAINS, DOMAINS[:2], DOMAINS[1:], DOMAINS[2:3]))
picks = st.sampled_from(range(6))
rhythms = st.sampled_from(("daily", "weekly", "at once"))
verdicts = st.sampled_from(("other", "partner", "own", ""))
fates = st.tuples(*[st.sampled_from(FATES)] * len(DOMAINS))
brand_words = st.sampled_from((("Alder",), ("Alder", "Quartz"), ("Birch", "Maple")))
reviews = st.sampled_from(("unrelated", "other", "partner", "own", "unknown"))
with_alerts = precondition(lambda year: year.model.alerts)
with_lists = precondition(lambda year: year.model.lists)

_OVERDUE = """
SELECT 'job' FROM jobs WHERE finished_at < now() - :age AND kind <> 'walk'
UNION ALL SELECT 'page' FROM page_log WHERE written_at < now() - :age
UNION ALL SELECT 'audit' FROM audit WHERE at < now() - :age
UNION ALL SELECT 'check' FROM fetches WHERE finished_at < now() - :age
    GROUP BY domain HAVING count(*) > 2
UNION ALL SELECT 'waiting job' FROM jobs WHERE state = 'queued'
    GROUP BY kind, subject, pool HAVING count(*) > 1
"""
_CHECKED = """
SELECT target FROM brand_findings JOIN brand_alerts ON id = alert_id
WHERE user_id = :user AND check_every IS NOT NULL
"""
_HELD_BACK = """
SELECT domain FROM fetches WHERE state = 'active' OR finished_at > now() - :day
    AND (reason = 'schedule' OR state = 'cancelled' AND asked_by = :user)
"""


class Year(RuleBasedStateMachine):
    """Two users, an operator, a hostile account, four domains and their advertisers."""

    def __init__(self, product, seed):
        super().__init__()
        self.settings = TIGHT if seed % 4 == 3 else DEFAULTS
        self.product, self.archive = product, Archive(seed)
        self.model = Model(self.settings.previews)
        self.finale = seed % 3
        self.may_restore = seed % 50 == 1  # it takes longer than the rest of a year
        self.chance = Random(seed)
        self.people, self.leases, self.words = {}, {}, {}
        self.all_links, self.walks = [], {}

    @initialize(names=some_domains, rhythm=rhythms, daily=st.booleans(), fates=fates)
    def ada_shares_a_list_with_bob(self, names, rhythm, daily, fates):
        # Hypothesis begins every seed with the same simplest run.
        assume((names, rhythm, daily) != (DOMAINS, "daily", False))
        self.product.begin(self.settings)
        for who in PEOPLE:
            self.people[who] = Person(self.product.site, who, operator=who == OPERATOR)
        self.list_is_made("ada", names)
        self.list_is_changed("ada", 0, shared=True, daily=daily)
        self.list_is_watched("ada", 0, watch=True)
        self.somebody_subscribes("bob", 0, rhythm, even_if_nothing=True)
        if self.chance.random() < 0.6:
            self.somebody_subscribes("ada", 1, rhythm, even_if_nothing=False)
            self.alert_is_saved("ada", ("Alder",))
            self.advertiser_is_watched_or_not("ada", STRANGERS[0])
        self.checks_run(fates)
        self.link_is_made(
            "ada", 0, self.chance.randrange(2), DOMAINS[self.chance.randrange(3) :: 2]
        )
        self.hostile_account_acts(("other",) * len(DOMAINS))

    # The archive and the workers

    @rule(advertiser=st.sampled_from(STRANGERS), names=some_domains, fates=fates, who=people)
    def advertiser_comes(self, advertiser, names, fates, who):
        for name in names:
            self.archive.start(name, advertiser, self.model.today, 20)
            self.product.postgres.ask(name)
        self.checks_run(fates)
        self.watchlist_is_read(who)

    @rule(advertiser=st.sampled_from(STRANGERS), name=domains, who=people)
    def advertiser_is_listed_late(self, advertiser, name, who):
        today = self.model.today
        self.archive.start(name, advertiser, -45, today + 65, late=today + 45)
        self._check_now(name)
        self.watchlist_is_read(who)

    @rule(name=domains, pick=picks, who=people)
    def advertiser_returns(self, name, pick, who):
        domain = self.model.domains[name]
        quiet = sorted({ad.advertiser for ad in domain.ads.values()} - domain.paying())
        if quiet:
            self.archive.resume(name, quiet[pick % len(quiet)], self.model.today)
            self._check_now(name)
            self.watchlist_is_read(who)

    @rule(name=st.sampled_from((LARGE, LARGE, BRAND)), checks=st.integers(1, 3), who=people)
    def ads_are_taken_down(self, name, checks, who):
        self._check_now(name)
        self.archive.take_down(name, self.model.today)
        for _ in range(checks):
            self._check_now(name)
        self.archive.start(name, self.chance.choice(STRANGERS), self.model.today, 20)
        self._check_now(name)
        self.watchlist_is_read(who)

    @rule(name=domains, pick=picks)
    def old_ad_is_opened(self, name, pick):
        self._read(name, list(self.model.domains[name].ads.values())[pick::6])

    @rule(who=users, name=domains)
    def check_is_begun_and_stopped(self, who, name):
        if name not in self.product.running():
            self._post(who, f"/domains/{name}/refresh", may=None)
            self._post(who, f"/domains/{name}/stop", may=None)

    def _check_now(self, name):
        self.product.postgres.ask(name)
        self._check(name, self.product.running()[name], "finishes")

    @rule(fates=fates)
    def checks_run(self, fates):
        for name, fetch in self.product.running().items():
            if (outcome := fates[TARGETS.index(name) % len(fates)]) != "waits":
                self._check(name, fetch, outcome)

    def _check(self, name, fetch, outcome):
        model, job_id = self.model, fetch.job_id
        domain, ads = model.domains[name], self.archive.listed(name, model.today)
        lease = self.leases.pop(job_id, None) or self.product.lease(job_id)
        if outcome == "fails":
            self.product.fail(lease)
            domain.failing = domain.failing or model.moment()
            return
        ads = ads if outcome == "finishes" else ads[: len(ads) // 2 + 1]
        job = self.product.write(lease, ads, is_last=outcome == "finishes")
        found, stored, began = self.walks.setdefault(
            job_id, (set(), len(domain.ads), model.moment())
        )
        for ad in ads:
            found.add(ad.number)
            here = fetch.id, name, began
            model.found[ad.number] = min(model.found.get(ad.number, here), here)
        domain.see(ads, model.moment())
        if outcome != "finishes":
            self.leases[job_id] = replace(lease, job=job)
            return
        domain.complete(model.moment(), model.today, found, stored)
        active = domain.active(model.today)
        self._read(name, sorted(active, key=lambda ad: (-ad.last, -ad.first))[: model.most_read])

    def _read(self, name, ads):
        for ad in ads:
            if ad.number not in self.model.read:
                self.words[f"CR{ad.number:04}"] = self.product.read_preview(name, ad)
                self.model.read[ad.number] = ad

    @rule(days=st.sampled_from(DAYS), fates=fates)
    def days_pass(self, days, fates):
        self.product.wait(days)
        self.model.today += days
        self._update_alerts()
        self._send_messages()
        if self.chance.random() < 0.3:
            self.check_is_begun_and_stopped("bob", self.chance.choice(DOMAINS))
        self.schedule_runs()
        self.checks_run(fates)

    @invariant()
    def time_goes_on(self):
        """Hypothesis leaves out some rules in each run, but days have to pass in all."""
        if self.chance.random() < 0.15:
            self.days_pass(self.chance.choice(DAYS), self.chance.choices(FATES, k=len(DOMAINS)))

    def _send_messages(self):
        model, received = self.model, self.product.send_messages()
        for name, one in model.subscriptions.items():
            own = [message for to, message in received if to == name]
            is_due = one.rhythm != "weekly" or model.today // 7 > model.days[one.told] // 7
            if is_due and one.who not in model.disabled:
                judge.judge_message(model, one, own)
                if self._is_told_today(name):
                    one.told, one.is_first = model.moment(), False
            else:
                expect("no message comes before its time", own, [])

    def _is_told_today(self, name):
        """Return whether a subscription had its turn. At once, it has none without a check."""
        return self.model.subscriptions[name].rhythm != "at once" or self.product.run(
            "SELECT FROM subscriptions WHERE address = :to AND told_until > now() - :day",
            to=self.product.webhook(name),
            day=DAY,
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

    # Lists and watches

    def _post(self, who, path, *, may=True, **fields):
        """Send a form; return whether the model has to follow."""
        if who in self.model.disabled:
            return False
        status = self.people[who].post(path, **fields).status_code
        if may is not None:
            expect("a form works for those who may send it", status == 303, may)
        return may

    def _pick(self, pick):
        return list(self.model.lists.items())[pick % len(self.model.lists)]

    @rule(who=people, names=some_domains)
    def list_is_made(self, who, names):
        moment = self.model.moment()
        if self._post(who, "/lists", name=f"List {moment}", domains="\n".join(names)):
            list_id = self.product.postgres.lists.named(self.people[who].id, f"List {moment}")
            self.model.lists[list_id] = List(who, dict.fromkeys(names, moment))

    @with_lists
    @rule(who=users, pick=picks, shared=st.booleans(), daily=st.booleans())
    def list_is_changed(self, who, pick, shared, daily):
        list_id, kept = self._pick(pick)
        form = {"shared": "yes" if shared else "no", "refresh": "daily" if daily else ""}
        if self._post(who, f"/lists/{list_id}/change", may=kept.owner == who, **form):
            kept.shared, kept.daily = shared, daily

    @with_lists
    @rule(pick=picks, name=domains)
    def domain_is_added_or_removed(self, pick, name):
        list_id, kept = self._pick(pick)
        action = "remove" if name in kept.domains else "add"
        if self._post(kept.owner, f"/lists/{list_id}/{action}", domains=name):
            self._toggle(kept.domains, name)

    def _toggle(self, moments, key):
        if not moments.pop(key, None):
            moments[key] = self.model.moment()

    @with_lists
    @rule(who=people, pick=picks, watch=st.booleans())
    def list_is_watched(self, who, pick, watch):
        list_id, kept = self._pick(pick)
        may = kept.is_visible_to(who) or not watch
        is_done = self._post(
            who, f"/lists/{list_id}/watch", may=may, watch="yes" if watch else "no"
        )
        if is_done and watch != (who in kept.watchers):
            self._toggle(kept.watchers, who)

    @with_lists
    @rule(who=users, pick=picks)
    def list_is_deleted(self, who, pick):
        list_id, kept = self._pick(pick)
        before = self.product.running()
        if not self._post(who, f"/lists/{list_id}/delete", may=kept.owner == who):
            return
        self.model.delete_list(list_id)
        own = {
            name
            for name, fetch in before.items()
            if name in kept.domains
            and fetch.asked_by == self.people[who].id
            and not fetch.also_wanted
        }
        others = [
            one.domains for one in self.model.lists.values() if one.owner not in self.model.disabled
        ]
        ended = before.keys() - self.product.running().keys()
        expect(
            "a list's own checks end with it", ended, own.difference(self.model.wanted(), *others)
        )

    @rule(who=people, name=domains)
    def domain_is_watched_or_not(self, who, name):
        action = "unwatch" if name in self.model.watches[who] else "watch"
        if self._post(who, f"/domains/{name}/{action}"):
            self._toggle(self.model.watches[who], name)

    @rule(who=people, pick=picks, rhythm=rhythms, even_if_nothing=st.booleans())
    def somebody_subscribes(self, who, pick, rhythm, even_if_nothing):
        if sum(one.who == who for one in self.model.subscriptions.values()) > 1:
            return
        seen = [*(key for key, one in self.model.lists.items() if one.is_visible_to(who)), None]
        list_id, moment = seen[pick % len(seen)], self.model.moment()
        always, name = even_if_nothing and rhythm != "at once", f"hook{moment}"
        choice = Choice(list_id, Rhythm(rhythm), even_if_nothing=always)
        subscriptions = self.product.site.services.subscriptions
        subscriptions.add(self.people[who].id, choice, self.product.webhook(name))
        self.model.subscriptions[name] = Subscription(who, list_id, rhythm, always, moment)

    @rule(who=people, zone=st.sampled_from(("Europe/Berlin", "America/New_York")))
    def time_zone_is_changed(self, who, zone):
        self._post(who, "/messages/time-zone", zone=zone)

    @rule(pick=picks, said=st.lists(st.tuples(people, verdicts), min_size=1, max_size=3))
    def verdicts_are_given(self, pick, said):
        paying = [(name, one) for name in DOMAINS for one in self.model.domains[name].paying()]
        for who, verdict in said if paying else ():
            name, advertiser = sorted(paying)[pick % len(paying)]
            form = {"advertiser": id_of(advertiser), "verdict": verdict}
            if self._post(who, f"/domains/{name}/verdicts", **form):
                self.model.judge(who, name, advertiser, verdict)
        for place, kept in enumerate(list(self.model.lists.values())[:1]):
            self.list_is_read(kept.owner, place)

    # Reports, and somebody who wants to change them

    @with_lists
    @rule(who=users, pick=picks, place=picks, rivals=some_domains)
    def link_is_made(self, who, pick, place, rivals):
        list_id, kept = self._pick(pick)
        client, today = (
            sorted(kept.domains or DOMAINS)[place % (len(kept.domains) or 1)],
            self.model.today,
        )
        rivals = set(rivals) & set(kept.domains)
        form = {"client": client, "rival": sorted(rivals)}
        form |= {
            "from": f"{BEGINNING + (today - 29) * DAY:%F}",
            "to": f"{BEGINNING + today * DAY:%F}",
        }
        may, page = kept.is_visible_to(who) and client in kept.domains, f"/lists/{list_id}/report"
        if len(self.model.links) < MOST_LINKS and self._post(who, f"{page}/links", may=may, **form):
            path = re.search(r"/reports/\w+", self.people[who].get(page).text)[0]
            self.model.links[path] = Link(who, list_id, client, rivals, self.model.moment())
            self.all_links.append(path)
            self.reports_are_read()

    @invariant()
    def links_end_for_good(self):
        links = self.model.links
        self.model.links = {path: one for path, one in links.items() if self.model.named_by(one)}

    @rule()
    def reports_are_read(self):
        for path in self.all_links:
            judge.judge_report(self.model, path, self.product.site.visitor())

    @rule(said=st.tuples(*[verdicts] * len(DOMAINS)))
    def hostile_account_acts(self, said):
        """The model never hears of it, so every later message is judged as without it."""
        visitor = self.product.site.visitor()
        before = judge.statements(self.model, self.people, visitor)
        for _step in make_mischief(self.product, self.model, said):
            after = judge.statements(self.model, self.people, visitor)
            expect("a hostile account changes nothing for others", after, before)

    # Advertisers and brand alerts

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
            self.model.alerts.setdefault(who, Alert()).reword(words, self.model.today)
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

    # Operators

    @rule(who=users)
    def account_is_disabled_or_enabled(self, who):
        action = Action.ENABLE_USER if who in self.model.disabled else Action.DISABLE_USER
        email = EmailAddress.parse(self.people[who].email)
        change_user(self.product.postgres.engine, email, OperatorAction("root", action))
        self.model.disabled ^= {who}
        if action is Action.ENABLE_USER:
            self.people[who].sign_in()

    @rule(who=users)
    def account_is_deleted_and_made_again(self, who):
        self.product.site.services.delete_user(EmailAddress.parse(self.people[who].email))
        self.model.delete_person(who, {name: one.id for name, one in self.people.items()})
        self.people[who] = Person(self.product.site, who, operator=False)
        left = {row.address for row in self.product.run("SELECT address FROM subscriptions")}
        wanted = set(map(self.product.webhook, self.model.subscriptions))
        expect("the subscriptions of others stay", left, wanted)

    @rule()
    def job_without_a_check_dies(self):
        with self.product.engine.begin() as connection:
            job = NewJob(DETAILS, {}, subject="an ad", requester="test", pool=Pool.BULK)
            [job_id] = put(connection, [job])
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
        policy = RetentionPolicy(age, age, age, picture_bytes=len(pictures.union(fresh) - pinned))
        Pruner(self.product.engine, policy).prune(DAY)
        expect("wanted pictures go last", set(run(shown, names=wanted)), pictures)
        expect("pictures of somebody else stay", set(run(evidence)), pinned)
        read = run("SELECT creative_id, headline FROM ad_content WHERE headline IS NOT NULL")
        expect("what was read stays", dict(map(tuple, read)), self.words)
        expect("nothing outlives its time", run(_OVERDUE, age=age), [])
        kept = set().union(
            *self.model.watches.values(),
            *map(self.model.alerted, PEOPLE),
            *(one.domains for one in self.model.lists.values()),
        )
        for name in set(TARGETS) - kept:
            self.model.domains[name].forget_until(self.model.today - KEPT_DAYS)
        for name in set(TARGETS) - kept - {row.domain for row in run("SELECT domain FROM domains")}:
            expect("only a domain without ads is forgotten", self.model.domains[name].ads, {})
            self.model.domains[name] = Domain(is_advertiser=name in ADVERTISERS)

    @precondition(lambda year: year.may_restore)
    @rule()
    def backup_is_restored(self):
        self.may_restore = False
        self.product.back_up_and_restore()

    # Readers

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
        if who not in self.model.disabled and self.model.watched_by(who):
            judge.judge_watchlist(self.model, who, self.people[who])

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
        self.days_pass(7, ("fails",) * len(DOMAINS))
        self.days_pass(7, ("waits",) * len(DOMAINS))
        self.days_pass(max(7, 365 - self.model.today), ("finishes",) * len(DOMAINS))
        if self.may_restore:
            self.backup_is_restored()
        self.retention_runs()
        self.reports_are_read()
        for who in self.model.alerts.keys() - self.model.disabled:
            judge.judge_alert(self.model, who, self.people[who])
        looks = (
            lambda: self.watchlist_is_read("ada"),
            lambda: self.domain_is_read("ada", DOMAINS[0]),
            lambda: judge.judge_command(self.model, self.product),
        )
        self.chance.choice(looks)()

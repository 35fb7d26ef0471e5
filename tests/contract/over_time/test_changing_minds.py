"""Two users stop, continue, unwatch, edit and delete at random moments, under an hourly limit.

No check is active that nobody wants, no hour exceeds the limit, and every check ends. The test
keeps its own record of what the users want. `MINDS=0:100` runs a hundred seeds.
"""

import os
from dataclasses import dataclass, field
from datetime import timedelta
from random import Random

import pytest

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.slow_provider import Workers
from tests.contract.over_time.stopping import MINUTE, call_api, create_list, pause
from tests.contract.over_time.year.installation import Person
from tests.support.tiers import sample

pytestmark = pytest.mark.soak

SEEDS = range(*map(int, os.environ.get("MINDS", sample("0:1", soak="0:10")).split(":")))
SECOND = timedelta(seconds=1)
SHOPS = {f"shop-{ads}.example": ads for ads in (7, 150, 250, 350, 450, 550, 850)}
CEILING = 7
"""The largest shop stops at it."""
PAUSES = [0 * SECOND] * 4 + [2 * SECOND] * 4 + [5 * SECOND] * 2 + [20 * MINUTE, 2 * DAY]


@dataclass
class List:
    address: str
    owner: Person
    domains: set[str]
    is_shared: bool = False
    watchers: set[Person] = field(default_factory=set)


class Users:
    """Plays the actions. Each request and watch is a pair of a person and a domain."""

    def __init__(self, site, seed):
        self.site, self.workers, self.random = site, Workers(site), Random(seed)
        self.people = [site.ada, Person(site.site, "ben", operator=False)]
        self.lists, self.look_ups, self.list_requests, self.watches = [], set(), set(), set()
        self.backlog, self.history = set(), []
        site.shops.update({name: [Account(ads, running=7)] for name, ads in SHOPS.items()})

    def use_up_the_hour(self, per_hour):
        self.backlog = {f"old-{number}.example" for number in range(per_hour // 3 + 1)}
        self.site.shops.update({name: [Account(101, running=1)] for name in self.backlog})
        create_list(self.site, self.site.ada, sorted(self.backlog), "Backlog")
        pause(self.site, self.workers, 50 * MINUTE)

    def active(self):
        rows = self.site.postgres.run("SELECT domain FROM fetches WHERE state = 'active'")
        return {row.domain for row in rows}

    def watched(self):
        pairs = set(self.watches)
        for kept in self.lists:
            for person in kept.watchers:
                if kept.is_shared or person is kept.owner:
                    pairs |= {(person, domain) for domain in kept.domains}
        return pairs

    def judge(self):
        """Forget the requests that have ended, and require a reason for each active check."""
        active, watched = self.active(), self.watched()
        listed = {(kept.owner, domain) for kept in self.lists for domain in kept.domains}
        self.look_ups = {pair for pair in self.look_ups if pair[1] in active}
        self.list_requests = {pair for pair in self.list_requests if pair[1] in active}
        self.list_requests &= listed | watched
        wanted = {domain for _person, domain in self.look_ups | self.list_requests | watched}
        assert active <= wanted | self.backlog, self.history

    def step(self):
        person = self.random.choice(self.people)
        # Prefer the domains that are being checked or were stopped, where an action has an effect.
        unfinished = [name for name, state in self.site.states().items() if state != "done"]
        domain = self.random.choice([*SHOPS, *sorted(SHOPS.keys() & unfinished) * 3])
        kept = self.random.choice(self.lists) if self.lists else None
        actions = [self.press, self.press, self.stop, self.stop_midway, self.watch, self.create]
        if kept:
            actions += [self.add, self.remove, self.watch_list, self.unwatch_list, self.share]
            actions += [self.choose_interval, self.cancel_the_rest, self.delete]
        action, length = self.random.choice(actions), self.random.choice(PAUSES)
        self.history.append((action.__name__, person.email, domain, kept and kept.address, length))
        action(person, domain, kept)
        self.judge()
        pause(self.site, self.workers, length)
        self.judge()
        self.site.read_account()
        self.site.schedule()
        self.judge()

    def press(self, person, domain, _kept):
        self.site.press(domain, person)
        self.look_ups.add((person, domain))

    def stop(self, _person, domain, _kept):
        for person in self.random.sample(self.people, self.random.randint(1, 2)):
            person.post(f"/domains/{domain}/stop")
            self.look_ups.discard((person, domain))

    def stop_midway(self, person, domain, kept):
        self.press(person, domain, kept)
        pause(self.site, self.workers, 2 * SECOND)
        self.stop(person, domain, kept)

    def watch(self, person, domain, _kept):
        action = "unwatch" if (person, domain) in self.watches else "watch"
        person.post(f"/domains/{domain}/{action}", accept_losses="yes")
        self.watches ^= {(person, domain)}

    def create(self, person, _domain, _kept):
        domains = self.random.sample(list(SHOPS), 3)
        address = create_list(self.site, person, domains, f"List {len(self.history)}")
        self.lists.append(List(address, person, set(domains)))
        self.list_requests |= {(person, domain) for domain in domains}

    def patch(self, person, kept, **changes):
        response = call_api(person, "PATCH", f"{kept.address}?confirm=true", **changes)
        assert response.status_code == 200, self.history

    def add(self, _person, domain, kept):
        self.patch(kept.owner, kept, add_rivals=[domain])
        kept.domains.add(domain)
        self.list_requests.add((kept.owner, domain))

    def remove(self, _person, domain, kept):
        self.patch(kept.owner, kept, remove=[domain])
        kept.domains.discard(domain)

    def watch_list(self, person, _domain, kept):
        watcher = person if kept.is_shared else kept.owner
        self.patch(watcher, kept, watch=True)
        kept.watchers.add(watcher)

    def unwatch_list(self, person, _domain, kept):
        person.post(f"{kept.address}/watch", watch="no", accept_losses="yes")
        kept.watchers.discard(person)

    def share(self, _person, _domain, kept):
        kept.is_shared = not kept.is_shared
        shared = "yes" if kept.is_shared else "no"
        kept.owner.post(f"{kept.address}/change", shared=shared, accept_losses="yes")

    def choose_interval(self, _person, _domain, kept):
        kept.owner.post(f"{kept.address}/change", refresh="daily")
        kept.watchers.add(kept.owner)

    def cancel_the_rest(self, _person, _domain, kept):
        kept.owner.post(f"{kept.address}/cancel")
        self.list_requests -= {(kept.owner, domain) for domain in kept.domains}

    def delete(self, _person, _domain, kept):
        kept.owner.post(f"{kept.address}/delete")
        self.lists.remove(kept)


def searches_in_busiest_hour(sent_at):
    return max(sum(start <= at < start + HOUR for at in sent_at) for start in sent_at)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("per_hour", [50, 250])
def test_every_check_is_wanted_and_ends_within_the_hourly_limit(start, per_hour, seed):
    site = start("serpapi", {"ask_above_pages": CEILING}, per_month=15_000, per_hour=per_hour)
    users = Users(site, seed * 1000 + per_hour)
    users.use_up_the_hour(per_hour)

    for _step in range(60):
        users.step()
    pause(site, users.workers, 4 * HOUR)

    assert not users.active(), users.history
    assert per_hour // 2 < searches_in_busiest_hour(users.workers.sent_at) <= per_hour
    assert site.billing.state()["refused"] == 0

    for kept in users.lists:
        kept.owner.post(f"{kept.address}/watch", watch="no", accept_losses="yes")
        kept.owner.post(f"{kept.address}/change", shared="no", accept_losses="yes")
    for person, domain in list(users.watches):
        users.watch(person, domain, None)
    billed = site.billed
    site.passes(9 * DAY, step=9 * DAY)
    assert site.billed == billed

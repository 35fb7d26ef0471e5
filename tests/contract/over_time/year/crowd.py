"""Two people who follow a hundred domains, and the truth about what happens to those.

Each advertiser and headline that is planted has a name of its own, so a sentence shows which event
it is about.
"""

import re
from collections import Counter, defaultdict
from dataclasses import replace

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.over_time.year import doors
from tests.contract.over_time.year.installation import BEGINNING, DAY, DEFAULTS, Person
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import Ad, id_of

DOMAINS = [f"shop-{number:02}.example" for number in range(100)]
BUSY = DOMAINS[-1]
"""Somebody else advertises it. Its list and its name come last."""
IMPOSTOR, TAKEDOWN = "Impostor", "no longer"
RHYTHMS = {"ada": Frequency.DAILY, "bob": Frequency.WEEKLY}
_PLANTED = re.compile(rf"Stranger\d+|Sale [a-z]+|{IMPOSTOR}|{TAKEDOWN}")
_PAGE, _RUNNING = 500, 9_999
_ALL_IS_READ = """
WITH read AS (DELETE FROM preview_backlog)
UPDATE jobs SET state = 'done', finished_at = now() WHERE kind = 'previews' AND state = 'queued'
"""


def _planted_in(sentences):
    return sorted(name for one in sentences for name in set(_PLANTED.findall(one)))


class Crowd:
    def __init__(self, product):
        product.begin(DEFAULTS.model_copy(update={"schedule_hours": 24}))
        self.product, self.today, self.count = product, 0, 0
        self.ads, self.received = defaultdict(list), defaultdict(list)
        self.people = {who: Person(product.site, who, operator=False) for who in RHYTHMS}
        self.entries = set()
        self.planted, self.new_ads, self.first_day = {}, Counter(), 0
        for domain in DOMAINS:
            self.start(domain, "Owner", first=-100)
        self.start(BUSY, IMPOSTOR, first=-100)
        self.check(DOMAINS)
        self._follow()
        self.week_passes()
        self.received.clear()  # The first notifications introduce the advertisers.

    def _follow(self):
        services, ada = self.product.site.services, self.people["ada"]
        for name, domains in (("Clients", DOMAINS[:60]), ("Rivals", DOMAINS[60:])):
            list_id = services.lists.create(ada.id, name, list(map(DomainName, domains)))
            self.product.run("UPDATE lists SET shared = true")
            for person in self.people.values():
                person.post(f"/lists/{list_id}/watch", watch="yes")
        for who, person in self.people.items():
            person.post(f"/domains/{BUSY}/verdicts", advertiser=id_of(IMPOSTOR), verdict="other")
            services.subscriptions.add(
                person.id, SubscriptionOptions(None, RHYTHMS[who]), self.product.webhook(who)
            )
        self.position = self.product.position()
        ada.post("/watch/read", position=self.position)

    # What happens

    def start(self, domain, advertiser, count=1, *, first=None):
        """Start ads that keep running; return the last. Without `first`, they are new."""
        for _ in range(count):
            self.count += 1
            self.ads[domain].append(
                Ad(self.count, advertiser, self.today if first is None else first, _RUNNING)
            )
        if first is None:
            self.new_ads[domain] += count
            if advertiser != "Owner":
                self.planted[advertiser] = domain
        return self.ads[domain][-1]

    def end_strangers(self, domain):
        """Let them stop today, so that they are quiet at a check in 30 days."""
        for place, ad in enumerate(self.ads[domain]):
            if ad.advertiser.startswith("Stranger"):
                self.ads[domain][place] = replace(ad, last=self.today)
                self.planted[ad.advertiser] = domain

    def check(self, domains):
        for domain in domains:
            self.product.postgres.ask(domain)
        self.run_checks()

    def run_checks(self):
        """Let all checks that are under way end; return their domains."""
        running = self.product.running()
        for domain, check in running.items():
            ads = [replace(ad, last=min(ad.last, self.today)) for ad in self.ads[domain]]
            ads.sort(key=lambda ad: -ad.last)
            lease = self.product.lease(check.job_id)
            for start in range(0, len(ads) or 1, _PAGE):
                is_last = start + _PAGE >= len(ads)
                job = self.product.write(lease, ads[start : start + _PAGE], is_last=is_last)
                lease = replace(lease, job=job)
        self.product.run(_ALL_IS_READ)
        return set(running)

    def wait(self, days):
        self.product.wait(days)
        self.today += days

    def notify(self):
        for who, message in self.product.deliver(waits_for_checks=True):
            self.received[who].append(message)

    def week_passes(self):
        for days in (1, 6):
            self.wait(days)
            self.notify()

    # What people must read

    def judge_week(self, *, first=None):
        """Judge every door, as a week passes. `first` is the name in the warning, if any."""
        self.judge_pages(first)
        self.wait(1)
        self.notify()
        self.judge_notification("ada", first)
        self.wait(6)
        self.notify()
        self.judge_notification("bob", first)
        self.forget()

    def forget(self):
        expect("nothing is sent twice", dict(self.received), {})
        self.planted, self.new_ads, self.first_day = {}, Counter(), self.today

    def judge_pages(self, first):
        ada = self.people["ada"]
        self._judge("the inbox", doors.read_inbox(ada), first)
        doors.mark_as_read(ada)
        expect("what is read is gone", doors.read_inbox(ada), [])

        entries = doors.read_feed(ada)
        unseen = [lines for key, lines in entries.items() if key not in self.entries]
        self.entries.update(entries)
        self._judge("the feed", [line for lines in unseen for line in lines], first)

        events, self.position = doors.read_api(ada, f"/api/v1/news?after={self.position}")
        self._judge("the API", [one["sentence"] for one in events], first)
        new_ads = Counter()
        for one in events:
            new_ads[one["domain"]] += one["ads"] * (one["kind"] == "new_ads")
        expect("the API counts every new ad", +new_ads, self.new_ads)
        self._judge_histories(first)

    def judge_notification(self, who, first):
        messages = self.received.pop(who, [])
        expect("one notification comes in time", len(messages), 1)
        named, whole = doors.read_notification(self.people[who], messages[0])
        self._judge("the page of a notification", whole, first)
        wanted = set(_planted_in(named)).intersection(self.planted)
        self._judge("a notification", named, first, wanted)
        for one in messages[0]["domains"]:
            expect("its data counts new ads", one["new_ads"], self.new_ads[one["domain"]])
        return messages[0]

    def _judge_histories(self, first):
        first_day = (BEGINNING + self.first_day * DAY).date()
        for domain in {BUSY, *list(self.planted.values())[::25]}:
            wanted = {name for name, place in self.planted.items() if place == domain}
            rows = doors.read_history(self.people["ada"], domain, first_day)
            self._judge("History", rows, first if first in wanted else None, wanted)

    def _judge(self, door, sentences, first, wanted=None):
        wanted = self.planted if wanted is None else wanted
        expect(f"{door} names each event once", _planted_in(sentences), sorted(wanted))
        if first:
            expect(f"{door} has the warning first", _planted_in(sentences[:1]), [first])

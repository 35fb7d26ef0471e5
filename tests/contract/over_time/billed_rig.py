"""A site and a worker with an emulated provider, on a clock that tests move."""

import json
import re
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial

from lxml import html

from fixtures.emulator.behaviour import Director
from fixtures.emulator.calls import Calls
from fixtures.emulator.faults import Reply
from fixtures.emulator.providers.gateway import Gateway
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.archive.rate_limit.billed import update_quota
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.alarms import build_alarm_causes
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.watches.next_check import read_next_check
from ppcfetch.watches.schedule import schedule
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.contract.over_time.shops import ShopArchive
from tests.contract.over_time.year.installation import Person
from tests.support.archives.emulated import SEED, InProcess
from tests.support.archives.sources import set_plan, settings_for

HOUR, DAY = timedelta(hours=1), timedelta(days=1)
START = datetime(2026, 11, 1, 21, tzinfo=UTC)
RENEWAL = (START + 30 * DAY).date()


class ClockedRig(RealRig):
    """A database whose own clock is moved, so that dates change too.

    The clock also keeps running, so a test's own running time adds to every wait. Stay at least a
    minute away from the product's time limits here, and test an exact limit in a unit test.
    """

    ahead = timedelta(0)

    def passes(self, length, *, but=()):
        self.ahead += length
        self.run("UPDATE simulated.clock SET ahead = :ahead", ahead=self.ahead)

    def time(self):
        return time.time() + self.ahead.total_seconds()


class ChangingProvider(InProcess):
    """A provider whose domains can take the ads of others, and whose responses can be lost."""

    def __init__(self, today):
        super().__init__(today)
        self.aliases, self.shops = {}, {}
        self.calls = Calls(ShopArchive(SEED, today, self.shops), Director())
        self.providers = Gateway(self.calls)
        self.losses = []
        """What to raise, one after the other, once a search has been billed."""
        self.is_frozen = False
        """Whether SerpApi's rows are out of order, as when dates move on and places do not."""

    def answer(self, request):
        name = next((name for name in self.aliases if f"={name}" in request.url), None)
        if name:
            request = replace(request, url=request.url.replace(name, self.aliases[name]))
        reply = super().answer(request)
        if self.losses and "engine=" in request.url and reply.status == 200:
            raise self.losses.pop()
        if self.is_frozen and b'"ad_creatives"' in reply.body:
            page = json.loads(reply.body)
            page["ad_creatives"].reverse()
            reply = Reply(reply.status, json.dumps(page).encode())
        if name:
            body = reply.body.replace(self.aliases[name].encode(), name.encode())
            return Reply(reply.status, body)
        return reply


class BilledSite:
    """The product with a provider, and Ada, a colleague who uses it."""

    def __init__(self, product, source="serpapi", settings=(), *, start=START, **plan):
        product.begin()
        self.postgres = ClockedRig(product.postgres.url, product.postgres.engine)
        self.postgres.passes(start - datetime.now(UTC))
        self.emulator = ChangingProvider(start.date())
        self.product, self.shops = product, self.emulator.shops
        self.billing = self.emulator.providers.billing
        self.billing.clock = self.postgres.time
        set_plan(self.emulator, **plan)
        # The product's connections have already planned the workers' statements.
        self.worker = PacedWorker(self.postgres, product.redis_url, self.emulator, product.engine)
        self._source = source
        self.start(**{"previews": 0, **dict(settings)})
        chosen = self.worker.settings
        self.site = product.site.variant(
            source=find_source(chosen),
            ask_above_pages=chosen.ask_above_pages,
            pages_per_day=chosen.pages_per_day,
            depth=chosen.depth,
        )
        for limiter in self.site.app.extensions["limiter"]:
            limiter.enabled = False  # they count real minutes
        self.ada = Person(self.site, "ada", operator=False, colleague=True)

    def start(self, **settings):
        """Start the worker, which reads the account at once."""
        url = "http://127.0.0.1:1"
        chosen = self.worker.start(**settings_for(self._source, url) | settings).settings
        client = open_client(self.worker.stack, chosen, url, connect=self.emulator.connect)
        self.read_account = lambda **_: None
        if chosen.is_billed:
            self.read_account = partial(update_quota, self.worker.engine, client.account)
            self.read_account(force=True)

    @property
    def now(self):
        return datetime.fromtimestamp(self.postgres.time(), UTC)

    @property
    def billed(self):
        return self.billing.state()["billed"]

    @property
    def quota(self):
        return self.site.services.catalogue.read(read_quota)

    def look_up(self, domain):
        """Press the button on a domain's page, and let the worker do what it can at once."""
        assert self.ada.post(f"/domains/{domain}/refresh").status_code == 303
        self.worker.work()

    def press(self, domain, person=None, section="domains"):
        """Send the form of a domain's bar as a browser would; return the ceiling that it showed."""
        person = person or self.ada
        page = person.get(f"/{section}/{domain}").text
        fields = dict(re.findall(r'name="(read_all|max_searches|complete)" value="(\w+)"', page))
        person.post(f"/{section}/{domain}/refresh", **fields)
        if shown := fields.get("max_searches"):
            assert re.search(f"(at most|The next) {int(shown):,}", page)
        return shown and int(shown)

    def agree(self, person=None, address="/"):
        """Send a page's last form that agrees to first checks; return the searches by domain."""
        person = person or self.ada
        page = html.fromstring(person.get(address).text)
        for field in page.xpath("//input[@name='agreed']")[-1:]:
            shown = {name: int(price) for name, price in re.findall(r"(\S+):(\d+)", field.value)}
            beside = field.getparent()
            assert re.search(
                f"about {sum(shown.values()):,} search|unknown|more than", beside.text_content()
            )
            form = page.get_element_by_id(field.get("form")) if field.get("form") else beside
            assert person.post(form.action, agreed=field.value).status_code == 303
            return shown
        return {}

    def page(self, domain):
        return self.ada.get(f"/domains/{domain}").text

    def watch(self, domains):
        for domain in domains:
            self.site.services.watches.add(self.ada.id, DomainName(domain))

    def subscribe(self, person=None, frequency=Frequency.AT_ONCE, **choice):
        """Give a person a webhook with their name. From now on a worker counts as alive."""
        person = person or self.ada
        address = self.product.webhook(person.email.partition("@")[0])
        self.site.services.subscriptions.add(
            person.id, SubscriptionOptions(frequency=frequency, **choice), address
        )
        self.postgres.run(
            "INSERT INTO workers VALUES ('bulk.1', 'p', 'infinity') ON CONFLICT DO NOTHING"
        )

    def notifications(self):
        """Send what is due; return the name of each webhook with the text that it received."""
        sent = self.product.deliver(every=self.worker.settings.schedule_every)
        return [(name, message["text"]) for name, message in sent]

    def late(self, person=None):
        """Return what a person's inbox says about late watches."""
        page = html.fromstring((person or self.ada).get("/").text)
        return " ".join(" ".join(one.text_content().split()) for one in page.find_class("late"))

    def checks(self, domain):
        rows = "SELECT kind, state FROM fetches WHERE domain = :domain ORDER BY id"
        return self.postgres.run(rows, domain=domain)

    def next_check(self, person=None):
        return self.site.services.catalogue.read(read_next_check, (person or self.ada).id, DAY)

    def states(self):
        rows = self.postgres.run("SELECT domain, state FROM fetches ORDER BY id")
        return {row.domain: row.state for row in rows}

    def alarms(self, names=("plan_low", "provider_refuses", "archive_away")):
        settings = self.worker.settings
        found = build_alarm_causes(
            self.worker.engine,
            self.worker.redis.general,
            lease=settings.limits.lease,
            egresses=settings.egresses,
            every=settings.schedule_every,
            pages_per_day=settings.pages_per_day,
        )
        names = set(names) - skippable_alarms(self.worker.engine)
        return {name: problem.message for name in names if (problem := found[name]())}

    def doctor(self):
        return diagnose_plan(self.quota).found

    def passes(self, length, *, step=HOUR):
        """Sweep and work after every step."""
        end = self.now + length
        while self.now < end - timedelta(seconds=1):
            then = min(self.now + step, end)
            while (wait := self.worker.work()) is not None and self.now + wait < then:
                if self.quota and self.quota.hold(is_automatic=True):
                    break
                self.worker.passes(max(wait, timedelta(seconds=5)))
            self.worker.passes(max(then - self.now, timedelta(0)))
            self.emulator.calls.archive = ShopArchive(SEED, archive_day(self.now), self.shops)
            self.read_account()
            self.schedule()
        self.worker.work()

    def schedule(self):
        settings = self.worker.settings
        sweep = partial(
            schedule,
            settings.schedule_every,
            watches=self.postgres.watches,
            bulk_checks=self.postgres.imports,
            publisher=self.worker,
            pauses=self.postgres.pauses,
            depth=settings.depth,
            is_paced=settings.schedule_hours is None,
            pages_per_day=settings.pages_per_day,
        )
        while sweep():
            pass

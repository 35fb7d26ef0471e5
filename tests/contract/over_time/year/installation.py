"""The product on a database whose clock the test sets, with the workers' steps taken by hand."""

import json
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from io import BytesIO
from ipaddress import ip_network
from threading import Thread
from uuid import uuid4

from click.testing import CliRunner

from ppcfetch.ad_content.request import DETAILS
from ppcfetch.ad_content.store import PreviewResult, store_preview_results
from ppcfetch.ad_content.summary import finish_check
from ppcfetch.ad_content.window import DueAd
from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Picture, Words
from ppcfetch.archive.pace import record_pace_limits
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.catalogue.views import ContentState
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.cli.results import show
from ppcfetch.errors import ArchiveRejected
from ppcfetch.events.activity import count_queued
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.database.backup import back_up
from ppcfetch.lists.summary import store_missing_summaries
from ppcfetch.notifications.delivery import NotificationSender, send_notification
from ppcfetch.notifications.due import MESSAGE, queue_due
from ppcfetch.notifications.due_rule import MAX_WAIT
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.shared_settings import record_shared_settings
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.settings import Settings
from ppcfetch.watches.schedule import schedule
from ppcfetch.wiring.kinds import KINDS
from ppcfetch.wiring.pacing import build_pace_limits
from tests.contract import pages_rig
from tests.contract.database_rig import ANNA, RealRig
from tests.contract.over_time.year.alert import word_in
from tests.contract.over_time.year.model import id_of, wording_of
from tests.support.archives.emulated import LoneRun
from tests.support.fakes.tables import LIMITS
from tests.support.logins import as_login
from tests.support.restoring import restore_and_open
from tests.support.servers.embedded import flush, migrate
from tests.support.site import open_test_site, token_in
from tests.support.wordings import judge_now
from web.http.visitor import cookie_name

DAY = timedelta(days=1)
BEGINNING = datetime(2024, 1, 1, 18, tzinfo=UTC)
"""A Monday, at an hour when it is the same day in UTC and for the archive."""
PAGES_PER_DAY = 3
DEFAULTS = Settings.model_construct(archive_url="https://archive.example")
TIGHT = DEFAULTS.model_copy(
    update={"pages_per_day": PAGES_PER_DAY, "schedule_hours": 24, "previews": 2}
)
"""With these, budgets run out and nearly every domain is a large one."""

# Names are looked for here before pg_catalog, so the product's statements run unchanged.
_CLOCK = """
CREATE SCHEMA simulated;
CREATE TABLE simulated.clock AS SELECT interval '0' AS ahead;
CREATE FUNCTION simulated.clock_timestamp() RETURNS timestamptz LANGUAGE plpgsql AS
    'BEGIN RETURN pg_catalog.clock_timestamp() + (SELECT ahead FROM simulated.clock); END';
CREATE FUNCTION simulated.now() RETURNS timestamptz LANGUAGE plpgsql STABLE AS
    'BEGIN RETURN pg_catalog.now() + (SELECT ahead FROM simulated.clock); END';
CREATE FUNCTION simulated.statement_timestamp() RETURNS timestamptz LANGUAGE plpgsql STABLE AS
    'BEGIN RETURN pg_catalog.statement_timestamp() + (SELECT ahead FROM simulated.clock); END';
GRANT USAGE ON SCHEMA simulated TO PUBLIC;
GRANT SELECT ON simulated.clock TO PUBLIC
"""

# A copy of a database does not get these.
_USE_CLOCK = """
ALTER DATABASE {name} SET search_path = public, simulated, pg_catalog;
ALTER DATABASE {name} SET timezone = 'UTC';
ALTER DATABASE {name} SET plan_cache_mode = force_generic_plan
"""

_SUGGEST = """
WITH done AS (
    UPDATE jobs SET state = 'done', finished_at = now()
    WHERE kind = 'suggestions' AND state = 'queued' RETURNING id
)
UPDATE suggestions SET read_at = now(), advertisers = :advertisers, domains = :domains
FROM done WHERE job_id = done.id
"""

_STOP_WAITING = """
UPDATE subscriptions SET waiting_since = now() - :wait, next_at = least(next_at, now() - :wait)
WHERE waiting_since >= next_at RETURNING id
"""


class Person:
    """Somebody with a browser and an API key."""

    def __init__(self, site, name, *, operator, colleague=False):
        self.site, self.email = site, f"{name}@year.example"
        [(self.id,)] = site.run(
            "INSERT INTO users (email, password_hash, operator, colleague)"
            " VALUES (:email, 'x', :operator, :colleague) RETURNING id",
            email=self.email,
            operator=operator,
            colleague=colleague,
        )
        self.key = site.services.keys.create(self.id, "year", may_request=True)
        self.sign_in()

    def sign_in(self):
        self.browser, self.token = self.site.visitor(), None
        session = self.site.services.sessions.begin(self.id, 9_999 * DAY)
        self.browser.set_cookie(cookie_name(https=False), session)

    def get(self, path):
        response = self.browser.get(path, headers={"Authorization": f"Bearer {self.key}"})
        assert response.status_code < 500, f"{path} fails"
        return response

    def post(self, path, **fields):
        self.token = self.token or token_in(self.get("/lists/new").text)
        response = self.browser.post(path, data={"csrf_token": self.token, **fields})
        assert response.status_code < 500, f"{path} fails"
        return response


class Receiver(BaseHTTPRequestHandler):
    """Keeps the webhooks that arrive."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.received.append((self.path.strip("/"), json.loads(body)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_arguments):
        pass


class Installation:
    """Site, workers and commands."""

    def __init__(self, site, postgres, redis_url, receiver):
        self._plain, self._sites = site, {}
        self._use(TIGHT)
        self.postgres, self.run = postgres, postgres.run
        self.worker = RealRig(as_login(postgres.url, "workers"))
        self.engine = self.worker.engine
        self.redis_url, self.receiver = redis_url, receiver
        self.jobs = PostgresJobs(
            self.engine, LIMITS, KINDS, runnable_kinds={CHECK_JOB, MESSAGE, DETAILS}
        )
        finish = partial(finish_check, previews=2, with_countries=False)
        self.pages = PostgresPages(self.engine, finish)

    def _use(self, settings):
        self.settings, pages = settings, settings.pages_per_day
        if pages not in self._sites:
            site = self._plain.variant(pages_per_day=pages, schedule_every=settings.schedule_every)
            for limiter in site.app.extensions["limiter"]:
                limiter.enabled = False  # they count real minutes
            self._sites[pages] = site
        self.site = self._sites[pages]

    def begin(self, settings=TIGHT):
        self._use(settings)
        flush(self.redis_url)
        self.postgres.empty()
        self.run("UPDATE simulated.clock SET ahead = :then - pg_catalog.now()", then=BEGINNING)
        record_shared_settings(self.engine, "workers", settings.shared)
        with self.engine.begin() as connection:
            record_pace_limits(connection, build_pace_limits(settings))

    def wait(self, days):
        self.run("UPDATE simulated.clock SET ahead = ahead + :length", length=days * DAY)

    def position(self, days_ago=None):
        if days_ago is None:
            return self.run("SELECT last_position()")[0][0]
        query = "SELECT coalesce(max(position), 0) FROM events WHERE known_at <= now() - :age"
        return self.run(query, age=days_ago * DAY)[0][0]

    def test_notification(self, person):
        """Return a test notification about all that a person follows."""
        subscriptions = self.site.services.subscriptions
        subscriptions.add(person.id, SubscriptionOptions(), self.webhook("test"))
        notice = prepare_notification(
            self.engine, subscriptions.of(person.id)[-1], is_test=True
        ).notice
        self.run("DELETE FROM subscriptions WHERE address = :to", to=self.webhook("test"))
        return notice

    def running(self):
        """Return the active checks by domain."""
        rows = self.run("SELECT * FROM fetches WHERE state = 'active' ORDER BY domain")
        return {row.domain: row for row in rows}

    def lease(self, job_id):
        [(pool,)] = self.run(
            "UPDATE jobs SET admitted = true WHERE id = :id RETURNING pool", id=job_id
        )
        request = LeaseRequest(job_id, uuid4().hex)
        lease = self.jobs.take_lease([request], holder=ANNA, pool=Pool(pool))[job_id]
        assert isinstance(lease, Lease), lease
        return lease

    def write(self, lease, ads, *, is_last, is_short=False, is_daily=False):
        """Save a page of the model's ads; return the job afterwards."""
        found = [
            pages_rig.ad(
                ad.number,
                advertiser_id=id_of(ad.advertiser),
                advertiser_name=ad.advertiser,
                first_shown=BEGINNING + ad.first * DAY - timedelta(hours=2),
                last_shown=BEGINNING + ad.last * DAY - timedelta(hours=1),
                days_shown=ad.last - ad.first + 1 if is_daily else 5,
            )
            for ad in ads
        ]
        page = pages_rig.page(*found, cursor=None if is_last else f"after {lease.job.pages}")
        newest = max((ad.last_shown for ad in found), default=None)
        walked = Checkpoint(
            page.next_cursor,
            newest=newest,
            lap_pages=1,
            whole=is_last and not is_short,
            ended=is_last,
        )
        return self.pages.write_page(lease, page, walked).job

    def fail(self, lease):
        outcome = outcome_for_error(ArchiveRejected("refused"), lease.job, max_attempts=8, jitter=1)
        self.jobs.settle([(lease, outcome)])

    def read_preview(self, domain, ad):
        """Store words and a picture of one byte; return the words."""
        words = f"{word_in(ad)[1]} offer number {wording_of(ad)}"
        self.read_words(domain, ad, headline=words)
        return words

    def read_words(self, domain, ad, **words):
        """Without words, the picture waits to be transcribed."""
        key = id_of(ad.advertiser), f"CR{ad.number:04}"
        due = DueAd(*key, AdFormat.TEXT, pages_rig.PICTURE, pages_rig.PICTURE.url)
        content = AdContent(
            Words(**words) if words else None,
            Picture(b"x", 1, 1, ad.number.to_bytes(32), ad.number),
        )
        with self.engine.begin() as connection:
            store_preview_results(
                connection, domain, [PreviewResult(due, ContentState.READ, content)]
            )

    def update_alerts(self):
        update_alerts(self.engine, DAY, self.settings.pages_per_day)

    def suggest(self, advertisers, domains):
        """Give one answer to all searches by name that wait."""
        named = [{"advertiser_id": id_of(name), "name": name} for name in advertisers]
        self.run(_SUGGEST, advertisers=json.dumps(named), domains=list(domains))

    def schedule(self):
        schedule(
            self.settings.schedule_every,
            watches=self.worker.watches,
            bulk_checks=self.worker.imports,
            publisher=self.site.services.publisher,
            pauses=self.worker.pauses,
            depth=self.site.config.depth,
            pages_per_day=self.settings.pages_per_day,
            is_paced=self.settings.schedule_hours is None,
        )
        store_missing_summaries(self.engine)

    def webhook(self, name):
        return f"http://127.0.0.1:{self.receiver.server_port}/{name}"

    def judge_wordings(self):
        judge_now(self.engine)

    def send_messages(self):
        """Do what a sweep does for messages; return each webhook's name with what it received."""
        process_wording_queue(self.engine, DAY)
        return self.deliver()

    def deliver(self, *, waits_for_checks=False, every=None):
        """Send what is due. Unless it `waits_for_checks`, the time for that has run out."""
        self.receiver.received = []
        count_queued(self.engine, DAY)
        queue_due(self.engine, every)
        if not waits_for_checks and self.run(_STOP_WAITING, wait=MAX_WAIT):
            queue_due(self.engine, every)
        outlet = NotificationSender("http://localhost", networks=[ip_network("127.0.0.1/32")])
        steps = JobStepStore(self.engine, SystemClock(), KINDS)
        queued = (
            "SELECT id FROM jobs WHERE kind = 'message' AND state = 'queued'"
            " AND pool NOT IN (SELECT pool FROM pauses)"
        )
        for job in self.run(queued):
            lease = self.lease(job.id)
            run = LoneRun(lease.job)
            run.lease = lease
            list(send_notification(run, database=self.engine, steps=steps, outlet=outlet))
        return self.receiver.received

    def show(self, domains):
        """Return what `ppcfetch show` prints."""
        servers = {"PPCFETCH_DATABASE_URL": self.postgres.url, "PPCFETCH_REDIS_URL": self.redis_url}
        result = CliRunner().invoke(show, [*domains, "--json"], env=servers, catch_exceptions=False)
        return json.loads(result.stdout)

    def back_up_and_restore(self):
        file = BytesIO()
        back_up(self.postgres.url, file)
        self.run("DROP SCHEMA public CASCADE")
        self.run("CREATE SCHEMA public")
        self.run("GRANT USAGE ON SCHEMA public TO PUBLIC")
        flush(self.redis_url)
        restore_and_open(self.postgres.url, file.getvalue())
        for part in ("site", "workers"):
            as_login(self.postgres.url, part)


def migrate_with_clock(url):
    """Create the tables in an empty database, whose time `simulated.clock` then sets."""
    _run(url, f"{_CLOCK}; {_USE_CLOCK}")
    migrate(url)


def _run(url, script):
    postgres = RealRig(url)
    postgres.run(script.format(name=postgres.engine.url.database))
    postgres.close()


def prepare_for_installing(url):
    """Give an empty database its clock, its tables and both logins."""
    migrate_with_clock(url)
    for part in ("site", "workers"):
        as_login(url, part)


@contextmanager
def installed(url, redis_url):
    """Yield the product on a database that `prepare_for_installing` made, or on a copy of one."""
    _run(url, _USE_CLOCK)
    postgres = RealRig(url)
    with open_test_site(url, redis_url) as site, HTTPServer(("127.0.0.1", 0), Receiver) as receiver:
        Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
        product = Installation(site, postgres, redis_url, receiver)
        try:
            yield product
        finally:
            receiver.shutdown()
            product.worker.close()
            postgres.close()

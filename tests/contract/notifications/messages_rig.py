"""A person who watches domains, and the messages that reach them."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any
from zlib import crc32

from ppcfetch.archive.ad import Ad
from ppcfetch.errors import LeaseLost, PpcFetchError
from ppcfetch.events.activity import count_queued
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.mail import MailServer
from ppcfetch.notifications.delivery import NotificationSender, send_notification
from ppcfetch.notifications.due import MESSAGE, queue_due
from ppcfetch.notifications.subscriptions import (
    Subscription,
    SubscriptionOptions,
    Subscriptions,
)
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.text.folding import wording_key
from ppcfetch.wiring.kinds import KINDS
from tests.contract.ad_content.content_rig import Bell
from tests.contract.database_rig import ANNA, RealRig
from tests.contract.pages_rig import ad, fetched
from tests.support.archives.emulated import LoneRun
from tests.support.fakes.tables import LIMITS

DAY = timedelta(days=1)
WEEK = timedelta(days=7)
SITE = "https://ppcfetch.agency.example"


class Reader:
    """Person 1, with subscriptions whose jobs run here."""

    def __init__(self, postgres: RealRig, port: int) -> None:
        self.postgres = postgres
        self.person = postgres.person(1)
        self.subscriptions = Subscriptions(postgres.engine, Bell(), window=8)
        self.jobs = PostgresJobs(postgres.engine, LIMITS, KINDS, runnable_kinds={MESSAGE})
        self.steps = JobStepStore(postgres.engine, SystemClock(), KINDS)
        self.mail = MailServer.parse(f"smtp://127.0.0.1:{port}", "ppcfetch <ads@agency.example>")

    def subscribed(
        self,
        choice: SubscriptionOptions | None = None,
        webhook: str | None = None,
        *,
        days_ago: float = 7,
    ) -> Subscription:
        """Subscribe the person by mail or webhook, as if that had been some days ago."""
        self.subscriptions.add(self.person, choice or SubscriptionOptions(), webhook)
        self.postgres.run(
            "UPDATE subscriptions SET told_until = told_until - :age, chosen_at = NULL,"
            " told_position = (SELECT coalesce(max(position), 0) FROM events"
            " WHERE known_at <= told_until - :age) WHERE id = (SELECT max(id) FROM subscriptions)",
            age=days_ago * DAY,
        )
        return self.subscription

    @property
    def subscription(self) -> Subscription:
        """The newest subscription."""
        return self.subscriptions.of(self.person)[-1]

    def checked(self, domain: str, days_ago: float, *ads: Ad, watched: bool = True) -> None:
        """Check a domain to its end, as if that had been some days ago."""
        then = datetime.now(UTC) - days_ago * DAY if days_ago else None
        fetched(self.postgres.engine, *ads, domain=domain, at=then)
        if watched:
            self.postgres.run(
                "INSERT INTO watches (user_id, domain, created_at)"
                " VALUES (1, :domain, '2020-01-01') ON CONFLICT DO NOTHING",
                domain=domain,
            )

    def comes_due(self) -> int:
        """Let the time of all messages come; return how many are queued."""
        self.postgres.run("UPDATE subscriptions SET next_at = now() WHERE next_at IS NOT NULL")
        count_queued(self.postgres.engine, timedelta(days=1))
        return queue_due(self.postgres.engine)

    def works(self, steps: JobStepStore | None = None, **outlet: Any) -> Sequence[str]:
        """Run the message jobs that wait, whenever they are due; return the errors."""
        self.postgres.run("UPDATE jobs SET due_at = now() WHERE state = 'queued'")
        self.postgres.due.admit()
        waiting = self.postgres.run("SELECT id, pool FROM jobs WHERE state = 'queued' ORDER BY id")
        errors = []
        for job in waiting:
            request = LeaseRequest(job.id, f"message {job.id} {datetime.now(UTC)}")
            lease = self.jobs.take_lease([request], holder=ANNA, pool=Pool(job.pool))[job.id]
            assert isinstance(lease, Lease), lease
            run = LoneRun(lease.job)
            run.lease = lease
            try:
                for _ in self._sending(run, steps or self.steps, outlet):
                    pass
            except PpcFetchError as error:
                errors.append(str(error))
                self._ends(run, error)
        return errors

    def _sending(self, run: LoneRun, steps: JobStepStore, outlet: Any) -> Iterator[None]:
        made = NotificationSender(**{"site": SITE, "mail": self.mail, **outlet})
        return send_notification(run, database=self.postgres.engine, steps=steps, outlet=made)

    def _ends(self, run: LoneRun, error: PpcFetchError) -> None:
        if isinstance(error, LeaseLost):  # the worker died: another one may take the job
            self.postgres.run(
                "UPDATE jobs SET state = 'queued' WHERE id = :id", id=run.lease.job.id
            )
            return
        self.jobs.settle(
            [(run.lease, outcome_for_error(error, run.lease.job, max_attempts=8, jitter=1))]
        )


class Dying(JobStepStore):
    """The steps of a worker that dies before it can note that a message was sent."""

    @classmethod
    def of(cls, reader: Reader) -> Dying:
        return cls(reader.postgres.engine, SystemClock(), KINDS)

    def save(self, *arguments: Any, ended: bool = False, **others: Any) -> None:
        if ended:
            raise LeaseLost("the process has died")
        super().save(*arguments, **others)


def new_ad(number: int, advertiser: str, days: float = 1, *, shown: float = 0) -> Ad:
    """Return an ad of an advertiser that was first and last shown some days ago."""
    now = datetime.now(UTC)
    return ad(
        number,
        advertiser_id=f"AR{crc32(advertiser.encode())}",
        advertiser_name=advertiser,
        first_shown=now - days * DAY,
        last_shown=now - shown * DAY,
    )


def says(postgres: RealRig, headline: str, *numbers: int) -> None:
    """Store what some ads say."""
    postgres.run(
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, state, headline, description,"
        " wording) SELECT domain, advertiser_id, creative_id, 'read', :headline, :more, :wording"
        " FROM ads WHERE creative_id = ANY(:ids)",
        headline=headline,
        more="Only while stocks last!",
        wording=wording_key(headline, None),
        ids=[f"CR{number:04}" for number in numbers],
    )

"""Build the services that the website's views use. Each web process calls `open_site` once.

Reads and writes use separate connection pools. The site deliberately has no client for Google's ad
archive: it only queues jobs, and workers make the requests.
"""

from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from typing import Any

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.accounts.address_changes import AddressChanges
from ppcfetch.accounts.administration import change_own_password, delete_user
from ppcfetch.accounts.keys import ApiKeys
from ppcfetch.accounts.links import PasswordLinks
from ppcfetch.accounts.own_data import read_own_data
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.restore_notices import dismiss_user_notice
from ppcfetch.accounts.revocation import RevokedSecrets
from ppcfetch.accounts.second_factor import SecondFactors
from ppcfetch.accounts.sessions import Sessions
from ppcfetch.accounts.users import EmailAddress, Users
from ppcfetch.ad_content.request import ContentRequests
from ppcfetch.brand_alerts.editing import AlertEditor
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.checks.lifecycle.postgres.requesters import PostgresRequesters
from ppcfetch.evidence.bundle import write_evidence
from ppcfetch.guests import record_whether_public
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.mail import Mail, MailServer, can_send_to, send
from ppcfetch.infrastructure.redis.form_responses import FormResponseCache
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.lists.lists import Lists
from ppcfetch.name_search.request import SuggestionRequests
from ppcfetch.notifications.subscriptions import Subscriptions
from ppcfetch.operations.monitoring.metrics import Metrics
from ppcfetch.operations.servers.new_connections import ConnectionProbe
from ppcfetch.operations.servers.postgres import DatabaseFacts, database_facts
from ppcfetch.operations.servers.redis import require_writes
from ppcfetch.queue.redis.stream import RedisPublisher
from ppcfetch.reports.choices import ReportChoices
from ppcfetch.reports.links import ReportLinks
from ppcfetch.reports.logos import Logos
from ppcfetch.reports.offer_links import OfferLinks
from ppcfetch.reports.saved_ads import SavedAds
from ppcfetch.reports.secret_urls import ListSecretUrls
from ppcfetch.settings import Settings
from ppcfetch.verdicts.store import Verdicts
from ppcfetch.watches.visits import Visits
from ppcfetch.watches.watches import Watches
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import make_alarms, open_engine, open_redis
from ppcfetch.wiring.console import Console, make_console

SITE_REDIS_TIMEOUT = timedelta(seconds=1)
"""How long a request waits for Redis. After a timeout, a worker publishes the job later."""
_READERS_IDLE_SECONDS = 60
"""Idle connections outlast a user's pause between pages, as new ones must replan every query."""


@dataclass(frozen=True, slots=True)
class Services:
    """The services available to the site's views."""

    catalogue: Catalogue
    """Read-only queries on the stored ads."""
    # Accounts and signing in.
    users: Users
    sessions: Sessions
    visits: Visits
    passwords: Passwords
    links: PasswordLinks
    keys: ApiKeys
    change_own_password: Callable[..., RevokedSecrets]
    delete_user: Callable[[EmailAddress], None]
    dismiss_restore_notice: Callable[[int], None]
    read_own_data: Callable[[int], Mapping[str, Any]]
    """Exports the personal data of the user with this ID."""
    send_mail: Callable[[Mail], None] | None
    """None if no mail server is set."""
    can_mail: Callable[[str], bool] | None
    """Asks the mail server whether it supports an e-mail address; None without a mail server."""
    account_mail: AccountMail
    second_factors: SecondFactors
    address_changes: AddressChanges
    # Requesting and tracking ads.
    checks: PostgresChecks
    """Requests updates of one domain's ads; `imports` does so in bulk."""
    content: ContentRequests
    """Queues downloads of the previews and details of ads that a user is viewing."""
    publisher: RedisPublisher
    watches: Watches
    """The domains that users want updated regularly."""
    lists: Lists
    imports: BulkChecks
    requesters: PostgresRequesters
    verdicts: Verdicts
    """Users' decisions on whether an advertiser is a domain's owner, a partner or somebody else."""
    subscriptions: Subscriptions
    suggestions: SuggestionRequests
    alerts: AlertEditor
    # Reports, secret links and evidence.
    reports: ReportLinks
    report_choices: ReportChoices
    logos: Logos
    saved_ads: SavedAds
    offer_links: OfferLinks
    list_addresses: ListSecretUrls
    write_evidence: Callable[..., Generator[bytes]]
    # Operating the site.
    console: Console
    form_responses: FormResponseCache
    """Cached responses to forms, so that a double click gets the same response."""
    record_whether_public: Callable[[bool], None]
    database_facts: Callable[[], DatabaseFacts]
    read_metrics: Callable[[], bytes]
    """Returns the metrics in Prometheus format."""
    probe_stream: Callable[[], object]
    """Raises if Redis does not accept writes."""
    limiter_storage: str = field(repr=False)
    """The Redis URL for the site's rate limit counters."""


def _can_mail(database: Engine, server: MailServer, address: str) -> bool:
    # A copy that was restored as a rehearsal (a drill) must not contact the mail server.
    return is_drill(database) or can_send_to(server, address)


@contextmanager
def open_site(settings: Settings, *, threads: int) -> Iterator[Services]:
    """Yield the site's services and close them at the end. Connections are made on first use."""
    addresses, mail_server = find_addresses(settings), settings.mail_server
    with ExitStack() as stack:
        open_pool = partial(open_engine, stack, addresses.database, "ppcfetch site", size=threads)
        reading = open_pool(read_only=True, idle_seconds=_READERS_IDLE_SECONDS)
        writing = open_pool()
        clients = open_redis(stack, addresses.redis, timeout=SITE_REDIS_TIMEOUT)
        redis = clients.general
        publisher = RedisPublisher(redis, Keys())
        probe = ConnectionProbe(addresses.database)

        def examine_database() -> DatabaseFacts:
            probe.check()
            return database_facts(writing)

        metrics = Metrics(
            engine=reading,
            redis=redis,
            keys=Keys(),
            lease=settings.limits.lease,
            egresses=settings.egresses,
            alarms=make_alarms(reading, clients, settings),
            database_facts=examine_database,
            every=settings.schedule_every,
        )
        send_mail, can_mail = None, None
        if mail_server is not None:
            send_mail = partial(send, mail_server)
            can_mail = partial(_can_mail, writing, mail_server)
        yield Services(
            catalogue=Catalogue(reading, settings.limits.lease),
            # Accounts and signing in.
            users=Users(writing),
            sessions=Sessions(reading, writing),
            visits=Visits(reading, writing),
            passwords=Passwords(),
            links=PasswordLinks(writing),
            keys=ApiKeys(reading, writing),
            change_own_password=partial(change_own_password, writing),
            delete_user=partial(delete_user, writing, keep_an_operator=True),
            dismiss_restore_notice=partial(dismiss_user_notice, writing),
            read_own_data=partial(read_own_data, writing),
            send_mail=send_mail,
            can_mail=can_mail,
            account_mail=AccountMail(writing),
            second_factors=SecondFactors(writing),
            address_changes=AddressChanges(writing),
            # Requesting and tracking ads. `window` limits how many jobs are kept ready for workers.
            checks=PostgresChecks(writing, settings.window),
            content=ContentRequests(
                writing, publisher, previews=settings.previews, window=settings.window
            ),
            publisher=publisher,
            watches=Watches(reading, writing),
            lists=Lists(reading, writing),
            imports=BulkChecks(writing, settings.window),
            requesters=PostgresRequesters(reading, writing),
            verdicts=Verdicts(writing),
            subscriptions=Subscriptions(
                writing, publisher, window=settings.window, networks=settings.private_networks
            ),
            suggestions=SuggestionRequests(writing, publisher, window=settings.window),
            alerts=AlertEditor(writing),
            # Reports, secret links and evidence.
            reports=ReportLinks(writing),
            report_choices=ReportChoices(writing),
            logos=Logos(writing),
            saved_ads=SavedAds(writing),
            offer_links=OfferLinks(writing),
            list_addresses=ListSecretUrls(writing),
            write_evidence=partial(write_evidence, reading),
            # Operating the site.
            console=make_console(settings, reading, writing, clients),
            form_responses=FormResponseCache(redis, Keys()),
            record_whether_public=partial(record_whether_public, writing),
            database_facts=examine_database,
            read_metrics=metrics.text,
            probe_stream=partial(require_writes, redis, Keys()),
            limiter_storage=addresses.redis,
        )

"""Periodic background tasks that each web process runs in threads, alongside its requests."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from functools import partial

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.infrastructure.database.releases import with_release
from ppcfetch.infrastructure.mail import send
from ppcfetch.infrastructure.memory import RELEASE_EVERY, limit_free_memory, release_memory
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.background import (
    evaluate_alarms_without_workers,
    repeat_in_background,
)
from ppcfetch.operations.monitoring.shared_counts import sharing_counts
from ppcfetch.operations.running_releases import SITE_CONNECTION
from ppcfetch.operations.shared_settings import record_shared_settings
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.redis.consumers import this_process
from ppcfetch.queue.sweep import SWEEP_LOCK_ROUNDS, try_task
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import make_alarms, open_engine, open_redis
from ppcfetch.wiring.drill import database_alarm_callback
from ppcfetch.wiring.site import SITE_REDIS_TIMEOUT

_SWEEPS_PER_PRUNE = 20
"""Five minutes by default, which is often enough for data that is kept for a day or more."""


@contextmanager
def site_background(settings: Settings) -> Iterator[None]:
    """Publish counters, retry account mail, free memory, and check alarms while no worker does."""
    addresses, interval = find_addresses(settings), settings.sweep_every
    with ExitStack() as stack:

        def repeat(name: str, task: Callable[[], None], every: timedelta) -> None:
            stack.enter_context(repeat_in_background(name, task, every))

        application = with_release(SITE_CONNECTION)
        engine = open_engine(stack, addresses.database, application, size=1, ping=False)
        redis = open_redis(stack, addresses.redis, timeout=SITE_REDIS_TIMEOUT)
        # Only one process checks the alarms at a time: `holder` takes a lock that lasts for `turn`.
        check_alarms = partial(
            evaluate_alarms_without_workers,
            engine,
            make_alarms(engine, redis, settings),
            database_alarm_callback(engine, redis, settings),
            holder=LeaseHolder("site", this_process()),
            turn=interval * SWEEP_LOCK_ROUNDS,
        )
        # Store the settings, so that `ppcfetch doctor` can compare them between processes.
        try_task("settings", partial(record_shared_settings, engine, "the site", settings.shared))
        repeat("alarms", check_alarms, interval)

        mail = AccountMail(engine)
        mail_server = settings.mail_server
        sender = None if mail_server is None else partial(send, mail_server)
        repeat("account mail", partial(mail.send_due, sender, settings.links_to), interval)
        # Without a sender, `work` deletes old mail and unconfirmed accounts but sends nothing.
        prune = partial(mail.work, send=None, site=settings.links_to)
        repeat("old account mail", prune, interval * _SWEEPS_PER_PRUNE)

        limit_free_memory()
        repeat("memory", release_memory, RELEASE_EVERY)
        stack.enter_context(sharing_counts(redis.general, Keys()))
        yield

"""Periodic background tasks that each web process runs in threads, alongside its requests."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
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
from ppcfetch.wiring.drill import watch_database
from ppcfetch.wiring.site import SITE_REDIS_TIMEOUT

_ROUNDS_TO_PRUNE = 20
"""Old mail and unconfirmed accounts are deleted once in this many maintenance rounds.

That is five minutes by default, which is enough for data that is kept for a day or more."""


@contextmanager
def site_background(settings: Settings) -> Iterator[None]:
    """Publish counters, retry account mail, free memory, and check alarms while no worker does."""
    addresses, every = find_addresses(settings), settings.sweep_every
    with ExitStack() as stack:
        application = with_release(SITE_CONNECTION)
        engine = open_engine(stack, addresses.database, application, size=1, ping=False)
        redis = open_redis(stack, addresses.redis, patience=SITE_REDIS_TIMEOUT)
        # Only one process checks the alarms at a time: `holder` takes a lock that lasts for `turn`.
        check_alarms = partial(
            evaluate_alarms_without_workers,
            engine,
            make_alarms(engine, redis, settings),
            watch_database(engine, redis, settings),
            holder=LeaseHolder("site", this_process()),
            turn=every * SWEEP_LOCK_ROUNDS,
        )
        # Store the settings, so that `ppcfetch doctor` can compare them between processes.
        try_task("settings", partial(record_shared_settings, engine, "the site", settings.shared))
        stack.enter_context(repeat_in_background("alarms", check_alarms, every))
        server = settings.mail_server
        sender = None if server is None else partial(send, server)
        mail, site_url = AccountMail(engine), settings.links_to
        stack.enter_context(
            repeat_in_background("account mail", partial(mail.send_due, sender, site_url), every)
        )
        # Without a sender, `work` deletes old mail and unconfirmed accounts but sends nothing.
        prune = partial(mail.work, None, site_url)
        stack.enter_context(
            repeat_in_background("old account mail", prune, every * _ROUNDS_TO_PRUNE)
        )
        limit_free_memory()
        stack.enter_context(repeat_in_background("memory", release_memory, RELEASE_EVERY))
        stack.enter_context(sharing_counts(redis.rest, Keys()))
        yield

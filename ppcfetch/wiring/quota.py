"""Keep the stored quota (searches left at a paid provider of ad data) up to date in a worker."""

from collections.abc import Callable
from functools import partial
from threading import Thread

from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.rate_limit.billed import update_quota
from ppcfetch.archive.sources.client import ProviderClient
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.queue.sweep import try_task


def start_quota_updates(
    database: Engine, client: ArchiveClient, *, then: Callable[[], None]
) -> Callable[[], None]:
    """Update the quota now, in a thread, and return a callback that updates it again when due.

    The callback ends by calling `then`, even if the provider did not respond. The first update is
    forced, because the API key may just have been corrected.
    """
    if not isinstance(client, ProviderClient):
        return then

    def update(*, force: bool = False) -> None:
        if not is_drill(database):
            update_quota(database, client.account, force=force)

    first_update = partial(update, force=True)
    # `try_task` logs a failure, here of the task "account", instead of raising it.
    Thread(target=try_task, args=["account", first_update], name="account", daemon=True).start()

    def update_if_due() -> None:
        try_task("account", update)
        then()

    return update_if_due

"""What keeps a worker's knowledge of the provider's account up to date."""

from collections.abc import Callable
from functools import partial
from threading import Thread

from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.rate_limit.billed import update_quota
from ppcfetch.archive.sources.client import ProviderClient
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.queue.sweep import attempt


def follow_account(
    database: Engine, client: ArchiveClient, *, then: Callable[[], None]
) -> Callable[[], None]:
    """Read a provider's account now, in the background; return what reads it again when due.

    That calls `then` afterwards, whether or not the provider has answered. The first reading does
    not wait for its time, because the key may have been corrected.
    """
    if not isinstance(client, ProviderClient):
        return then

    def update(*, force: bool = False) -> None:
        if not is_drill(database):
            update_quota(database, client.account, force=force)

    first = partial(update, force=True)
    Thread(target=attempt, args=["account", first], name="account", daemon=True).start()

    def read_again() -> None:
        attempt("account", update)
        then()

    return read_again

"""Retired names of `ppcfetch.wiring`."""

from collections.abc import Callable

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.settings import Settings
from ppcfetch.wiring.verification import Acquire, _ask_what_is_due, _due, open_session


def watch_archive(
    settings: Settings,
    database: Engine,
    acquire: Acquire,
    succeeded: Callable[[Permit], object] = lambda _permit: None,
) -> None:
    """Verify the archive's answers when that is due, and as soon as one question finds a change.

    That is asked after a job has died: the archive may be the reason. If it is not,
    `succeeded` tells the rate limiter, so that jobs no longer rest because of it.

    Nothing is asked while the rate limiter allows no request.
    """
    due = _due(settings, database)
    if due is None or not isinstance(permit := acquire(), Permit):
        return
    with open_session(settings, Journal(), acquire) as session:
        if _ask_what_is_due(due, session, database):
            succeeded(permit)

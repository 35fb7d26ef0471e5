"""Startup checks that a process's source of ads matches the ads already in the database.

A *source* is Google's archive, a paid provider, or the demo's emulator. A database holds either
real or invented ads, from one country or from all. That is its *origin*, and a worker that does not
match it suspends its jobs. Workers and `ppcfetch up` call this module.
"""

from collections.abc import Callable, Iterator
from functools import wraps

import structlog

from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.postgres.country import choose_country, is_country_final, read_only_country
from ppcfetch.archive.postgres.origin import (
    AdKind,
    DataOrigin,
    read_kind,
    read_origin,
    record_source,
)
from ppcfetch.archive.sources.source import Source
from ppcfetch.checks.lifecycle.postgres.auto_pause import GuardedPauses, ReleasePauses
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.operations.verification import forget_verification
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.worker_ports import Handler, JobRun, retry_while_leased


def register_source(database: Engine, source: Source) -> DataOrigin:
    """Record the source at startup, and return the origin. Raises: DatabaseUnavailable.

    A change of source discards the last `archive verify` result. A database with no country and no
    check yet adopts the source's country. That happens only at startup, or a running worker would
    undo a later choice of all countries in `ppcfetch setup`.
    """
    with translate_db_errors(), database.begin() as connection:
        if source.only_country:
            # A worker that reads the emulator must not choose the country of real ads.
            is_wrong_kind = source.is_invented and read_kind(connection) is AdKind.REAL
            if not is_wrong_kind:
                choose_country(connection, source.only_country, replaces=False)
        previous = read_origin(connection).source
        # If no source is recorded yet, only a paid provider counts as a change.
        has_changed = source.is_billed if previous is None else previous.name != source.name
        if has_changed:
            forget_verification(connection)
        return record_source(connection, source)


def refuse_mistyped_country(database: Engine, mistake: str) -> None:
    """Raise ConfigurationError if a mistyped setting would let a first check read all countries.

    `mistake` says why the country setting could not be read, and is empty if nothing is wrong.
    """
    if not mistake:
        return
    with translate_db_errors(), database.connect() as connection:
        if not read_only_country(connection) and not is_country_final(connection):
            harm = "A mistyped line would tie this database to all countries for good."
            raise ConfigurationError(f"{harm} {mistake}")


def open_pauses(database: Engine, source: Source, on_release: Callable[[], None]) -> PostgresPauses:
    """Record a worker's source, and return the store that tells the worker when to pause.

    The store also reports a pause while source and database do not match, and calls `on_release`
    when that ends. A worker without a source runs only custom jobs, so it cannot mismatch.
    """
    if not source.address:
        return ReleasePauses(database)
    origin = register_source(database, source)
    if origin.warning and not origin.drill:
        structlog.get_logger().error("source.refused", message=origin.warning)
    return GuardedPauses(database, source, on_release)


def with_database_country(
    database: Engine, archive: ArchiveClient, clock: Clock, handler: Handler
) -> Handler:
    """Wrap a job handler so that each run first sets the client to the database's country."""

    def read_country() -> str | None:
        with translate_db_errors(), database.begin() as connection:
            return read_only_country(connection)

    @wraps(handler)
    def handle(run: JobRun) -> Iterator[object]:
        archive.only_country = retry_while_leased(run, clock, read_country)
        yield from handler(run)

    return handle

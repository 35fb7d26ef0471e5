"""What a start does about its source: the database learns which it is, or refuses it."""

from collections.abc import Callable, Iterator
from functools import wraps

import structlog

from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.postgres.country import choose_country, is_country_final, read_only_country
from ppcfetch.archive.postgres.origin import AdKind, Origin, note_source, read_kind, read_origin
from ppcfetch.archive.sources.source import Source
from ppcfetch.errors import ConfigurationError
from ppcfetch.fetching.refresh.postgres.hold import GuardedPauses, ReleasePauses
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.operations.verification import forget_verification
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.worker_ports import Handler, Run, until_answered


def start_with(database: Engine, source: Source) -> Origin:
    """Note the source, and forget what was verified of another. Raises: DatabaseUnavailable.

    A database without a country and without a check takes the source's country. That happens only
    at a start, or a running worker would undo a later choice of all countries in setup.
    """
    with translated(), database.begin() as connection:
        if source.only_country and not (
            source.is_invented and read_kind(connection) is AdKind.REAL
        ):
            choose_country(connection, source.only_country, replaces=False)
        before = read_origin(connection).source
        if source.is_billed if before is None else before.name != source.name:
            forget_verification(connection)
        return note_source(connection, source)


def refuse_unread_country(database: Engine, mistake: str) -> None:
    """Raise ConfigurationError if a mistyped setting would let a first check read all countries.

    `mistake` comes from `why_country_is_unread`, and is usually empty.
    """
    if not mistake:
        return
    with translated(), database.connect() as connection:
        if not read_only_country(connection) and not is_country_final(connection):
            harm = "A mistyped line would tie this database to all countries for good."
            raise ConfigurationError(f"{harm} {mistake}")


def open_pauses(database: Engine, source: Source, on_release: Callable[[], None]) -> PostgresPauses:
    """Return the pauses of a starting worker. One without a source runs only jobs of its own."""
    if not source.address:
        return ReleasePauses(database)
    origin = start_with(database, source)
    if origin.warning and not origin.drill:
        structlog.get_logger().error("source.refused", message=origin.warning)
    return GuardedPauses(database, source, on_release)


def in_country_of(
    database: Engine, archive: ArchiveClient, clock: Clock, handler: Handler
) -> Handler:
    """Return a handler that first gives the client the database's country, for each run anew."""

    def read() -> str | None:
        with translated(), database.begin() as connection:
            return read_only_country(connection)

    @wraps(handler)
    def handle(run: Run) -> Iterator[object]:
        archive.only_country = until_answered(run, clock, read)
        yield from handler(run)

    return handle

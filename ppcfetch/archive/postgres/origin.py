"""Stops workers from mixing real ads and the demo emulator's invented ads in one database.

An operator tries the demo, and then starts the same database with a paid provider. All stored ads
would seem to be gone, and users would be notified. So the database records its kind of ads and the
workers' source (Google, a paid provider or the emulator), and work is suspended while they
conflict.

Both are rows in the key-value table `facts`, so backups include them. A database without ads may
switch from invented to real, but never back: a forgotten setting must not fill a real site with
invented ads.

Work is also suspended if a worker is configured for a different country than the database, or if
the database was restored: for a drill (a rehearsal of disaster recovery), or until the site opens.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import Enum, StrEnum, auto

import msgspec
from sqlalchemy import Connection

from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.sources.source import Source
from ppcfetch.errors import ConfigurationError
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.facts import (
    upsert_fact_sql,
    write_fact,
    write_fact_if_missing,
)
from ppcfetch.infrastructure.database.restored import RestoreNotice
from ppcfetch.infrastructure.database.sql import run_sql

_COUNTRY_ADVICE = _(
    "Remove PPCFETCH_ONLY_COUNTRY and start it again. Until the first check, ppcfetch setup can"
    " change the country; after it, that takes a new database (see docs/archive.md)."
)


class AdKind(StrEnum):
    """Whether ads come from the real archive or were invented by the emulator."""

    REAL = "real"
    INVENTED = "invented"

    @classmethod
    def of(cls, source: Source) -> AdKind:
        """Return the kind that a source delivers."""
        return cls.INVENTED if source.is_invented else cls.REAL


class _Conflict(Enum):
    """Why the workers must not work on this database."""

    DRILL = auto()
    OTHER_COUNTRY = auto()
    EMULATOR_ON_REAL_ADS = auto()
    REAL_SOURCE_ON_INVENTED_ADS = auto()


@dataclass(frozen=True, slots=True)
class RecordedSource:
    """The source that a worker recorded most recently, and when."""

    name: str
    title: str
    kind: AdKind
    at: datetime
    only_country: str | None = None


@dataclass(frozen=True, slots=True)
class DataOrigin:
    """Where the stored ads are from, and where new ones would come from."""

    kind: AdKind | None = None
    """The kind of the stored ads; None before ppcfetch first starts."""
    source: RecordedSource | None = None
    source_age: timedelta = timedelta(0)
    """The time since `source` was recorded."""
    drill: RestoreNotice | None = None
    """The restore that made this database a copy for a drill."""
    only_country: str | None = None
    """The ISO code of the country whose ads are stored; None for all countries."""
    closed_since: datetime | None = None
    """The time of the restore after which the site is still closed; None if it is open."""

    def accepts(self, source: Source) -> bool:
        """Return whether a source has the database's kind of ads, and names no other country."""
        return self.kind is AdKind.of(source) and source.only_country in {None, self.only_country}

    @property
    def _conflict(self) -> _Conflict | None:
        if self.drill:
            return _Conflict.DRILL
        if self.kind is None or self.source is None:
            return None
        if self.source.kind is not self.kind:
            if self.kind is AdKind.REAL:
                return _Conflict.EMULATOR_ON_REAL_ADS
            return _Conflict.REAL_SOURCE_ON_INVENTED_ADS
        # A worker without a country of its own uses the database's.
        if self.source.only_country and self.source.only_country != self.only_country:
            return _Conflict.OTHER_COUNTRY
        return None

    @property
    def problem(self) -> str:
        """A sentence that explains a conflict or a drill; empty if there is neither.

        A closed site is not reported here; see `closed_since`.
        """
        match self._conflict:
            case _Conflict.DRILL:
                return _("This site is a copy, restored from a backup for a drill.")
            case _Conflict.OTHER_COUNTRY if self.source:
                return _describe_country_mismatch(self.only_country, self.source.only_country)
            case _Conflict.EMULATOR_ON_REAL_ADS:
                return _("This database holds real ads, but ppcfetch was started with an emulator.")
            case _Conflict.REAL_SOURCE_ON_INVENTED_ADS if self.source:
                template = _("This database holds invented ads, but ppcfetch was started with {}.")
                return template.format(self.source.title)
        return ""

    @property
    def advice(self) -> str:
        """What an operator can do about `problem`; empty if there is no problem."""
        match self._conflict:
            case _Conflict.DRILL:
                return _("To make it the real site, stop the original and run: ppcfetch db go-live")
            case _Conflict.OTHER_COUNTRY:
                return _COUNTRY_ADVICE
            case _Conflict.EMULATOR_ON_REAL_ADS:
                return _(
                    "Start it again with PPCFETCH_SOURCE set to google, serpapi or searchapi. For"
                    " the demo, use another PPCFETCH_DATA_DIR or database. If these ads are"
                    " invented after all, run: ppcfetch db kind invented"
                )
            case _Conflict.REAL_SOURCE_ON_INVENTED_ADS:
                return _(
                    "For real ads, start it again with a new PPCFETCH_DATA_DIR or database (with"
                    " Docker Compose: deploy/compose new). For the demo, start it with the"
                    " emulator. To mix real ads with these, run: ppcfetch db kind real"
                )
        return ""

    @property
    def warning(self) -> str:
        """The problem, its effect and the advice, for a terminal; empty if there is no problem."""
        if not self.problem:
            return ""
        return f"Nothing is checked or sent. {self.problem} {self.advice}"


def _describe_country_mismatch(database_country: str | None, worker_country: str | None) -> str:
    template = _("This database is for {}, but ppcfetch was started for {}.")
    return template.format(country_phrase(database_country), country_phrase(worker_country))


def require_same_country(stored: str | None, wanted: str | None) -> None:
    """Raise ConfigurationError, with advice, if the stored and the requested country differ."""
    if stored != wanted:
        problem = _describe_country_mismatch(stored, wanted)
        raise ConfigurationError(f"{problem} {_COUNTRY_ADVICE}")


def read_origin(connection: Connection) -> DataOrigin:
    """Return the kind of the stored ads and the workers' source."""
    query = t"""
        SELECT clock_timestamp() AS now,
            (SELECT value FROM facts WHERE name = 'kind of ads') AS kind,
            (SELECT value FROM facts WHERE name = 'drill') AS drill,
            (SELECT value FROM facts WHERE name = 'restore notice') AS restore_notice,
            (SELECT value FROM facts WHERE name = 'only country') AS only_country,
            (SELECT value FROM facts WHERE name = 'source of workers') AS source
    """
    row = run_sql(connection, query).one()
    kind = AdKind(row.kind) if row.kind else None
    drill = RestoreNotice.parse(row.drill)
    notice = RestoreNotice.parse(row.restore_notice)
    closed_since = None
    if notice and notice.closes_site:
        closed_since = notice.restored_at
    origin = DataOrigin(kind, drill=drill, only_country=row.only_country, closed_since=closed_since)
    if row.source is None:
        return origin
    source = msgspec.json.decode(row.source, type=RecordedSource)
    return replace(origin, source=source, source_age=row.now - source.at)


def read_kind(connection: Connection) -> AdKind | None:
    """Return the recorded kind of ads, or else infer it from the domains; None if ambiguous."""
    if kind := read_origin(connection).kind:
        return kind
    # Only the emulator has ads for the reserved `.example` domains. google.com and advertiser IDs
    # (which have no dot) are skipped, because they occur in both the emulator and the real archive.
    query = t"""
        SELECT DISTINCT CASE WHEN domain LIKE '%.example' THEN 'invented' ELSE 'real' END
        FROM domains WHERE ads > 0 AND domain LIKE '%.%' AND domain <> 'google.com'
    """
    kinds = run_sql(connection, query).scalars().all()
    return AdKind(kinds[0]) if len(kinds) == 1 else None


def is_demo_in_use(connection: Connection) -> bool:
    """Return whether the database has invented ads, or a running worker that may store some."""
    query = t"""
        SELECT EXISTS (SELECT FROM ads)
            OR EXISTS (SELECT FROM domains WHERE ads > 0)
            OR EXISTS (
                SELECT FROM workers
                WHERE expires_at > clock_timestamp()
                    AND process = ANY(
                        CAST((SELECT value FROM facts WHERE name = 'demo workers') AS text[])
                    )
            )
    """
    return read_kind(connection) is AdKind.INVENTED and bool(run_sql(connection, query).scalar())


def record_source(connection: Connection, source: Source) -> DataOrigin:
    """Record the source that a process starts with, and return the updated origin.

    A database of unknown kind adopts the source's kind. A real source also turns a demo database
    into a real one, if it has no ads and no demo worker is running. Any other conflict remains, and
    is reported by `DataOrigin.problem`.
    """
    kind = AdKind.of(source)
    write_fact_if_missing(connection, "kind of ads", str(read_kind(connection) or kind))
    if kind is AdKind.INVENTED:
        _record_demo_workers(connection)
    elif not is_demo_in_use(connection):
        set_kind(connection, kind)

    # The keys are the fields of `RecordedSource`.
    source_json = t"""
        json_build_object(
            'name', CAST({source.name} AS text),
            'title', CAST({source.title} AS text),
            'kind', CAST({kind} AS text),
            'at', clock_timestamp(),
            'only_country', CAST({source.only_country} AS text)
        )::text
    """
    run_sql(connection, upsert_fact_sql(t"'source of workers'", source_json))
    return read_origin(connection)


def _record_demo_workers(connection: Connection) -> None:
    """Store which workers may write invented ads. While one runs, the database cannot turn real.

    The list has all registered workers, whatever their source. A worker registers before it records
    its source, so the list always includes the demo worker that calls this.
    """
    processes = t"(SELECT CAST(coalesce(array_agg(process), '{{}}') AS text) FROM workers)"
    run_sql(connection, upsert_fact_sql(t"'demo workers'", processes))


def set_kind(connection: Connection, kind: AdKind) -> None:
    """Label the database's ads as real or invented, without changing any ad."""
    write_fact(connection, "kind of ads", str(kind))

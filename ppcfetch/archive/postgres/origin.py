"""Whether a database holds real or invented ads, and whether the workers' source has that kind.

Checked against the other kind, all its ads would seem to be gone, and people would be told so. Both
facts are rows of the database, so a backup carries them. A database without ads may go from
invented to real, but not back: a forgotten setting must not fill a real site with invented ads.
A copy that was restored for a drill is held in the same way, whatever its source.
So is a worker that is set to another country than the database's.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.sources.source import Source
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.restored import RestoreNotice
from ppcfetch.words import _

_READ = text("""
SELECT clock_timestamp() AS now,
    (SELECT value FROM facts WHERE name = 'kind of ads') AS kind,
    (SELECT value FROM facts WHERE name = 'drill') AS drill,
    (SELECT value FROM facts WHERE name = 'only country') AS only_country,
    (SELECT value FROM facts WHERE name = 'source of workers') AS source
""")

# Nobody can advertise a reserved name. The emulator has no other domain but that of its control
# query, and an advertiser's ID could be from either.
_KINDS_STORED = text("""
SELECT DISTINCT CASE WHEN domain LIKE '%.example' THEN 'invented' ELSE 'real' END
FROM domains WHERE ads > 0 AND domain LIKE '%.%' AND domain <> 'google.com'
""")

_SETTLE_KIND = text("""
INSERT INTO facts (name, value) VALUES ('kind of ads', :kind) ON CONFLICT (name) DO NOTHING
""")

_SET_KIND = text("""
INSERT INTO facts (name, value) VALUES ('kind of ads', :kind)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

# A worker is listed before it notes its source, so these include all that have the emulator.
_NOTE_DEMO_WORKERS = text("""
INSERT INTO facts (name, value)
SELECT 'demo workers', CAST(coalesce(array_agg(process), '{}') AS text) FROM workers
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_IS_DEMO_IN_USE = text("""
SELECT EXISTS (SELECT FROM ads) OR EXISTS (SELECT FROM domains WHERE ads > 0) OR EXISTS (
    SELECT FROM workers
    WHERE expires_at > clock_timestamp()
        AND process = ANY(CAST((SELECT value FROM facts WHERE name = 'demo workers') AS text[]))
)
""")

_NOTE_SOURCE = text("""
INSERT INTO facts (name, value)
VALUES ('source of workers', json_build_object(
    'name', CAST(:name AS text), 'title', CAST(:title AS text), 'kind', CAST(:kind AS text),
    'at', clock_timestamp(), 'only_country', CAST(:only_country AS text)
)::text)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_COUNTRY_ADVICE = _(
    "Remove PPCFETCH_ONLY_COUNTRY and start it again. Until the first check, ppcfetch setup can"
    " change the country; after it, that takes a new database (see docs/archive.md)."
)


class AdKind(StrEnum):
    """What the ads of a database or a source are."""

    REAL = "real"
    INVENTED = "invented"

    @classmethod
    def of(cls, source: Source) -> "AdKind":
        """Return the kind that a source delivers."""
        return cls.INVENTED if source.is_invented else cls.REAL


@dataclass(frozen=True, slots=True)
class NotedSource:
    """The source of the worker that last said which it has."""

    name: str
    title: str
    kind: AdKind
    at: datetime
    only_country: str | None = None


@dataclass(frozen=True, slots=True)
class Origin:
    """Where the stored ads are from, and where new ones would come from."""

    kind: AdKind | None = None
    """None before the first start."""
    source: NotedSource | None = None
    source_age: timedelta = timedelta(0)
    drill: RestoreNotice | None = None
    """The restore that made this database a copy for a drill."""
    only_country: str | None = None
    """The ISO code of the country whose ads are stored; None for all countries."""

    def accepts(self, source: Source) -> bool:
        """Return whether a source has the database's kind of ads, and names no other country."""
        return self.kind is AdKind.of(source) and source.only_country in {None, self.only_country}

    @property
    def problem(self) -> str:
        """Why nothing is checked or sent, as a sentence; empty if work may go on."""
        if self.drill:
            return _("This site is a copy, restored from a backup for a drill.")
        if self.kind is None or self.source is None:
            return ""
        if self.source.kind is self.kind:
            wanted = self.source.only_country or self.only_country
            return _country_problem(self.only_country, wanted)
        if self.kind is AdKind.REAL:
            return _("This database holds real ads, but ppcfetch was started with an emulator.")
        words = _("This database holds invented ads, but ppcfetch was started with {}.")
        return words.format(self.source.title)

    @property
    def advice(self) -> str:
        """What an operator can do about the problem, in sentences; empty without one."""
        if not self.problem:
            return ""
        if self.drill:
            return _("To make it the real site, stop the original and run: ppcfetch db go-live")
        if self.source and self.source.kind is self.kind:
            return _COUNTRY_ADVICE
        if self.kind is AdKind.REAL:
            return _(
                "Start it again with PPCFETCH_SOURCE set to google, serpapi or searchapi. For the"
                " demo, use another PPCFETCH_DATA_DIR or database. If these ads are invented after"
                " all, run: ppcfetch db kind invented"
            )
        return _(
            "For real ads, start it again with a new PPCFETCH_DATA_DIR or database (with Docker"
            " Compose: deploy/compose new). For the demo, start it with the emulator. To mix real"
            " ads with these, run: ppcfetch db kind real"
        )

    @property
    def warning(self) -> str:
        """The problem, its effect and the advice, for a terminal; empty without one."""
        return self.problem and f"Nothing is checked or sent. {self.problem} {self.advice}"


def _country_problem(stored: str | None, wanted: str | None) -> str:
    if wanted == stored:
        return ""
    words = _("This database is for {}, but ppcfetch was started for {}.")
    return words.format(country_phrase(stored), country_phrase(wanted))


def require_same_country(stored: str | None, wanted: str | None) -> None:
    """Raise ConfigurationError, with advice, unless the database's country is the wanted one."""
    if problem := _country_problem(stored, wanted):
        raise ConfigurationError(f"{problem} {_COUNTRY_ADVICE}")


def read_origin(connection: Connection) -> Origin:
    """Return the kind of the stored ads and the workers' source."""
    row = connection.execute(_READ).one()
    kind = AdKind(row.kind) if row.kind else None
    drill = RestoreNotice.parse(row.drill)
    if row.source is None:
        return Origin(kind, drill=drill, only_country=row.only_country)
    source = msgspec.json.decode(row.source, type=NotedSource)
    return Origin(kind, source, row.now - source.at, drill, row.only_country)


def read_kind(connection: Connection) -> AdKind | None:
    """Return the kind of the stored ads, inferred before the first start; None if unclear."""
    if kind := read_origin(connection).kind:
        return kind
    stored = connection.scalars(_KINDS_STORED).all()
    return AdKind(stored[0]) if len(stored) == 1 else None


def is_demo_in_use(connection: Connection) -> bool:
    """Return whether the database has invented ads, or a living worker that may store some."""
    return read_kind(connection) is AdKind.INVENTED and bool(connection.scalar(_IS_DEMO_IN_USE))


def note_source(connection: Connection, source: Source) -> Origin:
    """Store the source of a start, whose kind unclear data takes, and return the result."""
    kind = AdKind.of(source)
    connection.execute(_SETTLE_KIND, {"kind": str(read_kind(connection) or kind)})
    if kind is AdKind.INVENTED:
        connection.execute(_NOTE_DEMO_WORKERS)
    elif not is_demo_in_use(connection):
        set_kind(connection, kind)
    connection.execute(
        _NOTE_SOURCE,
        {
            "name": source.name,
            "title": source.title,
            "kind": str(kind),
            "only_country": source.only_country,
        },
    )
    return read_origin(connection)


def set_kind(connection: Connection, kind: AdKind) -> None:
    """Declare what the stored ads are; none of them changes."""
    connection.execute(_SET_KIND, {"kind": str(kind)})

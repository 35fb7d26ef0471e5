"""Find out which ppcfetch releases are running, for `doctor`, `db upgrade` and the alarms.

Workers register in a table. Each site and transcriber (OCR process) keeps a database connection
whose `application_name` includes its release. A connection pooler may hide that connection, or keep
showing it for some minutes after the process has ended.

A process that is too old for the schema normally "stands aside": it suspends its own work. Releases
up to 0.9.0 lack this guard. Their workers report only a version, and their other processes report
no release at all.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.infrastructure.database.releases import THIS_RELEASE, Release, read_oldest_release
from ppcfetch.operations.servers.finding import Diagnosis, good, warn

SITE_CONNECTION = "ppcfetch alarms"
TRANSCRIBER_CONNECTION = "ppcfetch transcribe"
_KIND_BY_CONNECTION = {SITE_CONNECTION: "site", TRANSCRIBER_CONNECTION: "transcriber"}
_LAST_UNGUARDED = Release("0.9.0", "0068")
"""The last release that does not check whether it is too old for the schema."""

# Matches "<host and PID> release 1.0.0 schema 0070 <UUID>".
_WORKER_PATTERN = re.compile(
    r"(?P<place>.+) release (?P<version>[^ -]+)(?:-.*?)?(?: schema (?P<revision>\d+))? \w+"
)
# Matches "ppcfetch alarms 1.0.0 schema 0070 <host>", or just "ppcfetch alarms".
_CONNECTION_PATTERN = re.compile(
    r"(?P<name>ppcfetch \w+)(?: (?P<version>\S+) schema (?P<revision>\d+) ?(?P<host>.*))?"
)

_WORKERS_SQL = "SELECT consumer, process FROM workers WHERE expires_at > clock_timestamp()"
_CONNECTIONS_SQL = f"""
SELECT DISTINCT application_name, host(client_addr) AS address FROM pg_stat_activity
WHERE datname = current_database()
    AND application_name ~ '^({SITE_CONNECTION}|{TRANSCRIBER_CONNECTION})( |$)'
"""  # noqa: S608 -- interpolates only constants

MAY_HAVE_OTHER_RELEASE = f"""
EXISTS (
    SELECT FROM (
        SELECT process FROM ({_WORKERS_SQL}) alive
        UNION ALL SELECT application_name FROM ({_CONNECTIONS_SQL}) connected
    ) named
    WHERE process NOT LIKE '% {THIS_RELEASE.version}% schema {THIS_RELEASE.revision} %'
) OR EXISTS (
    SELECT FROM facts WHERE CASE WHEN name = 'oldest release'
        THEN CAST(value AS json) ->> 'revision' > '{THIS_RELEASE.revision}' END
)
"""  # noqa: S608 -- interpolates only constants
"""An SQL condition that is false while every process runs this release and may use the schema."""


@dataclass(frozen=True, slots=True)
class _RunningProcess:
    """A worker, or the sites or transcribers of one machine."""

    name: str
    version: str | None
    revision: str | None
    """The schema revision that the process was built for; None for releases up to 0.9.0."""

    @property
    def release(self) -> str:
        """A label for the release, as precise as the process's report allows."""
        if self.version and self.revision:
            return str(Release(self.version, self.revision))
        return self.version or f"{_LAST_UNGUARDED.version} or older"

    def is_older_than(self, oldest: Release) -> bool:
        """Return whether the process is known to be older than a release."""
        # Any other version without a revision predates 0.9.0.
        if self.revision is None and self.version not in {None, _LAST_UNGUARDED.version}:
            return True
        return (self.revision or _LAST_UNGUARDED.revision) < oldest.revision


@dataclass(frozen=True, slots=True)
class RunningReleases:
    """The processes that the database can see, and the oldest release that may use the schema."""

    processes: Sequence[_RunningProcess]
    oldest: Release | None = None

    @property
    def outdated(self) -> list[_RunningProcess]:
        """The processes that must not use the schema."""
        oldest = self.oldest
        return [process for process in self.processes if oldest and process.is_older_than(oldest)]

    @property
    def is_mixed(self) -> bool:
        """Whether the processes are known to be of more than one release."""
        # Only releases up to 0.9.0 lack a revision, so this detects a mix even without versions.
        generations = {process.revision is None for process in self.processes}
        releases = {process.release for process in self.processes if process.version}
        return len(generations) > 1 or len(releases) > 1

    @property
    def is_urgent(self) -> bool:
        """Whether every process is too old, or one is too old and cannot stand aside."""
        outdated = self.outdated
        is_every_process = 0 < len(outdated) == len(self.processes)
        return is_every_process or any(process.revision is None for process in outdated)

    @property
    def problem(self) -> str:
        """A description of the mixed or outdated releases; empty if there are none."""
        clauses = [f"releases are mixed: {_summarise(self.processes)}"] if self.is_mixed else []
        if self.outdated:
            too_old = _summarise(self.outdated)
            clauses.append(f"too old for the schema, which needs {self.oldest}: {too_old}")
        return "; ".join(clauses)

    @property
    def advice(self) -> str:
        """What an operator can do about the problem."""
        if any(process.revision is None for process in self.outdated):
            return "stop the processes that are too old now: they cannot stand aside by themselves"
        return "finish the deploy: replace the processes of the older release"

    @property
    def finding(self) -> Diagnosis:
        """The diagnosis that `ppcfetch doctor` prints."""
        if self.problem:
            return warn("releases", self.problem, self.advice)
        releases = sorted({process.release for process in self.processes})
        return good("releases", f"only {releases[0]} runs" if releases else "no process is seen")


def read_running_releases(connection: Connection) -> RunningReleases:
    """Return the processes that the database can see."""
    processes = sorted(
        {*_read_workers(connection), *_read_sites_and_transcribers(connection)}, key=repr
    )
    return RunningReleases(processes, read_oldest_release(connection))


def advice_after_upgrade(running: RunningReleases, before: str | None) -> Iterator[str]:
    """Yield advice on the older processes after a migration from schema revision `before`."""
    had_older_schema = before is not None and before < _LAST_UNGUARDED.revision
    # A process that is too old suspends itself, unless it reports no revision (0.9.0 or older).
    unsafe, suspended, working = [], [], []
    for process in running.processes:
        if process.revision is None and (had_older_schema or process in running.outdated):
            unsafe.append(process)
        elif process in running.outdated:
            suspended.append(process)
        elif (process.revision or _LAST_UNGUARDED.revision) < THIS_RELEASE.revision:
            working.append(process)
    if unsafe:
        yield (
            f"Stop these processes now: {_summarise(unsafe)}. They are too old for this schema,"
            " and cannot stand aside by themselves. Then start the new release."
        )
    if suspended:
        yield (
            f"These processes are too old for this schema: {_summarise(suspended)}. Workers wait"
            " and sites answer 503 until you replace them."
        )
    if working:
        yield (
            f"These processes keep working on this schema: {_summarise(working)}. Start the new"
            " release, and then stop them."
        )


def _read_workers(connection: Connection) -> Iterator[_RunningProcess]:
    for consumer, process in connection.execute(text(_WORKERS_SQL)):
        if match := _WORKER_PATTERN.fullmatch(process):
            name = f"worker {consumer} on {match['place']}"
            yield _RunningProcess(name, match["version"], match["revision"])


def _read_sites_and_transcribers(connection: Connection) -> Iterator[_RunningProcess]:
    for application, address in connection.execute(text(_CONNECTIONS_SQL)):
        if match := _CONNECTION_PATTERN.fullmatch(application):
            kind, host = _KIND_BY_CONNECTION[match["name"]], match["host"] or address
            name = f"{kind} on {host}" if host else kind
            yield _RunningProcess(name, match["version"], match["revision"])


def _summarise(processes: Sequence[_RunningProcess]) -> str:
    names = defaultdict(list)
    for process in processes:
        names[process.release].append(process.name)
    return " and ".join(f"{release} ({', '.join(names[release])})" for release in sorted(names))

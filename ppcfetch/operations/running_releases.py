"""The releases of the running processes, as far as the database can see them.

Workers list themselves in a table. Each site and transcriber keeps a connection whose name has its
release; a pooler may hide that connection, or show it for some minutes after the process has ended.
Up to 0.9.0, workers name only their version, other processes nothing, and none stands aside.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.infrastructure.database.releases import THIS_RELEASE, Release, read_oldest_release
from ppcfetch.operations.servers.finding import Finding, good, warn

SITE_CONNECTION = "ppcfetch alarms"
TRANSCRIBER_CONNECTION = "ppcfetch transcribe"
_KINDS = {SITE_CONNECTION: "site", TRANSCRIBER_CONNECTION: "transcriber"}
_LAST_UNGUARDED = Release("0.9.0", "0068")
"""The last release that does not ask whether it may use the schema."""

_OF_WORKER = re.compile(
    r"(?P<place>.+) release (?P<version>[^ -]+)(?:-.*?)?(?: schema (?P<revision>\d+))? \w+"
)
_OF_CONNECTION = re.compile(
    r"(?P<name>ppcfetch \w+)(?: (?P<version>\S+) schema (?P<revision>\d+) ?(?P<host>.*))?"
)

_WORKERS = "SELECT consumer, process FROM workers WHERE expires_at > clock_timestamp()"
_CONNECTIONS = f"""
SELECT DISTINCT application_name, host(client_addr) AS address FROM pg_stat_activity
WHERE datname = current_database()
    AND application_name ~ '^({SITE_CONNECTION}|{TRANSCRIBER_CONNECTION})( |$)'
"""  # noqa: S608 -- our own names

MAY_HAVE_OTHER_RELEASE = f"""
EXISTS (
    SELECT FROM (
        SELECT process FROM ({_WORKERS}) alive
        UNION ALL SELECT application_name FROM ({_CONNECTIONS}) connected
    ) named
    WHERE process NOT LIKE '% {THIS_RELEASE.version}% schema {THIS_RELEASE.revision} %'
) OR EXISTS (
    SELECT FROM facts WHERE CASE WHEN name = 'oldest release'
        THEN CAST(value AS json) ->> 'revision' > '{THIS_RELEASE.revision}' END
)
"""  # noqa: S608 -- our own text
"""A condition that is false while every process has this release, and may use the schema."""


@dataclass(frozen=True, slots=True)
class _RunningProcess:
    """A worker, or the sites or transcribers of one machine."""

    name: str
    version: str | None
    revision: str | None
    """None up to 0.9.0."""

    @property
    def release(self) -> str:
        """The release, as far as the process tells it."""
        if self.version and self.revision:
            return str(Release(self.version, self.revision))
        return self.version or f"{_LAST_UNGUARDED.version} or older"

    def is_older_than(self, oldest: Release) -> bool:
        """Return whether the process is known to be older than a release."""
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
        kinds = {process.revision is None for process in self.processes}
        known = {process.release for process in self.processes if process.version}
        return len(kinds) > 1 or len(known) > 1

    @property
    def is_urgent(self) -> bool:
        """Whether every process is too old, or one is too old and cannot stand aside."""
        outdated = self.outdated
        is_every_process = 0 < len(outdated) == len(self.processes)
        return is_every_process or any(process.revision is None for process in outdated)

    @property
    def problem(self) -> str:
        """A clause on mixed or outdated releases; empty if there are none."""
        clauses = [f"releases are mixed: {_by_release(self.processes)}"] if self.is_mixed else []
        if self.outdated:
            too_old = _by_release(self.outdated)
            clauses.append(f"too old for the schema, which needs {self.oldest}: {too_old}")
        return "; ".join(clauses)

    @property
    def advice(self) -> str:
        """What an operator can do about the problem."""
        if any(process.revision is None for process in self.outdated):
            return "stop the processes that are too old now: they cannot stand aside by themselves"
        return "finish the deploy: replace the processes of the older release"

    @property
    def finding(self) -> Finding:
        """What `doctor` says."""
        if self.problem:
            return warn("releases", self.problem, self.advice)
        releases = sorted({process.release for process in self.processes})
        return good("releases", f"only {releases[0]} runs" if releases else "no process is seen")


def read_running_releases(connection: Connection) -> RunningReleases:
    """Return the processes that the database can see."""
    processes = sorted({*_read_workers(connection), *_read_others(connection)}, key=repr)
    return RunningReleases(processes, read_oldest_release(connection))


def advice_after_upgrade(running: RunningReleases, before: str | None) -> Iterator[str]:
    """Yield a sentence for each group of older processes. `before` is the schema that they had."""
    had_older_schema = before is not None and before < _LAST_UNGUARDED.revision
    harmful, waiting, working = [], [], []
    for process in running.processes:
        if process.revision is None and (had_older_schema or process in running.outdated):
            harmful.append(process)
        elif process in running.outdated:
            waiting.append(process)
        elif (process.revision or _LAST_UNGUARDED.revision) < THIS_RELEASE.revision:
            working.append(process)
    if harmful:
        yield (
            f"Stop these processes now: {_by_release(harmful)}. They are too old for this schema,"
            " and cannot stand aside by themselves. Then start the new release."
        )
    if waiting:
        yield (
            f"These processes are too old for this schema: {_by_release(waiting)}. Workers wait"
            " and sites answer 503 until you replace them."
        )
    if working:
        yield (
            f"These processes keep working on this schema: {_by_release(working)}. Start the new"
            " release, and then stop them."
        )


def _read_workers(connection: Connection) -> Iterator[_RunningProcess]:
    for consumer, process in connection.execute(text(_WORKERS)):
        if said := _OF_WORKER.fullmatch(process):
            name = f"worker {consumer} on {said['place']}"
            yield _RunningProcess(name, said["version"], said["revision"])


def _read_others(connection: Connection) -> Iterator[_RunningProcess]:
    for application, address in connection.execute(text(_CONNECTIONS)):
        if said := _OF_CONNECTION.fullmatch(application):
            kind, place = _KINDS[said["name"]], said["host"] or address
            name = f"{kind} on {place}" if place else kind
            yield _RunningProcess(name, said["version"], said["revision"])


def _by_release(processes: Sequence[_RunningProcess]) -> str:
    names = defaultdict(list)
    for process in processes:
        names[process.release].append(process.name)
    return " and ".join(f"{release} ({', '.join(names[release])})" for release in sorted(names))

"""Find out which ppcfetch releases are running, for `doctor`, `db upgrade` and the alarms.

During a deploy, a worker of the old release may still run beside a site of the new release. The
operator should be told which processes remain to be replaced.

Workers register in a table. Each site and transcriber (OCR process) keeps a database connection
whose `application_name` includes its release. A connection pooler may hide that connection, or keep
showing it for some minutes after the process has ended.

A process that is too old for the schema suspends its own work.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.releases import THIS_RELEASE, Release, read_oldest_release
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.servers.finding import Diagnosis, good, warn

SITE_CONNECTION = "ppcfetch alarms"
"""A site is recognised by the connection with which it watches the alarms."""
TRANSCRIBER_CONNECTION = "ppcfetch transcribe"
_KIND_BY_CONNECTION = {SITE_CONNECTION: "site", TRANSCRIBER_CONNECTION: "transcriber"}
FINISH_DEPLOY = "finish the deploy: replace the processes of the older release"

# Matches "<host and PID> release 1.0.0 schema 0070 <UUID>".
_WORKER_PATTERN = re.compile(
    r"(?P<place>.+) release (?P<version>[^ -]+)(?:-.*?)? schema (?P<revision>\d+) \w+"
)
# Matches "ppcfetch alarms 1.0.0 schema 0070 <host>".
_CONNECTION_PATTERN = re.compile(
    r"(?P<name>ppcfetch \w+) (?P<version>\S+) schema (?P<revision>\d+) ?(?P<host>.*)"
)

_OUR_CONNECTION_REGEX = f"^({SITE_CONNECTION}|{TRANSCRIBER_CONNECTION}) "
# Matches both kinds of name above, if they have this release's version and schema revision.
_THIS_RELEASE_LIKE_PATTERN = f"% {THIS_RELEASE.version}% schema {THIS_RELEASE.revision} %"

_WORKERS_SQL = t"SELECT consumer, process FROM workers WHERE expires_at > clock_timestamp()"
_CONNECTIONS_SQL = t"""
SELECT DISTINCT application_name, host(client_addr) AS address FROM pg_stat_activity
WHERE datname = current_database()
    AND application_name ~ {_OUR_CONNECTION_REGEX:literal}
"""

_OTHER_RELEASE_RUNS = t"""
EXISTS (
    SELECT FROM (
        SELECT process FROM ({_WORKERS_SQL}) alive
        UNION ALL SELECT application_name FROM ({_CONNECTIONS_SQL}) connected
    ) named
    WHERE process NOT LIKE {_THIS_RELEASE_LIKE_PATTERN:literal}
)
"""
# PostgreSQL may evaluate the sides of an AND in any order. CASE keeps it from casting other facts.
_THIS_RELEASE_IS_OUTDATED = t"""
EXISTS (
    SELECT FROM facts WHERE CASE WHEN name = 'oldest release'
        THEN CAST(value AS json) ->> 'revision' > {THIS_RELEASE.revision:literal}
    END
)
"""
MAY_HAVE_OTHER_RELEASE = t"{_OTHER_RELEASE_RUNS} OR {_THIS_RELEASE_IS_OUTDATED}"
"""An SQL condition that is false while every process runs this release and may use the schema."""


@dataclass(frozen=True, slots=True)
class _RunningProcess:
    """A worker, or the sites or transcribers of one machine."""

    name: str
    release: Release


@dataclass(frozen=True, slots=True)
class RunningReleases:
    """The processes that the database can see, and the oldest release that may use the schema."""

    processes: Sequence[_RunningProcess]
    oldest: Release | None = None

    @property
    def outdated(self) -> list[_RunningProcess]:
        """The processes that must not use the schema."""
        if not self.oldest:
            return []
        needed = self.oldest.revision  # Revisions such as "0070" are padded, so they sort as text.
        return [process for process in self.processes if process.release.revision < needed]

    @property
    def is_mixed(self) -> bool:
        """Whether the processes are known to be of more than one release."""
        return len({process.release for process in self.processes}) > 1

    @property
    def is_all_outdated(self) -> bool:
        """Whether every process is too old, so that none does any work."""
        return 0 < len(self.outdated) == len(self.processes)

    @property
    def problem(self) -> str:
        """A description of the mixed or outdated releases; empty if there are none."""
        clauses = []
        if self.is_mixed:
            clauses.append(f"releases are mixed: {_summarise(self.processes)}")
        if self.outdated:
            too_old = _summarise(self.outdated)
            clauses.append(f"too old for the schema, which needs {self.oldest}: {too_old}")
        return "; ".join(clauses)

    @property
    def finding(self) -> Diagnosis:
        """The diagnosis that `ppcfetch doctor` prints."""
        if self.problem:
            return warn("releases", self.problem, FINISH_DEPLOY)
        if not self.processes:
            return good("releases", "no process is seen")
        return good("releases", f"only {self.processes[0].release} runs")


def read_running_releases(connection: Connection) -> RunningReleases:
    """Return the processes that the database can see."""
    processes = {*_read_workers(connection), *_read_sites_and_transcribers(connection)}
    in_stable_order = sorted(processes, key=repr)  # By name, and then by release.
    return RunningReleases(in_stable_order, read_oldest_release(connection))


def advice_after_upgrade(running: RunningReleases) -> Iterator[str]:
    """Yield advice on the processes of older releases, after the schema has been upgraded."""
    suspended = running.outdated
    working = [
        process
        for process in running.processes
        if process.release.revision < THIS_RELEASE.revision and process not in suspended
    ]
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
    for consumer, process in run_sql(connection, _WORKERS_SQL):
        if match := _WORKER_PATTERN.fullmatch(process):
            name = f"worker {consumer} on {match['place']}"
            yield _RunningProcess(name, Release(match["version"], match["revision"]))


def _read_sites_and_transcribers(connection: Connection) -> Iterator[_RunningProcess]:
    for application, address in run_sql(connection, _CONNECTIONS_SQL):
        if match := _CONNECTION_PATTERN.fullmatch(application):
            kind = _KIND_BY_CONNECTION[match["name"]]
            host = match["host"] or address
            name = f"{kind} on {host}" if host else kind
            yield _RunningProcess(name, Release(match["version"], match["revision"]))


def _summarise(processes: Sequence[_RunningProcess]) -> str:
    names = defaultdict(list)
    for process in processes:
        names[str(process.release)].append(process.name)
    return " and ".join(f"{release} ({', '.join(names[release])})" for release in sorted(names))

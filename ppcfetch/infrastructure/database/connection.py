"""The driver's connection, with a deadline of our own and with settings that survive a pooler.

The server's time limits do not work while it is frozen, and neither do those of TCP, since its
kernel still acknowledges every packet.

A pooler is recognised by a process ID that is not the session's. Behind one, no statements are
prepared, and time limits and role are set in each transaction, at the cost of a round trip.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from time import monotonic
from typing import Any, TypeVar

import psycopg
from psycopg import sql
from psycopg.abc import PQGen
from psycopg.pq import TransactionStatus

Result = TypeVar("Result")

PROMPT_SECONDS = 5
"""For connecting, and for statements that give the server nothing to do."""

_TRANSACTION_TIMEOUT_SINCE = 170_000
_NO_SLOT = (
    "too many connections",
    "too many clients",
    "connection slots",
    "no more connections",
    "client connections exceeded",
)
"""What a full PostgreSQL or PgBouncer says. Errors of connecting have no SQLSTATE, so `doctor` asks
for English messages."""

_SERVER = b"SELECT pg_backend_pid(), extract(epoch FROM pg_postmaster_start_time())"
_AT_WORK = b"""
SELECT extract(epoch FROM pg_postmaster_start_time()) = %(started)s AND EXISTS (
    SELECT FROM pg_stat_activity
    WHERE (pid = %(pid)s OR %(is_pooled)s) AND pid <> pg_backend_pid() AND usename = session_user
        AND (state IN ('active', 'disabled') OR state_change > now() - interval '10 seconds')
)
"""
# Taking a role changes the meaning of "$user". One that may not read yet would lock everybody out.
_TRY_ROLE = b"""
SELECT replace(current_setting('search_path'), '"$user"', quote_ident(session_user)),
    set_config('role', %(role)s, true)
WHERE pg_has_role(to_regrole(%(role)s), 'MEMBER')
    AND has_table_privilege(to_regrole(%(role)s), to_regclass('domains'), 'SELECT') IS NOT FALSE
"""
_FREE_SLOTS = b"""
SELECT least(
    current_setting('max_connections')::int
        - current_setting('superuser_reserved_connections')::int - count(*),
    (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user)
        - count(*) FILTER (WHERE usename = session_user),
    (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())
        - count(*) FILTER (WHERE datname = current_database())
) FROM pg_stat_activity WHERE datid IS NOT NULL
"""

_failed_at: dict[tuple[str, str], float] = {}
"""By host and port, for all pools of the process: each try of a frozen host costs seconds."""
_awaited: dict[int, tuple[float, str]] = {}
"""Since when each waiting connection has heard nothing, and from which host."""


class NoAnswer(psycopg.OperationalError):
    """The server was silent for too long, and the connection is closed."""


class GuardedConnection(psycopg.Connection[Any]):
    """A connection that gives up on a silent server, and leaves nothing behind in a pooler."""

    max_silence: float = PROMPT_SECONDS
    is_patient = False
    """Wait longer, for as long as a second connection sees the server at work."""
    is_pooled = False
    """Each transaction may run in another session, which others use before and after it."""
    channels: frozenset[str] = frozenset()
    """Those that it listens to."""
    _local_settings = b""
    _server_started: object = None
    _parameters: Mapping[str, Any]

    @classmethod
    def open(
        cls, parameters: Mapping[str, Any], settings: Mapping[str, str], role: str | None = None
    ) -> "GuardedConnection":
        """Connect, and apply the settings and, where we may take it, the role."""
        connection = cls._to_first_host(parameters)
        try:
            connection._configure(settings, role)  # noqa: SLF001 - our own class
        except psycopg.Error as error:
            is_refused = connection.closed or isinstance(error, psycopg.OperationalError)
            connection.close()
            if is_refused and error.sqlstate:
                # A pooler may log in only for our first statement, and pass the refusal on with
                # its SQLSTATE. Raise it without one, like every other failure to connect.
                reason = f"{error.diag.severity}: {error.diag.message_primary} ({error.sqlstate})"
                raise psycopg.OperationalError(reason) from error
            raise
        connection.autocommit = False
        return connection

    def cursor(self, *args: Any, **options: Any) -> Any:
        """Return a cursor; behind a pooler, first give a new transaction its settings."""
        if (
            self._local_settings
            and not self.autocommit
            and self.pgconn.transaction_status == TransactionStatus.IDLE
        ):
            super().cursor().execute(self._local_settings)
        return super().cursor(*args, **options)

    @contextmanager
    def pipeline(self) -> Iterator[psycopg.Pipeline]:
        """Begin a pipeline, after the settings: within one, the driver hears of them too late."""
        if self._local_settings:
            self.cursor().close()
        with super().pipeline() as pipeline:
            yield pipeline

    def wait(self, gen: PQGen[Result], *args: Any, **options: Any) -> Result:
        """Wait for the server, as every call of the driver does. Raises: NoAnswer."""
        try:
            waits_for = next(gen)
        except StopIteration as end:  # as for most rows of a COPY, which have already arrived
            return end.value  # type: ignore[no-any-return]
        try:
            return super().wait(self._with_deadline(gen, waits_for), *args, **options)
        except NoAnswer:
            _failed_at[self._host] = monotonic()
            self.pgconn.finish()
            raise
        finally:
            _awaited.pop(id(self), None)

    def ping(self) -> None:
        """Raise an error of the driver unless the server answers promptly."""
        with self._promptly():
            self.execute(b"")

    def free_slots(self) -> int:
        """Return how many more connections the server would accept from our login."""
        with self._promptly():
            return int(self.execute(_FREE_SLOTS).fetchall()[0][0])

    @classmethod
    def _to_first_host(cls, parameters: Mapping[str, Any]) -> "GuardedConnection":
        """Connect to the first suitable host, trying those last that have failed last."""
        names, ports = (str(parameters.get(key, "")).split(",") for key in ("host", "port"))
        hosts: list[tuple[str, str]] = []
        ordered = dict(parameters)
        if len(names) == len(ports) > 1 and "hostaddr" not in parameters:
            given = [(name, port or "5432") for name, port in zip(names, ports, strict=True)]
            hosts = sorted(given, key=lambda host: _failed_at.get(host, 0))
            ordered["host"], ordered["port"] = map(",".join, zip(*hosts, strict=True))
        made = cls.connect(**ordered, autocommit=True)
        made._parameters = parameters  # noqa: SLF001 - our own class
        if (host := made._host) in hosts:  # noqa: SLF001 - our own class
            _failed_at.update(dict.fromkeys(hosts[: hosts.index(host)], monotonic()))
        return made

    @property
    def _host(self) -> tuple[str, str]:
        return self.info.host, str(self.info.port)

    def _configure(self, settings: Mapping[str, str], role: str | None) -> None:
        ((process, self._server_started),) = self.execute(_SERVER)
        # A pooler greets with a process ID of its own invention.
        self.is_pooled = process != self.info.backend_pid
        wanted = dict(settings)
        if self.info.server_version < _TRANSACTION_TIMEOUT_SINCE:
            wanted.pop("transaction_timeout", None)
        if role:
            errors = psycopg.errors
            with suppress(errors.InvalidParameterValue, errors.InsufficientPrivilege):
                for path, _ in self.execute(_TRY_ROLE, {"role": role}):
                    wanted |= {"search_path": path, "role": role}
        if self.is_pooled and "default_transaction_read_only" in wanted:
            wanted["transaction_read_only"] = wanted["default_transaction_read_only"]
        call = sql.SQL("set_config({}, {}, {})")
        calls = (call.format(name, value, self.is_pooled) for name, value in wanted.items())
        statement = b"SELECT " + sql.SQL(", ").join(calls).as_bytes(self)
        if self.is_pooled:
            self.prepare_threshold = None
            self._local_settings = statement
        else:
            self.execute(statement)

    @contextmanager
    def _promptly(self) -> Iterator[None]:
        usual, self.max_silence = self.max_silence, PROMPT_SECONDS
        self.autocommit = True
        yield  # After an error the pool discards the connection.
        self.autocommit = False
        self.max_silence = usual

    def _with_deadline(self, steps: PQGen[Result], waits_for: Any) -> PQGen[Result]:
        """Pass the driver's steps on; it reports several times a second that nothing has come."""
        silent_since = None
        try:
            while True:
                ready = yield waits_for
                if ready:
                    silent_since = None
                elif silent_since is None:
                    silent_since = monotonic()
                    _awaited[id(self)] = silent_since, ":".join(self._host)
                elif monotonic() - silent_since > self.max_silence:
                    if not (self.is_patient and self._is_server_at_work()):
                        host = ":".join(self._host)
                        raise NoAnswer(f"{host} was silent for {self.max_silence:g} s")
                    silent_since = None
                waits_for = steps.send(ready)
        except StopIteration as end:
            return end.value  # type: ignore[no-any-return]

    def _is_server_at_work(self) -> bool:
        ours = {
            "started": self._server_started,
            "pid": self.info.backend_pid,
            "is_pooled": self.is_pooled,
        }
        try:
            with self._to_first_host(self._parameters) as other:
                return bool(other.execute(_AT_WORK, ours).fetchall()[0][0])
        except psycopg.OperationalError as error:
            return has_no_slot(error)


def longest_wait() -> str:
    """Say for which server this process has waited longest; empty if for none."""
    since, host = min(_awaited.copy().values(), default=(0, ""))
    return host and f"{host} has not answered for {monotonic() - since:.0f} s"


def has_no_slot(error: Exception) -> bool:
    """Return whether the server or a pooler refused a connection because it has too many."""
    return any(words in str(error) for words in _NO_SLOT)

"""A psycopg connection with a client-side timeout, whose settings also work behind a pooler.

All engines in `engine` use it. The timeout is needed because a frozen server enforces no time
limits, and TCP timeouts do not fire either, since its kernel still acknowledges every packet.

A connection pooler, such as PgBouncer, may run each transaction in a different server session.
Behind a pooler, no statements are prepared, and the settings are applied in each transaction,
at the cost of a round trip.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from time import monotonic
from typing import Any

import psycopg
from psycopg import _queries, sql
from psycopg.abc import PQGen
from psycopg.pq import TransactionStatus

from ppcfetch.infrastructure.database import host_health

# psycopg caches the placeholders of its 128 latest statements, but parses a statement of over 4,096
# bytes on every execution. Several of ours are longer, even without their comments. The limit has
# no public setting. It guards against generated lists of values, whereas we pass lists as arrays.
_queries.MAX_CACHED_STATEMENT_LENGTH = 32 * 1024

SHORT_TIMEOUT_SECONDS = 5
"""The timeout for connecting and for trivial statements, such as a ping."""

_TRANSACTION_TIMEOUT_SINCE = 170_000  # PostgreSQL 17 introduced `transaction_timeout`.
_SERVER_FULL_MESSAGES = (
    "too many connections",
    "too many clients",
    "connection slots",
    "no more connections",
    "client connections exceeded",
)
"""How PostgreSQL and PgBouncer say that they have too many clients. Connection errors have no
SQLSTATE, so we match their text, and `ppcfetch doctor` asks for English server messages."""

_SELECT_PID_AND_START = b"SELECT pg_backend_pid(), extract(epoch FROM pg_postmaster_start_time())"
# True if the server has not restarted, and our session is active or was so within ten seconds.
# Behind a pooler, any other session of our login counts.
_IS_BACKEND_ACTIVE = b"""
SELECT extract(epoch FROM pg_postmaster_start_time()) = %(started)s AND EXISTS (
    SELECT FROM pg_stat_activity
    WHERE (pid = %(pid)s OR %(is_pooled)s) AND pid <> pg_backend_pid() AND usename = session_user
        AND (state IN ('active', 'disabled') OR state_change > now() - interval '10 seconds')
)
"""
# The free connections under the tightest of three limits: server, login and database (-1 is none).
_COUNT_FREE_SLOTS = b"""
SELECT least(
    current_setting('max_connections')::int
        - current_setting('superuser_reserved_connections')::int - count(*),
    (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user)
        - count(*) FILTER (WHERE usename = session_user),
    (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())
        - count(*) FILTER (WHERE datname = current_database())
) FROM pg_stat_activity WHERE datid IS NOT NULL
"""


class NoAnswer(psycopg.OperationalError):
    """The server did not respond in time, and the connection was closed."""


class GuardedConnection(psycopg.Connection[Any]):
    """A connection that times out on a frozen server and leaves no session state in a pooler."""

    # psycopg creates the instances, so these class attributes supply their initial values.
    max_silence: float = SHORT_TIMEOUT_SECONDS
    """The seconds without a response after which `NoAnswer` is raised."""
    waits_while_active = False
    """Whether to wait beyond `max_silence` while a second connection sees the session working."""
    is_pooled = False
    """Whether the connection goes through a pooler, and so shares sessions with other clients."""
    channels: frozenset[str] = frozenset()
    """The channels on which this connection has run LISTEN; `notifications` keeps this set."""
    _transaction_settings_sql = b""
    """Behind a pooler, the statement that applies our settings to a transaction; else empty."""
    _server_started_at: object = None
    _parameters: Mapping[str, Any]

    @classmethod
    def open(cls, parameters: Mapping[str, Any], settings: Mapping[str, str]) -> GuardedConnection:
        """Connect, and apply the settings."""
        connection = cls._connect_to_any_host(parameters)
        try:
            connection._configure(settings)  # noqa: SLF001 - our own class
        except psycopg.Error as error:
            is_connection_failure = connection.closed or isinstance(error, psycopg.OperationalError)
            connection.close()
            if is_connection_failure and error.sqlstate:
                # A pooler may log in only for our first statement, and pass the refusal on with
                # its SQLSTATE. Raise it without one, like every other failure to connect.
                reason = f"{error.diag.severity}: {error.diag.message_primary} ({error.sqlstate})"
                raise psycopg.OperationalError(reason) from error
            raise
        connection.autocommit = False
        return connection

    def cursor(self, *args: Any, **options: Any) -> Any:
        """Return a cursor; behind a pooler, first give a new transaction its settings.

        psycopg has no hook for the start of a transaction, but every statement needs a cursor.
        """
        if self._transaction_settings_sql and not self.autocommit:
            starts_transaction = self.pgconn.transaction_status == TransactionStatus.IDLE
            if starts_transaction:
                super().cursor().execute(self._transaction_settings_sql)
        return super().cursor(*args, **options)

    @contextmanager
    def pipeline(self) -> Iterator[psycopg.Pipeline]:
        """Start a pipeline. Settings go first: inside one, `cursor` sees a stale status."""
        if self._transaction_settings_sql:
            self.cursor().close()  # Opening a cursor applies the settings.
        with super().pipeline() as pipeline:
            yield pipeline

    def wait[Result](self, gen: PQGen[Result], *args: Any, **options: Any) -> Result:
        """Add the timeout to psycopg's wait, which all its calls use. Raises: NoAnswer.

        psycopg writes each operation as a generator, which yields whenever it must wait for the
        socket. Its first step runs here, so an operation that never waits needs no wrapper.
        """
        try:
            wait_state = next(gen)
        except StopIteration as stop:  # as for most rows of a COPY, which have already arrived
            return stop.value  # type: ignore[no-any-return]
        try:
            return super().wait(self._with_deadline(gen, wait_state), *args, **options)
        except NoAnswer:
            host_health.record_failure(self._host)
            self.pgconn.finish()
            raise
        finally:
            host_health.end_wait(self)

    def ping(self) -> None:
        """Raise a psycopg error unless the server responds within `SHORT_TIMEOUT_SECONDS`."""
        with self._short_timeout():
            self.execute(b"")

    def free_slots(self) -> int:
        """Return how many more connections the server would accept from our login."""
        with self._short_timeout():
            return int(self.execute(_COUNT_FREE_SLOTS).fetchall()[0][0])

    @classmethod
    def _connect_to_any_host(cls, parameters: Mapping[str, Any]) -> GuardedConnection:
        """Connect to the first suitable host, and remember the hosts that failed."""
        hosts = host_health.hosts_to_try(parameters)
        ordered = dict(parameters)
        if hosts:
            ordered["host"] = ",".join(host.name for host in hosts)
            ordered["port"] = ",".join(host.port for host in hosts)
        connection = cls.connect(**ordered, autocommit=True)
        connection._parameters = parameters  # noqa: SLF001 - our own class
        connected_host = connection._host  # noqa: SLF001 - our own class
        if connected_host in hosts:
            # Hosts are tried in order, so all before the connected one have failed.
            failed_hosts = hosts[: hosts.index(connected_host)]
            host_health.record_failure(*failed_hosts)
        return connection

    @property
    def _host(self) -> host_health.Host:
        return host_health.Host(self.info.host, str(self.info.port))

    def _configure(self, settings: Mapping[str, str]) -> None:
        """Apply the settings, or behind a pooler save their SQL for each transaction."""
        session_pid, self._server_started_at = self.execute(_SELECT_PID_AND_START).fetchall()[0]
        # A pooler reports a made-up process ID in its handshake.
        self.is_pooled = session_pid != self.info.backend_pid
        to_apply = dict(settings)
        if self.info.server_version < _TRANSACTION_TIMEOUT_SINCE:
            to_apply.pop("transaction_timeout", None)
        # Behind a pooler the transaction has already begun, so setting the default is too late.
        if self.is_pooled and "default_transaction_read_only" in to_apply:
            to_apply["transaction_read_only"] = to_apply["default_transaction_read_only"]
        # If the third argument is true, the setting lasts only until the transaction ends.
        call = sql.SQL("set_config({}, {}, {})")
        calls = (call.format(name, value, self.is_pooled) for name, value in to_apply.items())
        statement = b"SELECT " + sql.SQL(", ").join(calls).as_bytes(self)
        if self.is_pooled:
            self.prepare_threshold = None
            self._transaction_settings_sql = statement
        else:
            self.execute(statement)

    @contextmanager
    def _short_timeout(self) -> Iterator[None]:
        usual_max_silence = self.max_silence
        self.max_silence = SHORT_TIMEOUT_SECONDS
        self.autocommit = True
        yield  # No `finally` is needed: after an error, the pool discards the connection.
        self.autocommit = False
        self.max_silence = usual_max_silence

    def _with_deadline[Result](self, steps: PQGen[Result], wait_state: Any) -> PQGen[Result]:
        """Wrap psycopg's I/O generator to raise NoAnswer after `max_silence`.

        psycopg resumes this generator several times a second, and passes whether the socket is
        `ready`. The timeout counts from the first of consecutive resumptions that are not ready.
        """
        silent_since = None
        try:
            while True:
                ready = yield wait_state
                if ready:
                    silent_since = None
                elif silent_since is None:
                    silent_since = monotonic()
                    host_health.begin_wait(self, self._host, silent_since)
                elif monotonic() - silent_since > self.max_silence:
                    is_still_working = self.waits_while_active and self._is_backend_active()
                    if not is_still_working:
                        raise NoAnswer(f"{self._host} was silent for {self.max_silence:g} s")
                    silent_since = None
                wait_state = steps.send(ready)
        except StopIteration as stop:
            return stop.value  # type: ignore[no-any-return]

    def _is_backend_active(self) -> bool:
        """Ask a second connection if our session is still active. A full server counts as yes."""
        parameters = {
            "started": self._server_started_at,
            "pid": self.info.backend_pid,
            "is_pooled": self.is_pooled,
        }
        try:
            with self._connect_to_any_host(self._parameters) as probe:
                return bool(probe.execute(_IS_BACKEND_ACTIVE, parameters).fetchall()[0][0])
        except psycopg.OperationalError as error:
            return is_server_full(error)


def is_server_full(error: Exception) -> bool:
    """Return whether the server or a pooler refused a connection because it has too many."""
    return any(message in str(error) for message in _SERVER_FULL_MESSAGES)

"""Diagnose PostgreSQL and Redis and suggest fixes, for `ppcfetch doctor` and health checks.

Reading facts is separate from evaluating them, so that each rule can be tested without a server.
"""

from collections.abc import Callable

from ppcfetch.errors import PpcFetchError, Unavailable
from ppcfetch.infrastructure.database.connection import is_server_full
from ppcfetch.operations.servers.finding import Diagnosis, Severity, bad, good, warn
from ppcfetch.operations.servers.postgres import DatabaseFacts, diagnose_database
from ppcfetch.operations.servers.redis import RedisFacts, diagnose_redis

__all__ = ["DatabaseFacts", "Diagnosis", "Severity", "examine_servers", "good", "warn"]


def examine_servers(
    database: Callable[[], DatabaseFacts],
    redis: Callable[[], RedisFacts],
    read_epoch: Callable[[], str],
) -> list[Diagnosis]:
    """Diagnose both servers. An unreachable server yields a diagnosis instead of an exception.

    `read_epoch` returns the database's epoch, a token that Redis also holds while the two are in
    sync.
    """
    diagnoses: list[Diagnosis] = []
    epoch = None
    try:
        facts = database()
        diagnoses.extend(diagnose_database(facts))
        epoch = read_epoch() if facts.is_fit else None
    except PpcFetchError as error:
        diagnoses.append(_diagnose_failure("database", error, "PPCFETCH_DATABASE_URL"))
    try:
        diagnoses.extend(diagnose_redis(redis(), epoch=epoch))
    except PpcFetchError as error:
        diagnoses.append(_diagnose_failure("redis", error, "PPCFETCH_REDIS_URL"))
    return diagnoses


def _diagnose_failure(server: str, error: PpcFetchError, setting: str) -> Diagnosis:
    advice = f"start it, or correct {setting}"
    if is_server_full(error):
        advice = "raise its limit of connections, run fewer processes, or use a pooler"
    elif server == "redis" and "CERTIFICATE_VERIFY_FAILED" in str(error):
        advice = (
            f"add ?ssl_ca_certs=/path/to/ca.pem to {setting}; ?ssl_cert_reqs=none also connects,"
            " but verifies nothing"
        )
    elif "FATAL:" in str(error):
        advice = f"it runs, but refuses new connections: correct {setting}, or see the server's log"
    return bad(server, str(error), advice, away=isinstance(error, Unavailable))

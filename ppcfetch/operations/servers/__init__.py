"""Whether PostgreSQL and Redis can work for us, and how to fix what does not.

Facts are read first and judged afterwards, so that each judgement can be tested without a server.
"""

from collections.abc import Callable

from ppcfetch.errors import PpcFetchError, Unavailable
from ppcfetch.infrastructure.database.connection import has_no_slot
from ppcfetch.operations.servers.finding import (
    MAX_OFFSET,
    MAX_OFFSET_TO_WORK_WITH,
    Finding,
    Verdict,
    bad,
    good,
    warn,
)
from ppcfetch.operations.servers.postgres import DatabaseFacts, database_facts, findings_of_database
from ppcfetch.operations.servers.redis import (
    FULL,
    LOADING,
    MAX_MEMORY_USED,
    NEEDED,
    OLDEST_REDIS,
    PROBE_MS,
    REFUSALS,
    REPLICA,
    RedisFacts,
    findings_of_redis,
    memory_used,
    redis_facts,
    refused_write,
    require_writes,
)

__all__ = [
    "FULL",
    "LOADING",
    "MAX_MEMORY_USED",
    "MAX_OFFSET",
    "MAX_OFFSET_TO_WORK_WITH",
    "NEEDED",
    "OLDEST_REDIS",
    "PROBE_MS",
    "REFUSALS",
    "REPLICA",
    "DatabaseFacts",
    "Finding",
    "RedisFacts",
    "Verdict",
    "bad",
    "database_facts",
    "examine_servers",
    "findings_of_database",
    "findings_of_redis",
    "good",
    "memory_used",
    "redis_facts",
    "refused_write",
    "require_writes",
    "warn",
]


def examine_servers(
    database: Callable[[], DatabaseFacts],
    redis: Callable[[], RedisFacts],
    read_epoch: Callable[[], str],
) -> list[Finding]:
    """Return what works and what does not; a server that does not answer is a finding."""
    findings: list[Finding] = []
    epoch = None
    try:
        facts = database()
        findings.extend(findings_of_database(facts))
        epoch = read_epoch() if facts.is_fit else None
    except PpcFetchError as error:
        findings.append(_unavailable("database", error, "PPCFETCH_DATABASE_URL"))
    try:
        findings.extend(findings_of_redis(redis(), epoch=epoch))
    except PpcFetchError as error:
        findings.append(_unavailable("redis", error, "PPCFETCH_REDIS_URL"))
    return findings


def _unavailable(check: str, error: PpcFetchError, setting: str) -> Finding:
    advice = f"start it, or correct {setting}"
    if has_no_slot(error):
        advice = "raise its limit of connections, run fewer processes, or use a pooler"
    elif check == "redis" and "CERTIFICATE_VERIFY_FAILED" in str(error):
        advice = (
            f"add ?ssl_ca_certs=/path/to/ca.pem to {setting}; ?ssl_cert_reqs=none also connects,"
            " but verifies nothing"
        )
    elif "FATAL:" in str(error):
        advice = f"it runs, but refuses new connections: correct {setting}, or see the server's log"
    return bad(check, str(error), advice, away=isinstance(error, Unavailable))

"""Remove a consumer name that nothing uses."""

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, PostgresAudit, consumer_target
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance


def remove_consumer(
    name: str, action: OperatorAction, *, maintenance: RedisStreamMaintenance, audit: PostgresAudit
) -> None:
    """Remove a name and record it. Raises: NotFound; NotAllowedNow if it is in use."""
    if not maintenance.remove_consumer(name):
        raise NotFound(f"no pool has a consumer {name}")
    audit.note(action, consumer_target(name))

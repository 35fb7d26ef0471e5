"""Let an operator remove a former worker's Redis consumer name, such as `bulk.3`."""

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction, PostgresAudit, consumer_target
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance


def remove_consumer(
    name: str, action: OperatorAction, *, maintenance: RedisStreamMaintenance, audit: PostgresAudit
) -> None:
    """Remove a consumer and audit that. Raises: NotFound; NotAllowedNow if the name is in use."""
    if not maintenance.remove_consumer(name):
        raise NotFound(f"no pool has a consumer {name}")
    audit.note(action, consumer_target(name))

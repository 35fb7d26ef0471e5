"""Whose account an advertiser is, as seen from a domain: what people say about it."""

from enum import StrEnum

from sqlalchemy import Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotFound


class Verdict(StrEnum):
    """Whose account an advertiser is."""

    OWN = "own"
    """The owner of the domain pays."""
    PARTNER = "partner"
    """Somebody pays for the owner, such as an agency. Only a person can know."""
    OTHER = "other"


_SET = text("""
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at)
SELECT domain, advertiser_id, :verdict, :user, clock_timestamp() FROM domain_advertisers
WHERE domain = :domain AND advertiser_id = :advertiser
ON CONFLICT (domain, advertiser_id) DO UPDATE SET
    verdict = excluded.verdict, set_by = excluded.set_by, set_at = excluded.set_at
""")

_REMOVE = text("DELETE FROM verdicts WHERE domain = :domain AND advertiser_id = :advertiser")


def version_of(domain: str) -> str:
    """Return SQL for a text that changes with every verdict on the advertisers of a domain."""
    return f"""(
        SELECT concat(count(*), ' ', sum(extract(epoch FROM set_at)))
        FROM verdicts WHERE verdicts.domain = {domain}
    )"""


class PostgresVerdicts:
    """The verdicts of people. Everybody sees them."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def set(self, domain: DomainName, advertiser_id: str, verdict: Verdict, user_id: int) -> None:
        """Store what a person says, in place of what was said before. Raises: NotFound."""
        values = {
            "domain": domain.name,
            "advertiser": advertiser_id,
            "verdict": verdict.value,
            "user": user_id,
        }
        with translated(), self._engine.begin() as connection:
            if not connection.execute(_SET, values).rowcount:
                raise NotFound(f"{advertiser_id} has no ads for {domain} here")

    def remove(self, domain: DomainName, advertiser_id: str) -> None:
        """Forget what was said, so that the page says again what it finds out."""
        values = {"domain": domain.name, "advertiser": advertiser_id}
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMOVE, values)

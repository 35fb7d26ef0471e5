"""Let an operator remove the marks that protect an advertiser's pictures from pruning.

Pictures are kept as evidence while a user has marked the advertiser, or a look-alike domain that it
advertises, as "somebody else" (neither the brand's owner nor a partner). See `kept`.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Engine

from ppcfetch.brand_alerts.findings import LOOK_ALIKE_ADVERTISERS_SQL
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.store import audit_removed_mark, remove_marks


@dataclass(frozen=True, slots=True)
class Unmarked:
    """The marks that were removed."""

    verdicts: int
    """The number of marks removed from the advertiser itself."""
    look_alikes: Sequence[str]
    """The advertiser's look-alike domains that now need a review again."""


def release_pictures(engine: Engine, advertiser_id: str, action: OperatorAction) -> Unmarked:
    """Remove "somebody else" from an advertiser and from its look-alike domains, for everybody.

    Raises: NotFound if there are no such marks.
    """
    with translate_db_errors(), engine.begin() as connection:
        # Remove verdicts first: a domain's mark only applies to advertisers without a verdict.
        verdicts = remove_marks(connection, advertiser_id, action)
        statement = t"""
            UPDATE brand_findings finding SET review = NULL
            FROM brand_alerts owner
            WHERE owner.id = finding.alert_id AND finding.review = 'other'
                AND finding.target IN (
                    SELECT domain FROM domain_advertisers WHERE advertiser_id = {advertiser_id}
                )
                AND (owner.domain, owner.user_id) IN (
                    SELECT domain, set_by FROM ({LOOK_ALIKE_ADVERTISERS_SQL}) keeping
                    WHERE advertiser_id = {advertiser_id}
                )
            RETURNING owner.domain, finding.target, owner.user_id
        """
        rows = run_sql(connection, statement).all()
        for row in rows:
            audit_removed_mark(connection, action, (row.domain, row.target), row.user_id)
    if not verdicts and not rows:
        raise NotFound(f"nobody has marked {advertiser_id} as somebody else")
    return Unmarked(verdicts, sorted({row.target for row in rows}))

"""Find targets (domains or advertisers) for which only the newest ads were fetched.

Exports and the API use this to warn that their results are incomplete.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.words import _

_PARTLY_CHECKED_SQL = """
SELECT domain, ads, checked_at IS NOT NULL AS was_complete FROM domains
WHERE {} AND ads > 0
    AND (checked_at IS NULL OR EXISTS (SELECT FROM stopped_checks WHERE domain = domains.domain))
ORDER BY domain
"""
_SELECT_AMONG_TARGETS = text(_PARTLY_CHECKED_SQL.format("domain = ANY(CAST(:domains AS text[]))"))
_SELECT_AMONG_ALL = text(_PARTLY_CHECKED_SQL.format(is_domain_sql("domain")))


@dataclass(frozen=True, slots=True)
class _PartlyChecked:
    """A target without a complete check, or whose latest check stopped at its spending limit."""

    target: DomainName
    ads: int
    was_complete: bool

    def __str__(self) -> str:
        if self.was_complete:
            sentence = _("{}: the last check read only the newest ads, so some may be missing.")
            return sentence.format(self.target.unicode)
        sentence = _("{}: no check is complete, so this covers only the newest {}.")
        return sentence.format(self.target.unicode, count_ads(self.ads))


def read_partly_read(
    connection: Connection, targets: Sequence[DomainName] | None
) -> Sequence[_PartlyChecked]:
    """Return the partly checked targets among `targets`, or among all domains for None."""
    names = [target.name for target in targets or ()]
    rows = connection.execute(
        _SELECT_AMONG_ALL if targets is None else _SELECT_AMONG_TARGETS, {"domains": names}
    )
    return [_PartlyChecked(DomainName(row.domain), row.ads, row.was_complete) for row in rows]

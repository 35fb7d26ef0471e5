"""Targets of which only the newest ads were read, so that files and the API can say so."""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.words import _

_PARTLY_READ = """
SELECT domain, ads, checked_at IS NOT NULL AS was_complete FROM domains
WHERE {} AND ads > 0
    AND (checked_at IS NULL OR EXISTS (SELECT FROM stopped_checks WHERE domain = domains.domain))
ORDER BY domain
"""
_OF_NAMED = text(_PARTLY_READ.format("domain = ANY(CAST(:domains AS text[]))"))
_OF_ALL = text(_PARTLY_READ.format(is_domain_sql("domain")))


@dataclass(frozen=True, slots=True)
class _PartlyRead:
    """A target without a complete check, or whose latest check has stopped at its ceiling."""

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
) -> Sequence[_PartlyRead]:
    """Return which of some targets, or with None of all domains, were only partly read."""
    names = [target.name for target in targets or ()]
    rows = connection.execute(_OF_ALL if targets is None else _OF_NAMED, {"domains": names})
    return [_PartlyRead(DomainName(row.domain), row.ads, row.was_complete) for row in rows]

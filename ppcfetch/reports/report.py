"""Compare the domains of a list. A report has a bounded size, however long the list is."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import SUMS
from ppcfetch.days import start_of
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.following.scope import followed_by, listed_for
from ppcfetch.reports.chapter import Chapter, read_chapter
from ppcfetch.reports.period import Period
from ppcfetch.words import _

COMPARED = 200
"""Domains whose ads are counted: the client, and the rivals with the most stored ads."""
RIVALS = 8
"""Those with the most ads in the period, which are in the chart and have a chapter."""
NAMED = 20
"""Unchecked domains that are named."""

_LISTED = f"""
SELECT domain, ads, checked_at, coalesce(checked_at >= :start, false) AS is_known
FROM ({followed_by(":user", "CAST(:list AS bigint)")}) listed LEFT JOIN domains USING (domain)
WHERE since <= coalesce(CAST(:listed_by AS timestamptz), 'infinity')
"""

_BASIS = text(f"""
SELECT count(*) AS listed, count(*) FILTER (WHERE NOT is_known) AS unchecked,
    (array_agg(domain ORDER BY domain) FILTER (WHERE NOT is_known))[1 : {NAMED}] AS names,
    bool_or(domain = :client) AS has_client, now() AS made_at
FROM ({_LISTED}) listed
""")

_STANDINGS = text(f"""
SELECT domain, checked_at, counted.active, counted.new FROM (
    SELECT * FROM ({_LISTED}) listed WHERE is_known
    ORDER BY domain = :client DESC, ads DESC, domain LIMIT {COMPARED}
) compared
CROSS JOIN LATERAL (
    SELECT {SUMS} FROM ad_days
    WHERE domain = compared.domain AND advertiser_id = '' AND day > :quiet
) counted
ORDER BY counted.active DESC, domain
""")

_CHOICES = text(f"""
SELECT domain FROM ({listed_for(":user")}) listed
WHERE list_id = :list ORDER BY domain LIMIT {COMPARED}
""")


@dataclass(frozen=True, slots=True)
class Brief:
    """What a report is to be about."""

    user_id: int
    """Its author, whose verdicts it shows."""
    list_id: int
    client: DomainName
    period: Period
    listed_by: datetime | None = None
    """Domains that joined the list later are left out."""


@dataclass(frozen=True, slots=True)
class Standing:
    """A domain's ads in the period."""

    domain: DomainName
    checked_at: datetime
    ads: int
    new: int
    chapter: Chapter | None


@dataclass(frozen=True, slots=True)
class Report:
    """What a client reads."""

    brief: Brief
    made_at: datetime
    standings: Sequence[Standing]
    """The most ads first."""
    listed: int
    unchecked: int
    """Domains without a complete check since the period began. They have no standing."""
    unchecked_names: Sequence[DomainName]

    @property
    def client(self) -> Standing | None:
        """The client's standing, None if it is unchecked."""
        return next((one for one in self.standings if one.domain == self.brief.client), None)


def read_report(connection: Connection, brief: Brief) -> Report:
    """Return a report. Raises: NotAllowedNow if the client is not in a list of its author."""
    values = {
        "user": brief.user_id,
        "list": brief.list_id,
        "client": brief.client.name,
        "listed_by": brief.listed_by,
        "start": start_of(brief.period.first),
        **brief.period.values,
    }
    basis = connection.execute(_BASIS, values).one()
    if not basis.has_client:
        raise not_listed(brief.client)
    rows = connection.execute(_STANDINGS, values).all()
    rivals = [row.domain for row in rows if row.domain != brief.client.name][:RIVALS]
    standings = []
    for row in rows:
        domain, chapter = DomainName(row.domain), None
        if domain == brief.client or row.domain in rivals:
            chapter = read_chapter(connection, domain, brief.period, brief.user_id)
        standings.append(Standing(domain, row.checked_at, row.active, row.new, chapter))
    names = [DomainName(name) for name in basis.names or ()]
    return Report(brief, basis.made_at, standings, basis.listed, basis.unchecked, names)


def read_choices(connection: Connection, list_id: int, user_id: int) -> list[DomainName]:
    """Return the first domains of a list, to choose the client from."""
    names = connection.scalars(_CHOICES, {"list": list_id, "user": user_id})
    return [DomainName(name) for name in names]


def not_listed(client: DomainName) -> NotAllowedNow:
    """Return the error for a client that the list does not have."""
    return NotAllowedNow(_("{} is not in this list.").format(client.unicode))

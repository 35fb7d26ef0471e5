"""Retired names of `ppcfetch.reporting.reports` and `web.reports`."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.links import ReportLink
from ppcfetch.reporting.reports.report import MAX_COMPARED
from ppcfetch.tracking.scope import listed_domains_sql

_CHOICES = text(f"""
SELECT domain FROM ({listed_domains_sql(":user")}) listed
WHERE list_id = :list ORDER BY domain LIMIT {MAX_COMPARED}
""")


def read_choices(connection: Connection, list_id: int, user_id: int) -> list[DomainName]:
    """Return the first domains of a list, to choose the client and its rivals from."""
    names = connection.scalars(_CHOICES, {"list": list_id, "user": user_id})
    return [DomainName(name) for name in names]


def comment_among(links: Sequence[ReportLink], form: Mapping[str, str]) -> str:
    """Return the comment of the latest link for the same client and period."""
    wanted = form["client"], form["from"], form["to"]
    for brief in (link.brief for link in links):
        if (brief.client.name, str(brief.period.first), str(brief.period.last)) == wanted:
            return brief.comment
    return ""

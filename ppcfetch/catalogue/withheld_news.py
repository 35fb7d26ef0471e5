"""Say which domains may have news that ppcfetch cannot report, and why.

ppcfetch reports no change that missing ads could have faked (see `checks.lifecycle.coverage`). The
inbox, lists, reports and notifications say so, because silence would read as "nothing happened".
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import date

from babel.lists import format_list
from sqlalchemy import Connection

from ppcfetch.ad_volume.thresholds import FORMAT_UNUSED
from ppcfetch.catalogue.extent import REASON_SQL, Extent, PartialReason
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.checks.lifecycle.gaps import HAS_GAP_SQL, WAS_EXACT_SQL
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, isolate_bidi, number
from ppcfetch.infrastructure.database.sql import run_sql

MAX_WITHHELD_NAMES = 5
"""One sentence names this many domains, and counts the others."""

MAY_WITHHOLD_NEWS_SQL = t"(domains.checked_at IS NULL OR {HAS_GAP_SQL})"
"""A cheap pre-filter on a row of `domains`, for callers that have thousands of domains."""


@dataclass(frozen=True, slots=True)
class WithheldNews:
    """Domains whose news is withheld for the same reason."""

    reason: PartialReason
    compares_offers: bool
    """False if every complete check may have missed running ads. Offers then have no baseline."""
    domains: Sequence[str]

    def describe(self, names: str) -> str:
        """Return the sentence that says so about `names`, such as "Oak and Elm"."""
        if self.compares_offers:
            template = _("News about {} may be missing, because {}.")
        else:
            template = _(
                "Offers of {} cannot be compared and other news may be missing, because {}."
            )
        return template.format(names, Extent(self.reason).cause)


def read_withheld_news(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> Sequence[WithheldNews]:
    """Return those of the domains whose news of a period may be missing, grouped by reason."""
    if not domains:
        return ()
    # One row per group of domains that share a sentence, with the fields of `WithheldNews`.
    query = t"""
        SELECT coalesce({REASON_SQL}, {PartialReason.UNFINISHED}) AS reason,
            {WAS_EXACT_SQL} AS compares_offers, array_agg(name ORDER BY name) AS domains
        FROM unnest(CAST({list(domains)} AS text[])) AS name LEFT JOIN domains ON domain = name
        WHERE checked_at IS NULL OR NOT {WAS_EXACT_SQL}
            -- Running ads may have been missed in the period.
            OR {archive_day_sql(t"gap_after")} <= {last_day}
            -- Older ads may be missing from the longest span with which a day of the period is
            -- compared.
            OR {archive_day_sql(t"gap_before")} + {FORMAT_UNUSED:literal} > {first_day}
        GROUP BY 1, 2 ORDER BY 2, 1
    """
    return [
        WithheldNews(PartialReason(row.reason), row.compares_offers, row.domains)
        for row in run_sql(connection, query)
    ]


def describe_withheld_news(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> Sequence[str]:
    """Return sentences such as "News about oak.example may be missing, because …" for a period."""
    groups = read_withheld_news(connection, domains, first_day, last_day)
    return [group.describe(_name_domains(connection, group.domains)) for group in groups]


def _name_domains(connection: Connection, domains: Sequence[str]) -> str:
    titles = read_titles(connection, [DomainName(name) for name in domains[:MAX_WITHHELD_NAMES]])
    names = [isolate_bidi(title) for title in titles.values()]
    if more := len(domains) - len(names):
        names.append(_("{} more").format(number(more)))
    return format_list(names, locale=LOCALE)

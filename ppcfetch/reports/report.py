"""A client report's options, and the ad counts of the client and its rivals.

`competitor_report` builds the full report on these counts. The simpler `Report` is shown only by
legacy links: shared links without a stored page, whose report is rebuilt on each visit. A report's
size is bounded, however long the user's domain list is.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.days import start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import followed_domains_sql, listed_domains_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.chapter import Chapter, read_chapter
from ppcfetch.reports.edits import Edits
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.saved_ads import SavedAd
from ppcfetch.reports.user_text import parse_line, parse_lines

MAX_COMPARED = 200
"""Ads are counted for this many domains: the client, and the rivals with the most stored ads."""
MAX_DETAILED_RIVALS = 8
"""This many rivals, those with the most ads in the period, are shown in detail."""
MAX_UNCHECKED_SHOWN = 20
"""A report names at most this many unchecked domains."""
MAX_TITLE, MAX_SENDER, MAX_COMMENT = 100, 100, 2_000
"""Length limits, in characters."""
ARCHIVE_RETENTION = timedelta(days=365)
"""How long the archive keeps an ad after it was last shown."""


@dataclass(frozen=True, slots=True)
class ReportOptions:
    """The options of a report: client, rivals, period, and the author's choices in the form."""

    user_id: int
    """The author, whose verdicts (own account, partner, somebody else) apply to advertisers."""
    list_id: int
    client: DomainName
    period: ReportPeriod
    listed_by: datetime | None = None
    """When the report's link was created, if any. Domains added to the list later are left out."""
    rivals: Sequence[DomainName] | None = None
    """None means all other domains of the list, as in legacy links."""
    sender: str = ""
    comment: str = ""
    with_changes: bool = True
    """Whether to build a `CompetitorReport`. The oldest legacy links keep showing a `Report`."""
    title: str = ""
    saved: Sequence[SavedAd] = ()
    """The ticked saved ads, with the notes that the client is to read."""
    findings: Collection[str] = ()
    """The ticked advertisers and domains that used the brand."""
    client_name: str = ""
    """What the report calls the client. If empty, it uses the domain."""
    unticked: Collection[str] = ()
    """The keys of the rows about rivals that are left out."""
    ticked: Collection[str] | None = None
    """The keys of the ticked opt-in rows. None, in legacy links, admits all unconfirmed rows."""
    with_volume_changes: bool = True
    """Whether to list launches, stops and the like, and the most advertised offers.

    False in older legacy links, which show the lowest prices instead."""
    edits: Edits = field(default_factory=Edits)
    is_concise: bool = True
    """Whether each rival gets three rows with their ads, and only its main offers.

    False in older legacy links: six rows, the newest ads, and no summary row for price changes."""

    @property
    def rival_names(self) -> list[str] | None:
        """The domain names of `rivals`."""
        if self.rivals is None:
            return None
        return [rival.name for rival in self.rivals]


@dataclass(frozen=True, slots=True)
class DomainInPeriod:
    """How many ads a domain ran in the period, and how many of them were new."""

    domain: DomainName
    checked_at: datetime
    ads: int
    new: int
    chapter: Chapter | None
    before: int | None = None
    """The previous period's ad count; None if ads may have expired or been missed."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen


@dataclass(frozen=True, slots=True)
class Report:
    """The ad counts of a client and its rivals, optionally with a chapter about each domain."""

    options: ReportOptions
    made_at: datetime
    standings: Sequence[DomainInPeriod]
    """One entry per compared domain, by descending ad count."""
    listed: int
    """The number of domains that the report covers, checked or not."""
    unchecked: int
    """How many domains have no counts, for want of a complete check since the period began."""
    unchecked_names: Sequence[DomainName]

    @property
    def client(self) -> DomainInPeriod | None:
        """The client's ad counts, or None if the client is unchecked."""
        return next(
            (entry for entry in self.standings if entry.domain == self.options.client), None
        )


def read_report(connection: Connection, options: ReportOptions) -> Report:
    """Return a report with chapters. Raises: NotAllowedNow if a domain is not in the list."""
    report = read_base_report(connection, options)
    rivals = [entry.domain for entry in report.standings if entry.domain != options.client]
    detailed = {options.client, *rivals[:MAX_DETAILED_RIVALS]}
    standings = [
        replace(
            entry, chapter=read_chapter(connection, entry.domain, options.period, options.user_id)
        )
        if entry.domain in detailed
        else entry
        for entry in report.standings
    ]
    return replace(report, standings=standings)


def read_base_report(connection: Connection, options: ReportOptions) -> Report:
    """Return a report with only the ad counts, and no chapters. Raises: NotAllowedNow."""
    query = t"""
        SELECT count(*) AS listed, count(*) FILTER (WHERE NOT is_known) AS unchecked,
            (array_agg(domain ORDER BY domain) FILTER (WHERE NOT is_known))
                [1 : {MAX_UNCHECKED_SHOWN:literal}] AS names,
            bool_or(domain = {options.client.name}) AS has_client, now() AS made_at
        FROM ({_report_domains_sql(options)}) listed
    """
    summary = run_sql(connection, query).one()
    if not summary.has_client:
        raise not_in_list_error(options.client)
    if options.listed_by is None:
        require_rivals(connection, options)
    rows = _count_ads(connection, options)
    # Compare with the previous period only if the archive still had its ads when tracking began.
    earlier = options.period.before
    extents = read_extents(connection, [DomainName(row.domain) for row in rows])
    comparable = [
        row.domain
        for row in rows
        if row.created_at - ARCHIVE_RETENTION <= start_of(earlier.first)
        and not extents[DomainName(row.domain)].is_lower_bound
    ]
    query = t"""
        SELECT domain, counted.active
        FROM unnest(CAST({comparable} AS text[])) AS requested (domain)
        CROSS JOIN LATERAL (
            SELECT {earlier.counts_sql} FROM ad_days
            WHERE domain = requested.domain AND advertiser_id = '' AND day > {earlier.day_before}
        ) counted
    """
    earlier_counts = {row.domain: row.active for row in run_sql(connection, query)}
    standings = [
        DomainInPeriod(
            domain=DomainName(row.domain),
            checked_at=row.checked_at,
            ads=row.active,
            new=row.new,
            chapter=None,
            before=earlier_counts.get(row.domain),
            extent=extents[DomainName(row.domain)],
        )
        for row in rows
    ]
    names = [DomainName(name) for name in summary.names or ()]
    return Report(options, summary.made_at, standings, summary.listed, summary.unchecked, names)


def _count_ads(connection: Connection, options: ReportOptions) -> Sequence[Row[Any]]:
    period = options.period
    # In `ad_days`, advertiser '' holds a domain's totals.
    query = t"""
        SELECT domain, created_at, checked_at, counted.active, counted.new FROM (
            SELECT * FROM ({_report_domains_sql(options)}) listed WHERE is_known
            ORDER BY domain = {options.client.name} DESC, ads DESC, domain
            LIMIT {MAX_COMPARED:literal}
        ) compared
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql} FROM ad_days
            WHERE domain = compared.domain AND advertiser_id = '' AND day > {period.day_before}
        ) counted
        ORDER BY counted.active DESC, domain
    """
    return run_sql(connection, query).all()


def _report_domains_sql(options: ReportOptions) -> Template:
    listed = followed_domains_sql(options.user_id, t"CAST({options.list_id} AS bigint)")
    # The client and the chosen rivals (all if `rivals` is None) that were in the list by
    # `listed_by`. `is_known` means that the domain has been checked since the period began.
    return t"""
        SELECT domain, ads, created_at, checked_at,
            coalesce(checked_at >= {options.period.start}, false) AS is_known
        FROM ({listed}) listed
        LEFT JOIN domains USING (domain)
        WHERE since <= coalesce(CAST({options.listed_by} AS timestamptz), 'infinity')
            AND (domain = {options.client.name}
                OR coalesce(domain = ANY(CAST({options.rival_names} AS text[])), true))
    """


def read_ticked_ads(connection: Connection, options: ReportOptions) -> Sequence[SavedAd]:
    """Return the ticked saved ads, except those of a rival that has left the list."""
    domains = read_report_domains(connection, options) if options.saved else set()
    return [ad for ad in options.saved if ad.domain.name in domains]


def read_report_domains(connection: Connection, options: ReportOptions) -> set[str]:
    """Return the client and those rivals of a report that have not left the list."""
    query = t"SELECT domain FROM ({_report_domains_sql(options)}) listed"
    return set(run_sql(connection, query).scalars())


def require_rivals(connection: Connection, options: ReportOptions) -> None:
    """Make sure that the rivals are in the list, and not too many. Raises: NotAllowedNow."""
    if len(options.rivals or ()) >= MAX_COMPARED:
        raise NotAllowedNow(_("Choose at most {} rivals.").format(MAX_COMPARED - 1))
    query = t"""
        SELECT unnest(CAST({options.rival_names} AS text[]))
        EXCEPT SELECT domain FROM ({listed_domains_sql(options.user_id)}) listed
        WHERE list_id = {options.list_id}
    """
    if missing := run_sql(connection, query).scalar():
        raise not_in_list_error(DomainName(missing))


def parse_title(typed: str) -> str:
    """Return a title on one line. Raises: NotAllowedNow."""
    return parse_line(typed, MAX_TITLE, _("The title has {} characters, but at most {} fit."))


def parse_client_name(typed: str) -> str:
    """Return the client's name on one line. Raises: NotAllowedNow."""
    refusal = _("The client’s name has {} characters, but at most {} fit.")
    return parse_line(typed, MAX_TITLE, refusal)


def parse_sender(typed: str) -> str:
    """Return the sender's name on one line. Raises: NotAllowedNow."""
    refusal = _("The sender’s name has {} characters, but at most {} fit.")
    return parse_line(typed, MAX_SENDER, refusal)


def parse_comment(typed: str) -> str:
    """Return a comment with its line breaks. Raises: NotAllowedNow."""
    return parse_lines(typed, MAX_COMMENT, _("The comment has {} characters, but at most {} fit."))


def not_in_list_error(client: DomainName) -> NotAllowedNow:
    """Return the error for a domain that the list does not have."""
    return NotAllowedNow(_("{} is not in this list.").format(client.unicode))

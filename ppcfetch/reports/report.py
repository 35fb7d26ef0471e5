"""A client report's options, and the ad counts of the client and its rivals.

Ada chooses "Oak against Elm and Ash, in July" in the report form, which gives `ReportOptions`.
`read_base_report` counts each of these domains' ads in July and in the period before, and
`competitor_report` builds the full report on those counts. A report's size is bounded, however long
the user's domain list is.

A *legacy link* is a shared link without a stored page. Its report is rebuilt on each visit, and
must keep the layout that its author saw. That is why `with_changes`, `with_volume_changes` and
`is_concise` exist: they are true in all other reports. The oldest links show just a `Report`.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.days import ARCHIVE_RETENTION, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import followed_domains_sql, visible_list_entries_sql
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


@dataclass(frozen=True, slots=True)
class ReportOptions:
    """The options of a report: client, rivals, period, and the author's choices in the form."""

    user_id: int
    """The author, whose verdicts (own account, partner, somebody else) apply to advertisers."""
    list_id: int
    client: DomainName
    period: ReportPeriod
    sent_at: datetime | None = None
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
    confirmed: Collection[str] | None = None
    """The keys of the ticked rows that are left out by default, such as possible OCR errors.

    None in older legacy links, which include the possible OCR errors and have no offer table."""
    with_volume_changes: bool = True
    """Whether to list launches, stops and the like, and the most advertised offers.

    False in older legacy links, which show the lowest prices instead."""
    edits: Edits = field(default_factory=Edits)
    is_concise: bool = True
    """Whether each rival gets three rows with their ads, and only its main offers.

    False in older legacy links: six rows, the newest ads, and no summary row for price changes."""

    @property
    def is_sent(self) -> bool:
        """Whether these are the options of an existing link, which the author cannot change."""
        return self.sent_at is not None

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
    """Its advertisers and sample ads, which only the oldest legacy links show."""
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
    domain_count: int
    """The number of domains that the report covers, checked or not."""
    unchecked: int
    """How many domains have no counts, for want of a complete check since the period began."""
    unchecked_names: Sequence[DomainName]

    @property
    def client(self) -> DomainInPeriod | None:
        """The client's ad counts, or None if the client is unchecked."""
        for entry in self.standings:
            if entry.domain == self.options.client:
                return entry
        return None


def read_report(connection: Connection, options: ReportOptions) -> Report:
    """Return a report with chapters. Raises: NotAllowedNow if a domain is not in the list."""
    report = read_base_report(connection, options)
    rivals = [entry.domain for entry in report.standings if entry.domain != options.client]
    detailed = {options.client, *rivals[:MAX_DETAILED_RIVALS]}
    standings = []
    for entry in report.standings:
        chapter = None
        if entry.domain in detailed:
            chapter = read_chapter(connection, entry.domain, options.period, options.user_id)
        standings.append(replace(entry, chapter=chapter))
    return replace(report, standings=standings)


def read_base_report(connection: Connection, options: ReportOptions) -> Report:
    """Return a report with only the ad counts, and no chapters. Raises: NotAllowedNow."""
    query = t"""
        SELECT count(*) AS domain_count,
            count(*) FILTER (WHERE NOT is_checked) AS unchecked_count,
            -- The first few unchecked domains in alphabetical order.
            (array_agg(domain ORDER BY domain) FILTER (WHERE NOT is_checked))
                [1 : {MAX_UNCHECKED_SHOWN:literal}] AS unchecked_names,
            bool_or(domain = {options.client.name}) AS has_client,
            now() AS made_at
        FROM ({_report_domains_sql(options)}) report_domains
    """
    summary = run_sql(connection, query, plan_once=True).one()
    if not summary.has_client:
        raise not_in_list_error(options.client)
    if not options.is_sent:  # A sent link still opens after a rival has left the list.
        require_rivals(connection, options)

    return Report(
        options=options,
        made_at=summary.made_at,
        standings=_read_standings(connection, options),
        domain_count=summary.domain_count,
        unchecked=summary.unchecked_count,
        unchecked_names=[DomainName(name) for name in summary.unchecked_names or ()],
    )


def _read_standings(connection: Connection, options: ReportOptions) -> list[DomainInPeriod]:
    """Return the ad counts of the checked domains, the largest first."""
    query = t"""
        SELECT domain, created_at, checked_at, counts.active, counts.new
        FROM (
            SELECT * FROM ({_report_domains_sql(options)}) report_domains
            WHERE is_checked
            ORDER BY domain = {options.client.name} DESC, ads DESC, domain
            LIMIT {MAX_COMPARED:literal}
        ) compared
        CROSS JOIN LATERAL ({_ad_counts_sql(t"compared.domain", options.period)}) counts
        ORDER BY counts.active DESC, domain
    """
    rows = run_sql(connection, query, plan_once=True).all()
    extents = read_extents(connection, [DomainName(row.domain) for row in rows])

    # Compare with the previous period only if the archive still had its ads when tracking began.
    previous_period = options.period.before
    comparable = []
    for row in rows:
        archived_since = row.created_at - ARCHIVE_RETENTION
        may_lack_ads = extents[DomainName(row.domain)].is_lower_bound
        if archived_since <= start_of(previous_period.first) and not may_lack_ads:
            comparable.append(row.domain)
    previous_counts = _count_active_ads(connection, comparable, previous_period)

    return [
        DomainInPeriod(
            domain=DomainName(row.domain),
            checked_at=row.checked_at,
            ads=row.active,
            new=row.new,
            chapter=None,
            before=previous_counts.get(row.domain),
            extent=extents[DomainName(row.domain)],
        )
        for row in rows
    ]


def _count_active_ads(
    connection: Connection, domains: list[str], period: ReportPeriod
) -> dict[str, int]:
    query = t"""
        SELECT domain, counts.active
        FROM unnest(CAST({domains} AS text[])) AS requested (domain)
        CROSS JOIN LATERAL ({_ad_counts_sql(t"requested.domain", period)}) counts
    """
    return {row.domain: row.active for row in run_sql(connection, query, plan_once=True)}


def _ad_counts_sql(domain: Template, period: ReportPeriod) -> Template:
    """Select how many of a domain's ads ran (`active`) and began (`new`) in a period."""
    return t"""
        SELECT {period.counts_sql}
        FROM ad_days
        -- The rows with an empty advertiser hold a domain's totals.
        WHERE domain = {domain} AND advertiser_id = '' AND day > {period.day_before}
    """


def _report_domains_sql(options: ReportOptions) -> Template:
    """Select the client and rivals; `is_checked` means a check since the period began."""
    followed = followed_domains_sql(options.user_id, t"CAST({options.list_id} AS bigint)")
    return t"""
        SELECT domain, ads, created_at, checked_at,
            coalesce(checked_at >= {options.period.start}, false) AS is_checked
        FROM ({followed}) followed
        LEFT JOIN domains USING (domain)
        -- A link does not gain the domains that joined the list after it was created.
        WHERE since <= coalesce(CAST({options.sent_at} AS timestamptz), 'infinity')
            AND (domain = {options.client.name}
                -- If no rivals are recorded, all domains count.
                OR coalesce(domain = ANY(CAST({options.rival_names} AS text[])), true))
    """


def read_ticked_ads(connection: Connection, options: ReportOptions) -> Sequence[SavedAd]:
    """Return the ticked saved ads, except those of a rival that has left the list."""
    if not options.saved:
        return []
    domains = read_report_domains(connection, options)
    return [ad for ad in options.saved if ad.domain.name in domains]


def read_report_domains(connection: Connection, options: ReportOptions) -> set[str]:
    """Return the client and those rivals of a report that have not left the list."""
    query = t"SELECT domain FROM ({_report_domains_sql(options)}) report_domains"
    return set(run_sql(connection, query, plan_once=True).scalars())


def require_rivals(connection: Connection, options: ReportOptions) -> None:
    """Make sure that the rivals are in the list, and not too many. Raises: NotAllowedNow."""
    if len(options.rivals or ()) >= MAX_COMPARED:
        raise NotAllowedNow(_("Choose at most {} rivals.").format(MAX_COMPARED - 1))
    query = t"""
        SELECT unnest(CAST({options.rival_names} AS text[]))
        EXCEPT SELECT domain FROM ({visible_list_entries_sql(options.user_id)}) listed
        WHERE list_id = {options.list_id}
    """
    if missing := run_sql(connection, query, plan_once=True).scalar():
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

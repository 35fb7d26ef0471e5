"""Build the rows of a domain list's table, with a few queries for any number of domains.

On a list's page, the row of oak.example may say that 12 of its 40 ads are active, that Oak Ltd runs
most of them, and that one advertiser is still to be reviewed.

The numbers come from the domain's cached summary, and are as of its last complete check; see
`lists.summary`. They are combined with the viewer's verdicts, which say whether an advertiser is
the domain's own account, a partner or "somebody else".
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import EXTENT_COLUMNS, JOIN_COUNT_SQL, Extent, extents_of
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.catalogue.titles import read_disambiguated_names, read_stored_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.roles import Role
from ppcfetch.lists.summary import (
    ACTIVE_ADS,
    JOIN_SUMMARY_SQL,
    LACKS_SUMMARY_SQL,
    ListRowSummary,
    summarise,
)
from ppcfetch.news.grouping.ranking import WARNING_VERDICT
from ppcfetch.verdicts.rule import Verdict, effective_verdict
from ppcfetch.verdicts.store import viewer_verdicts_sql

MAX_NAMES = 20
_COUNTRY_BATCH_SIZE = 500

type _Summary = ListRowSummary | Row[Any]
"""A row of `_rows_sql` has a summary's fields too, so thousands of them need no conversion."""
type _Verdicts = Mapping[str, Row[Any]]
"""One domain's rows of `_read_verdicts`, by advertiser ID."""

FROM_LIST_DOMAINS_SQL = t"""
FROM list_domains listed
LEFT JOIN domains ON domains.domain = listed.domain
{JOIN_SUMMARY_SQL}
{JOIN_COUNT_SQL}
"""
# `checked_at` is the time of the last complete check, and `attempted_at` that of any check.
ROW_STATE_COLUMNS = t"""
listed.domain, listed.is_rival,
domains.checked_at, domains.attempted_at, domains.ads,
{LACKS_SUMMARY_SQL} AS lacks_summary,
-- PostgreSQL hashes these subqueries once. Until its statistics know of a list that has just grown,
-- it would run a join as a nested loop over all unfinished checks for each domain.
listed.domain IN (SELECT domain FROM fetches WHERE state = 'active') AS is_being_checked,
listed.domain IN (SELECT domain FROM stopped_checks) AS awaits_agreement,
{IS_FAILING_SQL} AS is_failing
"""


class Standing(StrEnum):
    """The status of a domain's ads and checks. Each domain has exactly one."""

    ACTIVE = "active"
    QUIET = "quiet"
    """It has ads, but none was shown in the 30 days before its last check."""
    NONE = "none"
    FAILED = "failed"
    """It is failing; see `catalogue.failing`."""
    UNREAD = "unread"
    """No check has completed yet, or the last one may have missed all its active ads."""


@dataclass(frozen=True, slots=True)
class LargestAdvertiser:
    """The advertiser with the most active ads."""

    advertiser_id: str
    name: str | None
    verdict: Verdict | None


@dataclass(slots=True)  # Not frozen, which would make 10,000 rows several times slower to build.
class ListedDomain:
    """One domain's row in a list's table. Its numbers are None until a check has completed."""

    domain: DomainName
    standing: Standing
    checked_at: datetime | None = None
    """When the last complete check ended."""
    attempted_at: datetime | None = None
    """When the last check ended, whatever its outcome."""
    is_being_checked: bool = False
    awaits_agreement: bool = False
    """Whether its check stopped at a spending limit, and needs a user's agreement to continue."""
    active: int | None = None
    """The number of active ads, out of `ads` in total."""
    ads: int | None = None
    advertiser_id: str | None = None
    """The advertiser to show: an active "somebody else" if any, else the most active one."""
    advertiser: str | None = None
    active_advertiser_count: int = 0
    verdict: Verdict | None = None
    """The verdict on `advertiser_id`; None if it is not reviewed."""
    active_of_other: int | None = None
    """The number of active ads of `advertiser_id`, if that advertiser is somebody else."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None
    countries: Sequence[str] = ()
    new: int | None = None
    """Ads first shown in the 7 days before the check."""
    unreviewed: int | None = None
    """The number of active advertisers that have no verdict and are not proven own accounts."""
    unreviewed_names: Sequence[str] = ()
    """The names of up to `MAX_NAMES` unreviewed advertisers, the newest first."""
    unreviewed_ids: Sequence[str] = ()
    unique_names: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    """Unambiguous labels, by ID, for advertisers that share their name with another."""
    is_rival: bool = False
    largest: LargestAdvertiser | None = None
    """The advertiser with the most active ads, if it differs from `advertiser_id`."""
    running_ads: int | None = None
    """The number of ads shown within 3 days of the check."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen

    @property
    def role(self) -> Role:
        """Whether the domain is a client or a rival in this list."""
        return Role.RIVAL if self.is_rival else Role.CLIENT

    @property
    def to_decide(self) -> int | None:
        """The number of advertisers to review. A rival's advertisers need no review."""
        return 0 if self.is_rival else self.unreviewed

    @property
    def needs_retry(self) -> bool:
        """Whether the domain is failing, and no further check is under way."""
        return self.standing is Standing.FAILED and not self.is_being_checked

    @property
    def is_partly_read(self) -> bool:
        """Whether the domain is known to have ads, although no check is complete."""
        return self.extent.is_partial and self.checked_at is None

    @property
    def is_uncounted(self) -> bool:
        """Whether it has active ads, but it is not known if any of them are running."""
        if self.standing is not Standing.ACTIVE:
            return False
        if self.running_ads is None:
            return True
        return self.running_ads == 0 and self.extent.may_lack_running_ads

    @property
    def largest_label(self) -> str | None:
        """The display name of the advertiser with the most active ads."""
        if self.largest is None:
            return self.payer_label
        largest_id = self.largest.advertiser_id
        return self.unique_names.get(largest_id) or sanitise_text(self.largest.name) or largest_id

    @property
    def payer_label(self) -> str | None:
        """The display name of `advertiser_id`."""
        return (
            self.unique_names.get(self.advertiser_id or "")
            or sanitise_text(self.advertiser)
            or self.advertiser_id
        )

    @property
    def unreviewed_label(self) -> str:
        """The display name of the newest unreviewed advertiser."""
        return self.unique_names.get(self.unreviewed_ids[0]) or sanitise_text(
            self.unreviewed_names[0]
        )

    @property
    def is_warning(self) -> bool:
        """Whether an advertiser marked as somebody else has active ads for the domain."""
        return bool(self.active) and self.verdict is WARNING_VERDICT


@dataclass(frozen=True, slots=True)
class ListRows:
    """All rows of a list, sorted by domain, and the time at which they were read."""

    now: datetime | None
    """None if the list is empty."""
    rows: Sequence[ListedDomain]


def read_list_rows(connection: Connection, list_id: int, viewer: int | None = None) -> ListRows:
    """Return a row for each domain of a list, with the viewer's verdicts but without countries."""
    db_rows = run_sql(connection, t"{_rows_sql(list_id)} ORDER BY listed.domain").all()
    now = db_rows[0].now if db_rows else None
    return ListRows(now, _build_rows(connection, db_rows, viewer))


def read_some_rows(
    connection: Connection, list_id: int, viewer: int, domains: Sequence[str]
) -> Sequence[ListedDomain]:
    """Like `read_list_rows`, but only for the given domains and in their order."""
    query = t"{_rows_sql(list_id)} AND listed.domain = ANY(CAST({domains} AS text[]))"
    by_name = {row.domain: row for row in run_sql(connection, query, plan_once=True)}
    return _build_rows(connection, [by_name[name] for name in domains], viewer)


def _rows_sql(list_id: int) -> Template:
    """Return a query with one row for each domain of a list. It ends in its WHERE clause."""
    # `ListRowSummary` explains the columns of `summary`.
    return t"""
        SELECT {ROW_STATE_COLUMNS}, {EXTENT_COLUMNS},
            now() AS now,
            summary.active, summary.new, summary.first_shown, summary.last_shown,
            summary.payers AS active_advertiser_count,
            summary.strangers AS unproven_ids,
            summary.advertiser_id,
            summary.own AS is_own_account,
            (SELECT name FROM advertisers WHERE advertiser_id = summary.advertiser_id) AS name
        {FROM_LIST_DOMAINS_SQL}
        WHERE listed.list_id = {list_id}
    """


def _build_rows(
    connection: Connection, result_rows: Sequence[Row[Any]], viewer: int | None
) -> Sequence[ListedDomain]:
    db_rows = as_named_tuples(result_rows)
    summaries: dict[str, _Summary] = {row.domain: row for row in db_rows if row.checked_at}
    if uncached_domains := [row.domain for row in db_rows if row.lacks_summary]:
        for summary in summarise(connection, uncached_domains):
            summaries[summary.domain] = summary
    verdicts = _read_verdicts(connection, list(summaries), viewer)

    ids_to_name: list[str] = []
    for domain in summaries:
        ids_to_name += _unreviewed_ids(summaries[domain], verdicts[domain])[:MAX_NAMES]
    names = read_stored_names(connection, ids_to_name)
    extents = extents_of(connection, db_rows)

    rows = []
    for db_row in db_rows:
        domain = db_row.domain
        row = ListedDomain(
            DomainName(domain),
            _standing(db_row, extents[domain], summaries.get(domain)),
            attempted_at=db_row.attempted_at,
            is_being_checked=db_row.is_being_checked,
            awaits_agreement=db_row.awaits_agreement,
            is_rival=db_row.is_rival,
            extent=extents[domain],
        )
        if db_row.checked_at:
            _fill_numbers(row, db_row, summaries[domain])
            _fill_advertisers(row, summaries[domain], verdicts[domain], names)
        rows.append(row)
    return rows


def _read_verdicts(
    connection: Connection, domains: list[str], viewer: int | None
) -> Mapping[str, _Verdicts]:
    """Return each domain's advertisers that have a verdict, those with the most ads first."""
    is_wanted = t"domain = ANY(CAST({domains} AS text[]))"
    reviewed_advertisers = t"""
        SELECT domain, advertiser_id, verdict,
            (SELECT name FROM advertisers WHERE advertiser_id = advertiser.advertiser_id),
            -- Active ads are counted only for somebody else, and are otherwise NULL.
            CASE verdict WHEN {WARNING_VERDICT} THEN (
                SELECT {ACTIVE_ADS} FROM domains WHERE domain = advertiser.domain
            ) END AS active
        FROM ({viewer_verdicts_sql(is_wanted, viewer)}) viewer_verdicts
        JOIN LATERAL (
            SELECT domain, advertiser_id, ads FROM domain_advertisers
            WHERE domain = viewer_verdicts.domain AND advertiser_id = viewer_verdicts.advertiser_id
            OFFSET 0  -- A join may compare each verdict with all advertisers of a marketplace.
        ) advertiser USING (domain, advertiser_id)
        ORDER BY domain, advertiser.ads DESC, advertiser_id
    """
    verdicts: dict[str, dict[str, Row[Any]]] = {domain: {} for domain in domains}
    for row in as_named_tuples(run_sql(connection, reviewed_advertisers, plan_once=True).all()):
        verdicts[row.domain][row.advertiser_id] = row
    return verdicts


def _unreviewed_ids(summary: _Summary, verdicts: _Verdicts) -> Sequence[str]:
    return [
        advertiser_id for advertiser_id in summary.unproven_ids if advertiser_id not in verdicts
    ]


def _standing(db_row: Row[Any], extent: Extent, summary: _Summary | None) -> Standing:
    if db_row.is_failing:
        return Standing.FAILED
    if summary is None:
        return Standing.UNREAD
    if summary.active:
        return Standing.ACTIVE
    if extent.may_lack_running_ads:
        return Standing.UNREAD
    return Standing.QUIET if db_row.ads else Standing.NONE


def _fill_numbers(row: ListedDomain, db_row: Row[Any], summary: _Summary) -> None:
    row.checked_at = db_row.checked_at
    row.ads = db_row.ads
    row.running_ads = db_row.running_ads
    row.active = summary.active
    row.new = summary.new
    row.active_advertiser_count = summary.active_advertiser_count
    row.first_shown = summary.first_shown
    row.last_shown = summary.last_shown


def _fill_advertisers(
    row: ListedDomain, summary: _Summary, verdicts: _Verdicts, names: Mapping[str, str | None]
) -> None:
    def verdict_of(advertiser_id: str | None) -> Verdict | None:
        stored_verdict = None
        if advertiser_id and advertiser_id in verdicts:
            stored_verdict = Verdict(verdicts[advertiser_id].verdict)
        # The proof concerns the most active advertiser. Any other that is passed in has a stored
        # verdict, which takes precedence.
        return effective_verdict(stored_verdict, is_proven=summary.is_own_account)

    # Show the largest active "somebody else" as a warning, or else the most active advertiser.
    row.advertiser_id = summary.advertiser_id
    row.advertiser = summary.name
    for reviewed in verdicts.values():
        is_active_somebody_else = bool(reviewed.active)
        if is_active_somebody_else:
            row.advertiser_id = reviewed.advertiser_id
            row.advertiser = reviewed.name
            row.active_of_other = reviewed.active
            break
    row.verdict = verdict_of(row.advertiser_id)

    largest_id = summary.advertiser_id
    if largest_id and largest_id != row.advertiser_id:
        row.largest = LargestAdvertiser(largest_id, summary.name, verdict_of(largest_id))

    unreviewed_ids = _unreviewed_ids(summary, verdicts)
    row.unreviewed = len(unreviewed_ids)
    row.unreviewed_ids = tuple(unreviewed_ids[:MAX_NAMES])
    row.unreviewed_names = tuple(names.get(key) or key for key in row.unreviewed_ids)


def read_countries(
    connection: Connection, rows: Sequence[ListedDomain]
) -> Mapping[str, Sequence[str]]:
    """Return the countries where each row's ads were shown, as far as that was looked up."""
    names = [row.domain.name for row in rows if row.ads]
    countries: dict[str, Sequence[str]] = {}
    for start in range(0, len(names), _COUNTRY_BATCH_SIZE):
        batch = names[start : start + _COUNTRY_BATCH_SIZE]
        query = t"""
            SELECT given.domain, array_agg(DISTINCT country ORDER BY country)
            FROM unnest(CAST({batch} AS text[])) AS given (domain)
            CROSS JOIN LATERAL (
                SELECT DISTINCT countries FROM ad_content
                WHERE domain = given.domain AND countries IS NOT NULL
            ) country_sets
            CROSS JOIN unnest(country_sets.countries) AS country
            GROUP BY given.domain
        """
        countries.update(dict(run_sql(connection, query, plan_once=True).all()))
    return countries


def with_countries(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    """Return the rows with the result of `read_countries`."""
    countries = read_countries(connection, rows)
    return [replace(row, countries=countries.get(row.domain.name, ())) for row in rows]


def with_unique_names(
    connection: Connection, rows: Sequence[ListedDomain]
) -> Sequence[ListedDomain]:
    """Return the rows with labels that distinguish advertisers of the same name."""
    ids = {row.advertiser_id for row in rows if row.advertiser_id}
    ids |= {row.unreviewed_ids[0] for row in rows if row.unreviewed_ids}
    ids |= {row.largest.advertiser_id for row in rows if row.largest}
    labels = read_disambiguated_names(connection, ids)
    return [replace(row, unique_names=labels) for row in rows]

"""Build the rows of a domain list's table, with a few queries for any number of domains.

A row combines a domain's stored summary (see `lists.summary`) with the viewer's verdicts, which say
whether an advertiser is the domain's own account, a partner or "somebody else". Its numbers are as
of the domain's last complete check; see `lists.summary` for which ads count as active.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.catalogue.extent import EXTENT_COLUMNS, JOIN_COUNT_SQL, Extent, extents_of
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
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
"""A row names at most this many unreviewed advertisers."""
_COUNTRY_BATCH_SIZE = 500

FROM_LIST_DOMAINS_SQL = t"""
FROM list_domains listed
LEFT JOIN domains ON domains.domain = listed.domain
{JOIN_SUMMARY_SQL}
{JOIN_COUNT_SQL}
"""
# `checked_at` is the time of the last complete check, and `attempted_at` that of any check.
# `has_failed` looks only at the latest check, so a newer running or complete check resets it.
ROW_STATE_COLUMNS = t"""
listed.domain, listed.is_rival,
domains.checked_at, domains.attempted_at, domains.ads, {LACKS_SUMMARY_SQL} AS is_missing,
-- PostgreSQL hashes these subqueries once. Until its statistics know of a list that has just grown,
-- it would run a join as a nested loop over all unfinished checks for each domain.
listed.domain IN (SELECT domain FROM fetches WHERE state = 'active') AS is_running,
listed.domain IN (SELECT domain FROM stopped_checks) AS is_asking,
domains.attempted_at IS DISTINCT FROM domains.checked_at AND (
    SELECT state IN ('failed', 'partial') AND NOT needs_consent FROM fetches
    WHERE domain = listed.domain ORDER BY id DESC LIMIT 1
) IS true AS has_failed
"""


class Standing(StrEnum):
    """The status of a domain's ads and checks. Each domain has exactly one."""

    ACTIVE = "active"
    QUIET = "quiet"
    """It has ads, but none was shown in the 30 days before its last check."""
    NONE = "none"
    """The archive has no ads."""
    FAILED = "failed"
    """Its last check failed or was incomplete."""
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
    attempted_at: datetime | None = None
    is_running: bool = False
    """Whether a check is in progress."""
    is_asking: bool = False
    """Whether its check stopped at a spending limit, and needs a user's agreement to continue."""
    active: int | None = None
    """The number of active ads, out of `ads` in total."""
    ads: int | None = None
    advertiser_id: str | None = None
    """The advertiser to show: an active "somebody else" if any, else the most active one."""
    advertiser: str | None = None
    payers: int = 0
    """The number of advertisers with active ads."""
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
    twins: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    """Unambiguous labels, by ID, for advertisers that share their name with another."""
    is_rival: bool = False
    largest: LargestAdvertiser | None = None
    """The advertiser with the most active ads, if it differs from `advertiser_id`."""
    running_ads: int | None = None
    """The number of ads shown within 3 days of the check. It is unrelated to `is_running`."""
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
    def is_partly_read(self) -> bool:
        """Whether the domain is known to have ads, although no check is complete."""
        return self.extent.is_partial and self.checked_at is None

    @property
    def is_uncounted(self) -> bool:
        """Whether it has active ads, but it is not known if any of them are running."""
        may_be_running = self.running_ads == 0 and self.extent.may_lack_running_ads
        return self.standing is Standing.ACTIVE and (self.running_ads is None or may_be_running)

    @property
    def largest_label(self) -> str | None:
        """The display name of the advertiser with the most active ads."""
        if self.largest is None:
            return self.payer_label
        largest_id = self.largest.advertiser_id
        return self.twins.get(largest_id) or sanitise_text(self.largest.name) or largest_id

    @property
    def payer_label(self) -> str | None:
        """The display name of `advertiser_id`."""
        return (
            self.twins.get(self.advertiser_id or "")
            or sanitise_text(self.advertiser)
            or self.advertiser_id
        )

    @property
    def unreviewed_label(self) -> str:
        """The display name of the newest unreviewed advertiser."""
        return self.twins.get(self.unreviewed_ids[0]) or sanitise_text(self.unreviewed_names[0])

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
    return ListRows(db_rows[0].now if db_rows else None, _build_rows(connection, db_rows, viewer))


def read_some_rows(
    connection: Connection, list_id: int, viewer: int, domains: Sequence[str]
) -> Sequence[ListedDomain]:
    """Like `read_list_rows`, but only for the given domains and in their order."""
    query = t"{_rows_sql(list_id)} AND listed.domain = ANY(CAST({domains} AS text[]))"
    by_name = {row.domain: row for row in run_sql(connection, query)}
    return _build_rows(connection, [by_name[name] for name in domains], viewer)


def _rows_sql(list_id: int) -> Template:
    """Return a query with one row for each domain of a list. It ends in its WHERE clause."""
    # In a summary, `advertiser_id` has the most active ads, and `own` says whether it is proven to
    # be the domain's own account. `strangers` are the active advertisers without such proof.
    return t"""
        SELECT {ROW_STATE_COLUMNS}, now() AS now, summary.active, summary.new, summary.payers,
            summary.own,
            summary.strangers, summary.first_shown, summary.last_shown, summary.advertiser_id,
            {EXTENT_COLUMNS},
            (SELECT name FROM advertisers WHERE advertiser_id = summary.advertiser_id) AS name
        {FROM_LIST_DOMAINS_SQL}
        WHERE listed.list_id = {list_id}
    """


def _read_verdicts(
    connection: Connection, domains: list[str], viewer: int | None
) -> Sequence[Row[Any]]:
    is_wanted = t"domain = ANY(CAST({domains} AS text[]))"
    # One row per advertiser with a verdict, largest first. `active` is counted only for somebody
    # else.
    query = t"""
        SELECT domain, advertiser_id, verdict, advertisers.name,
            CASE verdict WHEN {WARNING_VERDICT} THEN {ACTIVE_ADS} END AS active
        FROM ({viewer_verdicts_sql(is_wanted, viewer)}) verdicts_seen
        JOIN domain_advertisers advertiser USING (domain, advertiser_id)
        JOIN domains USING (domain)
        JOIN advertisers USING (advertiser_id)
        ORDER BY domain, advertiser.ads DESC, advertiser_id
    """
    return run_sql(connection, query).all()


def _build_rows(
    connection: Connection, result_rows: Sequence[Row[Any]], viewer: int | None
) -> Sequence[ListedDomain]:
    db_rows = as_named_tuples(result_rows)
    # A database row doubles as its domain's summary. Missing or stale summaries are computed now.
    summaries: dict[str, Row[Any] | ListRowSummary] = {
        row.domain: row for row in db_rows if row.checked_at
    }
    if missing := [row.domain for row in db_rows if row.is_missing]:
        summaries |= {summary.domain: summary for summary in summarise(connection, missing)}
    verdicts: dict[str, dict[str, Row[Any]]] = {domain: {} for domain in summaries}
    for verdict in as_named_tuples(_read_verdicts(connection, list(summaries), viewer)):
        verdicts[verdict.domain][verdict.advertiser_id] = verdict
    ids = [
        advertiser_id
        for domain, summary in summaries.items()
        for advertiser_id in _unreviewed_ids(summary, verdicts[domain])[:MAX_NAMES]
    ]
    query = t"""
        SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(CAST({ids} AS text[]))
    """
    names: dict[str, str | None] = dict(run_sql(connection, query).all())
    extents = extents_of(connection, db_rows)
    return [
        _checked_row(
            row, summaries[row.domain], verdicts[row.domain], names, extent=extents[row.domain]
        )
        if row.checked_at
        else _unchecked_row(row, extents[row.domain])
        for row in db_rows
    ]


def domains_of_list(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return a list's sorted domains, for operators: no permission is needed. Raises: NotFound."""
    if run_sql(connection, t"SELECT id FROM lists WHERE id = {list_id}").scalar() is None:
        raise NotFound(f"there is no list {list_id}")
    query = t"SELECT domain FROM list_domains WHERE list_id = {list_id} ORDER BY domain"
    return list(map(DomainName, run_sql(connection, query).scalars()))


def backlog_of_list(connection: Connection, list_id: int) -> Backlog:
    """Return the backlog of a list's ads whose text or picture is still to be read."""
    with_backlog = t"""
        SELECT domain FROM list_domains WHERE list_id = {list_id} AND domain IN (
            SELECT domain FROM preview_backlog
            UNION SELECT domain FROM ad_content WHERE to_transcribe AND picture IS NOT NULL
        )
    """
    return read_backlog(connection, run_sql(connection, with_backlog).scalars().all())


def domains_shown_in(connection: Connection, list_id: int, country: str) -> frozenset[str]:
    """Return the domains of a list with ads that were seen in a country."""
    query = t"""
        SELECT domain FROM list_domains WHERE list_id = {list_id} AND EXISTS (
            SELECT FROM ad_content
            WHERE ad_content.domain = list_domains.domain AND countries IS NOT NULL
                AND {country} = ANY(countries)
            OFFSET 0
        )
    """
    return frozenset(run_sql(connection, query).scalars())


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
            ) sets, unnest(sets.countries) AS country
            GROUP BY given.domain
        """
        countries.update(dict(run_sql(connection, query).all()))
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
    return [replace(row, twins=labels) for row in rows]


def _unchecked_row(row: Row[Any], extent: Extent) -> ListedDomain:
    return ListedDomain(
        DomainName(row.domain),
        _domain_status(row, extent, 0),
        attempted_at=row.attempted_at,
        is_running=row.is_running,
        is_asking=row.is_asking,
        is_rival=row.is_rival,
        extent=extent,
    )


def _unreviewed_ids(
    summary: Row[Any] | ListRowSummary, verdicts: Mapping[str, Row[Any]]
) -> Sequence[str]:
    return [advertiser_id for advertiser_id in summary.strangers if advertiser_id not in verdicts]


def _checked_row(
    row: Row[Any],
    summary: Row[Any] | ListRowSummary,
    verdicts: Mapping[str, Row[Any]],
    names: Mapping[str, str | None],
    *,
    extent: Extent,
) -> ListedDomain:
    # Show the largest active "somebody else" as a warning, or else the most active advertiser.
    somebody_else = next((verdict for verdict in verdicts.values() if verdict.active), None)
    advertiser = somebody_else or summary
    unreviewed = _unreviewed_ids(summary, verdicts)

    def verdict_of(advertiser_id: str | None) -> Verdict | None:
        stored = verdicts.get(advertiser_id or "")
        return effective_verdict(Verdict(stored.verdict) if stored else None, is_proven=summary.own)

    largest = None
    if summary.advertiser_id and summary.advertiser_id != advertiser.advertiser_id:
        largest_id = summary.advertiser_id
        largest = LargestAdvertiser(largest_id, summary.name, verdict_of(largest_id))
    return ListedDomain(
        DomainName(row.domain),
        _domain_status(row, extent, summary.active),
        extent=extent,
        checked_at=row.checked_at,
        attempted_at=row.attempted_at,
        is_running=row.is_running,
        is_asking=row.is_asking,
        is_rival=row.is_rival,
        active=summary.active,
        running_ads=row.running_ads,
        ads=row.ads,
        advertiser_id=advertiser.advertiser_id,
        advertiser=advertiser.name,
        payers=summary.payers,
        verdict=verdict_of(advertiser.advertiser_id),
        largest=largest,
        active_of_other=somebody_else.active if somebody_else else None,
        first_shown=summary.first_shown,
        last_shown=summary.last_shown,
        new=summary.new,
        unreviewed=len(unreviewed),
        unreviewed_names=tuple(names.get(key) or key for key in unreviewed[:MAX_NAMES]),
        unreviewed_ids=tuple(unreviewed[:MAX_NAMES]),
    )


def _domain_status(row: Row[Any], extent: Extent, active: int) -> Standing:
    if row.has_failed:
        return Standing.FAILED
    if row.checked_at is None or (extent.may_lack_running_ads and not active):
        return Standing.UNREAD
    if active:
        return Standing.ACTIVE
    return Standing.QUIET if row.ads else Standing.NONE

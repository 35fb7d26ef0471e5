"""Turn the rows of a list's table into records: one for each domain, with every figure by name.

The list's file and the API both send these records. They are built from the rows and the daily
counts that the list's page shows, so the three cannot differ.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any, NamedTuple

from sqlalchemy import Connection

from ppcfetch.brand_alerts.mentions import Mention
from ppcfetch.catalogue.extent import EXTENT_FIELDS
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.choice import RowChoice, filter_and_sort
from ppcfetch.lists.roles import Roles, read_roles
from ppcfetch.lists.rows import ListedDomain, read_countries, read_list_rows, read_some_rows
from ppcfetch.news.queries.takedowns import read_takedowns
from ppcfetch.reports.offer_coverage import OfferCoverage, read_offer_coverage
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_changes import PeriodChanges, read_found_mentions, read_period_changes
from ppcfetch.reports.period_counts import PeriodCounts, read_period_counts
from ppcfetch.reports.period_texts import read_main_offer_texts
from ppcfetch.reports.report import MAX_COMPARED
from ppcfetch.watches.known_days import read_known_days

RECORD_COLUMNS = (
    "domain",
    "state",
    "payer",
    "whose_account",
    "active_advertisers",
    "active",
    "ads",
    "active_of_other",
    "countries",
    "first_shown",
    "last_shown",
    "checked_at",
    "new",
    "unreviewed",
    "unreviewed_advertisers",
    "payer_id",
    "unreviewed_ids",
    "role",
    "taken_down_on",
    "running_ads",
    "average_running_ads",
    "average_running_ads_before",
    *EXTENT_FIELDS,
    "are_offers_compared",
    "ads_in_period",
    "words_known",
    "known_until",
    "from",
    "to",
    "running_ads_at_start",
    "is_start_minimum",
    "running_ads_at_end",
    "is_end_minimum",
    "running_ads_remark",
    "main_offers",
    "changes",
)
"""The keys of a record, in the order of the file's columns."""


@dataclass(frozen=True, slots=True)
class _PeriodFigures:
    """What a list's domains did in a period, by domain name. Without a period, all are empty."""

    period: ReportPeriod | None = None
    counts: Mapping[str, PeriodCounts] = field(default_factory=dict)
    coverages: Mapping[str, OfferCoverage] = field(default_factory=dict)
    main_offers: Mapping[str, str] = field(default_factory=dict)
    changes: Mapping[str, PeriodChanges] = field(default_factory=dict)


class ListRecord(NamedTuple):
    """One domain of a list."""

    row: ListedDomain
    values: dict[str, Any]
    """Its figures under the keys of `RECORD_COLUMNS`. Unknown values are None."""
    changes: PeriodChanges | None
    counts: PeriodCounts


def read_list_records(
    connection: Connection,
    choice: RowChoice,
    viewer: int,
    period: ReportPeriod | None,
    *,
    is_over: bool = False,
    with_mentions: bool = True,
) -> Iterator[ListRecord]:
    """Return the record of each chosen row of a list, on any page.

    The averages, the first and last count, the changes and all about offers need a `period`.
    `is_over` says whether that has ended in the reader's time zone. Without `with_mentions`, the
    changes leave out the rivals that name a client, which only the list's editors may see.
    """
    list_id = choice.list_id
    rows = filter_and_sort(connection, read_list_rows(connection, list_id, viewer).rows, choice)
    figures = _PeriodFigures()
    if period:
        roles = read_roles(connection, list_id)
        mentions = read_found_mentions(connection, list_id, period, viewer) if with_mentions else ()
        domains = [row.domain for row in rows]
        figures = _read_figures(
            connection, domains, roles, period, viewer=viewer, is_over=is_over, mentions=mentions
        )
    return _build_records(connection, rows, figures)


def read_page_of_records(
    connection: Connection,
    list_id: int,
    viewer: int,
    period: ReportPeriod,
    *,
    is_over: bool,
    start: int,
    count: int,
) -> list[ListRecord]:
    """Return `count` records from position `start`, by name and with clients before rivals.

    They equal those of `read_list_records`, but the list's other domains are not read.
    """
    roles = read_roles(connection, list_id, start=start, count=count)
    domains = [*roles.clients, *roles.rivals]
    rows = read_some_rows(connection, list_id, viewer, [domain.name for domain in domains])
    # Only the first domains of the whole list have offers and changes, on whichever page they are.
    compared = domains[: max(0, MAX_COMPARED - start)]
    clients = len(roles.clients)
    compared_roles = Roles(clients=compared[:clients], rivals=compared[clients:])
    mentions = read_found_mentions(connection, list_id, period, viewer)
    figures = _read_figures(
        connection,
        domains,
        compared_roles,
        period,
        viewer=viewer,
        is_over=is_over,
        mentions=mentions,
    )
    return list(_build_records(connection, rows, figures))


def _read_figures(
    connection: Connection,
    domains: Sequence[DomainName],
    roles: Roles,
    period: ReportPeriod,
    *,
    viewer: int,
    is_over: bool,
    mentions: Sequence[Mention],
) -> _PeriodFigures:
    """Return the counts of `domains`, and the offers and changes of the first ones of `roles`."""
    compared = compared_domains(roles)
    known_days = read_known_days(connection, list(map(str, compared)), period.first, period.last)
    return _PeriodFigures(
        period=period,
        counts=read_period_counts(connection, domains, period, is_over=is_over),
        coverages=read_offer_coverage(connection, compared, period, known_days),
        main_offers=read_main_offer_texts(connection, roles, period, viewer),
        changes=read_period_changes(
            connection,
            roles,
            period,
            viewer,
            is_over=is_over,
            mentions=mentions,
            known_days=known_days,
        ),
    )


def _build_records(
    connection: Connection, rows: Sequence[ListedDomain], figures: _PeriodFigures
) -> Iterator[ListRecord]:
    domains = [row.domain for row in rows]
    countries = read_countries(connection, rows)
    takedowns = {event.domain.name: event.day for event in read_takedowns(connection, domains)}

    def build_record(row: ListedDomain) -> ListRecord:
        name = row.domain.name
        values = _build_values(row, countries.get(name, ()), takedowns.get(name), figures)
        counts = figures.counts.get(name, PeriodCounts())
        return ListRecord(row, values, figures.changes.get(name), counts)

    return map(build_record, rows)


def _build_values(
    row: ListedDomain,
    countries: Sequence[str],
    taken_down_on: date | None,
    figures: _PeriodFigures,
) -> dict[str, Any]:
    name, extent, period = row.domain.name, row.extent, figures.period
    counts = figures.counts.get(name, PeriodCounts())
    ads_in_period, words_known, are_offers_compared = figures.coverages.get(
        name, (None, None, None)
    )
    active_advertisers: int | None = row.active_advertiser_count
    if row.checked_at is None:
        # Before the first check, these counts are unknown rather than zero.
        active_advertisers = ads_in_period = words_known = None

    whose_account = None
    if row.advertiser_id:
        whose_account = row.verdict or "unknown"

    first_day = last_day = None
    if period:
        first_day, last_day = period.first, period.last
    changes = figures.changes.get(name)

    return {
        "domain": name,
        "state": row.standing,
        "payer": row.advertiser or row.advertiser_id,
        "whose_account": whose_account,
        "active_advertisers": active_advertisers,
        "active": row.active,
        "ads": row.ads,
        "active_of_other": row.active_of_other,
        "countries": countries,
        "first_shown": _day_of(row.first_shown),
        "last_shown": _day_of(row.last_shown),
        "checked_at": extent.time_of_count(row.checked_at),
        "new": row.new,
        "unreviewed": row.unreviewed,
        "unreviewed_advertisers": row.unreviewed_names,
        "payer_id": row.advertiser_id,
        "unreviewed_ids": row.unreviewed_ids,
        "role": row.role,
        "taken_down_on": taken_down_on,
        "running_ads": extent.running_ads,
        "average_running_ads": counts.average_running_ads,
        "average_running_ads_before": counts.average_running_ads_before,
        "running_ads_at_start": counts.running_ads_at_start,
        "is_start_minimum": counts.is_start_minimum,
        "running_ads_at_end": counts.running_ads_at_end,
        "is_end_minimum": counts.is_end_minimum,
        "running_ads_remark": counts.running_ads_remark,
        **extent.fields,  # The `EXTENT_FIELDS`, which say whether checks have missed ads.
        "are_offers_compared": are_offers_compared,
        "ads_in_period": ads_in_period,
        "words_known": words_known,  # Those of `ads_in_period` whose text was read.
        "known_until": extent.known_until,
        "from": first_day,
        "to": last_day,
        "main_offers": figures.main_offers.get(name),
        "changes": list(changes.texts) if changes else None,
    }


def _day_of(moment: datetime | None) -> date | None:
    return archive_day(moment) if moment else None

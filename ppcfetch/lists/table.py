"""Read one page of a domain list's table, and the totals over all its rows, for the list's page.

Normally the database counts and sorts the domains' cached summaries, and only the page's rows are
built. For a text search, a sort by advertiser or verdict, or while a summary is missing, all rows
are built and filtered in Python. A test keeps both paths equal.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import IS_LOWER_BOUND_SQL, MAY_LACK_RUNNING_ADS_SQL
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.lists.choice import RowChoice, Sort, Tab, filter_and_sort, is_in_tab
from ppcfetch.lists.rows import (
    FROM_LIST_DOMAINS_SQL,
    ROW_STATE_COLUMNS,
    ListedDomain,
    ListRows,
    Standing,
    read_list_rows,
    read_some_rows,
    with_countries,
    with_unique_names,
)
from ppcfetch.news.grouping.ranking import WARNING_VERDICT
from ppcfetch.verdicts.store import viewer_verdicts_sql

LIST_PAGE_SIZE = 100
"""The number of rows per page."""
RATE_SAMPLE_PERIOD = timedelta(minutes=10)
"""The checks that ended within this time are used to estimate how long the others will take."""

_TAB_FILTERS = {
    Tab.ALL: t"true",
    Tab.ACTIVE: t"NOT has_failed AND active > 0",
    Tab.RUNNING: t"NOT has_failed AND running_ads > 0",
    Tab.OTHERS: t"is_warning",
    Tab.UNREVIEWED: t"unreviewed > 0",
    Tab.NEW: t"new > 0",
    Tab.QUIET: t"NOT (has_failed OR may_lack_running_ads) AND active = 0 AND ads > 0",
    Tab.NONE: t"NOT (has_failed OR may_lack_running_ads) AND active = 0 AND ads = 0",
    Tab.FAILED: t"has_failed",
    Tab.UNREAD: t"NOT has_failed AND (checked_at IS NULL OR may_lack_running_ads AND active = 0)",
}
_SORT_COLUMNS = {
    Sort.DOMAIN: [t"domain"],
    Sort.UNREVIEWED: [t"unreviewed", t"new", t"active"],
    Sort.NEW: [t"new"],
    Sort.ACTIVE: [t"active"],
    Sort.RUNNING: [t"running_ads"],
    Sort.ADS: [t"CASE WHEN checked_at IS NOT NULL THEN ads END"],
    Sort.SINCE: [t"first_shown"],
    Sort.LAST: [t"last_shown"],
}
_TAB_COUNTS_SQL = join_sql(
    t", ", [t"count(*) FILTER (WHERE {condition})" for condition in _TAB_FILTERS.values()]
)


@dataclass(frozen=True, slots=True)
class Totals:
    """How many domains of a list are in which state."""

    now: datetime | None
    tabs: Mapping[Tab, int]
    unreviewed: int
    """Unreviewed advertisers, each counted once for every client domain that it advertises."""
    running: int
    """Domains that are being checked."""
    unread: int
    """Domains without a complete check."""
    outdated: int
    """Domains that are due for a check, because they have no complete one or it is too old."""
    oldest: datetime | None
    """When the least recently checked domain completed its last check."""
    ended: int
    """Checks that ended within `RATE_SAMPLE_PERIOD`, the earliest of them at `ended_since`."""
    ended_since: datetime | None
    uncounted: int = 0
    """Domains with active ads, for which it is not known whether any of them are running."""
    partly_read: int = 0
    """The `unread` domains that are known to have ads."""
    lower_bounds: int = 0
    """Domains whose counts are minimums, although they have a complete check."""


@dataclass(frozen=True, slots=True)
class ListTable:
    """One page of a list's rows, with the totals of the whole list."""

    rows: Sequence[ListedDomain]
    count: int
    """The number of rows that match the filter, on all pages."""
    totals: Totals


def read_table(
    connection: Connection,
    choice: RowChoice,
    viewer: int,
    window: timedelta,
    *,
    count: int = LIST_PAGE_SIZE,
) -> ListTable:
    """Return a page of `count` rows. `window` is the age at which a domain's check is outdated."""
    # For a long list Postgres would JIT-compile the query, which takes far longer than running it.
    run_sql(connection, t"SET LOCAL jit = off")
    start = (choice.page - 1) * count
    # The fast path: count, filter and sort in SQL.
    if choice.sort in _SORT_COLUMNS and not choice.text:
        result = _read_totals_and_page(connection, choice, viewer, window, start=start, count=count)
        now, is_missing, tab_counts, *other_totals, domains = result
        if not is_missing:
            totals = Totals(now, dict(zip(_TAB_FILTERS, tab_counts, strict=True)), *other_totals)
            rows = read_some_rows(connection, choice.list_id, viewer, domains) if domains else ()
            return ListTable(_with_details(connection, rows), totals.tabs[choice.tab], totals)
    # The slow path: build all rows, and do the same in Python.
    full_list = read_list_rows(connection, choice.list_id, viewer)
    rows = filter_and_sort(connection, full_list.rows, choice)
    page = _with_details(connection, rows[start : start + count])
    return ListTable(page, len(rows), totals_of(full_list, window))


def _read_totals_and_page(
    connection: Connection,
    choice: RowChoice,
    viewer: int,
    window: timedelta,
    *,
    start: int,
    count: int,
) -> Row[*tuple[Any, ...]]:
    direction = t"DESC" if choice.is_descending else t"ASC"
    order = join_sql(t", ", [t"{key} {direction} NULLS LAST" for key in _SORT_COLUMNS[choice.sort]])
    is_listed = t"domain IN (SELECT domain FROM list_domains WHERE list_id = {choice.list_id})"
    # Returns a single row: the fields of `Totals` in order, whether any summary is missing, and the
    # page's domains. `lists.rows` explains `ROW_STATE_COLUMNS`.
    query = t"""
        WITH reviews AS (
            -- The advertisers that have a verdict for the viewer, and those marked as somebody
            -- else.
            SELECT domain, array_agg(advertiser_id) AS reviewed,
                array_agg(advertiser_id) FILTER (WHERE verdict = {WARNING_VERDICT}) AS others
            FROM ({viewer_verdicts_sql(is_listed, viewer)}) seen
            GROUP BY domain
        ), table_rows AS MATERIALIZED (
            SELECT {ROW_STATE_COLUMNS}, running_ads, active, new, first_shown, last_shown,
                domains.total_lower,
                {IS_LOWER_BOUND_SQL} AS is_lower_bound,
                {MAY_LACK_RUNNING_ADS_SQL} AS may_lack_running_ads,
                -- Active advertisers are proven own accounts (`namesakes`) or third parties
                -- (`strangers`).
                others && strangers OR others && namesakes AS is_warning,
                -- Third parties without a verdict are unreviewed, except at a rival. `&&` means
                -- overlap.
                CASE WHEN listed.is_rival AND strangers IS NOT NULL THEN 0
                    WHEN reviewed && strangers
                    THEN (SELECT count(*) FROM unnest(strangers) AS id WHERE id <> ALL(reviewed))
                    ELSE cardinality(strangers)
                END AS unreviewed
            {FROM_LIST_DOMAINS_SQL}
            LEFT JOIN reviews ON reviews.domain = listed.domain
            WHERE listed.list_id = {choice.list_id}
        )
        SELECT now() AS now, bool_or(is_missing) AS is_missing, ARRAY[{_TAB_COUNTS_SQL}] AS tabs,
            CAST(coalesce(sum(unreviewed), 0) AS bigint) AS unreviewed,
            count(*) FILTER (WHERE is_running) AS running,
            count(*) - count(checked_at) AS unread,
            count(*) FILTER (
                WHERE NOT (is_running OR has_failed)
                    AND NOT (is_asking AND attempted_at > (SELECT now() - {window}))
                    AND coalesce(checked_at <= (SELECT now() - {window}), true)
            ) AS outdated,
            min(checked_at) AS oldest,
            count(*) FILTER (WHERE attempted_at >= (SELECT now() - {RATE_SAMPLE_PERIOD})) AS ended,
            min(attempted_at) FILTER (WHERE attempted_at >= (SELECT now() - {RATE_SAMPLE_PERIOD}))
                AS ended_since,
            count(checked_at) FILTER (
                WHERE NOT has_failed AND active > 0
                    AND (running_ads IS NULL OR running_ads = 0 AND may_lack_running_ads)
            ) AS uncounted,
            count(*) FILTER (WHERE checked_at IS NULL AND (ads > 0 OR total_lower > 0))
                AS partly_read,
            count(checked_at) FILTER (WHERE is_lower_bound) AS lower_bounds,
            ARRAY(
                SELECT domain FROM table_rows WHERE {_TAB_FILTERS[choice.tab]}
                ORDER BY {order}, domain OFFSET {start} LIMIT {count}
            ) AS domains
        FROM table_rows
    """
    return run_sql(connection, query).one()


def _with_details(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    return with_unique_names(connection, with_countries(connection, rows))


def totals_of(full_list: ListRows, window: timedelta = timedelta.max) -> Totals:
    """Compute a list's totals in Python from all its rows. `window` is as in `read_table`."""
    now, rows = full_list.now, full_list.rows

    def age(then: datetime) -> timedelta:
        return (now or then) - then

    def is_outdated(row: ListedDomain) -> bool:
        stopped_recently = row.is_asking and row.attempted_at and age(row.attempted_at) < window
        if row.is_running or row.standing is Standing.FAILED or stopped_recently:
            return False
        return row.checked_at is None or age(row.checked_at) >= window

    recent_ends = [
        row.attempted_at
        for row in rows
        if row.attempted_at and age(row.attempted_at) <= RATE_SAMPLE_PERIOD
    ]
    return Totals(
        now=now,
        tabs={tab: sum(is_in_tab(row, tab) for row in rows) for tab in Tab},
        unreviewed=sum(row.to_decide or 0 for row in rows),
        running=sum(row.is_running for row in rows),
        unread=sum(row.checked_at is None for row in rows),
        outdated=sum(is_outdated(row) for row in rows),
        oldest=min((row.checked_at for row in rows if row.checked_at), default=None),
        ended=len(recent_ends),
        ended_since=min(recent_ends, default=None),
        uncounted=sum(row.is_uncounted for row in rows),
        partly_read=sum(row.is_partly_read for row in rows),
        lower_bounds=sum(row.extent.is_lower_bound for row in rows if row.checked_at),
    )

"""Read one page of a domain list's table, and the totals over all its rows, for the list's page.

A user opens a list of 10,000 domains, and sees 100 rows under tabs that each show a count. Building
every row just to count and sort them is slow, so there are two ways to read the table:

- Normally the database counts and sorts the domains' cached summaries (see `lists.summary`), and
  only the page's rows are built.
- For a text search, a sort by advertiser or verdict, or while a summary is missing, all rows are
  built, and Python filters, sorts and counts them.

Each rule therefore exists in SQL and in Python. A test keeps the two equal.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from datetime import datetime, timedelta
from string.templatelib import Template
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
RATE_SAMPLE_PERIOD = timedelta(minutes=10)
"""The checks that ended within this time are used to estimate how long the others will take."""

# Conditions and sort keys on `_table_rows_sql`. `lists.choice` has the same rules in Python.
_TAB_FILTERS = {
    Tab.ALL: t"true",
    Tab.ACTIVE: t"NOT is_failing AND active > 0",
    Tab.RUNNING: t"NOT is_failing AND running_ads > 0",
    Tab.OTHERS: t"is_warning",
    Tab.UNREVIEWED: t"to_decide > 0",
    Tab.NEW: t"new > 0",
    Tab.QUIET: t"NOT (is_failing OR may_lack_running_ads) AND active = 0 AND ads > 0",
    Tab.NONE: t"NOT (is_failing OR may_lack_running_ads) AND active = 0 AND ads = 0",
    Tab.FAILED: t"is_failing",
    Tab.UNREAD: t"NOT is_failing AND (checked_at IS NULL OR (may_lack_running_ads AND active = 0))",
}
_SORT_COLUMNS = {
    Sort.DOMAIN: [t"domain"],
    Sort.UNREVIEWED: [t"to_decide", t"new", t"active"],
    Sort.NEW: [t"new"],
    Sort.ACTIVE: [t"active"],
    Sort.RUNNING: [t"running_ads"],
    Sort.ADS: [t"CASE WHEN checked_at IS NOT NULL THEN ads END"],
    Sort.SINCE: [t"first_shown"],
    Sort.LAST: [t"last_shown"],
}


@dataclass(frozen=True, slots=True)
class Totals:
    """How many domains of a list are in which state."""

    now: datetime | None
    """The database's time. It may be None if the list is empty."""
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
    to_retry: int = 0
    """Failing domains that are not being checked."""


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
    start = (choice.page - 1) * count

    if choice.sort in _SORT_COLUMNS and not choice.text:
        result = _read_totals_and_page(connection, choice, viewer, window, start=start, count=count)
        if not result.lacks_summary:
            totals = _totals_from_row(result)
            page: Sequence[ListedDomain] = ()
            if result.page_domains:
                page = read_some_rows(connection, choice.list_id, viewer, result.page_domains)
            return ListTable(_with_details(connection, page), totals.tabs[choice.tab], totals)

    full_list = read_list_rows(connection, choice.list_id, viewer)
    matches = filter_and_sort(connection, full_list.rows, choice)
    page = matches[start : start + count]
    return ListTable(_with_details(connection, page), len(matches), totals_of(full_list, window))


def _read_totals_and_page(
    connection: Connection,
    choice: RowChoice,
    viewer: int,
    window: timedelta,
    *,
    start: int,
    count: int,
) -> Row[*tuple[Any, ...]]:
    """Return a single row with the fields of `Totals`, and the domains on the chosen page."""
    direction = t"DESC" if choice.is_descending else t"ASC"
    sort_keys = [t"{column} {direction} NULLS LAST" for column in _SORT_COLUMNS[choice.sort]]
    tab_counts = [t"count(*) FILTER (WHERE {condition})" for condition in _TAB_FILTERS.values()]
    # As subqueries, these times are computed once instead of for every row.
    window_start = t"(SELECT now() - {window})"
    sample_start = t"(SELECT now() - {RATE_SAMPLE_PERIOD})"
    totals_and_page = t"""
        WITH {_table_rows_sql(choice.list_id, viewer)}
        SELECT now() AS now,
            bool_or(lacks_summary) AS lacks_summary,
            ARRAY[{join_sql(t", ", tab_counts)}] AS tab_counts,
            CAST(coalesce(sum(to_decide), 0) AS bigint) AS unreviewed,
            count(*) FILTER (WHERE is_being_checked) AS running,
            count(*) - count(checked_at) AS unread,
            count(*) FILTER (
                WHERE NOT (is_being_checked OR is_failing)
                    -- The check has not recently stopped to ask whether it may spend more.
                    AND NOT (awaits_agreement AND attempted_at > {window_start})
                    AND (checked_at IS NULL OR checked_at <= {window_start})
            ) AS outdated,
            min(checked_at) AS oldest,
            count(*) FILTER (WHERE attempted_at >= {sample_start}) AS ended,
            min(attempted_at) FILTER (WHERE attempted_at >= {sample_start}) AS ended_since,
            count(checked_at) FILTER (
                WHERE NOT is_failing AND active > 0
                    AND (running_ads IS NULL OR (running_ads = 0 AND may_lack_running_ads))
            ) AS uncounted,
            count(*) FILTER (WHERE checked_at IS NULL AND (ads > 0 OR total_lower > 0))
                AS partly_read,
            count(checked_at) FILTER (WHERE is_lower_bound) AS lower_bounds,
            count(*) FILTER (WHERE is_failing AND NOT is_being_checked) AS to_retry,
            ARRAY(
                SELECT domain FROM table_rows
                WHERE {_TAB_FILTERS[choice.tab]}
                ORDER BY {join_sql(t", ", sort_keys)}, domain
                OFFSET {start} LIMIT {count}
            ) AS page_domains
        FROM table_rows
    """
    return run_sql(connection, totals_and_page).one()


def _table_rows_sql(list_id: int, viewer: int) -> Template:
    """Return a WITH list that defines `table_rows`, which has one row for each domain of a list.

    Its columns are named after the attributes of `ListedDomain` and `Extent`. A summary has two
    arrays of active advertisers: `namesakes` are proven to be the domain's own accounts, and
    `strangers` are the rest. The operator `&&` tests whether two arrays overlap.
    """
    is_listed = t"domain IN (SELECT domain FROM list_domains WHERE list_id = {list_id})"
    return t"""
        reviews AS (
            SELECT domain,
                array_agg(advertiser_id) AS reviewed_ids,
                array_agg(advertiser_id) FILTER (WHERE verdict = {WARNING_VERDICT})
                    AS somebody_else_ids
            FROM ({viewer_verdicts_sql(is_listed, viewer)}) viewer_verdicts
            GROUP BY domain
        ), table_rows AS MATERIALIZED (
            SELECT {ROW_STATE_COLUMNS}, running_ads, active, new, first_shown, last_shown,
                domains.total_lower,  -- The archive says that it has at least this many ads.
                {IS_LOWER_BOUND_SQL} AS is_lower_bound,
                {MAY_LACK_RUNNING_ADS_SQL} AS may_lack_running_ads,
                -- Is any active advertiser marked as somebody else?
                (somebody_else_ids && summary.strangers)
                    OR (somebody_else_ids && summary.namesakes) AS is_warning,
                -- The strangers without a verdict. A rival's advertisers need no review.
                CASE
                    WHEN listed.is_rival AND summary.strangers IS NOT NULL THEN 0
                    WHEN reviewed_ids && summary.strangers THEN (
                        SELECT count(*) FROM unnest(summary.strangers) AS id
                        WHERE id <> ALL(reviewed_ids)
                    )
                    ELSE cardinality(summary.strangers)
                END AS to_decide
            {FROM_LIST_DOMAINS_SQL}
            LEFT JOIN reviews ON reviews.domain = listed.domain
            WHERE listed.list_id = {list_id}
        )
    """


def _totals_from_row(row: Row[*tuple[Any, ...]]) -> Totals:
    columns = row._asdict()
    columns["tabs"] = dict(zip(_TAB_FILTERS, row.tab_counts, strict=True))
    return Totals(**{field.name: columns[field.name] for field in fields(Totals)})


def _with_details(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    return with_unique_names(connection, with_countries(connection, rows))


def totals_of(full_list: ListRows, window: timedelta = timedelta.max) -> Totals:
    """Compute a list's totals in Python from all its rows. `window` is as in `read_table`."""
    now, rows = full_list.now, full_list.rows

    def age(then: datetime) -> timedelta:
        if now is None:  # Only an empty list has no time.
            return timedelta(0)
        return now - then

    def is_outdated(row: ListedDomain) -> bool:
        if row.is_being_checked or row.standing is Standing.FAILED:
            return False
        if row.awaits_agreement and row.attempted_at and age(row.attempted_at) < window:
            return False  # The check recently stopped to ask whether it may spend more.
        return row.checked_at is None or age(row.checked_at) >= window

    recent_ends = []
    for row in rows:
        if row.attempted_at and age(row.attempted_at) <= RATE_SAMPLE_PERIOD:
            recent_ends.append(row.attempted_at)
    return Totals(
        now=now,
        tabs={tab: sum(is_in_tab(row, tab) for row in rows) for tab in Tab},
        unreviewed=sum(row.to_decide or 0 for row in rows),
        running=sum(row.is_being_checked for row in rows),
        unread=sum(row.checked_at is None for row in rows),
        outdated=sum(is_outdated(row) for row in rows),
        oldest=min((row.checked_at for row in rows if row.checked_at), default=None),
        ended=len(recent_ends),
        ended_since=min(recent_ends, default=None),
        uncounted=sum(row.is_uncounted for row in rows),
        partly_read=sum(row.is_partly_read for row in rows),
        lower_bounds=sum(row.extent.is_lower_bound for row in rows if row.checked_at),
        to_retry=sum(row.needs_retry for row in rows),
    )

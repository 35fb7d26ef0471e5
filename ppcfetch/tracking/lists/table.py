"""One page of a list's table, and totals over all its rows.

The database counts and sorts stored summaries, so that only the rows of the page are built. To
compare names, or while a summary is missing, all rows are built. A test holds both ways equal.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.tracking.lists.choice import RowChoice, Sort, Tab, choose, is_in
from ppcfetch.tracking.lists.rows import (
    LISTED,
    STATE,
    ListedDomain,
    ListRows,
    Standing,
    read_list_rows,
    read_some_rows,
    with_countries,
    with_twins,
)
from ppcfetch.tracking.news.rows.ranking import WARNS
from ppcfetch.verdicts.store import seen_verdicts

PAGE = 100
"""Rows on a page."""
PACE_OF = timedelta(minutes=10)
"""How far back the present pace is measured."""

_TABS = {
    Tab.ALL: "true",
    Tab.ACTIVE: "NOT has_failed AND active > 0",
    Tab.RUNNING: "NOT has_failed AND running_ads > 0",
    Tab.OTHERS: "is_warning",
    Tab.UNREVIEWED: "unreviewed > 0",
    Tab.NEW: "new > 0",
    Tab.QUIET: "NOT has_failed AND active = 0 AND ads > 0",
    Tab.NONE: "NOT has_failed AND active = 0 AND ads = 0",
    Tab.FAILED: "has_failed",
    Tab.UNREAD: "NOT has_failed AND checked_at IS NULL",
}
_SORTS = {
    Sort.DOMAIN: ["domain"],
    Sort.UNREVIEWED: ["unreviewed", "new", "active"],
    Sort.NEW: ["new"],
    Sort.ACTIVE: ["active"],
    Sort.RUNNING: ["running_ads"],
    Sort.ADS: ["CASE WHEN checked_at IS NOT NULL THEN ads END"],
    Sort.SINCE: ["first_shown"],
    Sort.LAST: ["last_shown"],
}
_COUNTS = ", ".join(f"count(*) FILTER (WHERE {condition})" for condition in _TABS.values())
_TABLE = f"""
WITH said AS (
    SELECT domain, array_agg(advertiser_id) AS judged,
        array_agg(advertiser_id) FILTER (WHERE verdict = '{WARNS}') AS others
    FROM ({seen_verdicts("domain IN (SELECT domain FROM list_domains WHERE list_id = :list)")}) seen
    GROUP BY domain
), every AS MATERIALIZED (
    SELECT {STATE}, active, new, first_shown, last_shown,
        others && strangers OR others && namesakes AS is_warning,
        CASE WHEN listed.is_rival AND strangers IS NOT NULL THEN 0
            WHEN judged && strangers
            THEN (SELECT count(*) FROM unnest(strangers) AS one WHERE one <> ALL(judged))
            ELSE cardinality(strangers)
        END AS unreviewed
    {LISTED}
    LEFT JOIN said ON said.domain = listed.domain
    WHERE listed.list_id = :list
)
SELECT now() AS now, bool_or(is_missing) AS is_missing, ARRAY[{_COUNTS}] AS tabs,
    CAST(coalesce(sum(unreviewed), 0) AS bigint) AS unreviewed,
    count(*) FILTER (WHERE is_running) AS running,
    count(*) - count(checked_at) AS unread,
    count(*) FILTER (
        WHERE NOT (is_running OR has_failed)
            AND NOT (is_asking AND attempted_at > (SELECT now() - :window))
            AND coalesce(checked_at <= (SELECT now() - :window), true)
    ) AS outdated,
    min(checked_at) AS oldest,
    count(*) FILTER (WHERE attempted_at >= (SELECT now() - :pace)) AS ended,
    min(attempted_at) FILTER (WHERE attempted_at >= (SELECT now() - :pace)) AS ended_since,
    count(checked_at) FILTER (WHERE running_ads IS NULL AND active > 0) AS uncounted,
    count(*) FILTER (WHERE checked_at IS NULL AND ads > 0) AS partly_read,
    ARRAY(
        SELECT domain FROM every WHERE {{tab}} ORDER BY {{order}} domain OFFSET :start LIMIT :count
    ) AS domains
FROM every
"""
# For a long list the planner expects enough work to compile it, which takes far longer than it.
_NO_JIT = text("SET LOCAL jit = off")


@dataclass(frozen=True, slots=True)
class Totals:
    """How many domains of a list are in which state."""

    now: datetime | None
    tabs: Mapping[Tab, int]
    unreviewed: int
    """Advertisers, each counted for every domain that it advertises."""
    running: int
    unread: int
    outdated: int
    """To be checked, because they were never read or are too old."""
    oldest: datetime | None
    """The earliest end of a last complete check."""
    ended: int
    """Checks that have ended lately."""
    ended_since: datetime | None
    uncounted: int = 0
    """Checked domains that may have running ads, which a sweep has yet to count."""
    partly_read: int = 0
    """The `unread` domains of which some ads are stored."""


@dataclass(frozen=True, slots=True)
class Table:
    """A page of rows."""

    rows: Sequence[ListedDomain]
    count: int
    """Chosen rows on all pages."""
    totals: Totals


def read_table(
    connection: Connection, choice: RowChoice, viewer: int, window: timedelta, *, count: int = PAGE
) -> Table:
    """Return the chosen page; `window` is the age at which a domain is outdated."""
    connection.execute(_NO_JIT)
    start = (choice.page - 1) * count
    if choice.sort in _SORTS and not choice.text:
        direction = "DESC" if choice.is_descending else "ASC"
        order = "".join(f"{key} {direction} NULLS LAST, " for key in _SORTS[choice.sort])
        found = connection.execute(
            text(_TABLE.format(tab=_TABS[choice.tab], order=order)),
            {
                "list": choice.list_id,
                "viewer": viewer,
                "window": window,
                "pace": PACE_OF,
                "start": start,
                "count": count,
            },
        ).one()
        now, is_missing, counts, *numbers, domains = found
        if not is_missing:
            totals = Totals(now, dict(zip(_TABS, counts, strict=True)), *numbers)
            rows = read_some_rows(connection, choice.list_id, viewer, domains) if domains else ()
            return Table(_completed(connection, rows), totals.tabs[choice.tab], totals)
    every = read_list_rows(connection, choice.list_id, viewer)
    rows = choose(connection, every.rows, choice)
    page = _completed(connection, rows[start : start + count])
    return Table(page, len(rows), totals_of(every, window))


def _completed(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    return with_twins(connection, with_countries(connection, rows))


def totals_of(found: ListRows, window: timedelta = timedelta.max) -> Totals:
    """Return the totals of rows that are all at hand."""
    now, rows = found.now, found.rows

    def age(then: datetime) -> timedelta:
        return (now or then) - then

    ended = [
        row.attempted_at for row in rows if row.attempted_at and age(row.attempted_at) <= PACE_OF
    ]
    return Totals(
        now=now,
        tabs={tab: sum(is_in(row, tab) for row in rows) for tab in Tab},
        unreviewed=sum(row.to_decide or 0 for row in rows),
        running=sum(row.is_running for row in rows),
        unread=sum(row.checked_at is None for row in rows),
        outdated=sum(
            not (row.is_running or row.standing is Standing.FAILED)
            and not (row.is_asking and row.attempted_at and age(row.attempted_at) < window)
            and (row.checked_at is None or age(row.checked_at) >= window)
            for row in rows
        ),
        oldest=min((row.checked_at for row in rows if row.checked_at), default=None),
        ended=len(ended),
        ended_since=min(ended, default=None),
        uncounted=sum(row.running_ads is None and bool(row.active) for row in rows),
        partly_read=sum(row.is_partly_read for row in rows),
    )

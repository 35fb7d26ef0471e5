"""Build the SQL that finds one page of a domain's ads, without reading all of them.

Ads are listed by their first or last date, newest first, and ads without that date come last. The
indexes have this order for each ad format separately. So a scan starts at the previous page's last
ad, reads a page of dated and a page of undated ads of each format, and merges them.

A period filter limits both dates of an ad, but the index has only one. To find the ads of March
2020 by their last date, a scan may have to discard years of ads that began later. It therefore
stops at a *horizon*, the time by which it has passed enough ads, even if the page is not full.

In the queries, a missing bound is sent as "infinity" or "-infinity", which excludes no dated ad.
`ppcfetch.catalogue.ads` runs them.
"""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.ad_volume.running import is_listed_sql
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS_BY_CODE
from ppcfetch.catalogue.figures import ALL_ADVERTISERS
from ppcfetch.catalogue.period import in_period_sql
from ppcfetch.catalogue.views import AdQuery, AdSort
from ppcfetch.days import archive_day_sql, end_of, start_of
from ppcfetch.infrastructure.database.sql import join_sql, run_sql

_SORT_COLUMNS = {AdSort.FIRST_SHOWN: t"first_shown", AdSort.LAST_SHOWN: t"last_shown"}


@dataclass(frozen=True, slots=True)
class SortKey:
    """An ad's position in a list. The IDs order the ads that have the same date."""

    shown: datetime | None
    """The date by which the list is sorted, or None if the ad lacks that date."""
    advertiser_id: str
    creative_id: str


@dataclass(frozen=True, slots=True)
class AdScan:
    """A search for up to `count` ads that match a query."""

    query: AdQuery
    count: int
    is_small_advertiser: bool
    """Whether the query's advertiser has so few ads that they are collected and sorted whole."""

    @property
    def sort_column(self) -> Template:
        """The column of `ads` by which the list is sorted."""
        return _SORT_COLUMNS[self.query.sort]

    def with_clause_sql(self) -> Template:
        """Return what must precede a statement that has `older_ads_sql` or `newer_ads_sql`.

        The ads of a platform or of a small advertiser are first gathered as `collected`. All other
        scans use the indexes of `ads` directly, and need no clause.
        """
        query = self.query
        if query.platform:
            return t"""
                WITH collected AS MATERIALIZED (
                    SELECT ad.*
                    FROM ad_content
                    CROSS JOIN LATERAL (
                        SELECT * FROM ads
                        WHERE domain = {query.domain.name}
                            AND advertiser_id = ad_content.advertiser_id
                            AND creative_id = ad_content.creative_id
                        OFFSET 0  -- Forces one index look-up for each ad.
                    ) ad
                    WHERE ad_content.domain = {query.domain.name}
                        AND CAST({query.platform} AS text) = ANY(platforms)
                )
            """
        if self.is_small_advertiser:
            return t"""
                WITH collected AS MATERIALIZED (
                    SELECT * FROM ads
                    WHERE domain = {query.domain.name} AND advertiser_id = {query.advertiser_id}
                )
            """
        return t""

    def older_ads_sql(self, start: SortKey | None, horizon: datetime | None = None) -> Template:
        """Return a query for the rows of `ads` that follow `start`, or else begin the list."""
        since, until = self._lower_bound(horizon), self._upper_bound()
        if start is None:
            start_date = until or "infinity"
            start_ids = t"('', '')"  # These sort before the IDs of any ad.
        else:
            start_date = start.shown or "-infinity"
            start_ids = t"({start.advertiser_id}, {start.creative_id})"
        starts_among_dated = start is None or start.shown is not None
        # A horizon or a category's lower bound ends the list before its undated ads. A period does
        # not, because a missing date never excludes an ad from a period.
        includes_undated = horizon is None and self._category_lower_bound() is None

        column, table, matches = self.sort_column, self._table_sql(), self._matches_sql()
        return t"""
            SELECT ads_of_format.*
            FROM unnest(CAST({self._format_codes()} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                (
                    SELECT * FROM {table}
                    WHERE {matches}
                        AND {column} > {since or "-infinity"} AND {column} <= {start_date}
                        AND ({column} < {start_date} OR (advertiser_id, creative_id) > {start_ids})
                    ORDER BY {column} DESC NULLS LAST, advertiser_id, creative_id
                    LIMIT {self.count}
                ) UNION ALL (
                    -- Undated ads come last, so all of them follow a dated start.
                    SELECT * FROM {table}
                    WHERE {matches} AND {includes_undated} AND {column} IS NULL
                        AND ({starts_among_dated} OR (advertiser_id, creative_id) > {start_ids})
                    ORDER BY advertiser_id, creative_id
                    LIMIT {self.count}
                )
            ) ads_of_format
            ORDER BY {column} DESC NULLS LAST, advertiser_id, creative_id
            LIMIT {self.count}
        """

    def newer_ads_sql(self, end: SortKey, horizon: datetime | None) -> Template:
        """Return a query for the rows of `ads` that directly precede `end`, in reverse order.

        It mirrors `older_ads_sql`: first the undated ads, and then the dated ads, oldest first.
        """
        until = horizon or self._upper_bound()
        end_date = end.shown or "-infinity"
        end_ids = t"({end.advertiser_id}, {end.creative_id})"
        ends_among_undated = end.shown is None

        column, table, matches = self.sort_column, self._table_sql(), self._matches_sql()
        return t"""
            SELECT ads_of_format.*
            FROM unnest(CAST({self._format_codes()} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                (
                    SELECT * FROM {table}
                    WHERE {matches} AND {ends_among_undated} AND {column} IS NULL
                        AND (advertiser_id, creative_id) < {end_ids}
                    ORDER BY advertiser_id DESC, creative_id DESC
                    LIMIT {self.count}
                ) UNION ALL (
                    SELECT * FROM {table}
                    WHERE {matches}
                        AND {column} >= {end_date} AND {column} <= {until or "infinity"}
                        AND ({column} > {end_date} OR (advertiser_id, creative_id) < {end_ids})
                    ORDER BY {column} NULLS FIRST, advertiser_id DESC, creative_id DESC
                    LIMIT {self.count}
                )
            ) ads_of_format
            ORDER BY {column} NULLS FIRST, advertiser_id DESC, creative_id DESC
            LIMIT {self.count}
        """

    def find_older_horizon(
        self, connection: Connection, start: SortKey | None, *, max_ads: int
    ) -> datetime | None:
        """Return the time at which a scan for older ads stops, or None if it need not stop."""
        if not self._needs_horizon():
            return None
        since, until = self._lower_bound(), self._upper_bound()
        if start is not None:
            if start.shown is None:  # Only undated ads are left.
                return None
            until = start.shown
        last_day = self._find_last_day(connection, since, until, max_ads, newest_first=True)
        if last_day is None:
            return None
        return _just_before(start_of(last_day))

    def find_newer_horizon(
        self, connection: Connection, end: SortKey, *, max_ads: int
    ) -> datetime | None:
        """Return the time at which a scan for newer ads stops, or None if it need not stop."""
        if not self._needs_horizon():
            return None
        until = self._upper_bound()
        last_day = self._find_last_day(connection, end.shown, until, max_ads, newest_first=False)
        if last_day is None:
            return None
        return end_of(last_day)

    def _needs_horizon(self) -> bool:
        """Return whether the scan uses an index, and the period limits the date that it lacks."""
        if self.is_small_advertiser or self.query.platform:
            return False
        if self.query.sort is AdSort.FIRST_SHOWN:
            return self.query.period.first is not None
        return self.query.period.last is not None

    def _find_last_day(
        self,
        connection: Connection,
        since: datetime | None,
        until: datetime | None,
        max_ads: int,
        *,
        newest_first: bool,
    ) -> date | None:
        """Return the day on which a scan between two times will have passed over `max_ads` ads."""
        since_day = archive_day_sql(t"CAST({since or '-infinity'} AS timestamptz)")
        until_day = archive_day_sql(t"CAST({until or 'infinity'} AS timestamptz)")
        advertiser_id = self.query.advertiser_id or ALL_ADVERTISERS
        # `ad_days` counts the ads that were first shown, and last shown, on each day.
        counter = t"started" if self.query.sort is AdSort.FIRST_SHOWN else t"ended"
        scan_order = t"day DESC" if newest_first else t"day"
        select_day = t"""
            SELECT day
            FROM (
                -- The inner sum adds up a day's formats, and the outer one is a running total.
                SELECT day, sum(sum({counter})) OVER (ORDER BY {scan_order}) AS ads_passed
                FROM ad_days
                WHERE domain = {self.query.domain.name} AND advertiser_id = {advertiser_id}
                    -- Only whole days count, so that the result is always inside the range.
                    AND day > {since_day} AND day < {until_day}
                GROUP BY day
            ) days
            WHERE ads_passed > {max_ads}
            ORDER BY ads_passed, {scan_order}
            LIMIT 1
        """
        last_day: date | None = run_sql(connection, select_day).scalar()
        return last_day

    def _lower_bound(self, horizon: datetime | None = None) -> datetime | None:
        """Return the time that the sort column must exceed, if any."""
        since = horizon or self._category_lower_bound()
        period_start = self.query.period.start
        if self.query.sort is AdSort.FIRST_SHOWN or not period_start:
            return since
        # An ad that was last shown before the period began did not run in it.
        if since is None:
            return _just_before(period_start)
        return max(since, _just_before(period_start))

    def _upper_bound(self) -> datetime | None:
        """Return the latest time that the sort column may have, if any."""
        if self.query.sort is AdSort.FIRST_SHOWN:
            return self.query.period.end
        return self.query.bounds.last_until

    def _category_lower_bound(self) -> datetime | None:
        """Return the lower bound that a category, such as "active", sets on the sort column."""
        if self.query.sort is AdSort.FIRST_SHOWN:
            return self.query.bounds.first_after
        return self.query.bounds.last_after

    def _format_codes(self) -> list[int]:
        if self.query.format is None:
            return sorted(FORMATS_BY_CODE)
        return [FORMAT_CODES[self.query.format]]

    def _table_sql(self) -> Template:
        if self.query.platform or self.is_small_advertiser:
            return t"collected"
        return t"ads"

    def _matches_sql(self) -> Template:
        """Return the condition that an ad passes the query's filters.

        It refers to `wanted.format`, the one format that the enclosing query is scanning.
        """
        query = self.query
        conditions = [t"domain = {query.domain.name} AND format = wanted.format"]
        if query.advertiser_id is not None:
            conditions.append(t"advertiser_id = {query.advertiser_id}")
        if query.bounds.listing:
            conditions.append(is_listed_sql(query.bounds.listing))
        if query.period:
            conditions.append(in_period_sql(query.period))
        return join_sql(t" AND ", conditions)


def _just_before(moment: datetime) -> datetime:
    """Return the exclusive lower bound that includes `moment`. PostgreSQL counts microseconds."""
    return moment - timedelta(microseconds=1)


def is_small_advertiser(connection: Connection, query: AdQuery, max_ads: int) -> bool:
    """Return whether the query's advertiser has at most `max_ads` ads, and no majority of the ads.

    If an advertiser has most of the domain's ads, scanning the domain's index is faster.
    """
    if query.advertiser_id is None:
        return False
    select_is_small = t"""
        SELECT domain_advertisers.ads <= least({max_ads}, domains.ads - domain_advertisers.ads)
        FROM domain_advertisers
        JOIN domains USING (domain)
        WHERE domain = {query.domain.name} AND advertiser_id = {query.advertiser_id}
    """
    is_small: bool | None = run_sql(connection, select_is_small, plan_once=True).scalar()
    if is_small is None:  # The advertiser has no ads on this domain.
        return True
    return is_small

"""Measure an account's fraction of a domain's ads on given days, for `owner_advertisers`.

An agency that has just taken over Oak's advertising may have 10 of the month's 100 ads, but 10 of
the 12 that still run. So that it need not wait a month to count as Oak's, each day has two
fractions: one for the 30 days up to it, and one for the last four days that the archive has.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.rule import LARGE_FRACTION, AdFraction
from ppcfetch.verdicts.store import AdvertiserKey

MONTH_SPAN = ACTIVE_PERIOD - timedelta(days=1)
"""The distance between the first and the last day of a 30-day period."""
MAX_UNFILTERED_ACCOUNTS = 50
"""With more accounts than this, small accounts are filtered out before counting."""
_ALWAYS_MEASURED_ACCOUNTS = 3
_ALL_ADVERTISERS = ""
"""The advertiser ID under which the table `ad_days` has a domain's totals."""

type FractionsByDay = Mapping[date, Sequence[AdFraction]]
"""By day: an account's fraction of the ads in each date range that ends on that day."""


class _RangeTotal(NamedTuple):
    first: date
    last: date
    ads: int


type _DaysByDomain = Mapping[str, Collection[date]]
type _TotalsByDay = Mapping[date, Sequence[_RangeTotal]]


class _Threshold(NamedTuple):
    """The minimum ads that an account must have shown in a date range to be large."""

    domain: str
    min_ads: int
    first: date
    last: date


class _Counters(NamedTuple):
    """When an account's ads started and ended, from which any date range can be counted.

    `started[i]` ads started on `days[i]` or later, and `ended[i]` were last shown then or later.
    Both lists end with an extra 0, which stands for the time after the last of the `days`.

    The ads shown from 1 to 30 May are those last shown on 1 May or later, minus those that only
    started after 30 May.
    """

    domain: str
    advertiser_id: str
    days: list[date]
    started: list[int]
    ended: list[int]

    def count_shown(self, first: date, last: date) -> int:
        """Count the ads that had not ended before the first day, and had begun by the last."""
        ended_since_first = self.ended[bisect_left(self.days, first)]
        started_after_last = self.started[bisect_right(self.days, last)]
        return ended_since_first - started_after_last


def read_fractions(
    connection: Connection, days_by_domain: _DaysByDomain, keys: Collection[AdvertiserKey]
) -> dict[AdvertiserKey, FractionsByDay]:
    """Return the given accounts' fractions on the days of their domains, in one query."""
    total_keys = [(domain, _ALL_ADVERTISERS) for domain in days_by_domain]
    totals, accounts = {}, []
    for counters in _read_counters(connection, [*total_keys, *keys], days_by_domain):
        if counters.advertiser_id == _ALL_ADVERTISERS:
            totals[counters.domain] = _count_totals(counters, days_by_domain[counters.domain])
        else:
            accounts.append(counters)
    return _account_fractions(accounts, totals)


def read_large_fractions(
    connection: Connection, days_by_domain: _DaysByDomain, reviewed: Collection[AdvertiserKey]
) -> dict[AdvertiserKey, FractionsByDay]:
    """Find the domains' large accounts, except the `reviewed`, and return their fractions."""
    if not days_by_domain:
        return {}
    total_keys = [(domain, _ALL_ADVERTISERS) for domain in days_by_domain]
    totals = {}
    for counters in _read_counters(connection, total_keys, days_by_domain):
        totals[counters.domain] = _count_totals(counters, days_by_domain[counters.domain])

    thresholds: list[_Threshold] = []
    for domain in days_by_domain:
        thresholds += _thresholds(domain, totals[domain])
    large_keys = _read_large_accounts(connection, list(days_by_domain), thresholds)
    large_keys.difference_update(reviewed)
    return _account_fractions(_read_counters(connection, large_keys, days_by_domain), totals)


def _count_totals(counters: _Counters, days: Collection[date]) -> _TotalsByDay:
    """Count a domain's ads in the 30 days and in the last few days up to each day. Omit zeros."""
    totals: dict[date, list[_RangeTotal]] = {}
    for day in days:
        last_day_with_data = day
        if counters.days:
            last_day_with_data = min(day, counters.days[-1])
        month_start = day - MONTH_SPAN
        first_days = [month_start]
        if last_day_with_data - ARCHIVE_LAG > month_start:
            first_days.append(last_day_with_data - ARCHIVE_LAG)

        totals[day] = []
        for first in first_days:
            ads = counters.count_shown(first, day)
            if ads > 0:
                totals[day].append(_RangeTotal(first, day, ads))
    return totals


def _account_fractions(
    accounts: Sequence[_Counters], totals: Mapping[str, _TotalsByDay]
) -> dict[AdvertiserKey, FractionsByDay]:
    fractions: dict[AdvertiserKey, FractionsByDay] = {}
    for account in accounts:
        fractions_by_day = {}
        for day, day_totals in totals[account.domain].items():
            fractions_by_day[day] = [
                AdFraction(account.count_shown(total.first, total.last), total.ads)
                for total in day_totals
            ]
        fractions[account.domain, account.advertiser_id] = fractions_by_day
    return fractions


def _thresholds(domain: str, totals: _TotalsByDay) -> Iterator[_Threshold]:
    """Yield one threshold for the 30-day ranges, and one for the short ranges with fewer ads.

    Each takes its ranges' smallest total and covers all their days. So it may let too many accounts
    through, but misses none. The exact fractions are computed afterwards.
    """
    months, short_ranges = [], []
    for day_totals in totals.values():
        for total in day_totals:
            if total.last - total.first == MONTH_SPAN:
                months.append(total)
            else:
                short_ranges.append(total)
    for ranges in (months, short_ranges):
        if ranges:
            yield _Threshold(
                domain,
                min_ads=int(LARGE_FRACTION * min(total.ads for total in ranges)),
                first=min(total.first for total in ranges),
                last=max(total.last for total in ranges),
            )


def _read_large_accounts(
    connection: Connection, all_domains: list[str], thresholds: Sequence[_Threshold]
) -> set[AdvertiserKey]:
    """Return the accounts that may meet a threshold, and each domain's largest in any case."""
    domains = [threshold.domain for threshold in thresholds]
    min_ads = [threshold.min_ads for threshold in thresholds]
    first_days = [threshold.first for threshold in thresholds]
    last_days = [threshold.last for threshold in thresholds]
    statement = t"""
        SELECT asked.domain, advertiser_id
        FROM unnest(
            CAST({domains} AS text[]), CAST({min_ads} AS bigint[]),
            CAST({first_days} AS date[]), CAST({last_days} AS date[])
        ) AS asked (domain, min_ads, first_day, last_day)
        CROSS JOIN LATERAL (
            SELECT advertisers AS account_count FROM domains WHERE domain = asked.domain OFFSET 0
        ) domain_size
        CROSS JOIN LATERAL (
            SELECT advertiser_id
            FROM domain_advertisers
            WHERE domain = asked.domain
                -- Of a marketplace's thousands of advertisers, few have enough stored ads.
                AND ads >= min_ads
                AND last_shown >= first_day - 1
                -- If the domain has many accounts, enough ads must have run in the date range too.
                AND (account_count <= {MAX_UNFILTERED_ACCOUNTS} OR min_ads <= (
                    -- The same subtraction as in `_Counters.count_shown`.
                    SELECT sum(ended - CASE WHEN day > last_day THEN started ELSE 0 END)
                    FROM ad_days
                    WHERE ad_days.domain = domain_advertisers.domain
                        AND ad_days.advertiser_id = domain_advertisers.advertiser_id
                        AND day >= first_day
                ))
            OFFSET 0
        ) large_enough
        UNION
        SELECT name, advertiser_id
        FROM unnest(CAST({all_domains} AS text[])) AS name
        CROSS JOIN LATERAL (
            SELECT advertiser_id
            FROM domain_advertisers
            WHERE domain = name
            ORDER BY ads DESC
            LIMIT {_ALWAYS_MEASURED_ACCOUNTS:literal}
        ) largest
    """
    rows = run_sql(connection, statement, plan_once=True)
    return {(row.domain, row.advertiser_id) for row in rows}


def _read_counters(
    connection: Connection, keys: Collection[AdvertiserKey], days_by_domain: _DaysByDomain
) -> list[_Counters]:
    """Return each account's counters, far enough back for 30 days up to each day."""
    start_days = {domain: min(days) - MONTH_SPAN for domain, days in days_by_domain.items()}
    wanted = [(domain, advertiser, start_days[domain]) for domain, advertiser in keys]
    return list(_read_counters_since(connection, wanted).values())


@once_per_snapshot
def _read_counters_since(
    connection: Connection, keys: Collection[tuple[str, str, date]]
) -> Mapping[tuple[str, str, date], _Counters]:
    domains, advertiser_ids, first_days = map(list, zip(*keys, strict=True))
    statement = t"""
        SELECT asked.first_day, asked.domain, asked.advertiser_id, counters.*
        FROM unnest(
            CAST({domains} AS text[]),
            CAST({advertiser_ids} AS text[]),
            CAST({first_days} AS date[])
        ) AS asked (domain, advertiser_id, first_day)
        CROSS JOIN LATERAL (
            SELECT coalesce(array_agg(day ORDER BY day), '{{}}') AS days,
                -- Append the extra 0 that `_Counters` needs.
                array_agg(started ORDER BY day) || 0 AS started,
                array_agg(ended ORDER BY day) || 0 AS ended
            FROM (
                -- The inner sum is one day's. The outer sum adds all later days.
                SELECT day,
                    CAST(sum(sum(started)) OVER from_this_day AS integer) AS started,
                    CAST(sum(sum(ended)) OVER from_this_day AS integer) AS ended
                FROM ad_days
                WHERE domain = asked.domain
                    AND advertiser_id = asked.advertiser_id
                    AND day >= asked.first_day
                GROUP BY day
                WINDOW from_this_day AS (ORDER BY day DESC)
            ) daily
        ) counters
    """
    rows = run_sql(connection, statement, plan_once=True).all()
    return {(row.domain, row.advertiser_id, row.first_day): _Counters(*row[1:]) for row in rows}

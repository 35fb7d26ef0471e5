"""Find the advertiser accounts whose ads and offers news and reports present as a domain's own.

Anybody can run ads for a domain: its owner, an agency, a reseller. `advertises_for_owner` decides
by the account's verdict (own, partner or somebody else) or, for an *unreviewed* account without
one, by its fraction of the domain's ads. This module loads the data for that rule.

The fraction is measured over both the last 30 days and the last four days, so that an agency that
has just taken over need not wait a month. An `AdvertiserKey` is a (domain, advertiser ID) pair.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import client_domains_sql, listed_domains_sql, rival_domains_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.accounts import read_records, read_verdicts_and_owners
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.verdicts.rule import (
    LARGE_FRACTION,
    AccountRecord,
    AdFraction,
    AdvertiserAccount,
    Verdict,
    advertises_for_owner,
)
from ppcfetch.verdicts.store import AdvertiserKey

_MONTH = ACTIVE_PERIOD - timedelta(days=1)
"""The distance between the first and the last day of a 30-day period."""
_MAX_UNFILTERED_ACCOUNTS = 50
"""With more accounts than this, small accounts are filtered out before counting."""
_BEST_CASE_RECORD = AccountRecord(share=1)
"""The record of a domain's only advertiser, which needs the smallest fraction to qualify."""


class _DateRange(NamedTuple):
    first: date
    last: date


type _Fractions = Mapping[AdvertiserKey, Mapping[date, Sequence[AdFraction]]]
"""By account and day: the account's fraction of the ads in each date range ending on that day."""
type _Totals = Mapping[str, Mapping[date, Mapping[_DateRange, int]]]
"""By domain, day and date range ending on that day: the number of ads shown."""


class _Threshold(NamedTuple):
    """The minimum ads that an account must have shown in a date range to be significant."""

    domain: str
    min_ads: int
    first: date
    last: date


class OwnerAdvertiser(NamedTuple):
    """An account that advertises for a domain's owner."""

    name: str
    """What to print beside its ads. Empty if the name is hidden, or is the owner's own."""
    days: Collection[date] | None
    """The queried days on which it advertised for the owner; None (always) if a verdict says so."""
    may_be_reseller: bool = False
    """Whether it has no verdict, and is either new to the domain or not its main advertiser."""

    def is_shown_on(self, day: date) -> bool:
        """Return whether the account advertised for the owner on one of the queried days."""
        return self.days is None or day in self.days


def read_period_advertisers(
    connection: Connection,
    keys: Collection[AdvertiserKey],
    period: tuple[date, date],
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None = None,
) -> Mapping[AdvertiserKey, str]:
    """Return the accounts that advertised for the owner in a period, with `OwnerAdvertiser.name`.

    Verdicts are read only for `keys`, but any account with a large fraction may be returned.
    """
    first, last = period
    # An advertiser that is followed directly has its ID in place of the domain, and always counts.
    followed = {(domain, advertiser) for domain, advertiser in keys if domain == advertiser}
    verdicts, _main = read_verdicts_and_owners(connection, {*keys} - followed, viewer)
    # Cover the period with 30-day ranges, counting back from its end, and evaluate each range.
    months = range((last - first) // ACTIVE_PERIOD + 1)
    month_ends = {max(last - month * ACTIVE_PERIOD, min(first + _MONTH, last)) for month in months}
    days = {domain: month_ends for domain, _advertiser in verdicts}
    fractions = _read_large_fractions(connection, days, [key for key in verdicts if verdicts[key]])
    owners = _select_accounts(connection, verdicts, fractions, viewer, clients=clients)
    return dict.fromkeys(followed, "") | {key: account.name for key, account in owners.items()}


def read_change_advertisers(
    connection: Connection,
    change_days: Collection[tuple[AdvertiserKey, date]],
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    viewer: int | None,
) -> Mapping[AdvertiserKey, OwnerAdvertiser]:
    """Return the accounts whose copy changes count as the owner's.

    `change_days` has the account and day of each copy change.
    """
    relevant = {key: verdicts[key] for key, _day in change_days if key in verdicts}
    unreviewed = {key for key, verdict in relevant.items() if verdict is None}
    days: dict[str, set[date]] = {}
    for (domain, advertiser), day in change_days:
        if (domain, advertiser) in unreviewed:
            days.setdefault(domain, set()).add(day)
    if len(unreviewed) <= _MAX_UNFILTERED_ACCOUNTS:
        fractions = _read_fractions(connection, days, unreviewed)
    else:
        fractions = _read_large_fractions(connection, days, relevant.keys() - unreviewed)
    fractions = {key: fractions[key] for key in unreviewed.intersection(fractions)}
    return _select_accounts(connection, relevant, fractions, viewer, clients=None)


def _select_accounts(
    connection: Connection,
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    fractions: _Fractions,
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None,
) -> Mapping[AdvertiserKey, OwnerAdvertiser]:
    """Apply `advertises_for_owner` to each account, on each day in `fractions`.

    The rule is stricter for unfamiliar accounts at `clients`, by default the viewer's clients.
    """
    # Load records only for the accounts that could qualify in the best case.
    candidates = {
        key
        for key, by_day in fractions.items()
        if any(advertises_for_owner(None, _BEST_CASE_RECORD, on_day) for on_day in by_day.values())
    }
    records = read_records(connection, candidates)
    reviewed = {key: verdict for key, verdict in verdicts.items() if verdict}
    for key, record in records.items():
        inferred_verdict = AdvertiserAccount(record).verdict
        if inferred_verdict:
            reviewed[key] = inferred_verdict
    if clients is None:
        client_names = _read_clients_with_unfamiliar_accounts(connection, records, viewer)
    else:
        client_names = set(map(str, clients))
    # A verdict, given or inferred, applies on all days (None). Otherwise the fractions decide.
    selected: dict[AdvertiserKey, Collection[date] | None] = {
        key: None
        for key, verdict in reviewed.items()
        if advertises_for_owner(verdict, AccountRecord())
    }
    for key in candidates - reviewed.keys():
        domain, _advertiser = key
        at_client = domain in client_names
        owner_days = {
            day
            for day, on_day in fractions[key].items()
            if advertises_for_owner(None, records[key], on_day, at_client=at_client)
        }
        if owner_days:
            selected[key] = owner_days
    named_keys = [key for key in selected if reviewed.get(key) is not Verdict.OWN]
    names = _read_names(connection, named_keys)

    def may_be_reseller(key: AdvertiserKey) -> bool:
        if key in reviewed:
            return False
        return records[key].is_unfamiliar or not records[key].has_most_ads

    return {
        key: OwnerAdvertiser(names.get(key, ""), days, may_be_reseller(key))
        for key, days in selected.items()
    }


def _read_clients_with_unfamiliar_accounts(
    connection: Connection, records: Mapping[AdvertiserKey, AccountRecord], viewer: int | None
) -> set[str]:
    domains = list({domain for (domain, _id), record in records.items() if record.is_unfamiliar})
    if viewer is None or not domains:
        return set()
    # The viewer's clients: domains followed as a client, or listed as one and not followed as a
    # rival.
    query = t"""
        SELECT domain FROM (
            SELECT domain FROM ({listed_domains_sql(viewer)}) listed WHERE NOT is_rival
            EXCEPT {rival_domains_sql(viewer)} UNION {client_domains_sql(viewer)}
        ) clients
        WHERE domain = ANY(CAST({domains} AS text[]))
    """
    return set(run_sql(connection, query, plan_once=True).scalars())


def _read_fractions(
    connection: Connection, days: Mapping[str, Collection[date]], keys: Collection[AdvertiserKey]
) -> _Fractions:
    """Return the given accounts' fractions on the `days` of their domains, in one query."""
    total_keys = [(domain, "") for domain in days]
    rows = _read_counters(connection, [*total_keys, *keys], _first_days(days))
    totals = _domain_totals([counters for counters in rows if not counters.id], days)
    return _account_fractions([counters for counters in rows if counters.id], totals)


def _read_large_fractions(
    connection: Connection,
    days: Mapping[str, Collection[date]],
    reviewed: Collection[AdvertiserKey],
) -> _Fractions:
    """Find the domains' large unreviewed accounts, and return their fractions on `days`."""
    if not days:
        return {}
    since = _first_days(days)
    total_keys = [(domain, "") for domain in days]
    totals = _domain_totals(_read_counters(connection, total_keys, since), days)
    thresholds = [
        threshold for domain in since for threshold in _thresholds(domain, totals[domain])
    ]
    large = _read_large_accounts(connection, list(since), thresholds).difference(reviewed)
    return _account_fractions(_read_counters(connection, large, since), totals)


def _read_large_accounts(
    connection: Connection, names: list[str], thresholds: Sequence[_Threshold]
) -> set[AdvertiserKey]:
    domains = [threshold.domain for threshold in thresholds]
    min_ads = [threshold.min_ads for threshold in thresholds]
    firsts = [threshold.first for threshold in thresholds]
    lasts = [threshold.last for threshold in thresholds]
    # One row per account that meets a `_Threshold`, or is among its domain's three largest. Of a
    # marketplace's thousands of advertisers, few have enough stored ads. If a domain has many
    # advertisers, enough of the ads must also have been shown within the date range.
    query = t"""
        SELECT asked.domain, advertiser_id
        FROM unnest(
            CAST({domains} AS text[]), CAST({min_ads} AS bigint[]), CAST({firsts} AS date[]),
            CAST({lasts} AS date[])
        ) AS asked (domain, min_ads, first_day, last_day)
        CROSS JOIN LATERAL (
            SELECT advertisers FROM domains WHERE domain = asked.domain OFFSET 0
        ) whole
        CROSS JOIN LATERAL (
            SELECT advertiser_id FROM domain_advertisers account
            WHERE domain = asked.domain AND ads >= min_ads AND last_shown >= first_day - 1
                AND (whole.advertisers <= {_MAX_UNFILTERED_ACCOUNTS} OR min_ads <= (
                    SELECT sum(ended - CASE WHEN day > last_day THEN started ELSE 0 END)
                    FROM ad_days
                    WHERE domain = account.domain AND advertiser_id = account.advertiser_id
                        AND day >= first_day
                ))
            OFFSET 0
        ) large_enough
        UNION
        SELECT name, advertiser_id FROM unnest(CAST({names} AS text[])) AS name
        CROSS JOIN LATERAL (
            SELECT advertiser_id FROM domain_advertisers WHERE domain = name ORDER BY ads DESC
            LIMIT 3
        ) largest
    """
    return {(row.domain, row.advertiser_id) for row in run_sql(connection, query, plan_once=True)}


def _thresholds(
    domain: str, totals: Mapping[date, Mapping[_DateRange, int]]
) -> Iterator[_Threshold]:
    """Yield one threshold for the 30-day ranges, and one for the short ranges with fewer ads."""
    months, short_ranges = dict[_DateRange, int](), dict[_DateRange, int]()
    for ads_by_range in totals.values():
        for span, ads in ads_by_range.items():
            group = months if span.last - span.first == _MONTH else short_ranges
            group[span] = ads
    for group in (months, short_ranges):
        if group:
            min_ads = int(LARGE_FRACTION * min(group.values()))
            first, last = min(span.first for span in group), max(span.last for span in group)
            yield _Threshold(domain, min_ads, first, last)


def _first_days(days: Mapping[str, Collection[date]]) -> Mapping[str, date]:
    return {domain: min(dates) - _MONTH for domain, dates in days.items()}


def _domain_totals(domains: Sequence[Row[Any]], days: Mapping[str, Collection[date]]) -> _Totals:
    return {
        counters.domain: {day: _totals_on(counters, day) for day in days[counters.domain]}
        for counters in domains
    }


def _account_fractions(accounts: Sequence[Row[Any]], totals: _Totals) -> _Fractions:
    return {
        (counters.domain, counters.id): {
            day: [AdFraction(_count_shown(counters, span), ads) for span, ads in by_span.items()]
            for day, by_span in totals[counters.domain].items()
        }
        for counters in accounts
    }


def _read_counters(
    connection: Connection, keys: Collection[AdvertiserKey], since: Mapping[str, date]
) -> Sequence[Row[Any]]:
    if not keys:
        return ()
    domains, ids = map(list, zip(*keys, strict=True))
    first_days = [since[domain] for domain in domains]
    # One row of *counters* per account, as parallel arrays: the days, and how many ads started and
    # ended on or after each day, followed by a 0. An empty ID selects the domain's total.
    query = t"""
        SELECT asked.domain, asked.id, counted.*
        FROM unnest(CAST({domains} AS text[]), CAST({ids} AS text[]), CAST({first_days} AS date[]))
            AS asked (domain, id, since)
        CROSS JOIN LATERAL (
            SELECT coalesce(array_agg(day ORDER BY day), '{{}}') AS days,
                array_agg(started ORDER BY day) || 0 AS started,
                array_agg(ended ORDER BY day) || 0 AS ended
            FROM (
                SELECT day, CAST(sum(sum(started)) OVER later AS integer) AS started,
                    CAST(sum(sum(ended)) OVER later AS integer) AS ended
                FROM ad_days WHERE domain = asked.domain AND advertiser_id = asked.id
                    AND day >= since
                GROUP BY day WINDOW later AS (ORDER BY day DESC)
            ) daily
        ) counted
    """
    return as_named_tuples(run_sql(connection, query, plan_once=True).all())


def _totals_on(counters: Row[Any], day: date) -> Mapping[_DateRange, int]:
    """Return a domain's ads in the 30 days and in the last few days up to `day`, omitting zeros."""
    last_data_day = min(day, counters.days[-1]) if counters.days else day
    month = _DateRange(day - _MONTH, day)
    last_days = _DateRange(max(last_data_day - ARCHIVE_LAG, month.first), day)
    counts = {span: _count_shown(counters, span) for span in (month, last_days)}
    return {span: ads for span, ads in counts.items() if ads > 0}


def _count_shown(counters: Row[Any], span: _DateRange) -> int:
    """Count the ads that had not ended before the first day, and had begun by the last."""
    ended_since_first = counters.ended[bisect_left(counters.days, span.first)]
    started_after_last = counters.started[bisect_right(counters.days, span.last)]
    return int(ended_since_first - started_after_last)


def _read_names(
    connection: Connection, keys: Collection[AdvertiserKey]
) -> Mapping[AdvertiserKey, str]:
    """Return the names of those accounts that are not named after their domain."""
    if not keys:
        return {}
    ids = [advertiser for _domain, advertiser in keys]
    query = t"""
        SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(CAST({ids} AS text[]))
    """
    names: dict[str, str] = dict(run_sql(connection, query, plan_once=True).all())
    return {
        (domain, advertiser): sanitise_text(names.get(advertiser))
        for domain, advertiser in keys
        if likeness(names.get(advertiser), DomainName(domain)) is not Likeness.SAME
    }

"""Find the advertiser accounts whose ads and offers news and reports present as a domain's own.

Anybody can run ads for oak.example: its owner, an agency, a reseller. News should say "Oak cut a
price" if the agency did so, but not if a small reseller did. `advertises_for_owner` decides by the
account's verdict (own, partner or somebody else) or, for an *unreviewed* account without one, by
its fraction of the domain's ads. This module loads the data for that rule, with the help of
`ad_fractions`. An `AdvertiserKey` is a (domain, advertiser ID) pair.
"""

from collections.abc import Collection, Mapping
from datetime import date
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.catalogue.titles import read_stored_names
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import client_domains_sql, rival_domains_sql, visible_list_entries_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.ad_fractions import (
    MAX_UNFILTERED_ACCOUNTS,
    MONTH_SPAN,
    FractionsByDay,
    read_fractions,
    read_large_fractions,
)
from ppcfetch.verdicts.accounts import read_records, read_verdicts_and_owners
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.verdicts.rule import (
    AccountRecord,
    AdvertiserAccount,
    Verdict,
    advertises_for_owner,
)
from ppcfetch.verdicts.store import AdvertiserKey

_BEST_CASE_RECORD = AccountRecord(share=1)
"""The record of a domain's only advertiser, which needs the smallest fraction to qualify."""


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
    range_ends = _ends_of_30_day_ranges(first, last)
    days = {domain: range_ends for domain, _advertiser in verdicts}
    reviewed = [key for key, verdict in verdicts.items() if verdict]
    fractions = read_large_fractions(connection, days, reviewed)
    owners = _select_accounts(connection, verdicts, fractions, viewer, clients=clients)
    return dict.fromkeys(followed, "") | {key: account.name for key, account in owners.items()}


def _ends_of_30_day_ranges(first: date, last: date) -> set[date]:
    """Return the last days of 30-day ranges that cover a period, counting back from its end.

    The earliest range overlaps the next, so that it need not begin before the period. For 1 May to
    15 June, the ranges end on 15 June and on 30 May.
    """
    earliest_end = min(first + MONTH_SPAN, last)
    range_count = (last - first) // ACTIVE_PERIOD + 1
    return {max(last - index * ACTIVE_PERIOD, earliest_end) for index in range(range_count)}


def read_change_advertisers(
    connection: Connection,
    change_days: Collection[tuple[AdvertiserKey, date]],
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    viewer: int | None,
) -> Mapping[AdvertiserKey, OwnerAdvertiser]:
    """Return the accounts whose copy changes count as the owner's.

    `change_days` has the account and day of each copy change.
    """
    account_verdicts = {key: verdicts[key] for key, _day in change_days if key in verdicts}
    unreviewed = {key for key, verdict in account_verdicts.items() if verdict is None}
    days: dict[str, set[date]] = {}
    for (domain, advertiser), day in change_days:
        if (domain, advertiser) in unreviewed:
            days.setdefault(domain, set()).add(day)
    if len(unreviewed) <= MAX_UNFILTERED_ACCOUNTS:
        fractions = read_fractions(connection, days, unreviewed)
    else:
        # At a marketplace, measuring every account is slow, so ask for the large ones instead.
        reviewed = account_verdicts.keys() - unreviewed
        fractions = read_large_fractions(connection, days, reviewed)
    # A large account may have made no copy change, and is then of no interest.
    fractions = {key: fractions[key] for key in unreviewed.intersection(fractions)}
    return _select_accounts(connection, account_verdicts, fractions, viewer, clients=None)


def _select_accounts(
    connection: Connection,
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    fractions: Mapping[AdvertiserKey, FractionsByDay],
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None,
) -> Mapping[AdvertiserKey, OwnerAdvertiser]:
    """Apply `advertises_for_owner` to each account, on each day in `fractions`.

    The rule also needs an account's *record*: its history at the domain. It is stricter for an
    account that is new to one of `clients`, which are by default the viewer's clients.
    """
    # Load records only for the accounts that could qualify in the best case.
    candidates = set()
    for key, fractions_by_day in fractions.items():
        if _days_as_owner(_BEST_CASE_RECORD, fractions_by_day, at_client=False):
            candidates.add(key)
    records = read_records(connection, candidates)

    known_verdicts = {key: verdict for key, verdict in verdicts.items() if verdict}
    for key, record in records.items():
        inferred_verdict = AdvertiserAccount(record).verdict
        if inferred_verdict:
            known_verdicts[key] = inferred_verdict
    if clients is None:
        client_names = _read_clients_with_unfamiliar_accounts(connection, records, viewer)
    else:
        client_names = set(map(str, clients))

    # A verdict, given or inferred, applies on all days.
    owners = {}
    for key, verdict in known_verdicts.items():
        if advertises_for_owner(verdict, AccountRecord()):
            owners[key] = OwnerAdvertiser(name="", days=None)

    # Without a verdict, the fractions decide day by day.
    for key in candidates - known_verdicts.keys():
        domain, _advertiser = key
        record = records[key]
        days = _days_as_owner(record, fractions[key], at_client=domain in client_names)
        if days:
            may_be_reseller = record.is_unfamiliar or not record.has_most_ads
            owners[key] = OwnerAdvertiser(name="", days=days, may_be_reseller=may_be_reseller)

    keys_to_name = [key for key in owners if known_verdicts.get(key) is not Verdict.OWN]
    names = read_stored_names(connection, [advertiser for _domain, advertiser in keys_to_name])
    for key in keys_to_name:
        domain, advertiser = key
        if likeness(names.get(advertiser), DomainName(domain)) is not Likeness.SAME:
            owners[key] = owners[key]._replace(name=sanitise_text(names.get(advertiser)))
    return owners


def _days_as_owner(
    record: AccountRecord, fractions: FractionsByDay, *, at_client: bool
) -> set[date]:
    """Return the days on which an unreviewed account had enough ads to count as the owner's."""
    return {
        day
        for day, day_fractions in fractions.items()
        if advertises_for_owner(None, record, day_fractions, at_client=at_client)
    }


def _read_clients_with_unfamiliar_accounts(
    connection: Connection, records: Mapping[AdvertiserKey, AccountRecord], viewer: int | None
) -> set[str]:
    domains = list({domain for (domain, _id), record in records.items() if record.is_unfamiliar})
    if viewer is None or not domains:
        return set()
    query = t"""
        SELECT domain
        FROM (
            -- A domain is a client if a list has it as one, unless it is followed as a rival,
            SELECT domain FROM ({visible_list_entries_sql(viewer)}) listed WHERE NOT is_rival
            EXCEPT {rival_domains_sql(viewer)}
            -- or if it is followed as a client.
            UNION {client_domains_sql(viewer)}
        ) clients
        WHERE domain = ANY(CAST({domains} AS text[]))
    """
    return set(run_sql(connection, query, plan_once=True).scalars())

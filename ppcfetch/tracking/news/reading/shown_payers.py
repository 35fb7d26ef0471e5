"""Read whose ads, offers and moves are shown as a domain's. `advertises_for_owner` is the rule.

An account's part on a day is counted twice: among the ads of the last 30 days, and among those of
the last few days, so that an agency which has just taken over need not wait for a month.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.days import ACTIVE, LAG
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.tracking.scope import clients_of, listed_for, rivals_of
from ppcfetch.verdicts.accounts import read_records, read_verdicts_and_owners
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.verdicts.rule import LARGE, Account, Part, Record, Verdict, advertises_for_owner
from ppcfetch.verdicts.store import Key
from ppcfetch.words import plain

_MONTH = ACTIVE - timedelta(days=1)
"""From the first of 30 days to the last."""
_FEW_ACCOUNTS = 50
"""So many accounts are counted at once. Of more, the small ones are left out first."""
_SOLE_PAYER = Record(share=1)
"""The evidence with which an account needs the smallest part."""
_Parts = Mapping[Key, Mapping[date, Sequence[Part]]]
_Totals = Mapping[str, Mapping[date, Mapping[tuple[date, date], int]]]

# For each day, the ads that began and that ended on that day or later. The counters of all
# advertisers together have an empty ID.
_COUNTERS = planned_once("""
SELECT asked.domain, asked.id, counted.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[]), CAST(:since AS date[]))
    AS asked (domain, id, since)
CROSS JOIN LATERAL (
    SELECT coalesce(array_agg(day ORDER BY day), '{}') AS days,
        array_agg(started ORDER BY day) || 0 AS started, array_agg(ended ORDER BY day) || 0 AS ended
    FROM (
        SELECT day, CAST(sum(sum(started)) OVER later AS integer) AS started,
            CAST(sum(sum(ended)) OVER later AS integer) AS ended
        FROM ad_days WHERE domain = asked.domain AND advertiser_id = asked.id AND day >= since
        GROUP BY day WINDOW later AS (ORDER BY day DESC)
    ) daily
) counted
""")

# A marketplace has thousands of payers, and few have enough stored ads to have had a real part.
# Where payers are many, those few must also have shown enough ads between the two days.
_LARGE_ENOUGH = planned_once("""
SELECT asked.domain, advertiser_id
FROM unnest(
    CAST(:domains AS text[]), CAST(:least AS bigint[]), CAST(:firsts AS date[]),
    CAST(:lasts AS date[])
) AS asked (domain, least_ads, first_day, last_day)
CROSS JOIN LATERAL (SELECT advertisers FROM domains WHERE domain = asked.domain OFFSET 0) whole
CROSS JOIN LATERAL (
    SELECT advertiser_id FROM domain_advertisers held
    WHERE domain = asked.domain AND ads >= least_ads AND last_shown >= first_day - 1
        AND (whole.advertisers <= :few OR least_ads <= (
            SELECT sum(ended - CASE WHEN day > last_day THEN started ELSE 0 END) FROM ad_days
            WHERE domain = held.domain AND advertiser_id = held.advertiser_id AND day >= first_day
        ))
    OFFSET 0
) paying
UNION
SELECT name, advertiser_id FROM unnest(CAST(:names AS text[])) AS name
CROSS JOIN LATERAL (
    SELECT advertiser_id FROM domain_advertisers WHERE domain = name ORDER BY ads DESC LIMIT 3
) largest
""")

_CLIENTS = planned_once(f"""
SELECT domain FROM (
    SELECT domain FROM ({listed_for(":viewer")}) listed WHERE NOT is_rival
    EXCEPT {rivals_of(":viewer")} UNION {clients_of(":viewer")}
) clients
WHERE domain = ANY(CAST(:domains AS text[]))
""")

_NAMES = planned_once("""
SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(CAST(:ids AS text[]))
""")


class _Bound(NamedTuple):
    """The fewest ads that an account with a real part has shown from one day to another."""

    domain: str
    least_ads: int
    first: date
    last: date


class ShownPayer(NamedTuple):
    """An account that advertises for a domain's owner."""

    name: str
    """What to print beside its ads. Empty if the name is hidden, or is the owner's own."""
    days: Collection[date] | None
    """The days on which it does so, among those asked for. None if a verdict says always."""

    def is_shown_on(self, day: date) -> bool:
        """Return whether the account advertised for the owner on one of the days asked for."""
        return self.days is None or day in self.days


def read_payers_of_period(
    connection: Connection,
    keys: Collection[Key],
    period: tuple[date, date],
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None = None,
) -> Mapping[Key, str]:
    """Return the accounts whose ads are shown for a period, each with its `ShownPayer.name`.

    Verdicts are read for `keys` alone, but any account with a real part may be returned.
    """
    (first, last), followed = period, {key for key in keys if key[0] == key[1]}
    verdicts, _main = read_verdicts_and_owners(connection, {*keys} - followed, viewer)
    months = range((last - first) // ACTIVE + 1)
    ends = {max(last - month * ACTIVE, min(first + _MONTH, last)) for month in months}
    days = {domain: ends for domain, _advertiser in verdicts}
    parts = _read_large_parts(connection, days, [key for key in verdicts if verdicts[key]])
    shown = _read_shown(connection, verdicts, parts, viewer, clients=clients)
    return dict.fromkeys(followed, "") | {key: payer.name for key, payer in shown.items()}


def read_payers_of_moves(
    connection: Connection,
    moves: Collection[tuple[Key, date]],
    verdicts: Mapping[Key, Verdict | None],
    viewer: int | None,
) -> Mapping[Key, ShownPayer]:
    """Return the accounts whose moves are shown, given each move's account and day."""
    asked = {key: verdicts[key] for key, _day in moves if key in verdicts}
    days: dict[str, set[date]] = {}
    for key, day in moves:
        if key in asked and asked[key] is None:
            days.setdefault(key[0], set()).add(day)
    unreviewed = {key for key, verdict in asked.items() if verdict is None}
    if len(unreviewed) <= _FEW_ACCOUNTS:
        parts = _read_parts(connection, days, unreviewed)
    else:
        parts = _read_large_parts(connection, days, asked.keys() - unreviewed)
    parts = {key: parts[key] for key in unreviewed.intersection(parts)}
    return _read_shown(connection, asked, parts, viewer, clients=None)


def _read_shown(
    connection: Connection,
    verdicts: Mapping[Key, Verdict | None],
    parts: _Parts,
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None,
) -> Mapping[Key, ShownPayer]:
    """Apply the rule on the days of the parts. `clients` are by default the viewer's."""
    reviewed = {key: verdict for key, verdict in verdicts.items() if verdict}
    possible = {
        key
        for key, by_day in parts.items()
        if any(advertises_for_owner(None, _SOLE_PAYER, then) for then in by_day.values())
    }
    records = read_records(connection, possible)
    reviewed |= {key: own for key, record in records.items() if (own := Account(record).verdict)}
    client_names = set(map(str, clients or ()))
    entered = list({key[0] for key, record in records.items() if record.is_unfamiliar})
    if clients is None and viewer is not None and entered:
        client_names = set(connection.scalars(_CLIENTS, {"viewer": viewer, "domains": entered}))
    shown: dict[Key, Collection[date] | None] = {
        key: None for key, verdict in reviewed.items() if advertises_for_owner(verdict, Record())
    }
    for key in possible - reviewed.keys():
        if own_days := {
            day
            for day, then in parts[key].items()
            if advertises_for_owner(None, records[key], then, at_client=key[0] in client_names)
        }:
            shown[key] = own_days
    names = _read_names(connection, [key for key in shown if reviewed.get(key) is not Verdict.OWN])
    return {key: ShownPayer(names.get(key, ""), when) for key, when in shown.items()}


def _read_parts(
    connection: Connection, days: Mapping[str, Collection[date]], keys: Collection[Key]
) -> _Parts:
    """Return the parts that some accounts had on their domains' days, from one statement."""
    found = _read_counters(connection, [*((domain, "") for domain in days), *keys], _since(days))
    totals = _totals_of([counters for counters in found if not counters.id], days)
    return _parts_of([counters for counters in found if counters.id], totals)


def _read_large_parts(
    connection: Connection, days: Mapping[str, Collection[date]], reviewed: Collection[Key]
) -> _Parts:
    """Return the parts that each unreviewed account of some size had on its domain's days."""
    if not days:
        return {}
    since = _since(days)
    totals = _totals_of(_read_counters(connection, [(domain, "") for domain in days], since), days)
    bounds = [bound for domain in since for bound in _bounds_of(domain, totals[domain])]
    values = {
        "names": list(since),
        "domains": [bound.domain for bound in bounds],
        "least": [bound.least_ads for bound in bounds],
        "firsts": [bound.first for bound in bounds],
        "lasts": [bound.last for bound in bounds],
        "few": _FEW_ACCOUNTS,
    }
    large = set(map(tuple, connection.execute(_LARGE_ENOUGH, values).all())).difference(reviewed)
    return _parts_of(_read_counters(connection, large, since), totals)


def _bounds_of(
    domain: str, totals: Mapping[date, Mapping[tuple[date, date], int]]
) -> Iterator[_Bound]:
    """Yield a bound for a domain's months, and one for its short spans, which need fewer ads."""
    spans = [(*span, ads) for then in totals.values() for span, ads in then.items()]
    months = [(first, last, ads) for first, last, ads in spans if last - first == _MONTH]
    for alike in filter(None, (months, set(spans).difference(months))):
        firsts, lasts, counts = zip(*alike, strict=True)
        yield _Bound(domain, int(LARGE * min(counts)), min(firsts), max(lasts))


def _since(days: Mapping[str, Collection[date]]) -> Mapping[str, date]:
    return {domain: min(asked) - _MONTH for domain, asked in days.items()}


def _totals_of(domains: Sequence[Row[Any]], days: Mapping[str, Collection[date]]) -> _Totals:
    return {
        counters.domain: {day: _totals_on(counters, day) for day in days[counters.domain]}
        for counters in domains
    }


def _parts_of(accounts: Sequence[Row[Any]], totals: _Totals) -> _Parts:
    return {
        (counters.domain, counters.id): {
            day: [Part(_count_shown(counters, *span), ads) for span, ads in then.items()]
            for day, then in totals[counters.domain].items()
        }
        for counters in accounts
    }


def _read_counters(
    connection: Connection, keys: Collection[Key], since: Mapping[str, date]
) -> Sequence[Row[Any]]:
    if not keys:
        return ()
    domains, ids = map(list, zip(*keys, strict=True))
    values = {"domains": domains, "ids": ids, "since": [since[domain] for domain in domains]}
    return as_named_tuples(connection.execute(_COUNTERS, values).all())


def _totals_on(counters: Row[Any], day: date) -> Mapping[tuple[date, date], int]:
    """Return a domain's ads in the month and in the last counted days up to a day, if any."""
    counted = min([day, *counters.days[-1:]])
    spans = (day - _MONTH, day), (max(counted - LAG, day - _MONTH), day)
    return {span: ads for span in spans if (ads := _count_shown(counters, *span)) > 0}


def _count_shown(counters: Row[Any], first: date, last: date) -> int:
    """Return the ads that had not ended before the first day, and had begun by the last."""
    days = counters.days
    return int(
        counters.ended[bisect_left(days, first)] - counters.started[bisect_right(days, last)]
    )


def _read_names(connection: Connection, keys: Collection[Key]) -> Mapping[Key, str]:
    """Return the names of those accounts that are not called like their domain."""
    ids = [advertiser for _domain, advertiser in keys]
    names: dict[str, str] = dict(connection.execute(_NAMES, {"ids": ids}).all()) if ids else {}
    return {
        (domain, advertiser): plain(names.get(advertiser))
        for domain, advertiser in keys
        if likeness(names.get(advertiser), DomainName(domain)) is not Likeness.SAME
    }

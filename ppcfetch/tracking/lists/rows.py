"""The rows of a list, in a few statements for any number of domains.

All numbers of a domain are about the day of its own last complete check.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.tracking.lists.roles import Role
from ppcfetch.tracking.lists.summary import ACTIVE_ADS, IS_MISSING, WITH_SUMMARY, Summary, summarise
from ppcfetch.tracking.news.reading.takedowns import read_takedowns
from ppcfetch.tracking.news.rows.ranking import WARNS
from ppcfetch.verdicts.rule import Verdict, whose
from ppcfetch.verdicts.store import seen_verdicts
from ppcfetch.words import plain

MAX_NAMES = 20
"""Advertisers that a row names as not reviewed."""

LISTED = f"""
FROM list_domains listed
LEFT JOIN domains ON domains.domain = listed.domain
{WITH_SUMMARY}
LEFT JOIN (SELECT domain, running_ads FROM domain_activity) counted
    ON counted.domain = listed.domain
LEFT JOIN (
    SELECT domain, false AS is_asking FROM fetches WHERE state = 'active'
    UNION ALL SELECT domain, true FROM stopped_checks
) running ON running.domain = listed.domain
"""
# A failed check matters only until a later one is complete, or while none is running.
STATE = f"""
listed.domain, listed.is_rival, counted.running_ads,
domains.checked_at, domains.attempted_at, domains.ads, {IS_MISSING} AS is_missing,
running.is_asking IS false AS is_running, running.is_asking IS true AS is_asking,
domains.attempted_at IS DISTINCT FROM domains.checked_at AND (
    SELECT state IN ('failed', 'partial') AND NOT needs_consent FROM fetches
    WHERE domain = listed.domain ORDER BY id DESC LIMIT 1
) IS true AS has_failed
"""
_ROWS = f"""
SELECT {STATE}, now() AS now, summary.active, summary.new, summary.payers, summary.own,
    summary.strangers, summary.first_shown, summary.last_shown, summary.advertiser_id,
    (SELECT name FROM advertisers WHERE advertiser_id = summary.advertiser_id) AS name
{LISTED}
WHERE listed.list_id = :list
"""
_ALL_ROWS = text(f"{_ROWS} ORDER BY listed.domain")
_SOME_ROWS = text(f"{_ROWS} AND listed.domain = ANY(CAST(:domains AS text[]))")

# The largest first. Only of somebody else are the active ads counted.
_SAID = text(f"""
SELECT domain, advertiser_id, verdict, advertisers.name,
    CASE verdict WHEN '{WARNS}' THEN {ACTIVE_ADS} END AS active
FROM ({seen_verdicts("domain = ANY(CAST(:domains AS text[]))")}) said
JOIN domain_advertisers held USING (domain, advertiser_id)
JOIN domains USING (domain)
JOIN advertisers USING (advertiser_id)
ORDER BY domain, held.ads DESC, advertiser_id
""")

_ADVERTISERS = text("""
SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(CAST(:ids AS text[]))
""")

_COUNTRIES = text("""
SELECT asked.domain, known.countries
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT array_agg(DISTINCT country ORDER BY country) AS countries
    FROM (
        SELECT DISTINCT countries FROM ad_content
        WHERE domain = asked.domain AND countries IS NOT NULL
    ) sets, unnest(sets.countries) AS country
) known
WHERE known.countries IS NOT NULL
""")

_SHOWN_IN = text("""
SELECT domain FROM list_domains WHERE list_id = :list AND EXISTS (
    SELECT FROM ad_content
    WHERE ad_content.domain = list_domains.domain AND countries IS NOT NULL
        AND :country = ANY(countries)
    OFFSET 0
)
""")

_UNFINISHED = text("""
SELECT domain FROM list_domains WHERE list_id = :list AND domain IN (
    SELECT domain FROM preview_backlog
    UNION SELECT domain FROM ad_content WHERE to_transcribe AND picture IS NOT NULL
)
""")

_EXISTS = text("SELECT id FROM lists WHERE id = :list")
_NAMES = text("SELECT domain FROM list_domains WHERE list_id = :list ORDER BY domain")


class Standing(StrEnum):
    """What is known of a domain. Each has exactly one."""

    ACTIVE = "active"
    QUIET = "quiet"
    """It has ads, but none was shown in the 30 days before its last check."""
    NONE = "none"
    """The archive has no ads."""
    FAILED = "failed"
    """Its last check failed or was incomplete."""
    UNREAD = "unread"


@dataclass(frozen=True, slots=True)
class LargestPayer:
    """The advertiser with the most active ads."""

    advertiser_id: str
    name: str | None
    verdict: Verdict | None


@dataclass(frozen=True, slots=True)
class ListedDomain:
    """A row. Numbers are None until the domain was read to its end."""

    domain: DomainName
    standing: Standing
    checked_at: datetime | None = None
    attempted_at: datetime | None = None
    is_running: bool = False
    is_asking: bool = False
    """Whether the rest is so long that somebody has to want it."""
    active: int | None = None
    ads: int | None = None
    advertiser_id: str | None = None
    """Who pays: somebody else before the owner, then the one with the most active ads."""
    advertiser: str | None = None
    payers: int = 0
    """Advertisers with active ads."""
    verdict: Verdict | None = None
    """Whose account that advertiser is; None if it is not reviewed."""
    active_of_other: int | None = None
    """How many of the active ads somebody else pays for, if that advertiser is named."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None
    countries: Sequence[str] = ()
    new: int | None = None
    """Ads first shown in the 7 days before the check."""
    unreviewed: int | None = None
    """Active advertisers of which neither a verdict nor the evidence says whose they are."""
    unreviewed_names: Sequence[str] = ()
    """The newest of them first."""
    unreviewed_ids: Sequence[str] = ()
    twins: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    """What to call advertisers whose name another one has too."""
    is_rival: bool = False

    @property
    def role(self) -> Role:
        """What the domain is in this list."""
        return Role.RIVAL if self.is_rival else Role.CLIENT

    @property
    def to_decide(self) -> int | None:
        """The advertisers that are not reviewed, unless they are a rival's."""
        return 0 if self.is_rival else self.unreviewed

    largest: LargestPayer | None = None
    """Only if `advertiser_id` names somebody else in its place."""
    taken_down_on: date | None = None
    """The day of a takedown that lasts. Only `with_takedowns` fills it in."""
    running_ads: int | None = None
    is_partly_read: bool = False
    """Whether some ads are stored, although no check is complete."""

    @property
    def largest_label(self) -> str | None:
        """What people read as the name of the one with the most active ads."""
        if self.largest is None:
            return self.payer_label
        key = self.largest.advertiser_id
        return self.twins.get(key) or plain(self.largest.name) or key

    @property
    def payer_label(self) -> str | None:
        """What people read as the name of the one who pays."""
        return (
            self.twins.get(self.advertiser_id or "") or plain(self.advertiser) or self.advertiser_id
        )

    @property
    def unreviewed_label(self) -> str:
        """Likewise of the newest one that is not reviewed."""
        return self.twins.get(self.unreviewed_ids[0]) or plain(self.unreviewed_names[0])

    @property
    def is_warning(self) -> bool:
        """Whether somebody else pays at the moment."""
        return bool(self.active) and self.verdict is WARNS


@dataclass(frozen=True, slots=True)
class ListRows:
    """All rows of a list, by name, and the time that they are about."""

    now: datetime | None
    """None if the list is empty."""
    rows: Sequence[ListedDomain]


def read_list_rows(connection: Connection, list_id: int, viewer: int | None = None) -> ListRows:
    """Return a row for each domain of a list, without countries, as a person sees it."""
    found = connection.execute(_ALL_ROWS, {"list": list_id}).all()
    return ListRows(found[0].now if found else None, _rows(connection, found, viewer))


def read_some_rows(
    connection: Connection, list_id: int, viewer: int, domains: Sequence[str]
) -> Sequence[ListedDomain]:
    """Return the same for some of its domains, in their order."""
    found = connection.execute(_SOME_ROWS, {"list": list_id, "domains": domains})
    by_name = {row.domain: row for row in found}
    return _rows(connection, [by_name[name] for name in domains], viewer)


def _rows(
    connection: Connection, found: Sequence[Row[Any]], viewer: int | None
) -> Sequence[ListedDomain]:
    summaries: dict[str, Row[Any] | Summary] = {row.domain: row for row in found if row.checked_at}
    if missing := [row.domain for row in found if row.is_missing]:
        summaries |= {one.domain: one for one in summarise(connection, missing)}
    said: dict[str, dict[str, Row[Any]]] = {domain: {} for domain in summaries}
    verdicts = connection.execute(_SAID, {"domains": list(summaries), "viewer": viewer})
    for verdict in as_named_tuples(verdicts.all()):
        said[verdict.domain][verdict.advertiser_id] = verdict
    ids = [
        one
        for domain, summary in summaries.items()
        for one in _unreviewed(summary, said[domain])[:MAX_NAMES]
    ]
    names = {row.advertiser_id: row.name for row in connection.execute(_ADVERTISERS, {"ids": ids})}
    return [
        _row(row, summaries[row.domain], said[row.domain], names)
        if row.checked_at
        else _unread(row)
        for row in found
    ]


def domains_of_list(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return the domains of anybody's list, by name, for operators. Raises: NotFound."""
    if connection.scalar(_EXISTS, {"list": list_id}) is None:
        raise NotFound(f"there is no list {list_id}")
    return list(map(DomainName, connection.scalars(_NAMES, {"list": list_id})))


def backlog_of_list(connection: Connection, list_id: int) -> Backlog:
    """Return what is still to be read of the ads of a list's domains."""
    return read_backlog(connection, connection.scalars(_UNFINISHED, {"list": list_id}).all())


def domains_shown_in(connection: Connection, list_id: int, country: str) -> frozenset[str]:
    """Return the domains of a list with ads that were seen in a country."""
    return frozenset(connection.scalars(_SHOWN_IN, {"list": list_id, "country": country}))


def with_countries(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    """Return the rows with the countries where ads were shown, as far as that was looked up."""
    names = {"domains": [row.domain.name for row in rows if row.ads]}
    found: Mapping[str, Sequence[str]] = {
        row.domain: row.countries for row in connection.execute(_COUNTRIES, names)
    }
    return [replace(row, countries=found.get(row.domain.name, ())) for row in rows]


def with_takedowns(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    """Return the rows with the day of their takedown, if their ads are not back."""
    days = {one.domain: one.day for one in read_takedowns(connection, (row.domain for row in rows))}
    return [
        replace(row, taken_down_on=days[row.domain]) if row.domain in days else row for row in rows
    ]


def with_twins(connection: Connection, rows: Sequence[ListedDomain]) -> Sequence[ListedDomain]:
    """Return the rows with equal names told apart."""
    ids = {one for row in rows for one in (row.advertiser_id, *row.unreviewed_ids[:1]) if one}
    ids |= {row.largest.advertiser_id for row in rows if row.largest}
    twins = read_twins(connection, ids)
    return [replace(row, twins=twins) for row in rows]


def _unread(row: Row[Any]) -> ListedDomain:
    return ListedDomain(
        DomainName(row.domain),
        _standing(row, 0),
        attempted_at=row.attempted_at,
        is_running=row.is_running,
        is_asking=row.is_asking,
        is_rival=row.is_rival,
        is_partly_read=bool(row.ads),
    )


def _unreviewed(summary: Row[Any] | Summary, said: Mapping[str, Row[Any]]) -> Sequence[str]:
    return [one for one in summary.strangers if one not in said]


def _row(
    row: Row[Any],
    summary: Row[Any] | Summary,
    said: Mapping[str, Row[Any]],
    names: Mapping[str, str | None],
) -> ListedDomain:
    other = next((one for one in said.values() if one.active), None)
    payer = other or summary
    unreviewed = _unreviewed(summary, said)

    def verdict_of(advertiser_id: str | None) -> Verdict | None:
        given = said.get(advertiser_id or "")
        return whose(Verdict(given.verdict) if given else None, is_proven=summary.own)

    largest = None
    if summary.advertiser_id and summary.advertiser_id != payer.advertiser_id:
        key = summary.advertiser_id
        largest = LargestPayer(key, summary.name, verdict_of(key))
    return ListedDomain(
        DomainName(row.domain),
        _standing(row, summary.active),
        checked_at=row.checked_at,
        attempted_at=row.attempted_at,
        is_running=row.is_running,
        is_asking=row.is_asking,
        is_rival=row.is_rival,
        active=summary.active,
        running_ads=row.running_ads,
        ads=row.ads,
        advertiser_id=payer.advertiser_id,
        advertiser=payer.name,
        payers=summary.payers,
        verdict=verdict_of(payer.advertiser_id),
        largest=largest,
        active_of_other=other.active if other else None,
        first_shown=summary.first_shown,
        last_shown=summary.last_shown,
        new=summary.new,
        unreviewed=len(unreviewed),
        unreviewed_names=tuple(names.get(one) or one for one in unreviewed[:MAX_NAMES]),
        unreviewed_ids=tuple(unreviewed[:MAX_NAMES]),
    )


def _standing(row: Row[Any], active: int) -> Standing:
    if row.has_failed:
        return Standing.FAILED
    if row.checked_at is None:
        return Standing.UNREAD
    if active:
        return Standing.ACTIVE
    return Standing.QUIET if row.ads else Standing.NONE

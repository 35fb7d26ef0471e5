"""The rows of a list, in a few statements for any number of domains.

All numbers of a domain are about the day of its own last complete check.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import ACTIVE
from ppcfetch.catalogue.several import CHECKED_ON
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.following.summary import IS_ACTIVE, Summary, summarise
from ppcfetch.following.verdicts import Verdict
from ppcfetch.refresh.fetch import UNTIL_WANTED

# A failed check matters only until a later one is complete.
_ROWS = text("""
SELECT listed.domain, clock_timestamp() AS now, domains.checked_at, domains.attempted_at,
    running.id IS NOT NULL AND asking.id IS NULL AS is_running, asking.id IS NOT NULL AS is_asking,
    latest.state AS latest_state, domains.ads,
    summary.fetch_id, summary.active, summary.payers, summary.own,
    summary.first_shown, summary.last_shown, summary.advertiser_id, advertisers.name
FROM list_domains listed
LEFT JOIN domains ON domains.domain = listed.domain
LEFT JOIN fetches running ON running.domain = listed.domain AND running.state = 'active'
LEFT JOIN jobs asking
    ON asking.id = running.job_id AND asking.due_at > clock_timestamp() + CAST(:far AS interval)
LEFT JOIN LATERAL (
    SELECT state FROM fetches WHERE domain = listed.domain ORDER BY id DESC LIMIT 1
) latest ON domains.attempted_at IS DISTINCT FROM domains.checked_at
LEFT JOIN domain_summaries summary
    ON summary.domain = listed.domain AND summary.fetch_id = domains.complete_fetch_id
LEFT JOIN advertisers ON advertisers.advertiser_id = summary.advertiser_id
WHERE listed.list_id = :list
ORDER BY listed.domain
""")

# The largest first.
_SAID = text(f"""
SELECT domain, advertiser_id, verdict, advertisers.name, {IS_ACTIVE} AS is_active, (
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
    WHERE ad_days.domain = held.domain AND ad_days.advertiser_id = held.advertiser_id
        AND day > {CHECKED_ON} - {ACTIVE.days}
) AS active
FROM list_domains
JOIN verdicts USING (domain)
JOIN domain_advertisers held USING (domain, advertiser_id)
JOIN domains USING (domain)
JOIN advertisers USING (advertiser_id)
WHERE list_id = :list ORDER BY domain, held.ads DESC, advertiser_id
""")

_COUNTRIES = text("""
SELECT domain, array_agg(DISTINCT country ORDER BY country) AS countries
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
JOIN ad_content USING (domain)
CROSS JOIN LATERAL unnest(countries) AS country
GROUP BY domain
""")

_SHOWN_IN = text("""
SELECT domain FROM list_domains WHERE list_id = :list AND EXISTS (
    SELECT FROM ad_content
    WHERE ad_content.domain = list_domains.domain AND :country = ANY(countries)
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
    """Whose account that advertiser is; None if that is unknown."""
    active_of_other: int | None = None
    """How many of the active ads somebody else pays for, if that advertiser is named."""
    first_shown: datetime | None = None
    last_shown: datetime | None = None
    countries: Sequence[str] = ()

    @property
    def is_warning(self) -> bool:
        """Whether somebody else pays at the moment."""
        return self.standing is Standing.ACTIVE and self.verdict is Verdict.OTHER


@dataclass(frozen=True, slots=True)
class ListRows:
    """All rows of a list, by name, and the time that they are about."""

    now: datetime | None
    """None if the list is empty."""
    rows: Sequence[ListedDomain]


def read_list_rows(connection: Connection, list_id: int) -> ListRows:
    """Return a row for each domain of a list, without countries."""
    values = {"list": list_id, "far": UNTIL_WANTED / 2}
    found = connection.execute(_ROWS, values).all()
    missing = [row.domain for row in found if row.checked_at and row.fetch_id is None]
    others = {one.domain: one for one in summarise(connection, missing)} if missing else {}
    said: dict[str, list[Row[Any]]] = {}
    for verdict in connection.execute(_SAID, {"list": list_id}):
        said.setdefault(verdict.domain, []).append(verdict)
    rows = [_row(row, others.get(row.domain, row), said.get(row.domain, ())) for row in found]
    return ListRows(found[0].now if found else None, rows)


def domains_of_list(connection: Connection, list_id: int) -> Sequence[DomainName]:
    """Return the domains of anybody's list, by name, for operators. Raises: NotFound."""
    if connection.scalar(_EXISTS, {"list": list_id}) is None:
        raise NotFound(f"there is no list {list_id}")
    return list(map(DomainName, connection.scalars(_NAMES, {"list": list_id})))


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


def _row(row: Row[Any], summary: Row[Any] | Summary, said: Sequence[Row[Any]]) -> ListedDomain:
    domain = DomainName(row.domain)
    if row.checked_at is None:
        return ListedDomain(
            domain,
            _standing(row, 0),
            attempted_at=row.attempted_at,
            is_running=row.is_running,
            is_asking=row.is_asking,
        )
    advertiser_id, name = summary.advertiser_id, summary.name
    verdict = Verdict.OWN if summary.own else None
    active_of_other = None
    for one in said:
        if one.verdict == Verdict.OTHER and one.is_active:
            advertiser_id, name, verdict = one.advertiser_id, one.name, Verdict.OTHER
            active_of_other = one.active
            break
        if one.advertiser_id == advertiser_id:
            verdict = Verdict(one.verdict)
    return ListedDomain(
        domain,
        _standing(row, summary.active),
        checked_at=row.checked_at,
        attempted_at=row.attempted_at,
        is_running=row.is_running,
        is_asking=row.is_asking,
        active=summary.active,
        ads=row.ads,
        advertiser_id=advertiser_id,
        advertiser=name,
        payers=summary.payers,
        verdict=verdict,
        active_of_other=active_of_other,
        first_shown=summary.first_shown,
        last_shown=summary.last_shown,
    )


def _standing(row: Row[Any], active: int) -> Standing:
    if not row.is_running and row.latest_state in {"failed", "partial"}:
        return Standing.FAILED
    if row.checked_at is None:
        return Standing.UNREAD
    if active:
        return Standing.ACTIVE
    return Standing.QUIET if row.ads else Standing.NONE

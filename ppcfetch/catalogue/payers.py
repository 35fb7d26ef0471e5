"""Who pays for the ads of a domain. `ppcfetch.verdicts` says whose accounts they are."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cache
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.figures import HELD, SUMS, AsOf, Figures
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.days import start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.verdicts.accounts import read_accounts, seen_by
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.verdicts.rule import Account, Verdict, suggest
from ppcfetch.verdicts.rule import Evidence as Evidence  # noqa: PLC0414 - also imported from here
from ppcfetch.words import plain

DAY = timedelta(days=1)
ELSEWHERE = 20
"""The most other domains of an advertiser that are looked at."""


def other_domains_sql(row: str) -> str:
    """Return SQL for what else the advertiser in a row of `domain_advertisers` pays for."""
    return f"""ARRAY(
        SELECT domain FROM domain_advertisers
        WHERE advertiser_id = {row}.advertiser_id AND domain <> {row}.domain
            AND {is_domain_sql("domain")}
        ORDER BY ads DESC, domain LIMIT {ELSEWHERE}
    )"""  # noqa: S608 -- our own names


# For each of them, the same few rows are read, however many ads they have.
_PAYERS = f"""
WITH listed AS MATERIALIZED (
    (
        SELECT * FROM domain_advertisers WHERE domain = :domain
        ORDER BY ads DESC, advertiser_id LIMIT :count
    ) UNION
    SELECT * FROM domain_advertisers WHERE domain = :domain AND advertiser_id = ANY(:also)
)
SELECT listed.advertiser_id, advertisers.name, listed.ads, listed.first_shown, listed.last_shown,
    counted.*, {other_domains_sql("listed")} AS domains,
    EXISTS (
        SELECT FROM ad_days WHERE domain = :domain AND advertiser_id = listed.advertiser_id
            AND day = '-infinity' AND started > 0
    ) AS undated
FROM listed
LEFT JOIN advertisers ON advertisers.advertiser_id = listed.advertiser_id
CROSS JOIN LATERAL (
    SELECT CAST({{held}} AS bigint) AS held, {SUMS} FROM ad_days
    WHERE domain = :domain AND advertiser_id = listed.advertiser_id AND day >= CAST(:since AS date)
        AND format = ANY(CAST(:formats AS smallint[]))
) counted
ORDER BY active DESC, listed.last_shown DESC NULLS LAST, listed.ads DESC, listed.advertiser_id
"""  # noqa: S608 -- our own names
_parsed = cache(text)
_ALL_BUT_LATER = "listed.ads - coalesce(sum(started) FILTER (WHERE day > :until), 0)"

_ACTIVE = planned_once(f"""
SELECT count(*) FROM domain_advertisers
WHERE domain = :domain AND last_shown >= {start_of_sql("CAST(:since AS date)")}
    AND (first_shown IS NULL OR first_shown < {start_of_sql("CAST(:until AS date) + 1")})
    AND advertiser_id <> ALL(:counted)
""")  # noqa: S608 -- our own text


@dataclass(frozen=True, slots=True)
class Payer:
    """One of a domain's advertisers."""

    advertiser_id: str
    name: str | None
    ads: int
    figures: Figures
    first_shown: datetime | None
    last_shown: datetime | None
    may_be_earlier: bool = False
    """Whether some of its ads have no first date, so that they may be older than `first_shown`."""
    elsewhere: tuple[DomainName, ...] = ()
    """Other domains that it advertises, those with the most ads first, at most `ELSEWHERE`."""
    verdict: Verdict | None = None
    """None if it is not reviewed."""
    evidence: Evidence | None = None
    named: DomainName | None = None
    """The other domain whose name it has."""
    set_by: int | None = None
    """The user who said whose account it is."""
    set_at: datetime | None = None
    is_hearsay: bool = False
    """Always false: another user's verdict does not count."""
    account: Account = Account()
    """What the verdict and the fields after it come from."""
    twin_name: str | None = None
    """Its name with a part of its ID, if another advertiser has the same."""

    @property
    def label(self) -> str:
        """What people read as its name."""
        return self.twin_name or plain(self.name) or self.advertiser_id

    @property
    def suggested(self) -> Verdict | None:
        """The likeliest verdict, if it is not reviewed."""
        return None if self.verdict else suggest(self.account.record, len(self.elsewhere))

    def as_account(self, account: Account) -> "Payer":
        """Return the advertiser as the viewer of an account sees it."""
        said = account.said
        named = None
        if not account.evidence:
            named = next((one for one in self.elsewhere if has_name_of(self.name, one)), None)
        return replace(
            self,
            account=account,
            verdict=account.verdict,
            evidence=Evidence.OTHER_NAME if named else account.evidence,
            named=named,
            set_by=said.set_by if said else None,
            set_at=said.set_at if said else None,
        )

    def without_hearsay(self, domain: DomainName) -> "Payer":  # noqa: ARG002
        """Return the advertiser as it is, for programs that call this."""
        return self


def read_payers(  # noqa: PLR0913 - keywords with defaults
    connection: Connection,
    domain: DomainName,
    as_of: AsOf,
    *,
    count: int,
    also: Collection[str] = (),
    ad_format: AdFormat | None = None,
    only_recent: bool = False,
    viewer: int | None = None,
) -> Sequence[Payer]:
    """Return the advertisers with the most ads, and some others; those with active ads first.

    To count all ads of one format, the rows of all days are read. `only_recent` leaves this number
    out. For all formats together, the rows of recent days are enough.
    """
    is_short = ad_format is None or only_recent
    formats = AdFormat if ad_format is None else (ad_format,)
    values = {
        "domain": domain.name,
        "count": count,
        "also": list(also),
        "formats": [FORMAT_CODES[one] for one in formats],
        "since": as_of.quieter if is_short else "-infinity",
        **as_of.values,
    }
    held = _ALL_BUT_LATER if ad_format is None else "0" if only_recent else HELD
    statement = _PAYERS.format(held=held)
    payers = [
        _payer(row, as_of.running.of(row.advertiser_id, ad_format) if as_of.running else 0)
        for row in as_named_tuples(connection.execute(_parsed(statement), values).all())
    ]
    return [
        payer for _domain, payer in identify(connection, [(domain, one) for one in payers], viewer)
    ]


def identify(
    connection: Connection, payers: Sequence[tuple[DomainName, Payer]], viewer: int | None
) -> Sequence[tuple[DomainName, Payer]]:
    """Return advertisers of domains with whose accounts they are, and with equal names marked."""
    keys = [(domain.name, payer.advertiser_id) for domain, payer in payers]
    accounts = read_accounts(connection, keys, viewer)
    twins = read_twins(connection, {payer.advertiser_id for _domain, payer in payers})
    return [
        (domain, replace(payer, twin_name=twins.get(key[1])).as_account(accounts[key]))
        for key, (domain, payer) in zip(keys, payers, strict=True)
    ]


def with_own_verdicts(
    connection: Connection, domain: DomainName, payers: Sequence[Payer], viewer: int | None
) -> Sequence[Payer]:
    """Return advertisers that were read for a visitor as a person sees them."""
    records = {(domain.name, one.advertiser_id): one.account.record for one in payers}
    accounts = seen_by(connection, records, viewer)
    return [one.as_account(accounts[domain.name, one.advertiser_id]) for one in payers]


def twins_among(payers: Collection[Payer]) -> Mapping[str, str]:
    """Return what to call those of some advertisers whose name another one has too."""
    return {one.advertiser_id: one.twin_name for one in payers if one.twin_name}


def count_active_payers(
    connection: Connection, domain: DomainName, as_of: AsOf, payers: Collection[Payer]
) -> int:
    """Return how many advertisers had active ads on a day.

    Of `payers` that is known. Others count if the day is between their first and last ads.
    """
    values = {
        "domain": domain.name,
        "since": as_of.quiet + DAY,
        "until": as_of.until,
        "counted": [payer.advertiser_id for payer in payers],
    }
    others: int = connection.execute(_ACTIVE, values).scalar_one()
    return others + sum(payer.figures.active > 0 for payer in payers)


def has_name_of(name: str | None, domain: DomainName) -> bool:
    """Return whether an advertiser has the name of a domain, which alone proves little."""
    return likeness(name, domain) is Likeness.SAME


def _payer(row: Row[Any], running: int) -> Payer:
    return Payer(
        advertiser_id=row.advertiser_id,
        name=row.name,
        ads=row.ads,
        figures=Figures(row.held, row.active, row.new, row.quiet, running=running),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        may_be_earlier=row.undated,
        elsewhere=tuple(map(DomainName, row.domains or ())),
    )

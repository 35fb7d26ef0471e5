"""Who pays for the ads of a domain, and whose account that probably is.

Only what is nearly certain is said without a person: an account with the name of the domain is its
own, one with the name of another domain that it advertises is somebody else's. The rest is unknown.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.figures import HELD, SUMS, AsOf, Figures
from ppcfetch.days import start_of_sql
from ppcfetch.domain_name import DomainName
from ppcfetch.folding import fold
from ppcfetch.following.verdicts import Verdict, own_verdicts, seen_verdicts
from ppcfetch.targets import is_domain_sql

DAY = timedelta(days=1)
ELSEWHERE = 20
"""The most other domains of an advertiser that are looked at."""
MIN_NAME = 4
"""Letters that a name must have to prove anything."""
LONG_NAME = 9
"""From this length on, two companies hardly have the same name."""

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
    counted.*, elsewhere.domains, said.verdict, said.set_by, said.set_at, said.is_trusted,
    EXISTS (
        SELECT FROM ad_days WHERE domain = :domain AND advertiser_id = listed.advertiser_id
            AND day = '-infinity' AND started > 0
    ) AS undated
FROM listed
LEFT JOIN advertisers ON advertisers.advertiser_id = listed.advertiser_id
LEFT JOIN ({seen_verdicts("domain = :domain")}) said ON said.advertiser_id = listed.advertiser_id
CROSS JOIN LATERAL (
    SELECT CAST({{held}} AS bigint) AS held, {SUMS} FROM ad_days
    WHERE domain = :domain AND advertiser_id = listed.advertiser_id AND day >= CAST(:since AS date)
        AND format = ANY(CAST(:formats AS smallint[]))
) counted
CROSS JOIN LATERAL (
    SELECT array_agg(domain) AS domains FROM (
        SELECT domain FROM domain_advertisers
        WHERE advertiser_id = listed.advertiser_id AND domain <> :domain
            AND {is_domain_sql("domain")}
        ORDER BY ads DESC, domain LIMIT :elsewhere
    ) others
) elsewhere
ORDER BY active DESC, listed.last_shown DESC NULLS LAST, listed.ads DESC, listed.advertiser_id
"""  # noqa: S608 -- our own names
_ALL_BUT_LATER = "listed.ads - coalesce(sum(started) FILTER (WHERE day > :until), 0)"

_ACTIVE = text(f"""
SELECT count(*) FROM domain_advertisers
WHERE domain = :domain AND last_shown >= {start_of_sql("CAST(:since AS date)")}
    AND (first_shown IS NULL OR first_shown < {start_of_sql("CAST(:until AS date) + 1")})
    AND advertiser_id <> ALL(:counted)
""")  # noqa: S608 -- our own text


class Evidence(StrEnum):
    """Why an advertiser's account is said to be whose."""

    PERSON = "person"
    NAME = "name"
    """It has the name of the domain."""
    OTHER_NAME = "other name"
    """It has the name of another domain that it advertises."""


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
    """None if that is unknown."""
    evidence: Evidence | None = None
    named: DomainName | None = None
    """The other domain whose name it has."""
    set_by: int | None = None
    """The user who said whose account it is."""
    set_at: datetime | None = None
    is_hearsay: bool = False
    """Whether the verdict is a reassuring one of another person, which ends no alert."""

    def without_hearsay(self, domain: DomainName) -> "Payer":
        """Return the advertiser as alerts treat it."""
        if not self.is_hearsay:
            return self
        is_own = has_name_of(self.name, domain)
        verdict, evidence = (Verdict.OWN, Evidence.NAME) if is_own else (None, None)
        return replace(
            self, verdict=verdict, evidence=evidence, set_by=None, set_at=None, is_hearsay=False
        )


def read_payers(
    connection: Connection,
    domain: DomainName,
    as_of: AsOf,
    *,
    count: int,
    also: Collection[str] = (),
    ad_format: AdFormat | None = None,
    only_recent: bool = False,
) -> Sequence[Payer]:
    """Return the advertisers with the most ads, and some others; those with active ads first.

    To count all ads of one format, the rows of all days are read. `only_recent` leaves this number
    out. For all formats together, the rows of recent days are enough.
    """
    is_short = ad_format is None or only_recent
    formats = AdFormat if ad_format is None else (ad_format,)
    values = {
        "domain": domain.name,
        "viewer": None,
        "count": count,
        "also": list(also),
        "formats": [FORMAT_CODES[one] for one in formats],
        "elsewhere": ELSEWHERE,
        "since": as_of.quieter if is_short else "-infinity",
        **as_of.values,
    }
    held = _ALL_BUT_LATER if ad_format is None else "0" if only_recent else HELD
    statement = _PAYERS.format(held=held)
    return [_payer(domain, row) for row in connection.execute(text(statement), values)]


def with_own_verdicts(
    connection: Connection, domain: DomainName, payers: Sequence[Payer], viewer: int | None
) -> Sequence[Payer]:
    """Return advertisers as a person sees them. `read_payers` returns what a visitor sees."""
    if viewer is None or all(payer.set_by is None for payer in payers):
        return payers
    own = own_verdicts(connection, domain, viewer)
    return [
        replace(payer, verdict=said[0], set_by=viewer, set_at=said[1], is_hearsay=False)
        if (said := own.get(payer.advertiser_id))
        else payer
        for payer in payers
    ]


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
    """Return whether an advertiser is named like a domain: Bluebird Outdoor Ltd, bluebird-outdoor.

    Whole words are compared, so that Pineapple Ltd is not apple.example. After a short name only
    words may follow that say nothing, so that neither is Apple Tree Consulting. Vouchers for a
    brand are never the brand's own.
    """
    label = _compact(domain.unicode.partition(".")[0])
    words = fold(name or "").split()
    if len(label) < MIN_NAME:
        return False
    for count in range(1, len(words) + 1):
        if "".join(words[:count]) == label:
            rest = set(words[count:])
            return rest <= _COMMON or (len(label) >= LONG_NAME and not rest & _TRADERS)
    own = "".join(word for word in words if word not in _COMMON)
    return len(own) >= MIN_NAME and label.startswith(own) and label.removeprefix(own) in _ADDED


_LEGAL_FORMS = "a ab ag aps as b bv c co com corp gmbh inc kg limited llc llp ltd nv oy plc pte pty"
_MORE_FORMS = "r s sa sarl sas se sl spa srl v"
_PLACES = "asia deutschland emea europe france global international ireland italia nordic uk usa"
_DEPARTMENTS = "group holding marketing online retail services shop store trading"
_COMMON = frozenset(f"{_LEGAL_FORMS} {_MORE_FORMS} {_PLACES} {_DEPARTMENTS}".split())
"""Words that say nothing about whose name it is."""
_ADDED = frozenset(("app", "direct", "group", "hq", "online", "official", "shop", "store"))
"""What domains add to the name of their owner."""
_TRADERS = frozenset(
    (
        *("affiliate", "affiliates", "compare", "comparison", "coupon", "coupons", "deal", "deals"),
        *("discount", "discounts", "gutschein", "gutscheine", "outlet", "promo", "resale"),
        *("reseller", "review", "reviews", "test", "tests", "used", "voucher", "vouchers"),
    )
)
"""Words of those who earn with the brands of others."""


def _compact(text: str) -> str:
    return fold(text).replace(" ", "")


def _payer(domain: DomainName, row: Row[Any]) -> Payer:
    elsewhere = tuple(map(DomainName, row.domains or ()))
    verdict, evidence, named = None, None, None
    if row.verdict is not None:
        verdict, evidence = Verdict(row.verdict), Evidence.PERSON
    elif has_name_of(row.name, domain):
        verdict, evidence = Verdict.OWN, Evidence.NAME
    elif named := next((one for one in elsewhere if has_name_of(row.name, one)), None):
        evidence = Evidence.OTHER_NAME  # The same company may own both.
    return Payer(
        advertiser_id=row.advertiser_id,
        name=row.name,
        ads=row.ads,
        figures=Figures(row.held, row.active, row.new, row.quiet),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        may_be_earlier=row.undated,
        elsewhere=elsewhere,
        verdict=verdict,
        evidence=evidence,
        named=named,
        set_by=row.set_by,
        set_at=row.set_at,
        is_hearsay=row.is_trusted is False,
    )

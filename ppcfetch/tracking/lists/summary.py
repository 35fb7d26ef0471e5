"""What a list shows of a domain, as of its last complete check.

The end of each check stores it, because finding it out takes too long for thousands of domains at
once. A check that stops halfway outdates it; then readers find it out until a sweep has stored it.
"""

from collections.abc import Collection, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.figures import ALL_ADVERTISERS
from ppcfetch.catalogue.several import ACTIVE_AFTER, WITH_FIGURES
from ppcfetch.days import archive_day_sql
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.verdicts.accounts import read_records
from ppcfetch.verdicts.store import Key

IS_ACTIVE = f"""
coalesce({archive_day_sql("held.last_shown")} > {ACTIVE_AFTER}, false)
"""
"""Whether a row of `domain_advertisers` has ads that were active at the domain's last check."""

ACTIVE_ADS = f"""(
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
    WHERE ad_days.domain = held.domain AND ad_days.advertiser_id = held.advertiser_id
        AND day > {ACTIVE_AFTER}
)"""
"""How many it has."""
NEWEST_FIRST = "held.first_shown DESC NULLS LAST, held.advertiser_id"
WITH_SUMMARY = """
LEFT JOIN domain_summaries summary ON summary.domain = domains.domain
"""
IS_MISSING = """
(domains.checked_at IS NOT NULL AND summary.attempted_at IS DISTINCT FROM domains.attempted_at)
"""

PER_ROUND = 200
"""Summaries that one sweep stores."""
LIKELY = 50
"""The advertisers with the most ads, among which the one with the most active ads is looked for."""

_SUMMARIES = text(f"""
SELECT asked.domain, domains.complete_fetch_id AS fetch_id, domains.attempted_at, counted.*, paid.*,
    largest.advertiser_id, advertisers.name
FROM (
    SELECT unnest(CAST(:domains AS text[])) AS domain, '{ALL_ADVERTISERS}' AS advertiser_id
) asked
JOIN domains ON domains.domain = asked.domain
{WITH_FIGURES}
CROSS JOIN LATERAL (
    SELECT array_agg(held.advertiser_id ORDER BY {NEWEST_FIRST})
            FILTER (WHERE {IS_ACTIVE}) AS payers,
        min(first_shown) AS first_shown, max(last_shown) AS last_shown
    FROM domain_advertisers held WHERE held.domain = asked.domain AND held.ads > 0
) paid
LEFT JOIN LATERAL (
    SELECT likely.advertiser_id FROM (
        SELECT held.advertiser_id, held.ads FROM domain_advertisers held
        WHERE held.domain = asked.domain AND held.ads > 0
        ORDER BY {IS_ACTIVE} DESC, held.ads DESC, held.advertiser_id LIMIT {LIKELY}
    ) likely
    CROSS JOIN LATERAL (
        SELECT coalesce(sum(ended), 0) AS active FROM ad_days
        WHERE domain = asked.domain AND advertiser_id = likely.advertiser_id
            AND day > {ACTIVE_AFTER}
    ) shown
    ORDER BY shown.active DESC, likely.ads DESC, likely.advertiser_id LIMIT 1
) largest ON true
LEFT JOIN advertisers ON advertisers.advertiser_id = largest.advertiser_id
""")

_STORE = text("""
INSERT INTO domain_summaries (domain, fetch_id, active, payers, advertiser_id, own, first_shown,
    last_shown, attempted_at, new, namesakes, strangers, quiet)
VALUES (:domain, :fetch_id, :active, :payers, :advertiser_id, :own, :first_shown,
    :last_shown, :attempted_at, :new, :namesakes, :strangers, :quiet)
ON CONFLICT (domain) DO UPDATE SET
    fetch_id = excluded.fetch_id, active = excluded.active, payers = excluded.payers,
    advertiser_id = excluded.advertiser_id, own = excluded.own,
    first_shown = excluded.first_shown, last_shown = excluded.last_shown,
    attempted_at = excluded.attempted_at, new = excluded.new,
    namesakes = excluded.namesakes, strangers = excluded.strangers, quiet = excluded.quiet
""")

_MISSING = text(f"""
SELECT domains.domain FROM domains {WITH_SUMMARY}
WHERE {IS_MISSING} AND domains.domain IN (
    SELECT domain FROM list_domains
    UNION ALL SELECT domain FROM watches UNION ALL SELECT domain FROM brand_alerts
)
LIMIT {PER_ROUND} FOR SHARE OF domains SKIP LOCKED
""")


@dataclass(frozen=True, slots=True)
class Summary:
    """What a list shows of a domain, as far as no person says something else."""

    domain: str
    fetch_id: int | None
    """The complete fetch that it is about."""
    active: int
    payers: int
    """Advertisers with active ads."""
    advertiser_id: str | None
    """The one with the most active ads."""
    name: str | None
    own: bool
    """Whether the evidence shows that it is the own account."""
    first_shown: datetime | None
    last_shown: datetime | None
    attempted_at: datetime | None = None
    """End of the last check of any outcome."""
    new: int = 0
    namesakes: Sequence[str] = ()
    """Active advertisers of which the evidence shows that."""
    strangers: Sequence[str] = ()
    """All other active advertisers, the newest first."""
    quiet: int = 0
    """Ads that went quiet in the days in which `new` ones began."""


def summarise(connection: Connection, domains: Sequence[str]) -> Sequence[Summary]:
    """Return the summaries of these domains."""
    rows = connection.execute(_SUMMARIES, {"domains": list(domains)}).all()
    keys = {(row.domain, one) for row in rows for one in (*(row.payers or ()), row.advertiser_id)}
    records = read_records(connection, [key for key in keys if key[1]])
    proven = {key for key, record in records.items() if record.proof}
    return [_summary(row, proven) for row in rows]


def store_summaries(connection: Connection, domains: Sequence[str]) -> None:
    """Store the summaries of those domains that have a complete check."""
    for summary in summarise(connection, domains):
        if summary.fetch_id is not None:
            connection.execute(_STORE, asdict(summary))


def store_missing(engine: Engine) -> int:
    """Store some of the summaries that lists and inboxes need and do not have; return how many."""
    with translated(), engine.begin() as connection:
        if missing := connection.scalars(_MISSING).all():
            store_summaries(connection, missing)
    return len(missing)


def _summary(row: Row[Any], proven: Collection[Key]) -> Summary:
    payers = row.payers or ()
    return Summary(
        domain=row.domain,
        fetch_id=row.fetch_id,
        active=row.active,
        payers=len(payers),
        advertiser_id=row.advertiser_id,
        name=row.name,
        own=(row.domain, row.advertiser_id) in proven,
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        attempted_at=row.attempted_at,
        new=row.new,
        namesakes=[one for one in payers if (row.domain, one) in proven],
        strangers=[one for one in payers if (row.domain, one) not in proven],
        quiet=row.quiet,
    )

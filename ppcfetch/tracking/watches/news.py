"""How the checks of domains stand: the times and numbers that accompany their events."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, tzinfo

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import ACTIVE, RECENT
from ppcfetch.catalogue.titles import read_names, read_twins
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.news.words.descriptions import name_day
from ppcfetch.words import _, plain

BATCH = 500
"""Domains whose checks are read together."""

MAY_BE_FAILING = """(
    domains.attempted_at IS DISTINCT FROM domains.checked_at
    OR domains.complete_fetch_id IN (SELECT id FROM fetches WHERE shrunk)
)"""
"""A quick test before `incomplete_checks`: the last check of a row of `domains` may be there."""

# Without an earlier check nothing was known, and days are counted from the first one.
CHECKS = text("""
SELECT asked.domain, latest.id AS latest, latest.finished_at AS checked_at, base.known AS base,
    base.finished_at AS compared, base.id = latest.id AND base.choice = 2 AS is_only,
    base.id AS compared_id, failing.since AS failing_since,
    (SELECT running_ads FROM domain_activity WHERE domain = asked.domain) AS running_ads
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM complete_checks WHERE domain = asked.domain ORDER BY id DESC LIMIT 1
) latest ON true
LEFT JOIN LATERAL (
    SELECT id, finished_at, choice, CASE WHEN choice = 2 AND :with_first THEN 0 ELSE id END AS known
    FROM (
        (
            SELECT id, finished_at, 1 AS choice FROM complete_checks
            WHERE domain = asked.domain AND finished_at <= :since ORDER BY id DESC LIMIT 1
        ) UNION ALL (
            SELECT id, finished_at, 2 FROM complete_checks
            WHERE domain = asked.domain ORDER BY id LIMIT 1
        )
    ) either ORDER BY choice LIMIT 1
) base ON true
CROSS JOIN LATERAL (
    SELECT min(finished_at) AS since FROM incomplete_checks
    WHERE domain = asked.domain AND id > coalesce(latest.id, 0)
) failing
""")

# Of a first check, as on its page, the ads count that went quiet in the days before it.
# As in `AsOf`, ads that a takedown has removed are not active.
FIGURES = text(f"""
SELECT asked.domain, counted.*
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]),
    CAST(:bases AS bigint[])) AS asked (domain, "then", now, base)
CROSS JOIN LATERAL (
    SELECT greatest(now - {ACTIVE.days}, max(day)) AS quiet_until,
        coalesce(max(day) FILTER (WHERE day <= "then" AND base > 0), '-infinity') AS counted_after
    FROM removals WHERE domain = asked.domain
) active
CROSS JOIN LATERAL (
    SELECT
        CAST(coalesce(sum(ended) FILTER (WHERE day > quiet_until), 0) AS bigint) AS active,
        CAST(coalesce(sum(ended) FILTER (WHERE day <= quiet_until), 0) AS bigint) AS quiet,
        CAST(coalesce(sum(started) FILTER (WHERE day > "then" - {RECENT.days}), 0) AS bigint)
            AS started
    FROM ad_days
    WHERE domain = asked.domain AND advertiser_id = ''
        AND day > "then" - {ACTIVE.days} - CASE base WHEN 0 THEN {RECENT.days} ELSE 0 END
        AND day > counted_after
) counted
""")


@dataclass(frozen=True, slots=True)
class DomainStatus:
    """The checks of a domain since some moment, and its numbers of ads."""

    domain: DomainName
    checked_at: datetime | None
    """End of the last complete check; None if there was none."""
    compared: datetime | None
    """End of the check that it is compared with; None after the first check."""
    active: int = 0
    new: int = 0
    """Ads that were not there before. Whoever has read the events fills it in."""
    quiet: int = 0
    """Ads that have gone quiet since."""
    failing_since: datetime | None = None
    """It could not be read completely since then."""
    has_first_check: bool = False
    """Whether the domain was first read to its end since then."""
    name: str | None = None
    """Of the advertiser that stands in place of the domain."""
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What to call advertisers with equal names."""
    running_ads: int | None = None

    @property
    def title(self) -> str:
        """What people call the domain or advertiser."""
        return self.twins.get(self.domain.name) or plain(self.name) or self.domain.unicode


def read_domain_statuses(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    *,
    with_first: bool = True,
) -> Sequence[DomainStatus]:
    """Return the status of each domain. Unless `with_first`, a first check changes nothing."""
    names = read_names(connection, domains)
    twins = read_twins(connection, names)
    return [
        replace(status, name=names.get(status.domain.name), twins=twins) if names else status
        for start in range(0, len(domains), BATCH)
        for status in _statuses(connection, domains[start : start + BATCH], since, with_first)
    ]


def read_now(connection: Connection) -> datetime:
    """Return the time by the database's clock, which also dates the checks."""
    now: datetime = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    return now


def since(when: datetime, now: datetime, zone: tzinfo = UTC) -> str:
    """Return a day as one says it: Thursday, or 10 December."""
    return name_day(when.astimezone(zone).date(), now.astimezone(zone).date())


def failing(when: datetime, now: datetime) -> str:
    """Return that a domain could not be checked since some time."""
    if when.astimezone(UTC).date() == now.astimezone(UTC).date():
        return _("Could not be checked completely today")
    return _("Could not be checked completely since {}").format(since(when, now))


def _statuses(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    with_first: bool,  # noqa: FBT001
) -> Iterator[DomainStatus]:
    values = {"domains": list(map(str, domains)), "since": since, "with_first": with_first}
    checks = connection.execute(CHECKS, values).all()
    checked = [row for row in checks if row.latest is not None]
    days = {
        "domains": [row.domain for row in checked],
        "bases": [row.base for row in checked],
        "then": [archive_day(row.compared) for row in checked],
        "now": [archive_day(row.checked_at) for row in checked],
    }
    figures = {row.domain: row for row in connection.execute(FIGURES, days)}
    for check in checks:
        counted = figures.get(check.domain)
        yield DomainStatus(
            domain=DomainName(check.domain),
            checked_at=check.checked_at,
            compared=None if check.is_only else check.compared,
            active=counted.active if counted else 0,
            quiet=counted.quiet if counted else 0,
            failing_since=check.failing_since,
            has_first_check=check.base == 0,
            running_ads=check.running_ads,
        )

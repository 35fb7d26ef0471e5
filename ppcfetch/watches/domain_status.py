"""Read the check times and ad counts that are shown beside a domain's news.

The latest complete check is compared with a baseline, the last complete check before a given time.
An ad is *active* if it was shown within 30 days, and has *gone quiet* when it stops being active.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.catalogue.titles import read_disambiguated_names, read_names
from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.sentences.descriptions import name_day

STATUS_BATCH_SIZE = 500
"""The number of domains whose statuses are read per query."""

MAY_BE_FAILING = t"""(
    domains.attempted_at IS DISTINCT FROM domains.checked_at
    OR domains.complete_fetch_id IN (SELECT id FROM fetches WHERE shrunk)
)"""
"""A cheap SQL pre-filter for the view `incomplete_checks`: the domain's last attempt did not
complete, or found that almost all running ads had vanished (`shrunk`)."""


@dataclass(frozen=True, slots=True)
class DomainStatus:
    """A domain's latest check and ad counts, compared with a baseline check."""

    domain: DomainName
    checked_at: datetime | None
    """The time of the complete check that `running_ads` describes; None if there was none."""
    compared: datetime | None
    """End of the baseline check; None if there is nothing to compare with yet."""
    active: int = 0
    new: int = 0
    """Ads added since the baseline. The caller fills this in from the domain's events."""
    quiet: int = 0
    """Ads that have gone quiet since the baseline."""
    failing_since: datetime | None = None
    """End of the first incomplete check after the last complete one; None if there is none."""
    name: str | None = None
    """The advertiser's name, if `domain` holds an advertiser ID."""
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Distinct labels for advertisers that have the same name, by advertiser ID."""
    running_ads: int | None = None
    """Until a check is complete, this is the early count."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen

    @property
    def title(self) -> str:
        """The display name of the domain or advertiser."""
        return self.twins.get(self.domain.name) or sanitise_text(self.name) or self.domain.unicode


def read_domain_statuses(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Sequence[DomainStatus]:
    """Return each domain's status. A first check's results count as changes."""
    names = read_names(connection, domains)
    labels = read_disambiguated_names(connection, names)
    statuses: list[DomainStatus] = []
    for start in range(0, len(domains), STATUS_BATCH_SIZE):
        batch = domains[start : start + STATUS_BATCH_SIZE]
        statuses.extend(_read_status_batch(connection, batch, since))
    if not names:
        return statuses
    return [replace(row, name=names.get(row.domain.name), twins=labels) for row in statuses]


def read_now(connection: Connection) -> datetime:
    """Return the time by the database's clock, which also dates the checks."""
    now: datetime = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    return now


def format_past_day(when: datetime, now: datetime) -> str:
    """Format a past day relative to `now`, such as "Thursday" or "10 December"."""
    return name_day(when.astimezone(UTC).date(), now.astimezone(UTC).date())


def describe_failing(when: datetime, now: datetime) -> str:
    """Return the warning for a domain whose checks have been incomplete since `when`."""
    if when.astimezone(UTC).date() == now.astimezone(UTC).date():
        return _("Could not be checked completely today")
    return _("Could not be checked completely since {}").format(format_past_day(when, now))


def _read_status_batch(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Iterator[DomainStatus]:
    checks = _read_compared_checks(connection, domains, since)
    checked = [row for row in checks if row.latest is not None]
    figures = _count_ads_since_baselines(connection, checked)
    extents = read_extents(connection, domains)
    for check in checks:
        ad_counts = figures.get(check.domain)
        extent = extents[DomainName(check.domain)]
        yield DomainStatus(
            domain=DomainName(check.domain),
            checked_at=extent.time_of_count(check.checked_at),
            compared=None if check.is_only else check.compared,
            active=ad_counts.active if ad_counts else 0,
            quiet=extent.gone_quiet(ad_counts.quiet) if ad_counts else 0,
            failing_since=check.failing_since,
            running_ads=extent.running_ads,
            extent=extent,
        )


def _read_compared_checks(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Sequence[Row[Any]]:
    names = list(map(str, domains))
    # One row per domain: its latest complete check, its baseline (ID `base`, time `compared`), and
    # since when checks have failed. `is_only` is true if the baseline is the first and only check.
    query = t"""
        SELECT given.domain, latest.id AS latest, latest.checked_at, base.known AS base,
            base.finished_at AS compared, base.id = latest.id AND base.choice = 2 AS is_only,
            base.id AS compared_id, failing.since AS failing_since
        FROM unnest(CAST({names} AS text[])) AS given (domain)
        LEFT JOIN LATERAL (
            SELECT id, checked_at FROM complete_checks WHERE domain = given.domain
            ORDER BY id DESC LIMIT 1
        ) latest ON true
        LEFT JOIN LATERAL (
            -- The baseline is the last check before `since` (choice 1), or else the first check
            -- (choice 2). Then `known` is 0, which means that no ad was known before.
            SELECT id, finished_at, choice, CASE WHEN choice = 2 THEN 0 ELSE id END AS known
            FROM (
                (
                    SELECT id, finished_at, 1 AS choice FROM complete_checks
                    WHERE domain = given.domain AND finished_at <= {since} ORDER BY id DESC LIMIT 1
                ) UNION ALL (
                    SELECT id, finished_at, 2 FROM complete_checks
                    WHERE domain = given.domain ORDER BY id LIMIT 1
                )
            ) either ORDER BY choice LIMIT 1
        ) base ON true
        CROSS JOIN LATERAL (
            SELECT min(finished_at) AS since FROM incomplete_checks
            WHERE domain = given.domain AND id > coalesce(latest.id, 0)
        ) failing
    """
    return run_sql(connection, query).all()


def _count_ads_since_baselines(
    connection: Connection, checks: Sequence[Row[Any]]
) -> dict[str, Row[Any]]:
    """Return the ad counts by domain, for rows of `_read_compared_checks`."""
    domains = [row.domain for row in checks]
    baseline_ids = [row.base for row in checks]
    baseline_days = [archive_day(row.compared) for row in checks]
    latest_days = [archive_day(row.checked_at) for row in checks]
    # One row per domain: the ads that are active, have gone quiet since the baseline, or have
    # started. `then` and `now` are the days of the baseline and the latest check. `ad_days` counts
    # the ads first shown (`started`) and last shown (`ended`) on each day; advertiser '' holds the
    # domain's totals.
    query = t"""
        SELECT given.domain, counted.*
        FROM unnest(CAST({domains} AS text[]), CAST({baseline_days} AS date[]),
            CAST({latest_days} AS date[]), CAST({baseline_ids} AS bigint[]))
            AS given (domain, "then", now, base)
        CROSS JOIN LATERAL (
            -- An ad is active if last shown after this day. `removals` has the days of takedowns.
            SELECT greatest(now - {ACTIVE_PERIOD.days:literal}, max(day)) AS quiet_until,
                -- Ads that were taken down before the baseline are not counted.
                coalesce(max(day) FILTER (WHERE day <= "then" AND base > 0), '-infinity')
                    AS counted_after
            FROM removals WHERE domain = given.domain
        ) active
        CROSS JOIN LATERAL (
            SELECT
                CAST(coalesce(sum(ended) FILTER (WHERE day > quiet_until), 0) AS bigint) AS active,
                CAST(coalesce(sum(ended) FILTER (WHERE day <= quiet_until), 0) AS bigint) AS quiet,
                CAST(coalesce(
                    sum(started) FILTER (WHERE day > "then" - {RECENT_PERIOD.days:literal}), 0
                ) AS bigint) AS started
            FROM ad_days
            WHERE domain = given.domain AND advertiser_id = ''
                AND day > "then" - {ACTIVE_PERIOD.days:literal}
                    -- A first check also counts ads that went quiet in the week before, as its page
                    -- does.
                    - CASE base WHEN 0 THEN {RECENT_PERIOD.days:literal} ELSE 0 END
                AND day > counted_after
        ) counted
    """
    return {row.domain: row for row in run_sql(connection, query)}

"""Read the check times and ad counts that are shown beside a domain's news.

If Ada reads the news since Monday, a domain's latest complete check is compared with its
*baseline*, the last complete check before then. An ad is *active* if it was shown within 30 days,
and has *gone quiet* when it stops being active.

If the domain had no check before Monday, its first check is the baseline, and all the ads that this
check found count as changes.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import Extent, read_extents
from ppcfetch.catalogue.failing import FAILED_CHECKS_SQL, IS_FAILING_SQL
from ppcfetch.catalogue.titles import read_disambiguated_names, read_stored_names
from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.sentences.descriptions import name_day

STATUS_BATCH_SIZE = 500


@dataclass(frozen=True, slots=True)
class DomainStatus:
    """A domain's latest check and ad counts, compared with a baseline check."""

    domain: DomainName
    checked_at: datetime | None
    """The time of the complete check that `running_ads` describes; None if there was none."""
    compared: datetime | None
    """End of the baseline check; None if there is nothing to compare with yet."""
    active: int = 0
    """Ads that were active at the latest complete check."""
    new: int = 0
    """Ads added since the baseline. The caller fills this in from the domain's events."""
    quiet: int = 0
    """Ads that have gone quiet since the baseline."""
    failing_since: datetime | None = None
    """When the first of its failed checks ended; None unless the domain is failing."""
    name: str | None = None
    """The advertiser's name, if `domain` holds an advertiser ID."""
    unique_names: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Distinct labels for advertisers that have the same name, by advertiser ID."""
    running_ads: int | None = None
    """Until a check is complete, this is the provisional count of `lifecycle.early_count`."""
    extent: Extent = Extent()  # noqa: RUF009 - frozen
    """Whether all of the domain's ads have been read, and if not, why."""

    @property
    def title(self) -> str:
        """The display name of the domain or advertiser."""
        return (
            self.unique_names.get(self.domain.name)
            or sanitise_text(self.name)
            or self.domain.unicode
        )


def read_domain_statuses(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Sequence[DomainStatus]:
    """Return each domain's status. A first check's results count as changes."""
    names = read_stored_names(
        connection, [target.name for target in domains if target.advertiser_id]
    )
    labels = read_disambiguated_names(connection, names)
    statuses: list[DomainStatus] = []
    for start in range(0, len(domains), STATUS_BATCH_SIZE):
        batch = domains[start : start + STATUS_BATCH_SIZE]
        statuses.extend(_read_status_batch(connection, batch, since))
    if not names:
        return statuses
    return [replace(row, name=names.get(row.domain.name), unique_names=labels) for row in statuses]


def read_now(connection: Connection) -> datetime:
    """Return the time by the database's clock, which also dates the checks."""
    now: datetime = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    return now


def format_past_day(when: datetime, now: datetime) -> str:
    """Format a past day relative to `now`, such as "Thursday" or "10 December"."""
    return name_day(when.astimezone(UTC).date(), now.astimezone(UTC).date())


def describe_failing(when: datetime, now: datetime) -> str:
    """Return the warning for a domain that has been failing since `when`."""
    if when.astimezone(UTC).date() == now.astimezone(UTC).date():
        return _("Could not be checked completely today")
    return _("Could not be checked completely since {}").format(format_past_day(when, now))


def _read_status_batch(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Iterator[DomainStatus]:
    rows = _read_compared_checks(connection, domains, since)
    checked = [row for row in rows if row.latest_id is not None]
    counts_by_domain = _count_ads_since_baselines(connection, checked)
    extents = read_extents(connection, domains)
    for row in rows:
        domain = DomainName(row.domain)
        extent = extents[domain]
        active = 0
        quiet = 0
        if counts := counts_by_domain.get(row.domain):
            active = counts.active
            quiet = extent.gone_quiet(counts.quiet)
        is_only_check = row.baseline_is_after_since and row.baseline_id == row.latest_id
        yield DomainStatus(
            domain=domain,
            checked_at=extent.time_of_count(row.checked_at),
            compared=None if is_only_check else row.baseline_at,
            active=active,
            quiet=quiet,
            failing_since=row.failing_since,
            running_ads=extent.running_ads,
            extent=extent,
        )


def _read_compared_checks(
    connection: Connection, domains: Sequence[DomainName], since: datetime
) -> Sequence[Row[Any]]:
    """Return one row per domain: its latest complete check, its baseline and its first failure."""
    names = [str(domain) for domain in domains]
    last_check_before = t"""
        SELECT id, finished_at, false AS is_after_since FROM complete_checks
        WHERE domain = given.domain AND finished_at <= {since}
        ORDER BY id DESC LIMIT 1
    """
    first_check = t"""
        SELECT id, finished_at, true AS is_after_since FROM complete_checks
        WHERE domain = given.domain
        ORDER BY id LIMIT 1
    """
    compared_checks = t"""
        SELECT given.domain,
            latest.id AS latest_id,
            latest.checked_at,
            baseline.id AS baseline_id,
            baseline.finished_at AS baseline_at,
            baseline.is_after_since AS baseline_is_after_since,
            (SELECT min(finished_at) FROM ({FAILED_CHECKS_SQL}) failed_checks) AS failing_since
        FROM unnest(CAST({names} AS text[])) AS given (domain)
        LEFT JOIN domains ON domains.domain = given.domain AND {IS_FAILING_SQL}
        LEFT JOIN LATERAL (
            SELECT id, checked_at FROM complete_checks
            WHERE domain = given.domain
            ORDER BY id DESC LIMIT 1
        ) latest ON true
        LEFT JOIN LATERAL (
            -- The first check is used only if there is none before `since`.
            SELECT * FROM (({last_check_before}) UNION ALL ({first_check})) candidates
            ORDER BY is_after_since LIMIT 1
        ) baseline ON true
    """
    return run_sql(connection, compared_checks).all()


def _count_ads_since_baselines(
    connection: Connection, checks: Sequence[Row[Any]]
) -> dict[str, Row[Any]]:
    """Count by domain the ads that are `active`, and those gone `quiet` since the baseline.

    `checks` are rows of `_read_compared_checks`. With a baseline on 10 March and a latest check on
    15 March, the ads last shown from 9 to 13 February have gone quiet, and later ones are active.
    """
    domains = [row.domain for row in checks]
    baseline_days = [archive_day(row.baseline_at) for row in checks]
    latest_days = [archive_day(row.checked_at) for row in checks]
    are_first_checks = [row.baseline_is_after_since for row in checks]

    # `removals` has the days on which a domain's ads were taken down.
    boundaries = t"""
        SELECT
            -- An ad is active if it was last shown after this day.
            greatest(latest_day - {ACTIVE_PERIOD.days:literal}, max(day)) AS last_quiet_day,
            -- Ads that were taken down before the baseline are not counted.
            coalesce(
                max(day) FILTER (WHERE day <= baseline_day AND NOT is_first_check), '-infinity'
            ) AS last_removal_day
        FROM removals
        WHERE domain = given.domain
    """
    # A first check also counts the ads that went quiet in the week before, as its page does.
    extra_days = t"CASE WHEN is_first_check THEN {RECENT_PERIOD.days:literal} ELSE 0 END"
    # `ad_days.ended` is the number of ads that were last shown on a day.
    counts = t"""
        SELECT
            CAST(coalesce(sum(ended) FILTER (WHERE day > last_quiet_day), 0) AS bigint) AS active,
            CAST(coalesce(sum(ended) FILTER (WHERE day <= last_quiet_day), 0) AS bigint) AS quiet
        FROM ad_days
        WHERE domain = given.domain
            AND advertiser_id = ''  -- The totals of all the domain's advertisers.
            -- The ad was still active at the baseline.
            AND day > baseline_day - {ACTIVE_PERIOD.days:literal} - {extra_days}
            AND day > last_removal_day
    """
    counts_by_domain = t"""
        SELECT given.domain, counts.active, counts.quiet
        FROM unnest(
            CAST({domains} AS text[]),
            CAST({baseline_days} AS date[]),
            CAST({latest_days} AS date[]),
            CAST({are_first_checks} AS boolean[])
        ) AS given (domain, baseline_day, latest_day, is_first_check)
        CROSS JOIN LATERAL ({boundaries}) boundaries
        CROSS JOIN LATERAL ({counts}) counts
    """
    return {row.domain: row for row in run_sql(connection, counts_by_domain)}

"""Read what earlier checks have shown about a domain's size, from which the next check is priced.

Before Ada checks shop.example, the site tells her what that will cost. If the last check found
5,900 ads, reading them all takes about 60 searches, but reading only the recent ones may take 2.
This module gathers the facts for that estimate, and decides which kind of check is due.

The ad archive lists the most recently shown ads first. A *full* check reads all of them. A *short*
check reads back to the *high-water mark*, the time before which all ads are already stored. Either
is *complete* if it gets to its end, but may *stop* earlier at its limit of billed searches.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING, read_default_ceiling
from ppcfetch.checks.lifecycle.check import (
    CONFIRM_LOSS_AFTER,
    CheckDepth,
    CheckKind,
    choose_check_kind,
)
from ppcfetch.infrastructure.database.sql import run_sql

RETRY_STOPPED_AFTER = timedelta(days=30)
"""For this long after a check has stopped, the next check is expected to be longer than it was."""


@dataclass(frozen=True, slots=True)
class DomainSize:
    """The facts that decide the price of a domain's checks. The defaults mean an unknown domain."""

    now: datetime
    default_ceiling: int = DEFAULT_SEARCH_CEILING
    """The searches that a check may use without anybody's agreement."""

    # What complete checks have shown.
    checked_at: datetime | None = None
    """The end of the last complete check, full or short."""
    fully_checked_at: datetime | None = None
    high_water_mark: datetime | None = None
    expected_ads: int = 0
    most_ads_read: int = 0
    short_check_pages: int = 1

    # What they have left open.
    ads_in_gap: int = 0
    """How many running ads the next check must read, because the last one has missed some."""
    missing_ads_since: datetime | None = None
    """The ads shown since this time seem to have vanished, which another check must confirm."""
    may_be_cut_since: datetime | None = None
    """When the first listing ended on a full page. None once we know whether more ads follow."""

    # What checks that did not get to their end have shown.
    insufficient_pages: int = 0
    """The most pages after which a check has recently stopped, with no complete check since."""
    ads_without_complete_check: int = 0
    """The stored ads of a domain without a complete check, however its checks have ended."""
    partly_read_ads: int = 0
    """The stored ads of a *partly read* domain, whose checks have all stopped before their end."""
    partly_read_running_ads: int | None = None
    """The running ads of a partly read domain, if a stopped check has read all of them."""
    partly_read_mark: datetime | None = None

    @property
    def is_unknown(self) -> bool:
        """Whether nothing is known about the number of ads yet."""
        return self.checked_at is None and not self.expected_ads

    @property
    def is_partly_read(self) -> bool:
        """Whether a stopped check has stored some ads, but no check has been complete."""
        return self.checked_at is None and self.partly_read_ads > 0

    @property
    def _is_time_to_test_cut(self) -> bool:
        """Whether a full check would now show if the first listing was cut or whole.

        A listing that ends after 200 of "200 to 300" ads may have been cut by a fault. A fault may
        last for a day, so only the first full check after that can tell.
        """
        if self.may_be_cut_since is None or self.fully_checked_at is None:
            return False
        fault_over_at = self.may_be_cut_since + CONFIRM_LOSS_AFTER
        return self.fully_checked_at < fault_over_at <= self.now

    def plan_check(self, depth: CheckDepth) -> tuple[CheckKind, datetime | None]:
        """Return whether the next check is full or short, and how far back a short one reads."""
        # To save searches, a caller may pass a depth that `without_full_checks` has made.
        is_full_ruled_out = depth == depth.without_full_checks
        if self.missing_ads_since and is_full_ruled_out:
            return CheckKind.SHORT, self.missing_ads_since  # Look for the missing ads again.
        if depth.settles_size and self._is_time_to_test_cut and not is_full_ruled_out:
            return CheckKind.FULL, None

        mark = self.high_water_mark
        kind = choose_check_kind(
            mark, self.fully_checked_at, now=self.now, full_every=depth.full_every, full=depth.full
        )
        if mark and kind is CheckKind.SHORT:
            return kind, mark - depth.overlap
        return kind, None


def read_sizes(connection: Connection, domains: Collection[str]) -> Mapping[str, DomainSize]:
    """Return the size of each domain, by its name."""
    default_ceiling = read_default_ceiling(connection)
    # One row per domain. The four subqueries below name their columns like the fields of
    # `DomainSize`, and end in OFFSET 0 where that is needed to force one index lookup per domain.
    select_sizes = t"""
        SELECT asked.domain, clock_timestamp() AS now,
            complete.*, gap.*, partly_read.*, stopped.*,
            (
                SELECT ads FROM domains WHERE domain = asked.domain AND checked_at IS NULL
            ) AS ads_without_complete_check
        FROM unnest(CAST({list(domains)} AS text[])) AS asked (domain)
        LEFT JOIN LATERAL ({_COMPLETE_CHECKS_SQL}) complete ON true
        LEFT JOIN LATERAL ({_ADS_IN_GAP_SQL}) gap ON true
        LEFT JOIN LATERAL ({_PARTLY_READ_SQL}) partly_read ON true
        LEFT JOIN LATERAL ({_INSUFFICIENT_PAGES_SQL}) stopped ON true
    """
    sizes = {}
    for row in run_sql(connection, select_sizes).mappings():
        # A null leaves the field at its default.
        known = {name: value for name, value in row.items() if value is not None}
        domain = known.pop("domain")
        sizes[domain] = DomainSize(default_ceiling=default_ceiling, **known)
    return sizes


_COMPLETE_CHECKS_SQL = t"""
    SELECT checked_at,
        walked_at AS fully_checked_at,
        mark AS high_water_mark,
        ads AS expected_ads,
        agreed_ads AS most_ads_read,
        short_requests AS short_check_pages,
        doubted_from AS missing_ads_since,
        (
            -- `stays_short` means that the listing keeps breaking off, or may be cut.
            SELECT may_be_cut_since FROM domains WHERE domain = asked.domain AND stays_short
        )
    FROM check_sizes
    WHERE domain = asked.domain
    OFFSET 0
"""

_ADS_IN_GAP_SQL = t"""
    -- Add the ads that the archive's total announces beyond the stored ones. A delayed check has
    -- missed them because they moved to the top, so they were running too.
    SELECT running_ads + greatest((total_lower + total_upper) / 2 - domains.ads, 0) AS ads_in_gap
    FROM domains
    JOIN check_sizes USING (domain)
    WHERE domain = asked.domain
        AND gap_after IS NOT NULL  -- The last check may have missed running ads,
        AND NOT stays_short  -- and not because the listing keeps breaking off.
    OFFSET 0
"""

_PARTLY_READ_SQL = t"""
    SELECT ads AS partly_read_ads,
        CASE WHEN is_early_count_exact THEN early_count END AS partly_read_running_ads,
        (
            SELECT max(start_mark) FROM fetches WHERE domain = asked.domain AND needs_consent
        ) AS partly_read_mark
    FROM domains
    WHERE domain = asked.domain AND partly_read_at IS NOT NULL
    OFFSET 0
"""

# The archive announces fewer ads than at the check `tried`, as 700-800 after 800-900. It is null if
# either total is unknown.
_TOTAL_HAS_FALLEN_SQL = t"""(
    tried.total_lower >= domains.total_upper AND tried.total_upper > domains.total_upper
)"""

_INSUFFICIENT_PAGES_SQL = t"""
    SELECT max(tried.pages) AS insufficient_pages
    FROM domains
    JOIN fetches AS tried USING (domain)
    WHERE domain = asked.domain
        AND domains.attempted_at IS DISTINCT FROM domains.checked_at  -- The last check fell short.
        AND tried.needs_consent  -- This check stopped at its limit.
        AND tried.pages > 1  -- A single page says nothing about the length.
        AND tried.id > coalesce(domains.complete_fetch_id, 0)
        AND tried.finished_at > clock_timestamp() - CAST({RETRY_STOPPED_AFTER} AS interval)
        -- With a mark, the next check can be short. Only another short check predicts its length,
        -- and only if the archive listed the ads in order.
        AND (domains.mark IS NULL OR (tried.until IS NOT NULL AND tried.in_order))
        AND {_TOTAL_HAS_FALLEN_SQL} IS NOT true
"""

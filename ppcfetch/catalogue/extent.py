"""Say whether the stored ads of a target (a domain or advertiser) are all or a part, and why.

Pages, reports, notifications, downloads, the API and the commands all take this from an `Extent`,
so that none of them presents a part as the whole. `ppcfetch.checks.lifecycle.coverage` explains how
a check comes to miss ads.

An `Extent` also has the target's latest count of running ads, which can be a minimum although all
listed ads are stored (see `ppcfetch.ad_volume.minimums`).
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime
from enum import StrEnum
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.known_until import KNOWN_UNTIL_SQL
from ppcfetch.ad_volume.minimums import is_count_minimum
from ppcfetch.ad_volume.store import read_each_activity
from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.early_count import EarlyCount
from ppcfetch.checks.lifecycle.gaps import HAS_GAP_SQL
from ppcfetch.checks.lifecycle.postgres.checks import total_of
from ppcfetch.checks.lifecycle.postgres.early_counts import read_early_counts
from ppcfetch.days import start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.sql import run_sql


class PartialReason(StrEnum):
    """Why only a part of the ads is stored. Counts are minimums, except after `interrupted`."""

    UNFINISHED = "unfinished"
    """No check is complete yet."""
    SHORT_LIST = "short_list"
    """The archive's listing keeps breaking off."""
    MAY_BE_CUT = "may_be_cut"
    """The first listing ended on a full page, and no check has shown whether more ads follow."""
    DELAYED = "delayed"
    """The last complete check was held up, and may have missed running ads."""
    INTERRUPTED = "interrupted"
    """A check has ended midway since the last complete one, whose counts are still exact."""


_CAUSES = {
    PartialReason.UNFINISHED: _("no check is complete yet"),
    PartialReason.SHORT_LIST: _("the archive’s list of ads keeps breaking off"),
    PartialReason.MAY_BE_CUT: _("the archive’s list of ads may have been cut short"),
    PartialReason.DELAYED: _("the last check was held up and may have missed ads"),
    PartialReason.INTERRUPTED: _("the last check read only the newest ads"),
}
_REMEDIES = {
    PartialReason.UNFINISHED: _("A check that runs to its end will find the other ads."),
    PartialReason.SHORT_LIST: _("That ends when a full check gets the whole list."),
    PartialReason.MAY_BE_CUT: _("A full check at least a day after the first will settle that."),
    PartialReason.DELAYED: _("The next check that runs without a break will catch up."),
    PartialReason.INTERRUPTED: _("Running ads are counted as of the last complete check."),
}

REASON_SQL = t"""
CASE
    WHEN domains.checked_at IS NULL THEN
        CASE WHEN domains.ads > 0 OR domains.total_lower > 0 THEN {PartialReason.UNFINISHED} END
    WHEN domains.stays_short THEN
        CASE WHEN domains.may_be_cut_since IS NULL
            THEN {PartialReason.SHORT_LIST} ELSE {PartialReason.MAY_BE_CUT} END
    WHEN domains.gap_after IS NOT NULL THEN
        CASE WHEN (
            -- The gap is that of the last complete check, unless its loss of ads is unconfirmed.
            SELECT broke_off FROM fetches
            WHERE domain = domains.domain AND state = 'done' AND NOT is_doubted
            ORDER BY id DESC LIMIT 1
        ) THEN {PartialReason.SHORT_LIST} ELSE {PartialReason.DELAYED} END
    -- Comparing the times spares most domains the look-up of their checks.
    WHEN domains.attempted_at > domains.checked_at THEN (
        SELECT {PartialReason.INTERRUPTED} FROM fetches
        WHERE domain = domains.domain AND id > domains.complete_fetch_id
            AND state IN ('partial', 'cancelled') AND (pages > 0 OR needs_consent)
        LIMIT 1
    )
END
"""
"""`Extent.reason` for a row of `domains`."""
IS_PARTIAL_SQL = t"{REASON_SQL} IS NOT NULL"
"""`Extent.is_partial` for a row of `domains`."""
IS_LOWER_BOUND_SQL = HAS_GAP_SQL
"""`Extent.is_lower_bound` for a row of `domains` that has a complete check."""
MAY_LACK_RUNNING_ADS_SQL = t"(domains.gap_after IS NOT NULL)"
"""`Extent.may_lack_running_ads` for a row of `domains` that has a complete check."""
JOIN_COUNT_SQL = t"""
LEFT JOIN (
    SELECT domain AS counted_domain, fetch_id AS counted_check, checked_on AS counted_on,
        running_ads, {KNOWN_UNTIL_SQL} AS known_until,
        -- Earlier rules replace a count without updating its mark.
        CASE WHEN rules >= 2 THEN is_minimum END AS is_count_minimum
    FROM domain_activity
) latest_count ON counted_domain = domains.domain
"""
"""Joins the latest count of running ads to a row of `domains`."""
EXTENT_COLUMNS = t"""
{REASON_SQL} AS partial_reason, {MAY_LACK_RUNNING_ADS_SQL} AS has_recent_gap,
domains.total_lower, domains.total_upper, running_ads, counted_on, is_count_minimum, known_until,
CASE WHEN counted_check <> domains.complete_fetch_id THEN coalesce(
    (SELECT checked_at FROM complete_checks WHERE id = counted_check),
    {start_of_sql(t"counted_on")} -- Retention has deleted the check.
) END AS counted_at
"""
"""What `extent_of` needs from a row of `domains` with `JOIN_COUNT_SQL`."""


class RunningCount(msgspec.Struct, frozen=True):
    """The ads that were running on a day. As a string it is "12" or "at least 12"."""

    ads: int
    day: date
    is_lower_bound: bool

    def __str__(self) -> str:
        return format_minimum(self.ads, is_lower_bound=self.is_lower_bound)


@dataclass(frozen=True, slots=True)
class Extent:
    """How much of a target's ads is stored. The default means that none are known to be missing."""

    reason: PartialReason | None = None
    may_lack_running_ads: bool = False
    """If true, an ad's last-shown date may be outdated, so nothing is known to have stopped."""
    total: TotalRange | None = None
    """The archive's own estimate of the number of ads."""
    early_count: EarlyCount | None = None
    """The running ads, until a check is complete."""
    running: RunningCount | None = None
    """The latest count of running ads, or else the early count, if there is one."""
    counted_at: datetime | None = None
    """The time of the check that `running` describes, if a newer complete check is not counted."""
    known_until: date | None = None
    """The last day on which a trusted check has read all running ads."""

    @property
    def is_partial(self) -> bool:
        """Whether the stored ads may be only a part of those in the archive."""
        return self.reason is not None

    @property
    def is_lower_bound(self) -> bool:
        """Whether counts of ads and advertisers are minimums. An early count may be exact."""
        return self.reason not in {None, PartialReason.INTERRUPTED}

    @property
    def is_running_lower_bound(self) -> bool:
        """Whether the count of running ads is a minimum."""
        return self.running.is_lower_bound if self.running else self.is_lower_bound

    @property
    def running_ads(self) -> int | None:
        """The number in `running`, if there is one."""
        return self.running.ads if self.running else None

    @property
    def cause(self) -> str:
        """A clause such as "no check is complete yet"; empty if the ads are whole."""
        return _CAUSES[self.reason] if self.reason else ""

    @property
    def explanation(self) -> str:
        """A sentence on why ads may be missing, which a client can understand; or nothing."""
        if self.reason is None:
            return ""
        if not self.is_lower_bound:
            template = _("Some ads may be missing, because {}.")
        elif not self.is_running_lower_bound:
            template = _("Only the count of running ads is exact, because {}.")
        else:
            template = _("The counts are minimums, because {}.")
        return template.format(self.cause)

    @property
    def note(self) -> str:
        """The `explanation`, and a sentence on what will change that; or nothing."""
        return f"{self.explanation} {_REMEDIES[self.reason]}" if self.reason else ""

    def time_of_count(self, checked_at: datetime | None) -> datetime | None:
        """Return the time to give beside `running`. `checked_at` is the last complete check's.

        A worker counts the ads of a scheduled check some seconds after its end, and does not count
        those of a check whose loss of ads is unconfirmed.
        """
        return self.counted_at or checked_at

    def gone_quiet(self, counted: int) -> int:
        """Return how many of the ads that were `counted` as gone quiet are known to be so."""
        return 0 if self.may_lack_running_ads else counted

    def format_count(self, count: int | None) -> str:
        """Format a count of the target's ads or advertisers for a table: see `format_minimum`."""
        return format_minimum(count, is_lower_bound=self.is_lower_bound)

    def at_least(self, phrase: str) -> str:
        """Put "at least" before a phrase such as "12 ads", if counts are minimums."""
        return _("at least {}").format(phrase) if self.is_lower_bound else phrase

    @property
    def fields(self) -> dict[str, Any]:
        """The values of `EXTENT_FIELDS` by name, ready for JSON."""
        values = (
            self.is_partial,
            self.reason,
            self.is_running_lower_bound,
            self.early_count and self.early_count.day.isoformat(),
            self.total and self.total.lower,
            self.total and self.total.upper,
        )
        return dict(zip(EXTENT_FIELDS, values, strict=True))


EXTENT_FIELDS = (
    "is_partial",
    "partial_reason",
    "is_running_ads_minimum",
    "early_count_on",
    "archive_total_min",
    "archive_total_max",
)
"""The keys and columns with which the API, webhooks, files and commands describe an extent."""


def format_minimum(count: int | None, *, is_lower_bound: bool) -> str:
    """Format a count as "12", or a lower bound as "at least 12" or "none found"."""
    if count is None or not is_lower_bound:
        return number(count)
    return _("at least {}").format(number(count)) if count else _("none found")


def has_missed_ads(check: Check) -> bool:
    """Return whether a check may lack ads that it had to read, even if it counts as complete."""
    return check.state is not CheckState.DONE or bool(describe_missed_ads(check))


def describe_missed_ads(check: Check) -> str:
    """Say why a check that ran to its end may have missed ads; return "" if it has not."""
    if check.broke_off:
        return _("The archive’s list of ads broke off, so this check may have missed some.")
    if check.has_recent_gap:
        return _("This check was held up, so it may have missed running ads.")
    return ""


def extent_of(row: Row[Any]) -> Extent:
    """Return the extent in a row with `EXTENT_COLUMNS`. Some counts need `extents_of`."""
    reason = row.partial_reason and PartialReason(row.partial_reason)
    running = None
    if row.is_count_minimum is not None:
        running = RunningCount(row.running_ads, row.counted_on, row.is_count_minimum)
    may_lack_running_ads = row.has_recent_gap or reason is PartialReason.UNFINISHED
    return Extent(
        reason, may_lack_running_ads, total_of(row), None, running, row.counted_at, row.known_until
    )


def extents_of(connection: Connection, rows: Sequence[Row[Any]]) -> Mapping[str, Extent]:
    """Return the extents in rows with `domain` and `EXTENT_COLUMNS`, with all their counts."""
    extents = {row.domain: extent_of(row) for row in rows}
    unfinished = [
        DomainName(name)
        for name, extent in extents.items()
        if extent.reason is PartialReason.UNFINISHED
    ]
    early_counts = read_early_counts(connection, unfinished) if unfinished else {}
    for target, count in early_counts.items():
        running = RunningCount(count.ads, count.day, not count.is_exact)
        extents[target.name] = replace(extents[target.name], early_count=count, running=running)
    # After an upgrade, a count has no stored mark until a worker has counted its domain again.
    unmarked = [
        DomainName(row.domain) for row in rows if row.counted_on and row.is_count_minimum is None
    ]
    for name, activity in read_each_activity(connection, unmarked):
        day = activity.checked_on
        running = RunningCount(activity.running_ads, day, is_count_minimum(activity, day))
        extents[name] = replace(extents[name], running=running)
    return extents


def read_extents(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, Extent]:
    """Return the extent of each target, also of those that nobody has looked up."""
    names = [target.name for target in targets]
    query = t"""
        SELECT domain, {EXTENT_COLUMNS} FROM domains {JOIN_COUNT_SQL}
        WHERE domain = ANY(CAST({names} AS text[]))
    """
    rows = run_sql(connection, query).all() if names else ()
    extents = extents_of(connection, rows)
    return {target: extents.get(target.name, Extent()) for target in targets}


def read_extent(connection: Connection, target: DomainName) -> Extent:
    """Return the extent of one target."""
    return read_extents(connection, [target])[target]


def read_partial_domains(connection: Connection) -> Mapping[DomainName, Extent]:
    """Return all domains of which only a part of the ads is stored, in alphabetical order."""
    query = t"""
        SELECT domain, {EXTENT_COLUMNS} FROM domains {JOIN_COUNT_SQL}
        WHERE {is_domain_sql(t"domain")} AND {IS_PARTIAL_SQL} ORDER BY domain
    """
    extents = extents_of(connection, run_sql(connection, query).all())
    return {DomainName(name): extent for name, extent in extents.items()}


def describe_partial(extents: Iterable[tuple[DomainName, Extent]]) -> list[str]:
    """Return a line such as "oak.example: The counts are minimums, …" for each partial target."""
    return [f"{target.unicode}: {extent.note}" for target, extent in extents if extent.is_partial]

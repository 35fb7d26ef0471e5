"""Say whether all ads of a target (a domain or advertiser) are stored or only a part, and why.

Suppose that the first check of oak.example is stopped after 120 of about 400 ads. Its page must
then say "at least 120 ads", and give the reason. Pages, reports, notifications, downloads, the API
and the commands all take this from an `Extent`, so that none of them presents a part as the whole.

An `Extent` answers four separate questions:

- `is_partial`: may any ads be missing? If so, `reason` says why.
- `is_lower_bound`: are the counts of all ads and advertisers minimums, shown with "at least"?
- `is_running_lower_bound`: is the count of running ads a minimum? It can be one although all listed
  ads are stored (see `ppcfetch.ad_volume.minimums`), and exact although older ads are missing.
- `may_lack_running_ads`: may checks have missed an ad that still runs, so that it seems stopped?

`ppcfetch.checks.lifecycle.coverage` explains how a check comes to miss ads.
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
    -- No check is complete, but ads are stored, or the archive has said that there are some.
    WHEN domains.checked_at IS NULL THEN
        CASE WHEN domains.ads > 0 OR domains.total_lower > 0 THEN {PartialReason.UNFINISHED} END

    -- The archive's listing ends early. If that is only suspected, may_be_cut_since is set.
    WHEN domains.stays_short AND domains.may_be_cut_since IS NULL THEN {PartialReason.SHORT_LIST}
    WHEN domains.stays_short THEN {PartialReason.MAY_BE_CUT}

    -- The checks since gap_after may have missed running ads. The last complete check shows why.
    WHEN domains.gap_after IS NOT NULL THEN
        CASE WHEN (
            SELECT broke_off FROM fetches  -- one row for each check
            WHERE domain = domains.domain AND state = 'done'
                AND NOT is_doubted  -- Skip a check whose loss of ads is unconfirmed.
            ORDER BY id DESC LIMIT 1
        ) THEN {PartialReason.SHORT_LIST} ELSE {PartialReason.DELAYED} END

    -- A check after the last complete one has ended midway. Comparing the times first spares most
    -- domains the look-up of their checks.
    WHEN domains.attempted_at > domains.checked_at THEN (
        SELECT {PartialReason.INTERRUPTED} FROM fetches
        WHERE domain = domains.domain AND id > domains.complete_fetch_id
            AND state IN ('partial', 'cancelled') AND (pages > 0 OR needs_consent)
        LIMIT 1
    )
END
"""
"""`Extent.reason` for a row of `domains`; null if no ads are known to be missing."""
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
        -- `rules` is the version of the counting rules. A worker with rules before version 2
        -- stores a new count without updating is_minimum, which may therefore be outdated.
        CASE WHEN rules >= 2 THEN is_minimum END AS is_count_minimum
    FROM domain_activity
) latest_count ON counted_domain = domains.domain
"""
"""Joins the latest count of running ads to a row of `domains`."""
EXTENT_COLUMNS = t"""
{REASON_SQL} AS partial_reason, {MAY_LACK_RUNNING_ADS_SQL} AS has_recent_gap,
domains.total_lower, domains.total_upper, running_ads, counted_on, is_count_minimum, known_until,
-- The time of the counted check, but only if that is not the last complete check.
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
    """A count of the running ads that is made before the first check is complete."""
    running: RunningCount | None = None
    """The latest count of running ads, or else the early count, if there is one."""
    counted_at: datetime | None = None
    """Usually None, because `running` is from the last complete check. If `running` is from an
    earlier check, this is the time of that check; see `time_of_count`."""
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
        if self.running is None:
            return self.is_lower_bound
        return self.running.is_lower_bound

    @property
    def running_ads(self) -> int | None:
        """The number in `running`, if there is one."""
        if self.running is None:
            return None
        return self.running.ads

    @property
    def cause(self) -> str:
        """A clause such as "no check is complete yet"; empty if no ads are missing."""
        if self.reason is None:
            return ""
        return _CAUSES[self.reason]

    @property
    def explanation(self) -> str:
        """The `cause` as a whole sentence, which a client can understand; or nothing."""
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
        if self.reason is None:
            return ""
        return f"{self.explanation} {_REMEDIES[self.reason]}"

    def time_of_count(self, checked_at: datetime | None) -> datetime | None:
        """Return the time of the check whose ads `running` counts.

        That is usually `checked_at`, the time of the last complete check. But a worker counts the
        ads of a scheduled check some seconds after its end, and does not count those of a check
        whose loss of ads is unconfirmed. In both cases, the count is still from an earlier check.
        """
        return self.counted_at or checked_at

    def gone_quiet(self, counted: int) -> int:
        """Return how many of the ads that were `counted` as gone quiet are known to be so."""
        if self.may_lack_running_ads:
            return 0
        return counted

    def format_count(self, count: int | None) -> str:
        """Format a count of the target's ads or advertisers for a table: see `format_minimum`."""
        return format_minimum(count, is_lower_bound=self.is_lower_bound)

    def at_least(self, phrase: str) -> str:
        """Put "at least" before a phrase such as "12 ads", if counts are minimums."""
        if self.is_lower_bound:
            return _("at least {}").format(phrase)
        return phrase

    @property
    def fields(self) -> dict[str, Any]:
        """The values of `EXTENT_FIELDS` by name, ready for JSON."""
        early_count_on = total_min = total_max = None
        if self.early_count:
            early_count_on = self.early_count.day.isoformat()
        if self.total:
            total_min, total_max = self.total.lower, self.total.upper
        values = (
            self.is_partial,
            self.reason,
            self.is_running_lower_bound,
            early_count_on,
            total_min,
            total_max,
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
    if count == 0:
        return _("none found")
    return _("at least {}").format(number(count))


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
    """Return the extent in a row with `EXTENT_COLUMNS`, without any further query.

    Its `running` is None before the first complete check, and for a count that an earlier release
    has stored. `extents_of` looks those two counts up.
    """
    reason = None
    if row.partial_reason:
        reason = PartialReason(row.partial_reason)
    running = None
    if row.is_count_minimum is not None:
        running = RunningCount(row.running_ads, row.counted_on, is_lower_bound=row.is_count_minimum)
    return Extent(
        reason=reason,
        may_lack_running_ads=row.has_recent_gap or reason is PartialReason.UNFINISHED,
        total=total_of(row),
        running=running,
        counted_at=row.counted_at,
        known_until=row.known_until,
    )


def extents_of(connection: Connection, rows: Sequence[Row[Any]]) -> Mapping[str, Extent]:
    """Return the extents in rows with `domain` and `EXTENT_COLUMNS`, by domain.

    Unlike `extent_of`, this also looks up the counts of running ads that the rows cannot supply.
    """
    extents = {row.domain: extent_of(row) for row in rows}

    # Until its first check is complete, a target can have only an early count.
    unfinished = []
    for name, extent in extents.items():
        if extent.reason is PartialReason.UNFINISHED:
            unfinished.append(DomainName(name))
    if unfinished:
        for target, count in read_early_counts(connection, unfinished).items():
            running = RunningCount(count.ads, count.day, is_lower_bound=not count.is_exact)
            extents[target.name] = replace(extents[target.name], early_count=count, running=running)

    # A count that an earlier release has stored does not say whether it is a minimum. Until a
    # worker counts the domain again, that has to be worked out from the domain's daily counts.
    with_old_count = []
    for row in rows:
        if row.counted_on and row.is_count_minimum is None:
            with_old_count.append(DomainName(row.domain))
    for name, activity in read_each_activity(connection, with_old_count):
        day = activity.checked_on
        is_minimum = is_count_minimum(activity, day)
        running = RunningCount(activity.running_ads, day, is_lower_bound=is_minimum)
        extents[name] = replace(extents[name], running=running)
    return extents


def read_extents(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, Extent]:
    """Return the extent of each target, also of those that nobody has looked up."""
    if not targets:
        return {}
    names = [target.name for target in targets]
    select_extents = t"""
        SELECT domain, {EXTENT_COLUMNS}
        FROM domains
        {JOIN_COUNT_SQL}
        WHERE domain = ANY(CAST({names} AS text[]))
    """
    rows = run_sql(connection, select_extents, plan_once=True).all()
    extents = extents_of(connection, rows)
    return {target: extents.get(target.name, Extent()) for target in targets}


def read_extent(connection: Connection, target: DomainName) -> Extent:
    """Return the extent of one target."""
    return read_extents(connection, [target])[target]


def read_partial_domains(connection: Connection) -> Mapping[DomainName, Extent]:
    """Return all domains of which only a part of the ads is stored, in alphabetical order."""
    select_partial = t"""
        SELECT domain, {EXTENT_COLUMNS}
        FROM domains
        {JOIN_COUNT_SQL}
        WHERE {is_domain_sql(t"domain")} AND {IS_PARTIAL_SQL}
        ORDER BY domain
    """
    extents = extents_of(connection, run_sql(connection, select_partial).all())
    return {DomainName(name): extent for name, extent in extents.items()}


def describe_partial(extents: Iterable[tuple[DomainName, Extent]]) -> list[str]:
    """Return a line such as "oak.example: The counts are minimums, …" for each partial target."""
    return [f"{target.unicode}: {extent.note}" for target, extent in extents if extent.is_partial]

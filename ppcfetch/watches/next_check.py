"""Tell a user how often their domains are checked, and when the next check is.

A page may say "Checked about once a day. Next check in about 5 hours." The times come from `due`.
The sentences also explain delays: an interval may be *stretched* (lengthened to fit the user's
share of requests), and a check may have *stopped* at the most searches that it may spend.
"""

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.postgres.quota import Quota, QuotaPause, read_quota
from ppcfetch.checks.billing.allowance import read_allowance
from ppcfetch.checks.lifecycle.check import IS_OUT_OF_ORDER
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.formatting import _, duration, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import DAY
from ppcfetch.watches.due import UNFINISHED_CHECKS_SQL, due_times_sql

DUE_SOON_MARGIN = timedelta(minutes=5)


@dataclass(frozen=True, slots=True)
class NextCheck:
    """The schedule of a set of domains: their next check, their intervals and any delays."""

    at: datetime
    """The earliest due time, but never before `now`."""
    now: datetime
    every: timedelta
    """The shortest check interval among the domains."""
    longest: timedelta
    """The longest check interval among the domains."""
    stretched_to: timedelta | None = None
    """The longest stretched interval; None if the user's share slows no domain."""
    is_under_way: bool = False
    stopped: int = 0
    """How many domains have a check that stopped at its spending limit, and needs agreement."""
    is_all_stopped: bool = False
    is_billed: bool = False
    """Whether requests are paid searches from a provider's plan, which limits the intervals."""
    why_blocked: str = ""
    """Why the plan allows no automatic check now, as a sentence; otherwise empty."""
    postponed_count: int = 0
    """How many domains had only recent ads checked, because a full check exceeded the share."""
    limits: Sequence[str] = ()
    """The `WaitReason` of each check that is waiting at a user's spending limit."""
    is_all_waiting: bool = False
    """Whether every domain's check has stopped or waits at a spending limit."""
    partly_read: int = 0
    """How many `stopped` domains never had a complete check. Their table rows explain why."""
    out_of_order_count: int = 0
    """How many domains cost extra searches, because the archive lists their ads out of order."""
    is_finishing_first_check: bool = False
    """Whether a partly read domain is being checked, whose result may slow the watches."""

    @property
    def is_stretched(self) -> bool:
        """Whether watched domains are checked less often than they should be."""
        return self.stretched_to is not None

    @property
    def slowed(self) -> str:
        """The current interval as a sentence; empty unless a share stretches the interval."""
        if not self.is_stretched:
            return ""
        return self._interval_sentence

    @property
    def sentence(self) -> str:
        """The full description of the schedule, for display on a page."""
        if not self.out_of_order_count:
            return self._schedule_sentences
        cost_warning = plural(
            self.out_of_order_count,
            "The archive lists the ads of {} domain out of order. While that lasts, each check has"
            " to read all its ads, which costs more searches.",
            "The archive lists the ads of {} domains out of order. While that lasts, each check has"
            " to read all their ads, which costs more searches.",
        )
        return f"{self._schedule_sentences} {cost_warning}"

    @property
    def _schedule_sentences(self) -> str:
        unexplained_stops = self.stopped - self.partly_read
        if self.is_all_stopped:
            newest_only = _("Only the newest ads are checked until all have been read once.")
            reason = describe_limits(unexplained_stops, ()) or self.why_blocked or newest_only
            return f"{reason} {self.slowed}".strip()
        if self.why_blocked:
            return f"{self.why_blocked} {self.slowed}".strip()

        waiting = describe_limits(unexplained_stops, self.limits)
        parts = [self._interval_sentence, self._due_sentence, waiting]
        if self.postponed_count:
            postponed = plural(
                self.postponed_count,
                "The full check of {} domain is postponed: it does not fit your share or allowance."
                " Short checks go on, and “Check now” on its page offers the full one.",
                "The full checks of {} domains are postponed: they do not fit your share or"
                " allowance. Short checks go on, and “Check now” on their pages offers the full"
                " ones.",
            )
            parts.append(postponed)
        return " ".join(part for part in parts if part)

    @property
    def _due_sentence(self) -> str:
        wait = self.at - self.now
        if self.is_under_way:
            return _("A check has been requested.")
        if wait < DUE_SOON_MARGIN:
            if self.is_all_waiting:
                return ""
            return _("The next check is due.")
        if self.longest == DAY and DAY <= wait < 1.5 * DAY:  # Jitter adds some hours.
            return _("Next check in about {}.").format(_("a day"))
        return _("Next check in about {}.").format(duration(wait))

    @property
    def _interval_sentence(self) -> str:
        if self.stretched_to and self.is_billed:
            template = _("Checked only about every {}: the searches in the plan allow no more.")
            if self.every != self.longest:
                template = _("Some are checked only about every {}: the plan’s searches are few.")
            return template.format(duration(self.longest))
        if self.stretched_to:
            stretched = _(
                "Watched domains are checked only about every {}: you watch more than your share"
                " of the archive’s pace allows."
            )
            return stretched.format(duration(self.stretched_to))
        if self.is_finishing_first_check and self.is_billed:
            return ""  # The interval may be about to change.
        if self.every != self.longest:
            return _("Checked about every {} or more often.").format(duration(self.longest))
        if self.every == DAY:
            return _("Checked about once a day.")
        if self.every == 7 * DAY:
            return _("Checked about once a week.")
        return _("Checked about every {}.").format(duration(self.every))


def describe_limits(stopped: int, limits: Sequence[str]) -> str:
    """Describe how many checks have stopped, or wait for a share or an allowance; empty if none."""
    share_count = limits.count(WaitReason.SHARE)
    allowance_count = len(limits) - share_count
    for_agreement = plural(
        stopped,
        "{} check has stopped at its ceiling. “Read all” on its page reads the rest. Until then,"
        " a watch checks the newest ads.",
        "{} checks have stopped at their ceilings. “Read all” on their pages reads the rest. Until"
        " then, a watch checks the newest ads.",
    )
    for_share = plural(
        share_count,
        "{} check waits for its share of the plan.",
        "{} checks wait for their share of the plan.",
    )
    for_allowance = plural(
        allowance_count,
        "{} check waits for an allowance. Somebody with searches left can continue it.",
        "{} checks wait for an allowance. Somebody with searches left can continue them.",
    )
    parts = [(stopped, for_agreement), (share_count, for_share), (allowance_count, for_allowance)]
    return " ".join(sentence for count, sentence in parts if count)


def read_next_check(
    connection: Connection,
    user_id: int,
    watch_interval: timedelta | None,
    domains: Collection[DomainName] | None = None,
) -> NextCheck | None:
    """Return the schedule of a user's domains, or only of `domains`; None if none is scheduled.

    Other users' watches are ignored, because they are private.
    """
    row = _read_schedule(connection, user_id, watch_interval, domains)
    if row.every is None:
        return None
    quota = read_quota(connection)
    why_blocked = ""
    if quota:
        why_blocked = _why_plan_blocks(connection, quota, user_id)
    return NextCheck(
        at=row.at,
        now=row.now,
        every=row.every,
        longest=row.longest,
        stretched_to=row.stretched_to,
        is_under_way=row.active > 0,
        stopped=row.stopped,
        is_all_stopped=row.stopped == row.domains,
        is_billed=quota is not None,
        why_blocked=why_blocked,
        postponed_count=row.postponed,
        limits=tuple(row.limits),
        is_all_waiting=row.stopped + len(row.limits) == row.domains,
        partly_read=row.partly_read,
        out_of_order_count=row.out_of_order,
        is_finishing_first_check=row.completing > 0,
    )


def _read_schedule(
    connection: Connection,
    user_id: int,
    watch_interval: timedelta | None,
    domains: Collection[DomainName] | None,
) -> Row[Any]:
    """Return one row that summarises a user's domains, each at its shortest interval.

    `NextCheck` explains the columns.
    """
    # The names are the keys of a JSON object, which is faster to search than an array.
    names = None
    if domains is not None:
        names = json.dumps({domain.name: None for domain in domains})
    schedules = t"""
        SELECT DISTINCT ON (domain) domain, stretch, every,
            min(due_at) OVER (PARTITION BY domain) AS due_at
        FROM ({due_times_sql(watch_interval)}) times
        WHERE user_id = {user_id}
            AND (CAST({names} AS jsonb) IS NULL OR CAST({names} AS jsonb) ? domain)
        ORDER BY domain, every
    """

    # The columns of `unfinished` are null for a domain that has no unfinished check.
    is_stopped = t"unfinished.needs_consent"
    is_active = t"NOT unfinished.needs_consent"
    is_partly_read = t"""(
        SELECT partly_read_at IS NOT NULL FROM domains WHERE domains.domain = schedules.domain
    )"""
    is_postponed = t"""(
        SELECT postpones_full FROM domains JOIN fetches ON fetches.id = complete_fetch_id
        WHERE domains.domain = schedules.domain
    )"""
    is_billed_out_of_order = t"""EXISTS (SELECT FROM quota) AND (
        SELECT bool_or({IS_OUT_OF_ORDER})
        FROM domains JOIN fetches ON fetches.id IN (complete_fetch_id, unfinished.fetch_id)
        WHERE domains.domain = schedules.domain AND checked_at IS NOT NULL
    )"""
    next_due_at = t"min(due_at) FILTER (WHERE {is_stopped} IS NOT true AND limited_by IS NULL)"

    query = t"""
        SELECT greatest({next_due_at}, now()) AS at,
            now() AS now,
            min(every) AS every,
            max(every) AS longest,
            max(every) FILTER (WHERE stretch > 1) AS stretched_to,
            array_remove(array_agg(limited_by), NULL) AS limits,
            count(*) AS domains,
            count(*) FILTER (WHERE {is_active} AND limited_by IS NULL) AS active,
            count(*) FILTER (WHERE {is_stopped}) AS stopped,
            count(*) FILTER (WHERE {is_postponed}) AS postponed,
            count(*) FILTER (WHERE {is_stopped} AND {is_partly_read}) AS partly_read,
            count(*) FILTER (WHERE {is_active} AND {is_partly_read}) AS completing,
            count(*) FILTER (WHERE {is_billed_out_of_order}) AS out_of_order
        FROM ({schedules}) schedules
        LEFT JOIN ({UNFINISHED_CHECKS_SQL}) unfinished USING (domain)
    """
    return run_sql(connection, query, plan_once=True).one()


def _why_plan_blocks(connection: Connection, quota: Quota, user_id: int) -> str:
    reason = quota.hold(is_automatic=True)
    if not reason and read_allowance(connection, quota, user_id, None).automatic == 0:
        reason = QuotaPause.SHARE_USED
    if not reason or reason is QuotaPause.HOURLY:
        return ""
    return quota.explain(reason)

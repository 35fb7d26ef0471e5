"""Compute when a domain's ads are due for an automatic check, and summarise that for pages.

Watches, lists and brand alerts each have a check interval. A domain is due one interval after its
last complete check, plus up to 25% *jitter* so that domains drift apart: a daily watch that was
checked on Monday at noon is due on Tuesday between noon and 18:00. No calendar is stored, so none
needs repair after an outage. Only four things change the due time:

- A scheduled check that began after the due time and failed is retried with backoff.
- If the archive may have cut a domain's first listing short, the domain is checked again after two
  days, unless its interval is *stretched* (lengthened to fit the user's share of requests).
- A user who cancels a check delays only their own next check.
- A last check dated in the future means that the clock was set back, so the domain is due now.
"""

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.postgres.quota import Quota, QuotaPause, read_quota
from ppcfetch.checks.billing.allowance import PAYER_LIMIT_CODES, read_allowance
from ppcfetch.checks.lifecycle.check import CONFIRM_LOSS_AFTER, IN_THE_FUTURE, IS_OUT_OF_ORDER
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import _, duration, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import DAY, stretch_factor_sql

FIRST_RETRY = timedelta(hours=1)
"""The delay after a failed scheduled check. It doubles each time, up to a day or the interval."""
DUE_SOON_MARGIN = timedelta(minutes=5)
"""A check that is due within this time is described as due now."""


UNFINISHED_CHECKS_SQL = t"""
SELECT fetches.domain, false AS needs_consent,
    CASE WHEN wait_reason = ANY(CAST({PAYER_LIMIT_CODES} AS text[])) AND due_at > now()
        THEN wait_reason END AS limited_by,
    fetches.id AS fetch_id
FROM fetches JOIN jobs ON jobs.id = job_id WHERE fetches.state = 'active'
UNION ALL
SELECT domain, true, NULL, id FROM stopped_checks
"""
"""One row per check that is active, or has stopped and needs agreement to continue.

`limited_by` is the spending limit that an active check waits for, if any.
"""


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
    """Whether a check of any of the domains is queued or running."""
    stopped: int = 0
    """How many domains have a check that stopped at its spending limit, and needs agreement."""
    is_all_stopped: bool = False
    is_billed: bool = False
    """Whether requests are paid searches from a provider's plan, which limits the intervals."""
    held: str = ""
    """Why the plan allows no automatic check now, as a sentence; otherwise empty."""
    postponed: int = 0
    """How many domains had only recent ads checked, because a full check exceeded the share."""
    limits: Sequence[str] = ()
    """The `WaitReason` of each check that is waiting at a user's spending limit."""
    is_all_waiting: bool = False
    """Whether every domain's check has stopped or waits at a spending limit."""
    partly_read: int = 0
    """How many `stopped` domains never had a complete check. Their table rows explain why."""
    out_of_order: int = 0
    """How many domains cost extra searches, because the archive lists their ads out of order."""
    is_completing: bool = False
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
        if not self.out_of_order:
            return self._schedule_sentences
        cost_warning = plural(
            self.out_of_order,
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
            reason = describe_limits(unexplained_stops, ()) or self.held or newest_only
            return f"{reason} {self.slowed}".strip()
        if self.held:
            return f"{self.held} {self.slowed}".strip()

        waiting = describe_limits(unexplained_stops, self.limits)
        parts = [self._interval_sentence, self._due_sentence, waiting]
        if self.postponed:
            postponed = plural(
                self.postponed,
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
        if self.is_completing and self.is_billed:
            return ""
        if self.every != self.longest:
            return _("Checked about every {} or more often.").format(duration(self.longest))
        if self.every == DAY:
            return _("Checked about once a day.")
        if self.every == 7 * DAY:
            return _("Checked about once a week.")
        return _("Checked about every {}.").format(duration(self.every))


def due_times_sql(every: timedelta | None) -> Template:
    """Return a query with the interval and the due time per user, domain and reason to check it.

    `every` is the interval of watches, None for never.
    """
    stretch = stretch_factor_sql(t"user_id", t"wanted.every", t"wanted.domain")
    regular_time = t"least({_after_interval_sql()}, {_second_look_sql()})"
    # `wanted.every` is the interval of a scheduled list or a brand alert, and null for a watch.
    return t"""
        SELECT wanted.user_id, wanted.domain, actual.every, actual.stretch,
            wanted.every IS NULL AS is_watch,
            greatest(regular.at, retry.at) AS due_at
        FROM ({WANTED_DOMAINS_SQL}) wanted
        LEFT JOIN domains ON domains.domain = wanted.domain
        CROSS JOIN LATERAL (
            SELECT coalesce(wanted.every, CAST({every} AS interval)) * stretch AS every, stretch
            FROM (SELECT {stretch} AS stretch) stored
        ) actual
        CROSS JOIN LATERAL (SELECT {regular_time} AS at) regular
        CROSS JOIN LATERAL ({_earliest_retry_sql()}) retry (at)
        WHERE actual.every IS NOT NULL
    """


def _after_interval_sql() -> Template:
    """Return SQL for one interval after the last complete check (`checked_at`), plus jitter."""
    without_jitter = t"""CASE
        WHEN coalesce(domains.checked_at, wanted.since) {IN_THE_FUTURE} THEN '-infinity'
        ELSE coalesce(domains.checked_at + actual.every, wanted.since, '-infinity')
    END"""
    jitter_span = t"""CASE
        WHEN domains.checked_at IS NULL THEN least(actual.every, interval '1 day')
        ELSE actual.every
    END"""
    # From 0 to 0.25. It comes from a hash, so that every round computes the same time.
    domain_hash = t"hashtextextended(wanted.domain, coalesce(domains.complete_fetch_id, 0))"
    jitter_fraction = t"(abs({domain_hash} % 1000) / 4000.0)"
    return t"{without_jitter} + {jitter_span} * {jitter_fraction}"


def _second_look_sql() -> Template:
    """Return SQL for the one early check of a listing that may be cut; null for other domains.

    That check can settle the domain's size. A look-up or an import does not settle it, and only
    keeps the domain fresh for a day.
    """
    can_settle_from = t"(domains.may_be_cut_since + {CONFIRM_LOSS_AFTER:literal})"
    return t"""CASE
        WHEN domains.stays_short
            AND actual.stretch <= 1
            AND domains.walked_at < {can_settle_from}
            AND NOT EXISTS (
                SELECT FROM fetches
                WHERE fetches.domain = wanted.domain AND reason = 'schedule'
                    AND state = 'done' AND asked_at >= {can_settle_from}
            )
        THEN greatest({can_settle_from}, domains.checked_at) + interval '1 day'
    END"""


def _earliest_retry_sql() -> Template:
    """Return a query for the earliest time of a retry after incomplete checks; null if none."""
    failures = t"count(*) FILTER (WHERE reason = 'schedule')"
    failed_at = t"max(finished_at) FILTER (WHERE reason = 'schedule')"
    cancelled_at = t"max(finished_at) FILTER (WHERE reason <> 'schedule')"
    backoff = t"{FIRST_RETRY:literal} * 2 ^ least({failures} - 1, 10)"
    # If the archive's listing broke off, only the first retry is early, because each costs all its
    # pages. A doubtful loss of ads is believed only if it lasts, so an early retry would not help.
    must_wait_an_interval = t"(bool_or(broke_off) AND {failures} > 1) OR bool_or(is_doubted)"
    return t"""
        SELECT greatest(
            {failed_at} + least(actual.every, interval '1 day', {backoff}),
            CASE WHEN {must_wait_an_interval} THEN {failed_at} + actual.every END,
            {cancelled_at} + least(actual.every, interval '1 day')
        )
        FROM fetches
        -- `attempted_at` is the end of the last check, complete or not.
        WHERE domains.attempted_at IS DISTINCT FROM domains.checked_at
            AND fetches.domain = wanted.domain
            AND fetches.id > coalesce(domains.complete_fetch_id, 0)
            AND NOT (finished_at {IN_THE_FUTURE})
            AND NOT needs_consent  -- A check that has stopped at its ceiling causes no delay.
            -- Count scheduled checks since the due time, and this user's cancelled checks.
            AND CASE
                WHEN reason = 'schedule' THEN asked_at >= regular.at
                ELSE state = 'cancelled' AND asked_by = wanted.user_id
            END
    """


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
    every: timedelta | None,
    domains: Collection[DomainName] | None = None,
) -> NextCheck | None:
    """Return the schedule of a user's domains, or only of `domains`; None if none is scheduled.

    `every` is the interval of watches. Other users' watches are ignored, because they are private.
    """
    row = _read_schedule(connection, user_id, every, domains)
    if row.every is None:
        return None
    quota = read_quota(connection)
    held = ""
    if quota:
        held = _why_plan_blocks(connection, quota, user_id)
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
        held=held,
        postponed=row.postponed,
        limits=tuple(row.limits),
        is_all_waiting=row.stopped + len(row.limits) == row.domains,
        partly_read=row.partly_read,
        out_of_order=row.out_of_order,
        is_completing=row.completing > 0,
    )


def _read_schedule(
    connection: Connection,
    user_id: int,
    every: timedelta | None,
    domains: Collection[DomainName] | None,
) -> Row[Any]:
    """Return one row that summarises a user's domains, each at its shortest interval.

    `NextCheck` explains the columns.
    """
    # The names are the keys of a JSON object, which is faster to search than an array.
    names = None
    if domains is not None:
        names = json.dumps({domain.name: None for domain in domains})
    fastest = t"""
        SELECT DISTINCT ON (domain) domain, stretch, every,
            min(due_at) OVER (PARTITION BY domain) AS due_at
        FROM ({due_times_sql(every)}) times
        WHERE user_id = {user_id}
            AND (CAST({names} AS jsonb) IS NULL OR CAST({names} AS jsonb) ? domain)
        ORDER BY domain, every
    """

    # The columns of `unfinished` are null for a domain that has no unfinished check.
    is_stopped = t"unfinished.needs_consent"
    is_active = t"NOT unfinished.needs_consent"
    is_partly_read = t"""(
        SELECT partly_read_at IS NOT NULL FROM domains WHERE domains.domain = fastest.domain
    )"""
    is_postponed = t"""(
        SELECT postpones_full FROM domains JOIN fetches ON fetches.id = complete_fetch_id
        WHERE domains.domain = fastest.domain
    )"""
    is_billed_out_of_order = t"""EXISTS (SELECT FROM quota) AND (
        SELECT bool_or({IS_OUT_OF_ORDER})
        FROM domains JOIN fetches ON fetches.id IN (complete_fetch_id, unfinished.fetch_id)
        WHERE domains.domain = fastest.domain AND checked_at IS NOT NULL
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
        FROM ({fastest}) fastest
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

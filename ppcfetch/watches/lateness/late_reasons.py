"""Explain why a user's watched domains were not checked on time, and who can fix that.

`lateness` finds the late watches. This module groups them by reason for pages and notifications:
"Not checked since 4 January: Oak, Elm. No worker is running. The operator of this site can fix
that."

A reason may lie with the site (no worker), with the check (an error), or with the *payer*, the user
who is charged for the checks. A payer has a daily allowance and a *share* of all automatic
requests. If the share is too small, check intervals are *stretched* by a factor.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.archive.pace import read_pace
from ppcfetch.archive.postgres.quota import QuotaPause, read_quota
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.words import public_error, without_error
from ppcfetch.checks.billing.allowance import PAYER_LIMITS, read_allowance
from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import _, day, number, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.watches.budget.outlook import describe_intervals
from ppcfetch.watches.budget.share import DAY, watch_key
from ppcfetch.watches.lateness.lateness import WatchConcern, WatchNotice
from ppcfetch.watches.lateness.standstills import Standstill, read_standstills
from ppcfetch.watches.lateness.stoppages import who_can_fix

_MAX_NAMES = 10
"""The most domains that a `Stoppage` names. The others are only counted."""
_MAX_ERROR_LENGTH = 200
_LATE_AFTER_INTERVALS = 2
"""A watch is late after this many intervals, so such a stretch factor alone explains lateness."""


class _Reason(NamedTuple):
    sentence: str
    needs_fix: bool = True
    """Whether an operator has to act, and finds advice under "Operations"."""
    is_limit: bool = False
    """Whether the reason is a spending limit, which the payer's other domains may have used up."""
    interval_days: float | None = None
    """The current interval of a watch that is only slowed by its share."""


_SMALL_SHARE = _Reason(
    _("The watcher’s share of automatic checks allows no more, unless they watch less."),
    needs_fix=False,
    is_limit=True,
)
_SMALL_PLAN = _SMALL_SHARE._replace(
    sentence=_(
        "The watcher’s share of automatic checks allows no more. Fewer watches or a larger plan"
        " would help."
    )
)


@dataclass(frozen=True, slots=True)
class _SiteStatus:
    """The state of the scheduler and the workers."""

    has_plan: bool
    """Whether a provider bills the searches."""
    has_worker: bool
    has_fault: bool
    daily_allowance: int | None
    stretch_factors: Mapping[str, float]
    """By `watch_key`, or by user ID for all of a user's other watches."""
    deferred_users: Collection[int]
    disabled_payers: Collection[int]


@dataclass(frozen=True, slots=True)
class Stoppage:
    """Watches that have stopped, slowed or resumed (see `kind`) for the same reason."""

    titles: Mapping[DomainName, str]
    count: int
    since: datetime
    """None of the domains has been checked since, unless they are only slowed."""
    reason: str
    """The explanation for the user, including who can fix the problem."""
    kind: WatchConcern = WatchConcern.STOPPED
    interval: str = ""
    """Such as "about every 5 days", if nothing has failed and a share only slows the watches."""

    @property
    def opening(self) -> str:
        """The text that precedes the domain names."""
        if self.interval:
            return _("Now checked {}:").format(self.interval)
        if self.kind is WatchConcern.SLOWED:
            return _("Checked less often than planned:")
        if self.kind is WatchConcern.RESUMED:
            return _("Checked again, after a gap that began on {}:").format(day(self.since))
        return _("Not checked since {}:").format(day(self.since))

    @property
    def more(self) -> str:
        """The text that follows the domain names; empty if all are named."""
        others = self.count - len(self.titles)
        if not others:
            return ""
        return _(" and {} more").format(number(others))


def explain_late(
    connection: Connection,
    user_id: int,
    late: Sequence[WatchNotice],
    may_name: Callable[[DomainName], bool] = lambda _domain: True,
    *,
    may_reach_client: bool = False,
) -> Sequence[Stoppage]:
    """Group a user's late watches by reason, in the order of `late`.

    A domain that slows the others is named to its payer alone, and only if `may_name` allows it.
    Text that `may_reach_client` names no operator and quotes no error.
    """
    if not late:
        return ()
    contact = who_can_fix(connection, None if may_reach_client else user_id)
    explained = list(zip(late, _read_reasons(connection, late), strict=True))
    at_own_limit = set()
    for watch, reason in explained:
        if reason.is_limit and watch.payer == user_id:
            at_own_limit.add(watch.domain)
    costliest_note = _describe_costliest_domain(connection, user_id, at_own_limit, may_name)

    # Watches with the same explanation and kind form one `Stoppage`.
    groups = defaultdict[tuple[str, WatchConcern], list[tuple[WatchNotice, _Reason]]](list)
    for watch, reason in explained:
        sentences = [reason.sentence]
        if may_reach_client:
            sentences = [without_error(reason.sentence)]
        if reason.is_limit and watch.payer == user_id:
            sentences.append(costliest_note)
        if reason.needs_fix:
            sentences.append(contact)
        explanation = " ".join(sentence for sentence in sentences if sentence)
        groups[explanation, watch.kind].append((watch, reason))

    named_domains = []
    for group in groups.values():
        named_domains += [watch.domain for watch, _reason in group[:_MAX_NAMES]]
    titles = read_titles(connection, named_domains)

    stoppages = []
    for (explanation, kind), group in groups.items():
        watches = [watch for watch, _reason in group]
        intervals = [reason.interval_days for _watch, reason in group if reason.interval_days]
        stoppage = Stoppage(
            titles={watch.domain: titles[watch.domain] for watch in watches[:_MAX_NAMES]},
            count=len(watches),
            since=max(watch.since for watch in watches),
            reason=explanation,
            kind=kind,
            interval=describe_intervals(intervals) if intervals else "",
        )
        stoppages.append(stoppage)
    return stoppages


def record_late_reasons(connection: Connection) -> None:
    """Store why each watch has stopped, for notifications that are sent after it has resumed."""
    unexplained = t"""
        SELECT user_id, domain, payer, since FROM watch_notices
        WHERE kind = 'stopped' AND position IS NOT NULL AND reason IS NULL LIMIT 1000
    """
    rows = run_sql(connection, unexplained).all()
    if not rows:
        return
    late = [
        WatchNotice(DomainName(row.domain), WatchConcern.STOPPED, row.payer, row.since)
        for row in rows
    ]
    user_ids = [row.user_id for row in rows]
    domains = [row.domain for row in rows]
    sentences = [reason.sentence for reason in _read_reasons(connection, late)]
    store_reasons = t"""
        UPDATE watch_notices notice SET reason = given.reason
        FROM unnest(
            CAST({user_ids} AS bigint[]), CAST({domains} AS text[]), CAST({sentences} AS text[])
        ) AS given (user_id, domain, reason)
        WHERE notice.user_id = given.user_id
            AND notice.domain = given.domain
            AND notice.kind = 'stopped'
    """
    run_sql(connection, store_reasons)


def _describe_costliest_domain(
    connection: Connection,
    user_id: int,
    limited: Collection[DomainName],
    may_name: Callable[[DomainName], bool],
) -> str:
    """Name the domain that drains the budget of the `limited` domains; empty if none does."""
    if not limited:
        return ""
    # The domain that used the most of a user's scheduled pages in 30 days. It must have used at
    # least a third of them, average at least two pages per check, and still be scheduled.
    query = t"""
        SELECT domain FROM (
            SELECT domain, sum(pages) AS pages, count(*) AS checks,
                sum(sum(pages)) OVER () AS all_pages
            FROM fetches
            WHERE asked_by = {user_id} AND reason = 'schedule'
                AND asked_at > now() - interval '30 days'
            GROUP BY domain ORDER BY pages DESC, domain LIMIT 1
        ) costliest
        WHERE pages >= 2 * checks AND pages * 3 >= all_pages
            AND EXISTS (SELECT FROM ({WANTED_DOMAINS_SQL}) wanted
                WHERE user_id = {user_id} AND domain = costliest.domain)
    """
    name = run_sql(connection, query).scalar()
    if name is None:
        return ""
    domain = DomainName(name)
    if set(limited) == {domain} or not may_name(domain):
        return ""
    return _("The checks of {} use the most.").format(domain.unicode)


def _read_reasons(connection: Connection, late: Sequence[WatchNotice]) -> list[_Reason]:
    """Return one reason per late watch, in order. No reason names another domain."""
    payers = {watch.payer for watch in late}
    site = _read_site_status(connection, list(payers))
    site_reason = _why_nothing_runs(connection, site)
    standstills = read_standstills(connection)
    payer_reasons = {payer: _why_payer_waits(connection, site, payer) for payer in payers}
    checks = _read_latest_checks(connection, [watch.domain.name for watch in late])

    return [
        _choose_reason(
            watch,
            checks[watch.domain.name],
            site,
            site_reason=site_reason,
            payer_reason=payer_reasons[watch.payer],
            standstills=standstills,
        )
        for watch in late
    ]


def _choose_reason(
    watch: WatchNotice,
    check: Row[Any],
    site: _SiteStatus,
    *,
    site_reason: _Reason | None,
    payer_reason: _Reason | None,
    standstills: Sequence[Standstill],
) -> _Reason:
    """Return the first of the possible reasons that applies. `check` is the domain's latest."""
    if watch.kind is WatchConcern.RESUMED:
        sentence = _("The reason then: {}").format(watch.reason) if watch.reason else ""
        return _Reason(sentence, needs_fix=False)
    if watch.payer in site.disabled_payers:
        return _Reason(_("The account that its list is checked for is disabled."))

    stored_factor = _stored_stretch_factor(site, watch)
    stretch = stored_factor or 1
    is_slowed = watch.kind is WatchConcern.SLOWED
    limit_reason = payer_reason
    if not limit_reason and (stored_factor or is_slowed):
        limit_reason = _SMALL_PLAN if site.has_plan else _SMALL_SHARE

    # 1. A slowed watch is blamed on the payer's limit, unless a past standstill of all checks
    # explains it better.
    past_standstills = [period for period in standstills if period.explains(watch.since)]
    limit_explains_better = stretch >= _LATE_AFTER_INTERVALS or not past_standstills
    if is_slowed and limit_reason and limit_explains_better:
        days = None
        if watch.chosen_interval:
            days = watch.chosen_interval / DAY * stretch
        return limit_reason._replace(interval_days=days)

    # 2. Something blocks the site or this check now.
    current_obstacle = site_reason or _why_check_is_stuck(check)
    if current_obstacle:
        return current_obstacle

    # 3. Nothing does, so the checks are catching up or waiting for their turn.
    if past_standstills:
        return _Reason(past_standstills[0].reason, needs_fix=False)
    return _fallback_reason(check, limit_reason or _backlog_reason(site, watch.payer))


def _read_site_status(connection: Connection, payers: list[int]) -> _SiteStatus:
    # `budget.share` stores the facts 'held back' and 'stretch'.
    status = t"""
        SELECT
            (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'held back') AS deferred,
            (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'stretch') AS stretch_factors,
            ARRAY(SELECT id FROM users WHERE disabled_at IS NOT NULL AND id = ANY({payers}))
                AS disabled_payers,
            EXISTS (SELECT FROM quota) AS has_plan,
            EXISTS (
                SELECT FROM workers WHERE consumer LIKE 'bulk.%' AND expires_at > clock_timestamp()
            ) AS has_worker,
            EXISTS (SELECT FROM failed_chores WHERE chore = 'scheduled') OR EXISTS (
                SELECT FROM alarms
                WHERE began_at IS NOT NULL AND ended_at IS NULL
                    AND name IN ('stuck_bulk', 'redis_away', 'disk_full')
            ) AS has_fault
    """
    row = run_sql(connection, status).one()
    deferred = row.deferred or {}
    return _SiteStatus(
        has_plan=row.has_plan,
        has_worker=row.has_worker,
        has_fault=row.has_fault,
        daily_allowance=deferred.get("per_day"),
        stretch_factors=row.stretch_factors or {},
        deferred_users=deferred.get("people", ()),
        disabled_payers=row.disabled_payers,
    )


def _read_latest_checks(connection: Connection, domains: list[str]) -> dict[str, Row[Any]]:
    query = t"""
        SELECT given.domain, latest.state, latest.needs_consent, jobs.wait_reason,
            coalesce(latest.error, jobs.error) AS error,
            latest.broke_off OR latest.is_doubted AS has_listed_too_few
        FROM unnest(CAST({domains} AS text[])) AS given (domain)
        LEFT JOIN LATERAL (
            SELECT * FROM fetches WHERE domain = given.domain ORDER BY id DESC LIMIT 1
        ) latest ON true
        LEFT JOIN jobs ON jobs.id = latest.job_id
    """
    return {row.domain: row for row in run_sql(connection, query)}


def _why_nothing_runs(connection: Connection, site: _SiteStatus) -> _Reason | None:
    pace = read_pace(connection, is_automatic=True)
    if read_any_pause(connection, Pool.BULK):
        return _Reason(_("Automatic checks are paused."))
    if not site.has_worker:
        return _Reason(_("No worker is running."))
    if pace.continues_at:
        is_share = pace.quota_pause is QuotaPause.SHARE_USED
        return _Reason(pace.sentence, needs_fix=not is_share, is_limit=is_share)
    if site.has_fault:
        return _Reason(_("Checks are held up by a fault of this site."))
    return None


def _why_payer_waits(connection: Connection, site: _SiteStatus, payer: int) -> _Reason | None:
    if checks_left(connection, payer, site.daily_allowance) == 0:
        sentence = _("The watcher’s allowance for 24 hours is too small for all their watches.")
        remedy = _("Fewer watches would help, or a larger allowance from the operator.")
        return _Reason(f"{sentence} {remedy}", needs_fix=False, is_limit=True)
    quota = read_quota(connection)
    if quota and read_allowance(connection, quota, payer, None).automatic == 0:
        return _SMALL_PLAN
    return None


def _stored_stretch_factor(site: _SiteStatus, watch: WatchNotice) -> float | None:
    payer_factor = site.stretch_factors.get(str(watch.payer))
    return site.stretch_factors.get(watch_key(watch.payer, watch.domain.name), payer_factor)


def _backlog_reason(site: _SiteStatus, payer: int) -> _Reason | None:
    """Blame a backlog if the payer's checks are deferred although the share is sufficient."""
    if payer not in site.deferred_users:
        return None
    sentence = _("Other checks came first, and ppcfetch is catching up.")
    return _Reason(sentence, needs_fix=False, is_limit=True)


def _why_check_is_stuck(check: Row[Any]) -> _Reason | None:
    # The check has reached its ceiling, the most paid requests that it may send.
    if check.needs_consent:
        sentence = _(
            "Its check has stopped at a ceiling. The newest ads are still read, and the rest when"
            " it fits the watcher’s share and allowance, or with “Read all” on its page."
        )
        return _Reason(sentence, needs_fix=False)
    if check.state == CheckState.ACTIVE and check.wait_reason in PAYER_LIMITS:
        limit = PAYER_LIMITS[WaitReason(check.wait_reason)]
        return _Reason(f"{_('Its check waits.')} {limit}", needs_fix=False, is_limit=True)
    if check.state not in {CheckState.DONE, CheckState.CANCELLED} and check.error:
        error = sanitise_text(public_error(check.error), _MAX_ERROR_LENGTH).rstrip(".")
        sentence = _("The last attempt failed: {}.").format(error)
        # No operator can fix a listing that lacks ads.
        return _Reason(sentence, needs_fix=not check.has_listed_too_few)
    return None


def _fallback_reason(check: Row[Any], payer_reason: _Reason | None) -> _Reason:
    if check.state == CheckState.ACTIVE:
        return _Reason(_("A check has been requested, and has not ended yet."))
    if check.state == CheckState.CANCELLED:
        return payer_reason or _Reason(_("Somebody has stopped the last check."))
    return payer_reason or _Reason(_("The reason is unknown."))

"""Explain why a user's watched domains were not checked on time, and who can fix that.

`lateness` finds the late watches; this module groups them by reason for pages and notifications. A
reason may lie with the site (no worker), with the check (an error), or with the *payer*, the user
who is charged for the checks. A payer has a daily allowance and a *share* of all automatic
requests. If the share is too small, check intervals are *stretched* by a factor.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row, text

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
from ppcfetch.watches.lateness.standstills import read_standstills
from ppcfetch.watches.lateness.stoppages import who_can_fix

_MAX_NAMES = 10
"""The most domains that a `Stoppage` names. The others are only counted."""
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
class Stoppage:
    """Watches that are late for the same reason."""

    titles: Mapping[DomainName, str]
    """The display names of the first few domains."""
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
        return _(" and {} more").format(number(others)) if others else ""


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
    at_own_limit = {
        watch.domain for watch, reason in explained if reason.is_limit and watch.payer == user_id
    }
    costliest_note = _describe_costliest_domain(connection, user_id, at_own_limit, may_name)
    # Watches with the same explanation and kind form one `Stoppage`.
    groups = defaultdict[tuple[str, WatchConcern], list[WatchNotice]](list)
    intervals = defaultdict[tuple[str, WatchConcern], list[float]](list)
    for watch, reason in explained:
        sentences = [without_error(reason.sentence) if may_reach_client else reason.sentence]
        if reason.is_limit and watch.payer == user_id:
            sentences.append(costliest_note)
        if reason.needs_fix:
            sentences.append(contact)
        wording = " ".join(sentence for sentence in sentences if sentence)
        groups[wording, watch.kind].append(watch)
        if reason.interval_days:
            intervals[wording, watch.kind].append(reason.interval_days)
    titles = read_titles(
        connection, [watch.domain for group in groups.values() for watch in group[:_MAX_NAMES]]
    )
    return [
        Stoppage(
            {watch.domain: titles[watch.domain] for watch in group[:_MAX_NAMES]},
            len(group),
            max(watch.since for watch in group),
            wording,
            kind,
            describe_intervals(intervals[wording, kind]) if intervals[wording, kind] else "",
        )
        for (wording, kind), group in groups.items()
    ]


def record_late_reasons(connection: Connection) -> None:
    """Store why each watch has stopped, for notifications that are sent after it has resumed."""
    unexplained = t"""
        SELECT user_id, domain, payer, since FROM watch_notices
        WHERE kind = 'stopped' AND position IS NOT NULL AND reason IS NULL LIMIT 1000
    """
    rows = run_sql(connection, unexplained).all()
    late = [
        WatchNotice(DomainName(row.domain), WatchConcern.STOPPED, row.payer, row.since)
        for row in rows
    ]
    if late:
        parameters = [
            {"user": row.user_id, "domain": row.domain, "reason": reason.sentence}
            for row, reason in zip(rows, _read_reasons(connection, late), strict=True)
        ]
        store_reason = text("""
            UPDATE watch_notices SET reason = :reason
            WHERE user_id = :user AND domain = :domain AND kind = 'stopped'
        """)
        connection.execute(store_reason, parameters)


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

    def explain(watch: WatchNotice) -> _Reason:
        check = checks[watch.domain.name]
        if watch.kind is WatchConcern.RESUMED:
            sentence = _("The reason then: {}").format(watch.reason) if watch.reason else ""
            return _Reason(sentence, needs_fix=False)
        if watch.payer in site.disabled:
            return _Reason(_("The account that its list is checked for is disabled."))
        stretch, share_reason = _stretch_and_reason(site, watch)
        limit_reason = payer_reasons[watch.payer] or share_reason
        # A slowed watch is blamed on the payer's limit, unless an outage explains it better.
        past_outage = next((outage for outage in standstills if outage.explains(watch.since)), None)
        limit_explains_better = stretch >= _LATE_AFTER_INTERVALS or not past_outage
        if watch.kind is WatchConcern.SLOWED and limit_reason and limit_explains_better:
            days = watch.chosen_interval / DAY * stretch if watch.chosen_interval else None
            return limit_reason._replace(interval_days=days)
        if ongoing := site_reason or _why_check_is_stuck(check):
            return ongoing
        if past_outage:
            return _Reason(past_outage.reason, needs_fix=False)
        return _fallback_reason(check, limit_reason or _backlog_reason(site, watch.payer))

    return list(map(explain, late))


def _read_site_status(connection: Connection, payers: list[int]) -> Row[Any]:
    query = t"""
        SELECT
            -- The users whose checks the scheduler has deferred (`people`), and the allowance
            -- (`per_day`).
            (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'held back') AS deferred,
            -- by user or watch
            (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'stretch') AS stretch,
            ARRAY(SELECT id FROM users WHERE disabled_at IS NOT NULL AND id = ANY({payers}))
                AS disabled,
            EXISTS (SELECT FROM quota) AS has_plan,
            EXISTS (
                SELECT FROM workers WHERE consumer LIKE 'bulk.%' AND expires_at > clock_timestamp()
            ) AS has_worker,
            EXISTS (SELECT FROM failed_chores WHERE chore = 'scheduled') OR EXISTS (
                SELECT FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
                    AND name IN ('stuck_bulk', 'redis_away', 'disk_full')
            ) AS has_fault
    """
    return run_sql(connection, query).one()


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


def _why_nothing_runs(connection: Connection, site: Row[Any]) -> _Reason | None:
    pace = read_pace(connection, is_automatic=True)
    if read_any_pause(connection, Pool.BULK):
        return _Reason(_("Automatic checks are paused."))
    if not site.has_worker:
        return _Reason(_("No worker is running."))
    if pace.continues_at:
        is_share = pace.hold is QuotaPause.SHARE_USED
        return _Reason(pace.sentence, needs_fix=not is_share, is_limit=is_share)
    return _Reason(_("Checks are held up by a fault of this site.")) if site.has_fault else None


def _why_payer_waits(connection: Connection, site: Row[Any], payer: int) -> _Reason | None:
    if checks_left(connection, payer, (site.deferred or {}).get("per_day")) == 0:
        sentence = _("The watcher’s allowance for 24 hours is too small for all their watches.")
        remedy = _("Fewer watches would help, or a larger allowance from the operator.")
        return _Reason(f"{sentence} {remedy}", needs_fix=False, is_limit=True)
    quota = read_quota(connection)
    if quota and read_allowance(connection, quota, payer, None).automatic == 0:
        return _SMALL_PLAN
    return None


def _stretch_and_reason(site: Row[Any], watch: WatchNotice) -> tuple[float, _Reason | None]:
    """Return a watch's stretch factor, and the reason to show if its share slows it."""
    factors = site.stretch or {}
    factor = factors.get(watch_key(watch.payer, watch.domain.name), factors.get(str(watch.payer)))
    if not factor and watch.kind is not WatchConcern.SLOWED:
        return 1, None
    return factor or 1, _SMALL_PLAN if site.has_plan else _SMALL_SHARE


def _backlog_reason(site: Row[Any], payer: int) -> _Reason | None:
    """Blame a backlog if the payer's checks are deferred although the share is sufficient."""
    if payer not in (site.deferred or {}).get("people", ()):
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
        error = sanitise_text(public_error(check.error), 200).rstrip(".")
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

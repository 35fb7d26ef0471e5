"""Write a notification's sentences about the status of the user's watches.

A *watch* has a domain's ads checked regularly, which may cost paid searches. The table
`watch_notices` records when checks stop, slow down, resume or become more expensive, and when a
large domain's first check is postponed or needs the user's agreement. Each row is reported once.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import partial

from sqlalchemy import Connection

from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.words import without_error
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, isolate_bidi, number, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.notice import MAX_NAMES
from ppcfetch.notifications.scope import covers_brand
from ppcfetch.watches.budget.agreements import FirstCheck, describe_searches, read_first_checks
from ppcfetch.watches.budget.watch_cost import describe_growth
from ppcfetch.watches.lateness.late_reasons import explain_late
from ppcfetch.watches.lateness.lateness import WatchConcern, WatchNotice


@dataclass(frozen=True, slots=True)
class WatchNotes:
    """The unreported status changes of a subscription's watches."""

    sentences: Sequence[str] = ()
    subject: str = ""
    """The subject line to use if the notification has no other news."""
    late: Collection[DomainName] = ()
    position: int = 0
    """The serial number of the last `watch_notices` row that the sentences cover."""
    partly_read: Collection[DomainName] = ()
    """The domains whose first check waits for the user's agreement or for available searches."""
    is_warning: bool = False
    """Whether a watch is overdue, rather than merely moved to a longer interval."""


def read_watch_notes(
    connection: Connection, subscription_id: int, user_id: int, *, may_reach_client: bool = False
) -> WatchNotes:
    """Return the sentences for a subscription's next notification, the most serious first."""
    # The notices after `told_notice`, the serial number of the last one reported. Cost increases
    # and resolved problems that predate the subscription are skipped.
    query = t"""
        SELECT domain, kind, payer, since, position, coalesce(reason, '') AS reason, chosen_interval
        FROM subscriptions JOIN watch_notices USING (user_id)
        WHERE id = {subscription_id} AND position > told_notice
            AND (kind <> 'cost' OR since > created_at)
            AND (ended_at < created_at) IS NOT true AND {covers_brand(t"domain")}
        ORDER BY since, domain
    """
    rows = run_sql(connection, query).all()
    if not rows:
        return WatchNotes()
    notices = [
        WatchNotice(
            DomainName(row.domain),
            WatchConcern(row.kind),
            row.payer,
            row.since,
            row.reason,
            row.chosen_interval,
        )
        for row in rows
    ]
    by_kind = defaultdict(list)
    for notice in notices:
        by_kind[notice.kind].append(notice)

    def domains_with(kind: WatchConcern) -> list[DomainName]:
        return [notice.domain for notice in by_kind[kind]]

    # Describe late watches, one sentence per cause. "Stopped" overrides "slowed" for a domain.
    late = {notice.domain: notice for notice in by_kind[WatchConcern.SLOWED]}
    late |= {notice.domain: notice for notice in by_kind[WatchConcern.STOPPED]}
    resumed = by_kind[WatchConcern.RESUMED]
    is_covered = partial(_is_covered, connection, subscription_id)
    delays = explain_late(
        connection,
        user_id,
        [*late.values(), *resumed],
        is_covered,
        may_reach_client=may_reach_client,
    )
    sentences = []
    for delay in delays:
        titles = ", ".join(map(isolate_bidi, delay.titles.values()))
        sentences.append(f"{delay.opening} {titles}{delay.more}. {delay.reason}")
    cost_note = describe_growth(connection, domains_with(WatchConcern.COST))
    # Keep only first checks: some stored notices are about postponed monthly checks.
    postponed_checks = read_first_checks(connection, domains_with(WatchConcern.POSTPONED))
    postponed = [check.domain for check in postponed_checks]
    need_agreement = read_first_checks(connection, domains_with(WatchConcern.ASKING))
    # The most important topic supplies the subject.
    slowed = sum(delay.count for delay in delays if delay.interval)
    overdue = len(late) - slowed
    if overdue:
        subject = plural(
            overdue, "{} watch is not checked on time", "{} watches are not checked on time"
        )
    elif slowed:
        subject = plural(slowed, "{} watch has a new interval", "{} watches have a new interval")
    elif need_agreement:
        subject = _("A large domain needs your agreement")
    elif resumed:
        subject = _("Checks have resumed")
    elif cost_note:
        subject = _("Watching has become dearer")
    else:
        subject = _("A full check is postponed")
    # A request for agreement has a `reason` if a check that the user had agreed to has failed.
    failed = [notice for notice in by_kind[WatchConcern.ASKING] if notice.reason]
    for notice in failed[:MAX_NAMES]:
        reason = without_error(notice.reason) if may_reach_client else notice.reason
        sentences.append(f"{_join_titles(connection, [notice.domain])}: {reason}")
    agreement_note = _describe_agreement_request(connection, need_agreement)
    postponed_note = _describe_postponed(connection, postponed)
    sentences += filter(None, (agreement_note, cost_note, postponed_note))
    position = max(row.position for row in rows)
    partly_read = [*(check.domain for check in need_agreement), *postponed]
    return WatchNotes(sentences, subject, late, position, partly_read, is_warning=overdue > 0)


def _is_covered(connection: Connection, subscription_id: int, domain: DomainName) -> bool:
    """Return whether a domain may be named. A list's notifications may go to an outside client."""
    is_covered = covers_brand(t"CAST({domain.name} AS text)")
    query = t"SELECT {is_covered} FROM subscriptions WHERE id = {subscription_id}"
    return bool(run_sql(connection, query).scalar())


def _describe_agreement_request(connection: Connection, checks: Sequence[FirstCheck]) -> str:
    if not checks:
        return ""
    template = _(
        "Only the newest ads of {} are checked. Reading all costs {}. Until you agree in your"
        " inbox, each check reads 100 ads for one search, and you get no chart, offers or"
        " takedowns."
    )
    return template.format(
        _join_titles(connection, [check.domain for check in checks]), describe_searches(checks)
    )


def _describe_postponed(connection: Connection, domains: Sequence[DomainName]) -> str:
    if not domains:
        return ""
    template = _(
        "The full check of {} is postponed: it does not fit the watcher’s share or allowance."
        " Until it has been read whole, it has no chart, offers or takedowns. You can start the"
        " full check on its page."
    )
    return template.format(_join_titles(connection, domains))


def _join_titles(connection: Connection, domains: Sequence[DomainName]) -> str:
    names = ", ".join(map(isolate_bidi, read_titles(connection, domains[:MAX_NAMES]).values()))
    if more := len(domains[MAX_NAMES:]):
        names += _(" and {} more").format(number(more))
    return names

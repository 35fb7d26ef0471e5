"""Write a notification's sentences about the status of the user's watches.

A *watch* has a domain's ads checked regularly, which may cost paid searches. If the searches run
out, the user must not take the silence for good news. So the next notification says "Not checked
since 3 May: Oak, Elm", and gives the reason.

The table `watch_notices` records when checks stop, slow down, resume or become more expensive, and
when a large domain's first check is postponed or needs the user's agreement. Each row, a *notice*,
is reported once.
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
from ppcfetch.notifications.scope import is_in_scope_sql
from ppcfetch.watches.budget.agreements import FirstCheck, describe_searches, read_first_checks
from ppcfetch.watches.budget.watch_cost import describe_growth
from ppcfetch.watches.lateness.late_reasons import Stoppage, explain_late
from ppcfetch.watches.lateness.lateness import WatchConcern, WatchNotice


@dataclass(frozen=True, slots=True)
class WatchNotes:
    """The unreported status changes of a subscription's watches."""

    sentences: Sequence[str] = ()
    subject: str = ""
    """The subject line to use if the notification has no other news."""
    late: Collection[DomainName] = ()
    """The domains whose checks have stopped or slowed down."""
    position: int = 0
    """The serial number of the last `watch_notices` row that the sentences cover."""
    partly_read: Collection[DomainName] = ()
    """The domains whose first check waits for the user's agreement or for available searches."""
    is_warning: bool = False
    """Whether a watch is overdue, rather than merely moved to a longer interval."""


def read_watch_notes(
    connection: Connection, subscription_id: int, user_id: int, *, may_reach_client: bool = False
) -> WatchNotes:
    """Return the sentences for a subscription's next notification, the most serious first.

    If the notification `may_reach_client`, as in a shared chat, it names no operator and quotes no
    error.
    """
    notices, last_position = _read_unreported_notices(connection, subscription_id)
    if not notices:
        return WatchNotes()
    notices_by_kind = defaultdict(list)
    domains_by_kind = defaultdict(list)
    for notice in notices:
        notices_by_kind[notice.kind].append(notice)
        domains_by_kind[notice.kind].append(notice.domain)

    # A late domain is mentioned once: "stopped" overrides "slowed".
    late = {notice.domain: notice for notice in notices_by_kind[WatchConcern.SLOWED]}
    late |= {notice.domain: notice for notice in notices_by_kind[WatchConcern.STOPPED]}
    resumed = notices_by_kind[WatchConcern.RESUMED]
    groups_by_cause = explain_late(
        connection,
        user_id,
        [*late.values(), *resumed],
        may_name=partial(_is_covered, connection, subscription_id),
        may_reach_client=may_reach_client,
    )
    cost_note = describe_growth(connection, domains_by_kind[WatchConcern.COST])
    # Keep only first checks: some stored notices are about postponed monthly checks.
    postponed_checks = read_first_checks(connection, domains_by_kind[WatchConcern.POSTPONED])
    postponed = [check.domain for check in postponed_checks]
    need_agreement = read_first_checks(connection, domains_by_kind[WatchConcern.ASKING])

    sentences = [_describe_late_group(group) for group in groups_by_cause]
    # A request for agreement has a `reason` if it is repeated because the check failed.
    sentences += _describe_failed_checks(
        connection, notices_by_kind[WatchConcern.ASKING], may_reach_client=may_reach_client
    )
    sentences.append(_describe_agreement_request(connection, need_agreement))
    sentences.append(cost_note)
    sentences.append(_describe_postponed(connection, postponed))

    # A late watch has either been given a longer interval, which is no fault, or it is overdue.
    slowed_count = sum(group.count for group in groups_by_cause if group.interval)
    overdue_count = len(late) - slowed_count
    # The most important topic supplies the subject.
    if overdue_count:
        subject = plural(
            overdue_count, "{} watch is not checked on time", "{} watches are not checked on time"
        )
    elif slowed_count:
        subject = plural(
            slowed_count, "{} watch has a new interval", "{} watches have a new interval"
        )
    elif need_agreement:
        subject = _("A large domain needs your agreement")
    elif resumed:
        subject = _("Checks have resumed")
    elif cost_note:
        subject = _("Watching has become dearer")
    else:
        subject = _("A full check is postponed")
    return WatchNotes(
        sentences=[sentence for sentence in sentences if sentence],
        subject=subject,
        late=late,
        position=last_position,
        partly_read=[check.domain for check in need_agreement] + postponed,
        is_warning=overdue_count > 0,
    )


def _read_unreported_notices(
    connection: Connection, subscription_id: int
) -> tuple[list[WatchNotice], int]:
    """Return a subscription's unreported notices, oldest first, and their highest serial number."""
    unreported = t"""
        SELECT domain, kind, payer, since, position, coalesce(reason, '') AS reason, chosen_interval
        FROM subscriptions JOIN watch_notices USING (user_id)
        WHERE subscriptions.id = {subscription_id}
            -- `told_notice` is the serial number of the last notice that was reported.
            AND position > subscriptions.told_notice
            -- Skip cost increases that predate the subscription.
            AND (kind <> 'cost' OR since > subscriptions.created_at)
            -- Skip problems that had ended by then. `ended_at` is NULL while a problem lasts.
            AND (ended_at < subscriptions.created_at) IS NOT true
            -- A subscription to one list reports only on the domains of that list.
            AND {is_in_scope_sql(t"domain")}
        ORDER BY since, domain
    """
    rows = run_sql(connection, unreported).all()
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
    return notices, max((row.position for row in rows), default=0)


def _describe_late_group(group: Stoppage) -> str:
    """Return words such as "Not checked since 3 May: Oak, Elm and 4 more.", and then the reason."""
    titles = ", ".join(isolate_bidi(title) for title in group.titles.values())
    return f"{group.opening} {titles}{group.more}. {group.reason}"


def _describe_failed_checks(
    connection: Connection, requests: Sequence[WatchNotice], *, may_reach_client: bool
) -> list[str]:
    """Say why the user is asked to agree again: a check that the user had agreed to has failed."""
    failed = [request for request in requests if request.reason]
    sentences = []
    for request in failed[:MAX_NAMES]:
        reason = request.reason
        if may_reach_client:
            reason = without_error(reason)
        sentences.append(f"{_join_titles(connection, [request.domain])}: {reason}")
    return sentences


def _is_covered(connection: Connection, subscription_id: int, domain: DomainName) -> bool:
    """Return whether a domain may be named. A list's notifications may go to an outside client."""
    is_covered = is_in_scope_sql(t"CAST({domain.name} AS text)")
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
    titles = read_titles(connection, domains[:MAX_NAMES])
    names = ", ".join(isolate_bidi(title) for title in titles.values())
    if len(domains) > MAX_NAMES:
        names += _(" and {} more").format(number(len(domains) - MAX_NAMES))
    return names

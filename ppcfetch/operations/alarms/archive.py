"""Detect problems with Google's ad archive, or with the paid provider through which we read it.

`alarms.build_alarm_causes` registers these detectors. Each returns the current problem, or None.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.postgres.quota import Quota, QuotaPause, read_quota
from ppcfetch.checks.billing.outsiders import limits_outsiders
from ppcfetch.formatting import plural
from ppcfetch.guests import is_recorded_as_public
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.verification import last_verification
from ppcfetch.pool import Pool


def unreachable_archive(
    engine: Engine, inspector: RedisInspector, egresses: Sequence[str]
) -> AlarmProblem | None:
    """Report that the archive blocks us, or that every egress (route to it) is failing."""
    with translate_db_errors(), engine.connect() as connection:
        for request_kind, noun in (
            (RequestKind.SEARCHES, "the archive"),
            (RequestKind.PICTURES, "previews"),
        ):
            pace = read_pace(connection, request_kind, Pool.INTERACTIVE)
            if pace.block and pace.continues_at:
                advice = Advice.PREVIEWS_BLOCKED if request_kind.is_preview else Advice.BLOCKED
                return AlarmProblem(
                    f"{noun} cannot be read, because we are blocked: {pace.block}; nothing is lost,"
                    f" and the next try is at {pace.continues_at:%Y-%m-%d %H:%M} UTC; {advice}"
                )
    statuses = inspector.egresses(egresses)
    # After failures, an egress is "resting" (in a cooldown) and then "on trial" (being retried).
    if any(egress.state not in {"resting", "on trial"} for egress in statuses):
        return None
    with translate_db_errors(), engine.connect() as connection:
        has_jobs_query = t"SELECT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running'))"
        if not run_sql(connection, has_jobs_query).scalar():
            return None  # Without jobs nothing has retried, so the failure may be stale.
    remedy = advice_for(statuses[0].why) or Advice.UNAVAILABLE
    return AlarmProblem(
        f"the archive cannot be read: {statuses[0].why}; checks wait until it answers,"
        f" and ppcfetch status --egresses says more; {remedy}"
    )


def wrong_source(engine: Engine, grace_period: timedelta) -> AlarmProblem | None:
    """Report workers whose source of ads conflicts with the database, say emulated versus real.

    Waiting does not help, so the alarm is immediate: the problem claims to have already `lasted`
    for the `grace_period`. Nothing is reported during a restore rehearsal (`drill`).
    """
    with translate_db_errors(), engine.begin() as connection:
        origin = read_origin(connection)
    if not origin.problem or origin.drill:
        return None
    return AlarmProblem(origin.warning, lasted=grace_period)


def provider_problem(
    engine: Engine, applies: Callable[[Quota], bool], grace_period: timedelta = timedelta(0)
) -> AlarmProblem | None:
    """Report the state of the provider's search quota, if the predicate `applies` is true for it.

    A rejected API key will not fix itself, so it is backdated by the `grace_period`.
    """
    with translate_db_errors(), engine.connect() as connection:
        quota = read_quota(connection)
    if quota is None or not applies(quota):
        return None
    diagnosis = diagnose_plan(replace(quota, refused_until=None))
    # `hold()` returns the reason why the quota currently blocks searches, if any.
    lasted = grace_period if quota.hold() is QuotaPause.KEY else timedelta(0)
    return AlarmProblem(f"{diagnosis.found}; {diagnosis.advice}", lasted)


def is_quota_low(quota: Quota) -> bool:
    """Return whether the provider account works but has few searches left."""
    return quota.is_low and not is_account_unusable(quota)


def is_account_unusable(quota: Quota) -> bool:
    """Return whether the provider refuses the key, or its account cannot be read."""
    return quota.hold() in {QuotaPause.KEY, QuotaPause.UNREAD}


def outsiders_at_limit(engine: Engine, pages_per_day: int | None) -> AlarmProblem | None:
    """Report that users outside the team have spent all the searches that they may."""
    with translate_db_errors(), engine.connect() as connection:
        quota = read_quota(connection)
        # A site without active outsiders needs only the alarm about a low plan.
        if quota is None or not quota.outsiders or quota.outsiders_left:
            return None
        if not limits_outsiders(connection, pages_per_day):
            return None
        is_public = is_recorded_as_public(connection)
    advice = "if some of them are your staff, run ppcfetch user colleague EMAIL"
    if is_public:
        advice = "set PPCFETCH_PAGES_PER_DAY, which replaces this limit on a public site"
    spent = plural(quota.outsiders, "{} search", "{} searches")
    return AlarmProblem(
        f"users outside the team have reached their limit after {spent}, and can start checks"
        f" again {quota.describe_outsiders_renewal()}; {advice}, or choose a larger plan"
    )


def changed_archive(engine: Engine) -> AlarmProblem | None:
    """Report the probes that failed when the archive's behaviour was last verified."""
    with translate_db_errors(), engine.connect() as connection:
        verification = last_verification(connection)
    if verification is None or not verification.broken:
        return None
    return AlarmProblem(
        f"the archive does not answer as expected: {', '.join(verification.broken)};"
        " ppcfetch archive verify says what that breaks"
    )

"""Causes of alarms about the archive and a provider's plan."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.pace import Lane, read_pace
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.postgres.quota import Hold, Quota, read_quota
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.alarms.problem import Problem
from ppcfetch.operations.plan import finding_of_plan
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.verification import last_verification
from ppcfetch.pool import Pool

_HAS_WORK = text("SELECT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running'))")


def silent_archive(
    engine: Engine, inspector: RedisInspector, egresses: Sequence[str]
) -> Problem | None:
    """Report that the archive blocks requests or does not answer."""
    with translated(), engine.connect() as connection:
        for lane, what in ((Lane.SEARCHES, "the archive"), (Lane.PICTURES, "previews")):
            pace = read_pace(connection, lane, Pool.INTERACTIVE)
            if pace.block and pace.continues_at:
                advice = Advice.PREVIEWS_BLOCKED if lane.is_preview else Advice.BLOCKED
                return Problem(
                    f"{what} cannot be read, because we are blocked: {pace.block}; nothing is lost,"
                    f" and the next try is at {pace.continues_at:%Y-%m-%d %H:%M} UTC; {advice}"
                )
    found = inspector.egresses(egresses)
    if any(one.state not in {"resting", "on trial"} for one in found):
        return None
    with translated(), engine.connect() as connection:
        if not connection.scalar(_HAS_WORK):
            return None  # Nobody has tried again.
    what_helps = advice_for(found[0].why) or Advice.UNAVAILABLE
    return Problem(
        f"the archive cannot be read: {found[0].why}; checks wait until it answers,"
        f" and ppcfetch status --egresses says more; {what_helps}"
    )


def wrong_source(engine: Engine, patience: timedelta) -> Problem | None:
    """Report workers whose source does not fit the database, at once: waiting does not help."""
    with translated(), engine.begin() as connection:
        origin = read_origin(connection)
    return Problem(origin.warning, lasted=patience) if origin.problem and not origin.drill else None


def provider_problem(
    engine: Engine, applies: Callable[[Quota], bool], patience: timedelta = timedelta(0)
) -> Problem | None:
    """Return a refused key as having lasted long enough: it does not pass by itself."""
    with translated(), engine.connect() as connection:
        quota = read_quota(connection)
    if quota is None or not applies(quota):
        return None
    finding = finding_of_plan(replace(quota, refused_until=None))
    lasted = patience if quota.hold() is Hold.KEY else timedelta(0)
    return Problem(f"{finding.found}; {finding.advice}", lasted)


def runs_out(quota: Quota) -> bool:
    """Return whether a working plan has few searches left."""
    return quota.is_low and not has_no_account(quota)


def has_no_account(quota: Quota) -> bool:
    """Return whether the provider refuses the key, or its account cannot be read."""
    return quota.hold() in {Hold.KEY, Hold.UNREAD}


def changed_archive(engine: Engine) -> Problem | None:
    """Report the checks that the last verification of the archive failed."""
    with translated(), engine.connect() as connection:
        last = last_verification(connection)
    if last is None or not last.broken:
        return None
    return Problem(
        f"the archive does not answer as expected: {', '.join(last.broken)};"
        " ppcfetch archive verify says what that breaks"
    )

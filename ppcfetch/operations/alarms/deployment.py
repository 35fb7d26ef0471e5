"""Detect an expiring TLS certificate and mixed or outdated releases, for `alarms`."""

from collections.abc import Callable
from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.operations.alarms.problem import AlarmProblem
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.running_releases import (
    FINISH_DEPLOY,
    RunningReleases,
    read_running_releases,
)


def expiring_certificate(
    engine: Engine, certificate: SiteCertificate | None, grace_period: timedelta
) -> AlarmProblem | None:
    """Report that the site's certificate expires soon, except during a drill (restore rehearsal).

    Renewal has been failing for days, so the problem is backdated by the `grace_period`.
    """
    if certificate is None or is_drill(engine):
        return None
    message = certificate.problem()
    if message:
        return AlarmProblem(message, lasted=grace_period)
    return None


def release_problem(
    engine: Engine, applies: Callable[[RunningReleases], bool]
) -> AlarmProblem | None:
    """Report a problem with the running releases, if the predicate `applies` is true for them."""
    with translate_db_errors(), engine.connect() as connection:
        running = read_running_releases(connection)
    if applies(running):
        return AlarmProblem(f"{running.problem}; {FINISH_DEPLOY}")
    return None

"""Causes of alarms about running releases and the site's certificate."""

from collections.abc import Callable
from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.operations.alarms.problem import Problem
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.running_releases import RunningReleases, read_running_releases


def expiring_certificate(
    engine: Engine, certificate: SiteCertificate | None, patience: timedelta
) -> Problem | None:
    """Return the problem as having lasted long enough: renewals have been failing for days."""
    message = certificate.problem() if certificate and not is_drill(engine) else None
    return Problem(message, lasted=patience) if message else None


def release_problem(engine: Engine, applies: Callable[[RunningReleases], bool]) -> Problem | None:
    """Report the running releases, if `applies` finds fault with them."""
    with translated(), engine.connect() as connection:
        running = read_running_releases(connection)
    return Problem(f"{running.problem}; {running.advice}") if applies(running) else None

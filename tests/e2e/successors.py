"""Kill the only worker of a pool during a check, and start its successor as a supervisor does."""

import os
import re
import signal
import time
from contextlib import contextmanager
from datetime import datetime

import psycopg

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.deployment import SLOW_PAGE_MS, Process
from tests.e2e.test_compose import SERVICES
from tests.e2e.test_up import up
from tests.support.servers.embedded import libpq
from tests.support.source import ROOT
from tests.support.waiting import wait_until

LONG = "ads-200000.example"
REASONS = {"interactive": CheckReason.PERSON, "bulk": CheckReason.IMPORT}
SUPERVISORS = ("make run", "systemd", "Compose")
RECOVERED_AFTER = """
SELECT extract(epoch FROM min(recovered_at))::float FROM recoveries
WHERE recovered_at > to_timestamp(%s)
"""


def begin_long_check(deployment, pool):
    """Return once a worker of the pool has saved a page of a check that outlasts the test."""
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    deployment.ask(LONG, reason=REASONS[pool])
    deployment.wait_for_pages(LONG, 1)


def hide_locks(deployment):
    """Take from restricted logins the right to see locks, as a hardened server may."""
    with psycopg.connect(libpq(deployment.database)) as connection:
        connection.execute("REVOKE SELECT ON pg_locks FROM PUBLIC")


def wait_for_takeover(deployment, since):
    """Return the time of the first recovery after `since`, once its worker has saved a page."""
    leased = wait_until(
        lambda: deployment.one(RECOVERED_AFTER, since), describe="a takeover", timeout=300
    )
    deployment.wait_for_pages(LONG, deployment.pages(LONG) + 1)
    return leased


def age_recoveries(deployment):
    """Make the next kill a first one again: a job that was recovered lately waits for its lease."""
    deployment.query("UPDATE recoveries SET recovered_at = now() - interval '2 hours' RETURNING 1")


@contextmanager
def supervised(deployment, supervisor, pool):
    """Run a long check. Yield a function that kills its worker, and returns the next one's start.

    Systemd and Docker do not run here: their commands are read from the unit and the Compose file.
    """
    deployment.settings |= {"PPCFETCH_BULK_SECONDS": "3600", "PPCFETCH_TRANSCRIBE": "false"}
    if supervisor == "make run":
        with up(deployment.folder, free_port(), deployment.environment()) as running:
            running.wait_until_ready()
            begin_long_check(deployment, pool)
            yield lambda: _kill_under_up(running, pool)
        return
    arguments = _command_of(supervisor, pool)
    workers = [deployment.command(*arguments)]
    begin_long_check(deployment, pool)

    def replace_worker():
        workers[-1].kill()
        started = time.time()
        workers.append(deployment.command(*arguments))
        return started

    yield replace_worker


def _command_of(supervisor, pool):
    if supervisor == "Compose":
        return SERVICES[f"worker-{pool}"]["command"]
    unit = (ROOT / "deploy/systemd/ppcfetch-worker@.service").read_text("utf-8")
    return re.search(r"\nExecStart=\S+ (.*)", unit)[1].replace("%i", pool).split()


def _kill_under_up(running, pool):
    launcher = Process("up", running.popen, running.folder / "var/logs/up.log")
    earlier = len(launcher.events("program.started"))
    os.kill(running.child(f"worker --pool {pool}"), signal.SIGKILL)
    (start,) = wait_until(
        lambda: launcher.events("program.started")[earlier:], describe="the worker runs again"
    )
    return datetime.fromisoformat(start["ts"]).timestamp()

"""Crash real workers before and after each step of the lease protocol, in three ways.

`SOAK=1` crashes at all points in all ways, and `make soak-tests` at those that matter most in two.
CI kills a worker once in each step, and also suspends one around the write of a page. Each case has
a database and a Redis database of its own and runs beside others, since it mostly waits.
Checks of advertisers crash at the same points; without `SOAK=1` only around pages.

To repeat one case, set `SOAK=1 CRASH_CASE=before/pages.write_page:plain:2:stop`.
"""

import inspect
import json
import os
import re
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import product
from queue import SimpleQueue
from threading import Lock
from typing import Any, get_type_hints

import pytest

from ppcfetch.archive.ports import Archive, RateLimiter
from ppcfetch.checks.paging.run_job import Pages
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from ppcfetch.queue.worker_ports import WorkerPorts
from tests.e2e.crash_case import Case, Lane, Late, NotReached
from tests.e2e.crash_points import ACTIONS, STEPS, Point, points
from tests.e2e.crashing_worker import HANDLER, WATCHED
from tests.e2e.deployment import Deployment
from tests.e2e.fork_server import ForkServer
from tests.support.archives.emulated import advertiser_of
from tests.support.servers.embedded import Databases, flush, heal
from tests.support.source import ROOT
from tests.support.tiers import IS_SOAK

LANES = 3
TRIES = 3
ARCHIVE_LATENCY_MS = 100
FIRST_SIZE = 401
FIRST_LONG = 2501

NEVER_CALLED = {
    "jobs": {"renew_leases", "refund_starts"},
    "heartbeat_jobs": {"take_lease", "settle", "actively_held"},
    "acks": {"renew"},
    "renewing_acks": {"settle", "move", "dead_letter"},
    "name_lock": {"release"},
    "rate_limiter": {"failed", "suspect"},
}
"""Methods that a worker does not call through this port, or only after failures."""


def test_each_call_of_a_worker_is_a_crash_point_before_and_after_it() -> None:
    """A new method of a port must be added to the matrix."""
    fields = {n: t for n, t in _protocols().items() if n in WATCHED}
    fields |= {"archive": Archive, "pages": Pages, "rate_limiter": RateLimiter}

    calls = {
        f"{edge}/{name}.{method}"
        for name, port in fields.items()
        for method, _ in inspect.getmembers(port, inspect.isfunction)
        if not method.startswith("_") and method not in NEVER_CALLED.get(name, ())
        for edge in ("before", "after")
    }

    assert set(fields) == {*WATCHED, *HANDLER}
    named = {point.name for step in STEPS.values() for point in step}
    assert calls == {name for name in named if not name.startswith("commit/")}


@pytest.fixture(scope="module")
def lanes(
    databases: Databases,
    valkey_server: EmbeddedValkey,
    fork_server: ForkServer,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[SimpleQueue[Lane]]:
    """Return one lane for each case that runs at the same time."""
    heal(valkey_server)
    flush(valkey_server.url)
    folder = tmp_path_factory.mktemp("matrix")
    deployment, lock = Deployment(folder, "", "", fork_server=fork_server), Lock()

    def database() -> str:
        with lock:
            return databases.migrated()

    free: SimpleQueue[Lane] = SimpleQueue()
    try:
        deployment.start_archive()
        deployment.behave(latency_ms=ARCHIVE_LATENCY_MS)
        for number in range(1, LANES + 1):
            url = valkey_server.url.replace("db=0", f"db={number}")
            own = folder / str(number)
            own.mkdir()
            free.put(Lane(number, deployment.archive, url, fork_server, own, database))
        yield free
    finally:
        deployment.stop()
        flush(valkey_server.url)


@pytest.mark.proof
@pytest.mark.timeout(1800)
def test_a_crash_in_each_step_loses_and_doubles_nothing(lanes: SimpleQueue[Lane]) -> None:
    _assert_all_survived(_crash(_cases_for_ci(), lanes))


@pytest.mark.soak
@pytest.mark.timeout(1800)
def test_no_crash_at_any_step_loses_or_doubles_anything(lanes: SimpleQueue[Lane]) -> None:
    cases = _cases()

    ends = _crash(cases, lanes)

    _keep(cases, ends)
    _assert_all_survived(ends)


def _crash(cases: list[Case], lanes: SimpleQueue[Lane]) -> dict[str, str]:
    """Play the cases. Return what went wrong in each, or an empty text, by the case's name."""

    def run(case: Case) -> str:
        case.lane = lanes.get()
        try:
            for _ in range(TRIES):
                with suppress(NotReached):
                    _play(case)
                    return ""
            return "the point was never reached"
        except Exception:  # noqa: BLE001 - all cases are reported together
            return traceback.format_exc(limit=-3)
        finally:
            lanes.put(case.lane)

    with ThreadPoolExecutor(LANES) as pool:
        return dict(zip((case.name for case in cases), pool.map(run, cases), strict=True))


def _assert_all_survived(ends: dict[str, str]) -> None:
    """Every ad is stored once, every job has ended, and no message is left."""
    failed = {name: why for name, why in ends.items() if why}
    assert ends
    assert not failed, f"{len(failed)} of {len(ends)}:\n" + "\n".join(
        f"{name}\n{why}" for name, why in failed.items()
    )


def _cases() -> list[Case]:
    """Return the chosen cases; CRASH_CASE is a pattern for their names."""
    pairs = enumerate(product(points(short=not IS_SOAK), ACTIONS))
    cases = []
    for number, (point, action) in pairs:
        size, second = _size(number, point, action), _second_action(point, number // len(ACTIONS))
        if point.setting == "no ads":
            cases.append(Case(point, action, f"AR{number:020}"))
            continue
        if IS_SOAK or action in {"kill", second}:
            cases.append(Case(point, action, f"ads-{size}.example"))
        if IS_SOAK or (action in {"kill", second} and point.name.endswith("page")):
            cases.append(Case(point, action, advertiser_of(f"solo-{size}.example", seed=1)))
    pattern = os.environ.get("CRASH_CASE", "")
    return [case for case in cases if re.search(pattern, case.name)]


def _cases_for_ci() -> list[Case]:
    """Return one kill for each step that has a case, and every crash around a domain's page."""
    cases = _cases()
    chosen = {}
    for step in STEPS.values():
        kills = [case for case in cases if case.point in step and case.action == "kill"]
        if kills:
            chosen[kills[0].name] = kills[0]
    for case in cases:
        is_page_write = case.point in STEPS["write"] and case.point.name.endswith("write_page")
        if is_page_write and case.domain.endswith(".example"):
            chosen[case.name] = case
    return list(chosen.values())


def _second_action(point: Point, place: int) -> str:
    """Suspend workers around writes, where the fence matters; elsewhere take turns."""
    return "stop" if point.name.endswith("write_page") or place % 2 else "term"


def _play(case: Case) -> None:
    """Run a case, and once more if it was late, because the machine may just be busy."""
    try:
        case.run()
    except Late:
        case.run()


def _keep(cases: list[Case], ends: dict[str, str]) -> None:
    failed = [why for why in ends.values() if why]
    points = len({case.point for case in cases})
    figures = {"points": points, "crashes": len(cases), "failed": len(failed)}
    if file := os.environ.get("FIGURES"):
        (ROOT / file).write_text(f"{json.dumps(figures, indent=2)}\n", encoding="utf-8")


def _protocols() -> dict[str, Any]:
    return {n: t for n, t in get_type_hints(WorkerPorts).items() if inspect.isclass(t)}


def _size(number: int, point: Point, action: str) -> int:
    """Return the size of a domain of its own for each case, with five pages.

    If the worker is suspended during a write, it has more, so that the other one is still busy.
    """
    is_late_write = action == "stop" and point.name.endswith("pages.write_page")
    return (FIRST_LONG if is_late_write else FIRST_SIZE) + number % 99

"""What must hold once the faults are over, compared with the archive."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from itertools import pairwise
from math import ceil
from statistics import median
from time import monotonic
from typing import Any

import psycopg
from sqlalchemy import create_engine

from ppcfetch.settings import Settings
from tests.contract.recount import drift
from tests.e2e.chaos.stage import LEASE_SECONDS, Stage
from tests.e2e.true_events import wrong_events
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

REFUSED_WRITES = ("has been leased again or cancelled", "before the outcome was written")
ACTIVE = """
SELECT j.id, j.state, j.pages, j.fence,
    greatest(0, extract(epoch FROM j.due_at - clock_timestamp()))::float AS due_in
FROM jobs j WHERE state IN ('queued', 'running') AND kind = 'walk'
"""
BUSY_POOLS = """
SELECT pool, sum(pages) AS pages FROM jobs WHERE kind = 'walk' GROUP BY pool
HAVING bool_or(state IN ('queued', 'running') AND due_at <= clock_timestamp())
"""
LOGGED = "SELECT job_id, page, fence, cursor_in, cursor_out FROM page_log ORDER BY 1, 2"
TOUCHED = "SELECT * FROM jobs WHERE kind <> 'walk' AND (state <> 'queued' OR starts + fence > 0)"
UNENDED = "SELECT id FROM fetches WHERE state = 'active'"
IDLE = """
SELECT pid, query FROM pg_stat_activity
WHERE datname = current_database() AND state LIKE 'idle in transaction%%'
"""
MAX_END_SECONDS = 120.0
MAX_SHOWN = 500
MAX_STARTS = Settings.model_fields["max_starts"].default


@dataclass
class Figures:
    """What happened in a schedule, or in several together."""

    schedules: int = 0
    faults: dict[str, int] = field(default_factory=dict)
    acknowledged: int = 0
    unclear: int = 0
    pages: int = 0
    leases: int = 0
    stale_writes_refused: int = 0
    lost: int = 0
    doubled: int = 0
    active_at_quiet: int = 0
    recoveries: list[float] = field(default_factory=list)
    standstills: list[float] = field(default_factory=list)
    """The longest time, in leases, in which a pool with due jobs stored no page."""

    def add(self, other: Figures) -> None:
        """Add the figures of another schedule."""
        for name, value in asdict(other).items():
            mine = getattr(self, name)
            if isinstance(value, dict):
                for kind, count in value.items():
                    mine[kind] = mine.get(kind, 0) + count
            else:
                setattr(self, name, mine + value)

    def shown(self) -> dict[str, Any]:
        """Return all figures, of recoveries and standstills only some."""
        figures = asdict(self)
        recoveries = figures.pop("recoveries") or [0.0]
        standstills = figures.pop("standstills") or [0.0]
        return {
            **figures,
            "median_recovery_leases": round(median(recoveries), 2),
            "recovery_leases_95th": most(recoveries),
            "slowest_recovery_leases": max(recoveries),
            "standstill_leases_95th": most(standstills),
            "longest_standstill_leases": max(standstills),
        }


def most(values: Sequence[float]) -> float:
    """Return what 95 % of the values do not exceed, 0 without any."""
    return sorted(values)[ceil(len(values) * 0.95) - 1] if values else 0.0


def recovery(stage: Stage, figures: Figures) -> None:
    """Wait until every active job has made progress; note how long that took, and standstills."""
    with _connected(stage) as connection:
        began, slowest = monotonic(), 0.0
        waiting = {row["id"]: row for row in connection.execute(ACTIVE)}
        due = {job: began + row["due_in"] for job, row in waiting.items()}
        figures.active_at_quiet = len(waiting)
        pages, moved, still = dict[str, int](), dict[str, float](), 0.0

        def all_moved() -> bool:
            nonlocal slowest, still, pages
            stage.keep_running()
            now, rows = monotonic(), {row["id"]: row for row in connection.execute(ACTIVE)}
            for job, before in list(waiting.items()):
                row = rows.get(job)
                if row is None or row["pages"] > before["pages"]:
                    slowest = max(slowest, now - due.pop(job))
                    del waiting[job]
                elif row["due_in"] > 0:
                    due[job] = max(due[job], now + row["due_in"])
            before, pages = pages, {r["pool"]: r["pages"] for r in connection.execute(BUSY_POOLS)}
            moved.update((pool, now) for pool in pages if pages[pool] != before.get(pool))
            still = max(still, *(now - moved[pool] for pool in pages), 0.0)
            return not waiting

        wait_until(all_moved, describe=f"jobs {list(waiting)} continue")
    if figures.active_at_quiet:
        figures.recoveries = [round(slowest / LEASE_SECONDS, 2)]
        figures.standstills = [round(still / LEASE_SECONDS, 2)]


def wait_for_ends(stage: Stage) -> None:
    """Wait until every worker has started, every check has ended and no message is left."""
    wait_until(stage.all_work, describe="every worker has started")
    with _connected(stage) as connection:

        def all_ended() -> bool:
            stage.keep_running()
            return not connection.execute(UNENDED).fetchall()

        wait_until(all_ended, describe="every fetch has ended", timeout=MAX_END_SECONDS)
    wait_until(lambda: stage.deployment.messages() == 0, describe="no message is left")


def check(stage: Stage, figures: Figures, domains: list[str]) -> None:
    """Compare everything. Raises: AssertionError with everything that is wrong."""
    deployment, wrong = stage.deployment, list[str]()
    checks = deployment.query("SELECT id, domain, state, error FROM fetches ORDER BY id")
    held = {row["domain"] for row in checks}
    figures.lost += len(set(domains) - held - stage.forgotten)
    for domain in sorted(held):
        wrong += _compare(deployment.truth(domain), deployment.stored(domain), figures)
    wrong += wrong_events(deployment, sorted({r["domain"] for r in checks if r["state"] == "done"}))
    wrong += _check_audit(stage, figures)
    wrong += [f"a fetch did not end as done: {row}" for row in checks if row["state"] != "done"]
    wrong += [f"a job of an unknown kind was touched: {row}" for row in deployment.query(TOUCHED)]
    engine = create_engine(deployment.database)
    try:
        wrong += [f"{name} is not as counted: {pair}" for name, pair in drift(engine).items()]
    finally:
        engine.dispose()
    events = [event for process in deployment.processes for event in process.events()]
    wrong += [e["exception"].splitlines()[-1] for e in events if e["event"] == "handler.failed"]
    wrong += _worn_out(stage, events) if stage.timed else []
    _count_events(events, figures)
    if figures.lost or figures.doubled:
        wrong.insert(0, f"{figures.lost} lost, {figures.doubled} doubled")
    assert not wrong, "\n  ".join(fault[:MAX_SHOWN] for fault in wrong)
    wait_until(lambda: not deployment.query(IDLE), describe="no session is idle in a transaction")


def _count_events(events: list[dict[str, Any]], figures: Figures) -> None:
    figures.leases = sum(event["event"] == "lease.taken" for event in events)
    figures.stale_writes_refused = sum(
        event["event"] == "lease.lost"
        and any(words in event.get("reason", "") for words in REFUSED_WRITES)
        for event in events
    )


def _worn_out(stage: Stage, events: list[dict[str, Any]]) -> list[str]:
    """Return healthy jobs that the product's own limit of starts would have ended."""
    starts = Counter[int]()
    for event in events:
        if event["event"] == "lease.taken" and event["job"] not in stage.killers:
            starts[event["job"]] = max(starts[event["job"]], event["starts"])
    return [f"job {job} was started {n} times" for job, n in starts.items() if n > MAX_STARTS]


def _connected(stage: Stage) -> psycopg.Connection[dict[str, Any]]:
    """Return one connection for many queries: connecting each time would cost more than them."""
    url = libpq(stage.deployment.database)
    return psycopg.connect(url, autocommit=True, row_factory=psycopg.rows.dict_row)


def _compare(truth: dict[str, Any], stored: dict[str, Any], figures: Figures) -> list[str]:
    figures.lost += len(truth.keys() - stored.keys())
    figures.doubled += len(stored.keys() - truth.keys())
    return [
        f"the {name} of {creative} is not the archive's"
        for creative, ad in truth.items()
        for name in ("advertiser", "format", "first_shown", "last_shown")
        if creative in stored and stored[creative][name] != ad[name]
    ]


def _check_audit(stage: Stage, figures: Figures) -> list[str]:
    """Check that each page begins where the last one ended, and that fences only rise."""
    with _connected(stage) as connection:
        rows = connection.execute(LOGGED).fetchall()
        jobs = connection.execute("SELECT id, pages FROM jobs ORDER BY 1").fetchall()
    figures.pages, wrong = len(rows), list[str]()
    for job in jobs:
        own = [row for row in rows if row["job_id"] == job["id"]]
        numbers, fences = [row["page"] for row in own], [row["fence"] for row in own]
        if numbers != list(range(1, job["pages"] + 1)):
            wrong.append(f"{job} has the pages {numbers}")
        if fences != sorted(fences):
            wrong.append(f"the fences of {job} went down: {fences}")
        begun = {row["cursor_in"] for row in own[:1]}
        for before, after in pairwise(own):
            if after["cursor_in"] != before["cursor_out"]:
                figures.doubled += after["cursor_in"] in begun
                figures.lost += after["cursor_in"] not in begun
            begun.add(after["cursor_in"])
    return wrong

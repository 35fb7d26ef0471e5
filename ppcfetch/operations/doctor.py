"""Turn facts about the installation into the diagnoses that `ppcfetch doctor` prints.

A diagnosis has a severity (good, warning or bad), a topic, a summary and advice, as in `warn("pool
bulk", "no worker is alive", "start one")`. `cli.doctor` gathers the facts, so nothing here contacts
a server.

A pool is a job queue with its workers. One worker at a time has the *turn* to run the *sweep*, a
periodic round of maintenance tasks. An *egress* is a route to Google's ad archive, such as a proxy.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from enum import StrEnum

from ppcfetch.ad_content.model import install_command, ocr_install_advice
from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.egress import EgressStatus
from ppcfetch.archive.postgres.failing_hosts import FailingHost
from ppcfetch.catalogue.transcriber import Transcriber
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.lifecycle.postgres.auto_pause import AUTO_PAUSED_BY
from ppcfetch.formatting import duration
from ppcfetch.operations.alarms import Alarm
from ppcfetch.operations.console.dead_groups import DeadGroup
from ppcfetch.operations.console.workers import Worker
from ppcfetch.operations.servers import Diagnosis, Severity, good, warn
from ppcfetch.operations.status import MAX_COUNTED_JOBS, PoolState
from ppcfetch.operations.sweeper import FailedMaintenanceTask, SweeperTurn
from ppcfetch.operations.verification import Verification
from ppcfetch.queue.pause import Pause


class PoolCondition(StrEnum):
    """A one-word summary of a pool's health."""

    PAUSED = "paused"
    STOPPED = "stopped"
    UNKNOWN = "unknown"
    """Redis does not answer, or does not know a worker that is renewing leases."""
    PACED = "paced"
    """The workers are waiting for a rate limit, a cooldown or the daily budget."""
    BEHIND = "behind"
    RUNNING = "running"


def condition_of(pool: PoolState, timeout: timedelta) -> PoolCondition:
    """Classify a pool. `timeout` is how long a due job may wait, or a heartbeat may be missing."""
    if pool.pause is not None:
        return PoolCondition.PAUSED
    if not pool.workers:
        if _has_live_worker(pool, timeout):
            return PoolCondition.UNKNOWN
        return PoolCondition.STOPPED
    if pool.is_paced:
        return PoolCondition.PACED
    is_behind = pool.oldest is not None and pool.oldest > timeout
    if is_behind:
        return PoolCondition.BEHIND
    return PoolCondition.RUNNING


def diagnose_alarms(
    alarms: Sequence[Alarm], failures: Sequence[FailedMaintenanceTask]
) -> Iterator[Diagnosis]:
    """Report alarms, and the maintenance tasks that failed in the last sweep."""
    for alarm in alarms:
        yield Diagnosis("alarm", Severity.BAD, str(alarm))
    for failure in failures:
        yield warn("sweep", str(failure), "nothing, if this passes; else read the workers' logs")


def diagnose_queue(
    pools: Sequence[PoolState], turn: SweeperTurn | None, *, timeout: timedelta
) -> Iterator[Diagnosis]:
    """Diagnose the pools, the sweep and dead jobs. These problems are at most warnings.

    `timeout` is how long a due job may wait, or a heartbeat may be missing.
    """
    for pool in pools:
        yield _diagnose_pool(pool, timeout)
        yield _diagnose_stream(pool)
    has_worker = any(_has_live_worker(pool, timeout) for pool in pools)
    yield _diagnose_sweeper(turn, has_worker=has_worker)
    if dead := sum(pool.dead for pool in pools):
        advice = "ppcfetch dead list, then dead retry JOB or dead discard JOB"
        prefix = "at least " if dead >= MAX_COUNTED_JOBS else ""
        yield warn("dead jobs", f"{prefix}{dead:,} need your decision", advice)
    else:
        yield good("dead jobs", "none")


def _has_live_worker(pool: PoolState, timeout: timedelta) -> bool:
    """Return whether Redis or the database has recently heard from a worker."""
    is_renewed = pool.last_beat is not None and pool.last_beat <= timeout
    return bool(pool.workers) or (is_renewed and not pool.has_dead_worker)


def _diagnose_pool(status: PoolState, timeout: timedelta) -> Diagnosis:
    pool, topic = status.pool, f"pool {status.pool}"
    counts = f"workers: {status.workers}, jobs due: {status.due:,}, running: {status.running:,}"
    if status.pause is not None:
        summary = f"{_describe_pause(status.pause)}; {counts}"
        if status.pause.by == AUTO_PAUSED_BY:
            return warn(topic, summary, "nothing: it resumes when you open the site")
        return warn(topic, summary, f"to resume it: ppcfetch resume {pool}")
    condition = condition_of(status, timeout)
    if condition is PoolCondition.STOPPED:
        advice = f"start one: ppcfetch worker --pool {pool}"
        return warn(topic, f"no worker is alive; {counts}", advice)
    if condition is PoolCondition.UNKNOWN and status.last_beat is not None:
        ago = f"{duration(status.last_beat)} ago"
        summary = f"Redis knows no worker, but one renewed a lease {ago}; {counts}"
        return warn(topic, summary, f"nothing, if this passes within {duration(timeout)}")
    if condition is PoolCondition.PACED:
        summary = f"{counts}; they wait for the rate limit, so more workers would not help"
        return good(topic, summary)
    if condition is PoolCondition.BEHIND and status.oldest is not None:
        summary = f"{counts}; the oldest has waited for {duration(status.oldest)}"
        inspect = f"see why (ppcfetch jobs --pool {pool}, ppcfetch explain JOB)"
        probe = f"run ppcfetch worker --pool {pool} --check beside each worker"
        remedy = "start more workers" if status.running else probe
        return warn(topic, summary, f"{inspect}, or {remedy}")
    return good(topic, counts)


def _describe_pause(pause: Pause) -> str:
    until = ""
    if pause.ends_at:
        until = f" until {pause.ends_at:%Y-%m-%d %H:%M} UTC"
    reason = f": {pause.reason}" if pause.reason else ""
    return f"paused since {pause.since:%Y-%m-%d %H:%M} UTC{until} by {pause.by}{reason}"


def _diagnose_stream(status: PoolState) -> Diagnosis:
    topic = f"stream {status.pool}"
    if not status.has_group:
        advice = f"nothing, if a worker is running: it creates the group (pool {status.pool})"
        return warn(topic, "has no consumer group", advice)
    if status.messages is not None and status.messages.orphans:
        return warn(
            topic,
            f"{status.messages.orphans:,} messages were skipped by the consumer group: it was not"
            " created at 0, or a consumer was deleted with the messages it held",
            "nothing, if a worker is running: a sweep deletes them and publishes their jobs again",
        )
    return good(topic, "its consumer group has skipped nothing")


def _diagnose_sweeper(turn: SweeperTurn | None, *, has_worker: bool) -> Diagnosis:
    advice = "start a worker of any pool: without one, lost messages are not replaced"
    if has_worker:
        advice = "nothing, if a worker sweeps within minutes; else read the workers' logs"
    if turn is None:
        return warn("sweeper", "no worker has swept yet", advice)
    if not turn.is_current:
        ago = f"{duration(-turn.remaining)} ago"
        return warn("sweeper", f"nobody sweeps: the turn of {turn.holder} expired {ago}", advice)
    return good("sweeper", f"{turn.holder} sweeps")


def diagnose_recovery(
    workers: Sequence[Worker], lease: timedelta, *, has_crash_loop: bool = False
) -> Diagnosis:
    """Report how soon each running worker's jobs would be taken over if it crashed."""
    running = [worker for worker in workers if worker.state != "gone"]
    max_lease = max((worker.lease for worker in running if worker.lease), default=lease)
    wait = f"the lease of {duration(max_lease)}"
    # Keyed by `Worker.evidence`, which says how a crash can be detected, or what prevents that.
    outcomes = {
        "sessions": f"within seconds if killed, after {wait} if frozen or without power",
        "pooler": f"after {wait}, since a pooler or missing rights hide database sessions",
    }
    clauses = []
    for evidence, outcome in outcomes.items():
        names = [worker.name for worker in running if worker.evidence == evidence]
        if names:
            clauses.append(f"jobs of {', '.join(names)} are taken over {outcome}")
    if cut_off := ", ".join(worker.name for worker in running if worker.is_cut_off):
        summary = f"alive, but cut off from the database: {cut_off}; jobs there wait for {wait}"
        return warn("recovery", summary, "check the proxy or network between worker and database")
    if has_crash_loop:
        advice = "look for crashes or a lack of memory in the workers' logs"
        return warn("recovery", "; ".join(["workers keep dying", *clauses]), advice)
    return good("recovery", "; ".join(clauses) or "not known until a worker runs")


def diagnose_verification(last: Verification | None) -> Diagnosis:
    """Report the last test of whether the archive behaves as expected."""
    topic, advice = "archive's answers", "ppcfetch archive verify"
    if last is None:
        return warn(topic, "never verified", f"find out whether they are as expected: {advice}")
    summary = f"{last.held} of {last.checks} were as expected on {last.at:%Y-%m-%d %H:%M} UTC"
    if last.broken:
        summary = f"{summary}, but not: {', '.join(last.broken)}"
        return warn(topic, summary, f"see what that breaks, and what to do: {advice}")
    return good(topic, summary)


def diagnose_transcriber(running: Transcriber | None, waiting: int, *, is_on: bool) -> Diagnosis:
    """Report whether the OCR process is running. `waiting` counts the ads that await OCR."""
    topic, backlog = "words in pictures", f"ads waiting: {waiting:,}"
    if running is not None:
        return good(topic, f"{running.engine} reads them; {backlog}")
    if not is_on:
        return good(topic, "not read, because PPCFETCH_TRANSCRIBE is false")
    advice = ocr_install_advice() or "start the transcriber: ppcfetch transcribe"
    return warn(topic, f"nothing reads them, so most text ads get no words; {backlog}", advice)


def diagnose_ocr_models(awaited: Mapping[str, int]) -> Diagnosis:
    """Report how many pictures wait for the OCR model of each writing system."""
    counts = ", ".join(f"{name} {pictures:,}" for name, pictures in awaited.items())
    advice = f"where `ppcfetch transcribe` runs: {install_command(awaited)}"
    return warn("OCR models", f"pictures that wait for a model: {counts}", advice)


def diagnose_settings(unknown: Sequence[str], differing: Sequence[str] = ()) -> Diagnosis:
    """Warn about unknown settings, and settings that differ between the site and the workers."""
    if differing:
        advice = "use the same values everywhere, then start site and workers again"
        return warn("settings", "; ".join([*differing, *unknown]), advice)
    if unknown:
        return warn("settings", "; ".join(unknown), "correct or remove it")
    return good("settings", "this release knows all of them")


def diagnose_guests(addresses: Sequence[str]) -> Iterator[Diagnosis]:
    """Name the guests whose brand alerts or watched advertisers are paused, if there are any."""
    if addresses:
        yield warn(
            "guests",
            f"the brand alerts and watched advertisers of {', '.join(addresses)} are paused",
            "to resume them, and let that user find every domain: ppcfetch user colleague EMAIL",
        )


def diagnose_proxies(
    hops: int, *, forwarded: int, requests: int, other_prefix: int = 0
) -> Diagnosis:
    """Warn if the site seems to be behind a reverse proxy that it is not configured for.

    `hops` is the number of trusted proxies. Of all `requests`, `forwarded` had an untrusted
    X-Forwarded-For header, and `other_prefix` an unexpected X-Forwarded-Prefix. Anybody can forge
    those headers, so a warning needs a majority.
    """
    if other_prefix > requests / 2:
        return warn(
            "visitors",
            "a proxy serves the site under a path (X-Forwarded-Prefix) that its links do not have",
            "set PPCFETCH_SITE_URL to the whole address, such as https://agency.example/ppc",
        )
    if forwarded > requests / 2 and not hops:
        return warn(
            "visitors",
            "requests come with X-Forwarded-For, which the site does not believe: behind a proxy"
            " all visitors look like one, and share the limits of one",
            "if a proxy is in front of the site, set PPCFETCH_PROXY_HOPS=1",
        )
    return good("visitors", "told apart by their addresses")


def diagnose_egresses(egresses: Sequence[EgressStatus]) -> Diagnosis:
    """Report throttled routes to the archive. Cooldowns end by themselves, so this only warns."""
    throttled = [
        f"{egress.name} is {egress.state}: {egress.why}"
        for egress in egresses
        if egress.state != "well"
    ]
    if throttled:
        advice = _combined_advice(egress.why for egress in egresses) or "nothing, if this passes"
        return warn("archive", "; ".join(throttled), advice)
    return good("archive", f"egresses: {len(egresses)}, none is paused")


def diagnose_preview_hosts(failing: Sequence[FailingHost]) -> Iterator[Diagnosis]:
    """Warn about each host from which all downloads of ads' pictures or text fail."""
    for host in failing:
        yield warn(
            "previews",
            f"all {host.failures:,} requests to {host.host} since {host.since:%Y-%m-%d %H:%M} UTC"
            " have failed, so its ads get no words or pictures",
            "allow this host in your firewall, proxy or ad blocker: see docs/requests.md",
        )


def diagnose_failed_checks(dead: Sequence[DeadGroup]) -> Iterator[Diagnosis]:
    """Warn about failed checks of domains, showing the commonest error for each known remedy."""
    errors: dict[Advice, str] = {}
    for group in dead:
        if group.kind != CHECK_JOB:
            continue
        advice = advice_for(group.error)
        if advice:
            errors.setdefault(advice, f"{group.examples[0]}: {group.error}")
    for advice, error in errors.items():
        yield warn("failed checks", error, advice)


def _combined_advice(errors: Iterable[str]) -> str:
    """Join the advice for these errors, without repeating any."""
    distinct = dict.fromkeys(advice_for(error) for error in errors)
    return "; ".join(advice for advice in distinct if advice)

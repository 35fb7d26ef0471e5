"""Print the workers and their jobs for `ppcfetch status`, as text or JSON.

A worker is `busy`, `idle`, `silent` (it missed a heartbeat) or `gone`. It holds each job under a
*lease*, which expires without heartbeats. A *recovered* job was taken over from a lost worker.
"""

from dataclasses import asdict
from datetime import datetime, timedelta

import click

from ppcfetch.cli.terminal import print_json, printable
from ppcfetch.formatting import duration, plural
from ppcfetch.operations.console.workers import Worker, WorkersSnapshot
from ppcfetch.operations.explain import format_utc_time
from ppcfetch.operations.jobs import JobView, describe_kind


def print_workers(snapshot: WorkersSnapshot, *, as_json: bool) -> None:
    """Print each worker with its jobs, followed by the recently recovered jobs."""
    if not snapshot.has_redis:
        click.echo("Redis does not answer. This is what the database knows.", err=True)
    if as_json:
        print_json(
            {
                "workers": [_worker_to_json(worker, snapshot) for worker in snapshot.workers],
                "recovered_in_24_hours": snapshot.recovered,
                "latest_recoveries": list(map(asdict, snapshot.recoveries)),
            }
        )
        return
    for worker in snapshot.workers:
        click.secho(f"{printable(worker.name)}: {_describe_worker(worker)}", bold=True)
        if worker.process:
            click.echo(f"  {printable(worker.process)}")
        for job in worker.jobs:
            click.echo(f"  {_describe_job(job, snapshot.now)}")
    if all(worker.state == "gone" for worker in snapshot.workers):
        click.echo("No worker is running.")
    click.echo(f"Jobs recovered in the last 24 hours: {snapshot.recovered:,}")
    for recovery in snapshot.recoveries:
        work = "deleted"
        if recovery.kind:
            work = f"{describe_kind(recovery.kind)} {recovery.subject}"
        line = f"job {recovery.job}, {work}, from {recovery.last_holder}"
        click.echo(f"  {printable(line)} at {format_utc_time(recovery.recovered_at)}")
    if earlier_count := snapshot.recovered - len(snapshot.recoveries):
        click.echo(f"  and {earlier_count:,} earlier")


def print_troubled_workers(snapshot: WorkersSnapshot, *, err: bool) -> None:
    """Print the workers that are silent, have just died, or have left jobs behind."""
    for worker in snapshot.workers:
        if worker.is_dead:
            trouble = "is dead, or cut off from both servers"
        elif worker.is_cut_off:
            trouble = "is cut off from the database"
        elif worker.state == "silent" and worker.heartbeat_age:
            trouble = f"is silent, last heartbeat {duration(worker.heartbeat_age)} ago"
        elif worker.state == "gone" and worker.jobs:
            trouble = "is gone"
        else:
            continue
        process = f" ({worker.process})" if worker.process else ""
        if not worker.jobs:
            jobs_note = "it holds no job"
        elif worker.state == "gone":
            jobs_note = "its jobs wait for another worker:"
        else:
            jobs_note = "it keeps these jobs until their leases expire:"
        headline = f"Worker {worker.name}{process} {trouble}; {jobs_note}"
        click.secho(printable(headline), bold=True, err=err)
        for job in worker.jobs:
            click.echo(f"  {_describe_progress(job)}", err=err)


def _describe_worker(worker: Worker) -> str:
    parts: list[str] = [worker.state]
    if worker.is_cut_off:
        parts.append("cut off from the database")
    if worker.threads:
        threads = plural(worker.threads, "{} thread", "{} threads")
        parts.append(f"{len(worker.jobs)} of {threads} in use")
    if worker.heartbeat_age is not None:
        parts.append(f"heartbeat {duration(worker.heartbeat_age)} ago")
    if worker.messages:
        parts.append(f"messages held: {worker.messages:,}")
    return ", ".join(parts)


def _describe_job(job: JobView, now: datetime) -> str:
    times = {"leased": job.taken_at, "heartbeat": job.beat_at, "progress": job.progressed_at}
    ages = "".join(f", {name} {duration(now - at)} ago" for name, at in times.items() if at)
    return _describe_progress(job) + ages


def _describe_progress(job: JobView) -> str:
    return printable(f"job {job.id}, {describe_kind(job.kind)} {job.subject}: page {job.pages:,}")


def _worker_to_json(worker: Worker, snapshot: WorkersSnapshot) -> dict[str, object]:
    return {
        "name": worker.name,
        "state": worker.state,
        "cut_off": worker.is_cut_off,
        "process": worker.process,
        "threads": worker.threads,
        "busy_threads": len(worker.jobs),
        "heartbeat_age_seconds": worker.heartbeat_age,
        "messages_held": worker.messages if snapshot.has_redis else None,
        "jobs": [_job_to_json(job, snapshot.now) for job in worker.jobs],
    }


def _job_to_json(job: JobView, now: datetime) -> dict[str, object]:
    def age(at: datetime | None) -> timedelta | None:
        return now - at if at else None

    return {
        "job": job.id,
        "kind": job.kind,
        "subject": job.subject,
        "pages": job.pages,
        "lease_age_seconds": age(job.taken_at),
        "heartbeat_age_seconds": age(job.beat_at),
        "progress_age_seconds": age(job.progressed_at),
    }

"""Console pages on which operators retry or discard dead (permanently failed) jobs.

The confirmation form carries the IDs of the jobs that it counted, and only those jobs are changed.
"""

from collections.abc import Sequence

from flask import request
from werkzeug.wrappers import Response

from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, number, plural
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.operations.console.dead_groups import read_dead_groups
from ppcfetch.operations.dead_jobs import JobActionResult, discard_dead, retry_dead
from ppcfetch.operations.retry_price import describe_retry_price
from ppcfetch.operations.status import MAX_COUNTED_JOBS
from ppcfetch.queue.job import JobState
from web.console import blueprint
from web.console.requests import field, operator_action, ops_services, parse_id
from web.console.responses import PAGE_SIZE, page, redirect_with_flash

MAX_JOBS_PER_REQUEST = 1000
"""The maximum number of jobs per request. Each takes a transaction, and a proxy may time out."""


@blueprint.get("/dead")
def list_dead() -> Response:
    """Show dead jobs grouped by error, largest group first."""
    groups = ops_services().catalogue.read(read_dead_groups)
    return page(
        "dead",
        groups=groups[:PAGE_SIZE],
        others=len(groups[PAGE_SIZE:]),
        total=sum(len(group.jobs) for group in groups),
        most=MAX_COUNTED_JOBS,
    )


@blueprint.get("/dead/<any(retry, discard):action>")
def confirm_dead(action: str) -> Response:
    """Show how many jobs an action would change: one job, one group, or all."""
    job_ids, errors = _selected_jobs_and_errors()
    if not job_ids:
        return redirect_with_flash("ops.list_dead", _("Those jobs no longer need a decision."))
    batch = job_ids[-MAX_JOBS_PER_REQUEST:]
    return page(
        "confirm_dead",
        action=action,
        jobs=batch,
        left=len(job_ids) - len(batch),
        errors=errors,
        price=ops_services().catalogue.read(describe_retry_price, batch),
    )


@blueprint.post("/dead/retry")
def retry() -> Response:
    """Queue the confirmed jobs again."""
    services = ops_services()
    results = retry_dead(
        _confirmed_job_ids(),
        operator_action(AuditAction.RETRY),
        from_start="from_start" in request.form,
        dead_jobs=services.dead_jobs,
        letters=services.letters,
        publisher=services.publisher,
    )
    changed = sum(not result.refused for result in results)
    summary = plural(changed, "{} job was queued.", "{} jobs were queued.")
    return _redirect_with_summary(summary, results)


@blueprint.post("/dead/discard")
def discard() -> Response:
    """Take the confirmed jobs off the list."""
    services, audit_entry = ops_services(), operator_action(AuditAction.DISCARD)
    if not audit_entry.reason:
        raise NotAllowedNow(_("Please give a reason for the audit log."))
    results = discard_dead(
        _confirmed_job_ids(), audit_entry, dead_jobs=services.dead_jobs, letters=services.letters
    )
    changed = sum(not result.refused for result in results)
    summary = plural(changed, "{} job was discarded.", "{} jobs were discarded.")
    return _redirect_with_summary(summary, results)


def _selected_jobs_and_errors() -> tuple[list[int], list[str | None]]:
    """Return the IDs and errors of the dead jobs selected by `?job=` or `?group=`, or of all."""
    if job_id := field("job"):
        job = ops_services().jobs.get(parse_id(job_id))
        if job.state is not JobState.DEAD:
            return [], []
        return [job.id], [job.error]

    group_key = field("group")
    groups = ops_services().catalogue.read(read_dead_groups)
    if group_key:
        groups = [group for group in groups if group.key == group_key]
    job_ids = sorted(job_id for group in groups for job_id in group.jobs)
    return job_ids, [group.error for group in groups]


def _confirmed_job_ids() -> list[int]:
    job_ids = request.form.get("jobs", "").split()
    if not 0 < len(job_ids) <= MAX_JOBS_PER_REQUEST:
        raise NotAllowedNow(_("Choose from 1 to {} jobs.").format(number(MAX_JOBS_PER_REQUEST)))
    return list(map(parse_id, job_ids))


def _redirect_with_summary(summary: str, results: Sequence[JobActionResult]) -> Response:
    if refused := [result for result in results if result.refused]:
        count = plural(len(refused), "{} was not changed.", "{} were not changed.")
        example = _("Job {}: {}.").format(refused[0].job, refused[0].refused)
        summary = f"{summary} {count} {example}"
    return redirect_with_flash("ops.list_dead", summary)

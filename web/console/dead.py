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
from web.console.requests import by_this_operator, field, ops_services, parse_id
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
    if field("job"):
        job = ops_services().jobs.get(parse_id(field("job")))
        jobs, errors = [job.id] if job.state is JobState.DEAD else [], [job.error]
    else:
        key = field("group")
        groups = [
            group
            for group in ops_services().catalogue.read(read_dead_groups)
            if key in {"", group.key}  # An empty key selects all groups.
        ]
        jobs, errors = (
            sorted(job for group in groups for job in group.jobs),
            [group.error for group in groups],
        )
    if not jobs:
        return redirect_with_flash("ops.list_dead", _("Those jobs no longer need a decision."))
    batch = jobs[-MAX_JOBS_PER_REQUEST:]
    return page(
        "confirm_dead",
        action=action,
        jobs=batch,
        left=len(jobs) - len(batch),
        errors=errors,
        price=ops_services().catalogue.read(describe_retry_price, batch),
    )


@blueprint.post("/dead/retry")
def retry() -> Response:
    """Queue the confirmed jobs again."""
    services = ops_services()
    results = retry_dead(
        _confirmed_job_ids(),
        by_this_operator(AuditAction.RETRY),
        from_start="from_start" in request.form,
        dead_jobs=services.dead_jobs,
        letters=services.letters,
        publisher=services.publisher,
    )
    changed = sum(not result.refused for result in results)
    return _redirect_with_summary(
        plural(changed, "{} job was queued.", "{} jobs were queued."), results
    )


@blueprint.post("/dead/discard")
def discard() -> Response:
    """Take the confirmed jobs off the list."""
    services, action = ops_services(), by_this_operator(AuditAction.DISCARD)
    if not action.reason:
        raise NotAllowedNow(_("Please give a reason for the audit log."))
    results = discard_dead(
        _confirmed_job_ids(), action, dead_jobs=services.dead_jobs, letters=services.letters
    )
    changed = sum(not result.refused for result in results)
    return _redirect_with_summary(
        plural(changed, "{} job was discarded.", "{} jobs were discarded."), results
    )


def _confirmed_job_ids() -> list[int]:
    jobs = request.form.get("jobs", "").split()
    if not 0 < len(jobs) <= MAX_JOBS_PER_REQUEST:
        raise NotAllowedNow(_("Choose from 1 to {} jobs.").format(number(MAX_JOBS_PER_REQUEST)))
    return list(map(parse_id, jobs))


def _redirect_with_summary(summary: str, results: Sequence[JobActionResult]) -> Response:
    if refused := [result for result in results if result.refused]:
        count = plural(len(refused), "{} was not changed.", "{} were not changed.")
        example = _("Job {}: {}.").format(refused[0].job, refused[0].refused)
        summary = f"{summary} {count} {example}"
    return redirect_with_flash("ops.list_dead", summary)

"""Console pages that list and cancel jobs, and explain them as `ppcfetch explain` does."""

from collections.abc import Mapping

from flask import request
from werkzeug.wrappers import Response

from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction, job_target
from ppcfetch.operations.cancelling import cancel_job
from ppcfetch.operations.jobs import JobFilter
from ppcfetch.pool import Pool
from ppcfetch.queue.job import JobState
from ppcfetch.wiring.kinds import KINDS
from web.console import blueprint
from web.console.requests import after_id, console, field, operator_action, ops_services, parse_id
from web.console.responses import PAGE_SIZE, page, redirect_with_flash

_DEFAULT_STATE = "unfinished or dead"
_STATES_BY_CHOICE = {
    _DEFAULT_STATE: [JobState.QUEUED, JobState.RUNNING, JobState.DEAD],
    **{str(state): [state] for state in JobState},
}
CHOICES = {"state": list(_STATES_BY_CHOICE), "pool": list(map(str, Pool))}


@blueprint.get("/jobs")
def list_jobs() -> Response:
    """Show the newest jobs that the filters select, by default the unfinished and dead ones."""
    filters = {name: field(name) for name in (*CHOICES, "domain", "error") if field(name)}
    if not request.args:
        filters["state"] = _DEFAULT_STATE
    problem = None
    try:
        jobs = ops_services().jobs.newest(_parse_filter(filters), PAGE_SIZE + 1)
    except (InvalidDomain, NotAllowedNow) as refusal:
        jobs, problem = [], str(refusal)
    job_ids = [job.id for job in jobs[:PAGE_SIZE]]
    next_page_after = None
    if len(jobs) > PAGE_SIZE:
        next_page_after = job_ids[-1]
    return page(
        "jobs",
        problem,
        explanations=console().explain_jobs(job_ids),
        filters=filters,
        choices=CHOICES,
        after=next_page_after,
    )


@blueprint.get("/jobs/<job>")
def show_job(job: str) -> Response:
    """Show where a job is, why, and what operators have done to it."""
    job_id = parse_id(job)
    explanation = console().explain_job(job_id)
    return page("job", found=explanation, entries=ops_services().audit.about(job_target(job_id)))


@blueprint.post("/jobs/<job>/cancel")
def cancel(job: str) -> Response:
    """Stop a job for everybody, and keep what it has saved."""
    job_id = ops_services().jobs.get(parse_id(job)).id
    audit_entry = operator_action(AuditAction.CANCEL)
    result = cancel_job(ops_services().writing, KINDS, job_id, audit_entry)
    if result.refused:
        message = _("This job was not changed: {}.").format(result.refused)
    else:
        message = _("You stopped this job. What it has saved is kept.")
    return redirect_with_flash("ops.show_job", message, job=job_id)


def _parse_filter(filters: Mapping[str, str]) -> JobFilter:
    for name, choices in CHOICES.items():
        if name in filters and filters[name] not in choices:
            raise NotAllowedNow(_("The {} must be one of: {}.").format(name, ", ".join(choices)))
    state, pool, domain = map(filters.get, ("state", "pool", "domain"))
    return JobFilter(
        states=frozenset(_STATES_BY_CHOICE[state] if state else []),
        pool=Pool(pool) if pool else None,
        domain=parse_target(domain) if domain else None,
        error=filters.get("error"),
        after=after_id(),
    )

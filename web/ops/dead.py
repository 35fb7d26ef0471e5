"""Dead jobs by error. A confirmation carries the jobs that it counted, and only those change."""

from collections.abc import Sequence

from flask import request
from werkzeug.wrappers import Response

from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.audit import Action
from ppcfetch.operations.console.dead_groups import read_dead_groups
from ppcfetch.operations.dead_jobs import Result, discard_dead, retry_dead
from ppcfetch.operations.retry_price import describe_retry_price
from ppcfetch.operations.status import MAX_COUNTED
from ppcfetch.queue.job import JobState
from ppcfetch.words import _, number, plural
from web.ops import blueprint
from web.ops.requests import by_this_operator, commands, field, parse_id
from web.ops.responses import PAGE_SIZE, done, page

MAX_AT_ONCE = 1000
"""Each job is a transaction, and a proxy does not wait for ever."""


@blueprint.get("/dead")
def list_dead() -> Response:
    """Show the largest groups."""
    groups = commands().catalogue.read(read_dead_groups)
    return page(
        "dead",
        groups=groups[:PAGE_SIZE],
        others=len(groups[PAGE_SIZE:]),
        total=sum(len(group.jobs) for group in groups),
        most=MAX_COUNTED,
    )


@blueprint.get("/dead/<any(retry, discard):action>")
def confirm_dead(action: str) -> Response:
    """Show how many jobs an action would change: one job, one group, or all."""
    if field("job"):
        job = commands().jobs.get(parse_id(field("job")))
        jobs, errors = [job.id] if job.state is JobState.DEAD else [], [job.error]
    else:
        key = field("group")
        groups = [
            one for one in commands().catalogue.read(read_dead_groups) if key in {"", one.key}
        ]
        jobs, errors = (
            sorted(job for one in groups for job in one.jobs),
            [one.error for one in groups],
        )
    if not jobs:
        return done("ops.list_dead", _("Those jobs no longer need a decision."))
    chosen = jobs[-MAX_AT_ONCE:]
    return page(
        "confirm_dead",
        action=action,
        jobs=chosen,
        left=len(jobs) - len(chosen),
        errors=errors,
        price=commands().catalogue.read(describe_retry_price, chosen),
    )


@blueprint.post("/dead/retry")
def retry() -> Response:
    """Queue the confirmed jobs again."""
    services = commands()
    results = retry_dead(
        _confirmed(),
        by_this_operator(Action.RETRY),
        from_start="from_start" in request.form,
        dead_jobs=services.dead_jobs,
        letters=services.letters,
        publisher=services.publisher,
    )
    changed = sum(not one.refused for one in results)
    return _report(plural(changed, "{} job was queued.", "{} jobs were queued."), results)


@blueprint.post("/dead/discard")
def discard() -> Response:
    """Take the confirmed jobs off the list."""
    services, action = commands(), by_this_operator(Action.DISCARD)
    if not action.reason:
        raise NotAllowedNow(_("Please give a reason for the audit log."))
    results = discard_dead(
        _confirmed(), action, dead_jobs=services.dead_jobs, letters=services.letters
    )
    changed = sum(not one.refused for one in results)
    return _report(plural(changed, "{} job was discarded.", "{} jobs were discarded."), results)


def _confirmed() -> list[int]:
    jobs = request.form.get("jobs", "").split()
    if not 0 < len(jobs) <= MAX_AT_ONCE:
        raise NotAllowedNow(_("Choose from 1 to {} jobs.").format(number(MAX_AT_ONCE)))
    return list(map(parse_id, jobs))


def _report(words: str, results: Sequence[Result]) -> Response:
    if refused := [one for one in results if one.refused]:
        count = plural(len(refused), "{} was not changed.", "{} were not changed.")
        example = _("Job {}: {}.").format(refused[0].job, refused[0].refused)
        words = f"{words} {count} {example}"
    return done("ops.list_dead", words)

"""Console pages on which operators pause and resume worker pools, and inspect workers."""

from werkzeug.wrappers import Response

from ppcfetch.errors import NotAllowedNow, NotFound, StreamUnavailable
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.operations.console.workers import read_workers
from ppcfetch.operations.consumers import remove_consumer
from ppcfetch.operations.status import MAX_COUNTED_JOBS, pool_states
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import parse_pause_length
from web.console import blueprint
from web.console.requests import field, operator_action, ops_services
from web.console.responses import page, redirect_with_flash, sentence


@blueprint.get("/pools/<pool>/pause")
def confirm_pause(pool: str, problem: str | None = None) -> Response:
    """Ask for confirmation, showing how many jobs a pause would delay."""
    selected, services = _parse_pool(pool), ops_services()
    states = pool_states(services.reading, services.inspector)
    [state] = [status for status in states if status.pool is selected]
    return page("pause", problem, state=state, most=MAX_COUNTED_JOBS)


@blueprint.post("/pools/<pool>/pause")
def pause(pool: str) -> Response:
    """Pause a pool for the duration given in the form, or else until it is resumed."""
    try:
        text = field("length")
        length = parse_pause_length(text) if text else None
    except NotAllowedNow as refusal:
        return confirm_pause(pool, str(refusal))
    changed = ops_services().pauses.pause(
        _parse_pool(pool), operator_action(AuditAction.PAUSE), length
    )
    if changed:
        message = _("You paused the {} pool.")
    else:
        message = _("The {} pool was already paused.")
    return redirect_with_flash("ops.show_overview", message.format(pool))


@blueprint.post("/pools/<pool>/resume")
def resume(pool: str) -> Response:
    """Resume a pool."""
    changed = ops_services().pauses.resume(_parse_pool(pool), operator_action(AuditAction.RESUME))
    if changed:
        message = _("You resumed the {} pool.")
    else:
        message = _("The {} pool was not paused.")
    return redirect_with_flash("ops.show_overview", message.format(pool))


@blueprint.get("/workers")
def list_workers() -> Response:
    """Show each worker with its leases."""
    return page("workers", found=read_workers(ops_services().reading, ops_services().inspector))


@blueprint.post("/workers/remove")
def remove_worker() -> Response:
    """Remove the name of a worker that is gone."""
    name, action = field("name"), operator_action(AuditAction.REMOVE_CONSUMER)
    services = ops_services()
    try:
        remove_consumer(name, action, maintenance=services.maintenance, audit=services.audit)
    except (NotFound, NotAllowedNow, StreamUnavailable) as refusal:
        message = sentence(_("Nothing was removed: {}").format(refusal))
        return redirect_with_flash("ops.list_workers", message)
    return redirect_with_flash("ops.list_workers", _("{} was removed.").format(name))


def _parse_pool(name: str) -> Pool:
    try:
        return Pool(name)
    except ValueError:
        raise NotFound("there is no such pool") from None

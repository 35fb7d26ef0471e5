"""Pause and resume pools, and look at their workers."""

from werkzeug.wrappers import Response

from ppcfetch.errors import NotAllowedNow, NotFound, StreamUnavailable
from ppcfetch.infrastructure.audit import Action
from ppcfetch.operations.console.workers import read_workers
from ppcfetch.operations.consumers import remove_consumer
from ppcfetch.operations.status import MAX_COUNTED, pool_states
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import parse_pause_length
from ppcfetch.words import _
from web.ops import blueprint
from web.ops.requests import by_this_operator, commands, field
from web.ops.responses import done, page, sentence


@blueprint.get("/pools/<pool>/pause")
def confirm_pause(pool: str, problem: str | None = None) -> Response:
    """Show what a pause would hold up."""
    wanted, services = _pool(pool), commands()
    [state] = [
        one for one in pool_states(services.reading, services.inspector) if one.pool is wanted
    ]
    return page("pause", problem, state=state, most=MAX_COUNTED)


@blueprint.post("/pools/<pool>/pause")
def pause(pool: str) -> Response:
    """Pause a pool, for the length in the form if it has one."""
    try:
        length = parse_pause_length(text) if (text := field("length")) else None
    except NotAllowedNow as refusal:
        return confirm_pause(pool, str(refusal))
    changed = commands().pauses.pause(_pool(pool), by_this_operator(Action.PAUSE), length)
    words = _("You paused the {} pool.") if changed else _("The {} pool was already paused.")
    return done("ops.show_overview", words.format(pool))


@blueprint.post("/pools/<pool>/resume")
def resume(pool: str) -> Response:
    """Resume a pool."""
    changed = commands().pauses.resume(_pool(pool), by_this_operator(Action.RESUME))
    words = _("You resumed the {} pool.") if changed else _("The {} pool was not paused.")
    return done("ops.show_overview", words.format(pool))


@blueprint.get("/workers")
def list_workers() -> Response:
    """Show each worker with its leases."""
    return page("workers", found=read_workers(commands().reading, commands().inspector))


@blueprint.post("/workers/remove")
def remove_worker() -> Response:
    """Remove the name of a worker that is gone."""
    name, action = field("name"), by_this_operator(Action.REMOVE_CONSUMER)
    try:
        remove_consumer(name, action, maintenance=commands().maintenance, audit=commands().audit)
    except (NotFound, NotAllowedNow, StreamUnavailable) as refusal:
        return done("ops.list_workers", sentence(_("Nothing was removed: {}").format(refusal)))
    return done("ops.list_workers", _("{} was removed.").format(name))


def _pool(name: str) -> Pool:
    try:
        return Pool(name)
    except ValueError:
        raise NotFound("there is no such pool") from None

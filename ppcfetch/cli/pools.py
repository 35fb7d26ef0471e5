"""Pause and resume a pool, and manage the consumer names of its workers."""

import click

from ppcfetch.audit import Action
from ppcfetch.cli.earlier_keys import incarnation
from ppcfetch.cli.terminal import (
    POOL,
    by_this_user,
    json_option,
    print_json,
    print_rows,
    reason_option,
)
from ppcfetch.operations.consumers import remove_consumer
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.settings import load_settings
from ppcfetch.wiring.commands import open_commands


@click.command()
@click.argument("pool", type=POOL)
@click.option("--reason", help="Why; shown by status, doctor and explain.")
@json_option
def pause(pool: str, reason: str | None, *, as_json: bool) -> None:
    """Pause POOL until `ppcfetch resume POOL`.

    Running jobs save their current page and are requeued, and new ones wait. This takes effect
    within a second, and also applies to workers that are started later.
    """
    with open_commands(load_settings()) as services:
        changed = services.pauses.pause(Pool(pool), by_this_user(Action.PAUSE, reason))
        _print_state(pool, services.pauses.pause_of(Pool(pool)), changed=changed, as_json=as_json)


@click.command()
@click.argument("pool", type=POOL)
@reason_option
@json_option
def resume(pool: str, reason: str | None, *, as_json: bool) -> None:
    """Resume a paused POOL."""
    with open_commands(load_settings()) as services:
        changed = services.pauses.resume(Pool(pool), by_this_user(Action.RESUME, reason))
        _print_state(pool, services.pauses.pause_of(Pool(pool)), changed=changed, as_json=as_json)


def _print_state(pool: str, now: Pause | None, *, changed: bool, as_json: bool) -> None:
    already = "" if changed else " already"
    if as_json:
        paused = now and {"since": now.since, "by": now.by, "reason": now.reason}
        print_json({"pool": pool, "changed": changed, "paused": paused})
    elif now is None:
        click.echo(f"The pool {pool} is running{already}.")
    else:
        click.echo(f"The pool {pool} is paused{already}, {now.told}")


@click.group()
def consumers() -> None:
    """List or remove the names under which workers receive messages."""


@consumers.command("list")
@json_option
def list_(*, as_json: bool) -> None:
    """List each name, how many messages it holds, and the process that uses it."""
    with open_commands(load_settings()) as services:
        rows = [
            {
                "pool": str(one.pool),
                "name": one.name,
                "held": one.held,
                "idle_seconds": one.idle and round(one.idle.total_seconds(), 1),
                "process": one.owner,
                "alive": one.owner is not None,
                **({"incarnation": incarnation(one.owner)} if as_json else {}),
            }
            for one in services.inspector.consumers()
        ]
    print_rows(rows, as_json=as_json, title="Consumers", empty="There are no consumers.")


@consumers.command()
@click.argument("name")
@reason_option
@json_option
def remove(name: str, reason: str | None, *, as_json: bool) -> None:
    """Remove NAME, unless it holds messages or a process uses it.

    Sweeps remove names that have done nothing for a day.
    """
    with open_commands(load_settings()) as services:
        action = by_this_user(Action.REMOVE_CONSUMER, reason)
        remove_consumer(name, action, maintenance=services.maintenance, audit=services.audit)
    if as_json:
        print_json({"removed": name})
    else:
        click.echo(f"{name} was removed.")

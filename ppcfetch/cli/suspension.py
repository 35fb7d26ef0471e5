"""Tell an operator that no job runs, after a command that would otherwise seem to start work."""

import click

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.infrastructure.database.restored import CLOSED_PROBLEM
from ppcfetch.wiring.commands import CommandServices


def warn_if_suspended(services: CommandServices) -> bool:
    """Warn if the site is closed, is a drill or has the wrong source. Return whether it is."""
    origin = services.catalogue.read(read_origin)
    if origin.warning:
        click.echo(origin.warning, err=True)
    if origin.closed_since:
        click.echo(f"{CLOSED_PROBLEM} No job runs until: ppcfetch db dismiss-restore", err=True)
    return bool(origin.warning or origin.closed_since)

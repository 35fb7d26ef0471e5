"""`ppcfetch check-settings`: validate an installed server's settings file."""

from pathlib import Path

import click

from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.settings import (
    check_settings_file,
    describe_mistyped_country,
    is_under_systemd,
    load_settings,
    server_file,
)
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.origin import refuse_mistyped_country


@click.command("check-settings")
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
def check_settings(file: Path) -> None:
    """Validate a server's settings FILE, reading it as the services do.

    Environment variables take precedence over the file. The exit code is 1 if a setting is wrong,
    or if a mistyped line would let strangers in or lose data.
    """
    try:
        warnings = check_settings_file(file)
        # A worker's service cannot read FILE, so it could not notice a mistyped country itself.
        if _is_run_by_worker_unit():
            mistake = describe_mistyped_country(file)
            if mistake:
                with open_commands(load_settings()) as services:
                    refuse_mistyped_country(services.reading, mistake)
    except ConfigurationError as error:  # This would exit with 2, but the help promises 1.
        raise PpcFetchError(str(error)) from None
    for warning in warnings:
        click.echo(f"ppcfetch: {warning}", err=True)


def _is_run_by_worker_unit() -> bool:
    service_file = server_file()
    return is_under_systemd() and service_file is not None and service_file.name == "workers"

"""`ppcfetch up`: run the whole application on one machine, by default as a demo.

`LocalStack` starts the servers and subprocesses, and `Supervisor` keeps them running. This module
handles signals and prints the welcome text. The demo reads invented ads from a local emulator of
Google's ad archive.
"""

import json
import shlex
import signal
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import click

from ppcfetch.cli.files import refuse_dash
from ppcfetch.cli.processes import install_ocr_option
from ppcfetch.infrastructure.local_servers.backup_folder import backup_folder
from ppcfetch.infrastructure.local_servers.supervisor import Supervisor
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.demo_shops import DEMO_EMAIL, DEMO_RIVALS
from ppcfetch.wiring.local_stack import LocalStack
from workers.signals import on_signals

DEMO_LOGIN = "demo-login"
"""The file in the data folder with the demo account's e-mail address and password."""
DEMO_DOMAIN = DEMO_RIVALS[0]
GRACE_SECONDS = 45.0
"""How long subprocesses get to stop before they are killed."""


@dataclass(frozen=True, slots=True)
class _Preparation:
    password: str | None = None
    """The demo account's password, if the account has just been created."""
    warning: str | None = None
    """Why workers will run no checks and send nothing, such as a mismatched source of ads."""
    is_closed: bool = False
    """Whether the site is closed after a restore."""


@click.command()
@click.option("--host", help="Address of the site (PPCFETCH_HOST).")
@click.option("--port", type=int, help="Port of the site (PPCFETCH_PORT).")
@click.option(
    "--data-dir",
    type=click.Path(path_type=Path),
    callback=refuse_dash,
    help="Folder for all data (PPCFETCH_DATA_DIR).",
)
@install_ocr_option
def up(
    host: str | None, port: int | None, data_dir: Path | None, install_ocr: Path | None = None
) -> None:
    """Start everything: PostgreSQL, Valkey, an archive emulator, the site, both pools and OCR.

    The demo's data is kept in ./var; `ppcfetch setup` changes to real ads. Set
    PPCFETCH_DATABASE_URL or PPCFETCH_REDIS_URL to use your own server. Ctrl-C or SIGTERM stops
    everything.
    """
    started_at = time.monotonic()
    settings = load_settings(host=host, port=port, data_dir=data_dir)
    supervisor = Supervisor(grace_seconds=GRACE_SECONDS, print_line=_print_line)
    is_under_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    stop_signals = [signal.SIGTERM, signal.SIGINT]
    if not is_under_nohup:
        stop_signals.append(signal.SIGHUP)
    on_signals(tuple(stop_signals), supervisor.stopping.set)
    stack = LocalStack(settings, supervisor, print_line=_print_line, ocr_lock=install_ocr)
    prepared = _Preparation()

    def prepare() -> None:
        nonlocal prepared
        prepared = _prepare_database(settings, stack)

    try:
        addresses = stack.start(before_workers=prepare)
        # If workers will run no checks, the demo cannot be used, even with an emulator.
        is_demo = addresses.emulated and not prepared.warning
        stack.wait_until_ready()
        if not supervisor.stopping.is_set():
            if _makes_backups(settings, is_demo=is_demo):
                stack.start_backups()
            if prepared.is_closed:
                _print_closed(settings)
            else:
                _print_welcome(settings, prepared.password, is_demo=is_demo, started_at=started_at)
            if prepared.warning:
                click.secho(f"{click.wrap_text(prepared.warning)}\n", bold=True)
        # This blocks until a signal asks us to stop.
        supervisor.watch(_make_monitor(stack, addresses.database, settings))
        _print_line("\nStopping …")
    finally:
        stack.stop()
    _print_line("Stopped. Your data is kept.")
    sys.exit(0)


def _makes_backups(settings: Settings, *, is_demo: bool) -> bool:
    # An interval of zero turns off automatic backups.
    return bool(settings.backup_overdue) and not is_demo


def _print_line(line: str) -> None:
    """Print a line if possible: the terminal may be gone, or the output's disk full."""
    with suppress(OSError):
        click.echo(line)


def _make_monitor(stack: LocalStack, database_url: str, settings: Settings) -> Callable[[], None]:
    """Return a function that restarts dead servers and prints alarms."""
    # This import takes half a second, which the servers should not wait for.
    from ppcfetch.wiring.terminal_alarms import TerminalAlarms

    alarms = TerminalAlarms(database_url, settings.sweep_every, _print_line)

    def poll() -> None:
        stack.restart_dead_servers()
        alarms.look()

    return poll


def _prepare_database(settings: Settings, stack: LocalStack) -> _Preparation:
    login_file = settings.data_dir / DEMO_LOGIN
    existed = login_file.exists()
    output = stack.run_once("preparation", "ppcfetch.cli.preparation", is_shown=False)
    is_new = login_file.exists() and not existed
    password = None
    if is_new:
        password = login_file.read_text(encoding="utf-8").split()[1]
    # The subprocess reports its result as one line of JSON among its other output.
    results = [json.loads(line) for line in output if line.startswith('{"warning"')]
    if not results:
        return _Preparation(password)
    return _Preparation(password, results[0]["warning"], results[0]["is_closed"])


def _print_closed(settings: Settings) -> None:
    """Say how to open a site that is closed after a restore. Its links would only answer 503."""
    command = "ppcfetch"
    if Path(sys.argv[0]).name == command:  # Under `make run`, the command is not on the PATH.
        command = shlex.quote(sys.argv[0])
    click.secho("\nppcfetch has started, but the site is closed after a restore.", bold=True)
    click.echo("Nobody gets in and no job runs until you open it, in another terminal:\n")
    click.echo(f"  Checklist  {command} doctor")
    click.echo(f"  Open       {command} db dismiss-restore")
    click.echo(f"  Then go to http://{settings.host}:{settings.port}")
    click.echo(f"  Logs       {settings.data_dir / 'logs'}")
    click.echo("  Stop       Ctrl-C\n")


def _print_welcome(
    settings: Settings, password: str | None, *, is_demo: bool, started_at: float
) -> None:
    site = f"http://{settings.host}:{settings.port}"
    login_file = settings.data_dir / DEMO_LOGIN
    seconds = time.monotonic() - started_at
    click.echo(f"\nppcfetch is running at {site} (ready in {seconds:.1f} s)\n")
    if password is not None:
        if is_demo:
            click.echo(f"  Open       {site}/#demo={password}")
        click.echo(f"  Sign in    {DEMO_EMAIL} with password {password}")
        click.echo(f"             (shown once; kept in {login_file})")
    elif login_file.exists():
        click.echo(f"  Sign in    {DEMO_EMAIL}; the password is in {login_file}")
    if is_demo:
        click.echo(f"  Look up    {site}/domains/{DEMO_DOMAIN}")
        click.echo(f"             {site}/domains/ads-2350.example has exactly 2,350 ads")
        click.echo("  Real ads   make setup, or ppcfetch setup")
    if _makes_backups(settings, is_demo=is_demo):
        click.echo(f"  Backups    {backup_folder(settings.data_dir)}")
        click.echo("             (of real ads, once a day; copy them to another machine)")
    click.echo(f"  Logs       {settings.data_dir / 'logs'}")
    click.echo("  Stop       Ctrl-C\n")

"""`ppcfetch up`: start everything with one command."""

import json
import signal
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import click

from ppcfetch.cli.files import refuse_dash
from ppcfetch.cli.processes import install_ocr_option
from ppcfetch.infrastructure.embedded.supervisor import Supervisor
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_RIVALS
from ppcfetch.wiring.local_stack import LocalStack
from workers.signals import on_signals

DEMO_LOGIN = "demo-login"
DEMO_DOMAIN = DEMO_RIVALS[0]
GRACE_SECONDS = 45.0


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
    began = time.monotonic()
    settings = load_settings(host=host, port=port, data_dir=data_dir)
    supervisor = Supervisor(grace_seconds=GRACE_SECONDS, print_line=_print_line)
    is_under_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    hang_up = [] if is_under_nohup else [signal.SIGHUP]
    on_signals((signal.SIGTERM, signal.SIGINT, *hang_up), supervisor.stopping.set)
    stack = LocalStack(settings, supervisor, print_line=_print_line, ocr_lock=install_ocr)
    login = warning = None

    def prepare() -> None:
        nonlocal login, warning
        login, warning = _prepare(settings, stack)

    try:
        addresses = stack.start(before_workers=prepare)
        is_demo = addresses.emulated and not warning
        stack.wait_until_ready()
        if not supervisor.stopping.is_set():
            _welcome(settings, login, emulated=is_demo, began=began)
            if warning:
                click.secho(f"{click.wrap_text(warning)}\n", bold=True)
        supervisor.watch(_caretaker(stack, addresses.database, settings))
        _print_line("\nStopping …")
    finally:
        stack.stop()
    _print_line("Stopped. Your data is kept.")
    sys.exit(0)


def _print_line(line: str) -> None:
    """Print a line if possible: the terminal may be gone, or the output's disk full."""
    with suppress(OSError):
        click.echo(line)


def _caretaker(stack: LocalStack, database: str, settings: Settings) -> Callable[[], None]:
    """Return a function that restarts dead servers and prints alarms."""
    # This import takes half a second, which the servers should not wait for.
    from ppcfetch.wiring.terminal_alarms import TerminalAlarms

    alarms = TerminalAlarms(database, settings.sweep_every, _print_line)

    def look() -> None:
        stack.look_after_servers()
        alarms.look()

    return look


def _prepare(settings: Settings, stack: LocalStack) -> tuple[str | None, str | None]:
    """Return the password of a demo account that is created now, and a warning about the source."""
    kept = settings.data_dir / DEMO_LOGIN
    existed = kept.exists()
    said = stack.run_once("preparation", "ppcfetch.cli.preparation", is_shown=False)
    is_new = kept.exists() and not existed
    login = kept.read_text(encoding="utf-8").split()[1] if is_new else None
    results = [json.loads(line) for line in said if line.startswith('{"warning"')]
    return login, results[0]["warning"] if results else None


def _welcome(settings: Settings, login: str | None, *, emulated: bool, began: float) -> None:
    site = f"http://{settings.host}:{settings.port}"
    kept = settings.data_dir / DEMO_LOGIN
    click.echo(f"\nppcfetch is running at {site} (ready in {time.monotonic() - began:.1f} s)\n")
    if login is not None:
        if emulated:
            click.echo(f"  Open       {site}/#demo={login}")
        click.echo(f"  Sign in    {DEMO_EMAIL} with password {login}")
        click.echo(f"             (shown once; kept in {kept})")
    elif kept.exists():
        click.echo(f"  Sign in    {DEMO_EMAIL}; the password is in {kept}")
    if emulated:
        click.echo(f"  Look up    {site}/domains/{DEMO_DOMAIN}")
        click.echo(f"             {site}/domains/ads-2350.example has exactly 2,350 ads")
        click.echo("  Real ads   make setup, or ppcfetch setup")
    click.echo(f"  Logs       {settings.data_dir / 'logs'}")
    click.echo("  Stop       Ctrl-C\n")

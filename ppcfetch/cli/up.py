"""`ppcfetch up`: start everything with one command."""

import secrets
import signal
import sys
import time
from pathlib import Path

import click

from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import AddressTaken, add_user
from ppcfetch.cli.files import refuse_dash
from ppcfetch.cli.processes import install_ocr_option
from ppcfetch.domain_name import DomainName
from ppcfetch.embedded import folder as files
from ppcfetch.embedded.supervisor import Supervisor
from ppcfetch.refresh.fetch import FetchReason
from ppcfetch.refresh.request import Request, request_refresh
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.addresses import EXAMPLES, find_source
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.local_stack import LocalStack
from ppcfetch.wiring.origin import start_with
from workers.signals import on_signals

DEMO_EMAIL = "demo@ppcfetch.example"
DEMO_LOGIN = "demo-login"
DEMO_DOMAIN = "bluebird-outdoor.example"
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

    All data is kept in ./var. Set PPCFETCH_DATABASE_URL or PPCFETCH_REDIS_URL to use your own
    server, and PPCFETCH_SOURCE for real ads. Ctrl-C or SIGTERM stops everything.
    """
    began = time.monotonic()
    settings = load_settings(host=host, port=port, data_dir=data_dir)
    supervisor = Supervisor(grace_seconds=GRACE_SECONDS, print_line=click.echo)
    on_signals((signal.SIGTERM, signal.SIGINT, signal.SIGHUP), supervisor.stopping.set)
    stack = LocalStack(settings, supervisor, print_line=click.echo, ocr_lock=install_ocr)
    try:
        addresses = stack.start()
        with open_commands(settings) as services:
            warning = start_with(services.writing, find_source(settings)).warning
        login = _demo_login(settings)
        is_demo = addresses.emulated and not warning
        if is_demo and login is not None:
            _request_examples(settings)
        stack.wait_until_ready()
        if not supervisor.stopping.is_set():
            _welcome(settings, login, emulated=is_demo, began=began)
            if warning:
                click.secho(f"{click.wrap_text(warning)}\n", bold=True)
        supervisor.watch(stack.look_after_servers)
        click.echo("\nStopping …")
    finally:
        stack.stop()
    click.echo("Stopped. Your data is kept.")
    sys.exit(0)


def _demo_login(settings: Settings) -> str | None:
    """Create the demo account in a new data folder and return its password, else None."""
    kept = settings.data_dir / DEMO_LOGIN
    if settings.database_url is not None or kept.exists():
        return None
    password = secrets.token_urlsafe(12)
    with open_commands(settings) as services:
        try:
            add_user(
                DEMO_EMAIL, password, operator=True, users=services.users, passwords=Passwords()
            )
        except AddressTaken:  # The database was restored from a backup.
            return None
    files.write(kept, f"{DEMO_EMAIL}\n{password}\n")
    return password


def _request_examples(settings: Settings) -> None:
    """Have the examples of the start page read, so that the first visitor finds them full."""
    with open_commands(settings) as services:
        for example in EXAMPLES:
            request_refresh(
                Request(DomainName(example), FetchReason.COMMAND),
                fetches=services.fetches,
                publisher=services.publisher,
            )


def _welcome(settings: Settings, login: str | None, *, emulated: bool, began: float) -> None:
    site = f"http://{settings.host}:{settings.port}"
    kept = settings.data_dir / DEMO_LOGIN
    click.echo(f"\nppcfetch is running at {site} (ready in {time.monotonic() - began:.1f} s)\n")
    if login is not None:
        click.echo(f"  Sign in    {DEMO_EMAIL} with password {login}")
        click.echo(f"             (shown once; kept in {kept})")
    elif kept.exists():
        click.echo(f"  Sign in    {DEMO_EMAIL}; the password is in {kept}")
    if emulated:
        click.echo(f"  Try first  {site}/domains/{DEMO_DOMAIN}")
        click.echo(f"             {site}/domains/ads-2350.example has exactly 2,350 ads")
    click.echo(f"  Logs       {settings.data_dir / 'logs'}")
    click.echo("  Stop       Ctrl-C\n")

"""What `ppcfetch up` does in the database at a start: note the source, and set up the demo.

It runs this file as a program, so that it need not keep the application's code in memory. It
prints a line of JSON, with a `warning` about the source if there is one.
"""

import json
import secrets

import click

from ppcfetch.accounts.first_operator import first_operator
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import AddressTaken, add_user
from ppcfetch.cli.up import DEMO_EMAIL, DEMO_LOGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError
from ppcfetch.fetching.refresh.fetch import FetchReason
from ppcfetch.fetching.refresh.request import Request, request_refresh
from ppcfetch.infrastructure import logs
from ppcfetch.infrastructure.embedded import folder as files
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.addresses import DEMO_RIVALS, EXAMPLES, find_addresses, find_source
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.wiring.origin import start_with


def _prepare(settings: Settings) -> None:
    with open_commands(settings) as services:
        warning = start_with(services.writing, find_source(settings)).warning
        is_new = _add_demo_account(settings, services)
        if find_addresses(settings).emulated and not warning:
            _request_examples(services, DEMO_RIVALS + (EXAMPLES if is_new else ()))
    click.echo(json.dumps({"warning": warning}))


def _add_demo_account(settings: Settings, services: CommandServices) -> bool:
    """Create the demo account in a folder without an operator; return whether it was created."""
    kept = settings.data_dir / DEMO_LOGIN
    if settings.database_url is not None or kept.exists() or first_operator(services.writing):
        return False
    password = secrets.token_urlsafe(12)
    try:
        add_user(DEMO_EMAIL, password, operator=True, users=services.users, passwords=Passwords())
    except AddressTaken:  # The database was restored from a backup.
        return False
    files.write(kept, f"{DEMO_EMAIL}\n{password}\n")
    return True


def _request_examples(services: CommandServices, domains: tuple[str, ...]) -> None:
    """Have the domains of the start page read in this order, so that a visitor finds them full."""
    for example in dict.fromkeys(domains):
        request_refresh(
            Request(DomainName(example), FetchReason.COMMAND),
            fetches=services.fetches,
            publisher=services.publisher,
        )


if __name__ == "__main__":
    logs.configure(level=logs.WARNING)
    try:
        _prepare(load_settings())
    except PpcFetchError as error:
        raise SystemExit(str(error)) from None

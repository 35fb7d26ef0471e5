"""Prepare the database before `ppcfetch up` starts the workers.

Somebody who tries ppcfetch for the first time gets a demo with invented ads, an account to sign in
with, and a list of example domains. This module creates the account and the list, and removes the
examples from lists once the ads are real. It runs at every start, so each step is safe to repeat.

`up` runs this module as a subprocess, so that it need not keep the application's code in memory:

- With the argument `upgrade`, it migrates the schema. If only a backup could undo the migration, it
  saves a backup first.
- Without arguments, it records the source of ads (Google, a paid provider or the demo's emulator)
  and sets up the demo.

Both modes wait for a slow or locked database.
"""

import json
import secrets
import sys
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import click

from ppcfetch.accounts.first_operator import first_operator
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import EmailAddress, add_user
from ppcfetch.archive.postgres.origin import AdKind
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckRequest, request_check
from ppcfetch.cli import EXIT_CONFIGURATION, EXIT_FAILED
from ppcfetch.cli.database import upgrade_schema
from ppcfetch.cli.up import DEMO_LOGIN
from ppcfetch.cli.upgrade_backup import back_up_before_upgrade
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.infrastructure import logs
from ppcfetch.infrastructure.database.busy import retry_while_busy
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.settings import Settings, describe_mistyped_country, load_settings
from ppcfetch.wiring.addresses import find_addresses, find_source
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.wiring.demo_shops import (
    DEMO_CLIENT,
    DEMO_EMAIL,
    DEMO_LIST,
    DEMO_RIVALS,
    EXAMPLE_DOMAINS,
)
from ppcfetch.wiring.local_stack import READY_SECONDS
from ppcfetch.wiring.origin import refuse_mistyped_country, register_source

_UNFINISHED_LOGIN = f"{DEMO_LOGIN}.unfinished"
"""This file holds the demo's login until setup completes, so that an interrupted setup resumes."""


def _prepare(settings: Settings) -> None:
    """Record the source and set up the demo. Print any warning about the source as JSON."""
    with open_commands(settings) as services:
        engine = services.writing
        country_mistake = (
            describe_mistyped_country()
        )  # Empty, unless that setting's line is mistyped.
        refuse_mistyped_country(engine, country_mistake)
        origin = register_source(engine, find_source(settings))
        if origin.kind is AdKind.REAL:
            _remove_demo_list(services)
        is_demo = find_addresses(settings).emulated and not origin.warning
        if is_demo:
            _request_examples(services, DEMO_RIVALS)
        if settings.database_url is None:  # Only the embedded database gets a demo account.
            _set_up_demo(settings.data_dir, services, with_examples=is_demo)
    is_closed = bool(origin.closed_since)  # A restored site is closed until an operator opens it.
    click.echo(json.dumps({"warning": origin.warning, "is_closed": is_closed}))


def _set_up_demo(folder: Path, services: CommandServices, *, with_examples: bool) -> None:
    """Create the demo's account and its list of examples, unless the site has a real operator.

    The password is first written to a pending file, which becomes the login file in the last step.
    So a pending file means that an interrupted setup must be finished. A login file means that the
    setup is done, and a list that the user has since deleted is not created again.
    """
    login_file = folder / DEMO_LOGIN
    pending_file = folder / _UNFINISHED_LOGIN
    account = services.users.by_email(EmailAddress(DEMO_EMAIL))
    if login_file.exists() or first_operator(services.writing, other_than=DEMO_EMAIL):
        pending_file.unlink(missing_ok=True)
        return

    if account is None:
        password = secrets.token_urlsafe(12)
        files.write(pending_file, f"{DEMO_EMAIL}\n{password}\n")
        user = add_user(
            DEMO_EMAIL, password, operator=True, users=services.users, passwords=Passwords()
        )
    elif pending_file.exists():  # An earlier start was interrupted after creating the account.
        user = account.user
    else:  # An account with neither file: the database was restored from a backup.
        return

    # A site that already has other users gets no examples.
    if with_examples and not services.users.has_others(user.id):
        _add_demo_list(services, user.id)
        _request_examples(services, EXAMPLE_DOMAINS)
    pending_file.replace(login_file)


def _add_demo_list(services: CommandServices, user_id: int) -> None:
    lists = services.lists
    rivals = [DomainName(name) for name in DEMO_RIVALS]
    list_id = lists.named(user_id, DEMO_LIST)
    if list_id is None:
        list_id = lists.create(user_id, DEMO_LIST, [DomainName(DEMO_CLIENT)], rivals)
    lists.watch(list_id, user_id)


def _remove_demo_list(services: CommandServices) -> None:
    """Remove the demo's domains from all lists, and delete the demo's list if it is unused."""
    lists = services.lists
    demo_domains = [DomainName(name) for name in (DEMO_CLIENT, *DEMO_RIVALS)]
    lists_with_owners: set[tuple[int, int]] = set()
    for domain in demo_domains:
        lists_with_owners.update(lists.containing(domain))
    for list_id, user_id in lists_with_owners:
        lists.remove(list_id, user_id, demo_domains)
        if lists.named(user_id, DEMO_LIST) == list_id and lists.is_unused(list_id):
            lists.delete(list_id, user_id)


def _request_examples(services: CommandServices, domains: tuple[str, ...]) -> None:
    """Queue the example domains in order, so that their ads are there when a visitor opens them."""
    for example in domains:
        request_check(
            CheckRequest(DomainName(example), CheckReason.COMMAND),
            checks=services.checks,
            publisher=services.publisher,
        )


def _main(arguments: list[str]) -> None:
    def retry(step: Callable[[], object]) -> None:
        retry_while_busy(step, timeout=timedelta(seconds=READY_SECONDS), say=click.echo)

    logs.configure(level=logs.WARNING)
    try:
        settings = load_settings()
        if arguments == ["upgrade"]:
            url = find_addresses(settings).database
            # These are two steps, so that a migration that waits for a lock repeats no backup.
            retry(lambda: back_up_before_upgrade(url, settings.data_dir, datetime.now(UTC)))
            retry(lambda: upgrade_schema(url))
        else:
            retry(lambda: _prepare(settings))
    except PpcFetchError as error:
        click.echo(error, err=True)
        if isinstance(error, ConfigurationError):
            sys.exit(EXIT_CONFIGURATION)
        sys.exit(EXIT_FAILED)


if __name__ == "__main__":
    _main(sys.argv[1:])

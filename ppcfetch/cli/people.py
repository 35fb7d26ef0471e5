"""`ppcfetch user` manages user accounts, and `ppcfetch hide` hides an advertiser's name.

An *operator* administers the site; a *colleague* may edit the team's domain lists. No option takes
a password, because other users of the machine can see arguments.
"""

import os
import sys
from collections.abc import Sequence
from dataclasses import asdict
from datetime import timedelta
from functools import partial

import click

from ppcfetch.accounts.address_changes import AddressChanges
from ppcfetch.accounts.administration import (
    change_user,
    create_account,
    delete_user,
    describe_deletion,
    list_people,
    reset_second_factor,
    user_target,
)
from ppcfetch.accounts.links import INVITATION_TTL, PasswordLinks, invitation_ttl
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.revocation import RevokedSecrets
from ppcfetch.accounts.second_factor import SecondFactors
from ppcfetch.accounts.users import EmailAddress, User, UserAccount
from ppcfetch.checks.billing.outsiders import describe_outsider_spending
from ppcfetch.cli.terminal import (
    audit_entry,
    json_option,
    print_json,
    print_wide_rows,
    reason_option,
)
from ppcfetch.errors import NotFound, UnacceptedLosses
from ppcfetch.formatting import duration
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database.restored import CLOSED_PROBLEM, is_closed_after_restore
from ppcfetch.lists.losses import describe_suspended
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.wiring.site_security import is_local_link

CHANGE_CONFIRMATIONS = {
    AuditAction.MAKE_OPERATOR: ("is an operator", {"operator": True}),
    AuditAction.REMOVE_OPERATOR: ("is not an operator", {"operator": False}),
    AuditAction.MAKE_COLLEAGUE: ("is a colleague", {"colleague": True}),
    AuditAction.REMOVE_COLLEAGUE: ("is not a colleague", {"colleague": False}),
    AuditAction.DISABLE_USER: ("is disabled and was signed out", {"disabled": True}),
    AuditAction.ENABLE_USER: ("can sign in", {"disabled": False}),
}
"""Maps each account change to its confirmation text and its JSON fields."""

link_option = click.option(
    "--link", is_flag=True, help="Do not ask for a password; print a link that sets it."
)
yes_option = click.option("--yes", is_flag=True, help="Do not ask before something is lost.")


@click.group()
def user() -> None:
    """Manage accounts."""


@user.command("list")
@json_option
def list_users(*, as_json: bool) -> None:
    """List all accounts."""
    with open_commands(load_settings()) as services:
        accounts = services.catalogue.read(list_people)
    rows = [
        {
            "id": account.id,
            "email": account.email,
            "operator": account.operator,
            "disabled": account.disabled_at is not None,
            "created_at": account.created_at,
            "last_seen": account.last_seen,
            "keys": account.keys,
            "colleague": account.colleague,
            "second_factor": account.has_second_factor,
        }
        for account in accounts
    ]
    print_wide_rows(rows, as_json=as_json, title="Accounts", empty="There are no accounts yet.")


@user.command()
@click.argument("email")
@click.option(
    "--operator",
    is_flag=True,
    help="Make the user an operator, who can stop others' checks and check up-to-date domains.",
)
@click.option("--colleague", is_flag=True, help="Let the user browse, and edit team lists.")
@link_option
@json_option
def add(email: str, *, operator: bool, colleague: bool, link: bool, as_json: bool) -> None:
    """Create an account for EMAIL.

    You are asked for a password. If you give none, the command prints a link with which the user
    can set a password. Repeat the command to get a new link. Scripts pass the password as a line on
    standard input, or in PPCFETCH_USER_PASSWORD.
    """
    settings = load_settings()
    password = None
    if not link:
        password = os.environ.get("PPCFETCH_USER_PASSWORD") or _ask_for_password()
    with open_commands(settings) as services:
        action = audit_entry(AuditAction.ADD_USER, None)
        added = create_account(
            services.writing,
            email,
            password,
            action,
            passwords=Passwords(),
            operator=operator,
            colleague=colleague,
        )
        url = None
        if not password:
            url = _create_link(settings, services, added, INVITATION_TTL)
    if as_json:
        print_json({"id": added.id, "email": added.email, "operator": added.operator, "link": url})
        return
    role = " and is an operator" if added.operator else ""
    click.echo(f"{added.email} has an account{role}.")
    if settings.is_billed and not (operator or colleague):
        is_public = bool(settings.public)
        click.echo(describe_outsider_spending(settings.pages_per_day, is_public=is_public))
    _print_link(url, INVITATION_TTL)


@user.command()
@click.argument("email")
@link_option
@json_option
def password(email: str, *, link: bool, as_json: bool) -> None:
    """Set a new password for EMAIL, which signs the user out everywhere.

    The new password also revokes the user's API keys, feed URL and CSV links, and pauses their
    webhooks. You are asked for the password. If you give none, the command prints a link with which
    the user can set a password, and can choose to keep those.
    """
    settings = load_settings()
    new_password = None
    if not link:
        new_password = _ask_for_password()
    url, revoked = None, RevokedSecrets()
    with open_commands(settings) as services:
        account = _require_account(services, email)
        if new_password:
            passwords = Passwords()
            passwords.check(new_password, email=account.user.email)
            revoked = services.users.set_password(account.user.id, passwords.hash(new_password))
        else:
            url = _create_link(settings, services, account.user, invitation_ttl(account))
        action = audit_entry(AuditAction.SET_PASSWORD, None)
        services.audit.note(action, user_target(account.user.id))
    if as_json:
        result = {"email": account.user.email, "changed": url is None, "link": url}
        print_json(result | {"revoked": asdict(revoked)})
        return
    if url is None:
        click.echo(f"{account.user.email} has a new password and was signed out everywhere.")
    if summary := revoked.describe():
        click.echo(summary)
    _print_link(url, invitation_ttl(account))


@user.command()
@click.argument("email")
@click.option("--undo", is_flag=True, help="Make the operator an ordinary user again.")
@yes_option
@reason_option
@json_option
def operator(email: str, reason: str | None, *, undo: bool, yes: bool, as_json: bool) -> None:
    """Make EMAIL an operator, who can use the console and stop other users' checks."""
    action = AuditAction.REMOVE_OPERATOR if undo else AuditAction.MAKE_OPERATOR
    _apply_change(email, action, reason, asks=not yes, as_json=as_json)


@user.command()
@click.argument("email")
@click.option("--undo", is_flag=True, help="End the user's access to the team's lists.")
@yes_option
@reason_option
@json_option
def colleague(email: str, reason: str | None, *, undo: bool, yes: bool, as_json: bool) -> None:
    """Make EMAIL a colleague, who can find all domains and edit team lists, but has no console."""
    action = AuditAction.REMOVE_COLLEAGUE if undo else AuditAction.MAKE_COLLEAGUE
    _apply_change(email, action, reason, asks=not yes, as_json=as_json)


@user.command()
@click.argument("email")
@reason_option
@json_option
def disable(email: str, reason: str | None, *, as_json: bool) -> None:
    """Sign EMAIL out at once, and refuse its password and API keys. Nothing is deleted."""
    _apply_change(email, AuditAction.DISABLE_USER, reason, as_json=as_json)


@user.command()
@click.argument("email")
@reason_option
@json_option
def enable(email: str, reason: str | None, *, as_json: bool) -> None:
    """Let EMAIL sign in again, and its API keys work again."""
    _apply_change(email, AuditAction.ENABLE_USER, reason, as_json=as_json)


@user.command()
@click.argument("email")
@yes_option
@reason_option
@json_option
def delete(email: str, reason: str | None, *, yes: bool, as_json: bool) -> None:
    """Delete the account EMAIL with its lists, watches and API keys. Its checks are kept."""
    address = EmailAddress.parse(email)
    with open_commands(load_settings()) as services:
        if not yes:
            losses = describe_deletion(services.writing, address)
            _confirm(f"Delete the account {address.text} for good?", address, losses)
        delete_user(services.writing, address, audit_entry(AuditAction.DELETE_USER, reason))
    _print_done(address, "was deleted", as_json=as_json, deleted=True)


@user.command("address")
@click.argument("email")
@click.argument("new")
@reason_option
@json_option
def _change_address(email: str, new: str, reason: str | None, *, as_json: bool) -> None:
    """Change the address of the account EMAIL to NEW, without a confirmation.

    The old address is notified. If the account's invitation is still open, the invitation goes to
    NEW instead. Without a mail server, the invitation's link is printed.
    """
    address = EmailAddress.parse(new)
    action = audit_entry(AuditAction.CHANGE_ADDRESS, reason)
    settings = load_settings()
    link = None
    with open_commands(settings) as services:
        account = _require_account(services, email)
        AddressChanges(services.writing).change(account.user, address, action)
        is_invited = account.is_unused and not account.is_disabled
        if is_invited and settings.mail_server is None:
            link = _create_link(settings, services, account.user, INVITATION_TTL)
    if as_json:
        fields = {"email": address.text, "changed": True}
        if link:
            fields["link"] = link
        print_json(fields)
        return
    click.echo(f"{address.text} is the new address of {email}.")
    if is_invited and link is None:
        click.echo("The site sends the invitation there. Earlier links no longer work.")
    _print_link(link, INVITATION_TTL)


@user.command("reset-second-factor")
@click.argument("email")
@reason_option
@json_option
def _reset_second_factor(email: str, reason: str | None, *, as_json: bool) -> None:
    """Remove the second factor of EMAIL, who has lost it, and end all their sessions."""
    address = EmailAddress.parse(email)
    action = audit_entry(AuditAction.RESET_SECOND_FACTOR, reason)
    with open_commands(load_settings()) as services:
        reset_second_factor(services.writing, address, action)
    message = "has no second factor now, and was signed out"
    _print_done(address, message, as_json=as_json, second_factor=False)


@user.command("require-second-factor")
@click.option("--undo", is_flag=True, help="Make the second factor optional again.")
@reason_option
@json_option
def _require_second_factor(reason: str | None, *, undo: bool, as_json: bool) -> None:
    """Require every user to set up a second factor before continuing. API keys keep working."""
    action = AuditAction.WAIVE_SECOND_FACTOR if undo else AuditAction.REQUIRE_SECOND_FACTOR
    with open_commands(load_settings()) as services:
        SecondFactors(services.writing).set_required(audit_entry(action, reason))
    if as_json:
        print_json({"required": not undo})
    elif undo:
        click.echo("A second factor is now optional.")
    else:
        click.echo("A second factor is now required of everybody.")


def _require_account(services: CommandServices, email: str) -> UserAccount:
    account = services.users.by_email(EmailAddress.parse(email))
    if account is None:
        raise NotFound(f"there is no account for {email}; see `ppcfetch user list`")
    return account


def _apply_change(
    email: str, action: AuditAction, reason: str | None, *, asks: bool = False, as_json: bool
) -> None:
    """Change an account. With `asks`, a change that would lose something needs a confirmation."""
    address, entry = EmailAddress.parse(email), audit_entry(action, reason)
    suspended: Sequence[str] = ()
    with open_commands(load_settings()) as services:
        if action is AuditAction.DISABLE_USER:
            user_id = _require_account(services, email).user.id
            suspended = services.catalogue.read(describe_suspended, user_id)
        try:
            paused = change_user(services.writing, address, entry, accepts_losses=not asks)
        except UnacceptedLosses as error:
            _confirm(f"Take {address.text} out of the team?", address, error.losses)
            paused = change_user(services.writing, address, entry)
    message, fields = CHANGE_CONFIRMATIONS[action]
    _print_done(address, message, as_json=as_json, **fields)
    for sentence in (*suspended, *paused):
        click.echo(sentence, err=as_json)


def _confirm(question: str, address: EmailAddress, losses: Sequence[str]) -> None:
    """Name what would be lost, and abort the command unless the answer to `question` is yes."""
    if losses:
        click.echo("Nothing has changed yet. If you continue, or pass --yes:", err=True)
        for loss in losses:
            click.echo(f"  {loss}", err=True)
        command = f"ppcfetch user disable {address.text}"
        click.echo(f"To lock the user out and delete nothing, run `{command}`.", err=True)
        click.echo("The user's links then stop working until you enable the account.", err=True)
    click.confirm(question, abort=True, err=True)


def _print_done(address: EmailAddress, message: str, *, as_json: bool, **fields: bool) -> None:
    if as_json:
        print_json({"email": address.text, **fields})
    else:
        click.echo(f"{address.text} {message}.")


def _ask_for_password() -> str | None:
    """Prompt for a password, or read a line of piped input. Return None if it is empty."""
    if not sys.stdin.isatty():
        return sys.stdin.readline().rstrip("\r\n") or None
    password: str = click.prompt(
        "Password (leave empty for a link)", default="", hide_input=True, show_default=False
    )
    if password:
        click.prompt("Repeat it", hide_input=True, value_proc=partial(_require_match, password))
    return password or None


def _require_match(password: str, repeated: str) -> str:
    if repeated != password:
        raise click.UsageError("The two passwords differ.")
    return password


def _create_link(
    settings: Settings, services: CommandServices, owner: User, lifetime: timedelta
) -> str:
    """Create a single-use URL at which the user can set a password."""
    token = PasswordLinks(services.writing).create(owner.id, life=lifetime)
    if services.catalogue.read(is_closed_after_restore):
        click.echo(f"{CLOSED_PROBLEM} The link works after: ppcfetch db dismiss-restore", err=True)
    return f"{settings.links_to}/password/{token}"


def _print_link(url: str | None, lifetime: timedelta) -> None:
    if url is not None:
        click.echo(f"This link sets the password. It works once, within {duration(lifetime)}:")
        click.echo(url)
        if is_local_link(url):
            click.echo("It opens only on this computer. For others, see docs/install.md.", err=True)


@click.command()
@click.argument("advertiser")
@click.option("--undo", is_flag=True, help="Show the name again, from the next check on.")
@reason_option
@json_option
def hide(advertiser: str, reason: str | None, *, undo: bool, as_json: bool) -> None:
    """Hide the name of ADVERTISER, an ID such as AR01234567890123456789, on all pages."""
    action = AuditAction.SHOW_NAME if undo else AuditAction.HIDE_NAME
    with open_commands(load_settings()) as services:
        hide_name(services.writing, advertiser, audit_entry(action, reason), hidden=not undo)
    if as_json:
        print_json({"advertiser": advertiser, "hidden": not undo})
    elif undo:
        click.echo(f"The name of {advertiser} will be shown after the next check of its ads.")
    else:
        click.echo(f"The name of {advertiser} is hidden. Its ads stay, without the name.")

"""`ppcfetch import`: refresh every outdated domain of a list."""

import shlex
import sys
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

import click

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.cli.terminal import json_option, naming, print_json, progress_bar
from ppcfetch.domains.domain_list import DomainList, Entry, UnknownColumn
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.list_text import NotText
from ppcfetch.errors import NotAllowedNow, PpcFetchError, Unavailable
from ppcfetch.fetching.refresh.fetch import FetchReason
from ppcfetch.fetching.refresh.import_domains import Report, import_domains
from ppcfetch.fetching.refresh.postgres.bulk_request import BulkRequest
from ppcfetch.settings import load_settings
from ppcfetch.tracking.lists.cancelling import requester_of
from ppcfetch.tracking.lists.lists import MAX_DOMAINS
from ppcfetch.tracking.lists.roles import Role
from ppcfetch.tracking.shares.cost import read_cost
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.words import plural

SHOWN = 20
INTERRUPTED = 130
STOPPED_BY_HAND = "interrupted"


@click.command(name="import")
@click.argument("file", type=click.Path(path_type=Path, allow_dash=True))
@click.option(
    "--column",
    multiple=True,
    help="Name or number of a column to read, or * for all; repeatable. Default: the likeliest.",
)
@click.option("--list", "name", help="Keep the domains in this list of a person as well.")
@click.option("--user", "email", help="Whose list it is: the e-mail address of an account.")
@click.option(
    "--role",
    type=click.Choice([role.value for role in Role]),
    help="What all the domains become in that list. Default: new ones are clients, unless a table"
    " says rival.",
)
@click.option("--dry-run", is_flag=True, help="Only show what would be requested.")
@json_option
def import_list(
    file: Path,
    *,
    column: str | Sequence[str] | None,
    name: str | None,
    email: str | None,
    dry_run: bool,
    as_json: bool,
    role: str | None = None,
) -> None:
    """Request a bulk refresh of every outdated domain in FILE.

    FILE is a table (CSV, xlsx, xls, ods, JSON Lines) or any text with domains in it; - reads
    standard input, where text has to be UTF-8. What is no domain is reported and skipped. If the
    import is interrupted, run the same command again: domains that are fresh or being fetched by
    then are skipped.
    """
    if (name is None) is not (email is None):
        raise click.UsageError("--list and --user belong together")
    if role and name is None:
        raise click.UsageError("--role needs --list and --user")
    settings = load_settings()
    with reading(file, column) as entries, open_commands(settings) as services:
        entries.stored = services.imports.stored
        whole = () if name is None else _whole(entries)
        target = _target(services, name, email, whole, role=role, dry_run=dry_run)
        wish = BulkRequest(
            FetchReason.IMPORT,
            settings.stale_after,
            target.requester,
            settings.reach,
            rivals=_rivals_among(whole),
        )
        is_billed = services.catalogue.read(read_quota) is not None
        if is_billed:
            whole = whole or list(entries)
            _print_price(services, whole, wish)
        size = None if str(file) == "-" else file.stat().st_size
        step = partial(
            import_domains,
            entries if name is None and not is_billed else whole,
            wish,
            imports=services.imports,
            publisher=services.publisher,
            keep=target.keep,
            dry_run=dry_run,
        )
        report, stopped = _watched(step, entries, size, quiet=as_json)
    _print_report(report, stopped, entries, dry_run=dry_run, as_json=as_json)
    if stopped:
        sys.exit(INTERRUPTED if stopped == STOPPED_BY_HAND else 1)
    if not report.valid:
        raise PpcFetchError(_nothing_in(file, entries))


def _print_price(services: CommandServices, entries: Sequence[Entry], wish: BulkRequest) -> None:
    """Say what a provider will bill, before anything is requested."""
    domains = {entry.domain for entry in entries if entry.domain}
    cost = services.catalogue.read(read_cost, domains, wish.window, wish.reach)
    if cost.searches:
        click.echo(f"These checks cost {cost.describe(is_unattended=True)}.", err=True)


def _watched(
    step: Callable[..., Report], entries: DomainList, size: int | None, *, quiet: bool
) -> tuple[Report, str | None]:
    """Import with a progress bar; return what was done, and why it stopped before the end."""
    report = Report()
    with progress_bar("{task.fields[line]:,} lines", quiet=quiet) as bar:
        task = bar.add_task("importing", total=size, line=0)

        def note(newest: Report) -> None:
            nonlocal report
            report = newest
            bar.update(task, completed=entries.text.size, line=report.lines)

        try:
            step(told=note)
        except KeyboardInterrupt:
            return report, STOPPED_BY_HAND
        except (Unavailable, NotAllowedNow, OSError) as error:
            return report, str(error)
    return report, None


@dataclass(frozen=True, slots=True)
class Target:
    """Where imported domains are kept, and whose turn their checks take."""

    requester: str
    keep: Callable[[Sequence[DomainName]], object] = lambda _domains: None


def _target(
    services: CommandServices,
    name: str | None,
    email: str | None,
    entries: Sequence[Entry],
    *,
    role: str | None,
    dry_run: bool,
) -> Target:
    """Return a person's list, which is created if there is none. Raises: PpcFetchError."""
    if name is None or email is None:
        # With a requester of its own, a short list does not wait for a long one.
        requester = f"import:{uuid.uuid4().hex[:12]}"
        return Target(requester)
    account = services.users.by_email(EmailAddress.parse(email))
    if account is None:
        raise PpcFetchError(f"{email} has no account; `ppcfetch user add` creates one")
    owner = account.user.id
    domains = [*dict.fromkeys(entry.domain for entry in entries if entry.domain)]
    rivals = _rivals_among(entries)
    list_id = services.lists.named(owner, name)
    services.lists.require_room(list_id, owner, domains)
    if dry_run or not domains:
        return Target(requester_of(owner))
    kept = list_id or services.lists.create(owner, name)

    def keep(batch: Sequence[DomainName]) -> None:
        services.lists.add(kept, owner, batch, [one for one in batch if one in rivals])
        if role:
            services.lists.set_role(kept, owner, batch, Role(role))

    return Target(requester_of(owner), keep)


def _rivals_among(entries: Sequence[Entry]) -> frozenset[DomainName]:
    clients = {entry.domain for entry in entries if entry.is_rival is False}
    return frozenset(entry.domain for entry in entries if entry.domain and entry.is_rival) - clients


def _whole(entries: DomainList) -> Sequence[Entry]:
    """Return all entries, so that a list is refused before anything is stored."""
    whole, domains = [], set()
    for entry in entries:
        whole.append(entry)
        if entry.domain:
            domains.add(entry.domain)
            _require_room(len(domains))
    return whole


def _require_room(domains: int) -> None:
    if domains > MAX_DOMAINS:
        raise PpcFetchError(
            f"a list can have at most {MAX_DOMAINS:,} domains, so nothing was imported:"
            " split the file into several lists, or leave out --list"
        )


def print_reading(entries: DomainList) -> None:
    """Say on standard error which columns were read, which others there are, and any doubts."""
    if entries.columns:
        click.echo(f"Read as {entries.description}.", err=True)
    for one in entries.columns:
        if not one.taken:
            count = plural(one.domains, "{} domain", "{} domains")
            click.echo(
                f"Not read: --column {shlex.quote(one.name)} has {count}, such as {one.example}.",
                err=True,
            )
    for note in entries.notes:
        click.echo(note, err=True)


@contextmanager
def reading(file: Path, column: str | Sequence[str] | None = None) -> Iterator[DomainList]:
    """Open a list. Raises: PpcFetchError if it cannot be read as text."""
    try:
        if str(file) == "-":
            if not sys.stdin:  # it was closed when we were started
                raise PpcFetchError("standard input is closed")
            yield DomainList(sys.stdin.buffer, column, is_utf8=True)
            return
        with naming(file):
            source = file.open("rb")
        with source:
            yield DomainList(source, column)
    except UnknownColumn as unknown:
        raise click.BadParameter(str(unknown), param_hint="--column") from None
    except NotText as error:
        raise PpcFetchError(f"{file}: {error}") from None


def _nothing_in(file: Path, entries: DomainList) -> str:
    """Return what a list looks like in which nothing was understood."""
    name = "standard input" if str(file) == "-" else str(file)
    if not entries.beginning:
        return f"{name} contains no domains: it is empty"
    return (
        f"{name} contains no domains. It was read as {entries.description}"
        f" and begins with {entries.beginning}"
    )


def _print_report(
    report: Report, stopped: str | None, entries: DomainList, *, dry_run: bool, as_json: bool
) -> None:
    """Print what became of the lines, and with which one to continue after an interruption."""
    following = report.lines + 1 if stopped else None
    if as_json:
        refused = [{"line": one.line, "reason": one.reason} for one in report.refused]
        rest = {
            "valid": report.valid,
            "refused": refused,
            "dry_run": dry_run,
            "read_as": entries.description,
            "columns": [*map(asdict, entries.columns)],
            "notes": entries.notes,
        }
        print_json({**asdict(report), **rest, "stopped": stopped, "continue_at": following})
        return
    print_reading(entries)
    for one in report.refused[:SHOWN]:
        click.echo(f"line {one.line:,}: {one.reason}", err=True)
    if report.refusals > SHOWN:
        click.echo(f"and {report.refusals - SHOWN:,} more; --json lists them", err=True)
    if report.valid or stopped:
        verb = "would be requested" if dry_run else "requested"
        click.echo(
            f"{report.asked:,} {verb}; {report.fresh:,} fresh, {report.active:,} being fetched,"
            f" {report.duplicate:,} repeated in the list, {report.refusals:,} refused"
        )
    if stopped:
        click.echo(
            f"Stopped before line {following:,}: {stopped}. To continue there, run the same command"
            " again: it skips what has been requested.",
            err=True,
        )

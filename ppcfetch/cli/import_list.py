"""`ppcfetch import`: read domains from a file, and queue a check of each outdated one.

An operator has a spreadsheet of 5,000 shops and runs `ppcfetch import shops.xlsx`. With
`--list Shops --user ann@agency.example`, the domains are also saved in Ann's list "Shops", each as
a *client* (a company that she works for) or a *rival* (a client's competitor).

`DomainList` is the file's parser, not a user's list. It yields *entries*, each of which is a domain
or the reason why some text is not a domain. `import_domains` queues the checks, and this module
handles the options, the cost, the progress bar and the summary.
"""

import shlex
import sys
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from string.templatelib import Template

import click

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.checks.billing.total_cost import read_cost, read_queued_cost
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.import_domains import ImportResult, import_domains
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.cli.suspension import warn_if_suspended
from ppcfetch.cli.terminal import json_option, prefix_errors, print_json, progress_bar
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, PpcFetchError, Unavailable
from ppcfetch.followed import list_domains_sql
from ppcfetch.formatting import plural
from ppcfetch.list_import import DomainList, ListEntry, UnknownColumn
from ppcfetch.list_import.list_text import NotText
from ppcfetch.lists.cancelling import list_requester
from ppcfetch.lists.lists import MAX_DOMAINS
from ppcfetch.lists.roles import Role
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.commands import CommandServices, open_commands

MAX_PRINTED_REFUSALS = 20
EXIT_INTERRUPTED = 130
_INTERRUPTED = "interrupted"
"""The reason that is printed for an import that was stopped with Ctrl-C."""
_ASSUMED_SEARCHES_LEFT = 100
"""The size of the smallest plan, which we assume until a worker has read the provider's account."""


@click.command(name="import")
@click.argument("file", type=click.Path(path_type=Path, allow_dash=True))
@click.option(
    "--column",
    multiple=True,
    help="Name or number of a column to read, or * for all; repeatable. Default: the likeliest.",
)
@click.option("--list", "name", help="Also add the domains to this list; see --user.")
@click.option("--user", "email", help="The e-mail address of the list's owner.")
@click.option(
    "--role",
    type=click.Choice([role.value for role in Role]),
    help="The domains' role in the list. Default: new domains are clients, unless FILE says rival.",
)
@click.option("--dry-run", is_flag=True, help="Only show what would be requested.")
@click.option("--yes", is_flag=True, help="Import even if that may use up the provider's plan.")
@json_option
def import_list(  # noqa: PLR0913 - one for each option
    file: Path,
    *,
    column: str | Sequence[str] | None,
    name: str | None,
    email: str | None,
    dry_run: bool,
    as_json: bool,
    role: str | None = None,
    yes: bool = False,
) -> None:
    """Request a background check of every outdated domain in FILE.

    FILE is a table (CSV, xlsx, xls, ods, JSON Lines) or any text with domains in it. Give - to read
    standard input. It may have up to 32 MiB. Entries that are not domains are reported and skipped.

    If the import is interrupted, run the same command again. It skips domains that are up to date
    or being checked.
    """
    if (name is None) != (email is None):
        raise click.UsageError("--list and --user belong together")
    if role and name is None:
        raise click.UsageError("--role needs --list and --user")
    settings = load_settings()
    with open_domain_file(file, column) as parser, open_commands(settings) as services:
        warn_if_suspended(services)
        # The parser was made before the database was open. It can now look up stored domains.
        parser.stored = services.imports.known_domains

        # The file is parsed while it is imported, unless a list's size or the cost must be known.
        entries: Iterable[ListEntry] = parser
        entries_for_list: Sequence[ListEntry] = ()  # What `--list` saves; empty without it.
        if name is not None:
            entries_for_list = _read_all(parser)
            entries = entries_for_list
        has_quota = services.catalogue.read(read_quota) is not None  # Only providers have a quota.
        if has_quota or find_source(settings).is_billed:
            entries = entries_for_list or list(parser)
            _check_cost(services, settings, entries, yes=yes, dry_run=dry_run)

        target = _prepare_target(
            services, name, email, entries_for_list, role=role, dry_run=dry_run
        )
        request = BulkRequest(
            reason=CheckReason.IMPORT,
            window=settings.stale_after,
            requester=target.requester,
            depth=settings.depth,
            rivals=_rivals_among(entries_for_list),
            wanted=target.list_domains_query,
        )
        run_import = partial(
            import_domains,
            entries,
            request,
            imports=services.imports,
            publisher=services.publisher,
            save_batch=target.save_batch,
            dry_run=dry_run,
        )
        report, stop_reason = _run_with_progress(run_import, parser, quiet=as_json)

    if as_json:
        _print_report_as_json(report, stop_reason, parser, dry_run=dry_run)
    else:
        _print_report(report, stop_reason, parser, dry_run=dry_run)
    if stop_reason == _INTERRUPTED:
        sys.exit(EXIT_INTERRUPTED)
    if stop_reason:
        sys.exit(1)
    if not report.valid:
        raise PpcFetchError(_no_domains_message(file, parser))


def _check_cost(
    services: CommandServices,
    settings: Settings,
    entries: Sequence[ListEntry],
    *,
    yes: bool,
    dry_run: bool,
) -> None:
    """Print what a paid provider of ad data will charge, before anything is stored or queued.

    It never prompts, because standard input may be the file.
    Raises: PpcFetchError without `yes`, if the checks can use up the provider's plan.
    """
    domains = {entry.domain for entry in entries if entry.domain}
    cost = services.catalogue.read(read_cost, domains, settings.stale_after, settings.depth)
    if not cost.searches:
        return
    click.echo(f"These checks cost {cost.describe(is_unattended=True)}.", err=True)
    if yes:
        return
    shortfall = _describe_shortfall(services, settings, cost.cautious_estimate)
    if shortfall and dry_run:
        click.echo(f"The import will need --yes, because {shortfall}.", err=True)
    elif shortfall:
        raise PpcFetchError(
            f"nothing was imported, because {shortfall}. A plan that is used up stops all watches"
            " and look-ups. Import fewer domains, or add --yes"
        )


def _describe_shortfall(services: CommandServices, settings: Settings, needed: int) -> str | None:
    """Say why the provider's plan may not have the `needed` searches, or return None if it has."""
    quota = services.catalogue.read(read_quota)
    queued = services.catalogue.read(read_queued_cost, settings.depth).cautious_estimate
    if quota is None or quota.ends_at is None:
        left, plan = _ASSUMED_SEARCHES_LEFT, "no worker has read yet how many are left in the plan"
    else:
        left, plan = quota.searches_left, f"the plan has {quota.searches_left:,} left"
    if needed + queued <= left:
        return None
    searches = plural(needed, "{} search", "{} searches")
    if queued:
        searches += f", besides {queued:,} for checks that are already queued"
    return f"the checks may take {searches}, and {plan}"


def _run_with_progress(
    run_import: Callable[..., ImportResult], parser: DomainList, *, quiet: bool
) -> tuple[ImportResult, str | None]:
    """Import with a progress bar. Return the result, and the reason if it stopped early."""
    # An interrupted import returns nothing, so keep the totals that it reports after each batch.
    report = ImportResult()
    with progress_bar("{task.fields[line]:,} lines", quiet=quiet) as bar:
        task = bar.add_task("importing", total=None, line=0)

        def on_progress(latest_report: ImportResult) -> None:
            nonlocal report
            report = latest_report
            bar.update(task, total=parser.line_count, completed=report.lines, line=report.lines)

        try:
            run_import(on_progress=on_progress)
        except KeyboardInterrupt:
            return report, _INTERRUPTED
        except (Unavailable, NotAllowedNow, OSError) as error:
            return report, str(error)
    return report, None


@dataclass(frozen=True, slots=True)
class _ImportTarget:
    """On whose behalf domains are imported, and where they are saved."""

    requester: str
    """The key, such as `lists:7`, by which the queue serves jobs round-robin."""
    save_batch: Callable[[Sequence[DomainName]], object] = lambda _domains: None
    """Saves a batch of domains in the user's list, if there is one."""
    list_domains_query: Template | None = None


def _prepare_target(
    services: CommandServices,
    name: str | None,
    email: str | None,
    entries: Sequence[ListEntry],
    *,
    role: str | None,
    dry_run: bool,
) -> _ImportTarget:
    """Return the import's target, creating the user's list `name` if necessary.

    Raises: PpcFetchError if the user does not exist, or the domains do not fit.
    """
    if name is None or email is None:
        # Each import gets its own requester, so that a short one does not wait for a long one.
        requester = f"import:{uuid.uuid4().hex[:12]}"
        return _ImportTarget(requester)
    account = services.users.by_email(EmailAddress.parse(email))
    if account is None:
        raise PpcFetchError(f"{email} has no account; `ppcfetch user add` creates one")
    owner_id = account.user.id
    domains = list(dict.fromkeys(entry.domain for entry in entries if entry.domain))
    rivals = _rivals_among(entries)
    existing_id = services.lists.named(owner_id, name)
    services.lists.require_room(existing_id, owner_id, domains)
    if dry_run or not domains:
        return _ImportTarget(list_requester(owner_id))
    list_id = existing_id or services.lists.create(owner_id, name)

    def save_batch(batch: Sequence[DomainName]) -> None:
        batch_rivals = [domain for domain in batch if domain in rivals]
        services.lists.add(list_id, owner_id, batch, batch_rivals)
        if role:
            services.lists.set_role(list_id, owner_id, batch, Role(role))

    return _ImportTarget(list_requester(owner_id), save_batch, list_domains_sql(list_id))


def _rivals_among(entries: Sequence[ListEntry]) -> frozenset[DomainName]:
    """Return the domains that the file labels as a rival and never as a client."""
    clients = {entry.domain for entry in entries if entry.is_rival is False}
    rivals = frozenset(entry.domain for entry in entries if entry.domain and entry.is_rival)
    return rivals - clients


def _read_all(parser: DomainList) -> Sequence[ListEntry]:
    """Read all entries, so that an oversized list is rejected before anything is stored."""
    entries = []
    domains = set()
    for entry in parser:
        entries.append(entry)
        if entry.domain:
            domains.add(entry.domain)
        if len(domains) > MAX_DOMAINS:
            raise PpcFetchError(
                f"a list can have at most {MAX_DOMAINS:,} domains, so nothing was imported:"
                " split the file into several lists, or leave out --list"
            )
    return entries


def print_parser_notes(parser: DomainList) -> None:
    """Print to standard error which columns were read or skipped, and the parser's warnings."""
    if parser.columns:
        click.echo(f"Read as {parser.description}.", err=True)
    for column in parser.columns:
        if not column.taken:
            count = plural(column.domains, "{} domain", "{} domains")
            option = f"--column {shlex.quote(column.name)}"
            click.echo(f"Not read: {option} has {count}, such as {column.example}.", err=True)
    for note in parser.notes:
        click.echo(note, err=True)


@contextmanager
def open_domain_file(file: Path, column: str | Sequence[str] | None = None) -> Iterator[DomainList]:
    """Open and parse a file of domains. Raises: PpcFetchError if it cannot be read as text."""
    try:
        if str(file) == "-":
            if not sys.stdin:  # Closed before the process started.
                raise PpcFetchError("standard input is closed")
            yield DomainList(sys.stdin.buffer, column)
            return
        with prefix_errors(file):
            source = file.open("rb")
        with source:
            yield DomainList(source, column)
    except UnknownColumn as column_error:
        raise click.BadParameter(str(column_error), param_hint="--column") from None
    except NotText as error:
        raise PpcFetchError(f"{file}: {error}") from None


def _no_domains_message(file: Path, parser: DomainList) -> str:
    name = "standard input" if str(file) == "-" else str(file)
    if not parser.beginning:
        return f"{name} contains no domains: it is empty"
    return (
        f"{name} contains no domains. It was read as {parser.description}"
        f" and begins with {parser.beginning}"
    )


def _print_report_as_json(
    report: ImportResult, stop_reason: str | None, parser: DomainList, *, dry_run: bool
) -> None:
    next_line = None
    if stop_reason:
        next_line = report.lines + 1
    details = {
        "valid": report.valid,
        "refused": [{"line": entry.line, "reason": entry.reason} for entry in report.refused],
        "dry_run": dry_run,
        "read_as": parser.description,
        "columns": [asdict(column) for column in parser.columns],
        "notes": parser.notes,
        "stopped": stop_reason,
        "continue_at": next_line,
    }
    print_json(asdict(report) | details)


def _print_report(
    report: ImportResult, stop_reason: str | None, parser: DomainList, *, dry_run: bool
) -> None:
    """Print the counts, the rejected lines and, after an interruption, the line to resume at."""
    print_parser_notes(parser)
    # `report.refused` holds entries that are not domains, and `report.refusals` is their number.
    for entry in report.refused[:MAX_PRINTED_REFUSALS]:
        click.echo(f"line {entry.line:,}: {entry.reason}", err=True)
    unprinted_count = report.refusals - MAX_PRINTED_REFUSALS
    if unprinted_count > 0:
        click.echo(f"and {unprinted_count:,} more; --json lists them", err=True)
    if report.valid or stop_reason:
        verb = "would be requested" if dry_run else "requested"
        click.echo(
            f"{report.asked:,} {verb}; {report.fresh:,} fresh, {report.active:,} being checked,"
            f" {report.duplicate:,} repeated in the list, {report.refusals:,} refused"
        )
    if stop_reason:
        next_line = report.lines + 1
        click.echo(
            f"Stopped before line {next_line:,}: {stop_reason}. To continue there, run the same"
            " command again: it skips what has been requested.",
            err=True,
        )

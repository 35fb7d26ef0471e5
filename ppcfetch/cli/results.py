"""`ppcfetch show` prints statistics for domains, and `ppcfetch export` prints their ads.

For example, `ppcfetch show --all --csv` gives a spreadsheet with one row for each domain. Both
commands only query the *catalogue*, the read-only view of the ads that are already stored.

A domain's *extent* says how completely its ads were read. If some may be missing, the table shows
counts as minimums, and both commands print a note.
"""

import csv
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, islice
from pathlib import Path

import click

from ppcfetch.archive.placements import parse_platform
from ppcfetch.catalogue.export import ExportSelection, FileFormat, escape_csv_cell, format_cell
from ppcfetch.catalogue.extent import (
    Extent,
    describe_partial,
    format_minimum,
    read_extents,
    read_partial_domains,
)
from ppcfetch.catalogue.overview import (
    OVERVIEW_BATCH_SIZE,
    OVERVIEW_COLUMNS,
    DomainOverview,
    checked_domains,
    read_checked_advertisers,
    read_domain_overviews,
)
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.cli.import_list import open_domain_file, print_parser_notes
from ppcfetch.cli.terminal import json_option, print_json, print_wide_rows
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import InvalidFilter
from ppcfetch.list_import import Stored
from ppcfetch.lists.list_domains import domains_of_list
from ppcfetch.settings import load_settings
from ppcfetch.wiring.commands import open_commands


@click.command()
@click.argument("domains", nargs=-1)
@click.option(
    "--from",
    "file",
    type=click.Path(path_type=Path, allow_dash=True),
    help="Show the domains of a text or CSV file; - reads standard input.",
)
@click.option("--all", "every", is_flag=True, help="Show every domain that has been checked.")
@click.option("--csv", "as_csv", is_flag=True, help="Print CSV for a spreadsheet.")
@json_option
def show(
    domains: tuple[str, ...], *, file: Path | None, every: bool, as_csv: bool, as_json: bool
) -> None:
    """Show a line of stored figures for each of DOMAINS. Nothing is requested from the archive.

    Days are counted back from the domain's last check. An ad is running if it was shown within 3
    days, and active if it was shown within 30 days. An ad is new if it was first shown within 7
    days. It has gone quiet if it stopped being active in those 7 days.
    """
    if not (domains or file or every):
        raise click.UsageError("name a domain, or use --from FILE or --all")
    targets = [parse_target(domain) for domain in domains]
    with open_commands(load_settings()) as services:
        if file is not None:
            targets += _domains_in_file(file, services.imports.known_domains)
        if every:
            rows = list(_all_overviews(services.catalogue))
        else:
            rows = list(_overviews_of(services.catalogue, targets))
    if as_csv:
        writer = csv.writer(sys.stdout)
        writer.writerow(OVERVIEW_COLUMNS)
        for row in rows:
            writer.writerow(escape_csv_cell(format_cell(cell)) for cell in row.record.values())
    elif as_json:
        print_json([row.record for row in rows])
    else:
        table = [_table_row(row) for row in rows]
        print_wide_rows(
            table, as_json=False, title="Domains", empty="No domain has been checked yet."
        )
        for line in describe_partial((DomainName(row.domain), row.extent) for row in rows):
            click.echo(line)


@click.command()
@click.argument("domain", required=False)
@click.option("--list", "list_id", type=int, help="Export the ads of a list: N for /lists/N.")
@click.option("--all", "every", is_flag=True, help="Export the ads of all domains.")
@click.option(
    "--format",
    "file_format",
    type=click.Choice([choice.value for choice in FileFormat]),
    default=FileFormat.CSV.value,
    show_default=True,
    help="The file format.",
)
@click.option(
    "--from", "first", metavar="DAY", help="Only ads shown on or after this day (Pacific time)."
)
@click.option(
    "--to", "last", metavar="DAY", help="Only ads shown on or before this day (Pacific time)."
)
@click.option("--platform", help="Only ads known to have been on search, youtube or shopping.")
def export(
    domain: str | None,
    *,
    list_id: int | None,
    every: bool,
    file_format: str,
    first: str | None = None,
    last: str | None = None,
    platform: str | None = None,
) -> None:
    """Write the stored ads of DOMAIN to standard output. Nothing is requested from the archive.

    Write dates like 2026-11-30. A note on standard error says how many ads lack the data that a
    filter needs. Further notes name the domains of which some ads may be missing.
    """
    if [domain is not None, list_id is not None, every].count(True) != 1:
        raise click.UsageError("name a domain, or use --list N or --all")
    if domain == "":  # An unset shell variable must not select all domains.
        raise click.UsageError("the domain is empty: name a domain, or use --list N or --all")
    try:
        if platform is not None:
            platform = parse_platform(platform)
        filters = ExportSelection(period=Period.parse(first, last), platform=platform)
    except InvalidFilter as error:
        raise click.UsageError(str(error)) from None
    settings = load_settings()
    with open_commands(settings) as services:
        domains: Sequence[DomainName] = []
        filters = replace(filters, site=settings.links_to)
        selections = [filters]  # A selection without a domain has the ads of all domains.
        if domain:
            target = parse_target(domain)
            services.catalogue.require_checked(target)
            domains = [target]
            selections = [replace(filters, domain=target)]
        elif list_id is not None:
            domains = services.catalogue.read(domains_of_list, list_id)
            selections = [replace(filters, domain=name) for name in domains]
        gaps = services.catalogue.export_gaps(selections)  # This may refuse the export.
        _write_ads(services.catalogue, selections, FileFormat(file_format))
        for gap in gaps:
            click.echo(gap, err=True)
        if every:
            _warn_of_missing_ads(services.catalogue.read(read_partial_domains))
            _warn_of_omitted_advertisers(services.catalogue)
        else:
            _warn_of_missing_ads(services.catalogue.read(read_extents, domains))


def _write_ads(
    catalogue: Catalogue, selections: Sequence[ExportSelection], file_format: FileFormat
) -> None:
    """Write the ads of all selections to standard output, as one file."""
    for index, selection in enumerate(selections):
        chunks = catalogue.export(selection, file_format)
        first_chunk = next(chunks, b"")
        if index > 0 and file_format is FileFormat.CSV:
            first_chunk = first_chunk.partition(b"\n")[2]  # Drop the repeated CSV header.
        sys.stdout.buffer.writelines(chain([first_chunk], chunks))


def _warn_of_missing_ads(extents: Mapping[DomainName, Extent]) -> None:
    for domain, extent in extents.items():
        if extent.is_partial:
            warning = f"{domain.unicode}: some ads may be missing, because {extent.cause}."
            click.echo(warning, err=True)


def _warn_of_omitted_advertisers(catalogue: Catalogue) -> None:
    for advertiser_id in catalogue.read(read_checked_advertisers):
        click.echo(
            f"{advertiser_id}: ads that only the check of this advertiser has found are left"
            f" out. To get them, run: ppcfetch export {advertiser_id}",
            err=True,
        )


def _table_row(row: DomainOverview) -> dict[str, object]:
    """Return the subset of a domain's columns that fits in a terminal."""
    extent = row.extent
    gone_quiet = None
    if not extent.may_lack_running_ads:
        gone_quiet = _count_cell(row.gone_quiet, is_lower_bound=extent.is_lower_bound)
    advertisers: object = row.advertisers
    if row.advertisers:
        advertisers = extent.at_least(f"{row.active_advertisers} of {row.advertisers} active")
    return {
        "domain": DomainName(row.domain).unicode,
        "running": _count_cell(row.running_ads, is_lower_bound=extent.is_running_lower_bound),
        "active": _count_cell(row.active, is_lower_bound=extent.is_lower_bound),
        "new": _count_cell(row.new, is_lower_bound=extent.is_lower_bound),
        "gone_quiet": gone_quiet,
        "ads": _count_cell(row.ads, is_lower_bound=extent.is_lower_bound),
        "advertisers": advertisers,
        "checked": f"{row.checked_at:%Y-%m-%d}" if row.checked_at else None,
    }


def _count_cell(count: int | None, *, is_lower_bound: bool) -> object:
    if is_lower_bound:
        return format_minimum(count, is_lower_bound=True)
    return count


def _domains_in_file(file: Path, find_stored: Stored) -> Iterator[DomainName]:
    """Yield the domains in a file, and report invalid lines on standard error."""
    with open_domain_file(file) as parser:
        parser.stored = find_stored  # Lets the parser look up which domains are in the database.
        for entry in parser:
            if entry.domain is None:
                click.echo(f"line {entry.line:,}: {entry.reason}", err=True)
            else:
                yield entry.domain
        print_parser_notes(parser)


def _overviews_of(catalogue: Catalogue, domains: Sequence[DomainName]) -> Iterator[DomainOverview]:
    remaining = iter(dict.fromkeys(domains))
    while batch := list(islice(remaining, OVERVIEW_BATCH_SIZE)):
        yield from catalogue.read(read_domain_overviews, batch)


def _all_overviews(catalogue: Catalogue) -> Iterator[DomainOverview]:
    last_name = ""
    while batch := catalogue.read(checked_domains, last_name):
        yield from catalogue.read(read_domain_overviews, batch)
        last_name = batch[-1].name

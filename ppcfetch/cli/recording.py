"""The implementation of `ppcfetch archive record` and `archive read`.

A *recording* is a file of the *exchanges* (requests and their responses) that one check has with
Google's archive or a paid provider. Operators attach it to bug reports.
"""

from collections.abc import Callable
from pathlib import Path

import click

from ppcfetch.archive.ad import Ad, ArchivePage
from ppcfetch.archive.advice import advice_for
from ppcfetch.archive.recording.file import FORMAT_KEY, Recording
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.recording.reading import read_exchange
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Source
from ppcfetch.checks.paging.dry_run import dry_run
from ppcfetch.cli.files import holds_data, new_file
from ppcfetch.cli.terminal import prefix_errors, printable
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError
from ppcfetch.formatting import plural
from ppcfetch.settings import load_settings
from ppcfetch.wiring.drill import settings_for_searches
from ppcfetch.wiring.verification import open_session

_KEY_SEARCH_BYTES = 40
"""A recording's first key, which names its format, lies within this many bytes."""


def record_check(domain: DomainName, file: Path, max_requests: int) -> None:
    """Check a domain without storing its ads, and write the recording, even after Ctrl-C."""
    refuse_other_file(file)
    settings = settings_for_searches(load_settings())
    journal = Journal(max_requests)
    exception: BaseException | None = None
    # Open the file first, so that a bad path fails before any billed request.
    with open_session(settings, journal) as session, prefix_errors(file), new_file(file) as out:
        _echo(_describe_cost(session.source, domain, max_requests))
        try:
            dry_run(domain, session.archive, session.source, session.take_turn)
        except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001 - a bug is raised below
            exception = error
        recording = journal.recording(session.source, domain, exception)
        out.write(recording.to_bytes())
    _echo(f"Recorded {_format_requests(len(recording.exchanges))} in {file}.")
    _echo("The file names the domain and links to its ads. Look through it before you send it.")
    if exception and not isinstance(exception, PpcFetchError):
        raise exception
    _print_outcome(recording, recording.failure)


def refuse_other_file(file: Path) -> None:
    """Raise PpcFetchError if `file` exists and holds anything but a recording."""
    with prefix_errors(file):
        if not holds_data(file):
            return
        with file.open("rb") as content:
            start = content.read(_KEY_SEARCH_BYTES)
        if f'"{FORMAT_KEY}":'.encode() not in start:
            raise PpcFetchError(
                "this file is not a recording, and stays as it is: choose another name"
            )


def print_recording(recording: Recording, print_ad: Callable[[Ad], None]) -> bool:
    """Print each exchange's result and each distinct ad. Return True if nothing failed."""
    _echo(
        f"{recording.domain} at {SOURCES[recording.source].title}, recorded by release"
        f" {recording.release} on {recording.recorded_at:%Y-%m-%d}"
    )
    failure = recording.failure
    ads: dict[str, Ad] = {}
    for number, exchange in enumerate(recording.exchanges, 1):
        status = f"status {exchange.response.status}" if exchange.response else "no response"
        prefix = f"request {number}, {status}: "
        try:
            page = read_exchange(recording, exchange)
        except PpcFetchError as error:
            failure = failure or str(error)
            _echo(f"{prefix}{error}")
            continue
        if page is None:
            _echo(f"{prefix}no search for this domain's ads")
        else:
            ads |= {ad.creative_id: ad for ad in page.ads}
            print_total(page, prefix)
    for ad in ads.values():
        print_ad(ad)
    _print_outcome(recording, failure)
    return failure is None


def print_total(page: ArchivePage, prefix: str = "") -> None:
    """Print a result page's ad counts after `prefix`, and its warnings, to standard error."""
    total = f"{page.total.lower} to {page.total.upper}" if page.total else "unknown"
    _echo(f"{prefix}{len(page.ads)} ads; the archive's total: {total}")
    for warning in page.warnings:
        _echo(f"warning: {warning}")


def _describe_cost(source: Source, domain: DomainName, max_requests: int) -> str:
    opening = f"This sends at most {_format_requests(max_requests)} to {source.title}"
    if not source.is_billed:
        if source.is_invented:
            return f"{opening}. That is free."
        return f"{opening}. That is free, but each request can cause or prolong a block."
    searches = max_requests
    if domain.advertiser_id:
        # One of the requests reads the advertiser's profile, which may cost several searches.
        searches += source.profile_cost - 1
    return f"{opening}, and may cost {plural(searches, '{} search', '{} searches')} of your plan."


def _print_outcome(recording: Recording, failure: str | None) -> None:
    if recording.failure:
        _echo(f"The check failed: {recording.failure.rstrip('.')}.")
    elif recording.is_cut_short:
        _echo("The recording stops before the check's end; --max-requests allows a longer one.")
    elif not failure:
        _echo("No request failed.")
    if advice := advice_for(failure):
        _echo(advice.sentence)


def _format_requests(count: int) -> str:
    return plural(count, "{} request", "{} requests")


def _echo(text: str) -> None:
    click.echo(printable(text), err=True)

"""What `ppcfetch archive record` does, and how `archive read` reports on a recording."""

from collections.abc import Callable
from pathlib import Path

import click

from ppcfetch.archive.ad import Ad, ArchivePage
from ppcfetch.archive.advice import advice_for
from ppcfetch.archive.recording.file import Recording
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.recording.reading import read_exchange
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Source
from ppcfetch.cli.files import new_file
from ppcfetch.cli.terminal import naming, printable
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError
from ppcfetch.fetching.walk.dry_run import dry_run
from ppcfetch.settings import load_settings
from ppcfetch.wiring.drill import settings_for_searches
from ppcfetch.wiring.verification import open_session
from ppcfetch.words import plural


def record_check(domain: DomainName, file: Path, max_requests: int) -> None:
    """Check a domain without storing ads, and write the recording, also after Ctrl-C."""
    settings = settings_for_searches(load_settings())
    journal = Journal(max_requests)
    end: BaseException | None = None
    # The file is opened first, so that a wrong path costs no search.
    with open_session(settings, journal) as session, naming(file), new_file(file) as out:
        _say(_describe_cost(session.source, domain, max_requests))
        try:
            dry_run(domain, session.archive, session.source, session.take_turn)
        except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001 - a bug is raised below
            end = error
        recording = journal.recording(session.source, domain, end)
        out.write(recording.to_bytes())
    _say(f"Recorded {_count_requests(len(recording.exchanges))} in {file}.")
    _say("The file names the domain and links to its ads. Look through it before you send it.")
    if end and not isinstance(end, PpcFetchError):
        raise end
    _print_end(recording, recording.failure)


def print_recording(recording: Recording, print_ad: Callable[[Ad], None]) -> bool:
    """Print each exchange's result and each ad once; return whether nothing has failed."""
    _say(
        f"{recording.domain} at {SOURCES[recording.source].title}, recorded by release"
        f" {recording.release} on {recording.recorded_at:%Y-%m-%d}"
    )
    failure = recording.failure
    ads: dict[str, Ad] = {}
    for number, exchange in enumerate(recording.exchanges, 1):
        status = f"status {exchange.response.status}" if exchange.response else "no response"
        start = f"request {number}, {status}: "
        try:
            page = read_exchange(recording, exchange)
        except PpcFetchError as error:
            failure = failure or str(error)
            _say(f"{start}{error}")
            continue
        if page is None:
            _say(f"{start}no search for this domain's ads")
        else:
            ads |= {ad.creative_id: ad for ad in page.ads}
            print_total(page, start)
    for ad in ads.values():
        print_ad(ad)
    _print_end(recording, failure)
    return failure is None


def print_total(page: ArchivePage, start: str = "") -> None:
    """Write a page's number of ads, its total and its warnings to standard error."""
    total = f"{page.total.lower} to {page.total.upper}" if page.total else "unknown"
    _say(f"{start}{len(page.ads)} ads; the archive's total: {total}")
    for warning in page.warnings:
        _say(f"warning: {warning}")


def _describe_cost(source: Source, domain: DomainName, max_requests: int) -> str:
    sends = f"This sends at most {_count_requests(max_requests)} to {source.title}"
    if not source.is_billed:
        risk = "" if source.is_invented else ", but each request can cause or prolong a block"
        return f"{sends}. That is free{risk}."
    searches = max_requests + (source.profile_cost - 1 if domain.advertiser_id else 0)
    return f"{sends}, and may cost {plural(searches, '{} search', '{} searches')} of your plan."


def _print_end(recording: Recording, failure: str | None) -> None:
    if recording.failure:
        _say(f"The check failed: {recording.failure.rstrip('.')}.")
    elif recording.is_cut_short:
        _say("The recording stops before the check's end; --max-requests allows a longer one.")
    elif not failure:
        _say("No request failed.")
    if advice := advice_for(failure):
        _say(advice.sentence)


def _count_requests(count: int) -> str:
    return plural(count, "{} request", "{} requests")


def _say(text: str) -> None:
    click.echo(printable(text), err=True)

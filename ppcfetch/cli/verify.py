"""What `ppcfetch archive verify` does."""

from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import click

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.sources.source import Source
from ppcfetch.archive.verify import Check, Journal, verify
from ppcfetch.cli.terminal import naming, print_json, print_rows, print_unknown_settings
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ConfigurationError,
    NotYet,
    ProxyFailed,
    Unavailable,
)
from ppcfetch.operations.verification import store_verification
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.verification import open_session


def verify_archive(folder: Path | None, *, as_json: bool) -> bool:
    """Print whether the archive answers as expected, store the result, and return it."""
    print_unknown_settings()
    settings = load_settings()
    journal = Journal()
    with open_session(settings, journal) as session:
        checks = verify(session)
    if folder:
        with naming(folder):
            folder.mkdir(parents=True, exist_ok=True)
            for name, body in journal.answers.items():
                (folder / name).write_bytes(body)
    if as_json:
        print_json([asdict(check) for check in checks])
    else:
        _print_table(checks, settings.archive_control_domain)
    is_as_expected = all(check.holds is not False for check in checks)
    if session.refusal:
        click.echo(_explain(session.refusal, session.source), err=as_json)
    # A verification that was cut short must not end an alarm about the rest.
    if not (session.refusal and is_as_expected):
        _store(settings, session.source, checks)
    return is_as_expected and not session.refusal


def _explain(refusal: NotYet, source: Source) -> str:
    """Return why the verification has stopped, and what helps."""
    stopped = f"Stopped: {refusal}. This is no sign that the archive has changed."
    is_block = isinstance(refusal, ArchiveBlocked | ArchiveThrottled)
    if source.is_billed or not is_block or isinstance(refusal, ProxyFailed):
        return stopped
    return (
        f"{stopped}\nThis address is blocked. Wait, which can take more than a day, or use a"
        " provider: PPCFETCH_SOURCE=serpapi or searchapi, as docs/archive.md describes."
    )


def _print_table(checks: Sequence[Check], domain: str) -> None:
    rows = [
        {
            "check": check.name,
            "asked": check.asked,
            "expected": check.expected,
            "found": check.found,
            "ok": check.holds,
        }
        for check in checks
    ]
    print_rows(rows, as_json=False, title=f"What the archive answers about {domain}", empty="")
    for check in checks:
        if check.holds is False:
            click.echo(f"{check.name}: {check.breaks}")


def _store(settings: Settings, source: Source, checks: Sequence[Check]) -> None:
    """Store the result for `doctor` and the site, if there is a database with this source."""
    why = ""
    try:
        with open_commands(settings) as services:
            used = services.catalogue.read(read_origin).source
            if used and used.name != source.name:
                why = f"the workers use {used.title}"
            else:
                store_verification(services.writing, checks)
    except (ConfigurationError, Unavailable) as error:
        why = str(error)
    if why:
        click.echo(f"ppcfetch: the result is not stored: {why}", err=True)

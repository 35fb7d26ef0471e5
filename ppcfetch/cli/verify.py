"""What `ppcfetch archive verify` does."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path

import click

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.sources.source import Source
from ppcfetch.archive.verify import Check, Session, verify
from ppcfetch.cli.terminal import naming, print_json, print_rows, print_unknown_settings
from ppcfetch.errors import (
    ConfigurationError,
    Unavailable,
)
from ppcfetch.operations.verification import store_verification
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.drill import settings_for_searches
from ppcfetch.wiring.verification import open_session


def verify_archive(folder: Path | None, *, as_json: bool) -> bool:
    """Print whether the archive answers as expected, store the result, and return it."""
    print_unknown_settings()
    settings = settings_for_searches(load_settings())
    journal = Journal()
    with open_session(settings, journal) as session:
        checks = verify(session)
    if folder:
        with naming(folder):
            folder.mkdir(parents=True, exist_ok=True)
            for name, body in journal.answers.items():
                (folder / name).write_bytes(body)
            recording = journal.recording(session.source, session.domain, session.refusal)
            (folder / "recording.json").write_bytes(recording.to_bytes())
    if as_json:
        print_json([asdict(check) for check in checks])
    else:
        _print_table(checks, settings.archive_control_domain)
    is_as_expected = all(check.holds is not False for check in checks)
    for line in _explain(session, checks):
        click.echo(line, err=as_json)
    # A verification that was cut short must not end an alarm about the rest.
    if not (session.refusal and is_as_expected):
        _store(settings, session.source, checks)
    return is_as_expected and not (session.refusal or session.control_problem)


def _explain(session: Session, checks: Sequence[Check]) -> Iterator[str]:
    """Yield why the verification has stopped, and the advice for each cause of a failure."""
    failed = [check.found for check in checks if check.holds is False]
    advised = [advice_for(found) or Advice.UNREADABLE for found in failed]
    if session.control_problem:
        yield f"Verified in all countries, because {session.control_problem}."
        advised.append(Advice.CONTROL)
    if session.refusal:
        yield f"Stopped: {session.refusal}. This is no sign that the archive has changed."
    if advice := advice_for(session.refusal, of_previews=session.last_lane.is_preview):
        advised.append(advice)
    if advice in {Advice.BLOCKED, Advice.PREVIEWS_BLOCKED}:
        yield "This address is blocked."
    yield from dict.fromkeys(advice.sentence for advice in advised)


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

"""`ppcfetch archive verify`: test whether Google's ad archive still responds as expected.

`ppcfetch.archive.verify` runs the probes, and this module prints and stores their results.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path

import click

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.archive.probes import ProbeContext
from ppcfetch.archive.recording.journal import Journal
from ppcfetch.archive.sources.source import Source
from ppcfetch.archive.verify import ProbeResult, verify
from ppcfetch.cli.recording import refuse_other_file
from ppcfetch.cli.terminal import prefix_errors, print_json, print_rows, print_unknown_settings
from ppcfetch.cli.volumes import require_lasting_folder
from ppcfetch.errors import ConfigurationError, Unavailable
from ppcfetch.operations.verification import store_verification
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.drill import settings_for_searches
from ppcfetch.wiring.verification import open_session

_RECORDING_FILE = "recording.json"


def verify_archive(folder: Path | None, *, as_json: bool) -> bool:
    """Run the probes, and return True on success. Save the responses in `folder`, if given."""
    print_unknown_settings()
    if folder:  # Refuse it before any billed request.
        with prefix_errors(folder):
            require_lasting_folder(folder)
        refuse_other_file(folder / _RECORDING_FILE)
    settings = settings_for_searches(load_settings())
    journal = Journal()
    with open_session(settings, journal) as session:
        probes = verify(session)
    if folder:
        recording = journal.recording(session.source, session.domain, session.refusal)
        _save({**journal.bodies, _RECORDING_FILE: recording.to_bytes()}, folder)
    if as_json:
        print_json([asdict(probe) for probe in probes])
    else:
        _print_table(probes, settings.archive_control_domain)
    for line in _explain_failures(session, probes):
        click.echo(line, err=as_json)
    has_failures = bool(_failed_probes(probes))
    is_complete = not session.refusal  # A refusal, such as a block, ends the run early.
    # An incomplete run without failures must not clear an alarm about the probes it skipped.
    if is_complete or has_failures:
        _store_result(settings, session.source, probes)
    return is_complete and not has_failures and not session.control_problem


def _failed_probes(probes: Sequence[ProbeResult]) -> list[ProbeResult]:
    """Return the probes that failed. An inconclusive probe, whose `holds` is None, has not."""
    return [probe for probe in probes if probe.holds is False]


def _save(contents_by_name: Mapping[str, bytes], folder: Path) -> None:
    """Write files into the folder. They replace others only if an earlier run was saved there."""
    with prefix_errors(folder):
        folder.mkdir(parents=True, exist_ok=True)
        mode = "wb" if (folder / _RECORDING_FILE).exists() else "xb"
    for name, content in contents_by_name.items():
        with prefix_errors(folder / name), (folder / name).open(mode) as file:
            file.write(content)


def _explain_failures(session: ProbeContext, probes: Sequence[ProbeResult]) -> Iterator[str]:
    """Yield why the verification has stopped, and the advice for each cause of a failure."""
    all_advice = [advice_for(probe.found) or Advice.UNREADABLE for probe in _failed_probes(probes)]
    if session.control_problem:
        yield f"Verified in all countries, because {session.control_problem}."
        all_advice.append(Advice.CONTROL)
    if session.refusal:
        yield f"Stopped: {session.refusal}. This is no sign that the archive has changed."
    refusal_advice = advice_for(session.refusal, of_previews=session.last_request_kind.is_preview)
    if refusal_advice:
        all_advice.append(refusal_advice)
    if refusal_advice in {Advice.BLOCKED, Advice.PREVIEWS_BLOCKED}:
        yield "This address is blocked."
    yield from dict.fromkeys(advice.sentence for advice in all_advice)


def _print_table(probes: Sequence[ProbeResult], domain: str) -> None:
    rows = [
        {
            "check": probe.name,
            "asked": probe.asked,
            "expected": probe.expected,
            "found": probe.found,
            "ok": probe.holds,
        }
        for probe in probes
    ]
    print_rows(rows, as_json=False, title=f"What the archive answers about {domain}", empty="")
    for probe in _failed_probes(probes):
        click.echo(f"{probe.name}: {probe.breaks}")


def _store_result(settings: Settings, source: Source, probes: Sequence[ProbeResult]) -> None:
    """Store the result for `doctor` and the site, if there is a database with this source."""
    skip_reason = ""
    try:
        with open_commands(settings) as services:
            workers_source = services.catalogue.read(read_origin).source
            if workers_source and workers_source.name != source.name:
                skip_reason = f"the workers use {workers_source.title}"
            else:
                store_verification(services.writing, probes)
    except (ConfigurationError, Unavailable) as error:
        skip_reason = str(error)
    if skip_reason:
        click.echo(f"ppcfetch: the result is not stored: {skip_reason}", err=True)

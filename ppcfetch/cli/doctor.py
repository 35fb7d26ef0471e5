"""`ppcfetch doctor`: tell the operator what is wrong with an installation, and how to fix it.

This module reads the facts, has `ppcfetch.operations` judge them, and prints the *findings*. A
finding (`Diagnosis`) says what was examined (`check`, such as "schema"), what was `found`, how
serious that is (`verdict`), and perhaps gives `advice`.
"""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict

import click

from ppcfetch.archive.postgres.failing_hosts import read_failing_hosts
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.transcriber import count_pictures_awaiting_models, read_transcriber
from ppcfetch.cli.terminal import json_option, print_json
from ppcfetch.infrastructure.counts import UNKNOWN_PREFIX_METRIC, UNKNOWN_PROXY_METRIC
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.local_servers.running import program_of
from ppcfetch.operations import doctor as health
from ppcfetch.operations.certificate import SiteCertificate
from ppcfetch.operations.console.dead_groups import read_dead_groups
from ppcfetch.operations.console.workers import read_workers
from ppcfetch.operations.crashes import describe_crash_loop
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.running_releases import read_running_releases
from ppcfetch.operations.servers import Diagnosis, Severity, good, warn
from ppcfetch.operations.shared_settings import differing_settings
from ppcfetch.operations.status import (
    pool_states,
)
from ppcfetch.operations.sweeper import read_failed_tasks, read_sweeper_lock
from ppcfetch.operations.upkeep import diagnose_upkeep, read_backup_age, read_restore_findings
from ppcfetch.operations.verification import last_verification
from ppcfetch.settings import (
    Settings,
    load_settings,
    setting_warnings,
)
from ppcfetch.watches.paused import read_guests_with_paused
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.commands import CommandServices, open_commands
from ppcfetch.wiring.site_security import any_host_warning

SEVERITY_LABELS = {Severity.GOOD: "ok  ", Severity.WARN: "warn", Severity.BAD: "BAD "}


@click.command()
@json_option
def doctor(*, as_json: bool) -> None:
    """Show alarms, check servers, queue and settings, and say how to fix what is wrong.

    \b
    Exit codes:
      0  Everything works, or there are only warnings.
      1  An alarm is on, or something cannot work.
      2  Settings or arguments are wrong.
    """  # noqa: D301 - click needs the character itself
    settings = load_settings()
    with open_commands(settings, even_if_outdated=True) as services:
        findings = _diagnose_installation(services, settings)
    if as_json:
        print_json([asdict(finding) for finding in findings])
    else:
        for finding in findings:
            click.echo(f"{SEVERITY_LABELS[finding.verdict]}  {finding.check}: {finding.found}")
            if finding.advice:
                click.echo(f"      → {finding.advice}")
    sys.exit(1 if _has_fault(findings) else 0)


def _has_fault(findings: Sequence[Diagnosis]) -> bool:
    return any(finding.verdict is Severity.BAD for finding in findings)


def _diagnose_installation(services: CommandServices, settings: Settings) -> list[Diagnosis]:
    """Return all findings. The servers come first, and whatever needs a broken one is skipped."""
    findings = services.examine_servers()
    findings += _diagnose_embedded_servers(settings)
    if not _has_fault(findings):  # Queue advice is useless if a server is broken.
        findings += _diagnose_workers_and_traffic(services, settings)
    if not _is_schema_usable(findings):
        return [*findings, health.diagnose_settings(setting_warnings(), [])]

    findings += _diagnose_stored_state(services, settings)
    findings += _diagnose_site(services, settings)
    alarms = health.diagnose_alarms(services.alarms.current(), read_failed_tasks(services.reading))
    # Alarms and findings about a restore lead the report.
    findings = [*alarms, *services.catalogue.read(read_restore_findings), *findings]

    differing = list(differing_settings(services.reading, settings.shared))
    findings += health.diagnose_guests(services.catalogue.read(read_guests_with_paused))
    findings.append(health.diagnose_settings(setting_warnings(), differing))
    return findings


def _diagnose_embedded_servers(settings: Settings) -> Iterator[Diagnosis]:
    """Report which executable runs each embedded server, that is, each server without a URL."""
    if settings.database_url is None:
        program = program_of(settings.data_dir, "postgres")
        if program:
            yield good("database program", program)
    if settings.redis_url is None:
        program = program_of(settings.data_dir, "valkey")
        if program:
            yield good("redis program", program)


def _is_schema_usable(findings: Sequence[Diagnosis]) -> bool:
    """Return whether the tables can be queried. An unreachable database has no "schema" finding."""
    severities = {finding.check: finding.verdict for finding in findings}
    return severities.get("schema") in {Severity.GOOD, Severity.WARN}


def _diagnose_workers_and_traffic(
    services: CommandServices, settings: Settings
) -> Iterator[Diagnosis]:
    """Yield the findings that need both PostgreSQL and Redis to work."""
    inspector, lease = services.inspector, settings.limits.lease
    pools = pool_states(services.reading, inspector)
    yield from health.diagnose_queue(pools, read_sweeper_lock(services.reading), timeout=lease)
    workers = read_workers(services.reading, inspector).workers
    has_crash_loop = bool(services.catalogue.read(describe_crash_loop, lease))
    yield health.diagnose_recovery(workers, lease, has_crash_loop=has_crash_loop)
    yield health.diagnose_egresses(inspector.egresses(settings.egresses))
    yield health.diagnose_proxies(
        settings.proxy_hops,
        forwarded=inspector.sum_counters(UNKNOWN_PROXY_METRIC),
        requests=inspector.sum_counters("http_requests:"),
        other_prefix=inspector.sum_counters(UNKNOWN_PREFIX_METRIC),
    )


def _diagnose_stored_state(services: CommandServices, settings: Settings) -> Iterator[Diagnosis]:
    """Yield the findings that need only the database's tables."""
    read = services.catalogue.read  # `read(query)` calls `query` with a connection.
    yield read(read_running_releases).finding

    # The transcriber is the process that reads the words in pictures of ads (OCR).
    transcriber = read(read_transcriber)
    ocr_backlog = read(read_backlog).ads_to_transcribe
    yield health.diagnose_transcriber(transcriber, ocr_backlog, is_on=settings.may_transcribe)
    if missing_models := read(count_pictures_awaiting_models):
        yield health.diagnose_ocr_models(missing_models)

    if quota := read(read_quota):
        yield diagnose_plan(quota)
    yield from health.diagnose_failed_checks(read(read_dead_groups))
    yield from health.diagnose_preview_hosts(read(read_failing_hosts))

    verification = read(last_verification)
    source = find_source(settings)
    # Only Google's own archive needs its responses verified, unlike the emulator or a provider.
    if verification or not (source.is_invented or source.is_billed):
        yield health.diagnose_verification(verification)

    backup_age = read(read_backup_age)
    yield from diagnose_upkeep(
        backup_age, settings.links_to, is_demo=source.is_invented, overdue=settings.backup_overdue
    )


def _diagnose_site(services: CommandServices, settings: Settings) -> Iterator[Diagnosis]:
    if warning := any_host_warning(settings):
        yield warn("host names", *warning)
    if settings.certificate_address and not is_drill(services.reading):
        yield SiteCertificate(settings.certificate_address).finding()

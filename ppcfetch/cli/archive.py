"""`ppcfetch archive`: commands to diagnose access to Google's ad archive, or to emulate it.

A *source* is a way to read the archive: directly, through a paid provider such as SerpApi, or from
the local emulator. A *recording* is a file of requests and responses, to attach to a bug report.
Imports are inside the commands so that the emulator starts quickly.
"""

import json
import os
import sys
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from ppcfetch.cli.files import FILE, open_input, refuse_dash

if TYPE_CHECKING:
    from ppcfetch.archive.ad import Ad


@click.group()
def archive() -> None:
    """Test the source of ads, or run the archive emulator."""


@archive.command()
@click.option("--host", default="127.0.0.1", show_default=True, help="Address to listen on.")
@click.option(
    "--port",
    type=click.IntRange(0, 65_535),
    default=8100,
    show_default=True,
    help="Port to listen on.",
)
@click.option(
    "--seed",
    type=int,
    default=1,
    show_default=True,
    help="Random seed from which the ads are invented.",
)
@click.option("--today", help="The emulator's current date, as YYYY-MM-DD.")
@click.option("--demo", is_flag=True, help="Add the demo's ads, and advance the date every day.")
def serve(host: str, port: int, seed: int, today: str | None, *, demo: bool = False) -> None:
    """Run the archive emulator until SIGTERM."""
    from ppcfetch.infrastructure.local_servers.wheels import emulator_module

    arguments = ["--host", host, "--port", str(port), "--seed", str(seed)]
    if today is not None:
        arguments += ["--today", today]
    if demo:
        arguments.append("--demo")
    os.execv(sys.executable, [sys.executable, "-m", emulator_module(), *arguments])  # noqa: S606 - our own interpreter, no shell


@archive.command()
@click.argument("file", type=click.Path(path_type=Path, allow_dash=True))
def read(file: Path) -> None:
    """Print the ads in a recording or a saved response of any source, one JSON object per ad.

    Statuses, totals and warnings are written to standard error. The exit code is 1 if FILE cannot
    be read, or if it records a failure.
    """
    from ppcfetch.archive.recording.file import Recording
    from ppcfetch.archive.recording.reading import read_saved
    from ppcfetch.cli.recording import print_recording, print_total
    from ppcfetch.cli.terminal import prefix_errors

    with prefix_errors(file), open_input(file) as stream:
        page_or_recording = read_saved(stream.read(), now=datetime.now(UTC))
    if isinstance(page_or_recording, Recording):
        sys.exit(0 if print_recording(page_or_recording, _print_ad) else 1)
    for ad in page_or_recording.ads:
        _print_ad(ad)
    print_total(page_or_recording)


@archive.command("record")
@click.argument("domain")
@click.argument("file", type=FILE)
@click.option(
    "--max-requests",
    type=click.IntRange(min=1),
    default=20,
    show_default=True,
    help="Stop after this many requests. A provider bills each as a search.",
)
def _record(domain: str, file: Path, max_requests: int) -> None:
    """Check DOMAIN without storing ads, and write each request and response to FILE.

    Advertisers' names and IDs are replaced. Keys, cookies, proxy logins, accounts and IP addresses
    are removed. The exit code is 0 once FILE is written, also if the check has failed. An
    existing FILE is replaced only if it is a recording.

    With - as FILE, the recording goes to standard output. Use that in a container, whose files
    vanish with it.
    """
    from ppcfetch.cli.recording import record_check
    from ppcfetch.cli.terminal import print_unknown_settings
    from ppcfetch.domains.targets import parse_target

    print_unknown_settings()
    record_check(parse_target(domain), file, max_requests)


@archive.command()
@click.argument("domain")
@click.option("--cursor", help="Request the page after this cursor.")
def probe(domain: str, cursor: str | None) -> None:
    """Send one request for DOMAIN to the archive and print the response. Nothing is stored.

    DOMAIN may also be an advertiser's ID, or a link to its page in the archive.
    """
    from ppcfetch.archive.ad import Query
    from ppcfetch.cli.terminal import print_json, print_unknown_settings
    from ppcfetch.domains.targets import parse_target
    from ppcfetch.settings import load_settings
    from ppcfetch.wiring.addresses import find_source
    from ppcfetch.wiring.connections import open_client
    from ppcfetch.wiring.drill import settings_for_searches

    print_unknown_settings()
    query, settings = Query(parse_target(domain)), settings_for_searches(load_settings())
    with ExitStack() as stack:
        source_url = find_source(settings).address
        page = open_client(stack, settings, source_url).page(query, cursor)
    print_json(
        {
            "domain": str(query.domain),
            "ads": list(map(_ad_to_json, page.ads)),
            "next_cursor": page.next_cursor,
            "total": page.total and [page.total.lower, page.total.upper],
            "warnings": page.warnings,
        }
    )


@archive.command()
@click.option(
    "--save",
    type=click.Path(file_okay=False, path_type=Path),
    callback=refuse_dash,
    help="Save responses and a recording here. Names and IDs are replaced, except in previews.",
)
@click.option("--json", "as_json", is_flag=True, help="Print JSON for scripts.")
def verify(save: Path | None, *, as_json: bool) -> None:
    """Test whether the archive still responds as this release expects.

    The test takes up to 20 requests at the usual rate. Afterwards, `doctor` shows the result too.

    \b
    Exit codes:
      0  Everything is as expected.
      1  Something has changed; the last lines say which features are affected.
      2  Settings or arguments are wrong.
    """  # noqa: D301 - click needs the character itself
    from ppcfetch.cli.verify import verify_archive

    sys.exit(not verify_archive(save, as_json=as_json))


def _print_ad(ad: Ad) -> None:
    click.echo(json.dumps(_ad_to_json(ad), ensure_ascii=False))


def _ad_to_json(ad: Ad) -> dict[str, str | int | None]:
    return {
        "advertiser": ad.advertiser_id,
        "creative": ad.creative_id,
        "name": ad.advertiser_name,
        "format": ad.format.value,
        "first_shown": ad.first_shown.isoformat() if ad.first_shown else None,
        "last_shown": ad.last_shown.isoformat() if ad.last_shown else None,
        "days_shown": ad.days_shown,
        "preview": ad.preview.kind.value,
        "url": ad.preview.url,
        "width": ad.preview.width,
        "height": ad.preview.height,
    }

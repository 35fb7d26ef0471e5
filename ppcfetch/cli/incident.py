"""`ppcfetch incident`: replay three well-known job queue outages that ppcfetch prevents.

Each scenario in `ppcfetch.incidents` runs with a naive queue ("the usual code") and then with ours,
on temporary servers (the *rig*). A *lease* is a worker's expiring right to run a job.
"""

import sys
import time
from collections.abc import Callable
from dataclasses import asdict

import click

from ppcfetch.cli.terminal import json_option, print_json, print_rows
from ppcfetch.incidents import deploys, fourteen_hours, healer
from ppcfetch.incidents.evidence import Replay
from ppcfetch.incidents.rig import Rig, open_rig

INCIDENTS: dict[str, Callable[[Rig], Replay]] = {
    "fourteen-hours": fourteen_hours.replay,
    "healer": healer.replay,
    "deploys": deploys.replay,
}
ALL = "all"
NOT_REPRODUCED_MESSAGE = (
    "The usual code did not fail this time, because this machine is too slow for such short leases."
    " Try again with longer ones, such as --lease-seconds 5."
)


@click.command()
@click.argument("name", type=click.Choice([*INCIDENTS, ALL]))
@click.option(
    "--lease-seconds",
    type=click.FloatRange(0.5, 60),
    default=1.0,
    show_default=True,
    help="Length of a lease, instead of a minute; all other times are scaled with it.",
)
@json_option
def incident(name: str, lease_seconds: float, *, as_json: bool) -> None:
    """Replay an outage, first with the usual code for a Redis queue and then with ppcfetch.

    The replay uses temporary servers of its own. Exit code 0 means that the usual code failed, and
    that ppcfetch lost nothing and did nothing twice.
    """
    scenarios = list(INCIDENTS) if name == ALL else [name]
    results = []
    with open_rig(lease_seconds, _print_line) as rig:
        for scenario in scenarios:
            started_at = time.monotonic()
            _print_line(f"Replaying {scenario} …")
            replay = INCIDENTS[scenario](rig)
            seconds = round(time.monotonic() - started_at, 1)
            timing = {"lease_seconds": lease_seconds, "seconds": seconds}
            results.append({**asdict(replay), "holds": replay.holds, **timing})
            if not as_json:
                _print_comparison(replay)
            if not replay.shown:
                _print_line(NOT_REPRODUCED_MESSAGE)
    if as_json:
        print_json(results)
    # `holds` means that the naive queue failed, while ours lost and repeated nothing.
    sys.exit(not all(result["holds"] for result in results))


def _print_line(text: str) -> None:
    click.echo(text, err=True)


def _print_comparison(replay: Replay) -> None:
    rows = [
        {"figure": name.replace("_", " "), "the usual code": naive, "ppcfetch": replay.ours[name]}
        for name, naive in replay.naive.items()
    ]
    print_rows(rows, as_json=False, title=f"\n{replay.incident}", empty="")
    click.echo(click.wrap_text(replay.story))

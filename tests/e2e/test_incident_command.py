"""`ppcfetch incident` shows outages that happen with the usual code and not with ours.

Figures are compared, not times: how fast this machine is does not matter.
"""

import json
import os
import re
import subprocess
import sys
from typing import Any

import pytest

from ppcfetch.cli.incident import NOT_REPRODUCED_MESSAGE
from tests.support.source import ROOT

pytestmark = pytest.mark.proof


def replayed(incident: str, lease: int = 1) -> dict[str, Any]:
    """Run the command and return each replay's JSON; a slow machine gets longer leases."""
    # Without our settings, because a replay uses servers of its own.
    environment = {n: v for n, v in os.environ.items() if not n.startswith("PPCFETCH_")}
    run = subprocess.run(
        [
            sys.executable,
            "-m",
            "ppcfetch",
            "incident",
            incident,
            "--json",
            f"--lease-seconds={lease}",
        ],
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.stdout, run.stderr
    found = {replay["incident"]: replay for replay in json.loads(run.stdout)}
    if lease == 1 and NOT_REPRODUCED_MESSAGE in run.stderr:
        missed = [name for name, replay in found.items() if not replay["shown"]]
        return found | {name: replayed(name, lease=5)[name] for name in missed}
    assert run.returncode == 0, run.stdout + run.stderr
    return found


@pytest.fixture(scope="module")
def replays():
    """All three in one run, as in the README. One that a slow machine missed is repeated alone."""
    return replayed("all")


@pytest.fixture(scope="module")
def night(replays) -> dict[str, Any]:
    return replays["fourteen-hours"]


@pytest.fixture(scope="module")
def healing(replays) -> dict[str, Any]:
    return replays["healer"]


@pytest.fixture(scope="module")
def deploys(replays) -> dict[str, Any]:
    return replays["deploys"]


def test_in_the_night_every_usual_worker_ends_up_on_the_same_job(night: dict[str, Any]) -> None:
    naive = night["naive"]

    assert naive["workers_on_it_at_once"] == naive["workers"]
    assert naive["deliveries_of_the_long_job"] >= naive["workers"]
    assert naive["others_that_waited_a_lease"] == naive["other_jobs"]
    assert naive["doubled"] > 0


def test_ours_runs_the_long_job_once_while_others_start_at_once(night: dict[str, Any]) -> None:
    ours = night["ours"]

    assert ours["workers_on_it_at_once"] == 1
    assert ours["deliveries_of_the_long_job"] >= 2, "it moved on to the bulk pool"
    assert ours["longest_wait_seconds"] < night["naive"]["longest_wait_seconds"]
    assert (ours["lost"], ours["doubled"]) == (0, 0)


def test_the_usual_healer_turns_103_jobs_into_thousands_of_messages(
    healing: dict[str, Any],
) -> None:
    naive = healing["naive"]

    assert naive["jobs"] == 103
    assert naive["messages"] == 103 * (naive["rounds_of_healing"] + 1)


def test_ours_heals_as_often_and_leaves_exactly_103_messages(healing: dict[str, Any]) -> None:
    ours = healing["ours"]

    assert ours["rounds_of_healing"] == healing["naive"]["rounds_of_healing"]
    assert (ours["jobs"], ours["messages"], ours["most_messages_of_one_job"]) == (103, 103, 1)
    assert (ours["lost"], ours["doubled"]) == (0, 0)


def test_the_usual_deploy_strands_a_job_each_time_and_those_before_the_group(
    deploys: dict[str, Any],
) -> None:
    naive = deploys["naive"]

    assert naive["pending_for_ever"] == naive["deploys"]
    assert naive["never_delivered"] == 3
    assert naive["lost"] == naive["deploys"] + 3
    assert naive["consumer_names"] == naive["deploys"] + 1


def test_what_the_usual_deploy_strands_sets_off_our_alarm(deploys: dict[str, Any]) -> None:
    alarming = "pending_that_set_off_the_alarm"

    assert deploys["naive"][alarming] == deploys["naive"]["deploys"]
    assert deploys["ours"][alarming] == 0


def test_ours_loses_nothing_at_a_deploy_and_needs_no_new_names(deploys: dict[str, Any]) -> None:
    ours = deploys["ours"]

    assert ours["jobs_done"] == ours["jobs"]
    assert (ours["lost"], ours["doubled"], ours["pending_for_ever"]) == (0, 0, 0)
    assert ours["consumer_names"] <= 2, "a killed worker's name is free again after a lease"


def test_the_readme_quotes_the_real_figures(replays):
    readme = (ROOT / "README.md").read_text("utf-8")
    quoted = re.findall(r"^(\S+)\n┃.*\n│ (.+?) +│ +(\S+) │ +(\S+) │$", readme, re.MULTILINE)

    assert [row[0] for row in quoted] == list(replays)
    for name, figure, *values in quoted:
        key = figure.replace(" ", "_")
        assert [f"{replays[name][side][key]:,}" for side in ("naive", "ours")] == values

"""Write the tables of `docs/reliability.md` from the figures in `docs/reliability.json`.

`python -m tests.support.reliability_page --chaos FILE --simulation FILE --matrix FILE` first copies
the figures of these runs, and notes the version of this checkout as their release.
"""

import argparse
import json
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

DOCS = Path(__file__).parents[2] / "docs"
PAGE = DOCS / "reliability.md"
FIGURES = DOCS / "reliability.json"
RUNS = ("simulation", "matrix", "chaos", "steady")

ROWS: dict[str, tuple[tuple[str, str], ...]] = {
    "simulation": (
        ("Seeds", "seeds"),
        ("Processes killed", "kills"),
        ("Processes paused past their lease", "pauses"),
        ("Leases ended early because their worker had died", "leases_ended_by_death"),
        ("Leases ended early on false evidence", "leases_ended_by_false_evidence"),
        ("Requests acknowledged", "acknowledged"),
        ("Requests or ads lost", "lost"),
        ("Pages or ads doubled", "doubled"),
        ("Slowest recovery, in leases", "slowest_recovery_in_leases"),
    ),
    "matrix": (
        ("Points at which a worker crashed", "points"),
        ("Crashes (killed, suspended for three leases, stopped)", "crashes"),
        ("Crashes after which anything was lost, doubled or stuck", "failed"),
    ),
    "chaos": (
        ("Schedules", "schedules"),
        ("Schedules that failed", "failed"),
        ("Requests acknowledged", "acknowledged"),
        ("Requests or ads lost", "lost"),
        ("Pages or ads doubled", "doubled"),
        ("Recovery, in leases: half of the schedules within", "median_recovery_leases"),
        ("Recovery, in leases: 95 % of the schedules within", "recovery_leases_95th"),
        ("Slowest recovery, in leases", "slowest_recovery_leases"),
        ("Longest standstill of a pool, in leases", "longest_standstill_leases"),
    ),
    "steady": (
        ("Minutes", "minutes"),
        ("Checks requested", "checks"),
        ("Pages visited", "visits"),
        ("Pages that could not be shown", "failed_visits"),
        ("Memory of the site, MiB", "site_memory"),
        ("Memory of the interactive worker, MiB", "interactive_memory"),
        ("Memory of the bulk worker, MiB", "bulk_memory"),
        ("Connections to PostgreSQL", "database_connections"),
    ),
}
"""The rows of each table: description, and the name of the figure."""


def table(run: str, figures: Mapping[str, Any]) -> str:
    """Return the table of one run."""
    lines = [f"| Figure | Release {figures['release']} |", "| --- | ---: |"]
    lines += [
        f"| {words} | {_shown(figures[name])} |" for words, name in ROWS[run] if name in figures
    ]
    return "\n".join(lines)


def replace_table(page: str, name: str, content: str) -> str:
    """Return the page with other content between its comments `name` and `end`."""
    return re.sub(
        f"(<!-- {name} -->\\n).*?(\\n<!-- end -->)",
        lambda match: f"{match[1]}{content}{match[2]}",
        page,
        flags=re.DOTALL,
    )


def main() -> None:
    """Copy the figures of the named runs and write the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    for run in RUNS:
        parser.add_argument(f"--{run}", type=Path)
    asked = vars(parser.parse_args())
    kept = json.loads(FIGURES.read_text("utf-8")) if FIGURES.exists() else {}
    kept |= dict(_read(asked))
    FIGURES.write_text(json.dumps(kept, indent=2, sort_keys=True) + "\n", "utf-8")
    page = PAGE.read_text("utf-8")
    for run in RUNS:
        page = replace_table(page, run, table(run, kept[run]) if run in kept else "*Not run yet.*")
    PAGE.write_text(page, "utf-8")


def _read(asked: Mapping[str, Path | None]) -> Iterator[tuple[str, Any]]:
    project = tomllib.loads((DOCS.parent / "pyproject.toml").read_text("utf-8"))
    for run, file in asked.items():
        if file is not None:
            figures = json.loads(file.read_text("utf-8"))
            if "failed_seeds" in figures:
                figures["failed"] = len(figures["failed_seeds"])
            yield run, figures | {"release": project["project"]["version"]}


def _shown(value: float | Sequence[float]) -> str:
    """Return a number, or one early and one late in the run."""
    if isinstance(value, Sequence):
        return " → ".join(map(_shown, value))
    return f"{value:,}".removesuffix(".0")


if __name__ == "__main__":
    main()

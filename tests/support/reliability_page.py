"""Write the table of crash tests in `docs/protocol.md` from the figures in `docs/reliability.json`.

`python -m tests.support.reliability_page --chaos FILE --simulation FILE --matrix FILE` first copies
the figures of these runs, and notes the version of this checkout as their release.
"""

import argparse
import json
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

DOCS = Path(__file__).parents[2] / "docs"
PAGE = DOCS / "protocol.md"
FIGURES = DOCS / "reliability.json"
TABLE_PATTERN = re.compile(r"(?<=<!-- soak -->\n).*?(?=<!-- end -->)", re.DOTALL)
HEADER = "| Test | Release | Size | Result |\n| --- | --- | --- | --- |\n"
ROWS = {
    "simulation": (
        "| simulation | {release} | {seeds:,} seeds, with {kills:,} killed processes"
        " | {lost} requests or ads lost, {doubled} pages or ads doubled |\n"
    ),
    "matrix": (
        "| crash matrix | {release} | {crashes:,} crashes at {points} points"
        " | {failed} crashes after which anything was lost, doubled or stuck |\n"
    ),
    "chaos": (
        "| chaos | {release} | {schedules:,} schedules"
        " | {failed} failed; {lost} requests or ads lost, {doubled} pages or ads doubled |\n"
    ),
    "steady": (
        "| steady load | {release} | {checks:,} checks and {visits:,} visits"
        " | {failed_visits} pages that could not be shown |\n"
    ),
}
"""The table's row for each run, to be filled with the run's figures."""


def main() -> None:
    """Copy the figures of the named runs and write the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    for run in ROWS:
        parser.add_argument(f"--{run}", type=Path)
    asked = vars(parser.parse_args())
    kept = json.loads(FIGURES.read_text("utf-8")) if FIGURES.exists() else {}
    kept |= dict(_read(asked))
    FIGURES.write_text(json.dumps(kept, indent=2, sort_keys=True) + "\n", "utf-8")
    table = HEADER + "".join(row.format(**kept[run]) for run, row in ROWS.items() if run in kept)
    PAGE.write_text(TABLE_PATTERN.sub(table, PAGE.read_text("utf-8")), "utf-8")


def _read(asked: Mapping[str, Path | None]) -> Iterator[tuple[str, Any]]:
    project = tomllib.loads((DOCS.parent / "pyproject.toml").read_text("utf-8"))
    for run, file in asked.items():
        if file is not None:
            figures = json.loads(file.read_text("utf-8"))
            if "failed_seeds" in figures:
                figures["failed"] = len(figures["failed_seeds"])
            yield run, figures | {"release": project["project"]["version"]}


if __name__ == "__main__":
    main()

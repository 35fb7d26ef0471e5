"""The tables that all migrations together lead to, kept in `migrations/schema.sql`.

`make schema` writes the file again after a new migration.
"""

import re
import subprocess
from pathlib import Path

from tests.support.servers.chosen import (
    ChosenPostgres,
    postgres_program,
)
from tests.support.servers.embedded import Databases, libpq, short_folder

FILE = Path(__file__).parents[2] / "migrations" / "schema.sql"
NOISE = re.compile(
    r"^(--|SET |SELECT pg_catalog\.|\\(un)?restrict )[^\n]*\n"
    r"|public\.|pg_catalog\.| \(\n    SEQUENCE NAME.*?\n\)",
    re.MULTILINE | re.DOTALL,
)
OPTIONS = ("--schema-only", "--no-owner", "--no-privileges", "--exclude-table=alembic_version")


def dump(url: str) -> str:
    """Return the statements that create the tables of a database."""
    program = postgres_program("pg_dump")
    printed = subprocess.run(
        [program, *OPTIONS, libpq(url)], check=True, capture_output=True, text=True
    ).stdout
    statements = re.sub(r"\n{2,}", "\n\n", NOISE.sub("", printed)).strip()
    return f"-- All tables after the newest migration. Written by `make schema`.\n\n{statements}\n"


def main() -> None:
    """Write the file."""
    with short_folder() as folder, ChosenPostgres(folder / "postgres", durable=False) as server:
        FILE.write_text(dump(Databases(server).migrated()), encoding="utf-8")


if __name__ == "__main__":
    main()

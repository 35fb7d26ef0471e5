"""The help and the health check import none of the large libraries."""

import os
import subprocess
import sys
import time

import pytest

LARGE = {"flask", "httpx", "psycopg", "pydantic", "redis", "rich", "sqlalchemy", "structlog"}


def run(folder, *arguments, **environment):
    command = [sys.executable, "-X", "importtime", "-m", "ppcfetch", *arguments]
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=True
    )
    imported = {line.rpartition("|")[2].strip() for line in done.stderr.splitlines()}
    assert "click" in imported
    assert imported & LARGE == set()
    return done.stdout


def test_the_help_lists_commands_without_importing_them(tmp_path):
    assert "Write the database to a file." in run(tmp_path, "--help")


@pytest.mark.proof
@pytest.mark.parametrize(
    ("in_file", "in_environment", "folder"), [("", "", "var"), ("a", "", "a"), ("a", "b", "b")]
)
def test_the_health_check_finds_the_data_folder(tmp_path, in_file, in_environment, folder):
    (tmp_path / ".env").write_text(f"PPCFETCH_DATA_DIR='{in_file}'\n")
    (tmp_path / folder).mkdir()
    (tmp_path / folder / "worker-bulk.alive").touch()
    os.utime(tmp_path / folder / "worker-bulk.alive", (time.time(),) * 2)  # if the clock is moved

    said = run(tmp_path, "worker", "--pool", "bulk", "--check", PPCFETCH_DATA_DIR=in_environment)

    assert said == "The worker is healthy.\n"

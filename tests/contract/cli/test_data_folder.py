"""`up` and the commands that start its database overwrite nobody's files in the data folder."""

import subprocess
import sys

import pytest

from ppcfetch.infrastructure.local_servers import choice
from ppcfetch.wiring.foreign_files import refuse_foreign_files
from ppcfetch.wiring.local_stack import free_port

CASES = [
    ("up", "valkey/valkey.conf"),
    ("up", "logs/web.log"),
    ("up", "lock"),
    ("up", "running.json"),
    ("db kind", "postgres/data.new/PG_VERSION"),
]


def put(file, content="mine"):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(content)
    return file


@pytest.mark.proof
@pytest.mark.ci_cases("case0")
@pytest.mark.parametrize("case", CASES)
def test_a_folder_with_our_names_is_refused_and_left_as_it_is(tmp_path, case):
    command, name = case
    file = put(tmp_path / "var" / name)
    before = set(tmp_path.rglob("*"))

    result = subprocess.run(
        [sys.executable, "-m", "ppcfetch", *command.split()],
        cwd=tmp_path,
        env={"PPCFETCH_PORT": str(free_port())},
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )

    assert (result.returncode, "ppcfetch did not create" in result.stderr) == (2, True)
    assert (file.read_text(), set(tmp_path.rglob("*"))) == ("mine", before)


def test_other_names_empty_folders_and_unused_servers_are_no_obstacle(tmp_path):
    for name in ("notes.txt", "postgres/notes.txt", "valkey/valkey.conf"):
        put(tmp_path / name)
    (tmp_path / "logs").mkdir()

    assert refuse_foreign_files(tmp_path, with_postgres=True, with_valkey=False) is None


def test_our_own_folder_is_recognised_also_without_its_lock_files(tmp_path):
    with choice.stream_server(tmp_path):
        put(tmp_path / "logs/up.log")
        put(tmp_path / "secret-key")
    (tmp_path / "valkey/lock").unlink()

    assert refuse_foreign_files(tmp_path, with_postgres=True, with_valkey=True) is None

"""A command that writes a file leaves its target what it is, or refuses."""

import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from ppcfetch.cli import entry
from ppcfetch.cli.files import new_file
from ppcfetch.cli.setup.settings_file import SettingsFile
from ppcfetch.cli.volumes import is_in_volume
from ppcfetch.errors import PpcFetchError
from workers.health import AliveFile

WRITE = """
import pathlib, ppcfetch.cli.files as files
with files.new_file(pathlib.Path("/dev/stdout")) as out:
    out.write(b"new")
"""


def write(path):
    with new_file(path) as out:
        out.write(b"new")


def test_a_link_stays_and_its_file_is_replaced(tmp_path):
    file, link = tmp_path / "on another disk", tmp_path / "link"
    file.write_text("old")
    link.symlink_to(file.name)

    write(link)

    assert (link.is_symlink(), file.read_text()) == (True, "new")
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


def test_a_pipe_stays_and_gets_the_bytes(tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    with os.fdopen(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        write(pipe)

        assert (pipe.is_fifo(), reader.read()) == (True, b"new")


def test_standard_output_is_written_where_the_shell_has_put_it(tmp_path):
    (file := tmp_path / "appended").write_text("old, ")
    with file.open("ab") as out:
        subprocess.run([sys.executable, "-c", WRITE], stdout=out, check=True)

    assert file.read_text() == "old, new"


def test_a_terminal_is_refused():
    ends = os.openpty()
    try:
        with pytest.raises(PpcFetchError, match="terminal"):
            write(Path(os.ttyname(ends[1])))
    finally:
        for end in ends:
            os.close(end)


@pytest.mark.parametrize(
    "command", ["archive verify --save", "up --data-dir", "worker --pool bulk --alive-file"]
)
def test_a_dash_is_refused_where_it_would_become_a_name(command):
    result = CliRunner().invoke(entry, [*command.split(), "-"])

    assert (result.exit_code, "standard output" in result.stderr) == (2, True)


POD = "/var/lib/kubelet/pods/7f3a/volumes"
MOUNTS = rf"""20 1 0:40 / / rw,relatime master:9 - overlay overlay rw
21 20 0:41 / /dev rw,nosuid - tmpfs tmpfs rw
22 21 0:42 / /dev/shm rw,nosuid - tmpfs shm rw
23 20 8:1 /containers/9c/hosts /etc/hosts rw,relatime - ext4 /dev/sda1 rw
24 20 8:1 /srv/a\040-\040b /my\040backups rw,relatime shared:1 master:2 - ext4 /dev/sda1 rw
25 24 0:43 / /my\040backups/scratch rw - tmpfs tmpfs rw
26 20 8:1 {POD}/kubernetes.io~empty-dir/scratch /scratch rw,relatime - ext4 /dev/sda1 rw
27 20 8:1 {POD}/kubernetes.io~empty-dir/scratch/part /sub-path rw,relatime - ext4 /dev/sda1 rw
28 26 8:16 / /scratch/claim rw,relatime - ext4 /dev/sdb rw
"""


def test_an_empty_dir_of_kubernetes_does_not_outlast_its_pod():
    paths = ["/scratch", "/scratch/nightly", "/sub-path", "/scratch/claim"]

    assert [path for path in paths if is_in_volume(Path(path), MOUNTS)] == ["/scratch/claim"]


def test_only_a_mounted_disk_outlasts_the_container():
    lasting = ["/my backups", "/my backups/weekly"]
    others = ["/", "/data", "/etc", "/dev/shm", "/my backups2", "/my backups/scratch"]  # noqa: S108

    assert [path for path in lasting + others if is_in_volume(Path(path), MOUNTS)] == lasting


@pytest.mark.skipif(sys.platform != "linux", reason="the image runs on Linux")
@pytest.mark.parametrize(
    "command", ["archive verify --save /dev/shm/saved", "setup --file /dev/shm/settings"]
)
def test_the_image_refuses_a_vanishing_file_before_it_does_any_work(command):
    result = CliRunner(env={"PPCFETCH_IN_IMAGE": "1"}).invoke(entry, command.split())

    assert "deleted with the container" in str(result.exception)


def test_saving_settings_leaves_a_file_with_a_similar_name(tmp_path):
    (tmp_path / ".env.new").write_text("mine")

    SettingsFile(tmp_path / ".env").save({"port": "8001"})

    contents = {file.name: file.read_text() for file in tmp_path.iterdir()}
    assert contents == {".env": "PPCFETCH_PORT=8001\n", ".env.new": "mine"}


def test_a_worker_does_not_write_into_somebodys_file(tmp_path):
    (file := tmp_path / "notes").write_text("mine")

    AliveFile(file).touch()

    assert file.read_text() == "mine"

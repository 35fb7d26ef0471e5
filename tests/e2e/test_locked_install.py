"""`make` installs with uv where pip would look, falls back to pip, and always checks hashes."""

import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from ppcfetch.wiring.local_stack import free_port
from tests.contract.ad_content.test_install import lock_for
from tests.support.source import ROOT

pytestmark = pytest.mark.proof
UV = Path(sys.executable).with_name("uv")


def installer(folder, *options, uv=UV, setting="", digest=None):
    """Install a package that only pip's settings lead to; return which program did it, if any."""
    venv.create(folder / "env", symlinks=True)
    (folder / "env/bin/uv").symlink_to(uv)
    [packages] = folder.glob("env/lib/*/site-packages")
    (packages / "pip").symlink_to(Path(sysconfig.get_path("purelib"), "pip"))
    project = folder / "index/tiny"
    project.mkdir(parents=True)
    lock = lock_for(project, "1", digest)
    lock.write_text(f"tiny==1 {lock.read_text().split()[-1]}")
    [wheel] = project.glob("*.whl")
    (project / "index.html").write_text(f'<!DOCTYPE html><a href="{wheel.name}">{wheel.name}</a>')
    (folder / "env/pip.conf").write_text(
        f"[global]\nquiet = 1\nindex-url = {folder.as_uri()}\n"
        f"[install]\nindex-url = {project.parent.as_uri()}\n{setting}"
    )

    command = [folder / "env/bin/python", ROOT / "requirements/install.py", "-r", lock, *options]
    env = dict.fromkeys(("HOME", "XDG_CONFIG_DIRS"), str(folder))
    if subprocess.call(command, env=env) != 0:
        return None
    return (packages / "tiny-1.dist-info/INSTALLER").read_text().strip()


def test_uv_uses_the_index_that_pip_is_set_to(tmp_path):
    assert installer(tmp_path) == "uv"


def test_pip_takes_over_if_uv_fails(tmp_path):
    assert installer(tmp_path, uv=shutil.which("false")) == "pip"


def test_pip_takes_over_if_uv_would_ignore_a_setting(tmp_path):
    assert installer(tmp_path, setting="prefer-binary = true") == "pip"


@pytest.mark.ci_cases("other<2-uv")
@pytest.mark.parametrize(("constraint", "expected"), [("other<2", "uv"), ("tiny<1", None)])
def test_pips_constraints_are_followed(tmp_path, constraint, expected):
    (tmp_path / "constraints").write_text(constraint)

    assert installer(tmp_path, setting=f"constraint = {tmp_path}/constraints") == expected


def test_uv_follows_constraints_also_without_dependencies(tmp_path):
    (tmp_path / "constraints").write_text("other<2")

    assert installer(tmp_path, "--no-deps", setting=f"constraint = {tmp_path}/constraints") == "uv"


def test_neither_installs_a_file_with_another_hash(tmp_path):
    assert installer(tmp_path, digest="0" * 64) is None


@pytest.mark.parametrize(
    "setting",
    ["pre = 1\nproxy = {url}\n[config]\nlog = {folder}/pip.log", "retries = 0\nfind-links = {url}"],
    ids=["log", "comma"],
)
def test_no_password_reaches_a_log(tmp_path, setting):
    url = f"http://ann:sesame,open@127.0.0.1:{free_port()}/"

    assert installer(tmp_path, setting=setting.format(folder=tmp_path, url=url)) == "pip"

    logs = [log.read_text() for log in tmp_path.glob("**/*.log")]
    assert logs
    assert "sesame" not in "".join(logs)


def test_the_index_of_the_file_that_wins_is_used(tmp_path):
    """From 25.2 on, pip lists both values, in the order of the files' names."""
    (tmp_path / "pip").mkdir()
    (tmp_path / "pip/pip.conf").write_text(f"[install]\nindex-url = {tmp_path.as_uri()}/overridden")

    assert installer(tmp_path)
    assert "exit status" not in (tmp_path / "env/uv.log").read_text()

"""Which Python `make` and `deploy/install` choose. Scripts stand in for the machine's Pythons."""

import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import pytest

from tests.support.pythons import OLDEST
from tests.support.source import ROOT

PYTHON = """#!/bin/sh
[ "$1" != --version ] || {{ echo Python {version}.1; exit; }}
{fault}
exec '{real}' -IS -c 'import sys
sys.version_info = tuple(map(int, "{version}.1".split(".")))
sys._base_executable = sys.argv[2]
exec(sys.argv[1])' "$2" "$0"
"""
FAILING_SHIM = "exit 127"
NO_ENSUREPIP = '[ "$2" != "import ensurepip" ] || exit 1'


@pytest.fixture
def machine(tmp_path):
    """Return a folder whose subfolders `first` and `second` are on the PATH, in that order."""
    for name in ("first", "second", "tools"):
        (tmp_path / name).mkdir()
    for tool in ("cat", "grep", "realpath", "tail"):
        (tmp_path / "tools" / tool).symlink_to(shutil.which(tool))
    return tmp_path


def add_python(path, version, fault=""):
    path.write_text(PYTHON.format(version=version, fault=fault, real=sys.executable))
    path.chmod(0o755)
    return str(path)


def run(script, folder, path):
    command = ["/bin/sh", "-euc", f'. "$0"; {script}', ROOT / "deploy/python.sh"]
    return subprocess.run(
        command, cwd=folder, env={"PATH": path}, capture_output=True, text=True, check=False
    )


def choose(machine, script="find_python"):
    return run(script, machine, f"{machine}/first:{machine}/second:{machine}/tools")


def test_every_file_asks_for_the_same_python(machine):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]

    assert choose(machine, "echo $PYTHON_VERSION").stdout.strip() == OLDEST
    assert (ROOT / ".python-version").read_text("utf-8").strip() == OLDEST
    assert project["requires-python"] == f">={OLDEST}"


def test_the_version_with_ocr_is_preferred_to_a_newer_one(machine):
    newer = add_python(machine / "first/python3", "3.15")
    assert choose(machine, "MICROMAMBA=yes; find_python").stdout.strip() == newer

    preferred = add_python(machine / "second/python3.14", "3.14")
    assert choose(machine).stdout.strip() == preferred
    assert choose(machine, "find_python python3").stdout.strip() == newer


@pytest.mark.proof
def test_make_and_the_installer_find_a_micromamba_that_is_off_the_path(machine):
    def found(mamba_exe):
        environment = {"PATH": f"{machine}/first", "MAMBA_EXE": str(mamba_exe)}
        script = ["/bin/sh", "-euc", '. deploy/python.sh; echo "$MICROMAMBA"']
        make = [shutil.which("make"), "-f", "Makefile", "-f", machine / "show.mk", "show"]
        [program] = {
            subprocess.check_output(command, cwd=ROOT, env=environment, text=True).strip()
            for command in (script, make)
        }
        return program

    (machine / "show.mk").write_text('show:\n\t@echo "$(MICROMAMBA)";\n')
    off_path, on_path = machine / "my programs", machine / "first/micromamba"

    assert found(off_path) == found("") == ""
    off_path.touch(0o755)
    assert found(off_path) == str(off_path)
    on_path.touch(0o755)
    assert found(off_path) == str(on_path)


def test_unfit_pythons_are_skipped_and_named_if_no_other_is_left(machine):
    add_python(machine / "first/python3", "3.13")
    add_python(machine / "first/python3.14", "3.14", FAILING_SHIM)
    add_python(machine / "second/python3.14", "3.14", NO_ENSUREPIP)

    refused = choose(machine)
    with_micromamba = choose(machine, "MICROMAMBA=yes; find_python")
    fitting = add_python(machine / "second/python3.15", "3.15")

    assert (refused.returncode, refused.stdout) == (1, "")
    assert "first/python3 is older than 3.14" in refused.stderr
    assert "first/python3.14 does not run" in refused.stderr
    assert "second/python3.14 cannot make environments" in refused.stderr
    assert "install micromamba" in refused.stderr
    assert (with_micromamba.returncode, with_micromamba.stdout.strip()) == (0, "")
    assert choose(machine).stdout.strip() == fitting


def test_a_shim_that_fails_only_in_the_clone_leads_to_its_python(machine):
    python = add_python(machine / "installed", "3.15")
    shim = machine / "first/python3"
    shim.write_text(f'#!/bin/sh\n[ "$PWD" = / ] && exec "{python}" "$@"\n')
    shim.chmod(0o755)

    assert choose(machine).stdout.strip() == python


def test_a_named_python_is_never_replaced_by_another(machine):
    add_python(machine / "first/python3", "3.14")
    old = add_python(machine / "old", "3.13")

    refused = choose(machine, f"MICROMAMBA=yes; find_python '{old}'")

    assert (refused.returncode, refused.stdout) == (1, "")


def test_the_services_get_no_python_from_a_folder_that_their_units_hide(machine):
    # A setpriv that allows everything leaves only the rule about folders.
    script = "setpriv() { :; }; services_can_run %s/bin/python3"

    for folder in ("/root/.pyenv", "/home/ann/.local", "/var/tmp/python"):  # noqa: S108
        assert choose(machine, script % folder).returncode == 1
    assert choose(machine, script % "/opt/python").returncode == 0


@pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("setpriv"), reason="needs Linux and root")
def test_the_services_get_no_python_that_only_root_can_run():
    with tempfile.TemporaryDirectory(dir="/var/lib") as folder:
        python = Path(folder, "python3")
        python.write_text('#!/bin/sh\necho "$0"\n')
        python.chmod(0o755)
        script = f"python_is_for_services=yes; find_python {python}"

        refused = run(script, folder, os.defpath)
        Path(folder).chmod(0o755)

        assert "where the services cannot run it" in refused.stderr
        assert run(script, folder, os.defpath).stdout.strip() == str(python)

"""`make run` in a folder with spaces in its name.

Nothing is installed here: a stand-in replaces the `ppcfetch` command, and stamps say that the
environment is up to date.
"""

import os
import shlex
import shutil
import signal
import subprocess
import sys
import venv
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.programs import require
from tests.support.pythons import path_without_python
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

FILES = (
    "Makefile",
    "deploy/python.sh",
    "pyproject.toml",
    "requirements/local.lock",
    "requirements/dev.lock",
)
OLD_PYTHON = f"""#!/bin/sh
[ "$1" = -c ] || shift
exec {shlex.quote(sys.executable)} -c 'import sys
sys.version_info = (3, 13, 9, "final", 0)
sys._base_executable = sys.argv[2]
exec(sys.argv[1])' "$2" "$0"
"""
REAL_PYTHON = f"PYTHON={shlex.quote(sys.executable)}"
NEW_PYTHON = r"""#!/bin/sh -e
case $2 in *_base_executable*) printf 'a greeting\n%s\n' "$PWD/python";; esac
[ "$2" = venv ] || exit 0
[ "$3" != --clear ] || rm -rf .venv/*
mkdir -p .venv/bin
printf '#!/bin/sh\n' > .venv/bin/python
printf '#!/bin/sh\necho new\n' > .venv/bin/ppcfetch
chmod +x .venv/bin/*
"""
INTERRUPTED_PYTHON = """#!/bin/sh
case $2 in *_base_executable*) echo "$PWD/python";; esac
[ "$2" = venv ] || exit 0
mkdir -p .venv/bin .venv/half-written
touch .venv/bin/python
kill -INT 0
"""
MICROMAMBA = """#!/bin/sh -e
echo "$*" >> fetched
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin" "$2/conda-meta"
cp python "$2/bin/python3"
"""
STAND_IN = """#!/bin/sh
trap 'echo stopped > stopped; exit 0' TERM INT
echo "$@" > started
while :; do read -r _ < never; done
"""


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """Return a folder with the files that make reads, all of them old."""
    folder = tmp_path / "a folder with spaces"
    for name in FILES:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / name)
        os.utime(folder / name, (0, 0))
    return folder


@pytest.fixture
def running(checkout: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Start `make run` with a stand-in for the command."""
    install_stand_in(checkout, STAND_IN)
    os.mkfifo(checkout / "never")
    process = subprocess.Popen(["make", "run", "MICROMAMBA="], cwd=checkout, start_new_session=True)
    yield process
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


@pytest.mark.quick
def test_an_old_python_is_refused_with_the_version_that_is_needed(checkout: Path) -> None:
    old = executable(checkout / "old python", OLD_PYTHON)

    refused = make(checkout, "run", f"PYTHON=./{old.name}".replace(" ", "\\ "))

    assert refused.returncode != 0
    assert "needs Python 3.14 or newer.\n- ./old python is older" in refused.stderr
    assert not (checkout / ".venv").exists()


@pytest.mark.parametrize("before", ["missing", "empty", "stale"])
def test_an_environment_that_was_left_half_made_is_made_again(checkout, before):
    if before == "empty":
        (checkout / ".venv").mkdir()
    elif before == "stale":
        install_stand_in(checkout, "")
        python_removed(checkout)
    executable(checkout / "python", INTERRUPTED_PYTHON)
    for _ in range(2):
        assert make(checkout, "run", "PYTHON=./python").returncode != 0
    folder = os.open(checkout / ".venv", os.O_RDONLY)
    executable(checkout / "python", NEW_PYTHON)

    assert make(checkout, "run", "PYTHON=./python").stdout.endswith("new\n")
    assert not (checkout / ".venv/half-written").exists()
    assert "bin" in os.listdir(folder), "the folder may be a mount, which cannot be replaced"  # noqa: PTH208
    os.close(folder)


@pytest.mark.parametrize("kind", ["of another clone", "made by hand", "empty", "missing"])
def test_a_link_is_refused_and_its_target_is_kept(checkout, tmp_path, kind):
    target = tmp_path / "other" / ".venv"
    if kind == "of another clone":
        install_stand_in(target.parent, "")
    elif kind == "made by hand":
        venv.create(target, symlinks=True)
    elif kind == "empty":
        target.mkdir(parents=True)
    (checkout / ".venv").symlink_to(target)
    before = sorted(target.parent.rglob("*"))

    refused = make(checkout, "run", REAL_PYTHON)
    make(checkout, "clean")

    after = target.parent.rglob("*")
    assert sorted(path for path in after if "__pycache__" not in path.parts) == before
    assert (refused.returncode, "Remove the link: rm .venv" in refused.stderr) == (2, True)


@pytest.mark.parametrize("options", [[], ["--without-pip"]])
def test_an_environment_that_was_made_by_hand_is_used_as_it_is(checkout, options):
    command = [sys.executable, "-m", "venv", "--prompt", "mine", *options, ".venv"]
    subprocess.run(command, cwd=checkout, check=True)
    (checkout / ".venv/notes.txt").write_text("mine")
    executable(checkout / ".venv/bin/ppcfetch", "")  # as after `pip install .`
    theirs = [checkout / ".venv" / name for name in ("notes.txt", "pyvenv.cfg", "bin/activate")]
    before = [file.read_text() for file in theirs]

    first, second = (make(checkout, ".venv/created.stamp", REAL_PYTHON) for _ in range(2))

    assert [file.read_text() for file in theirs] == before
    assert (first.returncode, "already here" in first.stdout) == (0, True)
    assert "up to date" in second.stdout


def test_a_folder_with_other_files_gets_an_environment_beside_them(checkout):
    (checkout / ".venv/notes").mkdir(parents=True)

    assert make(checkout, ".venv/created.stamp", REAL_PYTHON).returncode == 0
    assert {"notes", "pyvenv.cfg"} <= {path.name for path in (checkout / ".venv").iterdir()}


@pytest.mark.parametrize("lost", ["pyvenv.cfg", "its Python"])
def test_a_broken_environment_without_our_mark_is_kept(checkout, lost):
    def contents():
        return {path: path.is_file() and path.read_bytes() for path in checkout.rglob("*")}

    venv.create(checkout / ".venv", symlinks=True, prompt="mine")
    if lost == "pyvenv.cfg":
        (checkout / ".venv/pyvenv.cfg").unlink()  # Its Python would now install into the system's.
    else:
        python_removed(checkout)
    before = contents()

    refusals = [make(checkout, "run", REAL_PYTHON) for _ in range(2)]

    assert contents() == before
    assert all("rm -r .venv" in refusal.stderr and not refusal.stdout for refusal in refusals)


@pytest.mark.quick
def test_git_ignores_settings_and_a_linked_environment(tmp_path: Path) -> None:
    require("git", found=shutil.which("git"))
    shutil.copy(ROOT / ".gitignore", tmp_path)
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    (tmp_path / ".venv").symlink_to("elsewhere")
    ignored = [".env", ".env.real", ".env.k3x.part", "web/.env", ".venv"]

    command = ["git", "check-ignore", ".env.example", *ignored]

    assert subprocess.check_output(command, cwd=tmp_path, text=True).split() == ignored


def test_a_second_start_installs_nothing(checkout: Path) -> None:
    install_stand_in(checkout, "#!/bin/sh\necho started: $1\n")

    first, second = make(checkout, "run"), make(checkout, "run")

    assert first.stdout == second.stdout == "started: up\n"
    assert first.stderr == second.stderr == ""


@pytest.mark.quick
@pytest.mark.parametrize(("lock", "starts"), [("read", True), ("local", False)])
def test_only_an_optional_part_may_be_without_a_wheel(checkout: Path, lock, starts) -> None:
    install_stand_in(checkout, "#!/bin/sh\necho started\n")
    for stamp in ("dev", "runtime"):
        (checkout / ".venv" / f"{stamp}.stamp").unlink()
    pip = f'#!/bin/sh\ncase "$*" in *requirements/{lock}.lock*) exit 1;; esac\n'
    executable(checkout / ".venv" / "bin" / "python", pip)

    said = make(checkout, "run").stdout

    assert ("started" in said, "without the OCR engine Tesseract" in said) == (starts, starts)


@pytest.mark.parametrize("command", ["run", "setup", "test", "schema", "bench"])
def test_with_micromamba_missing_servers_are_fetched_first(checkout, command):
    install_stand_in(checkout, "")

    first = make(checkout, "--dry-run", command, "MICROMAMBA=yes").stdout.splitlines()[0]

    assert first.endswith("missing_servers" if command in {"run", "setup"} else "servers.chosen")


def renamed(checkout):
    return checkout.rename(checkout.with_name("Ann's ads"))


def copied(checkout):
    return shutil.copytree(checkout, checkout.with_name("copy"), symlinks=True)


def python_upgraded(checkout):
    (libraries,) = checkout.glob(".venv/lib/*")
    libraries.rename(libraries.with_name("python3.0"))
    return checkout


def python_too_old(checkout):
    executable(checkout / ".venv/bin/python", OLD_PYTHON)
    return checkout


def python_removed(checkout):
    (checkout / ".venv/bin/python").unlink()
    (checkout / ".venv/bin/python").symlink_to(checkout / "gone")
    return checkout


def moved_behind_a_link(checkout):
    checkout.symlink_to(renamed(checkout))
    return checkout


def linked_from_elsewhere(checkout):
    (checkout / ".venv").symlink_to((checkout / ".venv").rename(checkout.with_name("elsewhere")))
    return checkout


def source_broken(checkout):
    (checkout / "ppcfetch").mkdir()
    (checkout / "ppcfetch/__init__.py").write_text("<<<<<<< HEAD")
    (checkout / ".env").write_text("PPCFETCH_PORT=none")
    return checkout


@pytest.mark.parametrize("command", ["run", "setup"])
@pytest.mark.parametrize(
    "change", [renamed, copied, python_upgraded, python_too_old, python_removed]
)
def test_an_environment_of_another_folder_or_python_is_made_again(checkout, change, command):
    install_stand_in(checkout, "#!/bin/sh\necho old\n")
    executable(checkout / "python", NEW_PYTHON)
    (checkout / "var").mkdir()
    (checkout / ".venv/conda/postgresql-18").mkdir(parents=True)
    folder = change(checkout)

    said = make(folder, command, "PYTHON=./python").stdout.splitlines()

    assert said[0].startswith("Making .venv again")
    assert said[1:] == ["Installing what ppcfetch needs ...", "new"]
    assert (folder / "var").exists()
    assert (folder / ".venv/conda/postgresql-18").exists()
    assert not (folder / ".venv/dev.stamp").exists()


@pytest.mark.ci_cases("renamed")
@pytest.mark.parametrize("change", [renamed, python_upgraded, python_removed])
def test_an_environment_that_make_has_only_installed_into_is_never_emptied(checkout, change):
    install_stand_in(checkout, "")
    (checkout / ".venv/creating.stamp").rename(checkout / ".venv/notes.txt")
    folder = change(checkout)

    made = make(folder, ".venv/created.stamp", REAL_PYTHON)
    next_steps = make(folder, "--dry-run", "run", REAL_PYTHON).stdout
    make(folder, "clean")

    assert (folder / ".venv/notes.txt").exists()
    if change is python_removed:
        assert "Move it away" in made.stderr
    else:
        assert (made.returncode, "-r requirements/local.lock" in next_steps) == (0, True)
        assert not (folder / ".venv/dev.stamp").exists(), "it would make `run` skip the install"


def test_an_older_environment_that_was_made_by_hand_is_kept(checkout):
    install_stand_in(checkout, "")
    (checkout / ".venv/creating.stamp").rename(checkout / ".venv/notes.txt")

    refused = make(python_too_old(checkout), "run", REAL_PYTHON)

    assert "not a working environment of Python 3.14 or newer. Move it away" in refused.stderr
    assert (checkout / ".venv/notes.txt").exists()


@pytest.fixture
def only_micromamba(checkout, tmp_path, monkeypatch):
    """Leave an outdated environment and no Python. Return the argument that names micromamba."""
    install_stand_in(checkout, "")
    python_too_old(checkout)
    executable(checkout / "python", NEW_PYTHON)
    executable(checkout / "micromamba", MICROMAMBA)
    monkeypatch.setenv("PATH", path_without_python(tmp_path / "programs"))
    return "MICROMAMBA=./micromamba"


def test_a_python_from_conda_forge_is_fetched_once_for_each_place(checkout, only_micromamba):
    assert make(checkout, "run", only_micromamba).stdout.endswith("new\n")
    assert make(python_too_old(checkout), "run", only_micromamba).stdout.endswith("new\n")
    assert (checkout / ".venv/conda/python/bin/python3").exists()
    folder = python_removed(renamed(checkout))
    assert make(folder, "run", only_micromamba).stdout.endswith("new\n")

    assert (folder / "fetched").read_text().count("python=3.14") == 2


def test_a_failed_download_of_python_costs_no_environment(checkout, only_micromamba):
    executable(checkout / "micromamba", MICROMAMBA + "exit 1\n")
    before = sorted(checkout.glob(".venv/**/*.stamp"))

    refused = make(checkout, "run", only_micromamba)

    assert "conda-forge did not deliver Python" in refused.stderr
    assert sorted(checkout.glob(".venv/**/*.stamp")) == before
    assert not (checkout / ".venv/conda/python").exists()


@pytest.mark.quick
def test_clean_deletes_the_environment_that_make_has_created(checkout):
    install_stand_in(checkout, "")

    make(checkout, "clean")

    assert not (checkout / ".venv").exists()


@pytest.mark.parametrize("change", [moved_behind_a_link, linked_from_elsewhere, source_broken])
def test_an_environment_that_works_is_kept(checkout, change):
    install_stand_in(checkout, "#!/bin/sh\necho old\n")

    assert make(change(checkout), "run", "PYTHON=false").stdout == "old\n"


def test_no_environment_is_deleted_without_a_python_for_the_next(checkout):
    install_stand_in(checkout, "#!/bin/sh\necho old\n")
    folder = renamed(checkout)

    assert "needs Python 3.14" in make(folder, "run", "PYTHON=false").stderr
    assert make(folder.rename(checkout), "run", "PYTHON=false").stdout == "old\n"


@pytest.mark.parametrize("arguments", [[], ["PYTHON=.venv/bin/python"]])
def test_an_activated_environment_is_made_again_with_its_own_python(
    checkout, monkeypatch, arguments
):
    install_stand_in(checkout, "")
    folder = renamed(checkout)
    executable(folder / "python3", "#!/bin/sh\necho the system has an old Python >&2; exit 1\n")
    programs = path_without_python(folder / "programs")
    monkeypatch.setenv("PATH", f"{folder}/.venv/bin:{folder}:{programs}")
    before = (folder / ".venv/bin/python").resolve()

    made = make(folder, ".venv/created.stamp", *arguments)

    assert made.returncode == 0, made.stderr
    assert not (folder / ".venv/dev.stamp").exists()
    assert (folder / ".venv/bin/python").resolve() == before


@pytest.mark.parametrize("base", ["", "./gone", "./old"])
def test_no_environment_is_deleted_if_the_python_behind_it_is_unfit(checkout, base):
    install_stand_in(checkout, "")
    folder = renamed(checkout)
    executable(folder / "old", OLD_PYTHON)
    executable(folder / "python", f"#!/bin/sh\necho {base}\n")

    refused = make(folder, "run", "PYTHON=./python")

    assert "needs Python 3.14" in refused.stderr
    assert (folder / ".venv/created.stamp").exists()


@pytest.mark.quick
def test_sigterm_to_make_stops_the_product_cleanly(
    running: subprocess.Popen[bytes], checkout: Path
) -> None:
    wait_until((checkout / "started").exists, describe="the command was started")

    running.send_signal(signal.SIGTERM)

    running.wait(timeout=30)
    assert (checkout / "stopped").read_text() == "stopped\n"


def make(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run make with hardly any environment variables."""
    return subprocess.run(
        ["make", "MICROMAMBA=", *arguments],
        cwd=folder,
        env={"PATH": os.environ["PATH"], "HOME": str(folder)},
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
        start_new_session=True,  # A stand-in may send Ctrl-C to its whole process group.
    )


def install_stand_in(checkout: Path, script: str) -> None:
    """Create an environment whose stamps say that it is up to date."""
    venv.create(checkout / ".venv", symlinks=True)
    (packages,) = checkout.glob(".venv/lib/*/site-packages")
    (packages / "pip.py").touch()
    (packages / "_ppcfetch.pth").write_text(str(checkout))
    executable(checkout / ".venv" / "bin" / "ppcfetch", script)
    for stamp in ("creating", "created", "dev", "runtime"):
        (checkout / ".venv" / f"{stamp}.stamp").touch()


def executable(path: Path, script: str) -> Path:
    """Write an executable script."""
    path.unlink(missing_ok=True)  # An environment's python is a link to the real one.
    path.write_text(script)
    path.chmod(0o755)
    return path

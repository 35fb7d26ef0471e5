"""The files for servers are correct in the eyes of the programs that read them."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from ppcfetch.settings import PREFIX, Settings
from tests.support.pythons import path_without_python
from tests.support.servers.embedded import require
from tests.support.source import ROOT

DEPLOY = ROOT / "deploy"
UNITS = DEPLOY / "systemd"
SECRETS = ("POSTGRES_PASSWORD", "REDIS_PASSWORD", "PPCFETCH_SECRET_KEY")


def says(*command: str | Path, **environment: str) -> str:
    """Run a program that has to succeed; return what it writes."""
    ran = subprocess.run(
        command, capture_output=True, text=True, check=False, env=environment or None
    )
    assert ran.returncode == 0, ran.stderr
    return ran.stdout + ran.stderr


def test_systemd_accepts_the_units(tmp_path: Path) -> None:
    require("Debian's systemd", found=shutil.which("systemd-analyze"))
    # The program is not installed here, so another one stands in for it.
    for unit in UNITS.iterdir():
        text = re.sub(r"/opt/ppcfetch/current/bin/\w+", "/bin/true", unit.read_text("utf-8"))
        (tmp_path / unit.name).write_text(text.replace("User=ppcfetch", "User=root"), "utf-8")
    (tmp_path / "ppcfetch-worker@.service").rename(tmp_path / "ppcfetch-worker@bulk.service")

    assert says("systemd-analyze", "verify", "--man=no", *sorted(tmp_path.iterdir())) == ""


def test_a_failed_backup_is_tried_again_and_given_up_before_the_next_night() -> None:
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (UNITS / "ppcfetch-backup.service").read_text()))
    pause = int(unit["RestartSec"].removesuffix("min")) / 60
    window = int(unit["StartLimitIntervalSec"].removesuffix("h"))

    assert unit["Restart"] == "on-failure"
    assert pause * int(unit["StartLimitBurst"]) < window < 24


def test_nginx_accepts_its_configuration(tmp_path: Path) -> None:
    require("Debian's nginx", found=shutil.which("nginx"))
    key, certificate = tmp_path / "privkey.pem", tmp_path / "fullchain.pem"
    says("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=ppc.example",
         "-keyout", key, "-out", certificate)  # fmt: skip
    site = (DEPLOY / "nginx.conf").read_text("utf-8")
    site = site.replace("/etc/letsencrypt/live/ppc.example", str(tmp_path))
    site = re.sub(r"listen (\d+)", r"listen 127.0.0.1:2\1", site)
    whole = tmp_path / "nginx.conf"
    whole.write_text(f"pid {tmp_path}/pid; events {{}} http {{ access_log off; {site} }}")

    assert "test is successful" in says("nginx", "-t", "-e", tmp_path / "log", "-c", whole)


@pytest.mark.soak
def test_docker_compose_accepts_its_file(tmp_path: Path) -> None:
    require("Debian's docker-compose", found=shutil.which("docker-compose"))
    content = (ROOT / "docker-compose.yml").read_text("utf-8")
    if says("docker-compose", "version", "--short", PATH="/usr/bin:/bin").startswith("1."):
        # Debian 12's is too old for this one option, but can judge the rest.
        content = content.replace("      restart: true\n", "")
    (tmp_path / "docker-compose.yml").write_text(content, "utf-8")
    (tmp_path / ".env").write_text("".join(f"{name}=any\n" for name in SECRETS))

    says("docker-compose", "--project-directory", tmp_path, "-f", tmp_path / "docker-compose.yml",
         "config", "--quiet", PATH="/usr/bin:/bin")  # fmt: skip


@pytest.mark.parametrize("file", [DEPLOY / "settings", *UNITS.iterdir()], ids=lambda one: one.name)
def test_every_setting_exists(file: Path) -> None:
    named = set(re.findall(rf"{PREFIX}(\w+)=", file.read_text("utf-8")))

    assert {name.lower() for name in named} <= {*Settings.model_fields, "settings_file"}


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        (["--site"], "--site needs a value"),
        (["--site", "--restore", "x"], "--site needs a value"),
        (["--site=https://ppc.example"], "without https://"),
        (["--site", "ppc.example\nother.example"], "needs a name such as"),
        (["--site", "ppc.example", "--restore", "/no/backup"], "There is no file /no/backup"),
        (["--restore", "backup"], "need --site"),
        (["--sight", "ppc.example"], "There is no option --sight"),
    ],
)
def test_the_installer_refuses_wrong_arguments_at_once(tmp_path: Path, arguments, cause) -> None:
    environment = {"PATH": os.defpath, "DESTDIR": str(tmp_path)}

    ran = subprocess.run(
        [DEPLOY / "install", *arguments], capture_output=True, check=False, env=environment
    )

    assert (ran.returncode, list(tmp_path.iterdir())) == (1, [])
    assert cause in ran.stderr.decode()


@pytest.fixture
def install(tmp_path):
    # These stand in for the programs that would change this machine or take minutes.
    programs = {
        "id": "",
        "pip": f'echo "$*" >>{tmp_path}/installed',
        "python": 'case $2 in *_base_executable*) echo "$0"; exit;; esac\n'
        f'[ "$2" = venv ] || exec {sys.executable} "$@"\n'
        f'mkdir -p "$3/bin" && cp {tmp_path}/python {tmp_path}/pip {tmp_path}/ppcfetch "$3/bin"',
        "micromamba": f'echo "$*" >>{tmp_path}/fetched\n'
        'while [ "$1" != --prefix ]; do shift; done\n'
        f'mkdir -p "$2/bin" "$2/conda-meta" && cp {tmp_path}/python "$2/bin/python3"',
        "ppcfetch": "",
    }
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    places = {"DESTDIR": str(tmp_path), "TESSDATA_PREFIX": str(tmp_path), "PYTHON": "python"}
    return partial(says, DEPLOY / "install", PATH=f"{tmp_path}:{os.defpath}", **places)


@pytest.mark.proof
@pytest.mark.ci_cases("without")
@pytest.mark.parametrize(
    ("options", "installs"), [([[], []], 2), ([["--no-ocr"], []], 0)], ids=["with", "without"]
)
def test_the_installer_leaves_out_ocr_when_asked_and_remembers_that(
    tmp_path, install, options, installs
):
    for release, given in enumerate(options):
        install(*given, str(release))

    settings = (tmp_path / "etc/ppcfetch/settings").read_text()
    assert (tmp_path / "installed").read_text().count("requirements/ocr.lock") == installs
    assert settings.count("\nPPCFETCH_TRANSCRIBE=false\n") == (not installs)


@pytest.mark.soak
def test_a_release_is_installed_again_only_if_it_no_longer_runs(tmp_path, install):
    install("one")
    install("one")
    (tmp_path / "opt/ppcfetch/one/bin/ppcfetch").write_text("#!/no/python\n")
    install("one")

    assert (tmp_path / "installed").read_text().count("requirements.lock") == 2


def test_without_a_python_the_installer_changes_nothing(tmp_path, install):
    before = sorted(tmp_path.iterdir())

    with pytest.raises(AssertionError, match=r"needs Python 3\.14 or newer"):
        install("one", PYTHON="false")

    assert sorted(tmp_path.iterdir()) == before


@pytest.mark.proof
def test_each_release_keeps_its_own_python_from_conda_forge(tmp_path, install):
    install_without_python = partial(
        install, PYTHON="", PATH=f"{tmp_path}:{path_without_python(tmp_path / 'programs')}"
    )
    install_without_python("one")
    install_without_python("two")
    (tmp_path / "opt/ppcfetch/two/complete").unlink()
    install_without_python("two")

    pythons = tmp_path.glob("opt/ppcfetch/*/python/bin/python3")
    assert {python.parents[2].name for python in pythons} >= {"one", "two"}
    assert (tmp_path / "fetched").read_text().count("python=3.14") == 2


@pytest.mark.proof
def test_an_update_names_once_the_lines_that_systemd_had_dropped(tmp_path, install):
    install("old")
    (tmp_path / "etc/systemd/system/ppcfetch-web.service").write_text(
        "EnvironmentFile=/etc/ppcfetch/settings\n"
    )
    (tmp_path / "etc/ppcfetch/site").write_text("A=1\nexport PPCFETCH_READERS=signed-in\n")

    assert install("new").endswith(
        f"effect:\n{tmp_path}/etc/ppcfetch/site, line 2: PPCFETCH_READERS\n"
    )
    assert "READERS" not in install("new")


@pytest.mark.soak
def test_an_update_that_would_refuse_the_settings_leaves_the_current_release(tmp_path, install):
    install("old")
    shutil.copy(Path(sys.executable).with_name("ppcfetch"), tmp_path)
    (tmp_path / "etc/ppcfetch/site").write_text("export PPCFETCH_WINDOW=many\n")

    with pytest.raises(AssertionError, match="site, line 1: PPCFETCH_WINDOW"):
        install("new")

    assert (tmp_path / "opt/ppcfetch/current").readlink() == Path("old")


@pytest.mark.proof
@pytest.mark.parametrize(
    ("file", "line", "starts"),
    [
        ("settings", "READERS: signed-in", False),
        ("site", "READERS: signed-in", False),
        ("settings", "WINDOW: 9", True),
    ],
)
def test_a_line_that_is_not_read_stops_the_site_only_if_that_opens_it(tmp_path, file, line, starts):
    (tmp_path / "settings").touch()
    (tmp_path / file).write_text(f"# The site\nPPCFETCH_{line}\n")
    unit = (UNITS / "ppcfetch-web.service").read_text("utf-8").replace("\\\n", " ")
    command = re.findall(r"(?m)^ExecStartPre=\+(.*)", unit)[-1]
    command = command.replace("/opt/ppcfetch/current/bin", str(Path(sys.executable).parent))
    command = command.replace("/etc/ppcfetch", str(tmp_path))

    ran = subprocess.run(shlex.split(command), capture_output=True, text=True, check=False, env={})

    assert (ran.returncode == 0) is starts
    assert f"{tmp_path}/{file}, line 2: " in ran.stderr


@pytest.mark.parametrize("is_new_nginx", [0, 1])
def test_an_installed_nginx_site_is_updated_around_its_owners_lines(tmp_path, is_new_nginx):
    def updated(text):
        (tmp_path / "site").write_text(text)
        rules = ("-v", f"has_http2_directive={is_new_nginx}", "-f", DEPLOY / "update-nginx.awk")
        return says("awk", *rules, tmp_path / "site")

    own = "    location /chat { # mine }\n        proxy_http_version 1.1;\n    }\n"
    shipped = (DEPLOY / "nginx.conf").read_text("utf-8")
    site = updated(re.sub(".*proxy_http_version.*\n", own, shipped))

    assert own in site
    assert sorted(site.splitlines()) == sorted((updated(shipped) + own).splitlines())
    assert (site.count("http2 on;"), site.count("ssl http2;")) == (
        (1, 0) if is_new_nginx else (0, 2)
    )
    assert updated(site) == site

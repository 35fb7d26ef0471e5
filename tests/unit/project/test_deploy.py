"""The files for servers are correct in the eyes of the programs that read them."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from ppcfetch.settings import PREFIX, Settings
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
        text = unit.read_text("utf-8").replace("/opt/ppcfetch/current/bin/ppcfetch", "/bin/true")
        (tmp_path / unit.name).write_text(text.replace("User=ppcfetch", "User=root"), "utf-8")
    (tmp_path / "ppcfetch-worker@.service").rename(tmp_path / "ppcfetch-worker@bulk.service")

    assert says("systemd-analyze", "verify", "--man=no", *sorted(tmp_path.iterdir())) == ""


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


def test_docker_compose_accepts_its_file(tmp_path: Path) -> None:
    require("Debian's docker-compose", found=shutil.which("docker-compose"))
    shutil.copy(ROOT / "docker-compose.yml", tmp_path)
    (tmp_path / ".env").write_text("".join(f"{name}=any\n" for name in SECRETS))

    says("docker-compose", "--project-directory", tmp_path, "-f", tmp_path / "docker-compose.yml",
         "config", "--quiet", PATH="/usr/bin:/bin")  # fmt: skip


@pytest.mark.parametrize("file", [DEPLOY / "settings", *UNITS.iterdir()], ids=lambda one: one.name)
def test_every_setting_exists(file: Path) -> None:
    named = set(re.findall(rf"{PREFIX}(\w+)=", file.read_text("utf-8")))

    assert {name.lower() for name in named} <= Settings.model_fields.keys()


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

"""An installation can be kept: upgrades show progress, and `doctor` knows the last backup."""

import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from ppcfetch.infrastructure.database import migrate
from ppcfetch.operations.alarms import Alarms, build_alarm_causes
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.settings import load_settings
from ppcfetch.wiring.running_database import running_database
from ppcfetch.wiring.site_security import ensure_secret_key
from ppcfetch.wiring.terminal_alarms import TerminalAlarms
from tests.support.programs import require
from tests.support.source import ROOT
from tests.support.stoppages import stop_checks

pytestmark = pytest.mark.proof


def test_an_upgrade_names_the_space_that_it_needs_and_each_step(commands, empty_database_url):
    *_, before, last_but_one, last = migrate.revisions()
    migrate.upgrade(empty_database_url, to=before)
    commands = replace(commands, database_url=empty_database_url)
    commands.settings["PPCFETCH_BACKUP_DAYS"] = "0"  # The last steps may be breaking ones.

    space, *steps = commands.run("db", "upgrade", "--json").stderr.splitlines()

    takes, needs = map(int, re.findall(r"(\d+) MiB", space))
    assert 0 < takes < needs
    named = [step.partition(":")[0].strip() for step in steps]
    assert named == [f"1 of 2, {last_but_one}", f"2 of 2, {last}"]
    assert commands.run("db", "upgrade").stderr == ""


@pytest.mark.parametrize("leftover", ["", "var/postgres", "var/lock"])
def test_a_backup_from_another_folder_creates_no_database(tmp_path, leftover):
    (tmp_path / leftover).mkdir(parents=True, exist_ok=True)
    before = set(tmp_path.rglob("*"))
    command = [sys.executable, "-m", "ppcfetch", "backup", "copy"]

    result = subprocess.run(
        command, cwd=tmp_path, env={}, capture_output=True, text=True, check=False
    )

    assert f"no database was found in {tmp_path.resolve()}/var/postgres:" in result.stderr
    assert (result.returncode != 0, set(tmp_path.rglob("*"))) == (True, before)


def test_doctor_gives_the_age_of_the_last_backup_that_was_completed(commands, tmp_path):
    commands.settings |= {"PPCFETCH_SOURCE": "google", "PPCFETCH_SOURCE_URL": "http://127.0.0.1:1"}
    assert commands.run("backup", str(tmp_path / "missing" / "file")).exit_code
    assert commands.findings()["backup"]["found"] == "none has been made"

    commands.run("backup", str(tmp_path / "file"))
    assert commands.findings()["backup"]["verdict"] == "good"

    commands.database.run(
        "UPDATE facts SET value = now() - interval '3 days' WHERE name ~ 'backup'"
    )
    found = commands.findings()["backup"]
    assert found["found"] == "the last one was made 3 days ago"
    assert found["verdict"] != "good"


@pytest.mark.parametrize("trouble", ["failed", "overdue"])
def test_a_failed_or_overdue_backup_is_an_alarm(commands, tmp_path, trouble):
    good, bad = str(tmp_path / "file"), str(tmp_path / "missing" / "file")
    commands.run("backup", good)
    assert "alarm" not in commands.findings()

    if trouble == "failed":
        commands.run("backup", bad)
    else:
        commands.database.run(
            "UPDATE facts SET value = now() - interval '49 hours' WHERE name = 'last backup'"
        )

    assert "backup_fails" not in skippable_alarms(commands.database.engine)
    for command in ("status", "doctor"):
        result = commands.run(command)
        assert (result.exit_code, trouble in result.stdout) == (1, True)
    commands.settings["PPCFETCH_BACKUP_DAYS"] = "0"
    found = commands.findings()
    assert ("alarm" in found, found["backup"]["verdict"]) == (False, "good")
    del commands.settings["PPCFETCH_BACKUP_DAYS"]
    commands.run("backup", good)
    assert "alarm" not in commands.findings()


def backup_alarm(commands, folder=None):
    """Return the message of the alarm as a sweep would find it, or None."""
    engine = commands.database.engine
    causes = build_alarm_causes(
        engine, commands.redis.general, lease=timedelta(0), egresses=[], folder=folder
    )
    problem = None if "backup_fails" in skippable_alarms(engine) else causes["backup_fails"]()
    return problem and problem.message


@pytest.mark.quick
def test_a_first_backup_that_fails_is_an_alarm_even_on_a_laptop(commands, tmp_path):
    commands.run("backup", str(tmp_path / "missing" / "file"))

    assert "no such file or directory), and no backup is" in backup_alarm(commands, tmp_path)


@pytest.mark.quick
def test_a_site_with_real_ads_is_told_that_it_has_never_made_a_backup(commands, tmp_path):
    rig = commands.database
    rig.run("INSERT INTO facts VALUES ('kind of ads', 'real')")
    assert backup_alarm(commands) is None, "nothing has been checked"
    rig.write(rig.lease(rig.queued()), last=True)

    rig.run("UPDATE fetches SET finished_at = now() - interval '47 hours'")
    assert backup_alarm(commands) is None
    rig.run("UPDATE fetches SET finished_at = now() - interval '49 hours'")
    assert "more than 2 days, and no backup is on record" in backup_alarm(commands)
    assert "no backup is on record" in backup_alarm(commands, tmp_path), "an embedded one too"
    commands.run("db", "kind", "invented")
    assert backup_alarm(commands) is None


@pytest.mark.parametrize("stream", ["-", "/dev/null"])
def test_a_backup_to_a_stream_counts_once_its_script_says_so(commands, stream):
    commands.run("db", "record-backup", "--failed", "the upload broke off")

    assert commands.run("backup", stream).exit_code == 0
    assert "failed (the upload broke off)" in backup_alarm(commands)

    commands.run("db", "record-backup")
    assert backup_alarm(commands) is None


@pytest.mark.skipif(sys.platform != "linux", reason="the image runs on Linux")
def test_the_image_refuses_a_backup_that_would_vanish_and_raises_the_alarm(commands):
    assert "PPCFETCH_IN_IMAGE=1" in (ROOT / "Dockerfile").read_text("utf-8")
    commands.settings["PPCFETCH_IN_IMAGE"] = "1"

    with TemporaryDirectory(dir="/dev/shm") as in_memory:
        refused = commands.run("backup", f"{in_memory}/nightly")
        assert list(Path(in_memory).iterdir()) == []

    assert "deploy/compose backup FILE" in str(refused.exception)
    assert "deleted with the container" in backup_alarm(commands)
    assert commands.run("backup", "-").exit_code == 0


def test_a_data_folder_hides_its_files_from_git_and_no_others(tmp_path):
    require("git", found=shutil.which("git"))
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    folder = tmp_path / "restored"
    folder.mkdir()
    (folder / "notes").write_text("mine")

    with running_database(load_settings(data_dir=folder)):
        ensure_secret_key(folder)

    status = ["git", "status", "--porcelain", "--untracked-files=all"]
    assert subprocess.check_output(status, cwd=tmp_path, text=True) == "?? restored/notes\n"


@pytest.mark.quick
def test_the_terminal_prints_a_refused_key_once_and_its_end(commands):
    engine, lines = commands.database.engine, []
    lease = timedelta(days=1)
    cause = build_alarm_causes(engine, commands.redis.general, lease=lease, egresses=[])[
        "provider_refuses"
    ]
    alarms = Alarms(engine, {"provider_refuses": cause}, grace_period=lease)
    terminal = TerminalAlarms(commands.database_url, timedelta(0), lines.append)

    stop_checks(engine, "key")
    for _round in range(2):
        alarms.watch()
        terminal.look()
    commands.database.run("UPDATE quota SET refusal = NULL")
    alarms.watch()
    terminal.look()

    began, ended = lines
    assert "correct PPCFETCH_SOURCE_KEY" in began
    assert ended == "Alarm provider_refuses has ended."


@pytest.mark.soak
def test_the_command_of_the_backup_service_writes_the_file_of_its_weekday(commands, tmp_path):
    unit = (ROOT / "deploy/systemd/ppcfetch-backup.service").read_text("utf-8")
    line = re.search("^ExecStart=(.*)", unit, re.MULTILINE)[1].replace("$$", "$").replace("%%", "%")
    line = line.replace("/opt/ppcfetch/current/bin", str(Path(sys.executable).parent))
    environment = {"PPCFETCH_DATABASE_URL": commands.database_url, "PATH": "/usr/bin:/bin"}

    command = shlex.split(line.replace("/var/backups", str(tmp_path)))
    subprocess.run(command, env=environment, cwd=tmp_path, check=True, capture_output=True)

    [file] = tmp_path.glob("ppcfetch-[1-7]")
    assert commands.run("restore", "--check", str(file)).exit_code == 0


@pytest.mark.soak
def test_the_cron_line_of_the_manual_writes_the_file_of_its_weekday(commands, tmp_path):
    manual = (ROOT / "docs/backup.md").read_text("utf-8")
    line = re.search(r"^0 3 \* \* \* (cd .*)", manual, re.MULTILINE)[1]
    line = re.split(r"(?<!\\)%", line)[0].replace("\\%", "%")  # as cron reads it
    for folder in ("ppcfetch", "ppcfetch-backups"):
        (tmp_path / folder).mkdir()
    (tmp_path / "ppcfetch/.venv").symlink_to(sys.prefix)
    (tmp_path / "ppcfetch/.env").write_text(f"PPCFETCH_DATABASE_URL='{commands.database_url}'")
    environment = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin"}

    subprocess.run(["/bin/sh", "-c", line], env=environment, cwd=tmp_path, check=True)

    [file] = tmp_path.glob("ppcfetch-backups/day-[1-7]")
    assert commands.run("restore", "--check", str(file)).exit_code == 0


@pytest.mark.ci_cases("SITE_URL-https://agency.example/ads-True")
@pytest.mark.parametrize(
    ("setting", "value", "is_blocked"),
    [
        ("SITE_URL", "https://ads.agency.example", True),
        ("SITE_URL", "https://agency.example/ads", True),
        ("TRUSTED_HOSTS", "ads.agency.example", True),
        ("SITE_URL", "https://leads.agency.example/ppc", False),
    ],
)
def test_doctor_warns_of_an_address_that_ad_blockers_block(commands, setting, value, is_blocked):
    commands.settings[f"PPCFETCH_{setting}"] = value

    assert ("address" in commands.findings()) is is_blocked


def test_doctor_names_the_line_of_a_servers_settings_that_is_not_read(commands, tmp_path):
    file = tmp_path / "settings"
    file.write_text("# Limits\nPPCFETCH_WINDOW: 9\n")
    commands.settings["PPCFETCH_SETTINGS_FILE"] = str(file)

    assert f"{file}, line 2: PPCFETCH_WINDOW is not read" in commands.run("doctor").stdout


@pytest.mark.parametrize("hosts", ["", "localhost"])
def test_doctor_warns_of_a_site_that_answers_to_any_host_name(commands, hosts):
    commands.settings |= {"PPCFETCH_HOST": "::", "PPCFETCH_TRUSTED_HOSTS": hosts}

    assert ("host names" in commands.findings()) == (not hosts)

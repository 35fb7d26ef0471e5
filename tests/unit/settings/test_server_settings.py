"""A server's settings mean the same to services, commands, the installer and `setup`."""

import ast
import os
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from ppcfetch.cli.setup.settings_file import SettingsFile
from ppcfetch.errors import ConfigurationError
from ppcfetch.settings import check_settings_file, load_settings, server_settings, setting_warnings

AS_SYSTEMD_READS = {
    "Alder Agency <ads@agency.example>": "Alder Agency <ads@agency.example>",
    "  ann@agency.example, ben@agency.example \t": "ann@agency.example, ben@agency.example",
    "a&b;$(c) ${HOME} `d` # e": "a&b;$(c) ${HOME} `d` # e",
    'Ann\'s "first"': 'Ann\'s "first"',
    r"'a\b' 'c' d": r"a\bcd",
    r'"a\n\"\$\\"': 'a\\n"$\\',
    "a,\\\n b\\c\\ ": "a, bc ",
    "'two\nlines'": "two\nlines",
    "Büro\r": "Büro",
}


@pytest.fixture
def file(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("INVOCATION_ID", raising=False)
    for name in [name for name in os.environ if name.startswith("PPCFETCH_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PPCFETCH_SETTINGS_FILE", str(tmp_path / "settings"))
    return tmp_path / "settings"


def reader(*arguments, given="", python=sys.executable):
    command = [python, "-IS", server_settings.__file__, *arguments]
    return subprocess.check_output(command, input=given, encoding="utf-8")


def test_the_reader_has_the_syntax_of_the_oldest_python_that_a_rollback_returns_to():
    """After a rollback to 0.18.0 on Debian 12, Python 3.11 runs the newest copy of the reader."""
    ast.parse(Path(server_settings.__file__).read_text("utf-8"), feature_version=(3, 11))


def test_the_reader_works_on_the_python_of_debian_12(file):
    python = shutil.which("python3.11", path="/usr/bin")
    if not python:
        pytest.skip("the system has no Python 3.11")
    on_debian_12 = partial(reader, python=python)
    file.write_text("export PPCFETCH_PORT=1\n", "utf-8")

    on_debian_12("set", file, "PPCFETCH_HOST", given="Büro")
    on_debian_12("write", "unit", file)

    assert on_debian_12("get", file, "PPCFETCH_HOST").strip() == "Büro"
    assert on_debian_12("run", file, "--", "/bin/sh", "-c", "echo $PPCFETCH_PORT") == "1\n"
    assert "line 1: PPCFETCH_PORT" in on_debian_12("dropped", file)
    assert "Büro" in Path("unit").read_text("utf-8")


@pytest.mark.parametrize(("typed", "value"), AS_SYSTEMD_READS.items())
@pytest.mark.proof
def test_everybody_gets_the_value_that_systemd_would_give(file, typed, value):
    file.write_text(f"; Ann's server\nPPCFETCH_HOST ={typed}\n", "utf-8")
    show = 'printf %s "$PPCFETCH_HOST"'
    reader("write", "unit", file)

    assert reader("run", file, "--", "/bin/sh", "-c", show) == value
    assert subprocess.check_output(["/bin/sh", "-c", f". ./unit; {show}"]).decode() == value
    assert SettingsFile(file).values["host"] == load_settings().host == value


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize(
    "line",
    [
        "PPCFETCH_READERS=signed-in",
        "export PPCFETCH_READERS=signed-in # for now",
        "export ppcfetch_readers='signed-in' # for now",
        "# C:\\\nPPCFETCH_READERS=signed-in",
    ],
)
def test_a_file_from_any_editor_reads_like_a_clean_one(file, line, encoding):
    file.write_text(f"{line}\r\n# Büro\r\n", encoding)

    assert (load_settings().readers, setting_warnings()) == ("signed-in", [])


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ('PPCFETCH_HOST="a', "close its quotes"),
        ('PPCFETCH_HOST="a\nPPCFETCH_READERS="signed-in"', "close its quotes"),
        ("PPCFETCH_HOST=a\\\nPPCFETCH_READERS=signed-in", "remove the backslash"),
        ("PPCFETCH_READERS=signed-in # for now", "give a comment its own line"),
        ("PPCFETCH_READERS=$WHO", "no variable is filled in"),
    ],
)
def test_a_line_that_would_be_misread_is_refused_by_its_number(file, line, said):
    file.write_text(f"# The site\r\n{line}\n")

    with pytest.raises(ConfigurationError, match=f"(?s)settings, line 2: .*{said}"):
        check_settings_file(file)


def test_later_files_override_and_only_the_owner_can_read_the_result(file):
    file.write_text("A=1\nB=1\nC=1\nexport PATH=$PATH:/opt\n")
    file.with_name("site").write_text("B=2\nC=")

    reader("write", unit := file.parent / "run/unit", file, "site", "missing")

    assert unit.read_text() == "A=1\nB=2\nC=\n"
    assert (unit.stat().st_mode | unit.parent.stat().st_mode) & 0o077 == 0


def test_a_line_that_systemd_dropped_does_not_replace_the_secret_key(file):
    file.write_text(f"PPCFETCH_SECRET_KEY={'a' * 32}\nexport PPCFETCH_SECRET_KEY={'b' * 32}\n")

    assert reader("get", file, "PPCFETCH_SECRET_KEY") == "a" * 32
    assert "line 2: PPCFETCH_SECRET_KEY is not read" in setting_warnings()[0]


def test_changing_a_value_keeps_all_other_lines(file):
    file.write_text("export A=1\n# Mine\nA=2\nB=x <y>")

    reader("set", file, "A", given="$3")
    SettingsFile(file).save({"window": "9"})

    assert file.read_text() == 'A="\\$3"\n# Mine\nB=x <y>\nPPCFETCH_WINDOW=9\n'


def test_commands_ignore_a_dot_env_and_warn_of_what_stops_a_service(file):
    file.touch()
    file.with_name(".env").write_text("PPCFETCH_WINDOW=9\n")
    file.with_name("workers").write_text("PPCFETCH_WINDOW=many\n")

    assert load_settings().window == 8
    assert f"workers cannot start: {file.parent}/workers, line 1" in setting_warnings()[0]


def test_a_unit_of_ones_own_is_stopped_if_systemd_has_lost_a_line(file, monkeypatch):
    file.write_text("PPCFETCH_WINDOW=9\nexport PPCFETCH_READERS=signed-in\n")
    monkeypatch.setenv("INVOCATION_ID", "1")
    monkeypatch.setenv("PPCFETCH_WINDOW", "9")

    with pytest.raises(ConfigurationError, match=r"line 2: .*open to strangers"):
        check_settings_file(file)


@pytest.mark.parametrize(
    ("given", "address"),
    [
        ({"host": "0.0.0.0"}, "http://localhost:8123"),  # noqa: S104 - nothing listens
        ({"trusted_hosts": "localhost,127.0.0.1"}, "http://localhost:8123"),
        ({"trusted_hosts": "ppc.example", "https": True}, "https://ppc.example"),
    ],
)
def test_links_have_an_address_that_opens(given, address):
    assert load_settings(port=8123, **given).links_to == address

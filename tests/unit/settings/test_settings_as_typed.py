"""A file of settings as people type and save it is understood, warned of, or refused by line."""

import os
from pathlib import Path

import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.settings import load_settings, setting_warnings

CANARY = "canary-d41d8cd98f00b204"


@pytest.fixture(autouse=True)
def _alone(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    for name in [name for name in os.environ if name.startswith("PPCFETCH_")]:
        monkeypatch.delenv(name)


def read(text, encoding="utf-8"):
    """Load a file in which the text begins on line 3."""
    Path(".env").write_text(f"# Büro: PPCFETCH_READERS is below\n\n{text}\n", encoding)
    return load_settings()


def fill(folder):
    (Path(folder) / "postgres").mkdir(parents=True)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "cp1252"])
@pytest.mark.parametrize(
    "line",
    [
        "PPCFETCH_READERS=signed-in",
        "WHO=signed\nPPCFETCH_READERS=${WHO}${NOWHERE:--in}",
        "export ppcfetch_readers = 'Signed in' # for now\r",
        "PPCFETCH_READERS=\nPPCFETCH_READERS=signed-in\nPPCFETCH_READERS=signed-in",
        "PPCFETCH_READERS=signed-in\nPOSTGRES_DB=ppcfetch-data\nA=${PPCFETCH_READERS}\nPORT=1",
        'PPCFETCH_READERS=signed-in\nPPCFETCH_MAIL_FROM="ppcfetch alarms <ads@shop.example>"',
    ],
)
def test_a_file_reads_like_a_clean_one(line, encoding):
    assert (read(line, encoding).readers, setting_warnings()) == ("signed-in", [])


@pytest.mark.parametrize("typed", ["~/ads", "$HOME/ads", "${HOME}/ads", "'~/ads'", "“~/ads”"])
def test_the_data_folder_is_read_as_a_shell_would(tmp_path, typed):
    assert read(f"PPCFETCH_DATA_DIR={typed}").data_dir == tmp_path / "home/ads"
    assert setting_warnings() == []


@pytest.mark.parametrize(
    ("line", "used"),
    [
        ("PPCFETCH_DATA_DIR=~/ads", "~/ads"),
        ("PPCFETCH_DATA_DIR=$NOWHERE/ads", "$NOWHERE/ads"),
        ("PPCFETCH_DATA_DIR=${NOWHERE}ads", "ads"),
        ("PPCFETCH_DATA_DIR: ~/ads", "var"),
        (f"PPCFETCH_DATABASE_URL: postgresql://me:{CANARY}@host/name", "var"),
    ],
)
def test_a_folder_that_is_in_use_is_kept_with_a_warning(line, used):
    fill(used)
    fill("home/ads")

    assert read(line).data_dir == Path(used)
    (warning,) = setting_warnings()
    assert warning.startswith(".env, line 3: ")
    assert CANARY not in warning


@pytest.mark.parametrize("typed", ["{} {}", "{}; {}", '["{}", "{}"]', "https://{}/,https://{}"])
def test_hosts_are_listed_with_any_separator(typed):
    hosts = typed.format("ppc.example", "[::1]:8000")

    assert read(f"PPCFETCH_TRUSTED_HOSTS={hosts}").trusted_hosts == "ppc.example,[::1]:8000"


@pytest.mark.parametrize(
    ("text", "name", "value", "said"),
    [
        ("PPCFETCH_REQUESTS_PER_DAY=50.000", "requests_per_day", 50, "write 50000"),
        ("PPCFETCH_PREVIEWS=5.000", "previews", 5, "write 5000"),
        ("PPCFETCH_SOURCE: serpapi", "source", None, "is not read"),
        (f"PPCFETCH_SOURCE_KEY:{CANARY}", "source_key", None, "is not read"),
        ("PPCFETCH_READERS: everyone", "readers", None, "is not read"),
        ("PPCFETCH_READERS: signed-in\nPPCFETCH_SOURCE=google", "readers", None, "is not read"),
        ("PPCFETCH_KEEP_JOBS_DAYS: 7", "keep_jobs_days", 30, "is not read"),
        ("PPCFETCH_READERS: signed-in\nPPCFETCH_READERS=signed-in", "readers", "signed-in", "not"),
        ("PPCFETCH_COUNTRIES=US\nPPCFETCH_COUNTRIES=DE", "countries", "DE", "by .env, line 4"),
        ('PPCFETCH_COUNTRIES="US", "DE"', "countries", "", "is not read"),
        ("PPCFETCH_ALARM_URL=https://a.example, https://b.example", "port", 8000, "not a list"),
    ],
)
def test_what_is_merely_odd_keeps_its_reading_and_gets_a_warning(text, name, value, said):
    assert getattr(read(text), name) == value
    (warning,) = setting_warnings()
    assert warning.startswith(".env, line 3: PPCFETCH_")
    assert said in warning
    assert CANARY not in warning


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("PPCFETCH_READERS: signed-in", "open to strangers"),
        ("PPCFETCH_READERS signed-in", "open to strangers"),
        ('PPCFETCH_READERS="signed-in\nPPCFETCH_WORKER_NAME="a"', "open to strangers"),
        ("PPCFETCH_READERS=signed-in\nPPCFETCH_READERS=", "open to strangers"),
        ("PPCFETCH_WORKER_NAME=a PPCFETCH_READERS=signed-in", "open to strangers"),
        ("\u200bPPCFETCH_READERS=signed-in", "open to strangers"),
        ("PPCFETCH_READER=signed-in", "did you mean PPCFETCH_READERS"),
        ("READERS=signed-in", "open to strangers"),
        ("READERS=signed-in\nPPCFETCH_SOURCE=google\nPPCFETCH_PUBLIC=true", "open to strangers"),
        ("set PPCFETCH_REGISTRATION=closed", "open to strangers"),
        ('$env:PPCFETCH_REGISTRATION = "@agency.example"', "open to strangers"),
        ("- PPCFETCH_PUBLIC=false", "open to strangers"),
        ("PPCFETCH_KEEP_FETCHES_DAYS=3.650", "deleted too early"),
        ("PPCFETCH_KEEP_FETCHES_DAYS: 3650", "deleted too early"),
        ("PPCFETCH_PICTURES_MB=5.000", "deleted too early"),
        ("PPCFETCH_DATA_DIR: /srv/ads", "An empty site would start in var"),
        ("PPCFETCH_DATA_DIR=$NOWHERE/ads", "unknown user or variable"),
        (f"PPCFETCH_DATABASE_URL: postgresql://me:{CANARY}@host/name", "An empty site"),
        ("PPCFETCH_DATA_DIR=${NOWHERE}/no-ads", "not set. An empty site would start in /no-ads"),
        ("PPCFETCH_DATA_DIR=ads/$NOWHERE", "unknown user or variable"),
        ("PPCFETCH_READERS=${NOWHERE}", "open to strangers"),
        ("PPCFETCH_PREVIEWS=5,000", "must be a whole number"),
        (f"PPCFETCH_SECRET_KEY={CANARY}", "at least 32"),
        ("PPCFETCH_ALARM_MAIL=ops@shop.example", "also needs PPCFETCH_MAIL_URL"),
    ],
)
def test_what_is_wrong_or_would_do_harm_is_refused_with_file_and_line(text, said):
    with pytest.raises(ConfigurationError, match=rf"\A\.env, line 3: .*{said}") as refused:
        read(text)

    assert CANARY not in str(refused.value)


def test_a_value_in_an_unknown_encoding_is_not_guessed():
    with pytest.raises(ConfigurationError, match=r"\.env is not UTF-8 in line 3"):
        read("PPCFETCH_DATA_DIR=/srv/büro", "cp1252")


@pytest.mark.parametrize(("variable", "port"), [("8002", 8002), ("", 8001)])
def test_a_variable_overrides_the_file_unless_it_is_empty(monkeypatch, variable, port):
    monkeypatch.setenv("PPCFETCH_PORT", variable)

    assert read("PPCFETCH_PORT=8001").port == port


@pytest.mark.parametrize("name", ["SSL_CERT_FILE", "TESSDATA_PREFIX"])
@pytest.mark.parametrize(
    ("typed", "exported", "expected"),
    [
        ("~/own", "", "home/own"),
        ("${HOME}/own", "", "home/own"),
        ("own", "", "own"),
        ("own", "/exported", "/exported"),
    ],
)
def test_a_library_gets_its_path_from_the_file(monkeypatch, *, name, typed, exported, expected):
    monkeypatch.setenv(name, exported)

    read(f"{name}={typed}")

    assert os.environ[name] == str(Path.cwd() / expected)


def test_a_library_gets_its_path_from_the_file_of_a_server(monkeypatch):
    Path("settings").write_text("SSL_CERT_FILE=/etc/office.pem\nOTHER=1\n")
    monkeypatch.setenv("PPCFETCH_SETTINGS_FILE", "settings")
    monkeypatch.setenv("SSL_CERT_FILE", "")
    monkeypatch.delenv("OTHER", raising=False)

    load_settings()

    assert (os.environ["SSL_CERT_FILE"], os.environ.get("OTHER")) == ("/etc/office.pem", None)

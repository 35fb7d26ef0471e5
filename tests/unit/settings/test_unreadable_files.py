"""Settings that cannot be read are an error, and never give way to the demo's defaults."""

import os
from contextlib import contextmanager
from pathlib import Path

import pytest

from ppcfetch.cli.setup.settings_file import SettingsFile
from ppcfetch.errors import ConfigurationError
from ppcfetch.settings import load_settings, server_settings
from ppcfetch.wiring.drill import refuse_in_drill

NOBODY = 65534
ENV_FILE = Path(".env")


@pytest.fixture(autouse=True)
def _own_folder(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PPCFETCH_PORT", raising=False)
    tmp_path.chmod(0o755)
    Path("secrets").mkdir()
    Path("secrets/env").write_text("PPCFETCH_PORT=81\n")


@contextmanager
def locked_out_of(path):
    """Take away the right to use a file or folder, even if the tests run as root."""
    is_root = os.geteuid() == 0
    Path(path).chmod(0)
    if is_root:
        os.setresuid(NOBODY, NOBODY, 0)
    try:
        yield
    finally:
        if is_root:
            os.setresuid(0, 0, 0)
        Path(path).chmod(0o700)


@pytest.mark.parametrize("protected", ["secrets", "secrets/env"])
def test_a_link_to_a_protected_file_is_refused(protected):
    ENV_FILE.symlink_to("secrets/env")
    assert load_settings().port == 81

    with locked_out_of(protected), pytest.raises(ConfigurationError) as caught:
        load_settings()

    assert str(caught.value) == ".env cannot be read: Permission denied"


@pytest.mark.parametrize("target", ["unmounted/env", ".env"])
def test_a_link_that_leads_nowhere_is_refused(target):
    ENV_FILE.symlink_to(target)

    with pytest.raises(ConfigurationError, match=r"\.env cannot be read"):
        load_settings()


def test_a_python_environment_of_that_name_is_ignored():
    ENV_FILE.mkdir()

    assert load_settings().port == 8000


def test_setup_does_not_take_a_protected_file_for_a_missing_one():
    with locked_out_of("secrets"), pytest.raises(ConfigurationError, match="cannot be read"):
        SettingsFile(Path("secrets/env"))


def test_a_server_does_not_start_without_an_override_that_it_cannot_read():
    Path("site.env").write_text("")
    Path("web.env").symlink_to("secrets/env")

    with locked_out_of("secrets"), pytest.raises(PermissionError):
        server_settings._read_variables(["site.env", "web.env"])  # noqa: SLF001


def test_a_protected_data_folder_may_hold_a_drill():
    settings = load_settings().model_copy(update={"data_dir": Path("secrets")})

    with locked_out_of("secrets"), pytest.raises(PermissionError):
        refuse_in_drill(settings)

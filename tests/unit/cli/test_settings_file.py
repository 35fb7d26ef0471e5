"""The file that `ppcfetch setup` writes means the same to ppcfetch and to a shell."""

import subprocess

import pytest

from ppcfetch.cli.setup.settings_file import SettingsFile
from ppcfetch.errors import ConfigurationError


@pytest.mark.parametrize("value", ["a b", "$HOME `id` #&;", "Ann O'Neil <a@b.example>", '~/"ü"'])
def test_a_value_is_read_as_it_was_given(tmp_path, value):
    file = tmp_path / "settings"

    SettingsFile(file).save({"mail_from": value})

    script = '. "$0"; printf %s "$PPCFETCH_MAIL_FROM"'
    assert subprocess.check_output(["sh", "-c", script, file]).decode() == value
    assert SettingsFile(file).values == {"mail_from": value}


@pytest.mark.parametrize("value", ["${HOME}", "a\nb", "a\\b", "'$a'"])
def test_a_value_that_readers_would_disagree_on_is_refused(tmp_path, value):
    with pytest.raises(ConfigurationError, match="PPCFETCH_SOURCE_KEY cannot be saved"):
        SettingsFile(tmp_path / "settings").save({"source_key": value})

    assert not list(tmp_path.iterdir())


def test_only_the_changed_lines_change_also_behind_a_link(tmp_path):
    file, link = tmp_path / "settings", tmp_path / ".env"
    others = "# PPCFETCH_SOURCE=a\nTEXT='two\nPPCFETCH_SOURCE=lines'\nPPCFETCH_PORT = 1 # kept\n\n"
    file.write_text(f"{others}export ppcfetch_source=b\nPPCFETCH_HOST=c\nPPCFETCH_SOURCE=d")
    link.symlink_to(file)

    SettingsFile(link).save({"source": "google", "port": "1", "host": None, "window": "9"})

    assert file.read_text() == f"{others}PPCFETCH_SOURCE=google\nPPCFETCH_WINDOW=9\n"

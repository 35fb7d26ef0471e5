"""The help groups the commands and uses the site's words, and unknown commands get advice."""

import re

import click
import pytest
from click.testing import CliRunner

from ppcfetch.cli import COMMANDS, entry
from tests.unit.project.test_readme import leaves

LEAF_COMMANDS = dict(leaves(entry))


def test_the_help_lists_every_command_once_under_a_heading() -> None:
    output = CliRunner().invoke(entry, ["--help"]).stdout

    assert re.findall(r"^  ([a-z][a-z-]+)  ", output, re.MULTILINE) == list(COMMANDS)
    assert re.search(r"^Check domains and export ads:\n  fetch +Check ", output, re.MULTILINE)
    assert "Maintain the database:\n  db " in output


@pytest.mark.parametrize("name", LEAF_COMMANDS)
def test_a_command_and_its_options_are_explained_in_the_words_of_the_site(name: str) -> None:
    command = LEAF_COMMANDS[name]
    options = [option for option in command.params if isinstance(option, click.Option)]

    for text in (command.help, *(option.help for option in options)):
        assert text
        assert not re.search(r"\b(refresh|fetch|fresh|stale)", re.sub(r"--\S+", "", text.lower()))


@pytest.mark.parametrize(
    ("typed", "suggested"),
    [
        ("check", "fetch DOMAIN"),
        ("start", "up"),
        ("restart", "up"),
        ("serve", "web"),
        ("runserver", "up"),
        ("stop", "cancel JOB"),
        ("retry", "dead retry JOB"),
        ("workers", "status --workers"),
        ("refresh", "fetch DOMAIN"),
        ("list", "jobs"),
        ("chekc", "fetch DOMAIN"),  # codespell:ignore
        ("stauts", "status"),  # codespell:ignore
        ("BACKUP", "backup"),
        ("check_settings", "check-settings"),
    ],
)
def test_an_unknown_command_gets_a_suggestion(typed: str, suggested: str) -> None:
    result = CliRunner().invoke(entry, [typed, "shop.example"])

    assert (result.exit_code, result.stdout) == (2, "")
    assert f"`ppcfetch {suggested}`" in result.stderr


@pytest.mark.parametrize("typed", ["xyzzy", ""])
def test_a_word_that_resembles_no_command_gets_no_suggestion(typed: str) -> None:
    result = CliRunner().invoke(entry, [typed])

    assert result.exit_code == 2
    assert result.stderr.endswith(f"No such command {typed!r}.\n")


def test_shell_completion_does_not_fail_on_an_unknown_command() -> None:
    context = click.Context(entry, resilient_parsing=True)

    assert entry.resolve_command(context, ["check"]) == (None, None, [])

"""The container files use commands and settings that exist."""

import re
from fnmatch import fnmatch
from typing import Any

import click
import pytest
import yaml

from ppcfetch.cli import entry
from ppcfetch.settings import PREFIX, Settings
from tests.support.source import ROOT
from web.help.contents import GUIDE_FOLDER

COMPOSE = (ROOT / "docker-compose.yml").read_text("utf-8")
SERVICES: dict[str, Any] = yaml.safe_load(COMPOSE)["services"]
OURS = {name: service for name, service in SERVICES.items() if service.get("image") == "ppcfetch"}
SETTINGS = {PREFIX + name.upper() for name in Settings.model_fields}
PASSWORDS = {"POSTGRES_PASSWORD", "REDIS_PASSWORD"}


@pytest.mark.parametrize("name", OURS)
def test_every_service_runs_a_command_that_exists(name: str) -> None:
    words = list(OURS[name]["command"])
    command: click.Command = entry
    context = click.Context(command)

    while isinstance(command, click.Group):
        found = command.get_command(context, words.pop(0))
        assert found is not None
        command = found

    command.make_context(name, words)


def test_every_variable_is_a_setting_or_a_password() -> None:
    example = (ROOT / ".env.example").read_text("utf-8")
    named = set(re.findall(r"^#? ?(\w+)=", example, re.MULTILINE))

    assert OURS["web"]["environment"].keys() <= SETTINGS
    assert named <= SETTINGS | PASSWORDS | {"COMPOSE_PROFILES", "PUBLISHED_PORT"}


@pytest.mark.parametrize(
    ("chosen", "rates"),
    [
        ({}, (None, None)),
        ({"source": "emulator"}, (None, None)),
        ({"archive_requests_per_second": 2, "previews_per_second": 3}, (2, 3)),
        ({"source": "google"}, (0.2, 1)),
        ({"source": "google", "archive_emulated": True}, (0.2, 1)),
        ({"source": "google", "source_url": "http://archive:8100"}, (0.2, 1)),
        ({"source": "serpapi"}, (5, 1)),
        ({"archive_emulated": False}, (0.2, 1)),
        ({"archive_url": "https://adstransparency.google.com"}, (0.2, 1)),
        ({"archive_url": "https://gateway.example"}, (0.2, 1)),
    ],
)
def test_only_the_emulator_is_read_without_a_rate_limit(chosen, rates):
    default = OURS["web"]["environment"]["PPCFETCH_ARCHIVE_URL"].partition(":-")[2].rstrip("}")
    settings = Settings(**{"archive_url": default, **chosen})

    assert (settings.requests_per_second, settings.pictures_per_second) == rates


def is_in_build_context(file):
    """Apply `.dockerignore`: the last rule that matches a file or one of its folders decides."""
    path = file.relative_to(ROOT)
    for rule in reversed((ROOT / ".dockerignore").read_text("utf-8").splitlines()):
        if any(fnmatch(part, rule.removeprefix("!")) for part in (path, *path.parents)):
            return rule.startswith("!")
    return True


def test_the_image_is_built_with_the_guides():
    """The image installs the wheel, whose help `tests/e2e/installed_package.py` opens."""
    assert {is_in_build_context(guide) for guide in GUIDE_FOLDER.iterdir()} == {True}
    assert not is_in_build_context(ROOT / "CONTRIBUTING.md")


def test_no_secret_has_a_default() -> None:
    for name in (*PASSWORDS, "PPCFETCH_SECRET_KEY"):
        uses = re.findall(rf"\${{{name}(.*?)}}", COMPOSE)
        assert uses
        assert all(use.startswith(":?") for use in uses)


def test_one_service_builds_each_image_and_none_fills_the_disk_with_logs() -> None:
    built = [service["image"] for service in SERVICES.values() if "build" in service]

    assert sorted(built) == ["ppcfetch", "ppcfetch-emulator"]
    assert all(service["logging"]["options"]["max-size"] for service in SERVICES.values())


@pytest.mark.parametrize("name", ["worker-interactive", "worker-bulk"])
def test_a_worker_is_restarted_only_while_the_database_can_record_its_stop(name):
    assert OURS[name]["depends_on"]["postgres"] == {"condition": "service_healthy", "restart": True}

"""Whatever is wrong with the servers, every command ends with a sentence."""

from collections.abc import Callable

import pytest

from ppcfetch.errors import PpcFetchError
from tests.contract.cli.commands_rig import Commands

COMMANDS = [
    "backup /nowhere/copy", "consumers list", "dead list", "dead retry 1", "doctor", "explain 1",
    "explain shop.example", "export shop.example", "fetch shop.example", "jobs",
    "hide AR00000000000000000001", "mail test ann@mail.example", "pause bulk", "resume bulk",
    "show shop.example", "status", "status --ledger", "status --fetches", "user list", "cancel 1",
]  # fmt: skip


def without_tables(commands: Commands, empty: str) -> None:
    commands.database_url = empty


def without_rights(commands: Commands, _empty: str) -> None:
    commands.database.run("DROP ROLE IF EXISTS nobody_at_all")
    commands.database.run("CREATE ROLE nobody_at_all LOGIN PASSWORD 'nothing'")
    commands.database_url = commands.database_url.replace("?", "?options=-crole%3Dnobody_at_all&")


def without_redis(commands: Commands, _empty: str) -> None:
    commands.redis_url = "redis://127.0.0.1:1/0"


@pytest.mark.quick_cases("without_tables")
@pytest.mark.ci_cases("without_redis", "without_tables")
@pytest.mark.parametrize("spoil", [without_tables, without_rights, without_redis])
def test_no_command_ends_with_a_traceback(
    commands: Commands, empty_database_url: str, spoil: Callable[[Commands, str], None]
) -> None:
    spoil(commands, empty_database_url)
    odd = {}
    for words in COMMANDS:
        result = commands.run(*words.split())
        if not isinstance(result.exception, PpcFetchError | SystemExit | None):
            odd[words] = result.exception

    assert odd == {}

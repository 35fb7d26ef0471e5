"""`ppcfetch fetch` on real servers: what it requests, and what it says if nothing will run."""

import pytest

from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.pool import Pool
from tests.contract.cli.commands_rig import Commands

SHOP = "shop.example"


@pytest.mark.quick_cases("True-options1-1")
@pytest.mark.parametrize(
    ("is_fresh", "options", "jobs"), [(True, [], 2), (True, ["--if-stale"], 1), (False, [], 1)]
)
def test_a_fresh_domain_is_only_read_again_on_request(
    commands: Commands, options: list[str], jobs: int, *, is_fresh: bool
) -> None:
    if is_fresh:
        commands.database.write(commands.database.lease(commands.database.queued(SHOP)), last=True)

    result = commands.run("fetch", SHOP, *options)

    assert (result.exit_code, result.stderr) == (0, "")
    assert ("is fresh: it was last checked" in result.stdout) is bool(options)
    assert ("was requested" in result.stdout) is (not options)
    assert len(commands.json("jobs")) == jobs


@pytest.mark.proof
def test_scripts_and_waiting_users_hear_that_a_domain_is_fresh(commands: Commands) -> None:
    commands.database.write(commands.database.lease(commands.database.queued(SHOP)), last=True)

    waited = commands.run("fetch", SHOP, "--if-stale", "--wait")
    answer = commands.json("fetch", SHOP, "--if-stale")

    assert waited.exit_code == 0
    assert (answer["fetch"], answer["joined"]) == (None, False)
    assert "is fresh" in answer["reason"]


@pytest.mark.proof
def test_a_paused_pool_is_named_on_standard_error(commands: Commands) -> None:
    commands.database.pauses.pause(
        Pool.INTERACTIVE, OperatorAction("ann", AuditAction.PAUSE, "a look")
    )
    commands.database.pauses.pause(Pool.BULK, OperatorAction("bob", AuditAction.PAUSE))

    for result in (commands.run("fetch", SHOP), commands.run("fetch", SHOP, "--json")):
        assert result.exit_code == 0
        assert "The pool interactive is paused since" in result.stderr
        assert "by ann: a look; it waits for: ppcfetch resume interactive" in result.stderr
        assert "bob" not in result.stderr

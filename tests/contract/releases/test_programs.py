"""Every name that a release offered is still there. The lists beside this file may only grow."""

import os
from importlib import import_module
from importlib.metadata import version
from pathlib import Path

from tests.contract.releases import names, python_names
from tests.support.site import ADDRESS, open_test_site

FOLDER = Path(__file__).parent


def released():
    return {line for file in FOLDER.glob("*.names") for line in file.read_text().splitlines()}


def test_commands_settings_routes_keys_columns_and_metrics(database_url, redis_url, tmp_path):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        offered = {
            *names.commands(),
            *names.settings(),
            *names.routes(site.app),
            *names.json_keys(database_url, redis_url, tmp_path),
            *names.of_site(site),
        }
        looked_up = site.visitor().get("/domains?q=bluebird-outdoor.example")

    if os.environ.get("RELEASE"):
        added = sorted(offered - released())
        with (FOLDER / f"{version('ppcfetch')}.names").open("a") as file:
            file.writelines(f"{name}\n" for name in added)
    assert sorted(released() - offered) == []
    assert looked_up.location == ADDRESS


def test_modules_with_their_functions_classes_and_constants():
    if os.environ.get("RELEASE"):
        python_names.record(version("ppcfetch"))
    missing = []
    for name, members in python_names.released().items():
        module = import_module(name)
        missing += [f"{name}.{member}" for member in members if not hasattr(module, member)]

    assert sorted(missing) == []


def test_earlier_keys_have_the_values_that_scripts_expect(commands):
    commands.run("fetch", "shop.example")
    commands.run("pause", "bulk", "--reason", "moving")
    commands.start_worker()

    [job], [consumer] = commands.json("jobs"), commands.json("consumers", "list")

    assert (job["domain"], job["part"], job["part_of"]) == ("shop.example", "all ads", None)
    assert [pool["paused_for"] for pool in commands.json("status")] == [None, "moving"]
    assert isinstance(consumer["incarnation"], int)

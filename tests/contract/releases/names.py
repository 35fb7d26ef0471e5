"""Collect the names that programs rely on, by looking at the product from outside."""

import re
from collections.abc import Iterator

import click

from ppcfetch.cli import entry
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.settings import Settings
from tests.contract.cli.commands_rig import Commands
from tests.support.site import a_fetch

DOMAIN = "shop.example"
_KILL_JOBS = "UPDATE jobs SET state = 'dead', finished_at = now(), error = 'broken'"


def commands(command=entry, path="ppcfetch"):
    """Yield all commands with their flags, choices and variables."""
    yield f"command {path}"
    for parameter in command.params:
        is_option = isinstance(parameter, click.Option)
        for flag in parameter.opts if is_option else ["ARGUMENT"]:
            yield f"command {path} {flag}"
            for choice in getattr(parameter.type, "choices", ()):
                yield f"command {path} {flag} {choice}"
        if parameter.envvar:
            yield f"setting {parameter.envvar}"
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from commands(command.get_command(context, name), f"{path} {name}")


def settings():
    yield from (f"setting PPCFETCH_{name.upper()}" for name in Settings.model_fields)
    yield "setting PPCFETCH_USER_PASSWORD"  # `user add` reads it, but has no option for it.


def routes(app):
    for rule in app.url_map.iter_rules():
        paths = [rule.rule]
        if choice := re.search(r"<any\((.*?)\):\w+>", rule.rule):
            paths = [rule.rule.replace(choice[0], one) for one in re.findall(r"\w+", choice[1])]
        for method in rule.methods - {"HEAD", "OPTIONS"}:
            yield from (f"route {method} {re.sub('<.*?>', '*', path)}" for path in paths)


def of_site(site):
    """Yield the fields of the API, the columns of downloads and the metrics."""
    browser = site.signed_in()
    api = browser.get("/api/v1/openapi.json").json
    for name, schema in api["components"]["schemas"].items():
        for field in [*schema.get("properties", ()), *schema.get("enum", ())]:
            yield f"api {name}.{field}"
    for path, operations in api["paths"].items():
        for operation in operations.values():
            yield from (f"api {path} {one['name']}" for one in operation.get("parameters", ()))
    site.run("INSERT INTO lists (user_id, name) SELECT min(id), 'Clients' FROM users")
    [(number,)] = site.run("SELECT id FROM lists")
    site.store(a_fetch(domain=DomainName(DOMAIN)))
    for name, path in {
        "ads": f"/domains/{DOMAIN}/ads.csv",
        "list": f"/lists/{number}/domains.csv",
        "watchlist": "/watch.csv",
    }.items():
        response = browser.get(path)
        assert response.status_code == 200, path
        header = response.data.decode("utf-8-sig").splitlines()[0].split(",")
        yield from (f"column {name} {place:02} {column}" for place, column in enumerate(header, 1))
    metrics = site.services.read_metrics().decode()
    yield from (f"metric {found}" for found in re.findall(r"(?m)^# TYPE (.*)", metrics))


def json_keys(command_line: Commands) -> Iterator[str]:
    """Yield the keys of the commands whose JSON the manual shows."""
    command_line.run("fetch", DOMAIN)
    command_line.database.run(_KILL_JOBS)
    [job] = command_line.json("dead", "list")
    yield from (f"json dead list: {key}" for key in job)

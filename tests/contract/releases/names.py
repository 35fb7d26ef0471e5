"""Collect the names that programs rely on, by looking at the product from outside."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import click
import psycopg
from click.testing import CliRunner
from redis import Redis

from ppcfetch.cli import entry
from ppcfetch.settings import Settings
from tests.support.waiting import wait_until

ANSWER = Path(__file__).parents[3] / "fixtures/answers/hostile-names.json"
DOMAIN = "shop.example"
EMAIL = "zoe@mail.example"
END = """
UPDATE jobs SET state = 'dead', finished_at = now(), error = 'broken' WHERE state = 'queued';
UPDATE fetches SET state = 'failed', finished_at = now(), total_lower = 1, total_upper = 2
"""
WHILE_QUEUED = (
    "db upgrade",
    f"fetch {DOMAIN}",
    "pause bulk",
    "status",
    "status --egresses",
    "status --fetches",
    "resume bulk",
    "doctor",
    "jobs",
    f"explain {DOMAIN}",
    f"show {DOMAIN}",
    "consumers list",
    "consumers remove bulk.1",
    f"user add {EMAIL}",
    "user list",
    *(f"user {verb} {EMAIL}" for verb in ("password", "operator", "disable", "enable")),
    f"user delete {EMAIL} --yes",
)
WHEN_DEAD = (
    "dead list",
    "dead discard {job} --reason=old",
    "dead show {job}",
    "dead retry {job}",
    "import {folder}/list.txt",
    "backup {folder}/backup",
)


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
    return (f"setting PPCFETCH_{name.upper()}" for name in Settings.model_fields)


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


def json_keys(database_url, redis_url, folder):
    """Follow a job to its death with `--json`, and yield the keys of what the commands print."""
    runner = CliRunner(env={"PPCFETCH_DATABASE_URL": database_url, "PPCFETCH_REDIS_URL": redis_url})
    (folder / "list.txt").write_text("other.example\nwrong..example\n")

    def run(line, **values):
        arguments = [word.format(**values) for word in line.split()]
        result = runner.invoke(entry, [*arguments, "--json"], input="nine calm herons\n" * 2)
        printed = json.loads(result.stdout.splitlines()[-1]) if result.stdout else None
        name = " ".join(word for word in line.split() if re.fullmatch("[a-z-]+", word))
        return [f"json {name}: {key}" for key in keys(printed)]

    with (
        Redis.from_url(redis_url) as redis,
        psycopg.connect(database_url.replace("+psycopg", ""), autocommit=True) as database,
        ThreadPoolExecutor(1) as beside,
    ):
        redis.xgroup_create("{ppcfetch}:bulk", "workers", "0", mkstream=True)
        redis.xgroup_createconsumer("{ppcfetch}:bulk", "workers", "bulk.1")
        for line in WHILE_QUEUED:
            yield from run(line)
        redis.flushall()
        yield from run("status --ledger")
        waiting = beside.submit(run, "fetch waited.example --wait")
        wait_until(
            lambda: database.execute("SELECT FROM fetches").rowcount == 2,
            describe="the second fetch is stored",
        )
        database.execute(END)
        yield from waiting.result()
        (job,) = database.execute("SELECT min(id) FROM jobs").fetchone()
        for line in WHEN_DEAD:
            yield from run(line, job=job, folder=folder)
    read = runner.invoke(entry, ["archive", "read", str(ANSWER)]).stdout.splitlines()[0]
    yield from (f"json archive read: {key}" for key in keys(json.loads(read)))


def keys(value, path=""):
    if isinstance(value, list):
        for item in value:
            yield from keys(item, f"{path}[]")
    elif isinstance(value, dict):
        for name, item in value.items():
            yield f"{path}.{name}"
            yield from keys(item, f"{path}.{name}")

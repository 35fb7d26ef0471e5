"""Detect settings on which the site and the workers must agree, but do not.

Each process records its values at start-up, and `ppcfetch doctor` compares them.
"""

import json
from collections.abc import Iterator, Mapping

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import write_fact
from ppcfetch.infrastructure.database.sql import run_sql

type Values = Mapping[str, object]
"""Setting values, keyed by environment variable."""

_FACT_PREFIX = "settings of "
_UNUSED_BY_COMMANDS = frozenset({"PPCFETCH_ASK_ABOVE_PAGES"})
"""Not compared for CLI commands: the default depends on the source of ads, which a command need not
have configured."""


def record_shared_settings(engine: Engine, who: str, values: Values) -> None:
    """Record the start-up settings of `who`, the site or a worker. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.begin() as connection:
        write_fact(connection, _FACT_PREFIX + who, json.dumps(dict(values)))


def differing_settings(engine: Engine, ours: Values) -> Iterator[str]:
    """Yield a description of each setting whose value differs between processes.

    `ours` are the running command's settings. Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.connect() as connection:
        settings_query = t"""
            SELECT name, value FROM facts WHERE starts_with(name, {_FACT_PREFIX}) ORDER BY name
        """
        rows = run_sql(connection, settings_query).all()
    by_process = {row.name.removeprefix(_FACT_PREFIX): json.loads(row.value) for row in rows}
    by_process["this command"] = {
        name: value for name, value in ours.items() if name not in _UNUSED_BY_COMMANDS
    }
    for name in ours:
        values = {who: stored[name] for who, stored in by_process.items() if name in stored}
        if len({str(value) for value in values.values()}) > 1:
            listing = ", ".join(f"{value} for {who}" for who, value in values.items())
            yield f"{name} is {listing}"

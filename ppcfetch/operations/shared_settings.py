"""Settings that site and workers must share, as each of them last started."""

import json
from collections.abc import Iterator, Mapping

from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translated

Values = Mapping[str, object]
"""Settings by their names in the environment."""

_PREFIX = "settings of "
_UNUSED_BY_COMMANDS = frozenset({"PPCFETCH_ASK_ABOVE_PAGES"})
"""Its default follows the source, which a command beside a running site need not be told."""

_NOTE = text("""
INSERT INTO facts (name, value) VALUES (:name, :values)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_READ = text("SELECT name, value FROM facts WHERE starts_with(name, :prefix) ORDER BY name")


def note_settings(engine: Engine, who: str, values: Values) -> None:
    """Keep what the site or a worker started with. Raises: DatabaseUnavailable."""
    with translated(), engine.begin() as connection:
        connection.execute(_NOTE, {"name": f"{_PREFIX}{who}", "values": json.dumps(dict(values))})


def differing_settings(engine: Engine, ours: Values) -> Iterator[str]:
    """Yield a clause for each setting of which processes have different values.

    `ours` are those of this command. Raises: DatabaseUnavailable.
    """
    with translated(), engine.connect() as connection:
        rows = connection.execute(_READ, {"prefix": _PREFIX}).all()
    by_process = {row.name.removeprefix(_PREFIX): json.loads(row.value) for row in rows}
    by_process["this command"] = {
        name: value for name, value in ours.items() if name not in _UNUSED_BY_COMMANDS
    }
    for name in ours:
        values = {who: known[name] for who, known in by_process.items() if name in known}
        if len(set(map(str, values.values()))) > 1:
            yield f"{name} is {', '.join(f'{value} for {who}' for who, value in values.items())}"

"""Several reads that all see the database as it was at one moment.

Nothing changes within a snapshot, so no fact needs to be read twice. The news, the charts and the
offers of a list's page all need the verdicts on Oak's advertisers. If their reader is decorated
with `once_per_snapshot`, the first section reads them, and the others get the same result.
"""

from collections.abc import Callable, Collection, Hashable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from typing import Any, Concatenate

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import is_read_only, translate_db_errors

_FACTS_OPTION = "ppcfetch_facts"
"""The name of the execution option that holds what a snapshot has read."""
_NO_FACT = object()

type _Reader[K, V, **P] = Callable[Concatenate[Connection, Collection[K], P], Mapping[K, V]]


@contextmanager
def snapshot(engine: Engine) -> Iterator[Connection]:
    """Yield a read-only connection whose statements all see the database as the first one saw it.

    Raises: DatabaseUnavailable.
    """
    options: dict[str, Any] = {_FACTS_OPTION: {}}
    if not is_read_only(engine):
        options |= {"isolation_level": "REPEATABLE READ", "postgresql_readonly": True}
    with translate_db_errors(), engine.connect() as connection:
        yield connection.execution_options(**options)


def once_per_snapshot[K: Hashable, V, **P](read: _Reader[K, V, P]) -> _Reader[K, V, P]:
    """Make a function that reads facts by key skip the keys that its snapshot has already read.

    A key's fact must not depend on the other keys, and callers must not modify it. The function's
    further arguments must be hashable. It is never called without keys. Outside a snapshot, the
    data may change, so every call reads all its keys.
    """

    @wraps(read)
    def read_missing(
        connection: Connection, keys: Collection[K], /, *args: P.args, **options: P.kwargs
    ) -> Mapping[K, V]:
        facts_by_reader = connection.get_execution_options().get(_FACTS_OPTION, {})
        facts = facts_by_reader.setdefault((read, args, *options.items()), {})
        missing = {key: _NO_FACT for key in keys if key not in facts}
        if missing:
            facts |= missing | dict(read(connection, list(missing), *args, **options))
        return {key: facts[key] for key in keys if facts[key] is not _NO_FACT}

    return read_missing

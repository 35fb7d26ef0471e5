"""Load and run a package's Lua scripts, each prefixed with its prelude. Each script is atomic."""

from collections.abc import Mapping, Sequence
from functools import cache
from importlib.resources import files
from typing import Any

from redis import Redis

from ppcfetch.infrastructure.redis.connections import translate_redis_errors

PRELUDE = "prelude.lua"
QUEUE_SCRIPTS = "ppcfetch.queue.redis"
RATE_LIMIT_SCRIPTS = "ppcfetch.archive.rate_limit"
"""Packages that have a folder of scripts."""

type Argument = str | bytes | int | float


class Scripts:
    """The scripts of a package, registered on a client by file name without `.lua`."""

    def __init__(self, client: Redis, package: str) -> None:
        sources = _read_sources(package)
        self._scripts = {name: client.register_script(lua) for name, lua in sources.items()}

    def run(self, script: str, keys: Sequence[str], arguments: Sequence[Argument] = ()) -> Any:
        """Return the reply of a script. Raises: StreamUnavailable."""
        with translate_redis_errors():
            return self._scripts[script](keys=list(keys), args=list(arguments))


@cache
def _read_sources(package: str) -> Mapping[str, str]:
    folder = files(package) / "scripts"
    prelude = (folder / PRELUDE).read_text(encoding="utf-8")
    return {
        file.name.removesuffix(".lua"): prelude + file.read_text(encoding="utf-8")
        for file in folder.iterdir()
        if file.name.endswith(".lua") and not file.name.startswith(".") and file.name != PRELUDE
    }

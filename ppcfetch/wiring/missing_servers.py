"""Fetch from conda-forge each server that `ppcfetch up` would otherwise take from a wheel.

`make run` and `make setup` run this module first, if micromamba is on the PATH.
"""

from contextlib import suppress

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.embedded import choice
from ppcfetch.settings import load_settings


def _main() -> None:
    settings = load_settings()
    has_postgres = any(
        choice.is_open_to_postgres(server.program) for server in choice.postgres_candidates()
    )
    choice.fetch_from_conda_forge(
        database=settings.database_url is None and not has_postgres,
        stream=settings.redis_url is None and not choice.stream_candidates(),
    )


if __name__ == "__main__":
    # The command that follows explains a wrong setting, and Ctrl-C also stops make itself.
    with suppress(ConfigurationError, KeyboardInterrupt):
        _main()

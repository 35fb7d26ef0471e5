"""Install from conda-forge each server that `ppcfetch up` would otherwise take from a wheel.

`make run` and `make setup` run this module first, if micromamba is installed.
"""

from contextlib import suppress

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import choice
from ppcfetch.settings import load_settings


def _main() -> None:
    settings = load_settings()
    database = choice.database_server(settings.data_dir)
    stream = choice.stream_server(settings.data_dir)
    choice.fetch_from_conda_forge(
        database=settings.database_url is None and database.falls_back_on_wheel(),
        stream=settings.redis_url is None and stream.falls_back_on_wheel(),
    )


if __name__ == "__main__":
    # The command that follows explains a wrong setting or folder, and Ctrl-C also stops make.
    with suppress(ConfigurationError, OSError, KeyboardInterrupt):
        _main()

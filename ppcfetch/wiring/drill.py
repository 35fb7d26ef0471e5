"""Keep a copy that was restored for a drill from reaching anybody.

Checks, previews and notifications are jobs, which workers hold (`fetching.refresh.postgres.hold`).
Mail about accounts waits in its queue. Whatever else opens a connection to the outside must ask
first: alarms, the certificate check, the verifier, the reading of a provider's account, the
question to the mail server about an address, and commands.
"""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

from ppcfetch.archive.postgres.country import country_of_checks
from ppcfetch.archive.postgres.origin import Origin, read_origin, require_same_country
from ppcfetch.errors import NotAllowedNow, PpcFetchError
from ppcfetch.infrastructure.database.engine import Engine, maintenance_engine, translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.settings import Settings
from ppcfetch.wiring.connections import make_database_alarm

_SILENCE = timedelta(seconds=5)


def refuse_in_drill(settings: Settings) -> None:
    """Stop a command that would send or ask something. Raises: NotAllowedNow in a drill.

    Such commands need no database, so a database that is missing, empty or down stops nothing.
    """
    _read_unless_drill(settings)


def settings_for_searches(settings: Settings) -> Settings:
    """Return a command's settings with the country of its database, if there is one to read.

    Raises: NotAllowedNow in a drill; ConfigurationError if the settings name another country.
    """
    country = _read_unless_drill(settings)
    require_same_country(country, settings.only_country or country)
    return settings.model_copy(update={"only_country": country})


def _read_unless_drill(settings: Settings) -> str | None:
    """Return the country that checks would search in. Raises: NotAllowedNow in a drill."""
    from ppcfetch.wiring.local_stack import running_database  # noqa: PLC0415 - only for commands

    origin, country = Origin(), settings.only_country
    if settings.database_url is None and not (settings.data_dir / "postgres").is_dir():
        return country
    with (
        suppress(PpcFetchError),
        running_database(settings) as url,
        translated(),
        maintenance_engine(url, silence=_SILENCE).connect() as connection,
    ):
        origin = read_origin(connection)
        country = country_of_checks(connection, country)
    if origin.drill:
        raise NotAllowedNow(origin.warning)
    return country


def watch_database(
    engine: Engine, redis: Connections, settings: Settings
) -> Callable[[str | None], None]:
    """Return the `note` of the alarm for an unavailable database, which a drill never raises.

    An unavailable database cannot say what it is, so the process goes by the last answer.
    """
    alarm = make_database_alarm(redis, settings)
    was_drill, must_ask = False, True

    def note(problem: str | None) -> None:
        nonlocal was_drill, must_ask
        if problem:
            must_ask = True  # Another database may come back under the same address.
        elif must_ask:
            with suppress(PpcFetchError):
                was_drill = must_ask = is_drill(engine)
        if not was_drill:
            alarm.note(problem)

    note(None)
    return note

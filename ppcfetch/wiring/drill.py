"""Stop a drill from contacting the outside world.

A *drill* is a rehearsal of disaster recovery: `ppcfetch restore --drill` makes a copy of the site
that must not, for example, e-mail real users or spend paid searches.

Workers suspend all jobs in a drill (`checks.lifecycle.postgres.auto_pause`), and account e-mails
stay queued. Any other code that connects to the outside must test for a drill first: alarms, the
certificate check, the archive verifier, provider account queries, e-mail address probes and
commands.
"""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

from ppcfetch.archive.postgres.country import country_of_checks
from ppcfetch.archive.postgres.origin import DataOrigin, read_origin, require_same_country
from ppcfetch.errors import NotAllowedNow, PpcFetchError
from ppcfetch.infrastructure.database.engine import Engine, maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.settings import Settings
from ppcfetch.settings.server_settings import is_present
from ppcfetch.wiring.connections import make_database_alarm

_DATABASE_TIMEOUT = timedelta(seconds=5)


def refuse_in_drill(settings: Settings) -> None:
    """Raise NotAllowedNow in a drill. Call this before a command contacts an outside server.

    Such commands need no database, so they may proceed if it is missing, empty or down.
    """
    _read_country_unless_drill(settings)


def settings_for_searches(settings: Settings) -> Settings:
    """Return the settings with `only_country` taken from the database, if that is readable.

    Raises: NotAllowedNow in a drill; ConfigurationError if the settings name another country.
    """
    country = _read_country_unless_drill(settings)
    require_same_country(country, settings.only_country or country)
    return settings.model_copy(update={"only_country": country})


def _read_country_unless_drill(settings: Settings) -> str | None:
    """Return the country to search in, or None for all. Raises: NotAllowedNow in a drill."""
    from ppcfetch.wiring.running_database import running_database  # noqa: PLC0415 - only for commands

    origin, country = DataOrigin(), settings.only_country
    if settings.database_url is None and not is_present(settings.data_dir / "postgres"):
        return country
    with (
        suppress(PpcFetchError),
        running_database(settings) as url,
        translate_db_errors(),
        maintenance_engine(url, silence=_DATABASE_TIMEOUT).connect() as connection,
    ):
        origin = read_origin(connection)
        country = country_of_checks(connection, country)
    if origin.drill:
        raise NotAllowedNow(origin.warning)
    return country


def database_alarm_callback(
    engine: Engine, redis: Connections, settings: Settings
) -> Callable[[str | None], None]:
    """Return a callback that updates the "database unavailable" alarm, except in a drill.

    The callback takes the current problem, or None if the database works. During an outage, it
    relies on the last known drill status.
    """
    alarm = make_database_alarm(redis, settings)
    was_drill, must_recheck = False, True

    def report(problem: str | None) -> None:
        nonlocal was_drill, must_recheck
        if problem:
            must_recheck = True  # A different database may come back at the same URL.
        elif must_recheck:
            with suppress(PpcFetchError):
                # Keep checking during a drill, because the copy may go live.
                was_drill = must_recheck = is_drill(engine)
        if not was_drill:
            alarm.record(problem)

    report(None)
    return report

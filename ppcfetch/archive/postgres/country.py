"""The only country whose ads a database holds. Without that fact, it holds those of all countries.

After a change of country, stored ads would seem to be taken down, and others to return. So the
first check makes the choice final. A worker reads the country after it has leased a job, and nobody
can choose while a job is leased, so no check mixes two countries.
"""

from sqlalchemy import Connection, text

_READ = text("SELECT value FROM facts WHERE name = 'only country'")

# A check that only waits has read nothing yet, and the emulator's "no ads" means nothing.
_HAS_HAD_CHECK = text("""
SELECT EXISTS (SELECT FROM domains WHERE ads > 0)
    OR EXISTS (SELECT FROM jobs WHERE state = 'running')
    OR EXISTS (SELECT FROM domains WHERE checked_at IS NOT NULL)
        AND NOT EXISTS (SELECT FROM facts WHERE name = 'kind of ads' AND value = 'invented')
""")

_STOP_LEASING = text("LOCK TABLE jobs IN EXCLUSIVE MODE")

# Older releases would search in all countries.
_SET = text("""
WITH raised AS (
    UPDATE facts SET value = '{"version": "0.11.0", "revision": "0073"}'
    WHERE CASE WHEN name = 'oldest release' THEN CAST(value AS json) ->> 'revision' < '0073' END
)
INSERT INTO facts (name, value) VALUES ('only country', :country)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_UNSET = text("""
WITH lowered AS (
    UPDATE facts SET value = '{"version": "0.9.0", "revision": "0068"}'
    WHERE CASE WHEN name = 'oldest release' THEN CAST(value AS json) ->> 'revision' = '0073' END
)
DELETE FROM facts WHERE name = 'only country'
""")


def read_only_country(connection: Connection) -> str | None:
    """Return the ISO code of the database's country; None for all countries."""
    code: str | None = connection.scalar(_READ)
    return code


def is_country_final(connection: Connection) -> bool:
    """Return whether a check has stored a result, or a running job may be about to."""
    return bool(connection.scalar(_HAS_HAD_CHECK))


def country_of_checks(connection: Connection, setting: str | None) -> str | None:
    """Return the country that the database has once a worker with this setting has started."""
    return read_only_country(connection) or (None if is_country_final(connection) else setting)


def choose_country(connection: Connection, code: str | None, *, replaces: bool) -> str | None:
    """Give the database a country, or None for all, unless it is too late. Return its country.

    An earlier choice of a country stays unless `replaces` is true.
    """

    def may_change() -> bool:
        stored = read_only_country(connection)
        return stored != code and (replaces or not stored) and not is_country_final(connection)

    if may_change():  # A database in use is never locked.
        connection.execute(_STOP_LEASING)
        if may_change():
            connection.execute(_SET if code else _UNSET, {"country": code})
    return read_only_country(connection)

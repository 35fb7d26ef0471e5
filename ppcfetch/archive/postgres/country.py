"""Stores the country, if any, to which all of a database's ads are restricted.

After a change of country, some stored ads would seem to be taken down and others to return. So the
first check (a download of a domain's ads) makes the choice final. No check mixes two countries: a
worker reads the country after leasing a job, and the country cannot change while a job is leased.
"""

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.facts import delete_fact, read_fact, write_fact
from ppcfetch.infrastructure.database.sql import run_sql


def read_only_country(connection: Connection) -> str | None:
    """Return the ISO code of the database's country; None for all countries."""
    return read_fact(connection, "only country")


def is_country_final(connection: Connection) -> bool:
    """Return whether a check has stored a result, or a running job may be about to."""
    query = t"""
        SELECT EXISTS (SELECT FROM domains WHERE ads > 0)
            -- A queued check does not count, because it has read nothing yet.
            OR EXISTS (SELECT FROM jobs WHERE state = 'running')
            -- A check that found no ads counts too, unless it only asked the demo emulator.
            OR (
                EXISTS (SELECT FROM domains WHERE checked_at IS NOT NULL)
                AND NOT EXISTS (SELECT FROM facts WHERE name = 'kind of ads' AND value = 'invented')
            )
    """
    return bool(run_sql(connection, query).scalar())


def country_of_checks(connection: Connection, setting: str | None) -> str | None:
    """Return the country that the database has once a worker with this setting has started."""
    if stored := read_only_country(connection):
        return stored
    return None if is_country_final(connection) else setting


def choose_country(connection: Connection, code: str | None, *, replaces: bool) -> str | None:
    """Set the country (None for all) unless it is final, and return the country now in effect.

    A previously chosen country is overwritten only if `replaces` is true.
    """

    def may_change() -> bool:
        current = read_only_country(connection)
        return current != code and (replaces or not current) and not is_country_final(connection)

    if may_change():  # Test before locking, so that a database in use is never locked.
        run_sql(connection, t"LOCK TABLE jobs IN EXCLUSIVE MODE")  # No job can be leased now.
        if may_change():
            if code:
                write_fact(connection, "only country", code)
            else:
                delete_fact(connection, "only country")
    return read_only_country(connection)

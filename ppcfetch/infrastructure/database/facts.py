"""Read and write the key-value table `facts`, in the caller's transaction.

`migrations/facts.md` lists the names. Every value is text.
"""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


def upsert_fact_sql(name: Template, value: Template) -> Template:
    """Return a statement that stores a fact. Both arguments are SQL, such as `now()`."""
    return t"""
        INSERT INTO facts (name, value) VALUES ({name}, {value})
        ON CONFLICT (name) DO UPDATE SET value = excluded.value
    """


def read_fact(connection: Connection, name: str) -> str | None:
    """Return a fact's value, or None if the fact is missing."""
    query = t"SELECT value FROM facts WHERE name = {name}"
    return run_sql(connection, query).scalars().one_or_none()


def write_fact(connection: Connection, name: str, value: str) -> None:
    """Add a fact, or replace its value."""
    run_sql(connection, upsert_fact_sql(t"{name}", t"{value}"))


def write_fact_if_changed(connection: Connection, name: str, value: str) -> None:
    """Like `write_fact`, but leave no dead row version behind if the value is the same."""
    upsert = upsert_fact_sql(t"{name}", t"{value}")
    run_sql(connection, t"{upsert} WHERE facts.value <> excluded.value")


def write_fact_if_missing(connection: Connection, name: str, value: str) -> None:
    """Add a fact, unless it already has a value."""
    query = t"""
        INSERT INTO facts (name, value) VALUES ({name}, {value}) ON CONFLICT (name) DO NOTHING
    """
    run_sql(connection, query)


def delete_fact(connection: Connection, name: str) -> str | None:
    """Delete a fact and return its value, or None if the fact was missing."""
    query = t"DELETE FROM facts WHERE name = {name} RETURNING value"
    return run_sql(connection, query).scalars().one_or_none()

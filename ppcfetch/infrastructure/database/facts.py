"""Read and write the key-value table `facts`, in the caller's transaction.

`migrations/facts.md` lists the names. Every value is text.
"""

from sqlalchemy import Connection, text


def upsert_fact_sql(name: str, value: str) -> str:
    """Return a statement that stores a fact. Both arguments are SQL, such as `now()`."""
    return f"""
INSERT INTO facts (name, value) VALUES ({name}, {value})
ON CONFLICT (name) DO UPDATE SET value = excluded.value
"""  # noqa: S608 -- our own text


_SELECT = text("SELECT value FROM facts WHERE name = :name")
_UPSERT = text(upsert_fact_sql(":name", ":value"))
_UPSERT_IF_CHANGED = text(f"{_UPSERT.text} WHERE facts.value <> excluded.value")
_INSERT_IF_MISSING = text("""
INSERT INTO facts (name, value) VALUES (:name, :value) ON CONFLICT (name) DO NOTHING
""")
_DELETE = text("DELETE FROM facts WHERE name = :name RETURNING value")


def read_fact(connection: Connection, name: str) -> str | None:
    """Return a fact's value, or None if the fact is missing."""
    return connection.scalars(_SELECT, {"name": name}).one_or_none()


def write_fact(connection: Connection, name: str, value: str) -> None:
    """Add a fact, or replace its value."""
    connection.execute(_UPSERT, {"name": name, "value": value})


def write_fact_if_changed(connection: Connection, name: str, value: str) -> None:
    """Like `write_fact`, but leave no dead row version behind if the value is the same."""
    connection.execute(_UPSERT_IF_CHANGED, {"name": name, "value": value})


def write_fact_if_missing(connection: Connection, name: str, value: str) -> None:
    """Add a fact, unless it already has a value."""
    connection.execute(_INSERT_IF_MISSING, {"name": name, "value": value})


def delete_fact(connection: Connection, name: str) -> str | None:
    """Delete a fact and return its value, or None if the fact was missing."""
    return connection.scalars(_DELETE, {"name": name}).one_or_none()

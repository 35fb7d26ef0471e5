"""Events that are stored directly, for tests of their readers."""

from sqlalchemy import text

from ppcfetch.days import archive_day
from tests.support.past import ago


def store_event(engine, domain, kind, *, days_ago=0, **columns):
    """Store news that happened and became known so many days ago, and its domain."""
    moment = ago(days_ago)
    row = {"domain": str(domain), "kind": str(kind), "day": archive_day(moment), "known_at": moment}
    row |= {"fetch_id": 1, "ads": 1, **columns}
    names, values = ", ".join(row), ", ".join(f":{name}" for name in row)
    with engine.begin() as connection:
        connection.execute(text("INSERT INTO domains VALUES (:domain) ON CONFLICT DO NOTHING"), row)
        connection.execute(text(f"INSERT INTO events ({names}) VALUES ({values})"), row)  # noqa: S608

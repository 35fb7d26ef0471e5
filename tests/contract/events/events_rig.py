"""Checks on chosen days, and the events that they leave."""

from datetime import datetime, timedelta

from sqlalchemy import text

from ppcfetch.checks.lifecycle.postgres.ends import JOB_HOOKS
from ppcfetch.days import PACIFIC
from ppcfetch.queue.postgres.kinds import cancel
from ppcfetch.text.folding import wording_key
from tests.contract.pages_rig import ad, fetched, lease_of, page, rows, walk
from tests.support.wordings import judge_now

SHOES = "shoes.example"


class Shop:
    """A domain whose days are numbered: 0 is today, and -1 yesterday."""

    def __init__(self, engine):
        self.engine = engine
        self._today = datetime.now(PACIFIC).replace(hour=0, minute=0, second=0, microsecond=0)
        self._seen = 0

    def at(self, day):
        return None if day is None else self._today + timedelta(days=day)

    def ad(self, number, first, last, by="AR01", **values):
        shown = {"first_shown": self.at(first), "last_shown": self.at(last)}
        return ad(number, advertiser_id=by, **shown, **values)

    def check(self, day, *ads):
        return fetched(self.engine, *ads, at=self.at(day))

    def check_halfway(self, *ads):
        lease = lease_of(self.engine)
        walk(self.engine, lease, [page(*ads)])
        with self.engine.begin() as connection:
            cancel(connection, [lease.job.id], JOB_HOOKS)

    def run(self, statement, **values):
        with self.engine.begin() as connection:
            connection.execute(text(statement), values)

    def says(self, headline, *numbers, in_picture=None):
        """Store what some ads say. `in_picture` names the screenshot that it was read in."""
        picture = in_picture and in_picture.encode()
        if picture:
            self.run("INSERT INTO pictures VALUES (:p, :p, 1, 1) ON CONFLICT DO NOTHING", p=picture)
        self.run(
            "INSERT INTO ad_content"
            " (domain, advertiser_id, creative_id, state, source, headline, wording, picture)"
            " SELECT domain, advertiser_id, creative_id, 'read', :source, :headline, :key, :picture"
            " FROM ads WHERE creative_id = ANY(:ids)",
            source="picture" if picture else "script",
            headline=headline,
            key=wording_key(headline, None),
            picture=picture,
            ids=[f"CR{number:04}" for number in numbers],
        )

    def sweep(self):
        judge_now(self.engine)

    def events(self, kinds="%", columns="kind, day", *, where="true"):
        """Return some columns of the events that no earlier call could have returned."""
        query = (
            f"SELECT id, {columns} FROM events"  # noqa: S608 - our own
            f" WHERE kind LIKE :kinds AND id > :seen AND {where} ORDER BY day, kind, advertiser_id"
        )
        found = rows(self.engine, query, kinds=kinds, seen=self._seen)
        self._seen = rows(self.engine, "SELECT coalesce(max(id), 0) AS id FROM events")[0]["id"]
        return [tuple(map(self._plain, list(row.values())[1:])) for row in found]

    def news(self, kinds="%", columns="kind, day"):
        return self.events(kinds, columns, where="position IS NOT NULL")

    def _plain(self, value):
        if isinstance(value, list):
            return [self._plain(one) for one in value]
        if isinstance(value, str) and value.startswith("CR"):
            return int(value[2:])
        return (value - self._today.date()).days if hasattr(value, "toordinal") else value

"""What `checks`, `advertisers` and `takedowns` share while they write the events of one check."""

from dataclasses import dataclass
from datetime import date, datetime
from string.templatelib import Template

from ppcfetch.infrastructure.database.driver import Cursor, RawConnection, run_prepared
from ppcfetch.infrastructure.database.sql import render_sql
from ppcfetch.news_kinds import Kind


def run_in_check(raw: RawConnection, statement: Template) -> Cursor:
    """Execute a statement as a prepared one, because it runs at the end of every check."""
    sql, values = render_sql(statement)
    return run_prepared(raw, sql.encode(), values)


@dataclass(frozen=True, slots=True)
class CheckContext:
    """A check that is ending, and its transaction. Days are in the archive's time zone."""

    raw: RawConnection
    domain: str
    id: int
    finished_at: datetime
    is_first: bool
    """Whether this is the domain's first complete check."""
    may_find_old: bool
    """Whether the ads that this check adds may have been running long before."""
    today: date
    previous_day: date
    """The day of the previous check, or today if there is none."""
    old_until: date
    """An ad that began on or before this day is not new."""

    def run(self, statement: Template) -> Cursor:
        """Execute a statement in the check's transaction."""
        return run_in_check(self.raw, statement)

    def insert_domain_event(
        self, kind: Kind, *, day: date, ads: int, away_since: date | None = None
    ) -> None:
        """Insert an event that is about the whole domain, and not about one advertiser."""
        self.run(t"""
            INSERT INTO events (domain, kind, fetch_id, known_at, day, ads, away_since)
            VALUES (
                {self.domain}, {kind.value}, {self.id}, {self.finished_at},
                {day}, {ads}, {away_since}
            )
        """)

"""What a person last chose for the report to each client. The form starts from it."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sqlalchemy import Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.domain_name import DomainName
from ppcfetch.following.scope import listed_for
from ppcfetch.reports.report import Brief

_OF_LIST = text(f"""
SELECT client, title, sender, unticked, ARRAY(
    SELECT domain FROM ({listed_for(":user")}) listed
    WHERE list_id = :list AND domain = ANY(rivals) ORDER BY domain
) AS rivals
FROM report_choices WHERE user_id = :user AND list_id = :list ORDER BY chosen_at DESC
""")

_LATEST_SENDER = text("""
SELECT sender FROM report_choices WHERE user_id = :user ORDER BY chosen_at DESC LIMIT 1
""")

_REMEMBER = text(f"""
INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender, unticked)
SELECT :user, list_id, domain, CAST(:rivals AS text[]), :title, :sender, CAST(:unticked AS text[])
FROM ({listed_for(":user")}) listed WHERE list_id = :list AND domain = :client FOR KEY SHARE
ON CONFLICT (user_id, list_id, client) DO UPDATE SET rivals = excluded.rivals,
    title = excluded.title, sender = excluded.sender, unticked = excluded.unticked,
    chosen_at = excluded.chosen_at
""")


@dataclass(frozen=True, slots=True)
class Choices:
    """The choices that hold for the next period too. A comment does not."""

    client: DomainName
    rivals: Sequence[DomainName]
    """Those that are still in the list."""
    title: str
    sender: str
    unticked: Collection[str]
    """Findings, and the IDs of saved ads."""


class ReportChoices:
    """The choices of all people. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def of_list(self, list_id: int, user_id: int) -> Sequence[Choices]:
        """Return a person's choices for each client of a list, the latest first."""
        with translated(), self._engine.connect() as connection:
            rows = connection.execute(_OF_LIST, {"list": list_id, "user": user_id}).all()
        return [
            Choices(
                DomainName(row.client),
                [DomainName(name) for name in row.rivals],
                row.title,
                row.sender,
                frozenset(row.unticked),
            )
            for row in rows
        ]

    def latest_sender(self, user_id: int) -> str:
        """Return the sender of a person's latest report to any client."""
        with translated(), self._engine.connect() as connection:
            return connection.scalar(_LATEST_SENDER, {"user": user_id}) or ""

    def remember(self, brief: Brief, unticked: Collection[str]) -> None:
        """Store the choices of a report that was shown or shared."""
        values = {"title": brief.title, "sender": brief.sender, "unticked": sorted(unticked)}
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMEMBER, brief.values | values)

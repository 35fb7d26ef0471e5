"""What a person last chose for the report to each client. The form starts from it."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sqlalchemy import Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.domain_name import DomainName
from ppcfetch.following.scope import listed_for
from ppcfetch.reports.report import Brief
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.words import plain

_OF_LIST = text(f"""
SELECT client, client_name, title, sender, unticked, ARRAY(
    SELECT domain FROM ({listed_for(":user")}) listed
    WHERE list_id = :list AND domain = ANY(rivals) ORDER BY domain
) AS rivals
FROM report_choices WHERE user_id = :user AND list_id = :list ORDER BY chosen_at DESC
""")

_LATEST_SENDER = text("""
SELECT sender FROM report_choices WHERE user_id = :user ORDER BY chosen_at DESC LIMIT 1
""")

_BUSINESS_NAMES = text("""
SELECT business FROM (
    SELECT business FROM ad_content WHERE domain = :domain AND business IS NOT NULL LIMIT 200
) some_ads
GROUP BY business ORDER BY count(*) DESC, business
""")

_REMEMBER = text(f"""
INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender, unticked, client_name)
SELECT :user, list_id, domain, CAST(:rivals AS text[]), :title, :sender, CAST(:unticked AS text[]),
    :client_name
FROM ({listed_for(":user")}) listed WHERE list_id = :list AND domain = :client FOR KEY SHARE
ON CONFLICT (user_id, list_id, client) DO UPDATE SET rivals = excluded.rivals,
    title = excluded.title, sender = excluded.sender, unticked = excluded.unticked,
    client_name = excluded.client_name, chosen_at = excluded.chosen_at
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
    """Findings, rows about rivals, and the IDs of saved ads."""
    client_name: str = ""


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
                row.client_name,
            )
            for row in rows
        ]

    def latest_sender(self, user_id: int) -> str:
        """Return the sender of a person's latest report to any client."""
        with translated(), self._engine.connect() as connection:
            return connection.scalar(_LATEST_SENDER, {"user": user_id}) or ""

    def suggest_name(self, client: DomainName) -> str:
        """Return a business name from the client's ads that matches its domain, if there is one."""
        with translated(), self._engine.connect() as connection:
            names = connection.scalars(_BUSINESS_NAMES, {"domain": client.name}).all()
        return next((plain(one) for one in names if likeness(one, client) is Likeness.SAME), "")

    def remember(self, brief: Brief, unticked: Collection[str]) -> None:
        """Store the choices of a report that was shown or shared."""
        values = {"title": brief.title, "sender": brief.sender, "unticked": sorted(unticked)}
        values["client_name"] = brief.client_name
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMEMBER, brief.values | values)

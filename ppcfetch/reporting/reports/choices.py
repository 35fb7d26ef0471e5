"""What a person last chose for the report to each client. The form starts from it.

Names and pins are presets of the list, which all its editors share.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

import msgspec
from sqlalchemy import Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.reporting.reports.edits import Edits, domain_in, without_hidden_names
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.report import Brief
from ppcfetch.tracking.lists.scope import editable_by, listed_for
from ppcfetch.verdicts.names import Likeness, brand_name, likeness
from ppcfetch.words import plain

_OF_LIST = text(f"""
SELECT client, client_name, title, sender, unticked, draft, ARRAY(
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
INSERT INTO report_choices (
    user_id, list_id, client, rivals, title, sender, unticked, client_name, draft
)
SELECT :user, list_id, domain, CAST(:rivals AS text[]), :title, :sender, CAST(:unticked AS text[]),
    :client_name, CAST(:draft AS jsonb)
FROM ({listed_for(":user")}) listed WHERE list_id = :list AND domain = :client FOR KEY SHARE
ON CONFLICT (user_id, list_id, client) DO UPDATE SET rivals = excluded.rivals,
    title = excluded.title, sender = excluded.sender, unticked = excluded.unticked,
    client_name = excluded.client_name, chosen_at = excluded.chosen_at, draft = excluded.draft
""")

_PRESETS = text(f"""
SELECT domain, name, pins FROM report_presets JOIN ({listed_for(":user")}) listed
USING (list_id, domain) WHERE list_id = :list
""")

_CHANGE_PRESET = text(f"""
INSERT INTO report_presets AS preset (list_id, domain, name, pins)
SELECT list_id, domain, coalesce(:name, ''), CAST(:added AS text[])
FROM ({listed_for(":user")}) listed
WHERE list_id = :list AND domain = :domain
    AND list_id IN (SELECT id FROM ({editable_by(":user")}) edited)
FOR KEY SHARE
ON CONFLICT (list_id, domain) DO UPDATE SET name = coalesce(:name, preset.name), pins = ARRAY(
    SELECT unnest(preset.pins || excluded.pins) EXCEPT SELECT unnest(CAST(:removed AS text[]))
)
""")


@dataclass(frozen=True, slots=True)
class Draft:
    """The choices that hold only for the period of the report in which they were made."""

    period: Period
    comment: str
    ticked: frozenset[str]
    edits: Edits

    @classmethod
    def of(cls, brief: Brief) -> "Draft":
        """Return that part of a brief."""
        return cls(brief.period, brief.comment, frozenset(brief.ticked or ()), brief.edits)


@dataclass(frozen=True, slots=True)
class Choices:
    """The choices that hold for the next period too, and the draft of the latest period."""

    client: DomainName
    rivals: Sequence[DomainName]
    """Those that are still in the list."""
    title: str
    sender: str
    unticked: Collection[str]
    """Findings, rows about rivals, and the IDs of saved ads."""
    client_name: str = ""
    draft: Draft | None = None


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
                row.draft and msgspec.convert(row.draft, Draft),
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
        name = next((plain(one) for one in names if likeness(one, client) is Likeness.SAME), "")
        return name and (brand_name(name, client) or name)

    def remember(self, brief: Brief, unticked: Collection[str]) -> None:
        """Store the choices of a report that was shown or shared."""
        values = {"title": brief.title, "sender": brief.sender, "unticked": sorted(unticked)}
        values["client_name"] = brief.client_name
        values["draft"] = msgspec.json.encode(Draft.of(brief), order="sorted").decode()
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMEMBER, brief.values | values)

    def presets(self, list_id: int, user_id: int) -> Edits:
        """Return the names and pins of a list that a person sees."""
        with translated(), self._engine.connect() as connection:
            rows = connection.execute(_PRESETS, {"list": list_id, "user": user_id}).all()
        names = {row.domain: row.name for row in rows if row.name}
        return Edits(names, frozenset(key for row in rows for key in row.pins))

    def change_presets(self, brief: Brief, before: Edits) -> None:
        """Store the names and pins that differ from `before`, if the author may edit the list."""
        now = brief.edits
        renamed = {domain for domain, _name in now.names.items() ^ before.names.items()}
        added, removed = now.pins - before.pins, before.pins - now.pins
        changes = [
            {
                "user": brief.user_id,
                "list": brief.list_id,
                "domain": domain,
                "name": now.names.get(domain, "") if domain in renamed else None,
                "added": [key for key in added if domain_in(key) == domain],
                "removed": [key for key in removed if domain_in(key) == domain],
            }
            for domain in sorted(renamed.union(map(domain_in, added | removed)))
        ]
        if changes:
            with translated(), self._engine.begin() as connection:
                connection.execute(_CHANGE_PRESET, changes)

    def without_hidden_names(self, list_id: int, edits: Edits) -> Edits:
        """Return edits as a link shows them."""
        if not (edits.names or edits.wordings):
            return edits
        with translated(), self._engine.connect() as connection:
            return without_hidden_names(connection, list_id, edits)

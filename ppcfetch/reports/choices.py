"""Remember what a user last entered in the report form for each client, to prefill the form.

When Ada prepares August's report to Oak, the form already has the title, sender and rivals that she
chose in July. `web.reports` gets all this from `ReportChoices`. Several of its methods only open a
connection for the function of the same name; `saved_form` explains what is stored where.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

import msgspec
from sqlalchemy import Engine

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.drafts import ReportDraft
from ppcfetch.reports.edits import Edits, without_hidden_names
from ppcfetch.reports.saved_form import (
    FormEdit,
    FormKey,
    save_form,
)
from ppcfetch.verdicts.names import Likeness, brand_name, likeness

_NAME_SAMPLE_SIZE = 200
"""This many of a client's ads are read to suggest its name."""


@dataclass(frozen=True, slots=True)
class Choices:
    """A user's lasting report settings for one client, and the most recently edited draft."""

    client: DomainName
    title: str
    sender: str
    unticked: Collection[str]
    """The keys of the brand findings, news rows and saved ads that the user has left out."""
    client_name: str = ""
    draft: ReportDraft | None = None


class ReportChoices:
    """The store of report form settings. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def of_list(self, list_id: int, user_id: int) -> Sequence[Choices]:
        """Return a user's choices for each client of a list, the latest first."""
        query = t"""
            SELECT client, client_name, title, sender, unticked, (
                SELECT draft FROM report_drafts
                WHERE user_id = {user_id} AND list_id = {list_id} AND client = report_choices.client
                ORDER BY edited_at DESC
                LIMIT 1
            ) AS latest_draft
            FROM report_choices
            WHERE user_id = {user_id} AND list_id = {list_id}
            ORDER BY chosen_at DESC
        """
        with translate_db_errors(), self._engine.connect() as connection:
            rows = run_sql(connection, query).all()
        return [
            Choices(
                client=DomainName(row.client),
                title=row.title,
                sender=row.sender,
                unticked=frozenset(row.unticked),
                client_name=row.client_name,
                draft=msgspec.convert(row.latest_draft, ReportDraft | None),
            )
            for row in rows
        ]

    def latest_sender(self, user_id: int) -> str:
        """Return the sender of a user's latest report to any client."""
        query = t"""
            SELECT sender FROM report_choices
            WHERE user_id = {user_id}
            ORDER BY chosen_at DESC
            LIMIT 1
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return run_sql(connection, query).scalar() or ""

    def suggest_name(self, client: DomainName) -> str:
        """Return a business name from the client's ads that matches its domain, if there is one."""
        query = t"""
            SELECT business FROM (
                SELECT business FROM ad_content
                WHERE domain = {client.name} AND business IS NOT NULL
                LIMIT {_NAME_SAMPLE_SIZE:literal}
            ) some_ads
            GROUP BY business
            ORDER BY count(*) DESC, business
        """
        with translate_db_errors(), self._engine.connect() as connection:
            names = run_sql(connection, query).scalars().all()
        for business in names:
            if likeness(business, client) is Likeness.SAME:
                name = sanitise_text(business)
                if not name:
                    return ""
                return brand_name(name, client) or name
        return ""

    def save_form(self, key: FormKey, edit: FormEdit) -> None:
        """Save the changes of one form submission. Raises: NotAllowedNow."""
        with translate_db_errors(), self._engine.begin() as connection:
            save_form(connection, key, edit)

    def without_hidden_names(self, list_id: int, edits: Edits) -> Edits:
        """Redact hidden advertiser names from the author's edits, as a shared link does."""
        if not (edits.names or edits.wordings):
            return edits
        with translate_db_errors(), self._engine.connect() as connection:
            return without_hidden_names(connection, list_id, edits)

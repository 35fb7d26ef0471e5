"""Bookmark ads in a domain list, each with a note, for use as examples in client reports.

Only the list's editors see saved ads. A team's notes survive the deletion of their author's
account, but a user who inherits a list that was merely shared gets none of them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.checks.lifecycle.postgres.forgotten import lock_against_forgetting
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, visible_list_entries_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.editing import log_edit, require_editor
from ppcfetch.reports.user_text import parse_lines

MAX_NOTE = 500
"""The length limit of a note, in characters."""
MAX_SAVED = 200
"""A list can hold this many saved ads."""


@dataclass(frozen=True, slots=True)
class SavedAd:
    """An ad saved to a list, with an editor's note."""

    id: int
    domain: DomainName
    advertiser_id: str
    creative_id: str
    note: str
    saved_at: datetime
    author: str | None
    """An e-mail address, None if the account was deleted."""

    @property
    def key(self) -> tuple[str, str, str]:
        """The key that identifies the ad in the `ads` table."""
        return self.domain.name, self.advertiser_id, self.creative_id


@dataclass(frozen=True, slots=True)
class SaveDestination:
    """A list that a user can save an ad to."""

    list_id: int
    name: str
    note: str | None
    """The ad's note in this list, or None if the ad is not saved there."""


class SavedAds:
    """The saved ads of all lists. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def of_list(self, list_id: int, user_id: int) -> Sequence[SavedAd]:
        """Return the ads of a list, newest first; none unless the user can edit it."""
        with translate_db_errors(), self._engine.connect() as connection:
            return read_saved(connection, list_id, user_id)

    def places_for(self, ad: AdPage, user_id: int) -> Sequence[SaveDestination]:
        """Return the lists that a user can edit, starting with those that have the ad's domain."""
        query = t"""
            SELECT edited.id, name, note FROM ({editable_lists_sql(user_id)}) edited
            LEFT JOIN saved_ads ON list_id = edited.id AND {_match_ad_sql(ad)}
            ORDER BY EXISTS (
                SELECT FROM ({visible_list_entries_sql(user_id)}) listed
                WHERE listed.list_id = edited.id
                    AND listed.domain = ANY(CAST({_domains_of(ad)} AS text[]))
            ) DESC, name, edited.id
        """
        with translate_db_errors(), self._engine.connect() as connection:
            return [SaveDestination(*row) for row in run_sql(connection, query)]

    def save(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Add an ad to a list. Raises: NotFound, NotAllowedNow."""
        note = _parse_note(note)
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            query = t"""
                SELECT count(*) AS ads, bool_or({_match_ad_sql(ad)}) AS has_it FROM saved_ads
                WHERE list_id = {list_id}
            """
            existing = run_sql(connection, query).one()
            if existing.has_it:
                raise NotAllowedNow(_("This ad is already saved to that list."))
            if existing.ads >= MAX_SAVED:
                sentence = _("That list already has {} saved ads. Remove one first.")
                raise NotAllowedNow(sentence.format(MAX_SAVED))
            stored_domains = lock_against_forgetting(connection, _domains_of(ad))
            if not stored_domains:
                raise NotFound(_("This ad is not stored here."))
            advertiser_id, creative_id = ad.newest.ad.advertiser_id, ad.newest.ad.creative_id
            # The archive may list one ad under several domains. Prefer a domain that is in the
            # list.
            query = t"""
                INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, note, user_id)
                SELECT {list_id}, seen.domain, {advertiser_id}, {creative_id}, {note}, {user_id}
                FROM unnest(CAST({_domains_of(ad)} AS text[])) WITH ORDINALITY
                    AS seen (domain, place)
                LEFT JOIN ({visible_list_entries_sql(user_id)}) listed
                    ON listed.list_id = {list_id} AND listed.domain = seen.domain
                WHERE seen.domain = ANY(CAST({stored_domains} AS text[]))
                ORDER BY listed.domain IS NULL, place LIMIT 1
            """
            run_sql(connection, query)
            log_edit(connection, list_id, user_id, f"saved the ad {creative_id}")

    def change_note(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Replace the note of a saved ad. Raises: NotFound, NotAllowedNow."""
        note = _parse_note(note)
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            query = t"""
                UPDATE saved_ads
                SET note = {note}, user_id = CASE WHEN note = {note} THEN user_id ELSE {user_id} END
                WHERE list_id = {list_id} AND {_match_ad_sql(ad)}
            """
            if not run_sql(connection, query).rowcount:
                raise NotAllowedNow(_("This ad is no longer saved to that list."))
            log_edit(
                connection, list_id, user_id, f"changed the note on {ad.newest.ad.creative_id}"
            )

    def remove(self, list_id: int, user_id: int, ad: AdPage) -> None:
        """Take an ad out of a list, and so out of its reports. Raises: NotFound, NotAllowedNow."""
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            query = t"DELETE FROM saved_ads WHERE list_id = {list_id} AND {_match_ad_sql(ad)}"
            if run_sql(connection, query).rowcount:
                log_edit(
                    connection, list_id, user_id, f"removed the saved ad {ad.newest.ad.creative_id}"
                )


def read_saved(connection: Connection, list_id: int, user_id: int) -> Sequence[SavedAd]:
    """Like `SavedAds.of_list`, on an existing connection whose database role may read notes."""
    query = t"""
        SELECT saved_ads.id, domain, advertiser_id, creative_id, note, saved_at, email
        FROM saved_ads LEFT JOIN users ON users.id = saved_ads.user_id
        WHERE list_id = {list_id}
            AND list_id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited)
        ORDER BY saved_ads.id DESC
    """
    return [_saved_ad_from_row(row) for row in run_sql(connection, query, plan_once=True)]


def _saved_ad_from_row(row: Row[Any]) -> SavedAd:
    domain = DomainName(row.domain)
    return SavedAd(
        row.id, domain, row.advertiser_id, row.creative_id, row.note, row.saved_at, row.email
    )


def _match_ad_sql(page: AdPage) -> Template:
    ad = page.newest.ad
    return t"advertiser_id = {ad.advertiser_id} AND creative_id = {ad.creative_id}"


def _domains_of(page: AdPage) -> list[str]:
    """Return the domains under which an ad is stored. Real domains precede advertiser IDs."""
    copies = sorted(
        [page.newest, *page.sightings], key=lambda copy: bool(copy.domain.advertiser_id)
    )
    return [copy.domain.name for copy in copies]


def _parse_note(typed: str) -> str:
    return parse_lines(typed, MAX_NOTE, _("The note has {} characters, but at most {} fit."))

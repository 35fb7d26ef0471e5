"""Bookmark ads in a domain list, each with a note, for use as examples in client reports.

Only the list's editors see saved ads. A team's notes survive the deletion of their author's
account, but a user who inherits a list that was merely shared gets none of them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import editable_lists_sql, listed_domains_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.lists.editing import log_edit, require_editor
from ppcfetch.reports.user_text import parse_lines

MAX_NOTE = 500
"""The length limit of a note, in characters."""
MAX_SAVED = 200
"""A list can hold this many saved ads."""

_MATCH_AD_SQL = "advertiser_id = :advertiser AND creative_id = :creative"

_SELECT_SAVED_ADS = text(f"""
SELECT saved_ads.*, email FROM saved_ads LEFT JOIN users ON users.id = saved_ads.user_id
WHERE list_id = :list AND list_id IN (SELECT id FROM ({editable_lists_sql(":user")}) edited)
ORDER BY saved_ads.id DESC
""")

_SELECT_EDITABLE_LISTS = text(f"""
SELECT edited.id, name, note FROM ({editable_lists_sql(":user")}) edited
LEFT JOIN saved_ads ON list_id = edited.id AND {_MATCH_AD_SQL}
ORDER BY EXISTS (
    SELECT FROM ({listed_domains_sql(":user")}) listed
    WHERE listed.list_id = edited.id AND listed.domain = ANY(CAST(:domains AS text[]))
) DESC, name, edited.id
""")

_COUNT_SAVED_ADS = text(f"""
SELECT count(*) AS ads, bool_or({_MATCH_AD_SQL}) AS has_it FROM saved_ads WHERE list_id = :list
""")

# The archive may list one ad under several domains. Prefer a domain that is in the list.
_INSERT_SAVED_AD = text(f"""
INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, note, user_id)
SELECT :list, seen.domain, :advertiser, :creative, :note, :user
FROM unnest(CAST(:domains AS text[])) WITH ORDINALITY AS seen (domain, place)
LEFT JOIN ({listed_domains_sql(":user")}) listed
    ON listed.list_id = :list AND listed.domain = seen.domain
ORDER BY listed.domain IS NULL, place LIMIT 1
""")

_UPDATE_NOTE = text(f"""
UPDATE saved_ads SET note = :note, user_id = CASE WHEN note = :note THEN user_id ELSE :user END
WHERE list_id = :list AND {_MATCH_AD_SQL}
""")

_DELETE_SAVED_AD = text(f"DELETE FROM saved_ads WHERE list_id = :list AND {_MATCH_AD_SQL}")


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
        with translate_db_errors(), self._engine.connect() as connection:
            return [
                SaveDestination(*row)
                for row in connection.execute(_SELECT_EDITABLE_LISTS, _ad_parameters(ad, user_id))
            ]

    def save(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Add an ad to a list. Raises: NotFound, NotAllowedNow."""
        parameters = _ad_parameters(ad, user_id) | {"list": list_id, "note": _parse_note(note)}
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            existing = connection.execute(_COUNT_SAVED_ADS, parameters).one()
            if existing.has_it:
                raise NotAllowedNow(_("This ad is already saved to that list."))
            if existing.ads >= MAX_SAVED:
                sentence = _("That list already has {} saved ads. Remove one first.")
                raise NotAllowedNow(sentence.format(MAX_SAVED))
            connection.execute(_INSERT_SAVED_AD, parameters)
            log_edit(connection, list_id, user_id, f"saved the ad {parameters['creative']}")

    def change_note(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Replace the note of a saved ad. Raises: NotFound, NotAllowedNow."""
        parameters = _ad_parameters(ad, user_id) | {"list": list_id, "note": _parse_note(note)}
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if not connection.execute(_UPDATE_NOTE, parameters).rowcount:
                raise NotAllowedNow(_("This ad is no longer saved to that list."))
            log_edit(connection, list_id, user_id, f"changed the note on {parameters['creative']}")

    def remove(self, list_id: int, user_id: int, ad: AdPage) -> None:
        """Take an ad out of a list, and so out of its reports. Raises: NotFound, NotAllowedNow."""
        parameters = _ad_parameters(ad, user_id) | {"list": list_id}
        with translate_db_errors(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if connection.execute(_DELETE_SAVED_AD, parameters).rowcount:
                log_edit(
                    connection, list_id, user_id, f"removed the saved ad {parameters['creative']}"
                )


def read_saved(connection: Connection, list_id: int, user_id: int) -> Sequence[SavedAd]:
    """Like `SavedAds.of_list`, on an existing connection whose database role may read notes."""
    return [
        _saved_ad_from_row(row)
        for row in connection.execute(_SELECT_SAVED_ADS, {"list": list_id, "user": user_id})
    ]


def _saved_ad_from_row(row: Row[Any]) -> SavedAd:
    domain = DomainName(row.domain)
    return SavedAd(
        row.id, domain, row.advertiser_id, row.creative_id, row.note, row.saved_at, row.email
    )


def _ad_parameters(page: AdPage, user_id: int) -> dict[str, object]:
    """Return an ad's SQL parameters. In `domains`, real domains precede advertiser IDs."""
    copies = sorted(
        [page.newest, *page.sightings], key=lambda copy: bool(copy.domain.advertiser_id)
    )
    return {
        "user": user_id,
        "advertiser": page.newest.ad.advertiser_id,
        "creative": page.newest.ad.creative_id,
        "domains": [copy.domain.name for copy in copies],
    }


def _parse_note(typed: str) -> str:
    return parse_lines(typed, MAX_NOTE, _("The note has {} characters, but at most {} fit."))

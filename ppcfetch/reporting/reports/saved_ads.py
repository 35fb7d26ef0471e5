"""Ads that the editors of a list have saved, each with a note. Nobody else sees them.

A team's notes outlast their author's account. Somebody who inherits a list that was merely shared
gets none of them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.reporting.reports.typed import parse_lines
from ppcfetch.tracking.lists.editing import log_edit, require_editor
from ppcfetch.tracking.scope import editable_by, listed_for
from ppcfetch.words import _

MAX_NOTE = 500
"""In characters."""
MAX_SAVED = 200
"""In one list."""

_THE_AD = "advertiser_id = :advertiser AND creative_id = :creative"

_OF_LIST = text(f"""
SELECT saved_ads.*, email FROM saved_ads LEFT JOIN users ON users.id = saved_ads.user_id
WHERE list_id = :list AND list_id IN (SELECT id FROM ({editable_by(":user")}) edited)
ORDER BY saved_ads.id DESC
""")

_PLACES = text(f"""
SELECT edited.id, name, note FROM ({editable_by(":user")}) edited
LEFT JOIN saved_ads ON list_id = edited.id AND {_THE_AD}
ORDER BY EXISTS (
    SELECT FROM ({listed_for(":user")}) listed
    WHERE listed.list_id = edited.id AND listed.domain = ANY(CAST(:domains AS text[]))
) DESC, name, edited.id
""")

_HELD = text(f"""
SELECT count(*) AS ads, bool_or({_THE_AD}) AS has_it FROM saved_ads WHERE list_id = :list
""")

# The archive may list one ad under several domains. One that is in the list comes first.
_SAVE = text(f"""
INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, note, user_id)
SELECT :list, seen.domain, :advertiser, :creative, :note, :user
FROM unnest(CAST(:domains AS text[])) WITH ORDINALITY AS seen (domain, place)
LEFT JOIN ({listed_for(":user")}) listed ON listed.list_id = :list AND listed.domain = seen.domain
ORDER BY listed.domain IS NULL, place LIMIT 1
""")

_CHANGE = text(f"""
UPDATE saved_ads SET note = :note, user_id = CASE WHEN note = :note THEN user_id ELSE :user END
WHERE list_id = :list AND {_THE_AD}
""")

_REMOVE = text(f"DELETE FROM saved_ads WHERE list_id = :list AND {_THE_AD}")


@dataclass(frozen=True, slots=True)
class SavedAd:
    """An ad in a list, and what an editor says about it."""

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
        """The ad's place among the stored ads."""
        return self.domain.name, self.advertiser_id, self.creative_id


@dataclass(frozen=True, slots=True)
class Place:
    """A list that a person can save an ad to."""

    list_id: int
    name: str
    note: str | None
    """None unless the ad is saved there."""


class SavedAds:
    """The saved ads of all lists. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def of_list(self, list_id: int, user_id: int) -> Sequence[SavedAd]:
        """Return the ads of a list, newest first; none unless the person edits it."""
        with translated(), self._engine.connect() as connection:
            return read_saved(connection, list_id, user_id)

    def places_for(self, ad: AdPage, user_id: int) -> Sequence[Place]:
        """Return the lists that a person edits, first those that have a domain of the ad."""
        with translated(), self._engine.connect() as connection:
            return [Place(*row) for row in connection.execute(_PLACES, _values(ad, user_id))]

    def save(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Add an ad to a list. Raises: NotFound, NotAllowedNow."""
        values = _values(ad, user_id) | {"list": list_id, "note": _parse_note(note)}
        with translated(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            held = connection.execute(_HELD, values).one()
            if held.has_it:
                raise NotAllowedNow(_("This ad is already saved to that list."))
            if held.ads >= MAX_SAVED:
                sentence = _("That list already has {} saved ads. Remove one first.")
                raise NotAllowedNow(sentence.format(MAX_SAVED))
            connection.execute(_SAVE, values)
            log_edit(connection, list_id, user_id, f"saved the ad {values['creative']}")

    def change_note(self, list_id: int, user_id: int, ad: AdPage, note: str) -> None:
        """Replace the note of a saved ad. Raises: NotFound, NotAllowedNow."""
        values = _values(ad, user_id) | {"list": list_id, "note": _parse_note(note)}
        with translated(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if not connection.execute(_CHANGE, values).rowcount:
                raise NotAllowedNow(_("This ad is no longer saved to that list."))
            log_edit(connection, list_id, user_id, f"changed the note on {values['creative']}")

    def remove(self, list_id: int, user_id: int, ad: AdPage) -> None:
        """Take an ad out of a list, and so out of its reports. Raises: NotFound, NotAllowedNow."""
        values = _values(ad, user_id) | {"list": list_id}
        with translated(), self._engine.begin() as connection:
            require_editor(connection, list_id, user_id)
            if connection.execute(_REMOVE, values).rowcount:
                log_edit(connection, list_id, user_id, f"removed the saved ad {values['creative']}")


def read_saved(connection: Connection, list_id: int, user_id: int) -> Sequence[SavedAd]:
    """Return `SavedAds.of_list` on a connection that may read notes."""
    return [_saved(row) for row in connection.execute(_OF_LIST, {"list": list_id, "user": user_id})]


def _saved(row: Row[Any]) -> SavedAd:
    domain = DomainName(row.domain)
    return SavedAd(
        row.id, domain, row.advertiser_id, row.creative_id, row.note, row.saved_at, row.email
    )


def _values(page: AdPage, user_id: int) -> dict[str, object]:
    sightings = sorted(
        [page.newest, *page.sightings], key=lambda one: bool(one.domain.advertiser_id)
    )
    return {
        "user": user_id,
        "advertiser": page.newest.ad.advertiser_id,
        "creative": page.newest.ad.creative_id,
        "domains": [one.domain.name for one in sightings],
    }


def _parse_note(typed: str) -> str:
    return parse_lines(typed, MAX_NOTE, _("The note has {} characters, but at most {} fit."))

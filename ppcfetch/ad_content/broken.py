"""Recognise the ad archive's broken screenshot, and restore the ad content that it replaced.

In place of an ad, the archive sometimes shows a picture with only the labels of its own page, such
as "Collapsed ad on mobile". One URL of that picture is known, and `previews` never requests it. At
any other URL, `transcript` recognises it only after OCR. Either way it counts as a failed preview.
"""

import json
import re
from dataclasses import fields
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_content.store import derived_columns, domain_named_in, words_to_columns
from ppcfetch.ad_content.window import MAX_TRIES
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql

BROKEN_PREVIEW_ERROR = _("The archive shows a broken screenshot in place of this ad.")

_BROKEN_URL_PATTERN = re.compile(r"/simgad/6364307266515146391\b")
_LABELS_PATTERN = re.compile(r"collapsed\s*ad\s*on|mobile|desktop|expanded\s*ad|more\W?_?vert")
_MAX_MISREAD = 10
"""How many letters or digits may remain after removing the labels, to allow for OCR errors."""


def is_broken_address(address: str | None) -> bool:
    """Return whether a preview URL is the known URL of the broken screenshot."""
    return _BROKEN_URL_PATTERN.search(address or "") is not None


def is_broken_text(found: Words | str) -> bool:
    """Return whether the words of a picture are only the labels of the broken screenshot."""
    if not isinstance(found, str) or "collapsed ad" not in found.lower():
        return False
    remainder = _LABELS_PATTERN.sub("", found.lower())
    return sum(character.isalnum() for character in remainder) <= _MAX_MISREAD


def restore_content(connection: Connection, ad: Row[Any], broken: bytes) -> None:
    """Restore the text and picture that an ad had before the broken screenshot replaced them.

    `ad` is a locked row of `ad_content`, and `broken` is the screenshot's hash.
    """
    # `earlier` lists the ad's previous texts. Restore the last only if this download replaced it.
    earlier = list(ad.earlier)
    previous = {}
    if earlier and ad.read_at and datetime.fromisoformat(earlier[-1]["until"]) == ad.read_at:
        previous = earlier.pop()
    words = {
        field.name: previous[field.name] for field in fields(Words) if previous.get(field.name)
    }
    source = None
    if "words_from" in previous:
        source = TextOrigin(previous["words_from"])
    banner_text = None
    if source is TextOrigin.PICTURE and "headline" not in words:
        # The history stores a banner's loose words as a description.
        banner_text = words.pop("description", None)
        source = None
    lacks_words = not source and not banner_text

    columns = words_to_columns(Words(**words), source)
    columns["picture_text"] = banner_text
    derived = derived_columns(columns)
    named_domain = domain_named_in({**columns, "landing_url": ad.landing_url})
    is_this_ad = t"advertiser_id = {ad.advertiser_id} AND creative_id = {ad.creative_id}"
    restore_ad = t"""
        -- Take the previous picture back out of the history.
        WITH replaced AS (
            DELETE FROM earlier_pictures
            WHERE {is_this_ad} AND replaced_at = {ad.read_at}
            RETURNING picture, captured_at
        )
        UPDATE ad_content
        SET state = 'failed', problem = {BROKEN_PREVIEW_ERROR}, tries = {MAX_TRIES},
            source = {source}, picture_text = {banner_text},
            headline = {columns["headline"]}, description = {columns["description"]},
            business = {columns["business"]}, display_url = {columns["display_url"]},
            call_to_action = {columns["call_to_action"]}, sitelinks = {columns["sitelinks"]},
            language = {columns["language"]}, video_id = {columns["video_id"]},
            wording = {derived["wording"]}, search = CAST({derived["search"]} AS tsvector),
            named_domain = {named_domain}, earlier = {json.dumps(earlier)},
            picture = (SELECT picture FROM replaced), look = NULL,
            captured_at = coalesce(
                CAST({previous.get("captured_at")} AS timestamptz),
                (SELECT captured_at FROM replaced)
            ),
            -- A previous picture without text is queued for OCR again.
            to_transcribe = {lacks_words} AND EXISTS (SELECT FROM replaced),
            transcribe_at = NULL, read_by = NULL, unread = NULL
        WHERE domain = {ad.domain} AND {is_this_ad} AND picture = {broken}
    """
    run_sql(connection, restore_ad)

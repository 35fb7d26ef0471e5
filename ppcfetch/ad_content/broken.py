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

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_content.store import derived_columns, domain_named_in, words_to_columns
from ppcfetch.ad_content.window import MAX_TRIES
from ppcfetch.archive.content import TextOrigin, Words
from ppcfetch.formatting import _

BROKEN_PREVIEW_ERROR = _("The archive shows a broken screenshot in place of this ad.")

_BROKEN_URL_PATTERN = re.compile(r"/simgad/6364307266515146391\b")
_LABELS_PATTERN = re.compile(r"collapsed\s*ad\s*on|mobile|desktop|expanded\s*ad|more\W?_?vert")
_MAX_MISREAD = 10
"""How many letters or digits may remain after removing the labels, to allow for OCR errors."""

# Restores one ad's previous text, and marks its preview as failed. `replaced` takes the previous
# picture back out of the history. With `:lacks_words`, that picture is queued for OCR again.
_RESTORE_CONTENT = text("""
WITH replaced AS (
    DELETE FROM earlier_pictures
    WHERE advertiser_id = :advertiser_id AND creative_id = :creative_id AND replaced_at = :read_at
    RETURNING picture, captured_at
)
UPDATE ad_content SET state = 'failed', problem = :problem, tries = :tries, source = :source,
    headline = :headline, description = :description, business = :business,
    display_url = :display_url, call_to_action = :call_to_action, sitelinks = :sitelinks,
    language = :language, video_id = :video_id, picture_text = :picture_text, wording = :wording,
    search = CAST(:search AS tsvector), named_domain = :named_domain, earlier = :earlier,
    picture = (SELECT picture FROM replaced), look = NULL,
    captured_at = coalesce(CAST(:captured_at AS timestamptz), (SELECT captured_at FROM replaced)),
    to_transcribe = :lacks_words AND EXISTS (SELECT FROM replaced), transcribe_at = NULL,
    read_by = NULL, unread = NULL
WHERE domain = :domain AND advertiser_id = :advertiser_id AND creative_id = :creative_id
    AND picture = :broken
""")


def is_broken_address(address: str | None) -> bool:
    """Return whether a preview URL is the known URL of the broken screenshot."""
    return _BROKEN_URL_PATTERN.search(address or "") is not None


def is_broken_text(found: Words | str) -> bool:
    """Return whether the words of a picture are only the labels of the broken screenshot."""
    lower = found.lower() if isinstance(found, str) else ""
    return (
        "collapsed ad" in lower
        and sum(map(str.isalnum, _LABELS_PATTERN.sub("", lower))) <= _MAX_MISREAD
    )


def restore_content(connection: Connection, ad: Row[Any], broken: bytes) -> None:
    """Restore the text and picture that an ad had before the broken screenshot replaced them.

    `ad` is a locked row of `ad_content`, and `broken` is the screenshot's hash.
    """
    # `earlier` lists the ad's previous texts. Restore the last only if this download replaced it.
    earlier = list(ad.earlier)
    was_replaced = (
        earlier and ad.read_at and datetime.fromisoformat(earlier[-1]["until"]) == ad.read_at
    )
    previous = earlier.pop() if was_replaced else {}
    words = {
        field.name: previous[field.name] for field in fields(Words) if previous.get(field.name)
    }
    source = TextOrigin(previous["words_from"]) if "words_from" in previous else None
    banner = None
    if (
        source is TextOrigin.PICTURE and "headline" not in words
    ):  # The history stores a banner's loose words as a description.
        banner, source = words.pop("description", None), None
    values = words_to_columns(Words(**words), source) | {"picture_text": banner}
    values |= {
        **derived_columns(values),
        **{
            name: getattr(ad, name)
            for name in ("domain", "advertiser_id", "creative_id", "read_at")
        },
        "named_domain": domain_named_in({**values, "landing_url": ad.landing_url}),
        "earlier": json.dumps(earlier),
        "captured_at": previous.get("captured_at"),
        "lacks_words": not (source or banner),
    }
    connection.execute(
        _RESTORE_CONTENT,
        {**values, "problem": BROKEN_PREVIEW_ERROR, "tries": MAX_TRIES, "broken": broken},
    )

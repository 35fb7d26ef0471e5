"""The ads of a domain whose previews are read: the most recently shown ones."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat, Preview
from ppcfetch.archive.ad_codes import FORMATS, PREVIEWS

FIRST_DELAY = timedelta(minutes=10)
"""After the first failure of a preview; each further delay is six times as long."""
MAX_TRIES = 5
"""Then a preview is given up, until the archive names another one for the ad."""

# The archive signs the address of a script differently each time. What stays is the creative behind
# it and its version.
_ADDRESS = r"""
CASE preview_kind WHEN 2 THEN coalesce(
    substring(preview_url FROM '[?&](creativeId=[^&]*)')
        || coalesce(substring(preview_url FROM '&versionId=[^&]*'), ''),
    split_part(preview_url, '?', 1)
) ELSE preview_url END
"""

# The index keeps formats apart.
NEWEST = """
SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads WHERE domain = :domain AND format = wanted.format
    ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :window
) found
ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :window
"""
"""The window of a domain, for a statement with the values of `window_of`."""

_DUE = text(f"""
WITH newest AS MATERIALIZED ({NEWEST})
SELECT newest.advertiser_id, newest.creative_id, format, preview_kind, preview_url, preview_width,
    preview_height, address
FROM newest
CROSS JOIN LATERAL (SELECT {_ADDRESS} AS address) named
LEFT JOIN LATERAL (
    SELECT state, tries, read_at, read_from FROM ad_content
    WHERE domain = newest.domain AND advertiser_id = newest.advertiser_id
        AND creative_id = newest.creative_id
    OFFSET 0
) held ON true
WHERE held.state IS NULL OR held.read_from IS DISTINCT FROM address
    OR held.state IN ('waiting', 'failed', 'gone') AND held.tries < {MAX_TRIES} AND (
        held.tries = 0 OR held.read_at
            < clock_timestamp() - CAST(:first_delay AS interval) * power(6, held.tries - 1)
    )
ORDER BY last_shown DESC NULLS LAST, newest.advertiser_id, newest.creative_id
LIMIT :count
""")  # noqa: S608 -- our own names


# Only a picture that was deleted leaves its look behind.
_WANT_PICTURES_AGAIN = text("""
UPDATE ad_content SET state = 'waiting', tries = 0
WHERE domain = :domain AND state = 'read' AND picture IS NULL AND look IS NOT NULL
""")


@dataclass(frozen=True, slots=True)
class DueAd:
    """An ad whose preview has to be read."""

    advertiser_id: str
    creative_id: str
    format: AdFormat
    preview: Preview
    address: str | None
    """What stays the same in the address of the preview as long as it shows the same."""


def due_ads(
    connection: Connection, domain: str, window: int, count: int | None = None
) -> Sequence[DueAd]:
    """Return the ads whose previews were not read, have changed or are due for another try.

    The most recently shown ad comes first.
    """
    values = {**window_of(domain, window), "first_delay": FIRST_DELAY, "count": count}
    return [_due(row) for row in connection.execute(_DUE, values)]


def want_pictures_again(connection: Connection, domain: str) -> None:
    """Have the pictures read again that were deleted to make room."""
    connection.execute(_WANT_PICTURES_AGAIN, {"domain": domain})


def forget_others(connection: Connection, domain: str, window: int) -> None:
    """Do nothing, for programs that call this: what was read of an ad is kept for good."""


def window_of(domain: str, window: int) -> dict[str, object]:
    """Return the values that `NEWEST` needs."""
    return {"domain": domain, "window": window, "formats": sorted(FORMATS)}


def _due(row: Row[Any]) -> DueAd:
    kind = PREVIEWS[row.preview_kind]
    return DueAd(
        row.advertiser_id,
        row.creative_id,
        FORMATS[row.format],
        Preview(kind, row.preview_url, row.preview_width, row.preview_height),
        row.address,
    )

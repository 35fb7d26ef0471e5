"""The page tokens in the "Older" and "Newer" links of a list of ads."""

import base64
import binascii
import json
import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from ppcfetch.catalogue.views import AdSort

MAX_TOKEN_LENGTH = 400
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_ID_PATTERN = re.compile(r"[\x21-\x7e]{1,64}")
LOWEST_ID = "!"
"""Of all IDs that a token may hold, this one sorts first."""
_TOKEN_PART_COUNT = 4


@dataclass(frozen=True, slots=True)
class PageToken:
    """A pagination cursor: the sort key of the ad at which a listing continues."""

    sort: AdSort
    shown: datetime | None
    """None if the ad's date is unknown. Such ads come last."""
    advertiser_id: str
    creative_id: str

    def encoded(self) -> str:
        """Return the token as text for a link."""
        microseconds = None
        if self.shown is not None:
            microseconds = (self.shown - _EPOCH) // _MICROSECOND
        parts = [self.sort.value, microseconds, self.advertiser_id, self.creative_id]
        raw = json.dumps(parts, separators=(",", ":")).encode()
        return base64.urlsafe_b64encode(raw).decode("ascii").rstrip("=")


def read_page_token(text: str | None, sort: AdSort) -> PageToken | None:
    """Decode a page token. Return None if it is missing, invalid or for another sort order."""
    if text is None or len(text) > MAX_TOKEN_LENGTH or not text.isascii():
        return None
    padding = "=" * (-len(text) % 4)
    try:
        parts = json.loads(base64.b64decode(text + padding, b"-_", validate=True))
        return _token_from_json(parts, sort)
    except binascii.Error, ValueError, OverflowError, RecursionError:
        return None


def _token_from_json(parts: object, sort: AdSort) -> PageToken | None:
    if not isinstance(parts, list) or len(parts) != _TOKEN_PART_COUNT or parts[0] != sort.value:
        return None
    _, shown, advertiser, creative = parts
    if not (_is_id(advertiser) and _is_id(creative)):
        return None
    if shown is None:
        return PageToken(sort, None, advertiser, creative)
    if type(shown) is not int:
        return None
    return PageToken(sort, _EPOCH + shown * _MICROSECOND, advertiser, creative)


def _is_id(value: object) -> bool:
    return isinstance(value, str) and _ID_PATTERN.fullmatch(value) is not None

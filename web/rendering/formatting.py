"""Format text, dates and links for the site's templates and views.

Names and ad texts come from Google's ad archive and are untrusted, so they are cleaned and escaped.
"""

import re
from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime
from functools import lru_cache
from typing import Protocol
from urllib.parse import quote

from flask import has_app_context, url_for
from markupsafe import Markup, escape

from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.formatting import (
    _,
    day,
    day_in_pattern,
    format_moment,
    sanitise_text,
    shown_day,
)
from web.http.visitor import is_guest, site

MAX_TEXT_LENGTH = 300
OWN_PATH = re.compile(r"/(?![/\\])[\x21-\x5b\x5d-\x7e]*")
"""Matches a local path: one leading slash, then printable ASCII without spaces or backslashes."""
MAX_PATH_LENGTH = 2_000
_LANGUAGE_PATTERN = re.compile(r"[A-Za-z]{2,3}(-[A-Za-z0-9]{2,8}){0,3}")
_VIDEO_ID_PATTERN = re.compile(r"[\w-]{6,20}", re.ASCII)


def gettext(sentence: str, /, **values: object) -> Markup:
    """Translate a sentence and return it as HTML, with the interpolated values escaped."""
    if not values:
        return _cached_gettext(sentence)
    return Markup(_(sentence)) % values  # noqa: S704 - our own sentences


@lru_cache(maxsize=4_000)
def _cached_gettext(sentence: str) -> Markup:
    # Formatting without values still turns "%%" into "%".
    return Markup(_(sentence)) % {}  # noqa: S704 - our own sentences


def ad_text(text: str | None, longest: int = MAX_TEXT_LENGTH) -> str:
    """Return ad text on one line, without invisible characters, truncated to `longest`."""
    return sanitise_text(" ".join((text or "").split()), longest)


def name_or(text: str | None, otherwise: str) -> Markup:
    """Return a name, or `otherwise`, in `<bdi>` so that right-to-left text cannot leak out."""
    return Markup(f"<bdi>{escape(sanitise_text(text) or otherwise)}</bdi>")  # noqa: S704 - escaped


def highlight_matches(parts: Iterable[tuple[str, bool]]) -> Markup:
    """Join (text, is_match) pairs into HTML, highlighting the search matches."""
    pieces: list[str] = []
    for part, is_match in parts:
        if is_match:
            pieces.append(Markup("<mark>{}</mark>").format(part))
        else:
            pieces.append(part)
    return Markup().join(pieces)


def options_of(names: Mapping[str, str]) -> Markup:
    """Render the options of a ``<select>`` from a mapping of values to labels."""
    return Markup().join(Markup('<option value="{}">{}').format(*item) for item in names.items())


def qr_code(text: str) -> Markup:
    """Return a QR code as an SVG image."""
    import segno  # noqa: PLC0415 - seldom needed, and an idle site should stay small

    image = segno.make_qr(text).svg_inline(light="#fff", omitsize=True)
    return Markup(image)  # noqa: S704 - only shapes, and none of the text


def with_code(text: str) -> Markup:
    """Escape text, and turn names in backticks into `<code>` elements."""
    return Markup(re.sub(r"`([^`]+)`", r"<code>\1</code>", str(escape(text))))  # noqa: S704 - escaped


def day_near(when: date, known: date) -> str:
    """Format a day as "3 May" if it is in the year of `known`, and otherwise as "3 May 2025"."""
    if when.year == known.year:
        return day_in_pattern(when, "d MMM")
    return day_in_pattern(when, "d MMM y")


def time_tag(when: datetime | None, words: str | None = None) -> Markup:
    """Return a ``<time>`` element that shows `words` or the date, with the UTC time as tooltip."""
    if when is None:
        return escape(words or day(None))
    iso = when.astimezone(UTC).isoformat(timespec="seconds").removesuffix("+00:00")
    open_tag = f'<time datetime="{iso}Z" title="{iso[:-3].replace("T", " ")} UTC">'
    return Markup(f"{open_tag}{escape(words or day(when))}</time>")  # noqa: S704 - escaped


def shown_tag(when: datetime | None) -> Markup:
    """Return a ``<time>`` element with the day in the archive's time zone (Pacific time)."""
    return time_tag(when, shown_day(when))


class Started(Protocol):
    """A group of ads with a start date."""

    @property
    def first_shown(self) -> datetime | None:
        """The earliest known date."""

    @property
    def may_be_earlier(self) -> bool:
        """Whether some ads have no date, so that the real start may be earlier."""


def start_tag(ads: Started) -> Markup:
    """Return a ``<time>`` element for the ads' start, followed by "or earlier" if uncertain."""
    tag = shown_tag(ads.first_shown)
    if ads.first_shown in {None, RECORDS_BEGIN} or not ads.may_be_earlier:
        return tag
    return Markup(_("{} or earlier")).format(tag)  # noqa: S704 - our own words


def exact_time_tag(when: datetime | None) -> Markup:
    """Return a ``<time>`` element that shows date and time."""
    return time_tag(when, format_moment(when) if when else None)


def safe_path(text: str | None, otherwise: str) -> str:
    """Return `text` if it is a path on this site, or else `otherwise`, to prevent open redirects.

    Browsers read backslashes as slashes and drop tabs, so neither is allowed.
    """
    root = f"{site().prefix}/" if has_app_context() else "/"
    if text and len(text) <= MAX_PATH_LENGTH and OWN_PATH.fullmatch(text) and text.startswith(root):
        return text
    return otherwise


def archive_ad(advertiser_id: str, creative_id: str) -> str | None:
    """Return an ad's URL on the archive's website; None if no website is configured."""
    advertiser_url = _advertiser_url(advertiser_id)
    if advertiser_url is None:
        return None
    return f"{advertiser_url}/creative/{quote(creative_id, safe='')}?region=anywhere"


def archive_advertiser(advertiser_id: str) -> str | None:
    """Return an advertiser's URL on the archive's website; None if no website is configured."""
    url = _advertiser_url(advertiser_id)
    return f"{url}?region=anywhere" if url else None


def language_tag(language: str | None) -> str | None:
    """Return `language` if it is valid in a ``lang`` attribute, like "pt-BR"; otherwise None."""
    if language and _LANGUAGE_PATTERN.fullmatch(language):
        return language
    return None


def video_address(video_id: str | None) -> str | None:
    """Return a video's YouTube URL, or None without a valid ID."""
    if video_id is None or not _VIDEO_ID_PATTERN.fullmatch(video_id):
        return None
    return f"https://www.youtube.com/watch?v={video_id}"


def link_to_advertiser(advertiser_id: str, name: str) -> Markup:
    """Link a name to the advertiser's page here. A guest cannot open that, and gets plain text."""
    text = Markup("<bdi>{}</bdi>").format(name)
    if is_guest():
        return text
    url = url_for("pages.advertiser", advertiser_id=advertiser_id)
    return Markup('<a href="{}">{}</a>').format(url, text)


def _advertiser_url(advertiser_id: str) -> str | None:
    base = site().archive_site
    if not base:
        return None
    return f"{base}/advertiser/{quote(advertiser_id, safe='')}"

"""Names from the archive, points in time and links, as pages show them."""

import re
from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache
from typing import Protocol
from urllib.parse import quote

from babel.dates import format_date
from flask import has_app_context
from markupsafe import Markup, escape

from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.words import LOCALE, _, day, moment, shown_day
from ppcfetch.words import plain as plain  # noqa: PLC0414 - pages import it from here
from web.http.visitor import site

MAX_TEXT_LENGTH = 300
OWN_PATH = re.compile(r"/(?![/\\])[\x21-\x5b\x5d-\x7e]*")
MAX_PATH_LENGTH = 2_000
_LANGUAGE = re.compile(r"[A-Za-z]{2,3}(-[A-Za-z0-9]{2,8}){0,3}")
_VIDEO_ID = re.compile(r"[\w-]{6,20}", re.ASCII)


def gettext(sentence: str, /, **values: object) -> Markup:
    """Return a sentence of the catalogue as HTML, with its values escaped."""
    return Markup(_(sentence)) % values if values else _without_values(sentence)  # noqa: S704 - our own sentences


@lru_cache(maxsize=4_000)
def _without_values(sentence: str) -> Markup:
    return Markup(_(sentence)) % {}  # noqa: S704 - our own sentences


def ad_text(text: str | None, longest: int = MAX_TEXT_LENGTH) -> str:
    """Return words of an ad on one line, without characters that cannot be seen."""
    return plain(" ".join((text or "").split()), longest)


def name_or(text: str | None, otherwise: str) -> Markup:
    """Return an external name whose writing direction cannot affect the text around it."""
    return Markup(f"<bdi>{escape(plain(text) or otherwise)}</bdi>")  # noqa: S704 - escaped


def marked(parts: Iterable[tuple[str, bool]]) -> Markup:
    """Return the parts of a text, with those highlighted that were searched for."""
    return Markup().join(
        Markup("<mark>{}</mark>").format(part) if is_found else part for part, is_found in parts
    )


def options_of(names: Mapping[str, str]) -> Markup:
    """Return the options of a ``<select>``, from their names by value."""
    return Markup().join(Markup('<option value="{}">{}').format(*one) for one in names.items())


def qr_code(text: str) -> Markup:
    """Return a QR code as an SVG image."""
    import segno  # noqa: PLC0415 - seldom needed, and an idle site should stay small

    image = segno.make_qr(text).svg_inline(light="#fff", omitsize=True)
    return Markup(image)  # noqa: S704 - only shapes, and none of the text


def with_code(text: str) -> Markup:
    """Return our own text with names such as `limit` as code."""
    return Markup(re.sub(r"`([^`]+)`", r"<code>\1</code>", str(escape(text))))  # noqa: S704 - escaped


def day_near(when: date, known: date) -> str:
    """Return a short day, with its year unless it is in the half year before a known day."""
    is_near = when.year == known.year or timedelta(0) <= known - when < timedelta(weeks=26)
    return str(format_date(when, "d MMM" if is_near else "d MMM y", locale=LOCALE))


def time_tag(when: datetime | None, words: str | None = None) -> Markup:
    """Return a ``<time>`` element that shows the date, or these words, with the time as title."""
    if when is None:
        return escape(words or day(None))
    exact = when.astimezone(UTC).isoformat(timespec="seconds").removesuffix("+00:00")
    start = f'<time datetime="{exact}Z" title="{exact[:-3].replace("T", " ")} UTC">'
    return Markup(f"{start}{escape(words or day(when))}</time>")  # noqa: S704 - escaped


def shown_tag(when: datetime | None) -> Markup:
    """Return a ``<time>`` element with the archive's day on which an ad was shown."""
    return time_tag(when, shown_day(when))


class Started(Protocol):
    """Ads that began at some time, of which some may have no date."""

    @property
    def first_shown(self) -> datetime | None:
        """The earliest known date."""

    @property
    def may_be_earlier(self) -> bool:
        """Whether it is not known for all."""


def start_tag(ads: Started) -> Markup:
    """Return a ``<time>`` element that shows since when there are such ads."""
    found = shown_tag(ads.first_shown)
    if ads.first_shown in {None, RECORDS_BEGIN} or not ads.may_be_earlier:
        return found
    return Markup(_("{} or earlier")).format(found)  # noqa: S704 - our own words


def exact_time_tag(when: datetime | None) -> Markup:
    """Return a ``<time>`` element that shows date and time."""
    return time_tag(when, moment(when) if when else None)


def safe_path(text: str | None, otherwise: str) -> str:
    """Return the text if it is a path of this site, and otherwise the other path.

    Browsers read backslashes as slashes and drop tabs, so neither is allowed.
    """
    root = f"{site().prefix}/" if has_app_context() else "/"
    if text and len(text) <= MAX_PATH_LENGTH and OWN_PATH.fullmatch(text) and text.startswith(root):
        return text
    return otherwise


def archive_ad(advertiser_id: str, creative_id: str) -> str | None:
    """Return the archive's own page of an ad, or None if the archive has no website."""
    of_advertiser = _archive(advertiser_id)
    if of_advertiser is None:
        return None
    return f"{of_advertiser}/creative/{quote(creative_id, safe='')}?region=anywhere"


def archive_advertiser(advertiser_id: str) -> str | None:
    """Return the archive's own page of an advertiser, or None if the archive has no website."""
    found = _archive(advertiser_id)
    return f"{found}?region=anywhere" if found else None


def language_tag(language: str | None) -> str | None:
    """Return a language as the ``lang`` attribute takes it, None if it is none."""
    return language if language and _LANGUAGE.fullmatch(language) else None


def video_address(video_id: str | None) -> str | None:
    """Return where a video can be watched, None without a valid ID."""
    if video_id is None or not _VIDEO_ID.fullmatch(video_id):
        return None
    return f"https://www.youtube.com/watch?v={video_id}"


def _archive(advertiser_id: str) -> str | None:
    base = site().archive_site
    return f"{base}/advertiser/{quote(advertiser_id, safe='')}" if base else None

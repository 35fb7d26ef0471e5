"""Translation (`_`, `plural`) and the formatting of numbers, dates, durations and external text.

The site and the commands share these helpers. `make words` writes a gettext catalogue for a
translator; without that file, sentences appear as in the source.

Only text for visitors is translatable. Diagnostic messages are written in the code that raises
them, so that searching for a message finds its rule.
"""

import re
import unicodedata
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache
from io import BytesIO
from pathlib import Path

from babel import Locale
from babel.dates import format_date, format_datetime, format_interval, format_timedelta
from babel.messages.mofile import write_mo
from babel.messages.pofile import read_po
from babel.numbers import format_decimal
from babel.support import Translations

from ppcfetch.days import RECORDS_BEGIN, RollingPeriod, archive_day

CATALOGUE = Path(__file__).parent / "locale/en/LC_MESSAGES/messages.po"
LOCALE = Locale("en", "GB")
UNKNOWN = "–"
_INVISIBLE_RANGES = (
    (0x00, 0x1F),
    (0x7F, 0x9F),
    (0x200B, 0x200B),
    (0x200E, 0x200F),
    (0x2028, 0x202E),
    (0x2060, 0x2064),
    (0x2066, 0x206F),
    (0xFEFF, 0xFEFF),
    (0xFFF9, 0xFFFB),
    (0xE0000, 0xE007F),
)
"""Code points to strip. Joiners (U+200C, U+200D) stay, since scripts and emoji need them."""

_DELETE_INVISIBLE = dict.fromkeys(
    code for first, last in _INVISIBLE_RANGES for code in range(first, last + 1)
)
MAX_NAME_LENGTH = 200
_NUMBER_PATTERN = re.compile(
    r"[$£€¥₩₹]?\d+(?:[.,'’]\d+|\s\d{3}(?!\d)|[百千万萬億亿兆백천만억조]+\d*)*"
    r"(?:\s?%|\s?(?:(?:m|b|tr)ill?[ijoó]\w{1,6}|thousand|lakhs?|crores?|[bmt]n|mio|mrd|ml[dn])\b"
    r"|[a-z]{1,4}(?![a-z])|[km])?",
    re.IGNORECASE,
)
"""Matches a number with its currency sign and magnitude, such as "$1,200", "5k" or "3 million"."""


def _load_translations(catalogue: Path) -> Translations:
    if not catalogue.exists():
        return Translations()
    compiled = BytesIO()
    with catalogue.open("rb") as file:
        write_mo(compiled, read_po(file))
    compiled.seek(0)
    return Translations(compiled)


TRANSLATIONS = _load_translations(CATALOGUE)
_ = TRANSLATIONS.gettext


def number(count: int | None) -> str:
    """Return a count with separators, such as 2,350."""
    return UNKNOWN if count is None else _format_number(count)


def plural(count: int, one: str, many: str) -> str:
    """Return the translated singular or plural form, with the count in place of `{}`."""
    return TRANSLATIONS.ngettext(one, many, count).format(number(count))


def duration(length: timedelta) -> str:
    """Return a duration in the largest unit that fits at least twice, such as 90 minutes."""
    return format_timedelta(length, threshold=2, locale=LOCALE)


def rough_duration(length: timedelta) -> str:
    """Format an estimated duration as `duration` does, after rounding it to five seconds."""
    return duration(timedelta(seconds=max(round(length.total_seconds() / 5), 1) * 5))


def ago(then: datetime, now: datetime) -> str:
    """Return how long ago something was, in minutes or larger units."""
    elapsed = max(now - then, timedelta(seconds=1))
    return format_timedelta(
        -elapsed, granularity="minute", threshold=1.75, add_direction=True, locale=LOCALE
    )


def day(when: date | None) -> str:
    """Format a date, such as 12 Nov 2026. A datetime is first converted to UTC."""
    if when is None:
        return _("unknown")
    if isinstance(when, datetime):
        when = when.astimezone(UTC).date()
    return day_in_pattern(when, "medium")


def day_in_words(when: date, today: date) -> str:
    """Format a day for a sentence, such as 12 November, with the year if it is not today's."""
    if when.year == today.year:
        return day_in_pattern(when, "d MMMM")
    return day_in_pattern(when, "d MMMM y")


def days_in_words(first: date, last: date, today: date) -> str:
    """Return when something happened: on 4 May, on 4 and 5 May, or between 4 and 6 May."""
    if first == last:
        return _("on {}").format(day_in_words(first, today))
    if (first.year, first.month) == (last.year, last.month):
        start = str(first.day)
    else:
        start = day_in_words(first, last)
    end = day_in_words(last, today)
    if (last - first).days == 1:
        return _("on {} and {}").format(start, end)
    return _("between {} and {}").format(start, end)


def name_days(first: date, last: date) -> str:
    """Format days as "December 2026" if they are a whole month, or else as "3 – 17 Dec 2026"."""
    is_whole_month = (first, last) == RollingPeriod.LAST_MONTH.days_on(last + timedelta(days=1))
    if is_whole_month:
        return day_in_pattern(first, "MMMM y")
    return str(format_interval(first, last, "yMMMd", locale=LOCALE))


def shown_day(when: datetime | None) -> str:
    """Format the day on which an ad was shown, in the time zone of Google's ad archive."""
    if not when:
        return day(when)
    formatted = day(archive_day(when))
    if when == RECORDS_BEGIN:
        return _("{} or earlier").format(formatted)
    return formatted


def format_moment(when: datetime) -> str:
    """Return date and time in UTC, such as 12 Nov 2026, 14:05 UTC."""
    return format_datetime(when, "d MMM y, HH:mm 'UTC'", tzinfo=UTC, locale=LOCALE)


def country(code: str) -> str:
    """Return the name of a country, such as Germany for DE."""
    name: str = LOCALE.territories.get(code, code)
    return name


def sanitise_text(text: str | None, longest: int = MAX_NAME_LENGTH) -> str:
    """Strip control characters and direction marks from external text, and truncate it."""
    text = unicodedata.normalize("NFC", text or "")
    if not text.isprintable():
        text = text.translate(_DELETE_INVISIBLE)
    return shorten(text.strip(), longest)


def shorten(text: str, longest: int) -> str:
    """Truncate text to `longest` characters, with an ellipsis, without splitting a number."""
    if len(text) <= longest:
        return text
    end = longest - 1
    cut_number = next(
        (match for match in _NUMBER_PATTERN.finditer(text) if match.end() > end), None
    )
    if cut_number and cut_number.start() < end:
        return text[: cut_number.start()].rstrip() + "…"
    return text[:end] + "…"


def isolate_bidi(text: str) -> str:
    """Wrap right-to-left text in Unicode isolates, so that it cannot reorder surrounding text."""
    if text.isascii():
        return text
    has_rtl = any(unicodedata.bidirectional(char) in {"R", "AL", "AN"} for char in text)
    if not has_rtl:
        return text
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


def with_one_full_stop(sentence: str) -> str:
    """Remove the doubled full stop from a sentence that ends with a name such as "Pte. Ltd."."""
    if sentence.endswith(".."):
        return sentence.removesuffix(".")
    return sentence


# Cached, because web pages repeat many values and Babel would take a quarter of their time.


@lru_cache(maxsize=10_000)
def _format_number(count: int) -> str:
    return format_decimal(count, locale=LOCALE)


@lru_cache(maxsize=10_000)
def day_in_pattern(day: date, pattern: str) -> str:
    """Format a day by a Unicode date pattern, such as "d MMM", or by the name of a style."""
    return format_date(day, pattern, LOCALE)

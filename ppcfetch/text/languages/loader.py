r"""Load the files of words in this folder, and turn their parts into patterns.

To add a language, copy `en.toml`, which explains every part, to `<ISO 639-1 code>.toml` and fill it
in. The tests find the file, demand each part, and run its examples.
`further.toml` has a few words of many more languages, and makes none of them known. Remove the new
language's words and examples from it, since a text that fits both files has no language.

A part is a list of regular expressions in lower case, separated by a comma and a space or by a new
line. Each matches whole words, in scripts that have spaces. Accents do not count. Besides:

- `#` is the sum of money that is being read, `%` the percentage, and `¤` any other amount,
  and `\W` matches none of the three;
- a space also matches a hyphen or nothing, since OCR loses spaces, while `\s` demands one;
- `<number>` is a number in digits or words, and `<free>` or `<periods>` is that part of the file;
- `\w*`, `\W+` and the like stop after 24 characters, so that no text takes long to search.
"""

import json
import re
import tomllib
import unicodedata
import zlib
from collections.abc import Iterator, Mapping
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

ENGLISH = "en"
FURTHER = "further"
_SPACED_LETTER = "[a-z\u00df-\u052f\u1e00-\u1eff]"
_EDGE = f"(?!(?<={_SPACED_LETTER}){_SPACED_LETTER})"
_REPEATED = re.compile(r"(?<=\\[wWdsS])[*+]")
_GROUP = re.compile(r"(?<!\\)\((?!\?)")
_ACCENTED = re.compile("[\u00a0-\u052f\u1e00-\u1eff\u2019\u202f\u3000\uff01-\uff5e]")


@cache
def files() -> Mapping[str, Mapping[str, Any]]:
    """Return the parts of each file by the code of its language. English comes last."""
    paths = sorted(Path(__file__).parent.glob("*.toml"), key=lambda one: (one.stem == ENGLISH, one))
    return {path.stem: tomllib.loads(path.read_text(encoding="utf-8")) for path in paths}


@cache
def fingerprint() -> int:
    """Return a number that changes whenever the words of any language do."""
    words = {code: {**parts, "examples": None} for code, parts in files().items()}
    return zlib.crc32(json.dumps(words).encode())


def plain(text: str) -> str:
    """Return a text in lower case and without accents, with each character in its old place."""
    return _unaccented(text.replace("İ", "i").lower())


def entries(part: str) -> list[str]:
    """Return the expressions of a part, the longest first."""
    return sorted(filter(None, re.split(r",\s+|,?\n", part.strip())), key=len, reverse=True)


@cache
def pattern(language: str, part: str, name: str = "") -> re.Pattern[str]:
    """Return what finds a part, or one named line of it, in a `plain` text.

    Shops everywhere borrow English words, so those always count. If the language is "", the words
    of all languages with an alphabet do.
    """
    found = (_expression(files()[code], part, name) for code in _codes(language))
    either = _unaccented("|".join(filter(None, found))).replace(" ", r"[\s-]?") or "(?!)"
    either = _REPEATED.sub(lambda one: "{0,24}" if one[0] == "*" else "{1,24}", either)
    either = _GROUP.sub("(?:", either).replace(r"\W", r"[^\w#%¤]")
    return re.compile(f"{_EDGE}(?:{either}){_EDGE}")


@cache
def table(language: str, part: str) -> Mapping[str, Any]:
    """Return the named lines of a part, from the same files as `pattern`."""
    lines = (files()[code].get(part, {}).items() for code in _codes(language))
    return {plain(name): value for own in lines for name, value in own}


def named_matches(language: str, part: str, text: str) -> Iterator[tuple[str, re.Match[str]]]:
    """Yield all that the lines of a part find in a `plain` text, each with its line's name."""
    lines = (name for code in _codes(language) for name in files()[code].get(part, {}))
    for name in dict.fromkeys(lines):
        yield from ((name, found) for found in pattern(language, part, name).finditer(text))


def _codes(language: str) -> list[str]:
    if language in files():
        return list(dict.fromkeys([language, ENGLISH]))
    return [code for code, parts in files().items() if parts["has_alphabet"]]


def _expression(parts: Mapping[str, Any], part: str, name: str = "") -> str:
    if part == "number":
        return "|".join([r"\d+", *sorted(parts.get("numerals", ()), key=len, reverse=True)])
    words = parts.get(part, "")
    if isinstance(words, dict):
        words = words.get(name, "") if name else "\n".join(words.values())
    either = "|".join(entries(words))
    return re.sub(r"<(\w+)>", lambda other: f"({_expression(parts, other[1])})", either)


def _unaccented(text: str) -> str:
    return _ACCENTED.sub(lambda found: _base_letter(found[0]), text)


@lru_cache(maxsize=2_000)
def _base_letter(letter: str) -> str:
    return unicodedata.normalize("NFKD", letter.replace("’", "'"))[0].lower()

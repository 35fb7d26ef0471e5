r"""Load the advertising vocabulary in this folder's TOML files, and compile it to regexes.

To recognise "Save $10" and "10 € Rabatt" alike, the parser asks for the *part* "discount" of the
ad's language, and gets one regex for all the expressions that are listed under that key.

To add a language, copy `en.toml`, which explains each part, to `<ISO 639-1 code>.toml` and
fill it in. The tests find the file, require each part, and run its examples.
`further.toml` has a few words of many more languages, which do not count as supported. Remove a new
language's words and examples from it, since a text that fits both files has no language.

A part is a list of regular expressions in lower case, separated by a comma and a space or by a new
line. Each matches whole words, in scripts that have spaces. Accents are ignored. Extra syntax:

- `#` is the sum of money that is being classified, `%` the percentage, and `¤` any other amount,
  and `\W` matches none of the three;
- a space also matches a hyphen or nothing, since OCR loses spaces, while `\s` requires one;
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
OTHER_LANGUAGES = "further"
"""The stand-in for a language code with which `further.toml` is used."""

_SPACED_LETTER = "[a-z\u00df-\u052f\u1e00-\u1eff]"  # Latin, Greek or Cyrillic.
_WORD_BOUNDARY = f"(?!(?<={_SPACED_LETTER}){_SPACED_LETTER})"
"""Matches anywhere but between two such letters. So it never rejects a match in Chinese or Thai."""
_CAPTURE_PATTERN = re.compile(r"(?<!\\)\((?!\?)")  # the ( of a capturing group
_STAR_PATTERN = re.compile(r"(?<=\\[wWdsS])\*")  # the * of \w*
_PLUS_PATTERN = re.compile(r"(?<=\\[wWdsS])\+")  # the + of \w+
_REFERENCE_PATTERN = re.compile(r"<(\w+)>")  # such as <free>
_ACCENTED_PATTERN = re.compile(
    "["
    "\u00a0-\u052f\u1e00-\u1eff"  # Latin beyond ASCII, Greek and Cyrillic
    "\u2019\u202f\u3000"  # the curly apostrophe, and narrow and wide spaces
    "\uff01-\uff5e"  # full-width ASCII
    "]"
)


@cache
def vocabularies() -> Mapping[str, Mapping[str, Any]]:
    """Return each parsed vocabulary file by its language code. English comes last."""
    paths = sorted(
        Path(__file__).parent.glob("[!.]*.toml"), key=lambda path: (path.stem == ENGLISH, path)
    )
    return {path.stem: tomllib.loads(path.read_text(encoding="utf-8")) for path in paths}


@cache
def vocab_checksum() -> int:
    """Return a checksum that changes whenever any language's vocabulary does."""
    words = {code: {**parts, "examples": None} for code, parts in vocabularies().items()}
    return zlib.crc32(json.dumps(words).encode())


def lower_unaccented(text: str) -> str:
    """Return a text in lower case and without accents, keeping every character's index."""
    return _unaccented(text.replace("İ", "i").lower())


def split_entries(part: str) -> list[str]:
    """Split the value of a part into its expressions, the longest first."""
    entries = re.split(r",\s+|,?\n", part.strip())
    return sorted(filter(None, entries), key=len, reverse=True)


@cache
def vocab_pattern(language: str, part: str, name: str = "") -> re.Pattern[str]:
    """Compile a part, or only its entry `name`, for searching the output of `lower_unaccented`.

    English is always included, because shops everywhere borrow it. An unknown language ("")
    includes all languages that have an alphabet.
    """
    codes = _applicable_codes(language)
    expressions = (_expand_part(vocabularies()[code], part, name) for code in codes)
    regex = _unaccented("|".join(filter(None, expressions))) or "(?!)"  # (?!) never matches.

    regex = regex.replace(" ", r"[\s-]?")
    # Bound the repeats while `\W` is still there to be recognised.
    regex = _STAR_PATTERN.sub("{0,24}", regex)
    regex = _PLUS_PATTERN.sub("{1,24}", regex)
    regex = regex.replace(r"\W", r"[^\w#%¤]")
    # Without capturing groups, `findall` returns whole matches.
    regex = _CAPTURE_PATTERN.sub("(?:", regex)
    return re.compile(f"{_WORD_BOUNDARY}(?:{regex}){_WORD_BOUNDARY}")


@cache
def vocab_table(language: str, part: str) -> Mapping[str, Any]:
    """Return a part that is a TOML table, merged from the same languages as in `vocab_pattern`."""
    table = {}
    for code in _applicable_codes(language):
        for name, value in vocabularies()[code].get(part, {}).items():
            table[lower_unaccented(name)] = value
    return table


def named_matches(language: str, part: str, text: str) -> Iterator[tuple[str, re.Match[str]]]:
    """Yield (entry name, match) for all matches of a table's entries in normalised text."""
    for name in _entry_names(language, part):
        for match in vocab_pattern(language, part, name).finditer(text):
            yield name, match


def _entry_names(language: str, part: str) -> list[str]:
    names = []
    for code in _applicable_codes(language):
        names += vocabularies()[code].get(part, {})
    return list(dict.fromkeys(names))


def _applicable_codes(language: str) -> list[str]:
    if language in vocabularies():
        return list(dict.fromkeys([language, ENGLISH]))
    return [code for code, parts in vocabularies().items() if parts["has_alphabet"]]


def _expand_part(vocabulary: Mapping[str, Any], part: str, name: str = "") -> str:
    """Join a part's expressions into one regex, expanding references such as `<free>`."""
    if part == "number":
        numerals = sorted(vocabulary.get("numerals", ()), key=len, reverse=True)
        return "|".join([r"\d+", *numerals])

    # A part is either one list of expressions, or a table of named lists.
    value = vocabulary.get(part, "")
    if not isinstance(value, dict):
        expressions = value
    elif name:
        expressions = value.get(name, "")
    else:
        expressions = "\n".join(value.values())

    def expand_reference(reference: re.Match[str]) -> str:
        return f"({_expand_part(vocabulary, reference[1])})"

    return _REFERENCE_PATTERN.sub(expand_reference, "|".join(split_entries(expressions)))


def _unaccented(text: str) -> str:
    return _ACCENTED_PATTERN.sub(lambda match: _base_letter(match[0]), text)


@lru_cache(maxsize=2_000)
def _base_letter(letter: str) -> str:
    return unicodedata.normalize("NFKD", letter.replace("’", "'"))[0].lower()

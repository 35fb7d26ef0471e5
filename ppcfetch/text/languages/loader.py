r"""Load the advertising vocabulary in this folder's TOML files, and compile it to regexes.

To add a language, copy `en.toml`, which explains each *part* (key), to `<ISO 639-1 code>.toml` and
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
_SPACED_LETTER = "[a-z\u00df-\u052f\u1e00-\u1eff]"
_WORD_BOUNDARY = f"(?!(?<={_SPACED_LETTER}){_SPACED_LETTER})"
_REPEAT_PATTERN = re.compile(r"(?<=\\[wWdsS])[*+]")  # the + of \w+
_CAPTURE_PATTERN = re.compile(r"(?<!\\)\((?!\?)")  # the ( of a capturing group
_ACCENTED_PATTERN = re.compile("[\u00a0-\u052f\u1e00-\u1eff\u2019\u202f\u3000\uff01-\uff5e]")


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
    return sorted(filter(None, re.split(r",\s+|,?\n", part.strip())), key=len, reverse=True)


@cache
def vocab_pattern(language: str, part: str, name: str = "") -> re.Pattern[str]:
    """Compile a part, or only its entry `name`, for searching the output of `lower_unaccented`.

    English is always included, because shops everywhere borrow it. An unknown language ("")
    includes all languages that have an alphabet.
    """
    codes = _applicable_codes(language)
    expressions = (_expand_part(vocabularies()[code], part, name) for code in codes)
    regex = _unaccented("|".join(filter(None, expressions))) or "(?!)"  # (?!) never matches.
    # Apply the extra syntax: optional spaces, bounded repeats, and a `\W` that excludes amounts.
    regex = regex.replace(" ", r"[\s-]?")
    regex = _REPEAT_PATTERN.sub(lambda match: "{0,24}" if match[0] == "*" else "{1,24}", regex)
    regex = _CAPTURE_PATTERN.sub("(?:", regex).replace(r"\W", r"[^\w#%¤]")
    return re.compile(f"{_WORD_BOUNDARY}(?:{regex}){_WORD_BOUNDARY}")


@cache
def vocab_table(language: str, part: str) -> Mapping[str, Any]:
    """Return a part that is a TOML table, merged from the same languages as in `vocab_pattern`."""
    tables = (vocabularies()[code].get(part, {}).items() for code in _applicable_codes(language))
    return {lower_unaccented(name): value for items in tables for name, value in items}


def named_matches(language: str, part: str, text: str) -> Iterator[tuple[str, re.Match[str]]]:
    """Yield (entry name, match) for all matches of a table's entries in normalised text."""
    tables = (vocabularies()[code].get(part, {}) for code in _applicable_codes(language))
    for name in dict.fromkeys(name for table in tables for name in table):
        for match in vocab_pattern(language, part, name).finditer(text):
            yield name, match


def _applicable_codes(language: str) -> list[str]:
    if language in vocabularies():
        return list(dict.fromkeys([language, ENGLISH]))
    return [code for code, parts in vocabularies().items() if parts["has_alphabet"]]


def _expand_part(parts: Mapping[str, Any], part: str, name: str = "") -> str:
    """Join a part's expressions into one regex, expanding references such as `<free>`."""
    if part == "number":
        return "|".join([r"\d+", *sorted(parts.get("numerals", ()), key=len, reverse=True)])
    words = parts.get(part, "")
    if isinstance(words, dict):
        words = words.get(name, "") if name else "\n".join(words.values())
    regex = "|".join(split_entries(words))
    return re.sub(r"<(\w+)>", lambda match: f"({_expand_part(parts, match[1])})", regex)


def _unaccented(text: str) -> str:
    return _ACCENTED_PATTERN.sub(lambda match: _base_letter(match[0]), text)


@lru_cache(maxsize=2_000)
def _base_letter(letter: str) -> str:
    return unicodedata.normalize("NFKD", letter.replace("’", "'"))[0].lower()

"""Finds and unescapes JavaScript string literals, without running any script.

The patterns never backtrack, so hostile input costs no more than any other.
"""

import re

JS_STRING_PATTERN = re.compile(r"'([^'\\]*+(?:\\.[^'\\]*+)*+)'", re.DOTALL)
"""Matches a single-quoted string. Group 1 is its content, still escaped."""

_ESCAPE_PATTERN = re.compile(r"\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|(.))", re.DOTALL)
_SURROGATE_PATTERN = re.compile("[\ud800-\udfff]")
_CONTROL_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "b": "\b", "f": "\f", "v": "\v", "\n": ""}


def unescape(text: str) -> str:
    r"""Decode JavaScript escapes, joining surrogate pairs such as ``\ud83d\ude00``."""
    decoded = _ESCAPE_PATTERN.sub(_decode_escape, text)
    return join_surrogates(decoded) if _SURROGATE_PATTERN.search(decoded) else decoded


def join_surrogates(text: str) -> str:
    """Join UTF-16 surrogate pairs into single characters, and replace lone surrogates."""
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def _decode_escape(escape: re.Match[str]) -> str:
    if code := escape[1] or escape[2]:
        return chr(int(code, 16))
    return _CONTROL_ESCAPES.get(escape[3], escape[3])

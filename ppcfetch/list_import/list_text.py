"""Read the file of a list of domains, and turn its bytes into lines of text.

`reader` parses the lines. Known binary formats are rejected with advice for the user.
"""

import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass
from io import StringIO
from typing import BinaryIO

from bs4 import UnicodeDammit

from ppcfetch.errors import PpcFetchError
from ppcfetch.formatting import _

MAX_FILE_BYTES = 32 << 20
"""The size limit for a list in any format. The file is read into memory whole."""
_ENCODINGS = ["utf-8", "windows-1252", "iso-8859-1"]
"""What a file without a byte order mark is read as: the first of these that fits all its bytes.

The last fits every file. It keeps the library from guessing by statistics, which silently turns
bücherstube.example into b3cherstube.example.
"""
_ADVICE_BY_MAGIC = {
    b"%PDF": _("This is a PDF file. Copy the domains from it into a text file."),
    b"{\\rt": _("This is an RTF document. Copy its text and paste it, or save it as plain text."),
    b"\x89PNG": _("This is a picture. Only text and spreadsheets can be read."),
    b"\xff\xd8\xff": _("This is a picture. Only text and spreadsheets can be read."),
}
UNPACK_FIRST = _("This file is compressed. Unpack it first.")
_COMPRESSED_PATTERN = re.compile(
    rb"""
    \x1f\x8b                # gzip
    | BZh[1-9]1AY&SY        # bzip2
    | \xfd7zXZ              # xz
    | \x28\xb5\x2f\xfd      # Zstandard
    | 7z\xbc\xaf            # 7-Zip
    | Rar!\x1a              # RAR
    | .{256}\x00ustar       # tar
    """,
    re.VERBOSE | re.DOTALL,
)
"""Signatures of compressed files. Zip is left to the workbook reader, as it may be a workbook."""

# For an empty file, the library wrongly warns that it has replaced characters.
logging.getLogger("bs4.dammit").setLevel(logging.ERROR)


class NotText(PpcFetchError):
    """The file cannot be read as a list; the message tells the user what to do."""


@dataclass(frozen=True, slots=True)
class ListText:
    """The decoded text of a list."""

    text: str = ""
    encoding: str = "UTF-8"
    """The encoding's name for users, such as "UTF-16"."""

    @property
    def is_guessed(self) -> bool:
        """Whether letters outside ASCII may be wrong, because the file is not in Unicode."""
        return not self.encoding.startswith("UTF")

    def lines(self) -> Iterator[str]:
        """Yield the lines without their endings."""
        for line in StringIO(self.text):
            # Files that were joined together have a byte order mark at the start of each part.
            yield from line.removeprefix("\ufeff").rstrip("\r\n").split("\r")


def read_content(source: BinaryIO) -> bytes:
    """Return all bytes of an open file. Raises: NotText if it is too large."""
    content = source.read(MAX_FILE_BYTES + 1)
    if len(content) > MAX_FILE_BYTES:
        message = _("A list's file can have at most {} MiB. Split it, or keep only the domains.")
        raise NotText(message.format(MAX_FILE_BYTES >> 20))
    return content


def decode_list(content: bytes) -> ListText:
    """Return the text of a file. Raises: NotText for a picture, an archive and the like."""
    if _COMPRESSED_PATTERN.match(content):
        raise NotText(UNPACK_FIRST)
    for magic, advice in _ADVICE_BY_MAGIC.items():
        if content.startswith(magic):
            raise NotText(advice)
    decoded = UnicodeDammit(content, user_encodings=_ENCODINGS)
    text = decoded.unicode_markup or ""
    if "\0" in text[:2]:
        raise NotText(_("This file is not text in a known encoding. Save it as UTF-8."))
    encoding = str(decoded.original_encoding).removesuffix("le").removesuffix("be")
    return ListText(text, encoding.upper().replace("WINDOWS", "Windows"))

"""The lines of a text file, whatever program and country wrote it."""

import codecs
import re
from collections import deque
from collections.abc import Iterator
from io import BufferedReader, RawIOBase, TextIOWrapper
from typing import BinaryIO, cast

from ppcfetch.errors import PpcFetchError
from ppcfetch.words import _

UTF_8, UTF_16, WINDOWS = "UTF-8", "UTF-16", "Windows-1252"
REMEMBERED = 1000
"""Lines with a wrong byte whose place is still known. Readers look less far ahead."""
UNLIKELY = frozenset(b"\x81\x8d\x8f\x90\x9d\xff")
"""Bytes that mean nothing in Windows-1252, or a letter that names hardly have."""
_MARKS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_OTHER_FILES = {
    b"PK\x03\x04": _("This is a workbook or a zip file. Save the sheet as CSV first."),
    b"\xd0\xcf\x11\xe0": _("This is an old workbook. Save the sheet as CSV first."),
    b"%PDF": _("This is a PDF file. Copy the domains from it into a text file."),
    b"{\\rt": _("This is an RTF document. Copy its text and paste it, or save it as plain text."),
    b"\x89PNG": _("This is a picture. Only text and spreadsheets can be read."),
    b"\xff\xd8\xff": _("This is a picture. Only text and spreadsheets can be read."),
}
UNPACK_FIRST = _("This file is compressed. Unpack it first.")
_PACKED_FILE = re.compile(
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
"""How packed files begin. A zip file may be a workbook, so the reader of workbooks judges it."""


class NotText(PpcFetchError):
    """The file is no text; the message says what to do."""


class TextLines:
    """The lines of a file in UTF-8, UTF-16 or Windows-1252, without their ends.

    The first letter outside ASCII decides between UTF-8 and Windows-1252. What cannot be read
    becomes U+FFFD, and `wrong_byte` knows its place.
    Raises: NotText when the reading begins.
    """

    def __init__(self, source: BinaryIO, *, is_utf8: bool = False) -> None:
        """Take a file that is open for reading; `is_utf8` says that it is never Windows-1252."""
        self._source = _peekable(source)
        self._is_ascii = not is_utf8
        """Nothing else was read so far, so that it may still be Windows-1252."""
        self._wrong: deque[tuple[int, int]] = deque(maxlen=REMEMBERED)
        self.encoding = UTF_8
        self.count = 0
        self.size = 0
        """Bytes read so far."""

    def wrong_byte(self, line: int) -> int | None:
        """Return which byte of the file, counted from 1, is wrong in a line that was just read."""
        return dict(self._wrong).get(line)

    def peek(self) -> bytes:
        """Return the beginning of a file that was not read yet."""
        return self._source.peek(4)

    def read(self, most: int) -> bytes:
        """Return the file as it is, in place of its lines. Raises: NotText if it has more bytes."""
        content = self._source.read(most + 1)
        if len(content) > most:
            sentence = _("This kind of file can have at most {} MiB. Save the domains as CSV.")
            raise NotText(sentence.format(most >> 20))
        self.size = len(content)
        return content

    def __iter__(self) -> Iterator[str]:
        """Yield the lines."""
        if _PACKED_FILE.match(self.peek()):
            raise NotText(UNPACK_FIRST)
        beginning = self._source.peek(4)[:4]
        for magic, advice in _OTHER_FILES.items():
            if beginning.startswith(magic):
                raise NotText(advice)
        lines = self._decoded()
        if beginning in {codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE}:
            self.encoding = "UTF-32"
            lines = TextIOWrapper(self._source, "utf-32", errors="replace", newline="\n")
        elif codec := _utf16(beginning):
            self.encoding = UTF_16
            lines = TextIOWrapper(self._source, codec, errors="replace", newline="\n")
        for line in lines:
            for text in line.removeprefix("\ufeff").rstrip("\r\n").split("\r"):
                self.count += 1
                yield text

    def _decoded(self) -> Iterator[str]:
        for line in self._source:
            yield line.decode() if line.isascii() else self._text(line)
            self.size += len(line)

    def _text(self, line: bytes) -> str:
        codec = "cp1252" if self.encoding == WINDOWS else "utf-8"
        try:
            text = line.decode(codec)
        except UnicodeDecodeError as error:
            if self._is_ascii and line[: error.start].isascii() and not UNLIKELY & set(line):
                self.encoding = WINDOWS
                return line.decode("cp1252")
            self._wrong.append((self.count + 1, self.size + error.start + 1))
            text = line.decode(codec, errors="replace")
        self._is_ascii = False
        return text


def _peekable(source: BinaryIO) -> BufferedReader:
    return source if isinstance(source, BufferedReader) else BufferedReader(cast(RawIOBase, source))


def _utf16(beginning: bytes) -> str | None:
    """Return the codec if the text is UTF-16; without a mark, every other byte is zero."""
    if beginning.startswith(_MARKS):
        return "utf-16"
    if len(beginning) == 4 and not beginning[1] | beginning[3]:  # noqa: PLR2004 - two letters
        return "utf-16-le"
    if len(beginning) == 4 and not beginning[0] | beginning[2]:  # noqa: PLR2004
        return "utf-16-be"
    return None

"""Decode an uploaded list of domains into lines, detecting its encoding and line endings.

`domain_list` parses the lines. Known binary formats are rejected with advice for the user.
"""

import codecs
import re
from collections import deque
from collections.abc import Iterator
from io import BufferedReader, RawIOBase, TextIOWrapper
from typing import BinaryIO, cast

from ppcfetch.errors import PpcFetchError
from ppcfetch.words import _

UTF_8, UTF_16, WINDOWS_1252 = "UTF-8", "UTF-16", "Windows-1252"
MAX_DECODE_ERRORS = 1000
"""How many decoding errors have their position stored. Callers read ahead by fewer lines."""
NON_WINDOWS_BYTES = frozenset(b"\x81\x8d\x8f\x90\x9d\xff")
"""Bytes that are undefined in Windows-1252, or a letter (0xFF) that is very rare in names."""
_UTF16_BOMS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_ADVICE_BY_MAGIC = {
    b"PK\x03\x04": _("This is a workbook or a zip file. Save the sheet as CSV first."),
    b"\xd0\xcf\x11\xe0": _("This is an old workbook. Save the sheet as CSV first."),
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


class NotText(PpcFetchError):
    """The file cannot be read as a list; the message tells the user what to do."""


class TextLines:
    """The lines of a file in UTF-8, UTF-16, UTF-32 or Windows-1252, without line endings.

    The first non-ASCII character decides between UTF-8 and Windows-1252. An undecodable byte
    becomes U+FFFD, and `wrong_byte` returns its position.
    Raises: NotText when iteration begins.
    """

    def __init__(self, source: BinaryIO, *, is_utf8: bool = False) -> None:
        """Wrap an open binary file; `is_utf8` rules out Windows-1252."""
        self._source = _peekable(source)
        self._may_be_windows = not is_utf8
        """While only ASCII has been read, the file may still turn out to be Windows-1252."""
        self._bad_bytes: deque[tuple[int, int]] = deque(maxlen=MAX_DECODE_ERRORS)
        self.encoding = UTF_8
        self.count = 0
        self.size = 0
        """Bytes read so far."""

    def wrong_byte(self, line: int) -> int | None:
        """Return the 1-based file position of a recent line's first undecodable byte, if any."""
        return dict(self._bad_bytes).get(line)

    def peek(self) -> bytes:
        """Return the first buffer of bytes without consuming it. Call this before reading."""
        return self._source.peek(4)

    def read(self, most: int) -> bytes:
        """Return the raw bytes instead of lines. Raises: NotText if there are over `most`."""
        content = self._source.read(most + 1)
        if len(content) > most:
            message = _("This kind of file can have at most {} MiB. Save the domains as CSV.")
            raise NotText(message.format(most >> 20))
        self.size = len(content)
        return content

    def __iter__(self) -> Iterator[str]:
        """Yield the lines."""
        if _COMPRESSED_PATTERN.match(self.peek()):
            raise NotText(UNPACK_FIRST)
        beginning = self._source.peek(4)[:4]
        for magic, advice in _ADVICE_BY_MAGIC.items():
            if beginning.startswith(magic):
                raise NotText(advice)
        lines = self._decode_lines()
        if beginning in {codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE}:
            self.encoding = "UTF-32"
            lines = TextIOWrapper(self._source, "utf-32", errors="replace", newline="\n")
        elif codec := _detect_utf16(beginning):
            self.encoding = UTF_16
            lines = TextIOWrapper(self._source, codec, errors="replace", newline="\n")
        for line in lines:
            for text in line.removeprefix("\ufeff").rstrip("\r\n").split("\r"):
                self.count += 1
                yield text

    def _decode_lines(self) -> Iterator[str]:
        for line in self._source:
            yield line.decode() if line.isascii() else self._decode_non_ascii(line)
            self.size += len(line)

    def _decode_non_ascii(self, line: bytes) -> str:
        codec = "cp1252" if self.encoding == WINDOWS_1252 else "utf-8"
        try:
            text = line.decode(codec)
        except UnicodeDecodeError as error:
            if (
                self._may_be_windows
                and line[: error.start].isascii()
                and not NON_WINDOWS_BYTES & set(line)
            ):
                self.encoding = WINDOWS_1252
                return line.decode("cp1252")
            self._bad_bytes.append((self.count + 1, self.size + error.start + 1))
            text = line.decode(codec, errors="replace")
        self._may_be_windows = False
        return text


def _peekable(source: BinaryIO) -> BufferedReader:
    return source if isinstance(source, BufferedReader) else BufferedReader(cast(RawIOBase, source))


def _detect_utf16(beginning: bytes) -> str | None:
    """Return the codec if the text is UTF-16; without a BOM, every other byte is zero."""
    if beginning.startswith(_UTF16_BOMS):
        return "utf-16"
    if len(beginning) == 4 and not beginning[1] | beginning[3]:  # noqa: PLR2004 - two letters
        return "utf-16-le"
    if len(beginning) == 4 and not beginning[0] | beginning[2]:  # noqa: PLR2004
        return "utf-16-be"
    return None

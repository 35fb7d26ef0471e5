"""A ZIP file that is written in one pass, with a list of SHA-256 checksums as its last member.

`zipfile` keeps an object for every member until it writes the central directory. Here the
directory is buffered in a temporary file, so memory does not grow with the number of members.
"""

import zlib
from collections.abc import Iterator
from datetime import UTC, datetime
from hashlib import sha256
from stat import S_IFREG
from struct import pack
from tempfile import SpooledTemporaryFile
from typing import IO
from zipfile import ZIP_DEFLATED, ZIP_STORED

from ppcfetch.errors import PpcFetchError

CHECKSUMS = "SHA256SUMS"
BLOCK_BYTES = 1 << 16

_MAX_16, _MAX_32 = 0xFFFF, 0xFFFF_FFFF
_VERSION, _VERSION_64 = 20, 45  # ZIP format 2.0, and 4.5 for ZIP64.
_MADE_ON_UNIX = 3 << 8 | _VERSION_64
_FILE_MODE = (S_IFREG | 0o644) << 16
_ZIP64_EXTRA_TAG = 1
_ZIP64_END_SIZE = 44  # The bytes that follow the record's signature and size fields.

# The signature of each kind of record. Section 4.3 of PKWARE's APPNOTE.TXT has the layouts.
_LOCAL_HEADER, _DIRECTORY_ENTRY, _END = b"PK\3\4", b"PK\1\2", b"PK\5\6"
_ZIP64_END, _ZIP64_LOCATOR = b"PK\6\6", b"PK\6\7"


def scratch_file() -> IO[bytes]:
    """Return a temporary file that stays in memory while it is small."""
    return SpooledTemporaryFile(BLOCK_BYTES)


class Member:
    """One file inside the ZIP, buffered in a scratch file. Its name must be ASCII."""

    def __init__(self, name: str, scratch: IO[bytes], *, compress: bool = True) -> None:
        self.name, self.scratch = name, scratch
        self.size = self.crc = 0
        self.digest = sha256()
        self.deflate = None
        if compress:
            self.deflate = zlib.compressobj(wbits=-zlib.MAX_WBITS)

    def write(self, content: str | bytes) -> None:
        """Append bytes, or text as UTF-8. Raises: PpcFetchError beyond 4 GiB."""
        data = content.encode() if isinstance(content, str) else content
        self.size += len(data)
        if self.size >= _MAX_32:
            raise PpcFetchError(f"{self.name} would be larger than 4 GiB")
        self.crc = zlib.crc32(data, self.crc)
        self.digest.update(data)
        if self.deflate:
            data = self.deflate.compress(data)
        self.scratch.write(data)


class ZipStream:
    """A streaming ZIP writer. Concatenate the bytes that `add`, `add_file` and `finish` yield."""

    def __init__(self, made_at: datetime) -> None:
        utc = made_at.astimezone(UTC)
        # ZIP uses the MS-DOS time and date formats.
        self._time = utc.hour << 11 | utc.minute << 5 | utc.second // 2
        self._date = (utc.year - 1980) << 9 | utc.month << 5 | utc.day
        self._directory = scratch_file()
        self._checksums = Member(CHECKSUMS, scratch_file())
        self._offset = self._count = 0

    def add(self, member: Member) -> Iterator[bytes]:
        """Yield the bytes of a fully written member, and record its checksum."""
        self._checksums.write(f"{member.digest.hexdigest()}  {member.name}\n")
        yield from self._write(member)

    def add_file(self, name: str, content: str | bytes) -> Iterator[bytes]:
        """Yield a small file as a single chunk. Only text is compressed."""
        with scratch_file() as scratch:
            member = Member(name, scratch, compress=isinstance(content, str))
            member.write(content)
            yield b"".join(self.add(member))

    def finish(self) -> Iterator[bytes]:
        """Yield the checksums and the central directory, without which the file does not open."""
        yield from self._write(self._checksums)
        directory_size = self._directory.tell()
        yield from _read_blocks(self._directory)
        yield from _end_records(self._count, directory_size, start=self._offset)

    def close(self) -> None:
        """Delete the temporary files."""
        self._directory.close()
        self._checksums.scratch.close()

    def _write(self, member: Member) -> Iterator[bytes]:
        """Yield a member's local header and data, and buffer its central directory entry."""
        method = ZIP_STORED
        if member.deflate:
            method = ZIP_DEFLATED
            member.scratch.write(member.deflate.flush())
        name, stored_size = member.name.encode("ascii"), member.scratch.tell()
        version, extra = _VERSION, b""
        if self._offset >= _MAX_32:  # The offset needs 8 bytes, so it goes into an extra field.
            version, extra = _VERSION_64, pack("<2HQ", _ZIP64_EXTRA_TAG, 8, self._offset)
        # These fields are the same in the local header and the directory entry. No flags are set.
        common = pack("<5H", version, 0, method, self._time, self._date)
        common += pack("<3LH", member.crc, stored_size, member.size, len(name))
        # Extra field length, comment length, disk, internal attributes, file mode, header offset.
        tail = pack("<4H2L", len(extra), 0, 0, 0, _FILE_MODE, min(self._offset, _MAX_32))
        made_by = pack("<H", _MADE_ON_UNIX)
        self._directory.write(_DIRECTORY_ENTRY + made_by + common + tail + name + extra)
        header = _LOCAL_HEADER + common + pack("<H", 0) + name  # The header has no extra field.
        self._offset += len(header) + stored_size
        self._count += 1
        yield header
        yield from _read_blocks(member.scratch)


def _end_records(count: int, size: int, *, start: int) -> Iterator[bytes]:
    """Yield the records that locate a central directory of `count` entries and `size` bytes."""
    # Each count appears twice: for this disk, and in total. Zeros are disk numbers or no comment.
    if count >= _MAX_16 or start >= _MAX_32:
        yield _ZIP64_END + pack("<Q2H2L", _ZIP64_END_SIZE, _MADE_ON_UNIX, _VERSION_64, 0, 0)
        yield pack("<4Q", count, count, size, start)
        yield _ZIP64_LOCATOR + pack("<LQL", 0, start + size, 1)  # There is one disk.
    # In the classic record, a field at its maximum tells readers to use the ZIP64 value.
    count, size, start = min(count, _MAX_16), min(size, _MAX_32), min(start, _MAX_32)
    yield _END + pack("<4H2LH", 0, 0, count, count, size, start, 0)


def _read_blocks(file: IO[bytes]) -> Iterator[bytes]:
    file.seek(0)
    while block := file.read(BLOCK_BYTES):
        yield block

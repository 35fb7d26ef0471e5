"""A minimal protobuf reader that extracts strings by their field numbers, without a schema.

Malformed data raises nothing: the fields that follow it are left out.
"""

from collections.abc import Iterator

_VARINT = 0
_LENGTH_DELIMITED = 2
"""The wire type of strings and nested messages."""
_FIXED_SIZES = {1: 8, 5: 4}
"""The size in bytes of each fixed-length wire type."""
_MAX_VARINT_BYTES = 10
_MAX_FIELDS = 1_000
"""Only this many fields of a message are read."""


def texts(message: bytes, *path: int) -> list[str]:
    """Return the strings at a path of field numbers: ``15, 8`` is field 8 inside field 15."""
    return [value.decode("utf-8", "replace") for value in messages(message, *path)]


def messages(message: bytes, *path: int) -> list[bytes]:
    """Return the inner messages at a path of field numbers."""
    values = [message]
    for field in path:
        values = [
            value for parent in values for number, value in _iter_fields(parent) if number == field
        ]
    return values


def _iter_fields(message: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield (number, content) for each length-delimited field, stopping at malformed data."""
    offset = 0
    for _count in range(_MAX_FIELDS):
        if offset >= len(message):
            return
        key, offset = _read_varint(message, offset)
        # The lowest three bits are the wire type, and the others the field number.
        field_number, wire_type = key >> 3, key & 0b111
        if wire_type == _VARINT:
            _, offset = _read_varint(message, offset)
        elif wire_type in _FIXED_SIZES:
            offset += _FIXED_SIZES[wire_type]
        elif wire_type == _LENGTH_DELIMITED:
            length, offset = _read_varint(message, offset)
            if length > len(message) - offset:
                return
            yield field_number, message[offset : offset + length]
            offset += length
        else:
            return


def _read_varint(message: bytes, offset: int) -> tuple[int, int]:
    """Return a varint and the offset after it, which is the message's end if it is malformed."""
    number = 0
    for index, byte in enumerate(message[offset : offset + _MAX_VARINT_BYTES]):
        number |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:  # noqa: PLR2004 - the highest bit says that another byte follows
            return number, offset + index + 1
    return 0, len(message)

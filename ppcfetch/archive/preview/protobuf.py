"""Texts in a protobuf message. Only known paths are read, whatever else the message contains."""

from collections.abc import Iterator

_TEXT = 2
"""The wire type of text and of messages inside a message."""
_SIZES = {1: 8, 5: 4}
"""Bytes of the wire types whose length is fixed."""
_MAX_VARINT_BYTES = 10
_MAX_FIELDS = 1_000
"""Of one message; whatever comes after them is left out."""


def texts(message: bytes, *path: int) -> list[str]:
    """Return the texts at a path of field numbers; those after damage are left out."""
    return [value.decode("utf-8", "replace") for value in messages(message, *path)]


def messages(message: bytes, *path: int) -> list[bytes]:
    """Return the inner messages at a path of field numbers."""
    found = [message]
    for wanted in path:
        found = [value for one in found for number, value in _fields(one) if number == wanted]
    return found


def _fields(message: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield numbers and contents of texts and inner messages, up to the first damage."""
    place = 0
    for _count in range(_MAX_FIELDS):
        if place >= len(message):
            return
        key, place = _varint(message, place)
        kind = key & 7
        if kind == 0:
            _, place = _varint(message, place)
        elif kind in _SIZES:
            place += _SIZES[kind]
        elif kind == _TEXT:
            length, place = _varint(message, place)
            if length > len(message) - place:
                return
            yield key >> 3, message[place : place + length]
            place += length
        else:
            return


def _varint(message: bytes, place: int) -> tuple[int, int]:
    """Return the number at a place, and the place after it; damage ends the message."""
    number = 0
    for index, byte in enumerate(message[place : place + _MAX_VARINT_BYTES]):
        number |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:  # noqa: PLR2004 - the highest bit says that another byte follows
            return number, place + index + 1
    return 0, len(message)

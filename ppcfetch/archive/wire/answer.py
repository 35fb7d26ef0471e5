"""The archive's JSON: names and types for its numbered keys.

Source: recordings of the archive's web page. 64-bit numbers are strings, flags are true or absent,
and any key can be missing. Numbers sent as text, and text sent as numbers, are repaired.

Any other odd value makes the answer unreadable, unless its struct lists the field as `descriptive`.
Such a field only describes an ad, so the smallest odd value in it is left out with a warning.
"""

import json
import re
from functools import cache
from typing import Any, ClassVar, NoReturn, TypeVar, get_args, get_origin

import msgspec
from msgspec import field, structs

from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.errors import ArchiveUnavailable, ArchiveUnreadable

_MARK = b"\xef\xbb\xbf"
"""The byte order mark of UTF-8, which is not allowed before JSON."""
_GUARD = b")]}'"
"""A line that some Google services put before JSON so that it cannot run as a script."""
_LEFT_OUT = object()
_WHOLE = re.compile(r"-?[0-9]{1,19}")


class Moment(msgspec.Struct, gc=False, frozen=True):
    """A time: seconds since 1970 and nanoseconds."""

    seconds: str | None = field(name="1", default=None)
    nanos: int | None = field(name="2", default=None)


class Linked(msgspec.Struct, gc=False, frozen=True):
    """Content at a URL: a script, or an older kind of video ad."""

    address: str | None = field(name="4", default=None)


class Inline(msgspec.Struct, gc=False, frozen=True):
    """Content as HTML: an ``<img>`` with the archived picture."""

    markup: str | None = field(name="2", default=None)


class Content(msgspec.Struct, gc=False, frozen=True):
    """What an ad looked like; one of the three is filled."""

    script: Linked | None = field(name="1", default=None)
    older: Linked | None = field(name="2", default=None)
    inline: Inline | None = field(name="3", default=None)


class Row(msgspec.Struct, gc=False, frozen=True):
    """One ad."""

    descriptive: ClassVar = ("content", "format", "name", "days")

    advertiser: str | None = field(name="1", default=None)
    creative: str | None = field(name="2", default=None)
    content: Content | None = field(name="3", default=None)
    format: int | None = field(name="4", default=None)
    first_shown: Moment | None = field(name="6", default=None)
    last_shown: Moment | None = field(name="7", default=None)
    name: str | None = field(name="12", default=None)
    days: int | None = field(name="13", default=None)
    domain: str | None = field(name="14", default=None)


class Answer(msgspec.Struct, gc=False, frozen=True):
    """One page, or an error: then `upper` and `status` are numbers, and `cursor` is a message."""

    rows: list[Row | None] | None = field(name="1", default=None)
    """None stands for a row that is not an object."""
    cursor: str | None = field(name="2", default=None)
    lower: str | None = field(name="4", default=None)
    upper: str | int | None = field(name="5", default=None)
    status: int | None = field(name="9", default=None)


Struct = TypeVar("Struct", bound=msgspec.Struct)
"""What an answer is read as."""


class EmptyBody(ArchiveUnavailable):
    """A body without a single byte, which does not mean "no ads"."""


def json_text(body: bytes) -> bytes:
    """Return the JSON in a body, without a byte order mark or guard before it."""
    return body.strip().removeprefix(_MARK).lstrip().removeprefix(_GUARD).lstrip()


def decode(body: bytes, findings: Anomalies) -> Answer:
    """Return the checked page; see `decode_as`."""
    return decode_as(Answer, body, findings)


def decode_as(kind: type[Struct], body: bytes, findings: Anomalies) -> Struct:
    """Return the checked answer, and count repairs.

    Raises: EmptyBody; ArchiveUnavailable for damaged JSON; ArchiveUnreadable, with the path of the
    field, for JSON of another structure.
    """
    text = json_text(body)
    if not text:
        raise EmptyBody("the archive's answer is empty: not even {}, which would mean no ads")
    if body.lstrip().startswith(_MARK):
        findings.note("byte order mark before the answer")
    try:
        answer: Struct = _decoder(kind).decode(text)
        return answer
    except RecursionError as exc:
        _refuse_depth(exc)
    except msgspec.DecodeError as exc:
        return _decode_tolerantly(kind, text, exc, findings)


@cache
def _decoder(kind: type[Struct]) -> msgspec.json.Decoder[Struct]:
    return msgspec.json.Decoder(kind)


def _decode_tolerantly(
    kind: type[Struct], text: bytes, first: msgspec.DecodeError, findings: Anomalies
) -> Struct:
    """Decode legal JSON that the strict decoder refused.

    Rows that are not objects become None, and numbers and text are converted.
    """
    try:
        found = json.loads(text.decode(), parse_constant=_refuse)
    except RecursionError as exc:
        _refuse_depth(exc)
    except ValueError:
        _translate(first)
    if isinstance(found, dict) and isinstance(rows := found.get("1"), list):
        found["1"] = [row if isinstance(row, dict) else None for row in rows]
    try:
        return msgspec.convert(_repair(found, kind, findings), kind)
    except msgspec.ValidationError as exc:
        _translate(exc)


def _refuse_depth(error: RecursionError) -> NoReturn:
    raise ArchiveUnreadable("the archive's answer is nested too deeply", field="body") from error


def _refuse(constant: str) -> NoReturn:
    raise ValueError(constant)


def _translate(error: msgspec.DecodeError) -> NoReturn:
    if not isinstance(error, msgspec.ValidationError):
        raise ArchiveUnavailable("the archive's answer is cut or damaged JSON") from error
    what, _, path = str(error).partition(" - at ")
    name = re.sub(r"^\$\.?", "", path.strip("`")) or "body"
    message = f"the archive's field {name} is not as expected: {what}"
    raise ArchiveUnreadable(message, field=name) from error


def _repair(value: Any, expected: Any, findings: Anomalies, within: str = "") -> Any:
    """Return decoded JSON with numbers and text converted to the expected type.

    A value that cannot be converted, such as a word for a number, stays as it is. But `within` a
    descriptive field of that name it is left out, and in a list an empty object keeps its place.
    """
    kinds = get_args(expected) or (expected,)
    if isinstance(value, dict):
        value = dict(value)
        for key, kind, descriptive in (known for each in kinds for known in _fields(each)):
            if key in value:
                value[key] = _repair(value[key], kind, findings, within or descriptive)
        value = {key: item for key, item in value.items() if item is not _LEFT_OUT}
    elif isinstance(value, list):
        for item_kind in (get_args(kind)[0] for kind in kinds if get_origin(kind) is list):
            items = [_repair(item, item_kind, findings, within) for item in value]
            value = [{} if item is _LEFT_OUT else item for item in items]
    elif value is not None and type(value) not in kinds:
        value = _scalar(value, kinds, findings)
    if within and not _fits(value, expected):
        findings.note(f"unexpected value left out of {within}")
        return _LEFT_OUT
    return value


def _fits(value: Any, expected: Any) -> bool:
    try:
        msgspec.convert(value, expected)
    except msgspec.ValidationError:
        return False
    return True


@cache
def _fields(kind: Any) -> tuple[tuple[str, Any, str], ...]:
    """Return each key of a struct, with its type and, if it is descriptive, its name."""
    if not (isinstance(kind, type) and issubclass(kind, msgspec.Struct)):
        return ()
    descriptive = getattr(kind, "descriptive", ())
    return tuple(
        (each.encode_name, each.type, each.name if each.name in descriptive else "")
        for each in structs.fields(kind)
    )


def _scalar(value: str | float, kinds: tuple[Any, ...], findings: Anomalies) -> str | float:
    """Return a value converted to one of these types, if possible."""
    if isinstance(value, bool) and (int in kinds or str in kinds):
        findings.note("true or false where a number was expected")
        return str(int(value)) if str in kinds else int(value)
    if isinstance(value, int | float) and str in kinds:
        findings.note("number where text was expected")
        return str(int(value)) if value == value // 1 else str(value)
    if isinstance(value, str) and int in kinds and _WHOLE.fullmatch(value):
        findings.note("text where a number was expected")
        return int(value)
    return value

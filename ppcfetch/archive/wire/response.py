"""Decodes the JSON of Google's ad archive into structs that give names to its numbered keys.

The format is known from recorded traffic: 64-bit numbers are strings, flags are true or absent, and
any key can be missing. Numbers sent as text, and text sent as numbers, are converted.

Any other invalid value raises ArchiveUnreadable, unless the struct lists the field in
`non_essential`. In such a field, the innermost invalid value is dropped instead. For example, a row
with ``"13": "many"`` only loses its number of days, whereas ``"6": "May"`` fails the whole page.

Nearly all responses pass msgspec's strict decoder. Only the others take the slow path, in which
`_repair` walks through the JSON and the struct's type annotations side by side.
Repairs are counted in an `Anomalies` object, which turns them into warnings.
"""

import json
import re
from functools import cache
from typing import Any, ClassVar, NoReturn, get_args, get_origin

import msgspec
from msgspec import field, structs

from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.errors import ArchiveUnavailable, ArchiveUnreadable

_BOM = b"\xef\xbb\xbf"
"""The byte order mark of UTF-8, which is not allowed before JSON."""
_XSSI_PREFIX = b")]}'"
"""A line that some Google services put before JSON so that it cannot run as a script."""
_DROPPED = object()
"""What `_repair` returns for a value that must be left out. None would mean JSON's null."""
_INTEGER_PATTERN = re.compile(r"-?[0-9]{1,19}")


class Moment(msgspec.Struct, gc=False, frozen=True):
    """A time: seconds since 1970 and nanoseconds."""

    seconds: str | None = field(name="1", default=None)
    nanos: int | None = field(name="2", default=None)


class LinkedContent(msgspec.Struct, gc=False, frozen=True):
    """Content at a URL: a script, or an older kind of video ad."""

    url: str | None = field(name="4", default=None)


class InlineContent(msgspec.Struct, gc=False, frozen=True):
    """Content as HTML: an ``<img>`` with the archived picture."""

    markup: str | None = field(name="2", default=None)


class WireContent(msgspec.Struct, gc=False, frozen=True):
    """An ad's preview. One of the three fields is set."""

    script: LinkedContent | None = field(name="1", default=None)
    older_video: LinkedContent | None = field(name="2", default=None)
    inline: InlineContent | None = field(name="3", default=None)


class WireRow(msgspec.Struct, gc=False, frozen=True):
    """One ad in the search results. `advertiser` and `creative` are the advertiser and ad IDs."""

    non_essential: ClassVar = ("content", "format", "name", "days")

    advertiser: str | None = field(name="1", default=None)
    creative: str | None = field(name="2", default=None)
    content: WireContent | None = field(name="3", default=None)
    format: int | None = field(name="4", default=None)
    first_shown: Moment | None = field(name="6", default=None)
    last_shown: Moment | None = field(name="7", default=None)
    name: str | None = field(name="12", default=None)
    days: int | None = field(name="13", default=None)
    domain: str | None = field(name="14", default=None)


class WirePage(msgspec.Struct, gc=False, frozen=True):
    """A page of search results. `lower` and `upper` bound the total number of ads.

    Errors use the same keys: `upper` and `status` are then numeric codes, and `cursor` a message.
    """

    rows: list[WireRow | None] | None = field(name="1", default=None)
    """None stands for a row that is not an object."""
    cursor: str | None = field(name="2", default=None)
    lower: str | None = field(name="4", default=None)
    upper: str | int | None = field(name="5", default=None)
    status: int | None = field(name="9", default=None)


class EmptyBody(ArchiveUnavailable):
    """The response body was empty. Unlike ``{}``, that may be a glitch rather than "no ads"."""


def json_text(body: bytes) -> bytes:
    """Return the JSON in a body, without a byte order mark or anti-XSSI prefix."""
    return body.strip().removeprefix(_BOM).lstrip().removeprefix(_XSSI_PREFIX).lstrip()


def decode(body: bytes, anomalies: Anomalies) -> WirePage:
    """Decode a page of search results; see `decode_as`."""
    return decode_as(WirePage, body, anomalies)


def decode_as[StructT: msgspec.Struct](
    struct_type: type[StructT], body: bytes, anomalies: Anomalies
) -> StructT:
    """Decode a response body into a struct, counting repairs in `anomalies`.

    Raises: EmptyBody; ArchiveUnavailable for damaged JSON; ArchiveUnreadable, with the path of the
    field, for JSON of another structure.
    """
    text = json_text(body)
    if not text:
        raise EmptyBody("the archive's answer is empty: not even {}, which would mean no ads")
    if body.lstrip().startswith(_BOM):
        anomalies.note("byte order mark before the answer")
    try:
        decoded: StructT = _decoder(struct_type).decode(text)
        return decoded
    except RecursionError as exc:
        _raise_too_deep(exc)
    except msgspec.DecodeError as exc:
        return _decode_tolerantly(struct_type, text, exc, anomalies)


@cache
def _decoder[StructT: msgspec.Struct](struct_type: type[StructT]) -> msgspec.json.Decoder[StructT]:
    return msgspec.json.Decoder(struct_type)


def _decode_tolerantly[StructT: msgspec.Struct](
    struct_type: type[StructT], text: bytes, strict_error: msgspec.DecodeError, anomalies: Anomalies
) -> StructT:
    """Decode legal JSON that the strict decoder refused.

    Rows that are not objects become None, and numbers and text are converted.
    """
    try:
        data = json.loads(text.decode(), parse_constant=_reject_constant)
    except RecursionError as exc:
        _raise_too_deep(exc)
    except ValueError:
        _raise_archive_error(strict_error)
    # Key "1" holds the rows of a listing.
    if isinstance(data, dict) and isinstance(data.get("1"), list):
        data["1"] = [row if isinstance(row, dict) else None for row in data["1"]]
    try:
        return msgspec.convert(_repair(data, struct_type, anomalies), struct_type)
    except msgspec.ValidationError as exc:
        _raise_archive_error(exc)


def _raise_too_deep(error: RecursionError) -> NoReturn:
    raise ArchiveUnreadable("the archive's answer is nested too deeply", field="body") from error


def _reject_constant(constant: str) -> NoReturn:
    raise ValueError(constant)


def _raise_archive_error(error: msgspec.DecodeError) -> NoReturn:
    if not isinstance(error, msgspec.ValidationError):
        raise ArchiveUnavailable("the archive's answer is cut or damaged JSON") from error
    # msgspec's messages read "Expected `str`, got `int` - at `$.1[0].2`".
    problem, _, path = str(error).partition(" - at ")
    name = re.sub(r"^\$\.?", "", path.strip("`")) or "body"
    message = f"the archive's field {name} is not as expected: {problem}"
    raise ArchiveUnreadable(message, field=name) from error


def _repair(
    value: Any, expected: Any, anomalies: Anomalies, non_essential_field: str | None = None
) -> Any:
    """Return decoded JSON with its numbers and text converted to the `expected` type.

    If the value lies inside a `non_essential` field, `non_essential_field` is that field's name.
    There, a value that cannot be converted gives `_DROPPED`. Elsewhere it is returned unchanged.
    """
    # Split a union such as `Moment | None` into its members.
    types = get_args(expected) or (expected,)
    if isinstance(value, dict):
        value = _repair_object(value, types, anomalies, non_essential_field)
    elif isinstance(value, list):
        value = _repair_list(value, types, anomalies, non_essential_field)
    elif value is not None and type(value) not in types:
        value = _coerce_scalar(value, types, anomalies)

    if non_essential_field is not None and not _matches_type(value, expected):
        anomalies.note(f"unexpected value left out of {non_essential_field}")
        return _DROPPED
    return value


def _repair_list(
    items: list[Any], types: tuple[Any, ...], anomalies: Anomalies, non_essential_field: str | None
) -> list[Any]:
    """Repair the items of a JSON array, if one of `types` is a list. A dropped item becomes {}."""
    list_types = [type_ for type_ in types if get_origin(type_) is list]
    if not list_types:
        return items
    item_type = get_args(list_types[0])[0]  # msgspec allows only one list in a union.

    repaired_items = []
    for item in items:
        repaired = _repair(item, item_type, anomalies, non_essential_field)
        if repaired is _DROPPED:
            repaired = {}
        repaired_items.append(repaired)
    return repaired_items


def _repair_object(
    data: dict[str, Any],
    types: tuple[Any, ...],
    anomalies: Anomalies,
    non_essential_field: str | None,
) -> dict[str, Any]:
    """Repair the values of a JSON object that any of the structs in `types` has a field for."""
    repaired = dict(data)
    for struct_type in types:
        non_essential = getattr(struct_type, "non_essential", ())
        for struct_field in _struct_fields(struct_type):
            key = struct_field.encode_name
            if key not in repaired:
                continue
            # Warnings name the outermost non-essential field.
            outermost = non_essential_field
            if outermost is None and struct_field.name in non_essential:
                outermost = struct_field.name
            repaired[key] = _repair(repaired[key], struct_field.type, anomalies, outermost)
    return {key: value for key, value in repaired.items() if value is not _DROPPED}


def _matches_type(value: Any, expected: Any) -> bool:
    try:
        msgspec.convert(value, expected)
    except msgspec.ValidationError:
        return False
    return True


@cache
def _struct_fields(type_: Any) -> tuple[structs.FieldInfo, ...]:
    if isinstance(type_, type) and issubclass(type_, msgspec.Struct):
        return structs.fields(type_)
    return ()


def _coerce_scalar(value: str | float, types: tuple[Any, ...], anomalies: Anomalies) -> str | float:
    """Return a value converted to one of these types, if possible."""
    if isinstance(value, bool) and (int in types or str in types):
        anomalies.note("true or false where a number was expected")
        if str in types:
            return str(int(value))
        return int(value)
    if isinstance(value, int | float) and str in types:
        anomalies.note("number where text was expected")
        if value.is_integer():
            return str(int(value))  # 12.0 becomes "12".
        return str(value)
    if isinstance(value, str) and int in types and _INTEGER_PATTERN.fullmatch(value):
        anomalies.note("text where a number was expected")
        return int(value)
    return value

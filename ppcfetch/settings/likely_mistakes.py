"""Find settings that are accepted but probably not read as they were meant.

Such a slip keeps its reading, so that an update changes neither spending nor the data folder. It
gets a warning, unless it would open the site or lose data: then ppcfetch does not start.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from ppcfetch.settings.parsing import Line, data_folder, is_in_use, mail_addresses, meant_folder

_THOUSANDS = re.compile(r"[1-9]\d{0,2}\.\d{3}")
_SECOND_URL = re.compile(r"[,;\s](?:https?://|mailto:)")
_RETENTION = frozenset({"keep_fetches_days", "keep_jobs_days", "pictures_mb"})
"""Too small a value deletes data."""
_OPEN = {
    "readers": {"everyone"},
    "registration": {"open"},
    "public": {"true", "1", "yes", "on"},
}
"""The values that let strangers in."""


@dataclass(frozen=True, slots=True)
class Slip:
    """A setting, the value that was probably meant, and a sentence that repeats no secret."""

    name: str
    meant: str | None
    """None if the present reading is harmless whatever was meant."""
    sentence: str
    is_unknown: bool = False
    """Whether the name is misspelt on a line that is read, which has a warning of its own."""


def find_slips(
    lines: Sequence[Line], environment: Mapping[str, str], known: Collection[str]
) -> Iterator[Slip]:
    """Yield the slips in the lines of files and in the environment, which takes precedence."""
    last = {line.name: line for line in lines if line.is_read}
    for line in lines:
        start = f"{line.place}: PPCFETCH_{line.name.upper()}"
        if line.name not in known:
            for name in get_close_matches(line.name, known, n=1, cutoff=0.85):
                hint = f"{line.place}: did you mean PPCFETCH_{name.upper()}=…?"
                yield Slip(name, line.value, hint, is_unknown=line.is_read)
        elif not line.is_read:
            advice = f"write PPCFETCH_{line.name.upper()}=value on a line of its own"
            yield Slip(line.name, line.value, f"{start} is not read: {advice}, with paired quotes")
        elif line.value not in {"", (later := last[line.name]).value}:
            meant = None if later.value else line.value
            yield Slip(line.name, meant, f"{start} is replaced by {later.place}: keep one line")
        elif line.doubt and line is later and environment.get(line.name, line.value) == line.value:
            yield Slip(line.name, line.unexpanded, f"{start} {line.doubt}")
    values = {name: line.value for name, line in last.items()} | {**environment}
    for name, value in values.items():
        if name in known and (doubt := _doubt(name, value)):
            is_in_file = name in last and last[name].value == value
            place = f"{last[name].place}: " if is_in_file else ""
            yield Slip(name, doubt[0], f"{place}PPCFETCH_{name.upper()} {doubt[1]}")


def harm_of(slip: Slip, settings: Mapping[str, Any], *, is_real: bool) -> str | None:
    """Return what would happen if ppcfetch started with these settings; None if nothing bad."""
    if slip.meant is None:
        return None
    now = settings[slip.name]
    if slip.name in _OPEN:
        is_open = str(now).lower() in _OPEN[slip.name] or (now is None and not is_real)
        is_meant = slip.meant.lower() in _OPEN[slip.name]
        return "The site would be open to strangers." if is_open and not is_meant else None
    if slip.name in _RETENTION:
        digits = re.sub(r"[.,' _](?=\d{3}\b)", "", slip.meant)
        is_more = not digits.isdecimal() or int(digits) > now
        return "Data would be deleted too early." if is_more else None
    if slip.name in {"data_dir", "database_url"}:
        folder = settings["data_dir"]
        is_unset = str(now) in {"None", "var"} or not _is_plain(folder) or "${" in slip.meant
        is_empty = settings["database_url"] is None and not is_in_use(folder)
        if is_unset and is_empty and slip.meant.removeprefix("./") != "var":
            return f"An empty site would start in {folder}."
    return None


def _doubt(name: str, value: str) -> tuple[str | None, str] | None:
    """Return what a value may have meant, and what is wrong with it."""
    if name == "data_dir":
        folder, meant = data_folder(Path(value)), meant_folder(Path(value))
        if folder != meant:
            return None, (
                f"stays {folder.absolute()}, which holds data. To use {meant}, stop ppcfetch"
                " and move that folder there"
            )
        return None if _is_plain(folder) else (value, "names an unknown user or variable")
    if _THOUSANDS.fullmatch(value):
        whole = value.replace(".", "")
        return whole, f"is read as the small number {float(value):g}: for thousands, write {whole}"
    is_list = mail_addresses(value)[1:] if name == "mail_from" else _SECOND_URL.search(value)
    return (None, "takes one value, not a list") if is_list and name != "proxies" else None


def _is_plain(folder: Path) -> bool:
    return not re.search(r"^[~$%]|\$[\w{]", str(folder))

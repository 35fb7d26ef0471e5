"""Settings as people type and save them: the lines of a file, lists, and the data folder.

A health check imports this module too, so it needs neither pydantic nor the rest of ppcfetch.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from io import StringIO
from pathlib import Path

from dotenv.parser import parse_stream
from dotenv.variables import Variable, parse_variables

from ppcfetch.errors import ConfigurationError
from ppcfetch.settings.server_settings import (
    COMMENT,
    Entry,
    UnreadableSettings,
    detect_encoding,
    read_entries,
)

ENV_FILE = Path(".env")

_QUOTES = "\"'`“”„\u2018’«» \t"
_SETTING = re.compile(r"PPCFETCH_(\w+)", re.IGNORECASE | re.ASCII)
_MENTION = re.compile(
    r"(?:(?<![\w$/{])PPC[_-]?FETCH[_ .-]+|^\s*(?=(?:readers|registration|only_country)\s*[:=]))"
    r"([a-z][\w-]*)(?=[\"']?(?:\s*[:=]|\s|$)[\s:=]*(.*))",
    re.IGNORECASE | re.ASCII,
)
"""The name of a setting and what follows it, also in the syntax of another program."""
_HOST = re.compile(r"(?:https?://)?(\[[\da-fA-F:]+\][:\d]*|[\w.:*-]+)(?:/[^\s,;]*)?")


@dataclass(frozen=True, slots=True)
class Line:
    """A line of a file that names a setting."""

    place: str
    """The file and the number of the line."""
    name: str
    """In lower case and without the prefix, such as `data_dir`."""
    value: str
    is_read: bool
    """False if the line has no effect, as with a colon in place of the equals sign."""
    doubt: str = ""
    """Why the value may not be the one that was meant, as the end of a sentence."""
    unexpanded: str | None = None
    """The value as typed, if a variable in it is not set and was left out."""


def encoding_of(file: Path) -> str:
    """Return a file's encoding. Raises: ConfigurationError if a value would have to be guessed."""
    try:
        return detect_encoding(file)
    except UnreadableSettings as error:
        raise ConfigurationError(str(error)) from None


def entries_of(file: Path, *, is_of_server: bool) -> list[Entry]:
    """Return the lines of a `.env` or of a server's file. Raises: ConfigurationError, OSError."""
    try:
        if is_of_server:
            return read_entries(file)
    except UnreadableSettings as error:
        raise ConfigurationError(str(error)) from None
    entries = []
    for binding in parse_stream(StringIO(file.read_text(encoding_of(file)))):
        whole, line = binding.original
        blank = whole.removesuffix(text := whole.lstrip())
        name = binding.key or "" if binding.value is not None else ""
        entries.append(Entry(line, blank))
        entries.append(Entry(line + blank.count("\n"), text, name, binding.value or ""))
    return entries


def read_lines(file: Path, *, is_of_server: bool = False) -> list[Line]:
    """Return every mention of a setting outside comments. Raises: ConfigurationError."""
    if not (os.access(file, os.R_OK) and file.is_file()):
        return []
    lines, variables = [], dict(os.environ)
    for entry in entries_of(file, is_of_server=is_of_server):
        if is_of_server:
            value, doubt, unexpanded = entry.value, _shell_syntax(entry.unquoted), None
        else:
            value, unexpanded = _expand(entry.value, variables)
            doubt = "names a variable that is not set" if unexpanded else ""
            variables[entry.name] = value
        mentions = list(_mentions(file, entry))
        if setting := _SETTING.fullmatch(entry.name):
            place, name = f"{file}, line {entry.line}", setting[1].lower()
            read = Line(place, name, value, is_read=True, doubt=doubt, unexpanded=unexpanded)
            mentions[:1] = [read]
        lines += mentions
    return lines


def _mentions(file: Path, entry: Entry) -> Iterator[Line]:
    for number, text in enumerate(re.split(r"\r\n?|\n", entry.text), entry.line):
        for name, rest in _MENTION.findall(COMMENT.sub("", text)):
            setting, value = name.lower().replace("-", "_"), rest.strip(f"{_QUOTES},;")
            yield Line(f"{file}, line {number}", setting, value, is_read=False)


def _expand(typed: str, variables: dict[str, str]) -> tuple[str, str | None]:
    """Return a value of `.env` with each `${NAME}` filled in, and as typed if one is not set."""
    parts = list(parse_variables(typed))
    needed = {part.name for part in parts if isinstance(part, Variable) and part.default is None}
    value = "".join(part.resolve(variables) for part in parts)
    return value, typed if needed - variables.keys() else None


def _shell_syntax(unquoted: str) -> str:
    """Return a doubt about a value that a shell would read differently from a server."""
    if re.search(r"(?:^|\s)#", unquoted):
        return "includes the # and what follows it: give a comment its own line, or use quotes"
    if re.search(r"^\$\w|\$[{(]", unquoted):
        return "keeps its $, because no variable is filled in: write the value out, or use quotes"
    return ""


def meant_folder(typed: Path) -> Path:
    """Return a folder as a shell would read it, with `~` and `$HOME`, and without stray quotes."""
    return Path(os.path.expanduser(os.path.expandvars(str(typed).strip(_QUOTES))))  # noqa: PTH111 - Path's raises for an unknown user


def data_folder(typed: Path) -> Path:
    """Return the folder that was meant, unless one with the literal name already holds data."""
    return typed if is_in_use(typed) else meant_folder(typed)


def is_in_use(folder: Path) -> bool:
    """Return whether a folder exists and has something in it."""
    try:
        return any(folder.iterdir())
    except OSError:
        return False


def mail_addresses(typed: str) -> list[str]:
    """Return the addresses of a list with any separator, or a single address as it was typed."""
    found = [*dict.fromkeys(re.findall(r'[^\s,;<>"\[\]]+@[^\s,;<>"\[\]]+', typed))]
    return found if found[1:] else [typed]


def host_names(typed: str) -> str:
    """Return the hosts of a list with any separator, without schemes and separated by commas."""
    return ",".join(_HOST.findall(typed)) or typed

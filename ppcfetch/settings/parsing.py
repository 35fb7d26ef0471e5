"""Parse settings files, and hand-typed values such as folders and lists of addresses.

An operator who types `PPCFETCH_PORT=80` *assigns* a setting. One who types `PPCFETCH_PORT: 80` only
*mentions* it: the line has no effect. `read_lines` returns both kinds, so that `likely_mistakes`
can warn about the second.

A file is either a `.env` in dotenv syntax or, with `is_server_file`, an installed server's file in
systemd's syntax (see `server_settings`).

A health check also imports this module, so it avoids pydantic and most of ppcfetch.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from io import StringIO
from pathlib import Path
from typing import NamedTuple

from dotenv import dotenv_values
from dotenv.parser import parse_stream
from dotenv.variables import Variable, parse_variables

from ppcfetch.errors import ConfigurationError
from ppcfetch.settings.server_settings import (
    COMMENT,
    LINE_BREAK,
    EnvFileEntry,
    UnreadableSettings,
    is_present,
    read_entries,
    read_text,
)

ENV_FILE = Path(".env")

_LIBRARY_VARIABLES = ("SSL_CERT_FILE", "TESSDATA_PREFIX")
"""These variables belong to OpenSSL and the OCR engine, but a settings file may set them too."""
_QUOTES = "\"'`“”„\u2018’«» \t"
_SETTING_NAME_PATTERN = re.compile(r"PPCFETCH_(\w+)", re.IGNORECASE | re.ASCII)
_MENTION_PATTERN = re.compile(
    r"""
    (?:
        # PPCFETCH_ or a variant such as `ppc-fetch.`, but not inside a path or a $VARIABLE.
        (?<![\w$/{]) PPC[_-]?FETCH[_ .-]+
        # Three critical settings are recognised even without the prefix.
        | ^\s* (?=(?:readers|registration|only_country)\s*[:=])
    )
    (?P<name>[a-z][\w-]*)
    # Only look ahead at the rest of the line, since it may mention another setting.
    (?=
        ["']? (?:\s*[:=]|\s|$)      # the end of the name
        [\s:=]* (?P<value>.*)
    )
    """,
    re.VERBOSE | re.IGNORECASE | re.ASCII,
)
"""Captures a setting's name and value even in the wrong syntax, such as `ppcfetch.port: 80`."""
_EMAIL_PATTERN = re.compile(r'[^\s,;<>"\[\]]+@[^\s,;<>"\[\]]+')
_HOST_PATTERN = re.compile(r"(?:https?://)?(\[[\da-fA-F:]+\][:\d]*|[\w.:*-]+)(?:/[^\s,;]*)?")
"""Captures a host name or a bracketed IPv6 address, with its port but without scheme and path."""


@dataclass(frozen=True, slots=True)
class SettingLine:
    """A line of a settings file that assigns or mentions a setting."""

    location: str
    """The file and line for messages, such as ".env, line 3"."""
    name: str
    """The setting's name in lower case and without the prefix, such as `data_dir`."""
    value: str
    is_read: bool
    """False if the line has no effect, as with a colon in place of the equals sign."""
    warning: str = ""
    """A problem with the value, such as "names a variable that is not set"; empty if none."""
    unexpanded: str | None = None
    """The value as typed, if a variable in it is not set and was left out."""


class _Value(NamedTuple):
    """An assigned value. `SettingLine` explains the last two fields."""

    text: str
    warning: str = ""
    unexpanded: str | None = None


def read_env_variables() -> dict[str, str | None]:
    """Return the variables in `.env`, which need not exist. Raises: ConfigurationError.

    A `.env` that cannot be read is an error, because the demo's defaults would open the site.
    """
    try:
        # Some people give a Python environment this name.
        if not is_present(ENV_FILE) or ENV_FILE.is_dir():
            return {}
        return dotenv_values(stream=_open_env_file(ENV_FILE))
    except OSError as error:
        raise ConfigurationError(f"{ENV_FILE} cannot be read: {error.strerror}") from None


def _open_env_file(file: Path) -> StringIO:
    try:
        return StringIO(read_text(file), newline=None)
    except UnreadableSettings as error:
        raise ConfigurationError(str(error)) from None


def entries_of(file: Path, *, is_server_file: bool) -> list[EnvFileEntry]:
    """Return the lines of a `.env` or of a server's file. Raises: ConfigurationError, OSError."""
    try:
        if is_server_file:
            return read_entries(file)
        return _read_dotenv_entries(file)
    except UnreadableSettings as error:
        raise ConfigurationError(str(error)) from None


def _read_dotenv_entries(file: Path) -> list[EnvFileEntry]:
    entries = []
    for binding in parse_stream(_open_env_file(file)):
        # dotenv includes the preceding blank lines in a binding. Give them an entry of their own,
        # so that an assignment has its true line number, and can be replaced without them.
        raw_text, first_line = binding.original
        text = raw_text.lstrip()
        whitespace = raw_text.removesuffix(text)
        entries.append(EnvFileEntry(first_line, whitespace))
        line = first_line + whitespace.count("\n")
        if binding.value is None:  # The line assigns nothing.
            entries.append(EnvFileEntry(line, text))
        else:
            entries.append(EnvFileEntry(line, text, binding.key or "", binding.value))
    return entries


def read_lines(file: Path, *, is_server_file: bool = False) -> list[SettingLine]:
    """Return every assignment and mention outside comments. Raises: ConfigurationError."""
    if not _is_readable(file):
        return []
    lines: list[SettingLine] = []
    variables = dict(os.environ)
    for entry in entries_of(file, is_server_file=is_server_file):
        if is_server_file:
            value = _Value(entry.value, warning=_shell_syntax_warning(entry.unquoted))
        else:
            value = _expand_variables(entry.value, variables)
            variables[entry.name] = value.text  # Later lines may refer to this variable.

        mentions = list(_find_mentions(file, entry))
        setting = _SETTING_NAME_PATTERN.fullmatch(entry.name)
        if setting is None:
            lines += mentions
            continue
        assignment = SettingLine(
            location=f"{file}, line {entry.line}",
            name=setting[1].lower(),
            value=value.text,
            is_read=True,
            warning=value.warning,
            unexpanded=value.unexpanded,
        )
        lines.append(assignment)
        # The first mention is the assignment itself. A second is in `PPCFETCH_A=1 PPCFETCH_B=2`.
        lines += mentions[1:]
    return lines


def export_library_variables(file: Path, *, is_server_file: bool) -> None:
    """Copy the file's SSL_CERT_FILE and TESSDATA_PREFIX into the environment, unless set there.

    Raises: ConfigurationError.
    """
    if not _is_readable(file):
        return
    values = {entry.name: entry.value for entry in entries_of(file, is_server_file=is_server_file)}
    for name in _LIBRARY_VARIABLES:
        if values.get(name) and not os.environ.get(name):
            os.environ[name] = str(expand_folder(Path(values[name])).absolute())


def _is_readable(file: Path) -> bool:
    return os.access(file, os.R_OK) and file.is_file()


def _find_mentions(file: Path, entry: EnvFileEntry) -> Iterator[SettingLine]:
    for number, text in enumerate(LINE_BREAK.split(entry.text), entry.line):
        for mention in _MENTION_PATTERN.finditer(COMMENT.sub("", text)):
            name = mention["name"].lower().replace("-", "_")
            value = mention["value"].strip(f"{_QUOTES},;")
            yield SettingLine(f"{file}, line {number}", name, value, is_read=False)


def _expand_variables(raw_value: str, variables: dict[str, str]) -> _Value:
    """Expand each `${NAME}` in a value of `.env`, and warn if one has neither value nor default."""
    parts = list(parse_variables(raw_value))
    text = "".join(part.resolve(variables) for part in parts)
    for part in parts:
        if isinstance(part, Variable) and part.default is None and part.name not in variables:
            return _Value(text, warning="names a variable that is not set", unexpanded=raw_value)
    return _Value(text)


def _shell_syntax_warning(unquoted: str) -> str:
    """Return a warning if a value has a `#` or `$` that only a shell would interpret, else ""."""
    if re.search(r"(?:^|\s)#", unquoted):
        return "includes the # and what follows it: give a comment its own line, or use quotes"
    if re.search(r"^\$\w|\$[{(]", unquoted):
        return "keeps its $, because no variable is filled in: write the value out, or use quotes"
    return ""


def expand_folder(typed: Path) -> Path:
    """Expand `~` and variables in a path as a shell would, and strip stray quotes."""
    return Path(os.path.expanduser(os.path.expandvars(str(typed).strip(_QUOTES))))  # noqa: PTH111 - Path's raises for an unknown user


def data_folder(typed: Path) -> Path:
    """Return the expanded path, unless a folder with the literal name already holds data."""
    if is_in_use(typed):
        return typed
    return expand_folder(typed)


def is_in_use(folder: Path) -> bool:
    """Return whether a folder exists and is not empty."""
    try:
        return any(folder.iterdir())
    except OSError:
        return False


def mail_addresses(typed: str) -> list[str]:
    """Split a list of e-mail addresses.

    Text with fewer than two addresses is returned whole. So `Ada <ada@shop.example>` keeps its
    name, and text without any address reaches the validation that rejects it.
    """
    addresses = list(dict.fromkeys(_EMAIL_PATTERN.findall(typed)))  # without duplicates
    if len(addresses) > 1:
        return addresses
    return [typed]


def host_names(typed: str) -> str:
    """Normalise a host list: `https://a.example; b.example` becomes `a.example,b.example`."""
    return ",".join(_HOST_PATTERN.findall(typed)) or typed

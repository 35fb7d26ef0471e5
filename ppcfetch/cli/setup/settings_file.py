"""Update settings in a `.env` file for `ppcfetch setup`, preserving all other lines.

Values are quoted so that they mean the same in `.env`, in a server's settings file and in a shell.
"""

import os
import re
from collections.abc import Mapping
from pathlib import Path

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.settings import PREFIX, server_file
from ppcfetch.settings.parsing import entries_of, read_lines
from ppcfetch.settings.server_settings import is_present, with_lines


class SettingsFile:
    """A file of `PPCFETCH_NAME=value` lines, which need not exist yet."""

    def __init__(self, path: Path) -> None:
        """Read the file. Raises: ConfigurationError if it cannot be read or replaced."""
        self._path = path.resolve()
        is_server_file = path == server_file()
        try:
            entries = []
            if is_present(self._path):
                entries = entries_of(path, is_server_file=is_server_file)
        except OSError as error:
            raise ConfigurationError(f"{path} cannot be read: {error.strerror}") from None
        if not os.access(self._path.parent, os.W_OK):
            raise ConfigurationError(f"{self._path.parent} is not a folder that you may write to")
        self._entries = [entry._replace(name=entry.name.upper()) for entry in entries]
        lines = read_lines(path, is_server_file=is_server_file)
        last_values = {line.name: line.value for line in lines if line.is_read}
        self.values = {name: value for name, value in last_values.items() if value}

    def save(self, values: Mapping[str, str | None]) -> None:
        """Write the values atomically, readable only by the owner. None removes a setting."""
        lines = {
            f"{PREFIX}{name.upper()}": line_for(name, value) if value else ""
            for name, value in values.items()
            if value != self.values.get(name)
        }
        try:
            files.write(self._path, with_lines(self._entries, lines))
        except OSError as error:
            raise ConfigurationError(f"{self._path} cannot be written: {error.strerror}") from None


def line_for(name: str, value: str) -> str:
    """Return a `PPCFETCH_NAME=value` line. Raises: ConfigurationError if no quoting is safe."""
    variable = f"{PREFIX}{name.upper()}"
    # Try no quotes, then single, then double: the first in which no character is special.
    if re.fullmatch(r"[\w@%+=:,./-]+", value, re.ASCII):
        return f"{variable}={value}\n"
    if value.isprintable() and not re.search(r"['\\]|\$\{", value):
        return f"{variable}='{value}'\n"
    if value.isprintable() and not re.search(r'["\\$`]', value):
        return f'{variable}="{value}"\n'
    raise ConfigurationError(
        f"{variable} cannot be saved: it has a backslash, a control character, ${{ or mixed quotes"
    )

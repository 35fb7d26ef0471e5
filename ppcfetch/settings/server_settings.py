"""The one reader of the files in /etc/ppcfetch, for services, commands and the installer.

The syntax is that of systemd's `EnvironmentFile=`: a value runs to the end of its line, quotes
count only at its start, and `$` and `#` in a value are ordinary characters. Lines that systemd
would drop are read too: after `export`, a byte order mark or an invisible space, and in UTF-16.

The installer copies this module out of the release, so that the files mean the same after a
rollback. It therefore imports only the standard library, and is also a program:

    run FILE... -- COMMAND...   run a command with the variables; later files override the first
    write TARGET FILE...        write the variables for a unit's `EnvironmentFile=`
    get FILE NAME               print a value
    set FILE NAME               store standard input as a value
    dropped FILE...             name the lines that systemd alone would drop
"""

import json
import os
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

COMMENT = re.compile(r"(?:^|[\s\ufeff])#.*|^\s*(?:;|//|rem\s).*", re.IGNORECASE)
"""Matches from a `#` that begins a word, or a whole line that begins with `;`, `//` or `rem`."""
LINE_BREAK = re.compile(r"\r\n?|\n")

_QUOTED_PATTERN = re.compile(r"""(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[ \t]*""", re.DOTALL)
_BLANK = r"[ \t\xa0\u200b\ufeff]"  # also no-break space, zero-width space, byte order mark
# In `export A="b c"d`, the group `left` is `export A`, `quoted` is `"b c"`, and `bare` is `d`.
_LEFT_SIDE = rf"(?P<left>{_BLANK}*(?P<export>export{_BLANK}+)?(?P<name>[A-Za-z_]\w*){_BLANK}*)"
_VALUE = rf"(?P<quoted>(?:{_QUOTED_PATTERN.pattern})*)(?P<bare>(?:[^\\\r\n]|\\.?)*)"
_ASSIGNMENT = rf"{_LEFT_SIDE}=[ \t]*{_VALUE}"
_OTHER_LINE = r"[^\r\n]*"
_LINE_END = rf"(?:{LINE_BREAK.pattern}|\Z)"
_ENTRY_PATTERN = re.compile(f"(?:{_ASSIGNMENT}|{_OTHER_LINE}){_LINE_END}", re.ASCII | re.DOTALL)
# Matches a later setting that an open quote or a trailing backslash has pulled into a value.
_RUNAWAY_VALUE_PATTERN = re.compile(r"[\r\n]\s*(?:export\s+)?PPCFETCH_\w+\s*=", re.IGNORECASE)
_SECRET_KEY_NAME = "PPCFETCH_SECRET_KEY"  # noqa: S105 - its name


class UnreadableSettings(ValueError):
    """A settings file cannot be parsed unambiguously. The message names the file and line."""


class EnvFileEntry(NamedTuple):
    """One line of a settings file, or several lines if a value spans them."""

    line: int
    text: str
    name: str = ""
    """The assigned variable; empty for comments and other lines that assign nothing."""
    value: str = ""
    unquoted: str = ""
    """The part of the value outside quotes, as typed."""
    is_dropped_by_systemd: bool = False


def is_present(path: Path) -> bool:
    """Return whether anything has this name, even a link that leads nowhere. Raises: OSError.

    `Path.exists` also says no if it may not look, so settings would be ignored without an error.
    """
    try:
        path.lstat()
    except (FileNotFoundError, NotADirectoryError):
        return False
    return True


def read_text(file: Path) -> str:
    """Return the text of a file in UTF-8 or UTF-16. Raises: UnreadableSettings, OSError.

    Comments may be in any other encoding, such as Notepad's "ANSI".
    """
    content = file.read_bytes()
    # A byte order mark of UTF-8 stays in the text, because it makes systemd drop the first line.
    encoding = json.detect_encoding(content).removesuffix("-sig")
    text = content.decode(encoding, errors="replace")
    for number, line in enumerate(LINE_BREAK.split(text), 1):
        if "\N{REPLACEMENT CHARACTER}" in COMMENT.sub("", line):
            raise UnreadableSettings(f"{file} is not UTF-8 in line {number}: save it as UTF-8")
    return text


def read_entries(file: Path) -> list[EnvFileEntry]:
    """Return all lines of a file. Raises: UnreadableSettings, OSError."""
    entries = list(_parse_entries(read_text(file), file))
    keys = [entry for entry in entries if entry.name == _SECRET_KEY_NAME]
    systemd_finds_key = any(key.value and not key.is_dropped_by_systemd for key in keys)
    if not systemd_finds_key:
        return entries
    # Changing the secret key would sign all users out, so ignore the keys that systemd drops.
    ignored = [key for key in keys if key.is_dropped_by_systemd]
    return [
        EnvFileEntry(entry.line, entry.text) if entry in ignored else entry for entry in entries
    ]


def with_lines(entries: Sequence[EnvFileEntry], lines: Mapping[str, str]) -> str:
    """Return a file's text with assignments replaced or appended.

    `lines` maps each variable to its whole new line; an empty string removes the variable.
    """
    remaining = dict(lines)
    texts = [
        remaining.pop(entry.name, "") if entry.name in lines else entry.text for entry in entries
    ]
    content = "".join(texts)
    # End the last line, and any backslash continuation, before appending.
    while content and (content.endswith("\\\n") or not content.endswith("\n")):
        content += "\n"
    return content + "".join(remaining.values())


def _parse_entries(text: str, file: Path) -> Iterator[EnvFileEntry]:
    line, continues_comment = 1, False
    for match in _ENTRY_PATTERN.finditer(text):
        _reject_malformed(match, location=f"{file}, line {line}")
        yield _build_entry(match, line, continues_comment=continues_comment)
        # Before version 254, systemd continues a comment that ends with a backslash.
        continues_comment = bool(re.fullmatch(r"\s*[#;].*\\\n", match[0]))
        line += len(LINE_BREAK.findall(match[0]))


def _reject_malformed(match: re.Match[str], *, location: str) -> None:
    if "\0" in match[0]:
        raise UnreadableSettings(f"{location}: this is not text: save it as UTF-8")
    has_open_quote = (match["bare"] or "").startswith(("'", '"'))
    if has_open_quote or _RUNAWAY_VALUE_PATTERN.search(match[0]):
        raise UnreadableSettings(
            f"{location}: the value of {match['name'] or ''} runs into the next lines: close its"
            " quotes, or remove the backslash at its end"
        )


def _build_entry(match: re.Match[str], line: int, *, continues_comment: bool) -> EnvFileEntry:
    text, name, quoted, unquoted = match.group(0, "name", "quoted", "bare")
    if not name:
        return EnvFileEntry(line, text)
    is_setting = name.upper().startswith("PPCFETCH_")
    if match["export"]:
        # The line was written for a shell, where a `#` after a blank begins a comment. That blank
        # may come just before the unquoted part, as in `export A="b" # comment`.
        preceding = match.string[match.start("bare") - 1]
        unquoted = re.sub(r"(?<=[ \t])#.*", "", preceding + unquoted).removeprefix(preceding)
        if not is_setting and "$" in quoted + unquoted:
            return EnvFileEntry(line, text)  # A literal `export PATH=$PATH:/opt` would do harm.
    # systemd accepts only spaces and tabs around the name, so no `export`, for example.
    is_dropped = continues_comment or match["left"].strip(" \t") != name
    variable = name.upper() if is_setting else name
    value = _unescape_value(quoted, unquoted)
    return EnvFileEntry(line, text, variable, value, unquoted, is_dropped_by_systemd=is_dropped)


def _unescape_value(quoted: str, unquoted: str) -> str:
    """Join the quoted and unquoted parts of a value, removing quotes and escapes like systemd."""
    value = ""
    for single_quoted, double_quoted in _QUOTED_PATTERN.findall(quoted):
        # Only in double quotes does a backslash escape anything: " \ ` $ and a line break.
        value += single_quoted or re.sub(r'\\(?:(["\\`$])|\n)', r"\1", double_quoted)
    # Outside quotes, a backslash escapes any character, and trailing blanks are dropped.
    return value + re.sub(r"\\(?:[\r\n]|(.?))|[ \t]+\Z", r"\1", unquoted)


def _files_to_read(files: Sequence[str]) -> list[Path]:
    """Return the first file, which is required, and the overrides that exist."""
    overrides = [Path(file) for file in files[1:] if is_present(Path(file))]
    return [Path(files[0]), *overrides]


def _read_variables(files: Sequence[str]) -> dict[str, str]:
    entries = (entry for file in _files_to_read(files) for entry in read_entries(file))
    return {entry.name: entry.value for entry in entries if entry.name}


def _format_assignment(name: str, value: str) -> str:
    """Return a `NAME=value` line that this module, systemd and a shell all read alike."""
    if re.fullmatch(r"[\w@%+=:,./-]*", value, re.ASCII):
        return f"{name}={value}\n"
    escaped = re.sub(r'["\\`$]', r"\\\g<0>", value)
    return f'{name}="{escaped}"\n'


def _write_privately(file: Path, text: str) -> None:
    """Replace a file atomically, making it readable only by its owner."""
    os.umask(0o077)
    file.parent.mkdir(exist_ok=True)
    temporary = file.with_name(f"{file.name}.{os.getpid()}")
    with temporary.open("xb") as stream:
        stream.write(text.encode())
        stream.flush()
        os.fsync(stream.fileno())
    temporary.replace(file)


def _main(arguments: list[str]) -> None:
    match arguments:
        case ["run", *words]:
            separator = words.index("--")
            files, command = words[:separator], words[separator + 1 :]
            os.execve(command[0], command, os.environ | _read_variables(files))  # noqa: S606 - the caller's own command
        case ["write", target, *files]:
            variables = _read_variables(files)
            lines = [_format_assignment(name, value) for name, value in variables.items()]
            _write_privately(Path(target), "".join(lines))
        case ["get", file, name]:
            sys.stdout.write(_read_variables([file]).get(name, ""))
        case ["set", file, name]:
            entries = read_entries(Path(file))
            text = with_lines(entries, {name: _format_assignment(name, sys.stdin.read())})
            _write_privately(Path(file).resolve(), text)
        case ["dropped", *files]:
            sys.stdout.writelines(
                f"{path}, line {entry.line}: {entry.name}\n"
                for path in _files_to_read(files)
                for entry in read_entries(path)
                if entry.is_dropped_by_systemd
            )
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        _main(sys.argv[1:])
    except (UnreadableSettings, OSError) as error:
        sys.stderr.write(f"ppcfetch cannot start:\n{error}\n")
        sys.exit(2)

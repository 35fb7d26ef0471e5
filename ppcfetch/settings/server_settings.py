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
"""Matches from a `#` that begins a word, or a whole line that begins with `;`, `//` or `rem`.

This is whatever a person may have meant as a comment. It plays no part in reading values."""
LINE_BREAK = re.compile(r"\r\n?|\n")

_BLANK = r"[ \t\xa0\u200b\ufeff]"  # also no-break space, zero-width space, byte order mark
_QUOTED_PATTERN = re.compile(
    r"""
    (?: '(?P<single_quoted>[^']*)'
      | "(?P<double_quoted>(?:[^"\\]|\\.)*)"    # may contain \"
    ) [ \t]*
    """,
    re.VERBOSE | re.DOTALL,
)
# Matches one entry of a file. The comments show the groups for `export A="b c"d`.
_ENTRY_PATTERN = re.compile(
    rf"""
    (?:
        (?P<left_side>
            {_BLANK}* (?P<export>export{_BLANK}+)?
            (?P<name>[A-Za-z_]\w*) {_BLANK}*            # A
        )
        = [ \t]*
        (?P<quoted>(?:{_QUOTED_PATTERN.pattern})*)      # "b c"
        (?P<unquoted>(?:[^\\\r\n]|\\.?)*)               # d; a backslash may continue the line
    |
        [^\r\n]*                                        # or a line that assigns nothing
    )
    (?:{LINE_BREAK.pattern}|\Z)
    """,
    re.VERBOSE | re.ASCII | re.DOTALL,
)
# A match of the next two patterns is replaced by its group `kept`, or by nothing if it has none.
_DOUBLE_QUOTED_ESCAPE_PATTERN = re.compile(
    r"""
    \\ (?P<kept>["\\`$])    # Only these four characters can be escaped.
    | \\ \n                 # a continued line
    """,
    re.VERBOSE,
)
_UNQUOTED_ESCAPE_PATTERN = re.compile(
    r"""
    \\ [\r\n]               # a continued line
    | \\ (?P<kept>.?)       # Any character can be escaped.
    | [ \t]+ \Z             # trailing blanks
    """,
    re.VERBOSE,
)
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
    """Whether systemd would ignore this assignment, as it ignores `export A=b`. We read it."""


def is_present(path: Path) -> bool:
    """Return whether anything has this name, even a link that leads nowhere. Raises: OSError.

    `Path.exists` returns False if permission is denied, so settings would be ignored silently.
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
    if not _systemd_finds_secret_key(entries):
        return entries
    # A site may have been running with the secret key that systemd finds. Another key would sign
    # all users out, so treat the key lines that systemd drops as if they assigned nothing.
    for index, entry in enumerate(entries):
        if entry.name == _SECRET_KEY_NAME and entry.is_dropped_by_systemd:
            entries[index] = EnvFileEntry(entry.line, entry.text)
    return entries


def _systemd_finds_secret_key(entries: Sequence[EnvFileEntry]) -> bool:
    for entry in entries:
        if entry.name == _SECRET_KEY_NAME and entry.value and not entry.is_dropped_by_systemd:
            return True
    return False


def with_lines(entries: Sequence[EnvFileEntry], lines: Mapping[str, str]) -> str:
    """Return a file's text with assignments replaced or appended.

    `lines` maps each variable to its whole new line; an empty string removes the variable. The new
    line replaces the variable's first assignment, and any later assignments are removed.
    """
    unwritten = dict(lines)
    content = ""
    for entry in entries:
        if entry.name not in lines:
            content += entry.text
        elif entry.name in unwritten:
            content += unwritten.pop(entry.name)
    if content and not content.endswith("\n"):
        content += "\n"
    if content.endswith("\\\n"):  # The backslash would join the next line to the last value.
        content += "\n"
    return content + "".join(unwritten.values())


def _parse_entries(text: str, file: Path) -> Iterator[EnvFileEntry]:
    line = 1
    continues_comment = False
    for match in _ENTRY_PATTERN.finditer(text):
        _reject_malformed(match, location=f"{file}, line {line}")
        yield _build_entry(match, line, continues_comment=continues_comment)
        # Before version 254, systemd continues a comment that ends with a backslash.
        continues_comment = bool(re.fullmatch(r"\s*[#;].*\\\n", match[0]))
        line += len(LINE_BREAK.findall(match[0]))


def _reject_malformed(match: re.Match[str], *, location: str) -> None:
    if "\0" in match[0]:
        raise UnreadableSettings(f"{location}: this is not text: save it as UTF-8")
    # The pattern leaves a quote that is never closed at the start of the unquoted part.
    has_open_quote = (match["unquoted"] or "").startswith(("'", '"'))
    if has_open_quote or _RUNAWAY_VALUE_PATTERN.search(match[0]):
        raise UnreadableSettings(
            f"{location}: the value of {match['name'] or ''} runs into the next lines: close its"
            " quotes, or remove the backslash at its end"
        )


def _build_entry(match: re.Match[str], line: int, *, continues_comment: bool) -> EnvFileEntry:
    """Turn a match of `_ENTRY_PATTERN` into an entry.

    `continues_comment` says that an older systemd takes this line for part of the comment above.
    """
    text, name = match[0], match["name"]
    if not name:
        return EnvFileEntry(line, text)
    quoted, unquoted = match["quoted"], match["unquoted"]
    is_setting = name.upper().startswith("PPCFETCH_")
    if match["export"]:  # The line was written for a shell.
        follows_blank = text[: match.start("unquoted") - match.start()].endswith((" ", "\t"))
        unquoted = _without_shell_comment(unquoted, follows_blank=follows_blank)
        if not is_setting and "$" in quoted + unquoted:
            return EnvFileEntry(line, text)  # A literal `export PATH=$PATH:/opt` would do harm.

    # systemd accepts only spaces and tabs around the name, so no `export`, for example.
    has_plain_name = match["left_side"].strip(" \t") == name
    is_dropped = continues_comment or not has_plain_name
    if is_setting:
        name = name.upper()
    value = _unescape_quoted(quoted) + _unescape_unquoted(unquoted)
    return EnvFileEntry(line, text, name, value, unquoted, is_dropped_by_systemd=is_dropped)


def _without_shell_comment(unquoted: str, *, follows_blank: bool) -> str:
    """Return an entry's unquoted part without a shell's comment, which is a `#` after a blank."""
    if follows_blank:  # In `export A="b" # comment`, the blank comes just before the unquoted part.
        unquoted = re.sub(r"\A#.*", "", unquoted)
    return re.sub(r"(?<=[ \t])#.*", "", unquoted)


def _unescape_quoted(quoted: str) -> str:
    """Join the quoted strings at the start of a value, removing quotes and escapes like systemd."""
    value = ""
    for match in _QUOTED_PATTERN.finditer(quoted):
        if match["single_quoted"] is not None:
            value += match["single_quoted"]
        else:
            value += _DOUBLE_QUOTED_ESCAPE_PATTERN.sub(r"\g<kept>", match["double_quoted"])
    return value


def _unescape_unquoted(unquoted: str) -> str:
    return _UNQUOTED_ESCAPE_PATTERN.sub(r"\g<kept>", unquoted)


def _files_to_read(files: Sequence[str]) -> list[Path]:
    """Return the first file, which is required, and the overrides that exist."""
    overrides = [Path(file) for file in files[1:] if is_present(Path(file))]
    return [Path(files[0]), *overrides]


def _read_variables(files: Sequence[str]) -> dict[str, str]:
    variables = {}
    for file in _files_to_read(files):
        for entry in read_entries(file):
            if entry.name:
                variables[entry.name] = entry.value
    return variables


def _print_dropped_lines(files: Sequence[str]) -> None:
    for file in _files_to_read(files):
        for entry in read_entries(file):
            if entry.is_dropped_by_systemd:
                sys.stdout.write(f"{file}, line {entry.line}: {entry.name}\n")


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
            _print_dropped_lines(files)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        _main(sys.argv[1:])
    except (UnreadableSettings, OSError) as error:
        sys.stderr.write(f"ppcfetch cannot start:\n{error}\n")
        sys.exit(2)

"""Helpers shared by the CLI commands: common options, table and JSON output, and warnings."""

import json
import os
import pwd
import sys
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import click
import structlog
from rich.console import Console
from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn
from rich.table import Table
from rich.text import Text

from ppcfetch.errors import ConfigurationError, PpcFetchError, Unavailable
from ppcfetch.formatting import sanitise_text
from ppcfetch.pool import Pool
from ppcfetch.settings import setting_warnings

if TYPE_CHECKING:  # `up` needs this module, and must not load the database's libraries.
    from ppcfetch.infrastructure.audit import AuditAction, OperatorAction

JOB_ID_TYPE = click.IntRange(1, 2**63 - 1)
"""The Click type of a job ID, limited to PostgreSQL's bigint."""
POOL = click.Choice([pool.value for pool in Pool])

MAX_CELL_LENGTH = 2_000
_ID_KEYS = frozenset({"id", "job", "fetch"})
"""People copy these numbers into commands, so tables show them without thousands separators."""

json_option = click.option("--json", "as_json", is_flag=True, help="Print JSON for scripts.")
reason_option = click.option("--reason", help="Your reason, for the audit log.")


def audit_entry(action: AuditAction, reason: str | None) -> OperatorAction:
    """Return an audit log entry for the system user. Uses the UID, because $USER can be faked."""
    from ppcfetch.infrastructure.audit import OperatorAction

    try:
        user_name = pwd.getpwuid(os.getuid()).pw_name
    except KeyError:  # In a container, the UID may have no name.
        user_name = f"uid {os.getuid()}"
    return OperatorAction(user_name, action, reason)


def print_unknown_settings() -> None:
    """Print a warning for each setting that is unknown or may be misread."""
    for warning in setting_warnings():
        click.echo(f"ppcfetch: {warning}", err=True)


def log_unknown_settings() -> None:
    """Log a warning for each setting that is unknown or may be misread."""
    for warning in setting_warnings():
        structlog.get_logger().warning("setting.unknown", message=warning)


@contextmanager
def prefix_errors(file: Path) -> Iterator[None]:
    """Re-raise OS and application errors as a `PpcFetchError` prefixed with the file's name.

    Server and configuration errors pass through unchanged, since they are not about the file.
    """
    try:
        yield
    except OSError as error:
        reason = error.strerror or "it cannot be read"
        raise PpcFetchError(f"{file}: {reason[:1].lower()}{reason[1:]}") from None
    except ConfigurationError, Unavailable:
        raise
    except PpcFetchError as error:
        raise PpcFetchError(f"{file}: {error}") from None


def console() -> Console:
    """Return a console that is plain without a terminal and respects NO_COLOR."""
    return Console(highlight=False, soft_wrap=False)


def progress_bar(text: str, *, quiet: bool) -> Progress:
    """Return a progress bar with this text beside it. It shows only on a terminal."""
    return Progress(
        TextColumn("{task.description}"),
        BarColumn(),
        TextColumn(text),
        TimeElapsedColumn(),
        console=Console(stderr=True),
        disable=quiet or not console().is_terminal,
        transient=True,
    )


def print_json(value: object, *, err: bool = False) -> None:
    """Print a value as one JSON document."""
    is_unicode = "utf" in (sys.stdout.encoding or "").lower()
    click.echo(json.dumps(value, default=_json_default, ensure_ascii=not is_unicode), err=err)


def print_rows(
    rows: Sequence[Mapping[str, object]], *, as_json: bool, title: str, empty: str
) -> None:
    """Print rows with identical keys as JSON or a table. An empty table prints `empty` instead.

    A file or a pipe gets the table at its full width, so that `grep` finds every value whole.
    """
    if as_json:
        print_json(rows)
    elif rows:
        table, output = _build_table(rows, title), console()
        if not output.is_terminal:
            output.width = _unwrapped_width(table)
        output.print(table)
    else:
        click.echo(empty)


def print_wide_rows(
    rows: Sequence[Mapping[str, object]], *, as_json: bool, title: str, empty: str
) -> None:
    """Print like `print_rows`, but a paragraph for each row if the terminal is too narrow."""
    width = console().width
    may_wrap = bool(rows) and not as_json and console().is_terminal
    if not may_wrap or _unwrapped_width(_build_table(rows, title)) <= width:
        print_rows(rows, as_json=as_json, title=title, empty=empty)
        return
    wrapper = textwrap.TextWrapper(
        width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False
    )
    for row in rows:
        fields = []
        for name, value in row.items():
            if isinstance(value, int) and not isinstance(value, bool):
                fields.append(f"{label(name)}: {value}")
            elif value is not None:
                fields.append(f"{label(name)}: {_format_cell(value)}")
        click.echo(wrapper.fill(", ".join(fields)))


def label(key: str) -> str:
    """Return the words that people read for a JSON key, in which a check is called `fetch`."""
    return " ".join("check" if word == "fetch" else word for word in key.split("_"))


def _unwrapped_width(table: Table) -> int:
    return Console(width=sys.maxsize).measure(table).maximum


def _build_table(rows: Sequence[Mapping[str, object]], title: str) -> Table:
    table = Table(title=title, title_justify="left", title_style="bold")
    for name, value in rows[0].items():
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        table.add_column(label(name), justify="right" if is_number else "left", overflow="fold")
    for row in rows:
        cells = []
        for name, value in row.items():
            if name in _ID_KEYS and value is not None:
                cells.append(printable(value))
            else:
                cells.append(_format_cell(value))
        table.add_row(*map(Text, cells))  # `Text` stops Rich from interpreting untrusted markup.
    return table


def _format_cell(value: object) -> str:
    if value is None:
        return "–"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, datetime):
        return f"{value:%Y-%m-%d %H:%M:%S}"
    if isinstance(value, int):
        return f"{value:,}"
    if isinstance(value, tuple):
        return "\n".join(map(printable, value)) or "–"
    return printable(value)


def printable(value: object) -> str:
    """Return untrusted text without terminal control characters, truncated if very long."""
    return sanitise_text(str(value), longest=MAX_CELL_LENGTH)


def _json_default(value: object) -> object:
    if isinstance(value, datetime | date):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    return str(value)

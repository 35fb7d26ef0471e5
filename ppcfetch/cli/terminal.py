"""What several commands share: tables, JSON, arguments and warnings."""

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
from ppcfetch.pool import Pool
from ppcfetch.settings import setting_warnings
from ppcfetch.words import plain

if TYPE_CHECKING:  # `up` needs this module, and must not load the database's libraries.
    from ppcfetch.infrastructure.audit import Action, OperatorAction

JOB = click.IntRange(1, 2**63 - 1)
"""The number of a job, as far as the database can count."""
POOL = click.Choice([pool.value for pool in Pool])

MAX_CELL_LENGTH = 2_000

json_option = click.option("--json", "as_json", is_flag=True, help="Print JSON for scripts.")
reason_option = click.option("--reason", help="Why; stored in the audit log.")


def by_this_user(action: "Action", reason: str | None) -> "OperatorAction":
    """Return an action of this process's user, which no environment variable can change."""
    from ppcfetch.infrastructure.audit import OperatorAction

    try:
        who = pwd.getpwuid(os.getuid()).pw_name
    except KeyError:  # In containers a user may have only a number.
        who = f"uid {os.getuid()}"
    return OperatorAction(who, action, reason)


def print_unknown_settings() -> None:
    """Print a line for each setting that nothing reads, or that may be misread."""
    for unknown in setting_warnings():
        click.echo(f"ppcfetch: {unknown}", err=True)


def log_unknown_settings() -> None:
    """Log a warning for each setting that nothing reads, or that may be misread."""
    for unknown in setting_warnings():
        structlog.get_logger().warning("setting.unknown", message=unknown)


@contextmanager
def naming(file: Path) -> Iterator[None]:
    """Put a file's name before whatever is wrong with it. Raises: PpcFetchError.

    Errors of servers and settings are not about the file.
    """
    try:
        yield
    except OSError as error:
        reason = error.strerror or "it cannot be read"
        raise PpcFetchError(f"{file}: {reason[:1].lower()}{reason[1:]}") from None
    except (ConfigurationError, Unavailable):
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
    click.echo(json.dumps(value, default=_plain, ensure_ascii=not is_unicode), err=err)


def print_rows(
    rows: Sequence[Mapping[str, object]], *, as_json: bool, title: str, empty: str
) -> None:
    """Print rows that all have the same keys: a table, or a JSON list."""
    if as_json:
        print_json(rows)
        return
    if not rows:
        click.echo(empty)
        return
    console().print(_table(rows, title))


def print_wide_rows(
    rows: Sequence[Mapping[str, object]], *, as_json: bool, title: str, empty: str
) -> None:
    """Print like `print_rows`, but a paragraph for each row if the table would have to wrap."""
    width, unlimited = console().width, Console(width=sys.maxsize)
    if as_json or not rows or unlimited.measure(_table(rows, title)).maximum <= width:
        print_rows(rows, as_json=as_json, title=title, empty=empty)
        return
    wrapper = textwrap.TextWrapper(
        width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False
    )
    for row in rows:
        facts = (
            f"{name.replace('_', ' ')}: {value if isinstance(value, int) else _cell(value)}"
            for name, value in row.items()
            if value is not None
        )
        click.echo(wrapper.fill(", ".join(facts)))


def _table(rows: Sequence[Mapping[str, object]], title: str) -> Table:
    table = Table(title=title, title_justify="left", title_style="bold")
    for name, value in rows[0].items():
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        table.add_column(
            name.replace("_", " "), justify="right" if is_number else "left", overflow="fold"
        )
    for row in rows:
        # As text, not as markup of the terminal: it may be anybody's.
        table.add_row(*(Text(_cell(value)) for value in row.values()))
    return table


def _cell(value: object) -> str:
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
    """Return a text of others without characters that would control the terminal."""
    return plain(str(value), longest=MAX_CELL_LENGTH)


def _plain(value: object) -> object:
    if isinstance(value, datetime | date):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    return str(value)

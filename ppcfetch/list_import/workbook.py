"""Read the sheets of an Excel or LibreOffice workbook that a user imports as a list of domains.

The file is untrusted, so it is parsed in a subprocess (`workbook_process`), one workbook at a time,
with limits on time, memory and size. Failures become `NotText` errors with advice for the user.
"""

import json
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from io import BytesIO
from threading import Lock
from zipfile import BadZipFile, ZipFile

import structlog

from ppcfetch.formatting import _, number
from ppcfetch.list_import import workbook_process
from ppcfetch.list_import.free_text import may_have_domain
from ppcfetch.list_import.list_text import UNPACK_FIRST, NotText
from ppcfetch.list_import.rows import Row
from ppcfetch.list_import.table import DOMAIN_HEADERS, header_key

ZIP, OLD_EXCEL = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"
MAX_ROWS = 250_000
MAX_SHEETS = 100
MAX_UNPACKED = 128 << 20
MAX_MEMORY = 768 << 20
PARSE_TIMEOUT_SECONDS = 30
WAIT_SECONDS = 5
"""How long to wait for another workbook to finish. It is short, as waiting blocks a web thread."""

_XML_WORKBOOK_PATTERN = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*(?:<\?[^>]*>\s*)*<(?:\w+:)?(?:Workbook|(?<=office:)document)\s"
)
"""Excel's XML Spreadsheet 2003, and a flat OpenDocument file."""
_DOCUMENT_PARTS = ("[content_types].xml", "xl/", "mimetype", "content.xml", "index/document.iwa")
"""Names inside a zip file that mark it as a document of Microsoft Office, LibreOffice or Apple."""
_PARSER_LOCK = Lock()
_UNREADABLE = _(
    "This file is damaged, or it is no workbook. Save the sheet as CSV first;"
    " of a document, paste the text."
)
_INTERNAL_ERROR = _(
    "ppcfetch failed to read this workbook, and has logged its error. The file may be fine:"
    " save the sheet as CSV instead."
)
_LOGGED_BYTES = 2000


@dataclass(frozen=True, slots=True)
class Sheet:
    """One table of a workbook, without its empty rows."""

    name: str
    is_hidden: bool
    rows: Sequence[Row]
    hidden_lines: frozenset[int]
    hidden_columns: frozenset[int]
    is_hiding_known: bool
    """False if we cannot tell which rows and columns are hidden, as in an xlsb file."""


def is_workbook(beginning: bytes) -> bool:
    """Return whether a file begins like a workbook."""
    return beginning.startswith((ZIP, OLD_EXCEL)) or bool(_XML_WORKBOOK_PATTERN.match(beginning))


def read_sheets(content: bytes) -> Sequence[Sheet]:
    """Return the sheets that are not empty. Raises: NotText, which names the limit or the cause."""
    if content.startswith(ZIP):
        _validate_zip(content)
    limits = map(str, (MAX_ROWS, MAX_UNPACKED, MAX_MEMORY))
    if not _PARSER_LOCK.acquire(timeout=WAIT_SECONDS):
        raise NotText(_("Other workbooks are being read. Please try again in a minute."))
    try:
        result = subprocess.run(
            [sys.executable, "-P", workbook_process.__file__, *limits],
            input=content,
            capture_output=True,
            timeout=PARSE_TIMEOUT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise _too_large(_("{} seconds to read it").format(PARSE_TIMEOUT_SECONDS)) from None
    finally:
        _PARSER_LOCK.release()
    if result.returncode:
        raise _error_for_exit_code(result.returncode, result.stderr)
    if result.stdout.count(b"\n") > MAX_SHEETS:
        raise _too_large(_("{} sheets").format(MAX_SHEETS))
    sheets = (_build_sheet(**json.loads(line)) for line in result.stdout.splitlines())
    return [sheet for sheet in sheets if sheet.rows]


def _build_sheet(
    *,
    name: str,
    is_hidden: bool,
    rows: Sequence[tuple[int, list[str]]],
    links: Sequence[tuple[int, int, str]],
    hidden_lines: Sequence[int],
    hidden_columns: Sequence[int],
    is_hiding_known: bool,
) -> Sheet:
    """Build a sheet, replacing a linked cell's text with its URL unless the text has a domain.

    A linked header such as "Website" keeps its text. If several links have that text, it is
    ordinary link text rather than a header.
    """
    cells = dict(rows)
    text_counts = Counter(cells[line][column] for line, column, _link in links)
    for line, column, link in links:
        text = cells[line][column]
        is_header = (
            line == rows[0][0] and text_counts[text] == 1 and header_key(text) in DOMAIN_HEADERS
        )
        if not is_header and not may_have_domain(text):
            cells[line][column] = link
    return Sheet(
        name, is_hidden, rows, frozenset(hidden_lines), frozenset(hidden_columns), is_hiding_known
    )


def _validate_zip(content: bytes) -> None:
    """Raise NotText if a zip file is damaged, is no office document, or is too large."""
    try:
        with ZipFile(BytesIO(content)) as zip_file:
            parts = zip_file.infolist()
    except BadZipFile, ValueError, NotImplementedError:
        raise NotText(_UNREADABLE) from None
    if not any(part.filename.lower().startswith(_DOCUMENT_PARTS) for part in parts):
        raise NotText(UNPACK_FIRST)
    if sum(part.file_size for part in parts) > MAX_UNPACKED:
        raise _too_large(_("{} MiB when unpacked").format(MAX_UNPACKED >> 20))


def _error_for_exit_code(code: int, stderr: bytes) -> NotText:
    if code == workbook_process.LOCKED:
        return NotText(_("This workbook has a password. Save it without one first."))
    if code == workbook_process.TOO_MANY_ROWS:
        return _too_large(_("{} rows").format(number(MAX_ROWS)))
    if code == workbook_process.TOO_MUCH_TEXT:
        return _too_large(_("{} MiB when unpacked").format(MAX_UNPACKED >> 20))
    if code < 0 or b"memory" in stderr.lower() or b"limit exceeded" in stderr:
        return _too_large(_("{} MiB of memory, also for empty cells").format(MAX_MEMORY >> 20))
    if code == workbook_process.DAMAGED:
        return NotText(_UNREADABLE)
    traceback = stderr[-_LOGGED_BYTES:].decode(errors="replace")
    structlog.get_logger().error("workbook.reader_failed", error=traceback)
    return NotText(_INTERNAL_ERROR)


def _too_large(limit: str) -> NotText:
    message = _("This workbook is too large: the limit is {}. Save the domains as CSV.")
    return NotText(message.format(limit))

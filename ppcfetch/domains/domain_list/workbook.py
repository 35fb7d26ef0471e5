"""The sheets of a workbook of Excel or LibreOffice, read within limits."""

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

from ppcfetch.domains.domain_list import workbook_process
from ppcfetch.domains.domain_list.free_text import may_have_domain
from ppcfetch.domains.domain_list.rows import Row
from ppcfetch.domains.domain_list.table import HEADERS, folded
from ppcfetch.domains.list_text import UNPACK_FIRST, NotText
from ppcfetch.words import _, number

ZIP, OLD_EXCEL = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"
MAX_ROWS = 250_000
MAX_SHEETS = 100
MAX_UNPACKED = 128 << 20
MAX_MEMORY = 768 << 20
SECONDS = 30
WAIT_SECONDS = 5
"""For another workbook to be read: whoever waits holds a thread of the site."""

_AS_XML = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*(?:<\?[^>]*>\s*)*<(?:\w+:)?(?:Workbook|(?<=office:)document)\s"
)
"""Excel's XML Spreadsheet 2003, and a flat OpenDocument file."""
_DOCUMENT_PARTS = ("[content_types].xml", "xl/", "mimetype", "content.xml", "index/document.iwa")
"""Names inside a zip file that mark it as a document of Microsoft Office, LibreOffice or Apple."""
_ONE_AT_A_TIME = Lock()
_UNREADABLE = _(
    "This file is damaged, or it is no workbook. Save the sheet as CSV first;"
    " of a document, paste the text."
)
_OUR_ERROR = _(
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


def is_workbook(beginning: bytes) -> bool:
    """Return whether a file begins like a workbook."""
    return beginning.startswith((ZIP, OLD_EXCEL)) or bool(_AS_XML.match(beginning))


def read_sheets(content: bytes) -> Sequence[Sheet]:
    """Return the sheets that are not empty. Raises: NotText, which names the limit or the cause."""
    if content.startswith(ZIP):
        _validate_zip(content)
    limits = map(str, (MAX_ROWS, MAX_UNPACKED, MAX_MEMORY))
    if not _ONE_AT_A_TIME.acquire(timeout=WAIT_SECONDS):
        raise NotText(_("Other workbooks are being read. Please try again in a minute."))
    try:
        done = subprocess.run(
            [sys.executable, "-P", workbook_process.__file__, *limits],
            input=content,
            capture_output=True,
            timeout=SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise _too_large(_("{} seconds to read it").format(SECONDS)) from None
    finally:
        _ONE_AT_A_TIME.release()
    if done.returncode:
        raise _failure(done.returncode, done.stderr)
    if done.stdout.count(b"\n") > MAX_SHEETS:
        raise _too_large(_("{} sheets").format(MAX_SHEETS))
    sheets = (_sheet(*json.loads(line)) for line in done.stdout.splitlines())
    return [sheet for sheet in sheets if sheet.rows]


def _sheet(
    name: str,
    is_hidden: bool,  # noqa: FBT001 - in the order of the program's output
    rows: Sequence[tuple[int, list[str]]],
    links: Sequence[tuple[int, int, str]],
) -> Sheet:
    """Return a sheet in which a cell that shows no domain has its link instead.

    The name of a column may have a link as well, but "Website" may also be the text of every link.
    """
    lines = dict(rows)
    shown = Counter(lines[line][place] for line, place, _link in links)
    for line, place, link in links:
        text = lines[line][place]
        is_header = line == rows[0][0] and shown[text] == 1 and folded(text) in HEADERS
        if not is_header and not may_have_domain(text):
            lines[line][place] = link
    return Sheet(name, is_hidden, rows)


def _validate_zip(content: bytes) -> None:
    """Raise NotText if a zip file is damaged, is no office document, or is too large."""
    try:
        with ZipFile(BytesIO(content)) as packed:
            parts = packed.infolist()
    except (BadZipFile, ValueError, NotImplementedError):
        raise NotText(_UNREADABLE) from None
    if not any(part.filename.lower().startswith(_DOCUMENT_PARTS) for part in parts):
        raise NotText(UNPACK_FIRST)
    if sum(part.file_size for part in parts) > MAX_UNPACKED:
        raise _too_large(_("{} MiB when unpacked").format(MAX_UNPACKED >> 20))


def _failure(code: int, said: bytes) -> NotText:
    if code == workbook_process.LOCKED:
        return NotText(_("This workbook has a password. Save it without one first."))
    if code == workbook_process.TOO_MANY_ROWS:
        return _too_large(_("{} rows").format(number(MAX_ROWS)))
    if code == workbook_process.TOO_MUCH_TEXT:
        return _too_large(_("{} MiB when unpacked").format(MAX_UNPACKED >> 20))
    if code < 0 or b"memory" in said.lower() or b"limit exceeded" in said:
        return _too_large(_("{} MiB of memory, also for empty cells").format(MAX_MEMORY >> 20))
    if code == workbook_process.DAMAGED:
        return NotText(_UNREADABLE)
    traceback = said[-_LOGGED_BYTES:].decode(errors="replace")
    structlog.get_logger().error("workbook.reader_failed", error=traceback)
    return NotText(_OUR_ERROR)


def _too_large(limit: str) -> NotText:
    sentence = _("This workbook is too large: the limit is {}. Save the domains as CSV.")
    return NotText(sentence.format(limit))

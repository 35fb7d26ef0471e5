"""Extract text or rows from a list of domains uploaded as a saved e-mail, HTML or JSON.

`sources` calls this before looking for domains, because headers and markup contain text that would
be mistaken for domains.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from email import message_from_bytes
from email.errors import MessageError
from email.policy import default
from typing import Any

from ppcfetch.formatting import _
from ppcfetch.list_import.list_text import NotText
from ppcfetch.list_import.roles import role_of_label
from ppcfetch.list_import.rows import Line, Row

MAX_KEYS = 50
"""How many JSON keys get their own column; all other keys share a final column."""

_HEADER_BLOCK_PATTERN = re.compile(
    rb"""
    (?:
        [!-9;-~]+ : .*\n    # "Name: value". A name is printable ASCII without a colon.
        (?:[ \t].*\n)*      # Indented lines continue the value.
    )+
    """,
    re.VERBOSE,
)
_MAIL_HEADER_PATTERN = re.compile(
    rb"^(?:mime-version|content-type|return-path): ", re.IGNORECASE | re.MULTILINE
)
_HTML_START_PATTERN = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*(?:<\?xml[^>]*>\s*)?"
    rb"<(?:!doctype (?:html|netscape)|(?:html|head|meta|body|style|table)[\s>])",
    re.IGNORECASE,
)
"""Also matches fragments: tables exported as HTML with the suffix .xls often lack `<html>`."""
_BLOCK_TAGS = ("p", "div", "br", "li", "tr", "dt", "dd", "h1", "h2", "h3", "h4", "h5", "h6")
_INLINE_TAGS = ("b", "strong", "i", "em", "u", "span", "font", "mark", "small", "wbr")
"""Tags that can occur inside a word. Every other tag separates words."""
_END_TAG_PATTERN = re.compile(rb"</(?:body|html)\s*>", re.IGNORECASE)
"""These tags are removed, or the parser would drop what follows them, such as a quoted e-mail."""
_JSON_STRING_PATTERN = re.compile(r'"(?:[^"\\]|\\.)*+"?')
"""The closing quote is optional, so that a line which was cut off is scanned only once."""


def is_mail(beginning: bytes) -> bool:
    """Return whether a file is an e-mail as mail programs save it."""
    headers = _HEADER_BLOCK_PATTERN.match(beginning)
    if headers is None:
        return False
    return bool(_MAIL_HEADER_PATTERN.search(headers[0])) or beginning.startswith(b"Received: from")


def is_html(beginning: bytes) -> bool:
    """Return whether a file is a web page."""
    return bool(_HTML_START_PATTERN.match(beginning))


def read_mail(content: bytes) -> tuple[str, Sequence[str]]:
    """Return an e-mail's body text and the names of its non-image attachments. Raises: NotText."""
    try:
        message = message_from_bytes(content, policy=default)
        body = message.get_body(("plain", "html"))
        text: str = "" if body is None else body.get_content()
        encoded = text.encode()
        attached = []
        for part in message.walk():
            is_file = part is not body and (part.is_attachment() or part.get_filename())
            if is_file and part.get_content_maintype() != "image":
                attached.append(part.get_filename() or part.get_content_type())
    except MessageError, LookupError, ValueError, AttributeError, RecursionError:
        raise NotText(_("This e-mail cannot be read. Copy its text and paste it.")) from None
    if body and body.get_content_subtype() == "html":
        text = html_text(encoded)
    return text, attached


def html_text(content: bytes) -> str:
    """Return a page's text and link targets, with tabs between table cells. Raises: NotText."""
    from lxml import etree  # noqa: PLC0415 - slow to import, and seldom needed

    is_utf8 = "\ufffd" not in content.decode(errors="replace")
    parser = etree.HTMLParser(encoding="utf-8" if is_utf8 else None)
    # The extra paragraph gives the parser an element even if the page has none.
    page = etree.fromstring(_END_TAG_PATTERN.sub(b" ", content) + b"<p>", parser)
    if parser.error_log.filter_from_fatals():
        raise NotText(_("This page cannot be read to its end. Copy its text and paste it."))
    if page is None:
        return ""
    etree.strip_elements(page, "head", "script", "style", etree.Comment, with_tail=False)
    # Surround each element's text with the whitespace that its tag implies, and append its link.
    for node in page.iter(etree.Element):
        before, after = _whitespace_around(node.tag)
        link = node.get("href", "")
        if link.startswith("http"):
            after = f" {_one_line(link)} {after}"
        node.text = before + _one_line(node.text)
        node.tail = after + _one_line(node.tail)
    return "".join(page.itertext())


def _whitespace_around(tag: object) -> tuple[str, str]:
    if tag in _INLINE_TAGS:
        return "", ""
    if tag in _BLOCK_TAGS:
        return "\n", "\n"
    if tag in {"td", "th"}:
        return " ", "\t"
    return " ", " "


def _one_line(text: str | None) -> str:
    return re.sub(r"[\s\x00-\x1f\ufffe\uffff]+", " ", text or "")


def json_object(text: str) -> dict[str, Any] | None:
    """Parse a line of JSON Lines; return None unless it is an object."""
    value = _parse_json(text)
    return value if isinstance(value, dict) else None


def json_records(text: str) -> Sequence[Line]:
    """Convert a JSON document's lists of objects to numbered JSON Lines; empty if it has none.

    Lists may be nested in an object, as in our API's responses. A key such as "competitors" in
    `{"competitors": [{...}]}` is added to each of its records as "role".
    """
    document = _parse_json(text)
    lists: dict[str, list[Any]] = {}
    if isinstance(document, list):
        lists["(top level)"] = document
    elif isinstance(document, dict) and "domain" not in document:
        # An object with a "domain" is itself a record, so we do not look for lists inside it.
        lists = {key: value for key, value in document.items() if isinstance(value, list)}

    records: list[object] = []
    loose_items: list[object] = []  # Items of other lists, which may be plain domains.
    for key, items in lists.items():
        if not all(isinstance(item, dict) for item in items):
            loose_items += items
        elif role_of_label(key):
            records += [{"role": key} | item for item in items]
        else:
            records += items
    if not records:
        return []
    return [(line, json.dumps(item)) for line, item in enumerate(records + loose_items, 1)]


def json_keys(sample: Sequence[Line]) -> list[str]:
    """Return the first `MAX_KEYS` different keys of some JSON Lines."""
    keys: list[str] = []
    for _line, text in sample:
        keys += json_object(text) or ()
    return list(dict.fromkeys(keys))[:MAX_KEYS]


def json_rows(lines: Iterable[Line], keys: Sequence[str]) -> Iterator[Row]:
    """Yield JSON Lines as a table, with `keys` as its header.

    An extra last column has the values of other keys, or the whole line if that is no record.
    """
    yield 0, keys or [""]
    known_keys = set(keys)
    for line, text in lines:
        record = json_object(text)
        if record and keys:
            cells = [_json_cell(record.get(key)) for key in keys]
            other_values = [str(value) for key, value in record.items() if key not in known_keys]
            yield line, [*cells, " ".join(other_values)]
        elif text.strip():
            empty_cells = [""] * len(keys)
            yield line, [*empty_cells, text]


def json_strings(lines: Iterable[Line]) -> Iterator[str]:
    """Yield every key and string value of a JSON file, wherever it is nested."""
    for _line, text in lines:
        for literal in _JSON_STRING_PATTERN.findall(text):
            unescaped = _parse_json(literal) if "\\" in literal else None
            yield str(unescaped or literal.strip('"'))


def _json_cell(value: object) -> str:
    if value is False:
        return "false"  # In `"is_client": false` it is an answer, and no empty cell.
    return str(value or "")


def _parse_json(text: str) -> object:
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return None

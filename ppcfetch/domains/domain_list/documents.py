"""Text in a wrapping that would be mistaken for domains: saved e-mails, HTML and JSON."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from email import message_from_bytes
from email.errors import MessageError
from email.policy import default
from typing import Any

from ppcfetch.domains.domain_list.roles import role_of_label
from ppcfetch.domains.domain_list.rows import Line, Row
from ppcfetch.domains.list_text import NotText
from ppcfetch.words import _

MAX_KEYS = 50
"""Keys that get a column of their own; all others share the last one."""

_HEADERS = re.compile(rb"(?:[!-9;-~]+:.*\n(?:[ \t].*\n)*)+")
_OF_MAIL = re.compile(
    rb"^(?:mime-version|content-type|return-path): ", re.IGNORECASE | re.MULTILINE
)
_HTML = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*(?:<\?xml[^>]*>\s*)?"
    rb"<(?:!doctype (?:html|netscape)|(?:html|head|meta|body|style|table)[\s>])",
    re.IGNORECASE,
)
"""Programs that export a table as HTML, and call the file .xls, often leave out the beginning."""
_BLOCKS = ("p", "div", "br", "li", "tr", "dt", "dd", "h1", "h2", "h3", "h4", "h5", "h6")
_WITHIN_WORDS = ("b", "strong", "i", "em", "u", "span", "font", "mark", "small", "wbr")
"""Every other element separates words."""
_END_OF_PAGE = re.compile(rb"</(?:body|html)\s*>", re.IGNORECASE)
"""The parser drops what follows, such as a quoted mail."""


def is_mail(beginning: bytes) -> bool:
    """Return whether a file is an e-mail as mail programs save it."""
    headers = _HEADERS.match(beginning)
    return bool(
        headers and (_OF_MAIL.search(headers[0]) or beginning.startswith(b"Received: from"))
    )


def is_html(beginning: bytes) -> bool:
    """Return whether a file is a web page."""
    return bool(_HTML.match(beginning))


def read_mail(content: bytes) -> tuple[str, Sequence[str]]:
    """Return what an e-mail says, and the names of attachments but pictures. Raises: NotText."""
    try:
        message = message_from_bytes(content, policy=default)
        body = message.get_body(("plain", "html"))
        text: str = "" if body is None else body.get_content()
        encoded = text.encode()
        attached = [
            part.get_filename() or part.get_content_type()
            for part in message.walk()
            if part is not body
            and (part.is_attachment() or part.get_filename())
            and part.get_content_maintype() != "image"
        ]
    except (MessageError, LookupError, ValueError, AttributeError, RecursionError):
        raise NotText(_("This e-mail cannot be read. Copy its text and paste it.")) from None
    return html_text(encoded) if body and body.get_content_subtype() == "html" else text, attached


def html_text(content: bytes) -> str:
    """Return what a page says and where it links to, with tabs between cells. Raises: NotText."""
    from lxml import etree  # noqa: PLC0415 - slow to import, and seldom needed

    is_utf8 = "\ufffd" not in content.decode(errors="replace")
    parser = etree.HTMLParser(encoding="utf-8" if is_utf8 else None)
    page = etree.fromstring(_END_OF_PAGE.sub(b" ", content) + b"<p>", parser)
    if parser.error_log.filter_from_fatals():
        raise NotText(_("This page cannot be read to its end. Copy its text and paste it."))
    if page is None:
        return ""
    etree.strip_elements(page, "head", "script", "style", etree.Comment, with_tail=False)
    for part in page.iter(etree.Element):
        link = part.get("href", "")
        gap = "" if part.tag in _WITHIN_WORDS else " "
        end = "\n" if part.tag in _BLOCKS else "\t" if part.tag in {"td", "th"} else gap
        start = "\n" if part.tag in _BLOCKS else gap
        shown = f" {_one_line(link)} " if link.startswith("http") else ""
        part.text = start + _one_line(part.text)
        part.tail = shown + end + _one_line(part.tail)
    return "".join(page.itertext())


def _one_line(text: str | None) -> str:
    return re.sub(r"[\s\x00-\x1f\ufffe\uffff]+", " ", text or "")


def json_object(text: str) -> dict[str, Any] | None:
    """Return the object on a line of JSON Lines."""
    value = _json(text)
    return value if isinstance(value, dict) else None


def json_records(text: str) -> Sequence[Line]:
    """Return as JSON Lines a document that is a list of objects, or has some as the API's do."""
    value = _json(text)
    records, others = [], []
    parts = value if isinstance(value, dict) and "domain" not in value else {"": value}
    for key, part in parts.items():
        if part and isinstance(part, list) and all(isinstance(one, dict) for one in part):
            role = {} if role_of_label(key) is None else {"role": key}
            records += [role | one for one in part]
        elif isinstance(part, list):
            others += part
    return list(enumerate(map(json.dumps, records + others), 1)) if records else []


def json_rows(lines: Iterable[Line], sample: Sequence[Line]) -> Iterator[Row]:
    """Yield the keys of the sample as a header, then the values of each line."""
    keys = [*{key: None for _line, text in sample for key in json_object(text) or ()}][:MAX_KEYS]
    known = set(keys)
    yield 0, keys or [""]
    for line, text in lines:
        record = json_object(text)
        if record and keys:
            yield (
                line,
                [
                    "false" if record.get(key) is False else str(record.get(key) or "")
                    for key in keys
                ]
                + [" ".join(str(value) for key, value in record.items() if key not in known)],
            )
        elif text.strip():
            yield line, [*[""] * len(keys), text]


def _json(text: str) -> object:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return None

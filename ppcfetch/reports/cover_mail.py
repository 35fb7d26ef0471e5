"""Write the `mailto:` URL with which an author sends a report's secret link to the client.

The URL opens the author's own mail program with the report's title as the subject, and with its
opening and its link as the text. ppcfetch itself sends nothing. All words come from the stored
page as the client will see it, so the mail says nothing that the report leaves out.
"""

from urllib.parse import quote, urlencode

from lxml.html import document_fromstring

from ppcfetch.formatting import _
from ppcfetch.reports.links import OpenedLink
from ppcfetch.reports.stored_page import show_page

MAX_MAILTO_LENGTH = 1800
"""Some mail programs cut or refuse a URL of about 2,000 characters."""
_OPENING_XPATH = "//article/p[@class='lead'] | //article/ul[@class='highlights']/li"


def write_mailto(link: OpenedLink, address: str) -> str:
    """Return the `mailto:` URL for a report whose secret link is `address`."""
    page = show_page(link.page, removed=link.removed, pictures=(), root="", logo="")
    sentences = []
    for element in document_fromstring(page).xpath(_OPENING_XPATH):
        sentences.append(" ".join(element.text_content().split()))
    return fit_mailto(link.page.texts[0], sentences, address)


def fit_mailto(subject: str, sentences: list[str], address: str) -> str:
    """Return a URL within the length limit: drop sentences from the end, and then the subject."""
    closing = f"{_('Read the full report:')}\r\n{address}"
    for count in range(len(sentences), -1, -1):
        url = _encode(subject=subject, body="\r\n\r\n".join([*sentences[:count], closing]))
        if len(url) <= MAX_MAILTO_LENGTH:
            return url
    return _encode(body=closing)


def _encode(**fields: str) -> str:
    return f"mailto:?{urlencode(fields, quote_via=quote)}"  # Here, a plus sign is no space.

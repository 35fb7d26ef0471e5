"""Parses shopping ads, whose preview HTML lists picture, title and shop in a `data-p` attribute."""

import re
from html import unescape
from itertools import islice
from json import loads

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.sanitising import clean_ad_text

MAX_LISTS = 20

_DATA_LIST_PATTERN = re.compile(r'data-p="%\.@\.(\[[^"]{1,4000}+)"')
"""``%.@.`` stands for an opening bracket; the rest is HTML-escaped JSON."""


def read_shopping_ad(html: str) -> tuple[Words, str] | None:
    """Return the ad's text and picture URL, or None if the HTML is not a shopping ad."""
    for attribute in islice(_DATA_LIST_PATTERN.finditer(html), MAX_LISTS):
        match _parse_list(attribute[1]):
            case [[str(picture), str(title), *others], *_]:
                headline = clean_ad_text(title)
                if headline and is_picture(picture):
                    shop = next((name for name in others if isinstance(name, str)), None)
                    return Words(headline=headline, business=clean_ad_text(shop)), picture
    return None


def _parse_list(text: str) -> object:
    try:
        return loads("[" + unescape(text))
    except ValueError, RecursionError:
        return None

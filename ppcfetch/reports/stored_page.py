"""Freeze a client report as HTML for a secret link, and render that snapshot on later visits.

A snapshot has its own stylesheet and needs no templates, so later releases cannot alter it. The
format is stored data, and may only be extended:

- All text is in `texts`, where the database can erase a hidden advertiser name without touching a
  tag. The markup has the slot `{7}` for text 7. A partly bold quotation or a multi-line text is
  stored in one piece, so that no name is split: `{7:4:9:20}` means `texts[7][4:9]`, provided that
  the text still has 20 characters.
- `data-rests-on` lists an element's *dependencies*, the keys of the facts it relies on, such as
  `event:12`. The element is dropped once a user removes any of them, or we withdraw one. With
  `data-shared`, it stays until we have withdrawn all its events.
- The class `quotation` marks text that a correction can quote. The first remaining item of a
  `series` loses its `joint` (the comma or "and" before it).
- A page without `data-clauses` has dependencies only for whole rows, which `page_cuts` shortens.
- An element with `data-group` is dropped once it contains no `data-rests-on`.
- An `img` has `data-picture` with the hash of an ad's picture, or `data-logo`.
- A URL that begins with a slash is relative to the site's path prefix.
"""

import html
import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from lxml.html import HtmlElement, document_fromstring, tostring

from ppcfetch.formatting import _

_SLOT_PATTERN = re.compile(r"\{(\d+)(?::(\d+):(\d+):(\d+))?\}")
_DEPENDENCIES_PATTERN = re.compile(r' data-rests-on="([^"]*)"')
_PICTURE_HASH_PATTERN = re.compile(r' data-picture="(\w+)"')
_PICTURE_URL_PATTERN = re.compile(r"/pictures/([0-9a-f]{64})\.webp")
_TEXT_ATTRIBUTE_PATTERN = re.compile(
    r"alt|title|aria-label|data-(?!rests-on$|group$|shared$|clauses$).*"
)
"""Matches the names of attributes that may contain readable text."""
_WHITESPACE = " \n"


@dataclass(frozen=True, slots=True)
class StoredPage:
    """A report as its author saw it."""

    markup: str
    """The HTML of the `body` element, with slots in place of text."""
    texts: Sequence[str]
    """The text of each slot. Text 0 is the page's title."""

    @property
    def dependencies(self) -> set[str]:
        """The dependencies of all elements of the page."""
        return {
            key for value in _DEPENDENCIES_PATTERN.findall(self.markup) for key in value.split()
        }

    @property
    def pictures(self) -> set[bytes]:
        """The hashes of the pictures of its ads."""
        return set(map(bytes.fromhex, _PICTURE_HASH_PATTERN.findall(self.markup)))

    def read_body(self) -> HtmlElement:
        """Return the `body` element with the texts in their places."""
        return document_fromstring(_fill_slots(self.markup, self.texts)).body

    def with_body(self, body: HtmlElement) -> StoredPage:
        """Wrap an edited `read_body` for `show_page`. Literal braces are escaped as slot 1."""
        return StoredPage(_to_html(body).replace("{", "{1}"), [self.texts[0], "{"])


def store_page(document: str, root: str) -> StoredPage:
    """Convert a rendered HTML document to a snapshot. `root` is the site's path prefix."""
    tree, texts = document_fromstring(document), _TextTable()
    texts.slot(" ".join(tree.findtext("head/title").split()))
    _extract_texts(tree.body, texts)
    for element in tree.body.iterfind(".//*[@href]"):
        element.set("href", element.get("href").removeprefix(root))
    for image in tree.body.iter("img"):
        if picture := _PICTURE_URL_PATTERN.search(image.attrib.pop("src")):
            image.set("data-picture", picture[1])
        else:
            image.set("data-logo", "")
    return StoredPage(_to_html(tree.body), list(texts))


def show_page(
    page: StoredPage, *, removed: Collection[str], pictures: Collection[bytes], root: str, logo: str
) -> str:
    """Render a snapshot's `body`, without the elements that depend on a key in `removed`.

    `pictures` are the hashes of the pictures still stored. `logo` is the author's logo URL, if any.
    """
    body = document_fromstring(page.markup).body
    drop_invalidated(body, removed)
    for group in body.findall(".//*[@data-group]"):
        if group.find(".//*[@data-rests-on]") is None:
            group.drop_tree()
    for element in body.iter():  # Dependencies are internal IDs, and may name a removed rival.
        element.attrib.pop("data-rests-on", None)
        if element.get("href", "").startswith("/"):
            element.set("href", root + element.get("href"))
    for image in body.findall(".//img"):
        _restore_image(image, pictures, root, logo)
    return _fill_slots(_to_html(body), page.texts)


def drop_invalidated(body: HtmlElement, removed: Collection[str]) -> None:
    """Remove the elements that have any of the `removed` dependencies."""
    for dependency in removed:
        for element in dependent_elements(body, dependency):
            element.drop_tree()


def dependent_elements(body: HtmlElement, dependency: str) -> list[HtmlElement]:
    """Return the elements that have this dependency."""
    parts = body.iterfind(".//*[@data-rests-on]")
    return [part for part in parts if dependency in element_dependencies(part)]


def element_dependencies(part: HtmlElement) -> frozenset[str]:
    """Return the dependencies that an element lists."""
    return frozenset(part.get("data-rests-on").split())


def _fill_slots(markup: str, texts: Sequence[str]) -> str:
    return _SLOT_PATTERN.sub(lambda slot: html.escape(_resolve_slot(slot, texts)), markup)


class _TextTable(dict[str, int]):
    """Assigns a slot number to each distinct text of a page."""

    def number(self, words: str) -> int:
        return self.setdefault(words, len(self))

    def slot(self, words: str) -> str:
        return f"{{{self.number(words)}}}"

    def replace(self, text: str | None) -> str | None:
        """Return a text node with a slot in place of its words, and without indentation."""
        if not text:
            return text
        words = text.strip(_WHITESPACE)
        if not words:
            return "\n" if "\n" in text else text
        before, _words, after = text.partition(words)
        return f"{self.replace(before)}{self.slot(words)}{self.replace(after)}"


def _extract_texts(element: HtmlElement, texts: _TextTable) -> None:
    """Move all text in an element's subtree into `texts`, leaving slots behind."""
    for name, value in element.attrib.items():
        if _TEXT_ATTRIBUTE_PATTERN.fullmatch(name):
            element.set(name, texts.slot(value))
    has_lines = len(element.findall("span[@class='typed-line']")) > 1
    if has_lines or (element.tag == "bdi" and len(element)):
        _extract_as_one_text(element, texts)
        return
    element.text = texts.replace(element.text)
    for child in element:
        _extract_texts(child, texts)
        child.tail = texts.replace(child.tail)


def _extract_as_one_text(parent: HtmlElement, texts: _TextTable) -> None:
    """Store a subtree's text as one entry, and give each text node a slot for its slice."""
    text, start = parent.text_content(), 0
    for element, field in _text_nodes(parent):
        if piece := getattr(element, field):
            end = start + len(piece)
            setattr(element, field, f"{{{texts.number(str(text))}:{start}:{end}:{len(text)}}}")
            start = end


def _text_nodes(element: HtmlElement) -> Iterator[tuple[HtmlElement, str]]:
    yield element, "text"
    for child in element:
        yield from _text_nodes(child)
        yield child, "tail"


def _resolve_slot(slot: re.Match[str], texts: Sequence[str]) -> str:
    text = texts[int(slot[1])]
    if slot[2] is None:
        return text
    start, end, length = map(int, slot.groups()[1:])
    if len(text) == length:
        return text[start:end]
    return "" if start else text  # A name was erased, so the first slot gets the whole text.


def _restore_image(image: HtmlElement, pictures: Collection[bytes], root: str, logo: str) -> None:
    picture = image.attrib.pop("data-picture", None)
    if picture and bytes.fromhex(picture) in pictures:
        image.set("src", f"{root}/pictures/{picture}.webp")
    elif picture:
        image.attrib.clear()
        image.tag, image.text = "small", _("This picture is no longer kept.")
    elif logo:
        image.set("src", logo)
    else:
        image.drop_tree()


def _to_html(element: HtmlElement) -> str:
    return str(tostring(element, encoding="unicode", with_tail=False))

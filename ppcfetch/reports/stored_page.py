"""Freeze a client report as HTML for a secret link, and render that snapshot on later visits.

When Ada shares a report, her client must see what she saw, even after an upgrade. So a snapshot has
its own stylesheet and needs no templates. Its text is stored apart from its markup, so that the
database can erase a hidden advertiser name without touching a tag:

    markup:  <li data-rests-on="elm.example event:12">{1}</li>
    texts:   ["Report for Oak", "Elm cut a price"]

`{1}` is a *slot* for `texts[1]`. A partly bold quotation or a multi-line text is stored in one
piece, so that no name is split. Its slots are slices: `{7:4:9:20}` means `texts[7][4:9]`, provided
that the text still has 20 characters.

The format is stored data, and may only be extended. This module reads these parts of it:

- `data-rests-on` lists an element's *dependencies*, the keys of the facts that it relies on. The
  element is dropped once a user removes any of them, or we withdraw one.
- An element with `data-group` is dropped once it contains no `data-rests-on`.
- An `img` has `data-picture` with the hash of an ad's picture, or `data-logo`.
- A URL that begins with a slash is relative to the site's path prefix.

`clause_cuts` describes the markup that serves only to remove withdrawn claims.
"""

import html
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from lxml.html import HtmlElement, document_fromstring, tostring

from ppcfetch.formatting import _

_SLOT_PATTERN = re.compile(r"\{(?P<number>\d+)(?::(?P<start>\d+):(?P<end>\d+):(?P<length>\d+))?\}")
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
        dependencies = set()
        for attribute in _DEPENDENCIES_PATTERN.findall(self.markup):
            dependencies.update(attribute.split())
        return dependencies

    @property
    def pictures(self) -> set[bytes]:
        """The hashes of the pictures of its ads."""
        return set(map(bytes.fromhex, _PICTURE_HASH_PATTERN.findall(self.markup)))

    def read_body(self) -> HtmlElement:
        """Return the `body` element with the texts in their places."""
        return document_fromstring(_fill_slots(self.markup, self.texts)).body

    def with_body(self, body: HtmlElement) -> StoredPage:
        """Return a copy with an edited `read_body`, for `show_page`."""
        # The new markup contains its text, in which a brace could be mistaken for a slot. So each
        # opening brace becomes the slot of a text that is just that brace.
        markup = _to_html(body).replace("{", "{1}")
        title = self.texts[0]
        return StoredPage(markup, [title, "{"])


def store_page(document: str, root: str) -> StoredPage:
    """Convert a rendered HTML document to a snapshot. `root` is the site's path prefix."""
    tree = document_fromstring(document)
    texts = _TextTable()
    title = " ".join(tree.findtext("head/title").split())
    texts.number(title)
    _extract_texts(tree.body, texts)
    for element in tree.body.iterfind(".//*[@href]"):
        element.set("href", element.get("href").removeprefix(root))
    for image in tree.body.iter("img"):
        if picture := _PICTURE_URL_PATTERN.search(image.attrib.pop("src")):
            image.set("data-picture", picture[1])
        else:
            image.set("data-logo", "")
    return StoredPage(_to_html(tree.body), list(texts.numbers))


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


def _resolve_slot(slot: re.Match[str], texts: Sequence[str]) -> str:
    text = texts[int(slot["number"])]
    if slot["start"] is None:
        return text
    start = int(slot["start"])
    if len(text) == int(slot["length"]):
        return text[start : int(slot["end"])]
    # A name was erased, so the slices no longer fit. The first slot gets the whole text.
    if start == 0:
        return text
    return ""


class _TextTable:
    """Assigns a slot number to each distinct text of a page, counting from 0."""

    def __init__(self) -> None:
        self.numbers: dict[str, int] = {}

    def number(self, text: str) -> int:
        return self.numbers.setdefault(text, len(self.numbers))

    def slot(self, text: str) -> str:
        return "{" + str(self.number(text)) + "}"

    def slice_slot(self, text: str, start: int, end: int) -> str:
        return "{" + f"{self.number(text)}:{start}:{end}:{len(text)}" + "}"


def _extract_texts(element: HtmlElement, texts: _TextTable) -> None:
    """Move all text in an element's subtree into `texts`, leaving slots behind."""
    for name, value in element.attrib.items():
        if _TEXT_ATTRIBUTE_PATTERN.fullmatch(name):
            element.set(name, texts.slot(value))

    is_multi_line = len(element.findall("span[@class='typed-line']")) > 1
    is_partly_bold = element.tag == "bdi" and len(element) > 0
    if is_multi_line or is_partly_bold:
        _extract_as_one_text(element, texts)
        return

    element.text = _extract_words(element.text, texts)
    for child in element:
        _extract_texts(child, texts)
        child.tail = _extract_words(child.tail, texts)


def _extract_words(text: str | None, texts: _TextTable) -> str | None:
    """Return a text node with a slot in place of its words, and without indentation."""
    if not text:
        return text
    words = text.strip(_WHITESPACE)
    if not words:
        return _without_indentation(text)
    space_before, _words, space_after = text.partition(words)
    return (
        _without_indentation(space_before) + texts.slot(words) + _without_indentation(space_after)
    )


def _without_indentation(whitespace: str) -> str:
    return "\n" if "\n" in whitespace else whitespace


def _extract_as_one_text(parent: HtmlElement, texts: _TextTable) -> None:
    """Store a subtree's text as one entry, and give each text node a slot for its slice."""
    whole_text = str(parent.text_content())
    position = 0

    def next_slot(piece: str) -> str:
        nonlocal position
        start = position
        position += len(piece)
        return texts.slice_slot(whole_text, start, position)

    def replace_text_nodes(element: HtmlElement) -> None:
        if element.text:
            element.text = next_slot(element.text)
        for child in element:
            replace_text_nodes(child)
            if child.tail:
                child.tail = next_slot(child.tail)

    replace_text_nodes(parent)


def _restore_image(image: HtmlElement, pictures: Collection[bytes], root: str, logo: str) -> None:
    picture = image.attrib.pop("data-picture", None)
    if picture and bytes.fromhex(picture) in pictures:
        image.set("src", f"{root}/pictures/{picture}.webp")
    elif picture:
        image.attrib.clear()
        image.tag = "small"
        image.text = _("This picture is no longer kept.")
    elif logo:
        image.set("src", logo)
    else:
        image.drop_tree()


def _to_html(element: HtmlElement) -> str:
    return str(tostring(element, encoding="unicode", with_tail=False))

"""The page that a secret link keeps: the report as HTML, with the stylesheet of its day.

Later releases change the report's classes, sentences, templates and look, and a stored page needs
none of those. This format is stored data, so it may only be added to:

- All words are in `texts`, where the database can erase a hidden name without touching a tag. The
  markup has `{7}` in place of text 7. A quotation with a bold part, or a typed text of several
  lines, is one text, so that no name is split, and `{7:4:9:20}` stands for its characters 4 to 9
  while it has 20.
- An element with `data-rests-on` goes once a person has removed one of those `grounds`, or we have
  withdrawn one. With `data-shared` it stays until we have withdrawn all its events.
- An element of the class `quotation` has the words that a correction repeats. The first item that
  is left of a `series` loses its `joint`.
- A page without `data-clauses` has grounds only for whole rows, which `page_cuts` shortens.
- An element with `data-group` goes with the last `data-rests-on` inside it.
- An `img` has `data-picture` with the hash of an ad's picture, or `data-logo`.
- An address that begins with a slash lacks the path under which the site runs.
"""

import html
import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from lxml.html import HtmlElement, document_fromstring, tostring

from ppcfetch.words import _

_SLOT = re.compile(r"\{(\d+)(?::(\d+):(\d+):(\d+))?\}")
_GROUNDS = re.compile(r' data-rests-on="([^"]*)"')
_PICTURES = re.compile(r' data-picture="(\w+)"')
_PICTURE_ADDRESS = re.compile(r"/pictures/([0-9a-f]{64})\.webp")
_HAS_WORDS = re.compile(r"alt|title|aria-label|data-(?!rests-on$|group$|shared$|clauses$).*")
"""Attributes."""
_SPACE = " \n"


@dataclass(frozen=True, slots=True)
class StoredPage:
    """A report as its author saw it."""

    markup: str
    """The `body` element."""
    texts: Sequence[str]
    """The first is the page's title."""

    @property
    def grounds(self) -> set[str]:
        """All that any part of the page rests on."""
        return {one for listed in _GROUNDS.findall(self.markup) for one in listed.split()}

    @property
    def pictures(self) -> set[bytes]:
        """The hashes of the pictures of its ads."""
        return set(map(bytes.fromhex, _PICTURES.findall(self.markup)))

    def read_body(self) -> HtmlElement:
        """Return the `body` element with the texts in their places."""
        return document_fromstring(_fill_slots(self.markup, self.texts)).body

    def with_body(self, body: HtmlElement) -> "StoredPage":
        """Return a page for `show_page` from a changed `read_body`. Typed braces make no slots."""
        return StoredPage(_write(body).replace("{", "{1}"), [self.texts[0], "{"])


def store_page(document: str, root: str) -> StoredPage:
    """Return what a link keeps of a whole HTML page. `root` is the path of the site."""
    tree, texts = document_fromstring(document), _Texts()
    texts.slot(" ".join(tree.findtext("head/title").split()))
    _take_words(tree.body, texts)
    for element in tree.body.iterfind(".//*[@href]"):
        element.set("href", element.get("href").removeprefix(root))
    for image in tree.body.iter("img"):
        if picture := _PICTURE_ADDRESS.search(image.attrib.pop("src")):
            image.set("data-picture", picture[1])
        else:
            image.set("data-logo", "")
    return StoredPage(_write(tree.body), list(texts))


def show_page(
    page: StoredPage, *, fallen: Collection[str], pictures: Collection[bytes], root: str, logo: str
) -> str:
    """Return a page's `body` without what rests on `fallen` grounds.

    `pictures` are those that are still kept. `logo` is the address of the author's logo, if any.
    """
    body = document_fromstring(page.markup).body
    drop_fallen(body, fallen)
    for group in body.findall(".//*[@data-group]"):
        if group.find(".//*[@data-rests-on]") is None:
            group.drop_tree()
    for element in body.iter():  # Grounds are our own numbers, and may name a rival that has left.
        element.attrib.pop("data-rests-on", None)
        if element.get("href", "").startswith("/"):
            element.set("href", root + element.get("href"))
    for image in body.findall(".//img"):
        _show_image(image, pictures, root, logo)
    return _fill_slots(_write(body), page.texts)


def drop_fallen(body: HtmlElement, fallen: Collection[str]) -> None:
    """Remove the elements that rest on any of some grounds."""
    for ground in fallen:
        for element in parts_resting_on(body, ground):
            element.drop_tree()


def parts_resting_on(body: HtmlElement, ground: str) -> list[HtmlElement]:
    """Return the elements that name a ground."""
    parts = body.iterfind(".//*[@data-rests-on]")
    return [part for part in parts if ground in grounds_of_part(part)]


def grounds_of_part(part: HtmlElement) -> frozenset[str]:
    """Return the grounds that an element names."""
    return frozenset(part.get("data-rests-on").split())


def _fill_slots(markup: str, texts: Sequence[str]) -> str:
    return _SLOT.sub(lambda slot: html.escape(_text_in(slot, texts)), markup)


class _Texts(dict[str, int]):
    """The different texts of a page, each with its number."""

    def number(self, words: str) -> int:
        return self.setdefault(words, len(self))

    def slot(self, words: str) -> str:
        return f"{{{self.number(words)}}}"

    def replace(self, text: str | None) -> str | None:
        """Return a text node with a slot in place of its words, and without indentation."""
        if not text:
            return text
        words = text.strip(_SPACE)
        if not words:
            return "\n" if "\n" in text else text
        before, _words, after = text.partition(words)
        return f"{self.replace(before)}{self.slot(words)}{self.replace(after)}"


def _take_words(element: HtmlElement, texts: _Texts) -> None:
    for name, value in element.attrib.items():
        if _HAS_WORDS.fullmatch(name):
            element.set(name, texts.slot(value))
    has_lines = len(element.findall("span[@class='typed-line']")) > 1
    if has_lines or (element.tag == "bdi" and len(element)):
        _take_quotation(element, texts)
        return
    element.text = texts.replace(element.text)
    for child in element:
        _take_words(child, texts)
        child.tail = texts.replace(child.tail)


def _take_quotation(quotation: HtmlElement, texts: _Texts) -> None:
    whole, start = quotation.text_content(), 0
    for element, place in _places_of_text(quotation):
        if piece := getattr(element, place):
            end = start + len(piece)
            setattr(element, place, f"{{{texts.number(str(whole))}:{start}:{end}:{len(whole)}}}")
            start = end


def _places_of_text(element: HtmlElement) -> Iterator[tuple[HtmlElement, str]]:
    yield element, "text"
    for child in element:
        yield from _places_of_text(child)
        yield child, "tail"


def _text_in(slot: re.Match[str], texts: Sequence[str]) -> str:
    text = texts[int(slot[1])]
    if slot[2] is None:
        return text
    start, end, length = map(int, slot.groups()[1:])
    if len(text) == length:
        return text[start:end]
    return "" if start else text  # A name was erased, so the first piece stands for all.


def _show_image(image: HtmlElement, pictures: Collection[bytes], root: str, logo: str) -> None:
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


def _write(element: HtmlElement) -> str:
    return str(tostring(element, encoding="unicode", with_tail=False))

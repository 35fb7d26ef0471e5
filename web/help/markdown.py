"""Render a guide's Markdown as HTML, so that the links that work on GitHub work on the site too."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING

from markupsafe import Markup

if TYPE_CHECKING:
    from markdown_it.token import Token

_GUIDE_LINK_PATTERN = re.compile(r"(?P<name>[\w-]+)\.md(?P<fragment>#.*|)")
_PUNCTUATION_PATTERN = re.compile(r"[^\w -]")


@dataclass(frozen=True, slots=True)
class RenderedGuide:
    """A guide's HTML, and the texts of its second-level headings by anchor."""

    html: Markup
    sections: dict[str, str]


def render_markdown(text: str, prefix: str) -> RenderedGuide:
    """Render a guide for a site under the path `prefix`, such as `/ppc`. Raw HTML is escaped."""
    from markdown_it import MarkdownIt  # noqa: PLC0415 - the site starts faster without it

    parser = MarkdownIt("commonmark", {"html": False}).enable(["table", "strikethrough"])
    tokens = parser.parse(text)
    sections = _add_anchors(tokens)
    for token in _with_children(tokens):
        if token.type == "link_open":
            token.attrs["href"] = _site_url(str(token.attrs["href"]), prefix)
        # The content security policy forbids the inline styles that align a table's columns.
        if token.attrs.pop("style", None) == "text-align:right":
            token.attrs["class"] = "num"
    html = _make_scrollable(parser.renderer.render(tokens, parser.options, {}))
    return RenderedGuide(Markup(html), sections)  # noqa: S704 - the parser has escaped the text


def _with_children(tokens: list[Token]) -> Iterator[Token]:
    for token in tokens:
        yield token
        yield from token.children or ()


def _add_anchors(tokens: list[Token]) -> dict[str, str]:
    """Give every heading an ID, and return the texts of the second-level headings by ID."""
    used_anchors: set[str] = set()
    sections = {}
    for opening, content in pairwise(tokens):
        if opening.type != "heading_open":
            continue
        heading = "".join(child.content for child in content.children or ())
        anchor = _github_anchor(heading, used_anchors)
        used_anchors.add(anchor)
        opening.attrs["id"] = anchor
        if opening.tag == "h2":
            sections[anchor] = heading
    return sections


def _github_anchor(heading: str, used_anchors: set[str]) -> str:
    """Turn "What's new?" into `whats-new`, or into `whats-new-1` if that anchor is taken."""
    anchor = stem = _PUNCTUATION_PATTERN.sub("", heading.lower()).replace(" ", "-")
    repeats = 0
    while anchor in used_anchors:
        repeats += 1
        anchor = f"{stem}-{repeats}"
    return anchor


def _site_url(link: str, prefix: str) -> str:
    """Turn `costs.md#plan` into `/help/costs#plan`, and put `prefix` before the site's paths."""
    if match := _GUIDE_LINK_PATTERN.fullmatch(link):
        return f"{prefix}/help/{match['name']}{match['fragment']}"
    return prefix + link if link.startswith("/") else link


def _make_scrollable(html: str) -> str:
    """Let wide tables and code blocks scroll sideways, also with the keyboard."""
    return (
        html.replace("<table>", '<div class="scroll" tabindex="0"><table>')
        .replace("</table>", "</table></div>")
        .replace("<pre>", '<pre class="scroll" tabindex="0">')
    )

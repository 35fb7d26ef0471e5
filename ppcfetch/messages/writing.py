"""Write a notice as plain text, as HTML for mail, and as JSON for webhooks.

All three say the same. The HTML loads nothing and needs no styles of a mail program.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from textwrap import fill, indent

from ppcfetch.mail import render
from ppcfetch.messages import chat
from ppcfetch.messages.notice import News, Notice, Row
from ppcfetch.words import _

WIDTH = 72
MENTIONS = chat.MENTIONS
TEAMS = chat.TEAMS


@dataclass(frozen=True, slots=True)
class Places:
    """Where links lead."""

    site: str
    """The address of the site, without a slash at its end."""
    stop: str
    """The page that stops these messages, which works without signing in."""
    overview: str = "/watch"
    """The path of the page with all domains of the message."""

    @property
    def change(self) -> str:
        """The page where people change their messages."""
        return f"{self.site}/messages"


def write_text(notice: Notice, places: Places) -> str:
    """Return a message as plain text."""
    parts = [_fill(_sentence(notice))]
    if notice.ad:
        said = filter(None, (notice.ad.headline, notice.ad.description))
        parts.append("\n".join(indent(_fill(words, WIDTH - 4), "    ") for words in said))
    parts.append("\n".join(f"{link.words}:\n{places.site}{link.path}" for link in notice.links))
    if notice.rows:
        rows = "\n".join(map(_row_as_text, notice.rows))
        parts.append(f"\n{notice.heading.upper()}\n\n{rows}")
    parts += map(_fill, notice.notes)
    change, stop = _("Change this"), _("Stop these notifications")
    parts.append(f"-- \n{_fill(notice.reason)}\n{change}: {places.change}\n{stop}: {places.stop}")
    return "\n\n".join(filter(None, parts)) + "\n"


def write_html(notice: Notice, places: Places) -> str:
    """Return a message as HTML."""
    return render("notice.html", subject=notice.subject, notice=notice, places=places, _=_)


def write_json(
    notice: Notice, places: Places, host: str, service: chat.Service | None = None
) -> bytes:
    """Return a message as a chat takes it, or with text and data for any other receiver.

    Without a service, the host decides.
    """
    links = [(link.words, f"{places.site}{link.path}") for link in notice.links]
    message = chat.ChatMessage(
        _sentence(notice), [*_lines(notice)], notice.notes, links, places.site + places.overview
    )
    text = [*map(chat.inert, message.paragraphs), *(f"{words}: {url}" for words, url in links)]
    data = {
        "text": "\n".join(text),
        "links": [{"text": words, "url": url} for words, url in links],
        "domains": notice.data,
        **({"findings": notice.findings} if notice.findings else {}),
    }
    return chat.write_body(service or chat.service_of(f"//{host}"), message, data)


def _sentence(notice: Notice) -> str:
    return f"{notice.lead} {notice.name}." if notice.name else notice.lead


def _fill(words: str, width: int = WIDTH) -> str:
    return fill(words, width, break_long_words=False, break_on_hyphens=False)


def _news_as_text(news: News) -> str:
    now = "".join(piece.text for piece in news.pieces if piece.now)
    was = "".join(piece.text for piece in news.pieces if piece.was)
    changed = _(" (was: {})").format(was.strip()) if was != now else ""
    return f"{news.event} {now.strip()}{changed}{news.rest}".strip()


def _row_as_text(row: Row) -> str:
    news = (indent(_fill(_news_as_text(one), WIDTH - 4), "    ") for one in row.news)
    return "\n".join([row.domain.words, *news])


def _lines(notice: Notice) -> Iterator[str]:
    for row in notice.rows:
        yield f"{row.domain.words}: {'; '.join(map(_news_as_text, row.news))}"

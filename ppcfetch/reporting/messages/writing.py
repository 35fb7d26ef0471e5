"""Write a notice as plain text, as HTML for mail, and as JSON for webhooks.

All three say the same. The HTML loads nothing and needs no styles of a mail program.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from textwrap import fill, indent
from typing import Any

from ppcfetch.infrastructure.mail import render
from ppcfetch.reporting.messages import chat
from ppcfetch.reporting.messages.notice import Link, Notice, Row, RunningAds, Section, SharedRow
from ppcfetch.words import _, number

WIDTH = 72
_WHOLE_WORDS: dict[str, Any] = {"break_long_words": False, "break_on_hyphens": False}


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
    parts = [_fill(_sentence(notice)) + _below(notice.evidence)]
    if notice.ad:
        said = filter(None, (notice.ad.headline, notice.ad.description))
        parts.append("\n".join(indent(_fill(words, WIDTH - 4), "    ") for words in said))
    parts.append(_links_as_text(notice.links, places))
    for title, own in groupby(_lines(notice), lambda line: line.heading):
        lines = map(_line_as_text, own)
        parts += [f"\n{title}\n{'=' * min(len(title), WIDTH)}" if title else "", "\n".join(lines)]
    parts.append(_running_as_text(notice))
    parts.append(_links_as_text(_closing_links(notice), places))
    parts += map(_fill, notice.notes)
    change, stop = _("Change this"), _("Stop these notifications")
    parts.append(f"-- \n{_fill(notice.reason)}\n{change}: {places.change}\n{stop}: {places.stop}")
    return "\n\n".join(filter(None, parts)) + "\n"


def write_html(notice: Notice, places: Places) -> str:
    """Return a message as HTML."""
    return render(
        "notice.html",
        subject=notice.subject,
        notice=notice,
        sections=[one for one in map(_after_lead, _sections(notice)) if one.news or one.shared],
        closing_links=_closing_links(notice),
        places=places,
        number=number,
        _=_,
    )


def write_json(
    notice: Notice, places: Places, host: str, service: chat.Service | None = None
) -> bytes:
    """Return a message as a chat takes it, or with text and data for any other receiver.

    Without a service, the host decides.
    """
    every = (*notice.links, *_closing_links(notice))
    links = [(link.words, f"{places.site}{link.path}") for link in every]
    rest = places.site + (notice.path or places.overview)
    message = chat.ChatMessage(_sentence(notice), (), notice.notes, links, rest, _lines(notice))
    text = [*map(chat.inert, message.paragraphs), *(f"{words}: {url}" for words, url in links)]
    data: dict[str, object] = {
        "text": "\n".join(text),
        "links": [{"text": words, "url": url} for words, url in links],
        "domains": notice.data,
        **({"findings": notice.findings} if notice.findings else {}),
        **({"list": notice.subscribed_list} if notice.subscribed_list else {}),
    }
    if notice.more_data:
        api = places.site + notice.more_data["api_url"]
        data["more"] = {**notice.more_data, "url": rest, "api_url": api}
    return chat.write_body(service or chat.service_of(f"//{host}"), message, data)


def _sentence(notice: Notice) -> str:
    sentence = f"{notice.lead} {notice.name}." if notice.name else notice.lead
    return f"[{notice.list_name}] {sentence}" if notice.list_name else sentence


def _fill(words: str, width: int = WIDTH) -> str:
    return fill(words, width, **_WHOLE_WORDS)


def _line_as_text(line: chat.RankedLine) -> str:
    return fill(line.text, WIDTH, subsequent_indent="    ", **_WHOLE_WORDS) + _below(line.evidence)


def _running_as_text(notice: Notice) -> str:
    """Return the table of running ads. The counts come first, so they line up in any font."""
    if not notice.running:
        return ""
    title = _("Running ads, and their average 30 to 59 days ago")
    digits = max(len(count.figure) for count in notice.running)

    def row(one: RunningAds) -> str:
        return fill(
            f"{one.domain.words}: {one.change}" if one.change else one.domain.words,
            WIDTH,
            initial_indent=f"{one.figure:>{digits}}  ",
            subsequent_indent=" " * (digits + 4),
            **_WHOLE_WORDS,
        )

    lists = (
        "\n".join(filter(None, (_fill(heading), *map(row, own))))
        for heading, own in groupby(notice.running, lambda one: one.heading)
    )
    parts = (f"\n{title}\n{'=' * len(title)}", *lists, _fill(notice.more_running))
    return "\n\n".join(filter(None, parts))


def _below(evidence: str) -> str:
    """Return the lines that quote the ads under a sentence."""
    return "\n" + indent(_fill(evidence, WIDTH - 4), "  | ") if evidence else ""


def _closing_links(notice: Notice) -> Sequence[Link]:
    """Return the link to all news, which says how much the notification leaves out."""
    return [Link(notice.more or _("Open your inbox"), notice.path)] if notice.path else []


def _links_as_text(links: Sequence[Link], places: Places) -> str:
    lines = (f"{link.words}:\n{places.site}{link.path}" for link in links)
    return "\n".join(lines).replace("?:\n", "?\n")


def _sections(notice: Notice) -> Sequence[Section]:
    """Return the sections of a notice, also of one that has rows instead."""
    if not notice.rows:
        return notice.sections
    news = (
        replace(one, place=row.domain.words, path=row.domain.path)
        for row in notice.rows
        for one in row.news
    )
    return [Section(notice.heading, tuple(news)), *notice.sections]


def _after_lead(section: Section) -> Section:
    """Return a section without the news that the first sentence and its links stand for."""
    return replace(section, news=tuple(one for one in section.news if one.rank or not one.is_lead))


def _lines(notice: Notice) -> Sequence[chat.RankedLine]:
    """Return what the first sentences do not say."""
    lines = [chat.RankedLine(_row_as_text(row), 0, notice.heading) for row in notice.rows]
    for section in notice.sections:
        lines += [
            chat.RankedLine(
                str(one) if one.is_sentence else f"{one.place}: {one}",
                one.rank,
                section.title,
                one.is_warning,
                one.evidence,
            )
            for one in section.news
            if not one.is_lead
        ]
        lines += [
            chat.RankedLine(_shared_as_text(row), row.rank, section.title) for row in section.shared
        ]
    return lines


def _row_as_text(row: Row) -> str:
    return f"{row.domain.words}: {'; '.join(map(str, row.news))}"


def _shared_as_text(row: SharedRow) -> str:
    return f"{row.label}: {'; '.join(link.words for link in row.links)}"

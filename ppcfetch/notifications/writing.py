"""Render a notification's content (a `Notice`) as plain text, e-mail HTML or webhook JSON.

`delivery` calls these functions just before sending. All formats carry the same news: the opening
sentence (the *lead*), then a section per domain list. The HTML loads no external resources and does
not depend on the mail client's styles.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from textwrap import fill, indent
from typing import Any

from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.mail import render
from ppcfetch.notifications import chat
from ppcfetch.notifications.notice import (
    Notice,
    NoticeLink,
    NoticeRow,
    NoticeSection,
    RunningAdsRow,
    SharedRow,
)

WIDTH = 72
_WRAP_OPTIONS: dict[str, Any] = {"break_long_words": False, "break_on_hyphens": False}


@dataclass(frozen=True, slots=True)
class NoticeUrls:
    """The URLs that a notification links to."""

    site: str
    """The site's base URL, without a trailing slash."""
    stop: str
    """The unsubscribe URL, which works without signing in."""
    overview: str = "/watch"
    """The path of the page that lists all the subscription's domains."""

    @property
    def change(self) -> str:
        """The URL of the notification settings."""
        return f"{self.site}/messages"


def write_text(notice: Notice, urls: NoticeUrls) -> str:
    """Return the plain-text body of the e-mail."""
    parts = [_wrap(_lead_sentence(notice)) + _quote_block(notice.evidence)]
    if notice.ad:
        ad_texts = filter(None, (notice.ad.headline, notice.ad.description))
        parts.append("\n".join(indent(_wrap(text, WIDTH - 4), "    ") for text in ad_texts))
    parts.append(_links_as_text(notice.links, urls))
    for title, section_lines in groupby(_body_lines(notice), lambda line: line.heading):
        lines = map(_line_as_text, section_lines)
        parts += [f"\n{title}\n{'=' * min(len(title), WIDTH)}" if title else "", "\n".join(lines)]
    parts.append(_running_ads_as_text(notice))
    parts.append(_links_as_text(_closing_links(notice), urls))
    parts += map(_wrap, notice.notes)
    change, stop = _("Change this"), _("Stop these notifications")
    parts.append(f"-- \n{_wrap(notice.reason)}\n{change}: {urls.change}\n{stop}: {urls.stop}")
    return "\n\n".join(filter(None, parts)) + "\n"


def write_html(notice: Notice, urls: NoticeUrls) -> str:
    """Return the HTML body of the e-mail."""
    return render(
        "notice.html",
        subject=notice.marked(notice.subject),
        notice=notice,
        sections=[
            section
            for section in map(_without_lead, _sections(notice))
            if section.news or section.shared
        ],
        closing_links=_closing_links(notice),
        places=urls,
        number=number,
        _=_,
    )


def write_json(
    notice: Notice, urls: NoticeUrls, host: str, service: chat.Service | None = None
) -> bytes:
    """Return a webhook's body: a chat service's own format, or else text plus structured data.

    If `service` is None, it is detected from `host`.
    """
    all_links = (*notice.links, *_closing_links(notice))
    links = [(link.words, f"{urls.site}{link.path}") for link in all_links]
    more_url = urls.site + (notice.path or urls.overview)
    message = chat.ChatMessage(
        _lead_sentence(notice),
        notes=notice.notes,
        links=links,
        rest=more_url,
        ranked=_body_lines(notice),
    )
    text = [*map(chat.neutralise, message.paragraphs), *(f"{label}: {url}" for label, url in links)]
    data: dict[str, object] = {
        "text": "\n".join(text),
        "links": [{"text": label, "url": url} for label, url in links],
        "is_test": notice.is_test,
        "domains": notice.data,
    }
    if notice.findings:
        data["findings"] = notice.findings
    if notice.subscribed_list:
        data["list"] = notice.subscribed_list
    if notice.more_data:
        api_url = urls.site + notice.more_data["api_url"]
        data["more"] = {**notice.more_data, "url": more_url, "api_url": api_url}
    return chat.write_body(service or chat.service_of(f"//{host}"), message, data)


def _lead_sentence(notice: Notice) -> str:
    sentence = f"{notice.lead} {notice.name}." if notice.name else notice.lead
    if notice.list_name:
        sentence = f"[{notice.list_name}] {sentence}"
    return notice.marked(sentence)


def _wrap(text: str, width: int = WIDTH) -> str:
    return fill(text, width, **_WRAP_OPTIONS)


def _line_as_text(line: chat.RankedLine) -> str:
    wrapped = fill(line.text, WIDTH, subsequent_indent="    ", **_WRAP_OPTIONS)
    return wrapped + _quote_block(line.evidence)


def _running_ads_as_text(notice: Notice) -> str:
    """Return the table of running ads. The counts come first, so they line up in any font."""
    if not notice.running:
        return ""
    title = _("Running ads, and their average 30 to 59 days ago")
    count_width = max(len(row.figure) for row in notice.running)

    def format_row(row: RunningAdsRow) -> str:
        return fill(
            f"{row.domain.words}: {row.change}" if row.change else row.domain.words,
            WIDTH,
            initial_indent=f"{row.figure:>{count_width}}  ",
            subsequent_indent=" " * (count_width + 4),
            **_WRAP_OPTIONS,
        )

    lists = (
        "\n".join(filter(None, (_wrap(heading), *map(format_row, rows))))
        for heading, rows in groupby(notice.running, lambda row: row.heading)
    )
    parts = (f"\n{title}\n{'=' * len(title)}", *lists, _wrap(notice.more_running))
    return "\n\n".join(filter(None, parts))


def _quote_block(evidence: str) -> str:
    """Format quoted ad text as an indented block to append to a sentence."""
    return "\n" + indent(_wrap(evidence, WIDTH - 4), "  | ") if evidence else ""


def _closing_links(notice: Notice) -> Sequence[NoticeLink]:
    """Return the link to the inbox, if any. Its label counts the omitted updates."""
    return [NoticeLink(notice.more or _("Open your inbox"), notice.path)] if notice.path else []


def _links_as_text(links: Sequence[NoticeLink], urls: NoticeUrls) -> str:
    lines = (f"{link.words}:\n{urls.site}{link.path}" for link in links)
    return "\n".join(lines).replace("?:\n", "?\n")


def _sections(notice: Notice) -> Sequence[NoticeSection]:
    """Return the notice's sections, converting any ungrouped `rows` into a first section."""
    if not notice.rows:
        return notice.sections
    news = (
        replace(entry, place=row.domain.words, path=row.domain.path)
        for row in notice.rows
        for entry in row.news
    )
    return [NoticeSection(notice.heading, tuple(news)), *notice.sections]


def _without_lead(section: NoticeSection) -> NoticeSection:
    """Remove the top entry (rank 0) if the lead and its links already cover it."""
    return replace(
        section, news=tuple(entry for entry in section.news if entry.rank or not entry.is_lead)
    )


def _body_lines(notice: Notice) -> Sequence[chat.RankedLine]:
    """Return the news as lines for plain text and chats, without the entries in the lead."""
    lines = [chat.RankedLine(_row_as_text(row), 0, notice.heading) for row in notice.rows]
    for section in notice.sections:
        lines += [
            chat.RankedLine(
                str(entry) if entry.is_sentence else f"{entry.place}: {entry}",
                entry.rank,
                section.title,
                entry.is_warning,
                entry.evidence,
            )
            for entry in section.news
            if not entry.is_lead
        ]
        lines += [
            chat.RankedLine(_shared_as_text(row), row.rank, section.title) for row in section.shared
        ]
    return lines


def _row_as_text(row: NoticeRow) -> str:
    return f"{row.domain.words}: {'; '.join(map(str, row.news))}"


def _shared_as_text(row: SharedRow) -> str:
    return f"{row.label}: {'; '.join(link.words for link in row.links)}"

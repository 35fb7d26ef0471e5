"""Render a notification's content (a `Notice`) as plain text, e-mail HTML or webhook JSON.

`delivery` calls these functions just before sending. All formats carry the same news: the opening
sentence (the *lead*), then a section per domain list. The HTML loads no external resources and does
not depend on the mail client's styles.

A notice that an older release stored in a job has `rows` instead of sections, one for each domain.
It must still be rendered, so its rows come before any sections.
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
    NoticeSection,
    RunningAdsRow,
)

WIDTH = 72
_INDENT = "    "
_INDENTED_WIDTH = WIDTH - len(_INDENT)
_WRAP_OPTIONS: dict[str, Any] = {"break_long_words": False, "break_on_hyphens": False}


@dataclass(frozen=True, slots=True)
class NoticeUrls:
    """The URLs that a notification links to."""

    site: str
    """The site's base URL, without a trailing slash."""
    stop: str
    overview: str = "/watch"
    """The path of the page that lists all the subscription's domains."""

    @property
    def change(self) -> str:
        """The URL of the notification settings."""
        return f"{self.site}/messages"


def write_text(notice: Notice, urls: NoticeUrls) -> str:
    """Return the plain-text body of the e-mail."""
    paragraphs = [_wrap(_lead_sentence(notice)) + _quote_block(notice.evidence)]
    if notice.ad:
        ad_lines = []
        if notice.ad.advertiser:
            ad_lines.append(_wrap(_("Ad by {}:").format(notice.ad.advertiser)))
        for text in (notice.ad.headline, notice.ad.description):
            if text:
                ad_lines.append(indent(_wrap(text, _INDENTED_WIDTH), _INDENT))
        paragraphs.append("\n".join(ad_lines))
    paragraphs.append(_links_as_text(notice.links, urls))

    for heading, lines in groupby(_body_lines(notice), lambda line: line.heading):
        if heading:
            underline = "=" * min(len(heading), WIDTH)
            paragraphs.append(f"\n{heading}\n{underline}")
        paragraphs.append("\n".join(_line_as_text(line) for line in lines))
    paragraphs += _reports_as_paragraphs(notice, urls)
    paragraphs += _running_ads_as_paragraphs(notice)
    paragraphs.append(_links_as_text(_closing_links(notice), urls))
    paragraphs += [_wrap(note) for note in notice.notes]

    change, stop = _("Change this"), _("Stop these notifications")
    paragraphs.append(f"-- \n{_wrap(notice.reason)}\n{change}: {urls.change}\n{stop}: {urls.stop}")
    return "\n\n".join(paragraph for paragraph in paragraphs if paragraph) + "\n"


def write_html(notice: Notice, urls: NoticeUrls) -> str:
    """Return the HTML body of the e-mail."""
    return render(
        "notice.html",
        subject=notice.marked(notice.subject),
        notice=notice,
        sections=_html_sections(notice),
        closing_links=_closing_links(notice),
        urls=urls,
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
        more_url=more_url,
        ranked=_body_lines(notice),
    )
    text_lines = [chat.neutralise(paragraph) for paragraph in message.paragraphs]
    text_lines += [f"{label}: {url}" for label, url in links]
    data: dict[str, object] = {
        "text": "\n".join(text_lines),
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
    sentence = notice.lead
    if notice.name:
        sentence += f" {notice.name}."
    if notice.list_name:
        sentence = f"[{notice.list_name}] {sentence}"
    return notice.marked(sentence)


def _wrap(text: str, width: int = WIDTH) -> str:
    return fill(text, width, **_WRAP_OPTIONS)


def _line_as_text(line: chat.RankedLine) -> str:
    wrapped = fill(line.text, WIDTH, subsequent_indent=_INDENT, **_WRAP_OPTIONS)
    return wrapped + _quote_block(line.evidence)


def _reports_as_paragraphs(notice: Notice, urls: NoticeUrls) -> list[str]:
    if not notice.reports:
        return []
    title = _("Client reports to read and send")
    paragraphs = [f"\n{title}\n{'=' * len(title)}"]
    for row in notice.reports:
        client = _wrap(f"{row.client} ({row.list_name})")
        paragraphs.append(f"{client}\n{_links_as_text(row.links, urls)}")
    if notice.more_reports:
        paragraphs.append(_links_as_text([notice.more_reports], urls))
    return paragraphs


def _running_ads_as_paragraphs(notice: Notice) -> list[str]:
    """Return the table of running ads. The counts come first, so they line up in any font."""
    if not notice.running:
        return []
    title = _("Running ads, and their average 30 to 59 days ago")
    underline = "=" * len(title)
    paragraphs = [f"\n{title}\n{underline}"]
    count_width = max(len(row.figure) for row in notice.running)
    for heading, rows in groupby(notice.running, lambda row: row.heading):
        lines = [_wrap(heading)]
        lines += [_running_row_as_text(row, count_width) for row in rows]
        paragraphs.append("\n".join(line for line in lines if line))
    paragraphs.append(_wrap(notice.more_running))
    return paragraphs


def _running_row_as_text(row: RunningAdsRow, count_width: int) -> str:
    text = row.domain.words
    if row.change:
        text += f": {row.change}"
    return fill(
        text,
        WIDTH,
        initial_indent=f"{row.figure:>{count_width}}  ",
        subsequent_indent=" " * count_width + _INDENT,
        **_WRAP_OPTIONS,
    )


def _quote_block(evidence: str) -> str:
    if not evidence:
        return ""
    return "\n" + indent(_wrap(evidence, _INDENTED_WIDTH), "  | ")


def _closing_links(notice: Notice) -> Sequence[NoticeLink]:
    """Return the link to the inbox, if any. Its label counts the omitted updates."""
    if not notice.path:
        return []
    return [NoticeLink(notice.more or _("Open your inbox"), notice.path)]


def _links_as_text(links: Sequence[NoticeLink], urls: NoticeUrls) -> str:
    lines = []
    for link in links:
        label = link.words
        if not label.endswith("?"):  # "Whose account is it?" needs no colon.
            label += ":"
        lines += [label, f"{urls.site}{link.path}"]
    return "\n".join(lines)


def _html_sections(notice: Notice) -> list[NoticeSection]:
    """Return the sections to show below the lead in HTML, without any that would be empty."""
    sections = list(notice.sections)
    if notice.rows:
        sections.insert(0, _legacy_section(notice))

    shown = []
    for section in sections:
        # The opening may have two sentences, but its links are only for the first (rank 0).
        # So HTML, whose entries are links, repeats the second. Plain text repeats neither.
        news = tuple(entry for entry in section.news if not (entry.is_lead and entry.rank == 0))
        if news or section.shared:
            shown.append(replace(section, news=news))
    return shown


def _legacy_section(notice: Notice) -> NoticeSection:
    entries = []
    for row in notice.rows:
        for entry in row.news:
            entries.append(replace(entry, place=row.domain.words, path=row.domain.path))
    return NoticeSection(notice.heading, tuple(entries))


def _legacy_lines(notice: Notice) -> list[chat.RankedLine]:
    lines = []
    for row in notice.rows:
        news = "; ".join(str(entry) for entry in row.news)
        lines.append(chat.RankedLine(f"{row.domain.words}: {news}", rank=0, heading=notice.heading))
    return lines


def _body_lines(notice: Notice) -> Sequence[chat.RankedLine]:
    """Return the news as lines for plain text and chats, without any entry that is in the lead."""
    lines = _legacy_lines(notice)
    for section in notice.sections:
        for entry in section.news:
            if entry.is_lead:
                continue
            text = str(entry)
            if not entry.is_sentence:  # Only a sentence names the company itself.
                text = f"{entry.place}: {text}"  # `place` is the domain's display name.
            lines.append(
                chat.RankedLine(text, entry.rank, section.title, entry.is_warning, entry.evidence)
            )
        for shared in section.shared:
            names = "; ".join(link.words for link in shared.links)
            lines.append(chat.RankedLine(f"{shared.label}: {names}", shared.rank, section.title))
    return lines

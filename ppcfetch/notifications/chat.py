"""Format a notification as the webhook payload for Slack, Teams and other chat services.

`write_body` drops the least important lines until the payload fits the service's size limit. Ad
text and advertiser names are untrusted, so mentions, links and markup in them are neutralised.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import lru_cache
from html import escape
from itertools import groupby
from typing import Any
from urllib.parse import urlsplit

from ppcfetch.formatting import plural, sanitise_text, shorten

TEAMS_HOSTS = (
    ".logic.azure.com",
    ".api.powerplatform.com",
    ".logic.azure.us",
    ".powerplatform.microsoft.us",
    ".api.appsplatform.us",
)
"""Host suffixes of Teams workflows, including the US government's. Workflows show only cards."""
_TEAMS_CONNECTORS = (".webhook.office.com", ".webhook.office365.us")
SAFE_BRACKETS = str.maketrans("<>", "\u2039\u203a")
"""Replaces angle brackets, so that an untrusted name such as <!channel> cannot ping everybody."""

MAX_LEAD_LENGTH = 450
"""The opening sentence fits a Discord message, even if escaping doubles its length."""
MAX_LINE_LENGTH = 1400
"""A line fits a Slack block, even if escaping doubles its length."""
DISCORD_CHARACTERS = 2000
MATTERMOST_CHARACTERS = 16_383
GOOGLE_CHAT_CHARACTERS = 4000
"""Stays well below Google Chat's limit of 32,000 bytes in any alphabet."""
SLACK_BLOCKS, SLACK_BYTES = 50, 12_000
TEAMS_BYTES, TEAMS_CARD_BYTES = 28_000, 20_000
"""The card's limit is lower because the 28 KB include what Teams adds to a card."""
SUPPRESS_EMBEDS = 1 << 2  # Discord's flag that turns off link previews.

_CACHE_SIZE = 512
"""Escaped lines are cached, because a message is rendered again after each dropped line."""
_ZERO_WIDTH_SPACE = "\u200b"
_MENTION_OR_LINK_PATTERN = re.compile(
    r"(?<=@)(?=\w)"  # @here
    r"|(?<=\])(?=[(:\[])"  # Markdown's [label](url), [label]: url and [label][reference]
    r"|(?<=:)(?=//)"  # https://oak.example
    r"|(?<=www)(?=\.)",  # www.oak.example
    re.IGNORECASE,
)
"""Matches the position at which a zero-width space breaks a mention or link."""
_SYMBOL_PATTERN = re.compile(r"[^\w \u2068\u2069]")
# Matches Markdown's special characters, and list markers such as a leading "-" or the dot of "1. ".
_MARKDOWN_PATTERN = re.compile(r"[\\*_~`|\[\]#&$]|\A[-+]|(?<=\d)[.)](?= )")
_LOOKALIKES = str.maketrans("*_~`", "\u2217\uff3f\u223c\u02cb")
"""Google Chat cannot escape its markup characters, so similar characters replace them."""

type _Json = dict[str, Any]


class Service(StrEnum):
    """The kind of webhook receiver. A URL fragment such as `#slack` overrides the detection."""

    SLACK = "slack"
    TEAMS = "teams"
    DISCORD = "discord"
    GOOGLE_CHAT = "google-chat"
    MATTERMOST = "mattermost"
    OTHER = "json"


_TEAMS_HOST_PATTERN = "|".join(re.escape(host) for host in TEAMS_HOSTS + _TEAMS_CONNECTORS)
_URL_PATTERNS = {
    Service.SLACK: [r"hooks\.slack(-gov)?\.com/(services/.*)?", r".*/services/T\w+/B\w+/\w+"],
    Service.TEAMS: [rf"[^/]*({_TEAMS_HOST_PATTERN})/.*"],
    Service.DISCORD: [
        r"(\w+\.)?discord(app)?\.com/(?!.*/slack\Z).*",  # Unless the path ends in "/slack".
        r".*/api/(v\d+/)?webhooks/\d{17,}/[\w-]+",
    ],
    Service.GOOGLE_CHAT: [r"chat\.googleapis\.com/.*", r".*/v1/spaces/[\w-]+/messages"],
    Service.MATTERMOST: [r".*/hooks/[a-z0-9]{26}"],
}
"""Patterns for "host/path". The path alone identifies a self-hosted or proxied service."""


@dataclass(frozen=True, slots=True)
class RankedLine:
    """A line under a heading. Rank 0 is the most important, and the last to be left out."""

    text: str
    rank: int
    heading: str = ""
    is_warning: bool = False
    evidence: str = ""
    """A supporting quotation from the ads, shown only in e-mails."""


@dataclass(frozen=True, slots=True)
class ChatMessage:
    """A chat message: untrusted plain text that opens with the `lead`, and trusted links."""

    lead: str
    lines: Sequence[str] = ()
    """Lines without a rank of their own. They count as rank 0, and are dropped from the end."""
    notes: Sequence[str] = ()
    links: Sequence[tuple[str, str]] = ()
    more_url: str = ""
    """The URL of a page that shows the dropped lines."""
    ranked: Sequence[RankedLine] = ()
    """Shown after `lines`. Warnings among them are dropped only after the notes."""

    @property
    def paragraphs(self) -> Sequence[str]:
        """All text in display order, including headings."""
        grouped = []
        for heading, lines in groupby(self.ranked, lambda line: line.heading):
            if heading:
                grouped.append(f"{heading}:")
            grouped += [line.text for line in lines]
        return [self.lead, *self.lines, *grouped, *self.notes]


def service_of(url: str) -> Service:
    """Detect the chat service from a webhook's URL; `Service.OTHER` if none matches."""
    parts = urlsplit(url)
    if parts.fragment in set(Service):
        return Service(parts.fragment)
    host_and_path = f"{parts.hostname}/{parts.path.strip('/')}"
    for service, patterns in _URL_PATTERNS.items():
        if any(re.fullmatch(pattern, host_and_path) for pattern in patterns):
            return service
    return Service.OTHER


def write_body(service: Service, message: ChatMessage, data: Mapping[str, object]) -> bytes:
    """Return the JSON body: `message` shortened to fit a chat, or `data` for other receivers."""
    if service is Service.OTHER:
        return _encode_json(data)
    payload: _Json = {}
    for shorter in _shorter_versions(message):
        payload, fits = _PAYLOAD_BUILDERS[service](shorter)
        if fits:
            break
    # A Teams workflow may process the structured data, so include it if it fits.
    if service is Service.TEAMS:
        with_data = _encode_json({**data, **payload})
        if len(with_data) <= TEAMS_BYTES:
            return with_data
    return _encode_json(payload)


def neutralise(text: str) -> str:
    """Return similar-looking text in which chat mentions and link markup have no effect."""
    return _neutralise_cached(text)


@lru_cache(_CACHE_SIZE)
def _neutralise_cached(text: str) -> str:
    return _MENTION_OR_LINK_PATTERN.sub(_ZERO_WIDTH_SPACE, text.translate(SAFE_BRACKETS))


def _shorter_versions(message: ChatMessage) -> Iterator[ChatMessage]:
    lead = _clean_line(message.lead, MAX_LEAD_LENGTH)
    lines = [RankedLine(_clean_line(text), rank=0) for text in message.lines]
    lines += [replace(line, text=_clean_line(line.text)) for line in message.ranked]
    notes = [_clean_line(note) for note in message.notes]
    whole = replace(message, lead=lead, lines=(), ranked=tuple(lines), notes=tuple(notes))
    yield whole

    dropped_count = dropped_warnings = 0
    while lines or notes:
        # Drop the least important line. Notes are kept longer, but they go before any warning.
        line = _least_important(lines)
        if line is None or (line.is_warning and notes):
            notes.pop()
        else:
            lines = [other for other in lines if other is not line]
            if line.is_warning:
                dropped_warnings += 1
        dropped_count += 1

        label = plural(dropped_count, "{} more line did not fit", "{} more lines did not fit")
        if dropped_warnings:
            label += plural(dropped_warnings, ", with {} warning", ", with {} warnings")
        links = [*message.links, (label, message.more_url)]
        yield replace(whole, ranked=tuple(lines), notes=tuple(notes), links=links)
    yield ChatMessage(lead)


def _least_important(lines: Sequence[RankedLine]) -> RankedLine | None:
    """Return the line with the largest `rank` number; the last of them if there are several."""
    return max(reversed(lines), key=lambda line: line.rank, default=None)


def _clean_line(text: str, max_length: int = MAX_LINE_LENGTH) -> str:
    """Return one truncated line without control characters, except Unicode bidi isolates."""
    visible = _SYMBOL_PATTERN.sub(lambda match: sanitise_text(match[0]), " ".join(text.split()))
    return shorten(visible, max_length) or "…"


def _slack_payload(message: ChatMessage) -> tuple[_Json, bool]:
    texts: list[_Json] = [
        {"type": "plain_text", "text": neutralise(line), "emoji": False}
        for line in message.paragraphs
    ]
    if message.links:
        links = (f"<{escape(url)}|{escape(label, quote=False)}>" for label, url in message.links)
        texts.append({"type": "mrkdwn", "text": " · ".join(links), "verbatim": True})
    payload = {
        "text": escape(neutralise(message.lead), quote=False),
        "mrkdwn": False,
        "unfurl_links": False,
        "blocks": [{"type": "section", "text": text} for text in texts],
    }
    return payload, len(texts) <= SLACK_BLOCKS and len(_encode_json(payload)) <= SLACK_BYTES


def _teams_payload(message: ChatMessage) -> tuple[_Json, bool]:
    """Build an Adaptive Card. Its TextRun elements ignore markup, so untrusted text is safe."""
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [
            {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": neutralise(line)}]}
            for line in message.paragraphs
        ],
        "actions": [
            {"type": "Action.OpenUrl", "title": label, "url": url} for label, url in message.links
        ],
    }
    attachment = {
        "contentType": "application/vnd.microsoft.card.adaptive",
        "contentUrl": None,  # Microsoft's format has this key, and a workflow may insist on it.
        "content": card,
    }
    payload = {"type": "message", "attachments": [attachment]}
    return payload, len(json.dumps(payload)) <= TEAMS_CARD_BYTES


def _discord_payload(message: ChatMessage) -> tuple[_Json, bool]:
    text = _render_markdown(message)
    payload = {"content": text, "allowed_mentions": {"parse": []}, "flags": SUPPRESS_EMBEDS}
    return payload, len(text.encode("utf-16-le")) // 2 <= DISCORD_CHARACTERS


def _mattermost_payload(message: ChatMessage) -> tuple[_Json, bool]:
    text = _render_markdown(message)
    return {"text": text}, len(text) <= MATTERMOST_CHARACTERS


def _google_chat_payload(message: ChatMessage) -> tuple[_Json, bool]:
    lines = [_escape_google_chat(paragraph) for paragraph in message.paragraphs]
    lines += [f"<{url}|{neutralise(label)}>" for label, url in message.links]
    text = "\n".join(lines)
    return {"text": text}, len(text) <= GOOGLE_CHAT_CHARACTERS


@lru_cache(_CACHE_SIZE)
def _escape_google_chat(text: str) -> str:
    return neutralise(text).translate(_LOOKALIKES)


@lru_cache(_CACHE_SIZE)
def _escape_markdown(text: str) -> str:
    return _MARKDOWN_PATTERN.sub(r"\\\g<0>", neutralise(text))


def _render_markdown(message: ChatMessage) -> str:
    lines = [_escape_markdown(paragraph) for paragraph in message.paragraphs]
    lines += [f"[{_escape_markdown(label)}]({url})" for label, url in message.links]
    return "\n".join(lines)


def _encode_json(payload: Mapping[str, object]) -> bytes:
    return json.dumps(payload, ensure_ascii=False).encode(errors="replace")


_PAYLOAD_BUILDERS: Mapping[Service, Callable[[ChatMessage], tuple[_Json, bool]]] = {
    Service.SLACK: _slack_payload,
    Service.TEAMS: _teams_payload,
    Service.DISCORD: _discord_payload,
    Service.GOOGLE_CHAT: _google_chat_payload,
    Service.MATTERMOST: _mattermost_payload,
}
"""Each builder returns (payload, whether it fits the service's size limit)."""

"""The JSON that each chat service takes: its shape, its size, and text that stays text."""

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

from ppcfetch.words import plain, plural, shorten

TEAMS = (
    ".logic.azure.com",
    ".api.powerplatform.com",
    ".logic.azure.us",
    ".powerplatform.microsoft.us",
    ".api.appsplatform.us",
)
"""Where workflows of Microsoft Teams listen, also for the US government. They only show cards."""
_CONNECTORS = (".webhook.office.com", ".webhook.office365.us")
MENTIONS = str.maketrans("<>", "\u2039\u203a")
"""In chats, names of strangers must not call everybody: <!channel>."""

MAX_LEAD_LENGTH, MAX_LINE_LENGTH = 450, 1400
"""Even if every character counts twice, a lead fits Discord and a line a block of Slack."""
DISCORD_CHARACTERS = 2000
MATTERMOST_CHARACTERS = 16_383
GOOGLE_CHAT_CHARACTERS = 4000
"""Far less than its 32,000 bytes in any script."""
SLACK_BLOCKS, SLACK_BYTES = 50, 12_000
TEAMS_BYTES, TEAMS_CARD_BYTES = 28_000, 20_000
"""Its limit of 28 KB includes what Teams adds to a card."""
SUPPRESS_EMBEDS = 1 << 2

_KEPT_LINES = 512
"""Each line is escaped once, however often a message must be shortened until it fits."""
_GAP = "\u200b"
_ACTIVE = re.compile(r"(?<=@)(?=\w)|(?<=\])(?=[(:\[])|(?<=:)(?=//)|(?<=www)(?=\.)", re.IGNORECASE)
"""Places in mentions and links where a gap without width ends their effect."""
_CONTROLS = re.compile(r"[^\w \u2068\u2069]")
_MARKDOWN = re.compile(r"[\\*_~`|\[\]#&$]|\A[-+]|(?<=\d)[.)](?= )")
_LOOKALIKES = str.maketrans("*_~`", "\u2217\uff3f\u223c\u02cb")
"""Google Chat has no way to escape these."""

_Json = dict[str, Any]


class Service(StrEnum):
    """Who receives a webhook. Its value after # at the end of an address chooses it."""

    SLACK = "slack"
    TEAMS = "teams"
    DISCORD = "discord"
    GOOGLE_CHAT = "google-chat"
    MATTERMOST = "mattermost"
    OTHER = "json"


_ADDRESSES = {
    Service.SLACK: r"hooks\.slack(-gov)?\.com/(services/.*)?|.*/services/T\w+/B\w+/\w+",
    Service.TEAMS: rf"[^/]*({'|'.join(map(re.escape, TEAMS + _CONNECTORS))})/.*",
    Service.DISCORD: (
        r"(\w+\.)?discord(app)?\.com/(?!.*/slack\Z).*|.*/api/(v\d+/)?webhooks/\d{17,}/[\w-]+"
    ),
    Service.GOOGLE_CHAT: r"chat\.googleapis\.com/.*|.*/v1/spaces/[\w-]+/messages",
    Service.MATTERMOST: r".*/hooks/[a-z0-9]{26}",
}
"""Host and path. The path alone is enough for a server of one's own, or behind a relay."""


@dataclass(frozen=True, slots=True)
class RankedLine:
    """A line under a heading. If a message is too long, the highest `rank` is left out first."""

    text: str
    rank: int
    heading: str = ""
    is_warning: bool = False
    evidence: str = ""
    """Only mail has room for it."""


@dataclass(frozen=True, slots=True)
class ChatMessage:
    """Plain text, of which strangers may have written any part, and links of our own."""

    lead: str
    lines: Sequence[str] = ()
    """The first to be left out, from their end."""
    notes: Sequence[str] = ()
    links: Sequence[tuple[str, str]] = ()
    """Words and address."""
    rest: str = ""
    """The address of a page with what is left out."""
    ranked: Sequence[RankedLine] = ()
    """They follow `lines`. Warnings among them are kept even longer than the notes."""

    @property
    def paragraphs(self) -> Sequence[str]:
        """All text in its order."""
        grouped = []
        for heading, own in groupby(self.ranked, lambda line: line.heading):
            grouped += [f"{heading}:"] if heading else []
            grouped += [line.text for line in own]
        return [self.lead, *self.lines, *grouped, *self.notes]


def service_of(url: str) -> Service:
    """Return who listens at an address."""
    parts = urlsplit(url)
    if parts.fragment in set(Service):
        return Service(parts.fragment)
    place = f"{parts.hostname}/{parts.path.strip('/')}"
    found = (service for service, pattern in _ADDRESSES.items() if re.fullmatch(pattern, place))
    return next(found, Service.OTHER)


def write_body(service: Service, message: ChatMessage, data: Mapping[str, object]) -> bytes:
    """Return as much of the message as a chat takes; for any other receiver, the data."""
    if service is Service.OTHER:
        return _encoded(data)
    written: _Json = {}
    for shorter in _shortened(message):
        written, fits = _WRITERS[service](shorter)
        if fits:
            break
    # A workflow may be a program that reads the data.
    if service is Service.TEAMS and len(both := _encoded({**data, **written})) <= TEAMS_BYTES:
        return both
    return _encoded(written)


def inert(text: str) -> str:
    """Return text that reads the same, but mentions nobody and has no link markup."""
    return _inert(text)


@lru_cache(_KEPT_LINES)
def _inert(text: str) -> str:
    return _ACTIVE.sub(_GAP, text.translate(MENTIONS))


def _shortened(message: ChatMessage) -> Iterator[ChatMessage]:
    """Yield the message, then ever shorter ones that say how much they leave out."""
    lead = _line(message.lead, MAX_LEAD_LENGTH)
    ranked = [
        *(RankedLine(_line(text), rank=0) for text in message.lines),
        *(replace(line, text=_line(line.text)) for line in message.ranked),
    ]
    notes = [_line(note) for note in message.notes]
    shorter = replace(message, lead=lead, lines=(), ranked=ranked, notes=notes)
    yield shorter
    warnings = sum(line.is_warning for line in ranked)
    for missing in range(1, len(ranked) + len(notes) + 1):
        more = plural(missing, "{} more line did not fit", "{} more lines did not fit")
        shorter = _without_last(shorter)
        if lost := warnings - sum(line.is_warning for line in shorter.ranked):
            more += plural(lost, ", with {} warning", ", with {} warnings")
        shorter = replace(shorter, links=[*message.links, (more, message.rest)])
        yield shorter
    yield ChatMessage(lead)


def _without_last(message: ChatMessage) -> ChatMessage:
    """Return a message without its least important line."""
    last = max(reversed(message.ranked), key=lambda line: line.rank, default=None)
    if last is None or (last.is_warning and message.notes):
        return replace(message, notes=message.notes[:-1])
    return replace(message, ranked=[line for line in message.ranked if line is not last])


def _line(text: str, longest: int = MAX_LINE_LENGTH) -> str:
    """Return one line without control characters, except those that isolate a name."""
    visible = _CONTROLS.sub(lambda found: plain(found[0]), " ".join(text.split()))
    return shorten(visible, longest) or "…"


def _slack(message: ChatMessage) -> tuple[_Json, bool]:
    texts: list[_Json] = [
        {"type": "plain_text", "text": inert(one), "emoji": False} for one in message.paragraphs
    ]
    if message.links:
        links = (f"<{escape(url)}|{escape(words, quote=False)}>" for words, url in message.links)
        texts.append({"type": "mrkdwn", "text": " · ".join(links), "verbatim": True})
    written = {
        "text": escape(inert(message.lead), quote=False),
        "mrkdwn": False,
        "unfurl_links": False,
        "blocks": [{"type": "section", "text": text} for text in texts],
    }
    return written, len(texts) <= SLACK_BLOCKS and len(_encoded(written)) <= SLACK_BYTES


def _teams(message: ChatMessage) -> tuple[_Json, bool]:
    """Return an adaptive card. Its runs of text know no markup that a stranger could write."""
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [
            {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": inert(one)}]}
            for one in message.paragraphs
        ],
        "actions": [
            {"type": "Action.OpenUrl", "title": words, "url": url} for words, url in message.links
        ],
    }
    attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "content": card}
    written = {"type": "message", "attachments": [attachment]}
    return written, len(json.dumps(written)) <= TEAMS_CARD_BYTES


def _discord(message: ChatMessage) -> tuple[_Json, bool]:
    text = _markdown(message)
    written = {"content": text, "allowed_mentions": {"parse": []}, "flags": SUPPRESS_EMBEDS}
    return written, len(text.encode("utf-16-le")) // 2 <= DISCORD_CHARACTERS


def _mattermost(message: ChatMessage) -> tuple[_Json, bool]:
    text = _markdown(message)
    return {"text": text}, len(text) <= MATTERMOST_CHARACTERS


def _google_chat(message: ChatMessage) -> tuple[_Json, bool]:
    lines = map(_with_lookalikes, message.paragraphs)
    text = "\n".join([*lines, *(f"<{url}|{inert(words)}>" for words, url in message.links)])
    return {"text": text}, len(text) <= GOOGLE_CHAT_CHARACTERS


@lru_cache(_KEPT_LINES)
def _with_lookalikes(text: str) -> str:
    return inert(text).translate(_LOOKALIKES)


@lru_cache(_KEPT_LINES)
def _escaped(text: str) -> str:
    return _MARKDOWN.sub(r"\\\g<0>", inert(text))


def _markdown(message: ChatMessage) -> str:
    links = (f"[{_escaped(words)}]({url})" for words, url in message.links)
    return "\n".join([*map(_escaped, message.paragraphs), *links])


def _encoded(written: Mapping[str, object]) -> bytes:
    return json.dumps(written, ensure_ascii=False).encode(errors="replace")


_WRITERS: Mapping[Service, Callable[[ChatMessage], tuple[_Json, bool]]] = {
    Service.SLACK: _slack,
    Service.TEAMS: _teams,
    Service.DISCORD: _discord,
    Service.GOOGLE_CHAT: _google_chat,
    Service.MATTERMOST: _mattermost,
}
"""Each returns the JSON, and whether the service takes that much."""

"""What a notification says, before it is written for mail, a chat or a program.

A notice is stored with its job, so that a notification that is sent again says the same. It holds
no secrets and no addresses of the site. One that an earlier release has stored must stay readable.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

import msgspec

from ppcfetch.catalogue.wordings import Change
from ppcfetch.words import _, number
from ppcfetch.words import isolate as isolate  # noqa: PLC0414 - offered here too

MAX_DOMAINS = 50
"""Domains that have data of their own, and rows that are shown."""
MAX_FINDINGS = 20
"""Findings of brand alerts that have data of their own."""
MAX_NAMES = 10
"""Names in one sentence or row."""
MAX_WORDS = 300


@dataclass(frozen=True, slots=True)
class Link:
    """Words that lead to a page of the site."""

    words: str
    path: str


@dataclass(frozen=True, slots=True)
class AdText:
    """An ad as text."""

    place: str
    headline: str
    description: str
    path: str


@dataclass(frozen=True, slots=True)
class News:
    """One piece of news about a domain."""

    event: str
    pieces: tuple[Change, ...] = ()
    """The name or the wording, and what it has replaced."""
    rest: str = ""
    label: str = ""
    """Stands for `event` in a table."""
    path: str = ""
    place: str = ""
    """The domain that it is about."""
    action: Link | None = None
    is_warning: bool = False
    is_lead: bool = False
    """Whether the notification's first sentences say it too."""
    rank: int = 0
    """Its place among the news of all sections."""
    is_sentence: bool = False
    """Whether its words say who did it, so that `place` only follows them."""
    evidence: str = ""

    def __str__(self) -> str:
        now = "".join(piece.text for piece in self.pieces if piece.now).strip()
        was = "".join(piece.text for piece in self.pieces if piece.was).strip()
        changed = _(" (was: {})").format(isolate(was)) if was != now else ""
        return f"{self.event} {isolate(now)}{changed}{self.rest}".strip()


@dataclass(frozen=True, slots=True)
class SharedRow:
    """Routine news of several domains in one line."""

    label: str
    links: tuple[Link, ...]
    rank: int = 0


@dataclass(frozen=True, slots=True)
class Section:
    """The news of one list, the worst first."""

    title: str
    news: tuple[News, ...] = ()
    shared: tuple[SharedRow, ...] = ()


@dataclass(frozen=True, slots=True)
class Row:
    """What else is new on a domain, in a notice without sections."""

    domain: Link
    news: tuple[News, ...]


@dataclass(frozen=True, slots=True)
class RunningAds:
    """A domain in the weekly e-mail's table."""

    domain: Link
    ads: int
    change: str
    """The earlier average and any remark, after the day of an older count."""
    heading: str = ""
    """The list that it stands under. Empty if the table needs no such headings."""
    is_lower_bound: bool = False

    @property
    def figure(self) -> str:
        """The count in words, such as "44" or "at least 13"."""
        return (_("at least {}") if self.is_lower_bound else "{}").format(number(self.ads))


@dataclass(frozen=True, slots=True)
class Notice:
    """A message before it is written for mail or a webhook."""

    subject: str
    lead: str
    """The first sentence, or its beginning."""
    name: str = ""
    """The end of that sentence, which matters most."""
    is_warning: bool = False
    ad: AdText | None = None
    links: tuple[Link, ...] = ()
    heading: str = ""
    rows: tuple[Row, ...] = ()
    notes: tuple[str, ...] = ()
    reason: str = ""
    """Why the person gets this."""
    data: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """The same for programs: one object for each domain with news."""
    findings: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """And one for each finding of a brand alert."""
    list_name: str = ""
    """The list that the first sentence is about."""
    subscribed_list: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """ID and name of the one list that all of it is about, for programs."""
    sections: tuple[Section, ...] = ()
    path: str = ""
    """The page with all of its news."""
    more: str = ""
    """How much of that is left out here, in words."""
    more_data: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """The same for programs, if `data` or `findings` are cut."""
    position: int | None = None
    """Of the last event that it covers. Earlier releases stored none."""
    advertisers: tuple[str, ...] = ()
    """The IDs of those that it names, so that it is written anew when one's name is hidden."""
    watch_position: int = 0
    """Of the last notice about a watch that it covers."""
    evidence: str = ""
    """The ads' own words behind the first sentence, and their domain."""
    running: tuple[RunningAds, ...] = ()
    """The domains with the most running ads. Only the weekly e-mail has any."""
    more_running: str = ""
    """The note beneath those: how many domains are left out, and why a count may rise."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Read what `to_json` has written."""
        return msgspec.convert(stored, cls)

    def to_json(self) -> dict[str, Any]:
        """Return the notice as JSON types."""
        written: dict[str, Any] = msgspec.to_builtins(self)
        return written

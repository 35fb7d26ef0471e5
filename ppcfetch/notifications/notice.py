"""`Notice` and its parts: the content of a notification about changes in ads, before rendering.

A weekly e-mail has these parts, from top to bottom:

    Oak launched 25 ads on 15 May.      the opening sentence (`lead`)
        Tents from $60                  an example ad (`AdText`)
    See the ads                         a `NoticeLink`
    Rivals                              a `NoticeSection` for one of the user's lists, with
      Elm cut a price from $80 to $60     a `NoticeEntry` for each piece of news
      New ads: Ash +3; Fir +1             a `SharedRow` for routine news
    Oak  10 – 16 May 2027               a `ReportsRow`
    44  Oak                             a `RunningAdsRow`
    Not checked since 3 May: Yew.       one of the `notes`

`layout` builds a notice, and `writing` renders it as e-mail, chat message or JSON. The notice is
stored with its job, so that a retry sends the same content. It contains no secrets, and links are
paths without the site's URL. Notices in queued jobs and backups must stay readable, so no field
can be renamed.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

import msgspec

from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.wordings import DiffSegment
from ppcfetch.formatting import _, isolate_bidi

MAX_DOMAINS = 50
"""The maximum number of domains in a webhook's data, and of rows in a notification."""
MAX_FINDINGS = 20
MAX_NAMES = 10
MAX_AD_TEXT_LENGTH = 300
"""The length limit of a quoted headline or description, in characters."""


@dataclass(frozen=True, slots=True)
class NoticeLink:
    """A link to a page of the site, with `words` as its label."""

    words: str
    path: str


@dataclass(frozen=True, slots=True)
class AdText:
    """A quoted ad. `place` is its caption, usually the landing page."""

    place: str
    headline: str
    description: str
    path: str
    advertiser: str = ""
    """Whose ad it is. It may be empty if the notice opens with only one sentence."""


@dataclass(frozen=True, slots=True)
class NoticeEntry:
    """One line of news: `event` ("Oak launched"), `pieces` ("25 ads"), `rest` (" on 15 May")."""

    event: str
    pieces: tuple[DiffSegment, ...] = ()
    """The name or ad text that the entry is about, as a diff against any text it replaced."""
    rest: str = ""
    label: str = ""
    """The short form of `event`, for tables."""
    path: str = ""
    place: str = ""
    """The domain's display name."""
    action: NoticeLink | None = None
    """A second link, which asks the user to review the advertiser."""
    is_warning: bool = False
    is_lead: bool = False
    """Whether the notification's opening sentences already report this entry."""
    rank: int = 0
    """The order of importance across all sections; 0 is the most important."""
    is_sentence: bool = False
    """Whether the text names the company itself, and so needs no `place` as a prefix."""
    evidence: str = ""
    """The line below a sentence, with the ad text that supports it."""

    def __str__(self) -> str:
        # A piece belongs to the new text (`now`), to the old text (`was`), or to both.
        new_text = "".join(piece.text for piece in self.pieces if piece.now).strip()
        old_text = "".join(piece.text for piece in self.pieces if piece.was).strip()
        previously = ""
        if old_text != new_text:
            previously = _(" (was: {})").format(isolate_bidi(old_text))
        return f"{self.event} {isolate_bidi(new_text)}{previously}{self.rest}".strip()


@dataclass(frozen=True, slots=True)
class SharedRow:
    """Routine news of several domains in one line."""

    label: str
    links: tuple[NoticeLink, ...]
    rank: int = 0


@dataclass(frozen=True, slots=True)
class NoticeSection:
    """The news of one of the user's domain lists, the most important first."""

    title: str
    news: tuple[NoticeEntry, ...] = ()
    shared: tuple[SharedRow, ...] = ()


@dataclass(frozen=True, slots=True)
class NoticeRow:
    """One domain's news in a notice of an older release, which had no sections."""

    domain: NoticeLink
    news: tuple[NoticeEntry, ...]


@dataclass(frozen=True, slots=True)
class RunningAdsRow:
    """One domain's row in the weekly e-mail's table of running ads."""

    domain: NoticeLink
    ads: int
    change: str
    """Text after the count: its date if it is old, the earlier average, and any remark."""
    heading: str = ""
    """The name of the list that the row is grouped under; empty if the table is not grouped."""
    is_lower_bound: bool = False

    @property
    def figure(self) -> str:
        """The formatted count, such as "44" or "at least 13"."""
        return format_minimum(self.ads, is_lower_bound=self.is_lower_bound)


@dataclass(frozen=True, slots=True)
class ReportsRow:
    """One client in the weekly e-mail, with a link to the form of each report that is due."""

    client: str
    list_name: str
    links: tuple[NoticeLink, ...]


@dataclass(frozen=True, slots=True)
class Notice:
    """The content of one notification, independent of the output format."""

    # The opening.
    subject: str
    lead: str
    """The opening sentence, or only its beginning if `name` is set."""
    name: str = ""
    """The emphasised end of the opening sentence."""
    is_warning: bool = False
    ad: AdText | None = None
    links: tuple[NoticeLink, ...] = ()
    evidence: str = ""
    """The ad text that supports the opening sentence, and its domain."""
    list_name: str = ""
    """The domain list that the opening sentence is about."""

    # The other news.
    sections: tuple[NoticeSection, ...] = ()
    heading: str = ""
    rows: tuple[NoticeRow, ...] = ()
    """Shown under `heading`. Only notices of older releases have rows instead of `sections`."""
    reports: tuple[ReportsRow, ...] = ()
    """Only the weekly e-mail has any."""
    more_reports: NoticeLink | None = None
    """Leads to the clients that did not fit into `reports`."""
    running: tuple[RunningAdsRow, ...] = ()
    """The domains with the most running ads. Only the weekly e-mail has any."""
    more_running: str = ""
    """The footnote to `running`: how many domains are omitted, and why a count may rise."""

    # The closing.
    path: str = ""
    """The path of the inbox page that shows this news in full."""
    more: str = ""
    """The label of the link to `path` if news was omitted, such as "See 3 more updates"."""
    notes: tuple[str, ...] = ()  # Closing sentences, such as which domains were not checked.
    reason: str = ""

    # The structured data, which only webhooks get.
    data: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """One JSON object per domain with news."""
    findings: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """One JSON object per finding of a brand alert."""
    subscribed_list: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """The list's ID and name, if the subscription covers only one list."""
    more_data: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """How many `data` and `findings` objects were omitted, and where to get them."""

    # What the job needs to know.
    position: int | None = None
    """The serial number of the last event covered; None in some stored notices."""
    watch_position: int = 0
    """The serial number of the last `watch_notices` row covered, such as a late check."""
    paused_alert_ids: tuple[int, ...] = ()
    """The brand alerts whose pause this notice reports."""
    advertisers: tuple[str, ...] = ()
    """The IDs of the advertisers named, so that the notice is rebuilt if a name must be hidden."""
    is_test: bool = False
    """Whether the user asked for a test notification, which repeats the last week's real news."""

    def marked(self, text: str) -> str:
        """Return the subject or opening sentence, preceded by "[Test]" in a test notification."""
        if self.is_test:
            return _("[Test] {}").format(text)
        return text

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Read what `to_json` has written."""
        return msgspec.convert(stored, cls)

    def to_json(self) -> dict[str, Any]:
        """Return the notice as JSON types."""
        data: dict[str, Any] = msgspec.to_builtins(self)
        return data

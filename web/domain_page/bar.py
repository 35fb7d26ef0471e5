"""Data types for the freshness bar, the status line at the top of a domain page.

The bar describes the latest check with a headline, details and a button. `freshness` builds it.
"""

from dataclasses import dataclass, replace
from enum import StrEnum

from markupsafe import Markup, escape

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.formatting import _, number, sanitise_text

EMPTY_HTML = Markup()


class BarState(StrEnum):
    """The situation that the bar describes. JavaScript and CSS depend on the values."""

    UNKNOWN = "unknown"
    """The domain or advertiser has never been checked."""
    QUEUED = "queued"
    PAUSED = "paused"
    RESTING = "resting"
    """The check waits for the archive, a retry or a limit."""
    STARTING = "starting"
    RUNNING = "running"
    ASKING = "asking"
    """The check stopped at its spending limit, and the user may agree to read the remaining ads."""
    STOPPED = "stopped"
    PARTIAL = "partial"
    FAILED = "failed"
    FRESH = "fresh"
    STALE = "stale"
    SHRUNK = "shrunk"
    """The last check found far fewer ads than were known."""
    NONE = "none"
    """The archive lists no ads."""
    POLITICAL = "political"
    NO_ADVERTISER = "no-advertiser"


class BarAction(StrEnum):
    """What the bar's button does."""

    NOTHING = "nothing"
    CHECK = "check"
    SIGN_IN = "sign in"
    STOP = "stop"
    """Withdraws the user's request for the check."""
    END = "end"
    """Ends the check for everybody who requested it. Only operators may do this."""


@dataclass(frozen=True, slots=True)
class FreshnessBar:
    """The contents of the freshness bar."""

    state: str
    """A value of `BarState`."""
    headline: str
    detail: Markup = EMPTY_HTML
    action: BarAction = BarAction.NOTHING
    label: str = ""
    """The button's text."""
    is_warning: bool = False
    auto_submits: bool = False
    """Whether the button's form is submitted automatically when the page opens."""
    progress: tuple[int, int] | None = None
    """Pages read and pages expected."""
    is_live: bool = False
    """Whether the bar will change soon, so that the page polls for updates."""
    check_id: int | None = None
    reads_missing_ads: bool = False
    """Whether the button requests the check that would complete a partial domain."""
    continues_check: bool = False
    """Whether the button continues a stopped check."""
    max_searches: int | None = None
    """The maximum cost, in billed requests, that the user accepts by pressing the button."""
    has_end_button: bool = False
    """Whether to show a second button, for `BarAction.END`."""
    hint: str = ""
    """Why to press the button for a check. It is shown only with that button."""
    note: Markup = EMPTY_HTML
    """Details that are not shown in the bar, but with the page's other explanations."""
    preview_notice: str = ""
    """How long the ads' words and pictures will take. It is shown beside the ads."""

    @property
    def is_checking(self) -> bool:
        """Whether a check is running or waiting to run."""
        return self.state in {
            BarState.QUEUED,
            BarState.PAUSED,
            BarState.RESTING,
            BarState.STARTING,
            BarState.RUNNING,
        }

    @property
    def has_main_button(self) -> bool:
        """Whether the bar's button is the primary button of the page."""
        states_that_need_check = {
            BarState.UNKNOWN,
            BarState.STALE,
            BarState.ASKING,
            BarState.FAILED,
            BarState.PARTIAL,
        }
        return self.action is not BarAction.NOTHING and self.state in states_that_need_check

    @property
    def spoken(self) -> str:
        """The sentence for screen readers, without markup."""
        parts = (escape(self.headline).striptags(), self.detail.striptags())
        return " ".join(part for part in parts if part)

    def with_details(self, *sentences: str | Markup) -> FreshnessBar:
        """Return a copy with the non-empty `sentences` appended to the details."""
        return replace(self, detail=join_details(self.detail, *sentences))


def describe_total(total: TotalRange | None, check: Check | None) -> str:
    """Format the archive's estimate of a domain's ads, such as "200–300", or say why it is missing.

    `check` is the latest check that could have received the estimate.
    """
    if total is None and (check is None or check.pages == 0):
        return _("not asked yet")
    if total is None:
        return _("the archive gave no total")
    if total.lower == total.upper:
        return number(total.upper)
    return f"{number(total.lower)}–{number(total.upper)}"


def describe_reason(reason: str | None) -> str:
    """Return the sentence "Reason: …" for an error or a pause; empty if no reason was given."""
    text = sanitise_text(reason).rstrip(".")
    if not text:
        return ""
    return _("Reason: {}.").format(text)


def link_tag(url: str, text: str) -> Markup:
    """Return an HTML link with the URL and the text escaped."""
    return Markup('<a href="{}">{}</a>').format(url, text)


def join_details(*parts: str | Markup) -> Markup:
    """Join the non-empty sentences with spaces, escaping any that are plain text."""
    return Markup(" ").join(part for part in parts if part)

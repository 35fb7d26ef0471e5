"""What an operator can do when a source fails: one piece of advice for each cause.

Jobs, blocks and egresses store only the text of an error, so the cause is told from that text.
tests/contract/archive/test_advice.py compares the result with each fault of the emulator.
"""

import re
from enum import StrEnum

from ppcfetch.words import _

_RECORD = "send its maintainers the file from 'ppcfetch archive record DOMAIN FILE'"


class Advice(StrEnum):
    """A clause without a semicolon, so that it can end an alarm's message."""

    BLOCKED = (
        "wait, or use a provider, since a block can last over a day:"
        " see PPCFETCH_SOURCE in docs/archive.md"
    )
    PREVIEWS_BLOCKED = "wait, since previews come from Google with every source"
    PROXY = "make sure that the proxy runs, or correct PPCFETCH_PROXIES"
    KEY = "correct PPCFETCH_SOURCE_KEY with the key in your account, and restart any workers"
    USED_UP = "buy more searches, or wait if the plan renews"
    HOURLY = "wait for up to an hour, and see whether other programs use the same key"
    UNREACHED = "if this lasts, check this machine's network, and PPCFETCH_SOURCE_URL if it is set"
    CONTROL = (
        "set PPCFETCH_ARCHIVE_CONTROL_DOMAIN to a large advertiser in that country and restart any"
        " workers, or try again later if it already is one"
    )
    UNAVAILABLE = f"wait, and if this lasts, update ppcfetch or {_RECORD}"
    UNREADABLE = f"update ppcfetch, or {_RECORD}"

    @property
    def sentence(self) -> str:
        """The advice as it stands by itself."""
        return _("What to do: {}.").format(self)


_WORDS_OF_ERRORS = {
    Advice.BLOCKED: (
        "the archive (redirects us|refuses this address|asks for fewer calls|answers nothing"
        r"|answers with a web page|answers with error \S+ status 8\b)"
    ),
    Advice.PROXY: "the proxy (refuses us|gives no connection)",
    Advice.CONTROL: r"the control domain \S+ has no ads",
    Advice.KEY: "does not accept the key",
    Advice.USED_UP: "has no searches left",
    Advice.HOURLY: "the hourly limit at",
    Advice.UNREACHED: "the archive at |no time was left to (ask|check)",
    Advice.UNAVAILABLE: (
        "answers with (status|error)|the search failed at|finds no ads for any domain"
        "|the archive's answer is (empty|cut|damaged|incomplete)|answered nothing for a cursor"
    ),
    Advice.UNREADABLE: (
        "the archive's (answer|field|page|cursor)|'s response (has no|is)|rejects the request"
        "|answered in encoding|no ad of the page|the page counts more ads"
    ),
}
_CAUSE = re.compile(
    "|".join(f"(?P<{advice.name}>{words})" for advice, words in _WORDS_OF_ERRORS.items())
)
"""The earliest match decides, because an error may go on to quote the source."""


def advice_for(error: Exception | str | None, *, of_previews: bool = False) -> Advice | None:
    """Return the advice for an error or its stored text; None unless a source is the cause."""
    found = _CAUSE.search(str(error or ""))
    advice = Advice[found.lastgroup] if found and found.lastgroup else None
    return Advice.PREVIEWS_BLOCKED if of_previews and advice is Advice.BLOCKED else advice

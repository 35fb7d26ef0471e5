"""Maps errors from the ad archive or a provider to advice for the operator.

Jobs and rate limiters store only an error's message, so the cause is recognised from that text.
tests/contract/archive/test_advice.py checks the advice for each fault that the emulator simulates.
"""

import re
from enum import StrEnum

from ppcfetch.formatting import _

_SEND_RECORDING = "send its maintainers the file from 'ppcfetch archive record DOMAIN FILE'"


class Advice(StrEnum):
    """What the operator can do, as a clause without semicolons that can end an alarm's message."""

    BLOCKED = (
        "wait, or use a provider, since a block can last over a day:"
        " see PPCFETCH_SOURCE in docs/archive.md"
    )
    PREVIEWS_BLOCKED = "wait, since previews come from Google with every source"
    PROXY = (
        "make sure that the proxy runs, or correct PPCFETCH_PROXIES"
        " (a proxy that inspects TLS also needs SSL_CERT_FILE: see docs/requests.md)"
    )
    KEY = "correct PPCFETCH_SOURCE_KEY with the key in your account, and restart any workers"
    USED_UP = "buy more searches, or wait if the plan renews"
    HOURLY = "wait for up to an hour, and see whether other programs use the same key"
    UNREACHED = (
        "if this lasts, check this machine's network, and PPCFETCH_SOURCE_URL if it is set"
        " (an office network may need PPCFETCH_PROXIES or SSL_CERT_FILE: see docs/requests.md)"
    )
    CONTROL = (
        "set PPCFETCH_ARCHIVE_CONTROL_DOMAIN to a large advertiser in that country and restart any"
        " workers, or try again later if it already is one"
    )
    UNAVAILABLE = f"wait, and if this lasts, update ppcfetch or {_SEND_RECORDING}"
    UNREADABLE = f"update ppcfetch, or {_SEND_RECORDING}"

    @property
    def sentence(self) -> str:
        """The advice as a complete sentence."""
        return _("What to do: {}.").format(self)


_ERROR_PATTERNS = {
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
_CAUSE_PATTERN = re.compile(
    "|".join(f"(?P<{advice.name}>{pattern})" for advice, pattern in _ERROR_PATTERNS.items())
)
"""The leftmost match decides, because the rest of an error message may quote the remote server."""


def advice_for(error: Exception | str | None, *, of_previews: bool = False) -> Advice | None:
    """Return the advice for an error or its message, or None if the error has an unrelated cause.

    Set `of_previews` if the failed request was for an ad's preview, where a provider cannot help.
    """
    match = _CAUSE_PATTERN.search(str(error or ""))
    if match is None or match.lastgroup is None:
        return None
    advice = Advice[match.lastgroup]
    if of_previews and advice is Advice.BLOCKED:
        return Advice.PREVIEWS_BLOCKED
    return advice

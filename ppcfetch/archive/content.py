"""An ad's text and picture, as extracted from its preview in the ad archive.

A preview is the script, picture or web page that shows an ad. `archive.preview` parses previews
into these types, and `ppcfetch.ad_content` stores them.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from ppcfetch.archive.ad import Preview
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import domain_in


class TextOrigin(StrEnum):
    """Where an ad's text was extracted from."""

    SCRIPT = "script"
    """The preview script, which has the text exactly as the advertiser wrote it."""
    PICTURE = "picture"
    """OCR of a screenshot, so characters may be wrong."""


@dataclass(frozen=True, slots=True)
class Words:
    """The text fields of an ad, each None if absent. All are untrusted input."""

    headline: str | None = None
    description: str | None = None
    display_url: str | None = None
    """The URL that the ad displays, such as ``shop.example/jackets``."""
    business: str | None = None
    call_to_action: str | None = None
    sitelinks: tuple[str, ...] = ()
    landing_url: str | None = None
    """Where the ad leads: http(s) with a public host name."""
    language: str | None = None
    """An HTML language tag, such as ``pt-BR``."""
    video_id: str | None = None
    """The ID of the ad's YouTube video."""

    @property
    def domain(self) -> DomainName | None:
        """The domain in the ad's display or landing URL. The archive has not confirmed it."""
        return domain_in(self.display_url, self.landing_url)


@dataclass(frozen=True, slots=True)
class Picture:
    """A picture that was validated and re-encoded as WebP, without metadata."""

    body: bytes
    width: int
    height: int
    hash: bytes
    """SHA-256 of the body."""
    look: int
    """A signed 64-bit perceptual hash (dHash): similar pictures differ in few bits."""


@dataclass(frozen=True, slots=True)
class AdContent:
    """The content of one preview. Both fields are None if it shows nothing that we can read."""

    words: Words | None = None
    picture: Picture | None = None


class Previews(Protocol):
    """A client that downloads and parses ad previews."""

    def read(self, preview: Preview, *, via: str) -> AdContent:
        """Download and parse a preview. `via` names the proxy or direct connection to use.

        Raises: PreviewGone, PreviewUnreadable, ArchiveUnavailable, ArchiveThrottled or
        ArchiveBlocked, always within the client's deadline.
        """
        ...

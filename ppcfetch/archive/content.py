"""What an ad says and looks like, as its preview shows it."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from ppcfetch.archive.ad import Preview
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import domain_in


class Source(StrEnum):
    """Where the words of an ad come from."""

    SCRIPT = "script"
    """The preview script: exactly as the advertiser wrote them."""
    PICTURE = "picture"
    """Read from a screenshot, so letters may be wrong."""


@dataclass(frozen=True, slots=True)
class Words:
    """The words of an ad; None where it has none. All are text of strangers."""

    headline: str | None = None
    description: str | None = None
    display_url: str | None = None
    """The address that the ad shows, such as ``shop.example/jackets``."""
    business: str | None = None
    call_to_action: str | None = None
    sitelinks: tuple[str, ...] = ()
    landing_url: str | None = None
    """Where the ad leads: http(s) with a public host name."""
    language: str | None = None
    """As in HTML, such as ``pt-BR``."""
    video_id: str | None = None
    """Of YouTube."""

    @property
    def domain(self) -> DomainName | None:
        """The domain that the ad itself names, which the archive has not confirmed."""
        return domain_in(self.display_url, self.landing_url)


@dataclass(frozen=True, slots=True)
class Picture:
    """A picture that was checked and saved again as WebP, without metadata."""

    body: bytes
    width: int
    height: int
    hash: bytes
    """SHA-256 of the body."""
    look: int
    """A difference hash of 64 bits, signed: similar pictures differ in few bits."""


@dataclass(frozen=True, slots=True)
class AdContent:
    """What one preview gave. Without words and picture, the archive shows nothing for the ad."""

    words: Words | None = None
    picture: Picture | None = None


class Previews(Protocol):
    """The hosts that keep the archive's previews."""

    def read(self, preview: Preview, *, via: str) -> AdContent:
        """Return what a preview shows, over an egress.

        Raises: PreviewGone, PreviewUnreadable, ArchiveUnavailable, ArchiveThrottled or
        ArchiveBlocked, always within the client's deadline.
        """
        ...

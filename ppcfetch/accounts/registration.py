"""The setting that decides who may create an account without an invitation."""

import re
import unicodedata
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ppcfetch.infrastructure.mail import ascii_domain

if TYPE_CHECKING:  # The settings need this module, and must not load the database's libraries.
    from ppcfetch.accounts.users import EmailAddress

_DOMAIN_PATTERN = re.compile(r"@[a-z0-9-]+(?:\.[a-z0-9-]+)+")


@dataclass(frozen=True, slots=True)
class Registration:
    """Who may register: anyone, nobody, or only e-mail addresses at certain domains."""

    is_open: bool = True
    """Whether the site offers a registration form."""
    domains: tuple[str, ...] = ()
    """The allowed domains, such as `@agency.example`. If empty, every domain is allowed."""

    @classmethod
    def parse(cls, written: str) -> Registration:
        """Parse `open`, `closed`, or domains such as `@agency.example`. Raises: ValueError."""
        if written in {"open", "closed"}:
            return cls(is_open=written == "open")
        domains = tuple(written.lower().replace(",", " ").split())
        if not domains or not all(map(_DOMAIN_PATTERN.fullmatch, map(_canonical, domains))):
            raise ValueError("must be open, closed, or domains such as @agency.example")
        return cls(domains=domains)

    def allows(self, email: EmailAddress) -> bool:
        """Return whether the owner of this address may register."""
        domain = "@" + email.canonical.rpartition("@")[2]
        return self.is_open and (not self.domains or domain in map(_canonical, self.domains))


def _canonical(domain: str) -> str:
    before, at, name = unicodedata.normalize("NFC", domain).rpartition("@")
    return before + at + ascii_domain(name)

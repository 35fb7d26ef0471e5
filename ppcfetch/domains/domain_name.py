"""Domain names: the key of everything that is looked up.

Forms, addresses, commands and imports all read them here. The list of public suffixes is part of
the installed package publicsuffixlist, so the network is never asked.
"""

import ipaddress
import re
import unicodedata
from dataclasses import dataclass
from functools import cache

import idna
from publicsuffixlist import PublicSuffixList

from ppcfetch.domains.link_wrappers import unwrapped
from ppcfetch.errors import InvalidDomain
from ppcfetch.words import _, number

MAX_LENGTH = 1024
"""Longer input is refused unread."""
RESERVED_ENDINGS = (".example", ".test", ".invalid", ".localhost")
"""For examples and tests (RFC 2606)."""

_AROUND = "\ufeff\u200b\u200e\u200f\u2060 \t\r\n\"'`<>“”„«»‘’"  # noqa: RUF001 - quotes on purpose
"""What programs and people put around a pasted link."""
_BEFORE = re.compile(r"\A(?:view-source:|\*\.)", re.IGNORECASE)
_HTTP = re.compile(r"(?:https?:)?[/\\]{2,}|https?:[/\\]?", re.IGNORECASE)
_SCHEME = re.compile(r"([a-z][a-z0-9+.-]*):", re.IGNORECASE)
_NUMBER = re.compile(r"[0-9]+|0x[0-9a-f]*")
_PORT_DIGITS = 5
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f]")
_MAX_NAME_LENGTH = 253
_MAX_LABEL_LENGTH = 63
_LABEL = r"(?!..--)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"
_PLAIN = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
"""Letters, digits and single hyphens: such a name is its own A-label."""


@dataclass(frozen=True, slots=True)
class DomainName:
    """A registrable domain as an A-label, such as ``xn--bcher-kva.example``.

    Use `parse`, unless the name comes from our own database. There it may also be the ID of an
    advertiser that was checked as a whole: see `ppcfetch.domains.targets`.
    """

    name: str

    @classmethod
    def parse(cls, text: str) -> "DomainName":
        """Return the registrable domain of a name or a pasted link.

        Private suffixes count: ``one.github.io`` is a site of its own, and so is ``github.io``.
        Raises: InvalidDomain, which says in one sentence what is wrong.
        """
        if len(text) > MAX_LENGTH:
            sentence = _("That is too long for a domain: at most {} characters.")
            raise InvalidDomain(sentence.format(number(MAX_LENGTH)))
        return cls(_registrable(_ascii(_host(text))))

    @property
    def advertiser_id(self) -> str | None:
        """The advertiser that stands in place of a domain; None for a domain."""
        return self.name if self.name.startswith("AR") else None

    @property
    def unicode(self) -> str:
        """The name as people write it, or the A-label if that could deceive."""
        if "xn--" not in self.name:
            return self.name
        labels = idna.decode(self.name, display=True).split(".")
        return ".".join(labels) if all(map(_is_honest, labels)) else self.name

    @property
    def title(self) -> str | None:
        """The name as people write it, if it differs: what searches look for."""
        return None if self.unicode == self.name else self.unicode

    @property
    def has_real_ending(self) -> bool:
        """Whether the name ends in a public suffix, or in one that is reserved for examples."""
        return self.name.endswith(RESERVED_ENDINGS) or bool(
            _suffixes().publicsuffix(self.name, accept_unknown=False)
        )

    def __str__(self) -> str:
        return self.name


def subdomain_in(text: str) -> str | None:
    """Return the host in a name or link if it is a subdomain, such as ``help.shop.example``.

    ``www.shop.example`` is only another name for the whole site. Raises: InvalidDomain.
    """
    host = _ascii(_host(text))
    domain = _registrable(host)
    return None if host in {domain, f"www.{domain}"} else host


def _host(text: str) -> str:
    """Return the host in a name or a link."""
    text = unwrapped(_BEFORE.sub("", text.strip().strip(_AROUND).strip()))
    if not text:
        raise InvalidDomain(_("Type a domain, such as example.com."))
    if _CONTROL.search(text):
        raise InvalidDomain(_("A domain cannot contain control characters."))
    link = _HTTP.match(text)
    rest = text[link.end() :] if link else text
    if not link and (scheme := _SCHEME.match(text)) and text.startswith("//", scheme.end()):
        raise _other_scheme(scheme[1])
    authority = re.split(r"[/\\?#]", rest, maxsplit=1)[0]
    _user, at, server = authority.rpartition("@")
    if at and not link:
        raise _mail(server)
    return _without_port(server)


def _without_port(server: str) -> str:
    bare = server.partition("]")[0].removeprefix("[")
    if _is_ipv6(bare):
        raise _ip_address(bare)
    host, colon, port = server.rpartition(":")
    if not colon:
        return server
    if port and not (port.isascii() and port.isdigit() and len(port) <= _PORT_DIGITS):
        if "." not in host and _SCHEME.fullmatch(f"{host}:"):
            raise _other_scheme(host)
        raise InvalidDomain(_("“{}” is not a port number.").format(_shown(port)))
    return host


def _is_ipv6(text: str) -> bool:
    try:
        return bool(ipaddress.IPv6Address(text))
    except ValueError:
        return False


def _ascii(host: str) -> str:
    """Return the host in A-labels, without a dot at its end."""
    if not host:
        raise InvalidDomain(_("There is no domain in this address."))
    try:
        name = _encoded(host)
    except UnicodeError as exc:  # all errors of idna are of this kind
        raise InvalidDomain(_flaw(host)) from exc
    if _NUMBER.fullmatch(name.rpartition(".")[2]):
        raise _ip_address(name)
    return name


def _flaw(host: str) -> str:
    """Return a sentence that names the wrong part of a host."""
    name = _shown(host)
    for label in host.split("."):
        part = _shown(label)[:30]
        if not label:
            return _("“{}” is not a valid domain name: one of its parts is empty.").format(name)
        if len(label) > _MAX_LABEL_LENGTH:
            sentence = _("“{}…” is not a valid domain name: at most {} characters between dots.")
            return sentence.format(part, _MAX_LABEL_LENGTH)
        if "-" in (label[0], label[-1]):
            sentence = _("“{}” is not a valid domain name: “{}” begins or ends with a hyphen.")
            return sentence.format(name, part)
        if not all(
            char.isalnum() or char == "-" or unicodedata.category(char)[0] == "M" for char in label
        ):
            sentence = _(
                "“{}” is not a valid domain name: “{}” may have only letters, digits and hyphens."
            )
            return sentence.format(name, part)
    return _("“{}” is not a valid domain name.").format(name)


def _encoded(host: str) -> str:
    # Nearly all lines of a long list are plain names, and idna would take most of the time.
    plain = host.lower() if host.isascii() else ""
    if len(plain) <= _MAX_NAME_LENGTH and _PLAIN.fullmatch(plain):
        return plain
    labels = unicodedata.normalize("NFKC", host).replace("\u3002", ".").split(".")
    named = max((at for at, label in enumerate(labels, 1) if "_" in label), default=0)
    if named and _suffixes().privatesuffix(".".join(labels[named:])):
        labels = labels[named:]  # _dmarc and its like are names of records, not of sites
    if max(map(len, labels)) > _MAX_LABEL_LENGTH:
        raise UnicodeError("idna takes long to refuse a long label")
    return idna.encode(".".join(labels), uts46=True).decode("ascii").removesuffix(".")


def _registrable(name: str) -> str:
    """Return the part of a host that someone registered."""
    found = _suffixes().privatesuffix(name)
    if found is not None:
        return found
    if _icann_suffixes().privatesuffix(name) is not None:
        return name  # a private suffix is a site as well: github.io
    if "." not in name and _suffixes().publicsuffix(name, accept_unknown=False) is None:
        sentence = _("“{}” is a single word: a domain has an ending like .com.")
    else:
        sentence = _("“{}” is an ending, not a domain.")
    raise InvalidDomain(sentence.format(_shown(name)))


@cache
def _suffixes() -> PublicSuffixList:
    return PublicSuffixList()


@cache
def _icann_suffixes() -> PublicSuffixList:
    return PublicSuffixList(only_icann=True)


def _other_scheme(scheme: str) -> InvalidDomain:
    sentence = _("Only http and https links can be looked up, not “{}:”.")
    return InvalidDomain(sentence.format(_shown(scheme)))


def _ip_address(host: str) -> InvalidDomain:
    return InvalidDomain(_("“{}” is an IP address, not a domain.").format(_shown(host)))


def _mail(server: str) -> InvalidDomain:
    try:
        meant = DomainName.parse(server)
    except InvalidDomain:
        return InvalidDomain(_("That is an e-mail address, not a domain."))
    sentence = _("That is an e-mail address, not a domain: did you mean {}?")
    return InvalidDomain(sentence.format(meant))


def _shown(text: str) -> str:
    """Return a short, printable form of the text for a sentence."""
    short = text if len(text) <= 60 else text[:57] + "…"  # noqa: PLR2004 - a sentence, not a rule
    return "".join(char if char.isprintable() else "?" for char in short)


_COMMON = frozenset({"DIGIT", "HYPHEN-MINUS", "MIDDLE", "COMBINING"})

_WRITING = {
    "CJK": "EAST",
    "IDEOGRAPHIC": "EAST",
    "HIRAGANA": "EAST",
    "KATAKANA": "EAST",
    "KATAKANA-HIRAGANA": "EAST",
}
"""Scripts that Japanese mixes, by the first word of a character's Unicode name."""

_LIKE_LATIN = frozenset(
    # Cyrillic, then Greek, then Armenian letters that most fonts draw as Latin ones.
    "\u0430\u0431\u0432\u0433\u0435\u043a\u043c\u043d\u043e\u043f\u0440\u0441\u0442\u0443\u0445"
    "\u044a\u044c\u0455\u0456\u0458\u0461\u0475\u04bb\u04bd\u04cf\u0501\u051b\u051d"
    "\u03b1\u03b3\u03b9\u03ba\u03bd\u03bf\u03c1\u03c4\u03c5\u03c7"
    "\u0561\u0563\u0566\u0570\u0578\u057d\u0581\u0585"
)


def _is_honest(label: str) -> bool:
    """Return whether a label has one script and cannot be mistaken for a Latin one.

    Digits, hyphens and combining marks belong to every script.
    """
    scripts = {_script(char) for char in label} - _COMMON
    letters = {char for char in label if char.isalpha()}
    return len(scripts) <= 1 and not (letters and letters <= _LIKE_LATIN)


def _script(char: str) -> str:
    word = unicodedata.name(char, "UNNAMED").split(" ", 1)[0]
    return _WRITING.get(word, word)

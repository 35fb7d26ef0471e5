"""Parse and validate domain names, the keys under which ads are looked up and stored.

Forms, URLs, commands and imports all use `DomainName.parse`, which reduces
`https://www.Shop.example/sale` to `shop.example`. The public suffix list comes with the package
publicsuffixlist, so no network access is needed.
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
from ppcfetch.formatting import _, number

MAX_LENGTH = 1024
"""Longer input is rejected without being parsed."""
RESERVED_ENDINGS = (".example", ".test", ".invalid", ".localhost")
"""Top-level domains reserved for examples and tests (RFC 2606)."""

_STRIP_CHARS = "\ufeff\u200b\u200e\u200f\u2060 \t\r\n\"'`<>“”„«»‘’"  # noqa: RUF001 - quotes on purpose
"""Invisible characters, spaces and quotes that often surround a pasted link."""
_PREFIX_PATTERN = re.compile(r"\A(?:view-source:|\*\.)", re.IGNORECASE)
"""Matches a browser's ``view-source:``, or the wildcard of ``*.shop.example``."""
_HTTP_PATTERN = re.compile(r"(?:https?:)?[/\\]{2,}|https?:[/\\]?", re.IGNORECASE)
"""Matches ``https://`` and ``//``, even with backslashes or the wrong number of slashes."""
_SCHEME_PATTERN = re.compile(r"([a-z][a-z0-9+.-]*):", re.IGNORECASE)
_NUMBER_PATTERN = re.compile(r"[0-9]+|0x[0-9a-f]*")
"""Browsers take a host whose last label is a decimal or hexadecimal number for an IP address."""
_MAX_EXCERPT_LENGTH = 60
_MAX_PORT_DIGITS = 5
_CONTROL_PATTERN = re.compile(r"[\x00-\x1f\x7f-\x9f]")
_MAX_NAME_LENGTH = 253
_MAX_LABEL_LENGTH = 63
_LABEL = r"(?!..--)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"
"""A label is a part between dots. One that begins like ``xn--`` is left to idna to validate."""
_ASCII_NAME_PATTERN = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
"""A name of letters, digits and hyphens that needs no IDNA encoding."""
_SCRIPT_NEUTRAL = frozenset({"DIGIT", "HYPHEN-MINUS", "MIDDLE", "COMBINING"})
_JAPANESE_SCRIPTS = frozenset({"CJK", "IDEOGRAPHIC", "HIRAGANA", "KATAKANA", "KATAKANA-HIRAGANA"})
"""Japanese mixes these scripts within a word, so they count as one."""
_LATIN_LOOKALIKES = frozenset(
    # Cyrillic, then Greek, then Armenian letters that most fonts draw as Latin ones.
    "\u0430\u0431\u0432\u0433\u0435\u043a\u043c\u043d\u043e\u043f\u0440\u0441\u0442\u0443\u0445"
    "\u044a\u044c\u0455\u0456\u0458\u0461\u0475\u04bb\u04bd\u04cf\u0501\u051b\u051d"
    "\u03b1\u03b3\u03b9\u03ba\u03bd\u03bf\u03c1\u03c4\u03c5\u03c7"
    "\u0561\u0563\u0566\u0570\u0578\u057d\u0581\u0585"
)


@dataclass(frozen=True, slots=True)
class DomainName:
    """A registrable domain in ASCII (IDNA A-label) form, such as ``xn--bcher-kva.example``.

    Use `parse`, unless the name comes from our own database. A stored name may also be an
    advertiser's ID, which represents all ads of that advertiser: see `ppcfetch.domains.targets`.
    """

    name: str

    @classmethod
    def parse(cls, text: str) -> DomainName:
        """Return the registrable domain of a name or a pasted link.

        Private suffixes count: ``one.github.io`` is a site of its own, and so is ``github.io``.
        Raises: InvalidDomain, which says in one sentence what is wrong.
        """
        if len(text) > MAX_LENGTH:
            message = _("That is too long for a domain: at most {} characters.")
            raise InvalidDomain(message.format(number(MAX_LENGTH)))
        return cls(_registrable(_to_ascii(_extract_host(text))))

    @property
    def advertiser_id(self) -> str | None:
        """The advertiser ID, if `name` holds one instead of a domain; otherwise None."""
        # Domains are stored in lower case, so none can be mistaken for an ID such as AR0123….
        return self.name if self.name.startswith("AR") else None

    @property
    def unicode(self) -> str:
        """The Unicode form, or the ASCII form if the name could imitate another domain."""
        if "xn--" not in self.name:
            return self.name
        labels = idna.decode(self.name, display=True).split(".")
        if all(_is_safe_to_display(label) for label in labels):
            return ".".join(labels)
        return self.name

    @property
    def title(self) -> str | None:
        """The Unicode form if it differs from `name`, otherwise None. Used for searching."""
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
    host = _to_ascii(_extract_host(text))
    domain = _registrable(host)
    return None if host in {domain, f"www.{domain}"} else host


def _extract_host(text: str) -> str:
    """Return the host of a name or a link, without scheme, user, port and path."""
    text = text.strip().strip(_STRIP_CHARS).strip()
    text = unwrapped(_PREFIX_PATTERN.sub("", text))
    if not text:
        raise InvalidDomain(_("Type a domain, such as example.com."))
    if _CONTROL_PATTERN.search(text):
        raise InvalidDomain(_("A domain cannot contain control characters."))

    http_prefix = _HTTP_PATTERN.match(text)
    if http_prefix:
        text = text[http_prefix.end() :]
    else:
        scheme = _SCHEME_PATTERN.match(text)
        if scheme and text.startswith("//", scheme.end()):  # such as ftp://shop.example
            raise _scheme_error(scheme[1])

    authority = re.split(r"[/\\?#]", text, maxsplit=1)[0]
    _user, at_sign, server = authority.rpartition("@")
    # https://ada@shop.example is a link with a user, but ada@shop.example is an e-mail address.
    if at_sign and not http_prefix:
        raise _email_error(server)
    return _without_port(server)


def _without_port(server: str) -> str:
    # The colons of an IPv6 address, as in [::1]:8080, must not be taken for a port's.
    unbracketed = server.partition("]")[0].removeprefix("[")
    if _is_ipv6(unbracketed):
        raise _ip_address_error(unbracketed)

    host, colon, port = server.rpartition(":")
    if not colon:
        return server
    is_port_number = port.isascii() and port.isdigit() and len(port) <= _MAX_PORT_DIGITS
    if is_port_number or not port:
        return host

    if "." not in host and _SCHEME_PATTERN.fullmatch(f"{host}:"):  # such as javascript:void
        raise _scheme_error(host)
    raise InvalidDomain(_("“{}” is not a port number.").format(_excerpt(port)))


def _is_ipv6(text: str) -> bool:
    try:
        return bool(ipaddress.IPv6Address(text))
    except ValueError:
        return False


def _to_ascii(host: str) -> str:
    """Return the host in A-labels, without a dot at its end."""
    if not host:
        raise InvalidDomain(_("There is no domain in this address."))
    try:
        name = _idna_encode(host)
    except UnicodeError as exc:  # all errors of idna are of this kind
        raise InvalidDomain(_describe_invalid_host(host)) from exc
    if _NUMBER_PATTERN.fullmatch(name.rpartition(".")[2]):
        raise _ip_address_error(name)
    return name


def _describe_invalid_host(host: str) -> str:
    name = _excerpt(host)
    for label in host.split("."):
        part = _excerpt(label)[:30]
        if not label:
            return _("“{}” is not a valid domain name: one of its parts is empty.").format(name)
        if len(label) > _MAX_LABEL_LENGTH:
            message = _("“{}…” is not a valid domain name: at most {} characters between dots.")
            return message.format(part, _MAX_LABEL_LENGTH)
        if "-" in (label[0], label[-1]):
            message = _("“{}” is not a valid domain name: “{}” begins or ends with a hyphen.")
            return message.format(name, part)
        if not all(map(_is_label_character, label)):
            message = _(
                "“{}” is not a valid domain name: “{}” may have only letters, digits and hyphens."
            )
            return message.format(name, part)
    return _("“{}” is not a valid domain name.").format(name)


def _is_label_character(char: str) -> bool:
    is_combining_mark = unicodedata.category(char).startswith("M")
    return char.isalnum() or char == "-" or is_combining_mark


def _idna_encode(host: str) -> str:
    # Nearly all lines of a long list are plain names, and idna would take most of the time.
    is_short_ascii = host.isascii() and len(host) <= _MAX_NAME_LENGTH
    if is_short_ascii and _ASCII_NAME_PATTERN.fullmatch(host.lower()):
        return host.lower()

    normalised = unicodedata.normalize("NFKC", host).replace("\N{IDEOGRAPHIC FULL STOP}", ".")
    labels = _without_record_prefix(normalised.split("."))
    if max(map(len, labels)) > _MAX_LABEL_LENGTH:
        raise UnicodeError("idna takes long to refuse a long label")
    return idna.encode(".".join(labels), uts46=True).decode("ascii").removesuffix(".")


def _without_record_prefix(labels: list[str]) -> list[str]:
    """Drop the prefix of a DNS record: ``_dmarc.shop.example`` becomes ``shop.example``.

    The prefix ends with the last label that has an underscore. It stays if no domain follows it.
    """
    prefix_length = 0
    for position, label in enumerate(labels, start=1):
        if "_" in label:
            prefix_length = position
    remainder = labels[prefix_length:]
    if prefix_length and _suffixes().privatesuffix(".".join(remainder)):
        return remainder
    return labels


def _registrable(name: str) -> str:
    """Return the part of a host that someone registered."""
    domain = _suffixes().privatesuffix(name)
    if domain is not None:
        return domain
    if _icann_suffixes().privatesuffix(name) is not None:
        return name  # a private suffix is a site as well: github.io
    if "." not in name and _suffixes().publicsuffix(name, accept_unknown=False) is None:
        message = _("“{}” is a single word: a domain has an ending like .com.")
    else:
        message = _("“{}” is an ending, not a domain.")
    raise InvalidDomain(message.format(_excerpt(name)))


@cache
def _suffixes() -> PublicSuffixList:
    return PublicSuffixList()


@cache
def _icann_suffixes() -> PublicSuffixList:
    return PublicSuffixList(only_icann=True)


def _scheme_error(scheme: str) -> InvalidDomain:
    message = _("Only http and https links can be looked up, not “{}:”.")
    return InvalidDomain(message.format(_excerpt(scheme)))


def _ip_address_error(host: str) -> InvalidDomain:
    return InvalidDomain(_("“{}” is an IP address, not a domain.").format(_excerpt(host)))


def _email_error(server: str) -> InvalidDomain:
    try:
        suggestion = DomainName.parse(server)
    except InvalidDomain:
        return InvalidDomain(_("That is an e-mail address, not a domain."))
    message = _("That is an e-mail address, not a domain: did you mean {}?")
    return InvalidDomain(message.format(suggestion))


def _excerpt(text: str) -> str:
    """Return a short, printable form of user input for an error message."""
    if len(text) > _MAX_EXCERPT_LENGTH:
        text = text[: _MAX_EXCERPT_LENGTH - 3] + "…"
    return "".join(char if char.isprintable() else "?" for char in text)


def _is_safe_to_display(label: str) -> bool:
    """Return whether a label has one script and cannot be mistaken for a Latin one.

    Digits, hyphens and combining marks belong to every script.
    """
    scripts = {_script(char) for char in label} - _SCRIPT_NEUTRAL
    letters = {char for char in label if char.isalpha()}
    looks_latin = bool(letters) and letters <= _LATIN_LOOKALIKES
    return len(scripts) <= 1 and not looks_latin


def _script(char: str) -> str:
    """Return a character's script: the first word of its Unicode name, such as CYRILLIC."""
    script = unicodedata.name(char, "UNNAMED").split(" ", 1)[0]
    return "JAPANESE" if script in _JAPANESE_SCRIPTS else script

"""Find the domains in a line of text or in a cell."""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ppcfetch.domains.domain_name import MAX_LENGTH, DomainName
from ppcfetch.domains.link_wrappers import carried, unwrapped
from ppcfetch.errors import InvalidDomain
from ppcfetch.words import _

COMMENT = "#"
MAX_NAME_LENGTH = 40
"""Of text that is quoted in a sentence."""
MAX_LINK_LENGTH = 8192
PLATFORMS = frozenset(
    f"{name}.com"
    for name in ("linkedin", "facebook", "instagram", "x", "twitter", "xing", "crunchbase")
)
"""Sites with pages about companies."""

_DOTS = ".\u3002\uff0e\uff61"
_DOT = re.compile(f"[{_DOTS}]")
_ENDING = re.compile(rf"[{_DOTS}](?:[^\W\d_]|\ufffd)[^\s{_DOTS}]|://")
"""What a domain or a link has, and neither 1.2M nor e.g. has."""
_WORD = re.compile(
    r'[^\s,;|<>"()\[\]{}“”„«»—•→\u3001\u300c-\u3011\uff01\uff08\uff09\uff0c\uff1a\uff1b\uff1f]+'
)
_LABEL = re.compile(r"\A(?:[^/?]*?(?=https?://)|[^./@]*[:=](?!/))", re.IGNORECASE)
"""What is written before a domain without a space, as in Shop:a.example."""
_UNSPACED = "\u0e00-\u0e7f\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af"
"""Scripts that need no space between a word and a domain."""
_UNSPACED_SENTENCE = re.compile(rf"\.[a-zA-Z]{{2,63}}[\u3001\u3002\uff0c{_UNSPACED}]")
_UNSPACED_EDGE = re.compile(
    rf"(?<=[{_UNSPACED}])(?=[a-zA-Z0-9])|(?<=[a-zA-Z0-9/])(?=[{_UNSPACED}])|\u3002"
)
_JOINED = re.compile(r"(\.[a-z]{2,63})(?:[&+…]|\.{3})(?=[\w-]{1,63}\.[a-z]{2})")
_TORN = re.compile(r"(?:https?://)?(?:www\.)?[a-z][a-z0-9-]* (?!www\.)[a-z0-9.-]+")
_PROSE = re.compile(r"[^\W\d_]+\.[A-Z][a-z]+|[\w-]+\.(?:zip|mov)")
"""In a sentence, this is more often a missing space or a file than a domain."""
_SHORT_LINK = re.compile(r"(?:https?://)?[\w.-]+/(?=\w*?[a-z0-9][A-Z])(?=\w*[a-z])\w{4,14}")
"""A path that is a random code, at a shortener that we do not know."""
_COMMENT = re.compile(r"(?:\A|(?<=\s))#(?!\d+[.:)]?(?:\s|\Z)|N/A|DIV/0!|[A-Z]+[!?])")
"""Neither a rank such as #1 nor a spreadsheet's #N/A begins a comment."""


@dataclass(frozen=True, slots=True)
class Finding:
    """A word that looks like a domain: the domain, or why it is refused."""

    word: str
    domain: DomainName | None = None
    reason: str | None = None
    unless_stored: DomainName | None = None
    """The name, if only its ending speaks against it."""
    is_rival: bool | None = None


def find(text: str) -> Iterator[Finding]:
    """Yield everything that looks like a domain or a link."""
    if not may_have_domain(text):
        return
    every = words(text)
    is_sentence = len(every) > 2 and not all(map(_DOT.search, every))  # noqa: PLR2004
    for written in every:
        word = _bare(written) if _ENDING.search(written) else ""
        if not _ENDING.search(word):
            continue
        found = _read(word)
        if found.domain and is_sentence and word[0].islower() and _PROSE.fullmatch(word):
            sentence = _("“{}” looks like part of a sentence. If it is a domain, write https://{}.")
            found = Finding(word, reason=sentence.format(short(word), found.domain))
        yield found
        if found.domain and "/" in word and "//" not in word:
            yield from _after_slash(word)


def domains_in(text: str) -> Sequence[DomainName]:
    """Return the domains of a text."""
    return [found.domain for found in find(text) if found.domain]


def may_be_misread(text: str, found: Finding) -> bool:
    """Return whether a domain is that of a profile or a short link, or part of a torn name."""
    if found.domain is None:
        return False
    if found.domain.name in PLATFORMS:
        return f"{found.domain}/" in found.word
    if _SHORT_LINK.fullmatch(found.word):
        return True
    return len(text) < MAX_LENGTH and bool(_TORN.fullmatch(text.strip()))


def other_site_in(found: Finding) -> DomainName | None:
    """Return a second site that a link names, where a redirect that we do not know may lead."""
    others = (_read(address).domain for address in carried(found.word)) if found.domain else ()
    return next((other for other in others if other not in {None, found.domain}), None)


def may_have_domain(text: str) -> bool:
    """Return False quickly for most texts without a domain."""
    return bool(_ENDING.search(text)) or "[.]" in text


def words(text: str) -> Sequence[str]:
    """Return the parts of a text between spaces, brackets and separators."""
    if not text.isascii() and _UNSPACED_SENTENCE.search(text):
        text = _UNSPACED_EDGE.sub(" ", text)
    return _WORD.findall(_JOINED.sub(r"\1 ", text.replace("[.]", ".")))


def count_dotted(text: str) -> int:
    """Return how many words have a dot or are links: those take time to read."""
    return sum(1 for word in words(text) if _DOT.search(word) or "://" in word)


def nothing_in(text: str) -> Finding:
    """Return why a text without any finding is no domain."""
    if len(text.split()) == 1 and (found := _read(text.strip())).reason and _DOT.search(text):
        return found
    return Finding(text, reason=_("There is no domain in “{}”.").format(short(text.strip())))


def is_comment(text: str) -> bool:
    """Return whether a whole line is a comment."""
    return bool(_COMMENT.match(text.lstrip()))


def split_comment(text: str) -> tuple[str, str]:
    """Return a text and its comment, which begins the line or follows a domain."""
    if COMMENT not in text:
        return text, ""
    if is_comment(text):
        return "", text
    domain = _ENDING.search(text)
    mark = domain and _COMMENT.search(text, domain.end())
    return (text[: mark.start()], text[mark.start() :]) if mark else (text, "")


def short(text: str) -> str:
    """Return a text that fits into a sentence and cannot disturb it."""
    plain = "".join(char if char.isprintable() else " " for char in text[: MAX_NAME_LENGTH + 1])
    return plain if len(plain) <= MAX_NAME_LENGTH else plain[: MAX_NAME_LENGTH - 1] + "…"


def _bare(word: str) -> str:
    """Return a word without bullets, labels and punctuation around it."""
    word = word[:MAX_LINK_LENGTH]
    if ":" in word or "=" in word:
        word = _LABEL.sub("", word)
    start, end = 0, len(word)
    while start < end and not (word[start].isalnum() or word[start] in "@\ufffd"):
        start += 1
    while end > start and not _can_end(word[end - 1]):
        end -= 1
    return word[start:end].removesuffix("'s").removesuffix("’s")


def _can_end(char: str) -> bool:
    return char.isalnum() or char in "…\ufffd" or unicodedata.category(char) in {"Mc", "Mn"}


def _read(word: str) -> Finding:
    try:
        is_long_link = len(word) > MAX_LENGTH and "://" in word
        link = unwrapped(word[:MAX_LINK_LENGTH])[:MAX_LENGTH] if is_long_link else word
        domain = DomainName.parse(link)
    except InvalidDomain as invalid:
        return Finding(word, reason=str(invalid))
    if domain.has_real_ending:
        return Finding(word, domain)
    sentence = _("“{}” is not a domain: there is no ending .{}.")
    name = domain.title or domain.name
    reason = sentence.format(short(name), short(name.rpartition(".")[2]))
    return Finding(word, reason=reason, unless_stored=domain)


def _after_slash(word: str) -> Iterator[Finding]:
    """Report the second name in a.example/b.example, which may as well be a page."""
    first, second = word.split("/", 2)[:2]
    if _ENDING.search(second) and _read(second).domain:
        sentence = _("“{}” was read as a page of {}. If it is a domain, put a space before it.")
        yield Finding(second, reason=sentence.format(short(second), short(first)))

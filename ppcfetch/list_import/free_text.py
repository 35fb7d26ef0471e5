"""Find the domains in one line or table cell of a list that a user imports.

The text is split into words. Each word that resembles a domain or link becomes a `DomainCandidate`,
with either the parsed domain or a message for the user. `reader` is the main caller.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ppcfetch.domains.domain_name import MAX_LENGTH, DomainName
from ppcfetch.domains.link_wrappers import embedded_urls, innermost_link, unwrapped
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _

COMMENT = "#"
MAX_NAME_LENGTH = 40
"""The maximum length of user input quoted in a message."""
MAX_LINK_LENGTH = 8192
_PROFILE_SITE_PATTERN = re.compile(
    r"""
    (?:linkedin|facebook|instagram|x|twitter|xing|youtube|tiktok|snapchat|reddit|vimeo)\.com
    | youtu\.be | linktr\.ee | threads\.(?:com|net) | (?:t|wa)\.me
    | (?:apple|etsy)\.com  # app stores and marketplaces
    | (?:crunchbase|trustpilot|g2|similarweb)\.com | wikipedia\.org  # directories
    | (?:google|amazon|ebay|pinterest|yelp|tripadvisor)\.[a-z.]+  # with a domain in each country
    """,
    re.VERBOSE,
)

# The full stop, and its ideographic, full-width and half-width forms.
_DOTS = ".\u3002\uff0e\uff61"
_DOT_PATTERN = re.compile(f"[{_DOTS}]")
_DOMAIN_HINT = re.compile(rf"[{_DOTS}](?:[^\W\d_]|\ufffd)[^\s{_DOTS}]|://")
"""Matches a plausible top-level domain or "://", but neither "1.2M" nor "e.g."."""
_CJK_PUNCTUATION = r"\u3001\u300c-\u3011\uff01\uff08\uff09\uff0c\uff1a\uff1b\uff1f"
_WORD_PATTERN = re.compile(rf'[^\s,;|<>"()\[\]{{}}“”„«»—•→{_CJK_PUNCTUATION}]+')
_BEFORE_SCHEME = r"[^/?]*?(?=https?://)"  # "see" in seehttps://a.example
_FIELD_NAME = r"[^./@]*[:=](?!/)"  # "Shop:" in Shop:a.example
_LABEL_PATTERN = re.compile(rf"\A(?:{_BEFORE_SCHEME}|{_FIELD_NAME})", re.IGNORECASE)
_UNSPACED = "\u0e00-\u0e7f\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af"
"""Scripts that need no space between a word and a domain."""
_UNSPACED_SENTENCE = re.compile(rf"\.[a-zA-Z]{{2,63}}[\u3001\u3002\uff0c{_UNSPACED}]")
"""A top-level domain followed directly by such a script or its punctuation."""
_UNSPACED_EDGE = re.compile(
    rf"(?<=[{_UNSPACED}])(?=[a-zA-Z0-9])|(?<=[a-zA-Z0-9/])(?=[{_UNSPACED}])|\u3002"
)
_JOINED_DOMAINS_PATTERN = re.compile(r"(\.[a-z]{2,63})(?:[&+…]|\.{3})(?=[\w-]{1,63}\.[a-z]{2})")
"""Two domains without a space between them, as in "a.example&b.example"."""
_SPLIT_NAME_PATTERN = re.compile(r"(?:https?://)?(?:www\.)?[a-z][a-z0-9-]* (?!www\.)[a-z0-9.-]+")
"""A domain that may contain an accidental space, as in "oak shop.example"."""
_PROSE_PATTERN = re.compile(r"[^\W\d_]+\.[A-Z][a-z]+|[\w-]+\.(?:zip|mov)")
"""In a sentence, "sale.Shop" is probably a missing space, and "list.zip" a file."""
_RANDOM_CODE = r"(?=\w*?[a-z0-9][A-Z])(?=\w*[a-z])\w{4,14}"  # mixed case, as in x7Kq2
_SHORT_LINK_PATTERN = re.compile(rf"(?:https?://)?[\w.-]+/{_RANDOM_CODE}")
"""A link whose path is a random code, which suggests an unknown URL shortener."""
_RANK = r"\d+[.:)]?(?:\s|\Z)"  # as in #1
_SPREADSHEET_ERROR = r"N/A|DIV/0!|[A-Z]+[!?]"  # as in #N/A or #REF!
_COMMENT_PATTERN = re.compile(rf"(?:\A|(?<=\s))#(?!{_RANK}|{_SPREADSHEET_ERROR})")
"""The # that begins a comment. Neither a rank nor a spreadsheet error begins one."""


@dataclass(frozen=True, slots=True)
class DomainCandidate:
    """A word that looks like a domain, with the parsed domain or the reason for rejecting it."""

    word: str
    domain: DomainName | None = None
    reason: str | None = None
    domain_if_stored: DomainName | None = None
    """A name rejected only for its unknown top-level domain; accepted if it is already stored."""
    is_rival: bool | None = None
    """True for a rival, False for the user's client, None if the list does not say."""


def scan_domains(text: str) -> Iterator[DomainCandidate]:
    """Yield everything that looks like a domain or a link."""
    if not may_have_domain(text):
        return
    tokens = words(text)
    is_sentence = len(tokens) > 2 and not all(map(_DOT_PATTERN.search, tokens))  # noqa: PLR2004
    for token in tokens:
        if not _DOMAIN_HINT.search(token):
            continue
        word = _trim(token)
        if not _DOMAIN_HINT.search(word):
            continue
        candidate = _parse_word(word)
        if (
            candidate.domain
            and is_sentence
            and word[0].islower()
            and _PROSE_PATTERN.fullmatch(word)
        ):
            message = _("“{}” looks like part of a sentence. If it is a domain, write https://{}.")
            reason = message.format(short_excerpt(word), candidate.domain)
            candidate = DomainCandidate(word, reason=reason)
        yield candidate
        if candidate.domain and "/" in word and "//" not in word:
            yield from _second_domain_warning(word)


def domains_in(text: str) -> Sequence[DomainName]:
    """Return the domains of a text."""
    return [candidate.domain for candidate in scan_domains(text) if candidate.domain]


def is_profile_site(domain: str) -> bool:
    """Return whether a site has pages about other companies, as Facebook and Google Play do."""
    return bool(_PROFILE_SITE_PATTERN.fullmatch(domain))


def may_be_misread(text: str, candidate: DomainCandidate) -> bool:
    """Return whether the domain came from a profile page, a short link or a split name."""
    if candidate.domain is None:
        return False
    if is_profile_site(candidate.domain.name):
        return f"{candidate.domain}/" in innermost_link(candidate.word).lower()
    if _SHORT_LINK_PATTERN.fullmatch(candidate.word):
        return True
    return len(text) < MAX_LENGTH and bool(_SPLIT_NAME_PATTERN.fullmatch(text.strip()))


def other_site_in(candidate: DomainCandidate) -> DomainName | None:
    """Return another domain embedded in a link, which may be an unknown redirect's destination."""
    if candidate.domain is None:
        return None
    domains = (_parse_word(url).domain for url in embedded_urls(candidate.word))
    return next((domain for domain in domains if domain and domain != candidate.domain), None)


def may_have_domain(text: str) -> bool:
    """Return False quickly for most texts without a domain."""
    return bool(_DOMAIN_HINT.search(text)) or "[.]" in text


def words(text: str) -> Sequence[str]:
    """Split a text at spaces, brackets and separators. The disguised "a[.]example" is one word."""
    if not text.isascii() and _UNSPACED_SENTENCE.search(text):
        text = _UNSPACED_EDGE.sub(" ", text)
    return _WORD_PATTERN.findall(_JOINED_DOMAINS_PATTERN.sub(r"\1 ", text.replace("[.]", ".")))


def count_dotted(text: str) -> int:
    """Count the words that have a dot or are links, which are the slow ones to parse."""
    return sum(1 for word in words(text) if _DOT_PATTERN.search(word) or "://" in word)


def no_domain_rejection(text: str) -> DomainCandidate:
    """Return a rejection, with its reason, for a text in which `scan_domains` found nothing."""
    if len(text.split()) == 1 and _DOT_PATTERN.search(text):
        candidate = _parse_word(text.strip())
        if candidate.reason:
            return candidate
    reason = _("There is no domain in “{}”.").format(short_excerpt(text.strip()))
    return DomainCandidate(text, reason=reason)


def is_comment(text: str) -> bool:
    """Return whether a whole line is a comment."""
    return bool(_COMMENT_PATTERN.match(text.lstrip()))


def split_comment(text: str) -> tuple[str, str]:
    """Return a text and its comment, which begins the line or follows a domain."""
    if COMMENT not in text:
        return text, ""
    if is_comment(text):
        return "", text
    domain = _DOMAIN_HINT.search(text)
    match = _COMMENT_PATTERN.search(text, domain.end()) if domain else None
    return (text[: match.start()], text[match.start() :]) if match else (text, "")


def short_excerpt(text: str) -> str:
    """Truncate a text and blank its unprintable characters, for quoting in a message."""
    plain = "".join(char if char.isprintable() else " " for char in text[: MAX_NAME_LENGTH + 1])
    return plain if len(plain) <= MAX_NAME_LENGTH else plain[: MAX_NAME_LENGTH - 1] + "…"


def _trim(word: str) -> str:
    """Return a word without bullets, labels and punctuation around it."""
    word = word[:MAX_LINK_LENGTH]
    if ":" in word or "=" in word:
        word = _LABEL_PATTERN.sub("", word)
    start, end = 0, len(word)
    while start < end and not (word[start].isalnum() or word[start] in "@\ufffd"):
        start += 1
    while end > start and not _can_end_domain(word[end - 1]):
        end -= 1
    return word[start:end].removesuffix("'s").removesuffix("’s")


def _can_end_domain(char: str) -> bool:
    return char.isalnum() or char in "…\ufffd" or unicodedata.category(char) in {"Mc", "Mn"}


def _parse_word(word: str) -> DomainCandidate:
    try:
        is_long_link = len(word) > MAX_LENGTH and "://" in word
        link = unwrapped(word[:MAX_LINK_LENGTH])[:MAX_LENGTH] if is_long_link else word
        domain = DomainName.parse(link)
    except InvalidDomain as invalid:
        return DomainCandidate(word, reason=str(invalid))
    if domain.has_real_ending:
        return DomainCandidate(word, domain)
    message = _("“{}” is not a domain: there is no ending .{}.")
    name = domain.title or domain.name
    reason = message.format(short_excerpt(name), short_excerpt(name.rpartition(".")[2]))
    return DomainCandidate(word, reason=reason, domain_if_stored=domain)


def _second_domain_warning(word: str) -> Iterator[DomainCandidate]:
    """Report the second name in "a.example/b.example", which may be a path or a domain."""
    first, second = word.split("/", 2)[:2]
    if _DOMAIN_HINT.search(second) and _parse_word(second).domain:
        message = _("“{}” was read as a page of {}. If it is a domain, put a space before it.")
        yield DomainCandidate(
            second, reason=message.format(short_excerpt(second), short_excerpt(first))
        )

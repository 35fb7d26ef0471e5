"""Find the domains in one line or table cell of a list that a user imports.

In "Oak (https://www.oak.example/shop), see also report.pdf", two words resemble a domain or a link.
Each becomes a `DomainCandidate`: the first with its parsed domain, and the second with a message
that tells the user why it is no domain. The other words are ignored.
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
_MIN_SENTENCE_WORDS = 3
_UNDECODABLE = "\ufffd"
"""Replaces a byte that could not be decoded. It stays in a word, which is then rejected."""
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
_DOMAIN_HINT = re.compile(
    rf"""
    [{_DOTS}] (?:[^\W\d_]|{_UNDECODABLE}) [^\s{_DOTS}]  # a dot, a letter and one more character
    | ://
    """,
    re.VERBOSE,
)
"""Matches a plausible top-level domain or "://", but neither "1.2M" nor "e.g."."""

# Splitting a text into words.
_CJK_PUNCTUATION = r"\u3001\u300c-\u3011\uff01\uff08\uff09\uff0c\uff1a\uff1b\uff1f"
_WORD_PATTERN = re.compile(rf'[^\s,;|<>"()\[\]{{}}“”„«»—•→{_CJK_PUNCTUATION}]+')
"""A word ends at a space, a separator, a quote, a bracket or a bullet."""
_TEMPLATE_VARIABLE_PATTERN = re.compile(r'\{\{[^{},;"]{0,100}\}\}')
"""A placeholder such as {{ad.id}}, which is no domain wherever it stands."""
_LINK_FILLER = r"""
    \{ (?: [^\s{}"] | \{[^{}]{0,100}\} ){0,100} \}  # {ad.id}, {{ ad.id }} or {ifmobile:{device}}
    | (?<==) [\[(<] [\w.:-]{1,100} [\])>]           # the value in id=[ad.id]
    | \[ [\w.]{0,100} \] (?==)                      # the index in filter[ad.id]=7
    | \| (?= \{ | [^\s,;./?]{0,200} &\w+= )         # a bar in name=Sale|US&source=…
"""
_LINK_FILLER_PATTERN = re.compile(_LINK_FILLER, re.VERBOSE)
"""A part of a link that would end a word, such as a placeholder that an ad platform fills in."""
_LINK_END_PATTERN = re.compile(
    rf"""\.[\w-]{{2,63}} (?: :\d{{1,5}} )? [/?#] (?: {_LINK_FILLER} | [^\s,;|<>"()\[\]{{}}] )*+""",
    re.VERBOSE,
)
"""A link from its top-level domain to its end."""
_UNSPACED = "\u0e00-\u0e7f\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af"
"""Thai, Japanese, Chinese and Korean, which need no space between a word and a domain."""
_UNSPACED_SENTENCE = re.compile(rf"\.[a-zA-Z]{{2,63}}[\u3001\u3002\uff0c{_UNSPACED}]")
"""A top-level domain followed directly by such a script or its punctuation."""
_UNSPACED_EDGE = re.compile(
    rf"""
    (?<=[{_UNSPACED}]) (?=[a-zA-Z0-9])      # where a domain begins after such a script
    | (?<=[a-zA-Z0-9/]) (?=[{_UNSPACED}])   # where a domain or link ends before it
    | \u3002                                # the ideographic full stop
    """,
    re.VERBOSE,
)
_JOINED_DOMAINS_PATTERN = re.compile(r"(\.[a-z]{2,63})(?:[&+…]|\.{3})(?=[\w-]{1,63}\.[a-z]{2})")
"""Two domains without a space between them, as in "a.example&b.example"."""

# Labels that stick to the start of a domain.
_BEFORE_SCHEME = r"[^/?]*?(?=https?://)"  # "see" in seehttps://a.example
_FIELD_NAME = r"[^./@]*[:=](?!/)"  # "Shop:" in Shop:a.example
_LABEL_PATTERN = re.compile(rf"\A(?:{_BEFORE_SCHEME}|{_FIELD_NAME})", re.IGNORECASE)

# Words that may be misread.
_SPLIT_NAME_PATTERN = re.compile(r"(?:https?://)?(?:www\.)?[a-z][a-z0-9-]* (?!www\.)[a-z0-9.-]+")
"""A domain that may contain an accidental space, as in "oak shop.example"."""
_PROSE_PATTERN = re.compile(r"[^\W\d_]+\.[A-Z][a-z]+|[\w-]+\.(?:zip|mov)")
"""In a sentence, "sale.Shop" is probably a missing space, and "list.zip" a file."""
_RANDOM_CODE = r"(?=\w*?[a-z0-9][A-Z])(?=\w*[a-z])\w{4,14}"  # mixed case, as in x7Kq2
_SHORT_LINK_PATTERN = re.compile(rf"(?:https?://)?[\w.-]+/{_RANDOM_CODE}")
"""A link whose path is a random code, which suggests an unknown URL shortener."""

# Comments.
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
    is_sentence = len(tokens) >= _MIN_SENTENCE_WORDS and not all(map(_DOT_PATTERN.search, tokens))
    for token in tokens:
        if not _DOMAIN_HINT.search(token):
            continue
        word = _trim(token)
        if not _DOMAIN_HINT.search(word):
            continue
        candidate = _parse_word(word)
        if candidate.domain and is_sentence and _may_be_prose(word):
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
    for url in embedded_urls(candidate.word):
        domain = _parse_word(url).domain
        if domain and domain != candidate.domain:
            return domain
    return None


def may_have_domain(text: str) -> bool:
    """Return False quickly for most texts without a domain."""
    return bool(_DOMAIN_HINT.search(text)) or "[.]" in text


def words(text: str) -> Sequence[str]:
    """Split a text at spaces, brackets and separators. The disguised "a[.]example" is one word.

    A link stays one word in spite of its placeholders: "a.example/?id={{ad.id}}&b=1" becomes
    "a.example/?id=_&b=1".
    """
    text = text.replace("[.]", ".")
    text = _LINK_END_PATTERN.sub(lambda link: _LINK_FILLER_PATTERN.sub("_", link[0]), text)
    text = _TEMPLATE_VARIABLE_PATTERN.sub(" ", text)
    if not text.isascii() and _UNSPACED_SENTENCE.search(text):
        text = _UNSPACED_EDGE.sub(" ", text)
    return _WORD_PATTERN.findall(_JOINED_DOMAINS_PATTERN.sub(r"\1 ", text))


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
    if domain is None:
        return text, ""
    comment = _COMMENT_PATTERN.search(text, domain.end())
    if comment is None:
        return text, ""
    return text[: comment.start()], text[comment.start() :]


def short_excerpt(text: str) -> str:
    """Truncate a text and blank its unprintable characters, for quoting in a message."""
    plain = "".join(char if char.isprintable() else " " for char in text[: MAX_NAME_LENGTH + 1])
    if len(plain) <= MAX_NAME_LENGTH:
        return plain
    return plain[: MAX_NAME_LENGTH - 1] + "…"


def _may_be_prose(word: str) -> bool:
    """Return whether a word is like "sale.Shop". With a capital, as in "Oak.Shop", it is a name."""
    return word[0].islower() and bool(_PROSE_PATTERN.fullmatch(word))


def _trim(word: str) -> str:
    word = word[:MAX_LINK_LENGTH]
    if ":" in word or "=" in word:
        word = _LABEL_PATTERN.sub("", word)
    start, end = 0, len(word)
    while start < end and not _can_begin_domain(word[start]):
        start += 1
    while end > start and not _can_end_domain(word[end - 1]):
        end -= 1
    return word[start:end].removesuffix("'s").removesuffix("’s")


def _can_begin_domain(char: str) -> bool:
    return char.isalnum() or char in {"@", _UNDECODABLE}


def _can_end_domain(char: str) -> bool:
    if char.isalnum() or char in {"…", _UNDECODABLE}:
        return True
    return unicodedata.category(char) in {"Mc", "Mn"}  # combining marks, such as Hindi's vowels


def _parse_word(word: str) -> DomainCandidate:
    link = word
    try:
        if len(word) > MAX_LENGTH and "://" in word:
            # The link is too long to parse, but only its start matters. Unwrap it before cutting
            # it, because a mail filter may have put the real link near the end of its own.
            link = unwrapped(word[:MAX_LINK_LENGTH])[:MAX_LENGTH]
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

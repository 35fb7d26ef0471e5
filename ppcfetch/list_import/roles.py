"""Recognise the words for "client" and "rival" in an imported list of domains, in many languages.

An agency's spreadsheet may put its client under "Our website" and others under "Wettbewerber".
Three functions read such a role from a text. They differ in how many other words they tolerate:

| Text | `role_in_text` | `role_of_cell` | `role_of_label` |
| --- | --- | --- | --- |
| Our competitors | rival | rival | rival |
| Big competitor | rival | rival | None |
| Rival Sports | rival | None | None |

The functions named `mentions_…` and `may_…` look for weaker hints. They assign no role; a hint
makes the reader more cautious, and usually leads to a warning.
"""

import re
from collections.abc import Sequence
from enum import StrEnum
from unicodedata import normalize


class Role(StrEnum):
    """Whether the user works for a domain's company or competes with it."""

    CLIENT = "client"
    RIVAL = "rival"


_MAX_LENGTH = 200
_RIVAL_WORD = re.compile(
    r"""
    \brival(?:s|e[sn]?|is?)?\b
    | compet[ia]t[oe]r | competition    # English, with common misspellings
    | competid | competencia            # Spanish
    | konkurr?en[tzcs]                  # German, Scandinavian, Polish
    | wettbewerb | mitbewerb            # German
    | conc[uo]rr[eê]n                   # French, Dutch, Italian, Portuguese
    | kilpailij | rakip | конкурент     # Finnish, Turkish, Russian
    | 競合 | 竞争 | 競爭 | 竞品 | 경쟁  # Japanese, Chinese, Korean
    """,
    re.VERBOSE,
)
_CLIENT_WORD = re.compile(
    r"""
    \b(?:
        client(?:e?[sn]?|i) | customers? | klant(?:en)? | klient\w* | mandant\w* | клиент\w*
        | kund(?:er)? | own | eigene? | asiakas | müşteri
    )\b
    | kunden?\b                         # also at the end of a compound, as in "Neukunde"
    | 顧客 | 自社 | 客户 | 客戶 | クライアント | 고객
    # "our website" or "meine Domain", at the end of the text
    | \b(?:my|our|meine?|unsere?|mon|notre|mi|nuestr[oa]|mijn|onze)
        [ ](?:(?:web[ ]?)?sites?|web|webseite|sitio|domains?|url|shop|store|company|brand)$
    """,
    re.VERBOSE,
)
_SELF_WORD = re.compile(
    r"\b(?:[Uu]s|(?i:we|our|ours|my|mine|me|you|yours?|self|wir|unsere?|nous))\b"
)
"""Words with which writers may mean themselves. "US" is a country."""
_RIVAL_HINT = re.compile(
    r"""
    \b(?: Them | THEM | (?i: theirs | comp\.?[ ]?\d | comps ) )(?![\w.-])
    | (?:^|\.\w+[ ])them$               # in lower case, only alone or after a domain
    """,
    re.VERBOSE,
)
"""Words that may mean rivals. They can cause a warning, but never assign the role."""
_ROLE_HINT_PATTERN = re.compile(
    r"(?:(?:is|ist) )?(?:this )?(?:us|we|ours?|mine|me|self|you|wir|nous|them|theirs"
    r"|indire[ck]t\w{0,2}|peers?|benchmark)(?: (?:brand|company|domain|(?:web)?site|shop))?"
)
"""A whole cell or header that hints at a role, such as "Us", "Indirect" or "is ours"."""
_PLURAL_RIVALS = re.compile(r"(?:competitor|rival|concurrent|competidore)s\b|(?:konk|conc)urrenten")
_URL_PATTERN = re.compile(r"\S+\.[^\W\d]\S*")
_QUALIFIER_PATTERN = re.compile(r"\s(?:of|to|for|von|de)\s|[(,:]|\s[-–]\s")
"""The start of a qualifier after a role, as in "Competitor of Oak" or "Competitor (UK)"."""
_NEGATION = re.compile(
    r"""
    \b(?:no|not|non|kein\w?|nicht|pas|geen|niet|não|nie|не|ex|former|ehemalig\w*)\b
        (?![ ]\d)                       # "No 1" is a rank
    | 非 | 不是
    | \b(?:of|for|von|de)$
    """,
    re.VERBOSE,
)
"""A denial, or a role that belongs to somebody else, as in the header "Competitor of"."""
_FILLER_WORD = re.compile(
    r"\d+|.|our|my|the|their|are|is|and|all|main|top|key|other|new|direct|indirect|primary"
    r"|secondary|local|list|names?|domains?|(?:web)?sites?|urls?|unsere?|die|direkter?"
    r"|this|existing|current|ist|webseiten?|nos|les|directs|principa(?:l|ux|les)|nuestros|directos?|onze|наши"
    r"|web|shop|store|company|brand|meine?|mon|notre|mi|nuestr[oa]|sitio|mijn"
)
"""Words that can accompany a role without changing it, as in "Our top 5 competitors"."""
_MARKET_WORDS = frozenset({"has", "with", "high", "medium", "low"})
"""With these words a cell describes a company's market, as in "High competition"."""
_YES_NO_PATTERN = re.compile(r"\b(?:yes|ja|oui|s[ií]|true) ?/ ?\w+", re.IGNORECASE)
"""The answer options in a header such as "Competitor (yes/no)"."""
_ANSWERS = {
    **dict.fromkeys(("yes", "y", "x", "true", "1", "1.0", "✓", "✔", "✅", "☑", "☒"), True),
    **dict.fromkeys(("ja", "j", "wahr", "oui", "vrai", "sí", "si", "sì", "sim", "tak", "да"), True),
    **dict.fromkeys(("no", "n", "false", "0", "0.0", "-", "\u2013", "☐", "❌"), False),
    **dict.fromkeys(("nein", "falsch", "non", "faux", "não", "nee", "nej", "nie", "нет"), False),
}


def role_in_text(text: str) -> Role | None:
    """Return the role that a text names anywhere; None if it names both roles, or denies one."""
    if not text:
        return None
    words = _normalise(text)
    names_rival = bool(_RIVAL_WORD.search(words))
    names_client = bool(_CLIENT_WORD.search(words))
    if names_rival == names_client or _NEGATION.search(words):
        return None
    if names_rival:
        return Role.RIVAL
    return Role.CLIENT


def role_of_label(text: str) -> Role | None:
    """Return the role if the text is only a label: "Our competitors", but not "Rival Sports"."""
    role = role_in_text(text)
    if role is None:
        return None
    for word in _normalise(text).split():
        is_role_word = _RIVAL_WORD.search(word) or _CLIENT_WORD.search(word)
        if not is_role_word and not _FILLER_WORD.fullmatch(word):
            return None
    return role


def role_of_cell(text: str) -> Role | None:
    """Return the role stated by a cell of a table's role column.

    "Big competitor" is a rival; "Competitor analysis" and "Lost to a competitor" have no role.
    """
    role = role_in_text(text)
    # Only rivals are tested further, because a client mistaken for a rival loses its warnings.
    if role is not Role.RIVAL:
        return role
    if role_of_label(text) is Role.RIVAL:
        return Role.RIVAL

    without_qualifier = _QUALIFIER_PATTERN.split(text[:_MAX_LENGTH])[0]
    if role_of_label(without_qualifier) is Role.RIVAL:
        return Role.RIVAL

    # Allow one adjective before a singular role word.
    adjective, _space, noun = _normalise(without_qualifier).partition(" ")
    describes_market = adjective in _MARKET_WORDS or is_plural_label(noun)
    if not describes_market and role_of_label(noun) is Role.RIVAL:
        return Role.RIVAL
    return None


def mentions_rival(text: str) -> bool:
    """Return whether a text contains a word for rival, in any context."""
    return bool(_RIVAL_WORD.search(text.casefold().replace("_", " ")) or _RIVAL_HINT.search(text))


def mentions_client(text: str) -> bool:
    """Return whether a text refers to a client or to its own writer, ignoring URLs."""
    prose = _URL_PATTERN.sub(" ", text[:_MAX_LENGTH])
    return bool(_CLIENT_WORD.search(_normalise(prose)) or _SELF_WORD.search(prose))


def may_state_roles(header: str, cells: Sequence[str]) -> bool:
    """Return whether a column hints at roles: "Us, Direct, Indirect", or yes and no under `is_us`.

    Such words are too vague to assign a role. For example, "us" may be a country.
    """
    if any(parse_yes_no(cell) is not None for cell in cells) and _hints_at_role(header):
        return True
    two_letter_cells = {cell for cell in cells if re.fullmatch("[a-z]{2}", cell)}
    if len(two_letter_cells) > 1:
        return False  # These are country codes, such as "us" and "de".
    return any(_hints_at_role(cell) for cell in cells)


def may_mark_client(header: str, cells: Sequence[str]) -> bool:
    """Return whether a column's filled cells may single out a client among rivals.

    A single yes does so under any header, such as `isSubject`. So does a cell like "Own" or "Us".
    """
    answers = [parse_yes_no(cell) for cell in cells]
    is_yes_no_column = None not in answers
    if is_yes_no_column:
        yes_count = answers.count(True)
        return yes_count == 1 or (yes_count > 1 and _hints_at_role(header))
    if any(role_of_label(cell) is Role.CLIENT for cell in cells):
        return True
    return may_state_roles(header, cells) and any(map(mentions_client, cells))


def _hints_at_role(text: str) -> bool:
    is_country = text.strip() == "US"
    return not is_country and bool(_ROLE_HINT_PATTERN.fullmatch(_normalise(text)))


def is_unqualified(label: str) -> bool:
    """Return whether a label is a role alone: "Is client", and not "New client"."""
    meaningful_words = set(_normalise(label).split()) - {"is", "a", "this", "our", "ist"}
    return len(meaningful_words) == 1


def is_plural_label(label: str) -> bool:
    """Return whether a label is plural: beside one domain, "rivals" means that it has rivals."""
    return bool(_PLURAL_RIVALS.search(_normalise(label)))


def is_filler(text: str) -> bool:
    """Return whether a text has only generic words such as "Website", and so names no company."""
    return all(map(_FILLER_WORD.fullmatch, _normalise(text).split()))


def parse_yes_no(text: str) -> bool | None:
    """Return True for a yes or a tick, False for a no, and None for anything else."""
    return _ANSWERS.get(text.strip().casefold().removesuffix("\ufe0f"))


def _normalise(text: str) -> str:
    """Return lower-case words separated by spaces: `isRival_2` becomes `is rival 2`."""
    text = _YES_NO_PATTERN.sub("", normalize("NFKC", text[:_MAX_LENGTH]))
    spaced = re.sub("(?<=[a-z])(?=[A-Z0-9])", " ", text)
    return " ".join(re.findall(r"[^\W_]+", spaced.casefold()))

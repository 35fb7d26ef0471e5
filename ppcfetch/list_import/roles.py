"""Recognise words for "client" and "rival" in an imported list of domains, in many languages.

A client is a company that the user works for, and a rival competes with it. `table` and
`role_reader` apply these functions to headers, headings and cells. A role is returned as True for a
rival, False for a client, and None if unclear.
"""

import re
from collections.abc import Sequence
from unicodedata import normalize

_MAX_LENGTH = 200
_RIVAL_WORD = re.compile(
    r"\brival(?:s|e[sn]?|is?)?\b|compet[ia]t[oe]r|competition|competid|competencia|konkurr?en[tzcs]"
    r"|wettbewerb|mitbewerb|conc[uo]rr[eê]n|kilpailij|rakip|конкурент|競合|竞争|競爭|竞品|경쟁"
)
_CLIENT_WORD = re.compile(
    r"\b(?:client(?:e?[sn]?|i)|customers?|klant(?:en)?|klient\w*|mandant\w*|клиент\w*|kund(?:er)?"
    r"|own|eigene?|asiakas|müşteri)\b|kunden?\b|顧客|自社|客户|客戶|クライアント|고객"
    r"|\b(?:my|our|meine?|unsere?|mon|notre|mi|nuestr[oa]|mijn|onze)"
    r" (?:(?:web ?)?sites?|web|webseite|sitio|domains?|url|shop|store|company|brand)$"
)
_SELF_WORD = re.compile(
    r"\b(?:[Uu]s|(?i:we|our|ours|my|mine|me|you|yours?|self|wir|unsere?|nous))\b"
)
"""Words with which writers may mean themselves. "US" is a country."""
_RIVAL_HINT = re.compile(
    r"\b(?:Them|THEM|(?i:theirs|comp\.? ?\d|comps))(?![\w.-])|(?:^|\.\w+ )them$"
)
"""Words that may mean rivals. They can cause a warning, but never assign the role."""
_ROLE_HINT_PATTERN = re.compile(
    r"(?:(?:is|ist) )?(?:this )?(?:us|we|ours?|mine|me|self|you|wir|nous|them|theirs"
    r"|indire[ck]t\w{0,2}|peers?|benchmark)(?: (?:brand|company|domain|(?:web)?site|shop))?"
)
"""A whole cell or header that hints at a role, such as "Us", "Indirect" or "is ours"."""
_PLURAL = re.compile(r"(?:competitor|rival|concurrent|competidore)s\b|(?:konk|conc)urrenten")
_URL_PATTERN = re.compile(r"\S+\.[^\W\d]\S*")
_QUALIFIER_PATTERN = re.compile(r"\s(?:of|to|for|von|de)\s|[(,:]|\s[-–]\s")
"""The start of a qualifier after a role, as in "Competitor of Oak" or "Competitor (UK)"."""
_NEGATION = re.compile(
    r"\b(?:no|not|non|kein\w?|nicht|pas|geen|niet|não|nie|не|ex|former|ehemalig\w*)\b(?! \d)"
    r"|非|不是|\b(?:of|for|von|de)$"
)
"""A denial, or a role that belongs to somebody else, as in the header "Competitor of"."""
_FILLER_WORD = re.compile(
    r"\d+|.|our|my|the|their|are|is|and|all|main|top|key|other|new|direct|indirect|primary"
    r"|secondary|local|list|names?|domains?|(?:web)?sites?|urls?|unsere?|die|direkter?"
    r"|this|existing|current|ist|webseiten?|nos|les|directs|principa(?:l|ux|les)|nuestros|directos?|onze|наши"
    r"|web|shop|store|company|brand|meine?|mon|notre|mi|nuestr[oa]|sitio|mijn"
)
"""Words that can accompany a role without changing it, as in "Our top 5 competitors"."""
_YES_NO_PATTERN = re.compile(r"\b(?:yes|ja|oui|s[ií]|true) ?/ ?\w+", re.IGNORECASE)
"""The answer options in a header such as "Competitor (yes/no)"."""
_ANSWERS = {
    **dict.fromkeys(("yes", "y", "x", "true", "1", "1.0", "✓", "✔", "✅", "☑", "☒"), True),
    **dict.fromkeys(("ja", "j", "wahr", "oui", "vrai", "sí", "si", "sì", "sim", "tak", "да"), True),
    **dict.fromkeys(("no", "n", "false", "0", "0.0", "-", "\u2013", "☐", "❌"), False),
    **dict.fromkeys(("nein", "falsch", "non", "faux", "não", "nee", "nej", "nie", "нет"), False),
}


def role_in_text(text: str) -> bool | None:
    """Return True if the text says rival, False if client; None if neither, both or negated."""
    if not text:
        return None
    words = _normalise(text)
    is_rival, is_client = bool(_RIVAL_WORD.search(words)), bool(_CLIENT_WORD.search(words))
    return None if is_rival == is_client or _NEGATION.search(words) else is_rival


def role_of_label(text: str) -> bool | None:
    """Return the role if the text is only a label: "Our competitors", but not "Rival Sports"."""
    role = role_in_text(text)
    if role is None:
        return None
    matchers = (_RIVAL_WORD.search, _CLIENT_WORD.search, _FILLER_WORD.fullmatch)
    is_label = all(any(match(word) for match in matchers) for word in _normalise(text).split())
    return role if is_label else None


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
    has_country_codes = len({cell for cell in cells if re.fullmatch("[a-z]{2}", cell)}) > 1
    return not has_country_codes and any(map(_hints_at_role, cells))


def may_mark_client(header: str, cells: Sequence[str]) -> bool:
    """Return whether a column's filled cells may single out a client among rivals.

    A single yes does so under any header, such as `isSubject`. So does a cell like "Own" or "Us".
    """
    answers = [parse_yes_no(cell) for cell in cells]
    if None not in answers:
        return answers.count(True) == 1 or (True in answers and _hints_at_role(header))
    if any(role_of_label(cell) is False for cell in cells):
        return True
    return may_state_roles(header, cells) and any(map(mentions_client, cells))


def _hints_at_role(text: str) -> bool:
    return text.strip() != "US" and bool(_ROLE_HINT_PATTERN.fullmatch(_normalise(text)))


def role_of_cell(text: str) -> bool | None:
    """Return the role stated by a cell of a table's role column.

    "Big competitor" is a rival; "Competitor analysis" and "Lost to a competitor" have no role.
    """
    role = role_in_text(text)
    if not role or role_of_label(text):
        return role
    # Drop a qualifier such as "of Oak", then allow one adjective before a singular role word. "Has
    # competitors" and "High competition" describe a company's market, not its role.
    head = _QUALIFIER_PATTERN.split(text[:_MAX_LENGTH])[0]
    adjective, _space, noun = _normalise(head).partition(" ")
    is_about_market = adjective in {"has", "with", "high", "medium", "low"} or is_plural_label(noun)
    is_rival = role_of_label(head) or (not is_about_market and role_of_label(noun))
    return True if is_rival else None


def is_unqualified(label: str) -> bool:
    """Return whether a label is a role alone: "Is client", and not "New client"."""
    return len({*_normalise(label).split()} - {"is", "a", "this", "our", "ist"}) == 1


def is_plural_label(label: str) -> bool:
    """Return whether a label is plural: beside one domain, "rivals" means that it has rivals."""
    return bool(_PLURAL.search(_normalise(label)))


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

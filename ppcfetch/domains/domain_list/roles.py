"""The words with which people call a domain a client or a rival, in the common languages."""

import re
from unicodedata import normalize

_MAX_LENGTH = 200
_RIVAL = re.compile(
    r"\brival(?:s|e[sn]?|is?)?\b|compet[ia]t[oe]r|competition|competid|competencia|konkurr?en[tzcs]"
    r"|wettbewerb|mitbewerb|conc[uo]rr[eê]n|kilpailij|rakip|конкурент|競合|竞争|競爭|竞品|경쟁"
)
_CLIENT = re.compile(
    r"\b(?:client(?:e?[sn]?|i)|customers?|klant(?:en)?|klient\w*|mandant\w*|клиент\w*|kund(?:er)?"
    r"|own|eigene?|asiakas|müşteri)\b|kunden?\b|顧客|自社|客户|客戶|クライアント|고객"
    r"|\b(?:my|our|meine?|unsere?|mon|notre|mi|nuestr[oa]|mijn|onze)"
    r" (?:(?:web ?)?sites?|web|webseite|sitio|domains?|url|shop|store|company|brand)$"
)
_SELF = re.compile(r"\b(?:[Uu]s|(?i:we|our|ours|my|mine|me|you|yours?|self|wir|unsere?|nous))\b")
"""Words with which writers may mean themselves. "US" is a country."""
_HINT = re.compile(r"\b(?:Them|THEM|(?i:theirs|comp\.? ?\d|comps))(?![\w.-])|(?:^|\.\w+ )them$")
"""Words that may mean rivals, but are too unsure to make any."""
_PLURAL = re.compile(r"(?:competitor|rival|concurrent|competidore)s\b|(?:konk|conc)urrenten")
_ADDRESS = re.compile(r"\S+\.[^\W\d]\S*")
_DESCRIBED = re.compile(r"\s(?:of|to|for|von|de)\s|[(,:]|\s[-–]\s")
_DOUBT = re.compile(
    r"\b(?:no|not|non|kein\w?|nicht|pas|geen|niet|não|nie|не|ex|former|ehemalig\w*)\b(?! \d)"
    r"|非|不是|\b(?:of|for|von|de)$"
)
"""A denial, or a role that belongs to somebody else, as in the header "Competitor of"."""
_FILLER = re.compile(
    r"\d+|.|our|my|the|their|are|is|and|all|main|top|key|other|new|direct|indirect|primary"
    r"|secondary|local|list|names?|domains?|(?:web)?sites?|urls?|unsere?|die|direkter?"
    r"|this|existing|current|ist|webseiten?|nos|les|directs|principa(?:l|ux|les)|nuestros|directos?|onze|наши"
    r"|web|shop|store|company|brand|meine?|mon|notre|mi|nuestr[oa]|sitio|mijn"
)
_CHOICES = re.compile(r"\b(?:yes|ja|oui|s[ií]|true) ?/ ?\w+", re.IGNORECASE)
"""As in the header "Competitor (yes/no)"."""
_ANSWERS = {
    **dict.fromkeys(("yes", "y", "x", "true", "1", "1.0", "✓", "✔", "✅", "☑", "☒"), True),
    **dict.fromkeys(("ja", "j", "wahr", "oui", "vrai", "sí", "si", "sì", "sim", "tak", "да"), True),
    **dict.fromkeys(("no", "n", "false", "0", "0.0", "-", "\u2013", "☐", "❌"), False),
    **dict.fromkeys(("nein", "falsch", "non", "faux", "não", "nee", "nej", "nie", "нет"), False),
}


def says_rival(text: str) -> bool | None:
    """Return True for words that mean rival, False for client, and None for neither or both."""
    if not text:
        return None
    plain = _plain(text)
    is_rival, is_client = bool(_RIVAL.search(plain)), bool(_CLIENT.search(plain))
    return None if is_rival == is_client or _DOUBT.search(plain) else is_rival


def role_of_label(text: str) -> bool | None:
    """Do as `says_rival`, but only for a bare label: "Our competitors", and not "Rival Sports"."""
    role = says_rival(text)
    if role is None:
        return None
    patterns = (_RIVAL.search, _CLIENT.search, _FILLER.fullmatch)
    is_bare = all(any(fits(word) for fits in patterns) for word in _plain(text).split())
    return role if is_bare else None


def mentions_rival(text: str) -> bool:
    """Return whether a text has a word for rival, whatever it says with it."""
    return bool(_RIVAL.search(text.casefold().replace("_", " ")) or _HINT.search(text))


def mentions_client(text: str) -> bool:
    """Return whether a text speaks of a client or of its own writer, outside its addresses."""
    said = _ADDRESS.sub(" ", text[:_MAX_LENGTH])
    return bool(_CLIENT.search(_plain(said)) or _SELF.search(said))


def role_of_cell(text: str) -> bool | None:
    """Do as `says_rival`, but not for "Competitor analysis" or "Lost to a competitor"."""
    role = says_rival(text)
    if not role or role_of_label(text):
        return role
    head = _DESCRIBED.split(text[:_MAX_LENGTH])[0]
    adjective, _space, rest = _plain(head).partition(" ")
    is_described = adjective not in {"has", "with", "high", "medium", "low"} and not names_several(
        rest
    )
    return role_of_label(head) or (is_described and role_of_label(rest)) or None


def is_unqualified(label: str) -> bool:
    """Return whether a label is a role alone: "Is client", and not "New client"."""
    return len({*_plain(label).split()} - {"is", "a", "this", "our", "ist"}) == 1


def names_several(label: str) -> bool:
    """Return whether a label says "rivals", which one domain has rather than is."""
    return bool(_PLURAL.search(_plain(label)))


def is_filler(text: str) -> bool:
    """Return whether a text has only words such as "Website", and so is nobody's name."""
    return all(map(_FILLER.fullmatch, _plain(text).split()))


def says_yes(text: str) -> bool | None:
    """Return True for a yes or a tick, False for a no, and None for anything else."""
    return _ANSWERS.get(text.strip().casefold().removesuffix("\ufe0f"))


def _plain(text: str) -> str:
    """Return the words and numbers in lower case, also those of `isRival` and `rival_2`."""
    text = _CHOICES.sub("", normalize("NFKC", text[:_MAX_LENGTH]))
    spaced = re.sub("(?<=[a-z])(?=[A-Z0-9])", " ", text)
    return " ".join(re.findall(r"[^\W_]+", spaced.casefold()))

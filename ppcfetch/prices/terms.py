"""What a phrase offers: amounts with their roles, a sale, a free trial or a bundle.

The words beside an amount decide its role. An amount whose role is in doubt is left out, so
"100% wool", "Win $5,000" and "$150 minimum order" offer nothing.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from decimal import Decimal
from enum import StrEnum

from ppcfetch.prices.amounts import PERCENT, Amount, find_amounts


def _words(pattern: str) -> re.Pattern[str]:
    return re.compile(pattern, re.IGNORECASE)


# Whole words, then beginnings of words, then those of scripts without spaces or with prefixes.
_DISCOUNT = _words(
    r"(?<![a-z])(?:[o0]ff|sale|less|dto|spar|spare|spara|sparen|rea|ale|soldes|saldi)(?![a-z])"
    r"|\b(?:save|saving|discount|cheaper|reduc|reduz|réduc|rab+at|remise|économis|günstiger"
    r"|nachlass|descuent|descont|descompt|ahorr|economiz|rebaja|scont|risparmi|korting|bespaar"
    r"|taniej|zniżk|obniżk|slev|zľav|popust|kedvezmény|indirim|alennu|afsláttur|cashback|diskon"
    r"|diskaun|hemat|giảm|скидк|знижк|отстъпк|έκπτωσ|cash back|promo)"
    r"|割引|引き|オフ|還元|折扣|优惠|優惠|할인|세일|ลด|خصم|تخفيض|تخفیف|وفر|הנחה|छूट"
)
_NEAR_BEFORE = re.compile(r"(?:[^\s|]+\s+){0,5}[^\s|]*$")
_NEAR_AFTER = re.compile(r"\s*(?:[^\s|,.:!–-]+\s*){0,2}")
_HIGHEST = 90
"""A higher percentage is a discount only if the next word says so: "Sale: 95% Cotton" is none."""
_MINUS = re.compile(r"(?:^|[\s(:])[-−–]$")
_SAVE = _words(
    r"\b(?:save|savings?|spar|spare|spara|sparen|discount|rab+at+|remise|économisez|ahorra"
    r"|risparmia|bespaar|скидк\w+)(?: (?:up|to|over|of|an|extra|you|sie|jetzt|bis|zu|von|de|hasta"
    r"|jusqu.à|fino|a|tot|до|more|than))* ?$|\b(?:get|receive)(?: up to)? $"
)
_OFF = _words(
    r" ?(?:de |di |in )?(?:(?:[o0]ff|dto|sparen)(?!-?[a-z])|discount|cheaper|savings?|cash ?back"
    r"|rab+at|remise|réduc|günstiger|nachlass|descuent|descont|scont|korting|taniej|voucher"
    r"|bonus|credit|gift card|gutschein|coupon|割引|引き?|オフ|할인)"
)
_FORMER = _words(
    r"\b(?:was|were|statt|anstatt|vorher|uvp|rrp|m?s?rp|reg|regular|regularly|usually|normally"
    r"|previously|(?:down|reduced|cut) from|instead of|(?:list|original|regular) price|compare at"
    r"|au lieu de|antes|avant|prima|anziché)\W*$"
)
_DOWN_TO = _words(r"\W*(?:(?:to|now|por|auf|voor|nur|jetzt|only)\W*)*")
"""What stands between a former price and a lower one."""
_NO_OFFER = _words(
    r"\b(?:win|won|prizes?|jackpot|earn|salary|jobs?|loans?|borrow|recovered|raised|donated?|saved"
    r"|insured|worth|funding|gewinn\w*|verdien\w*|gehalt|kredit\w*|gespendet|spenden|versichert"
    r"|gagne\w*|gana|préstamos?|billion)\b"
)
_NO_PRICE_BEFORE = _words(r"\b(?:up ?to|bis zu|valued at|make|paying)\W*$|\bwe (?:buy|pay)\b")
_COVER = _words(r"\b(?:cover|liability|insurance|deckung)")
_INSURED = 50_000
"""Beside those words, a larger sum is what is insured."""
_CLAIM = _words(r"(?<!new )\b(?:customers|clients|members|users|drivers) save\b")
_NO_PRICE_AFTER = re.compile(
    r"['’]?s\b|[A-Z]\b| (?:L|[Mm]il)\b"
    r"|(?i: (?:in |life )?(?:cover|coverage|insurance|assets|down|due|deposit)\b)"
)
_NO_DISCOUNT = _words(r" ?(?:apr|apy|interest|financ|zins)")
_OVER = _words(
    r"\b(?:over|above|orders?(?: of| from)?|spend|bet|über|över|plus de|superiores a|acima de"
    r"|sopra i|boven)\W*$"
)
_FROM = r"(?:from|ab|dès|[àa] partir de|desde|da|vanaf|od|on|bei)\W*$"
_DELIVERY = (
    r"(?:shipping|delivery|versand\w*|liefer\w+|livraison|envío|spedizione|verzending|frete|frakt"
    r"|dostawa)"
)
_FREE = _words(r"\b(?:free|fri)\b|gr[aá]tis|kostenlos|kostenfrei|gratuit|offerte|darmow|無料")
_DELIVERED_FROM = _words(rf"{_DELIVERY}(?: (?:{_FREE.pattern})\w*)? (?:{_FROM}|$)")
_OFF_FROM = _words(r"\b(?:off from|rabatt ab)\W*$")
_MINIMUM = _words(r"\bmin(?:imum|\.|dest\w+)|bestellwert|einkauf|d.achat|\bor more\b|以上")
_PER = _words(
    r"(?:/\w+)?? ?(?:/ ?|(?:a|per|pro|im|par|al) |(?=\w+ly))(?:(?P<month>m[oe]\w*|mth)"
    r"|(?P<year>y(?:ea)?r(?:ly)?|jahr|an)|(?P<week>w(?:ee)?k(?:ly)?|woche)|(?P<day>day|night|tag))\b"
)
_UP_TO = _words(r"\bup ?to\b|\bbis ?zu\b|jusqu|\bhasta\b|fino a|\btot\b|\bдо\b|最大|최대")

_LENGTH = r"(?P<count>\d+|\ba|\bone|\bfirst)[ -]?(?P<unit>day|tag|jour|día|week|woche|month|monat)"
_DAYS = {"w": 7, "m": 30}
# In "gluten free bread" or "days free parking", something else is free.
_ITSELF_FREE = r"free(?=\W*$|[,.!:]|\W*(?:for|today|now|on|with|when|then|and)\b)"
_TRIAL = _words(
    r"free ?trial|(?:week|month)s? on us|free for (?:\d+|a|one) ?(?:day|week|month)"
    rf"|\b(?:(?:day|week|month)s? (?:for )?|try\b.{{0,30}} ){_ITSELF_FREE}"
    r"|teste.{0,25}(?:kostenlos|gratis)|(?:kostenlos|gratis).{0,20}teste|essai gratuit"
    r"|prueba gratis|prova gratuita|無料体験|무료 ?체험"
)
_FOR = _words(r"\b([2-9]) ?(?:for|f[üu]r|pour|por) ?([1-8])\b(?![.,]\d| ?[%€])|\b([23])x([12])\b")
_GET = _words(r"\bbuy (one|two|\d),? get (one|\d)\b")
_TWO_FOR_ONE = _words(r"\bBOGOF?\b|[买買]一送一|\b1\+1\b")
_PART = _words(
    r"\bhalf[ -]price\b|halbe[nr] Preis|moitié prix|mitad de precio|半額|半[价價]|\d[折割]"
)
_SIZE = re.compile(r"[.,]\d| ?c?m\b")
SALE = _words(
    r"(?<!for )(?<!of )\b(?:sale|soldes|saldi|rebajas|uitverkoop|clearance|blowout)\b(?! of)"
    r"|(?:aus|schluss)verkauf|(?<=black )friday|(?<=cyber )(?:monday|week)|セール|세일"
)
"""The word that ends the name of a sale."""
_REACH = 40
"""Characters beside an amount that are looked at."""


class AmountRole(StrEnum):
    """What an amount means to the buyer."""

    PRICE = "price"
    DISCOUNT = "discount"
    THRESHOLD = "threshold"
    """What one has to spend to get something."""


class OfferKind(StrEnum):
    """What an offer consists of."""

    AMOUNT = "amount"
    SALE = "sale"
    TRIAL = "trial"
    BUNDLE = "bundle"
    """Such as "3 for 2" or "half price"."""


@dataclass(frozen=True, slots=True)
class Term:
    """An amount of an offer."""

    role: AmountRole
    amount: Amount


@dataclass(frozen=True, slots=True)
class Terms:
    """All that one phrase offers."""

    kind: OfferKind
    amounts: tuple[Term, ...] = ()
    detail: str = ""
    """The period of a recurring price, the days of a trial, or a bundle such as `3/2`."""
    former: Amount | None = None
    """An earlier price that the phrase names itself."""
    is_up_to: bool = False

    @property
    def signature(self) -> tuple[object, ...]:
        """What is equal for all ways to write the same terms."""
        amounts = ((one.role, one.amount.value, one.amount.unit) for one in self.amounts)
        return self.kind, self.detail, frozenset(amounts)

    def of_role(self, role: AmountRole) -> list[Amount]:
        """Return the amounts with a role, in the order of the text."""
        return [one.amount for one in self.amounts if one.role is role]


def read_terms(text: str) -> Terms | None:
    """Return what a phrase offers, or None if it is no offer."""
    amounts: list[Term] = []
    former, per, found = None, "", list(find_amounts(text))
    for place, amount in enumerate(found):
        start = found[place - 1].end if place and amount.unit != PERCENT else 0
        before = text[max(start, amount.start - _REACH) : amount.start]
        after = text[amount.end : amount.end + _REACH]
        if _is_former(text, amount, before, found[place + 1 : place + 2]):
            former = amount
        elif role := _role_of(text, amount, before, after):
            amounts.append(Term(role, amount))
            if role is AmountRole.PRICE and (period := _PER.match(after)):
                per = period.lastgroup or ""
    roles = {one.role for one in amounts}
    if roles - {AmountRole.THRESHOLD} or (roles and _FREE.search(text)):
        return Terms(OfferKind.AMOUNT, tuple(amounts), per, former, bool(_UP_TO.search(text)))
    return _without_amount(text)


def changed_terms(old: Terms, new: Terms) -> list[tuple[Term, Term]]:
    """Return the pairs of amounts with the same role and unit whose values differ, prices first."""
    pairs = [
        (Term(role, before), Term(role, now))
        for role in AmountRole
        for before, now in zip(old.of_role(role), new.of_role(role), strict=False)
    ]
    return [
        (before, now)
        for before, now in pairs
        if before.amount.unit == now.amount.unit and before.amount.value != now.amount.value
    ]


def _is_former(text: str, amount: Amount, before: str, following: Sequence[Amount]) -> bool:
    is_lowered = any(
        one.unit == amount.unit
        and one.value < amount.value
        and _DOWN_TO.fullmatch(text, amount.end, one.start)
        and not _OFF.match(text, one.end)
        for one in following
    )
    return amount.unit != PERCENT and (is_lowered or bool(_FORMER.search(before)))


def _role_of(text: str, amount: Amount, before: str, after: str) -> AmountRole | None:
    if amount.unit == PERCENT:
        is_discount = _is_discount(amount.value, before, after) and not _NO_DISCOUNT.match(after)
        return AmountRole.DISCOUNT if is_discount else None
    if _NO_PRICE_AFTER.match(after) or not amount.value:
        return None
    if (amount.value > _INSURED and _COVER.search(before)) or (
        _CLAIM.search(before) and _PER.match(after)
    ):
        return None
    beside = " ".join([*before.split()[-3:], amount.written, *after.split()[:3]])
    if _OFF.match(after) or _SAVE.search(before) or _MINUS.search(text[: amount.start]):
        return AmountRole.DISCOUNT
    if _NO_OFFER.search(beside) or _NO_PRICE_BEFORE.search(before):
        return None
    is_for_delivery = _FREE.search(text) and _DELIVERED_FROM.search(before)
    is_over = _MINIMUM.search(beside) or _OVER.search(before) or _OFF_FROM.search(before)
    return AmountRole.THRESHOLD if is_over or is_for_delivery else AmountRole.PRICE


def _is_discount(percent: Decimal, before: str, after: str) -> bool:
    if percent > _HIGHEST:
        return percent <= 100 and bool(_DISCOUNT.match(after.lstrip()))  # noqa: PLR2004 - all
    near = (_NEAR_BEFORE.search(before), _NEAR_AFTER.match(after))
    return bool(_MINUS.search(before) or any(one and _DISCOUNT.search(one[0]) for one in near))


def _without_amount(text: str) -> Terms | None:
    if bundle := _bundle_in(text):
        return Terms(OfferKind.BUNDLE, detail=bundle)
    if _TRIAL.search(text):
        length = re.search(_LENGTH, text, re.IGNORECASE)
        if length is None:
            return Terms(OfferKind.TRIAL)
        count = int(length["count"][:4]) if length["count"].isdecimal() else 1
        return Terms(OfferKind.TRIAL, detail=str(count * _DAYS.get(length["unit"][0].lower(), 1)))
    return Terms(OfferKind.SALE) if SALE.search(text) else None


def _bundle_in(text: str) -> str:
    if (found := _FOR.search(text)) and not _SIZE.match(text, found.end()):
        gets, pays = filter(None, found.groups())
        return f"{gets}/{pays}" if int(pays) < int(gets) <= 3 * int(pays) else ""
    if found := _GET.search(text):
        paid, free = (int({"one": "1", "two": "2"}.get(one.lower(), one)) for one in found.groups())
        return f"{paid + free}/{paid}"
    if found := _PART.search(text):
        return found[0] if found[0][0].isdecimal() else "half"
    return "2/1" if _TWO_FOR_ONE.search(text) else ""

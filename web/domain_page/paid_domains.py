"""What checks of domains know of an advertiser: which it pays for, and with which words."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from ppcfetch.catalogue.pages.advertiser import AdvertiserPage, PaidDomain
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.folding import folded_words
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.rule import Account
from ppcfetch.verdicts.store import Key
from ppcfetch.words import _, number
from web.http.visitor import current_user, services
from web.rendering.formatting import ad_text

CARDS = 8
ANY_NUMBER = "…\N{WORD JOINER}"
_NUMBER = re.compile(r"\d+(?:[.,]\d+)*")
SHARED_WORDS = range(2, 9)
"""How many words ads for several domains must have in common, and how many are compared."""


@dataclass(frozen=True, slots=True)
class PaidDomains:
    """That part of an advertiser's page."""

    page: AdvertiserPage
    sentence: str
    first: PaidDomain | None
    """The domain of its oldest ad."""
    looked_up: int
    cards: Sequence[SameAds]
    accounts: Mapping[Key, Account] = field(default_factory=dict)
    """Whose account it is for each of the domains."""


def paid_domains(advertiser_id: str) -> PaidDomains:
    """Return what to show of the domains that were looked up. Raises: NotFound."""
    page = services().catalogue.advertiser(advertiser_id)
    dated = [paid for paid in page.domains if paid.first_shown]
    user, keys = current_user(), [(paid.domain.name, advertiser_id) for paid in page.domains]
    return PaidDomains(
        page=page,
        sentence=sentence_of(page),
        first=min(dated, key=lambda paid: str(paid.first_shown), default=None),
        looked_up=services().catalogue.counts().domains,
        cards=fold_ads(page.newest)[:CARDS],
        accounts=services().catalogue.read(read_accounts, keys, user.id if user else None),
    )


def sentence_of(page: AdvertiserPage) -> str:
    """Return what to say first: what is so now, of the domains that somebody has looked up."""
    active = [paid for paid in page.domains if paid.figures.active]
    if not page.domains:
        return _("Pays for no ads to domains that were looked up here.")
    if not page.active_domains:
        return _("Its ads to domains known here have all gone quiet.")
    if page.active_domains == 1 and active:
        [paid] = active
        named = _("Pays for ads to one domain known here: {}, which has the same name.")
        other = _("Pays for ads to one domain known here: {}.")
        return (named if paid.has_its_name else other).format(paid.domain.unicode)
    count = number(page.active_domains)
    words, domains = shared_words(active)
    if not words:
        return _("Pays for ads to {} domains that were looked up here.").format(count)
    if domains == page.active_domains:
        return _("Pays for ads to {} domains, usually with “{}”.").format(count, words)
    return _("Pays for ads to {} domains, for {} of them usually with “{}”.").format(
        count, number(domains), words
    )


def shared_words(domains: Sequence[PaidDomain]) -> tuple[str, int]:
    """Return the words that the usual headlines for most domains share, and for how many.

    That is at least half of the domains. The longest such words are returned; numbers in them may
    differ.
    """
    found: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for paid in domains:
        headline = ad_text(paid.usual.content.words.headline) if paid.usual else ""
        for folded, written in dict(_runs(headline)).items():
            found[folded].append(written)
    shared = {
        folded: written
        for folded, written in found.items()
        if len(written) > 1 and len(written) * 2 >= len(domains)
    }
    if not shared:
        return "", 0
    best = shared[max(shared, key=lambda one: (len(shared[one]), len(one), one))]
    words = best[0] if len(set(best)) == 1 else _NUMBER.sub(ANY_NUMBER, best[0])
    return words, len(best)


def _runs(text: str) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield words that stand beside each other, each folded and as they are written."""
    words = list(folded_words(text))
    for length in SHARED_WORDS:
        for first in range(len(words) - length + 1):
            run = words[first : first + length]
            folded = tuple(_NUMBER.sub("0", word) for word, _begin, _end in run)
            yield folded, text[run[0][1] : run[-1][2]]

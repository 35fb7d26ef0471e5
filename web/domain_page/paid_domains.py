"""Which domains an advertiser pays for, and with which words."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from ppcfetch.catalogue.named_domains import NamedDomain
from ppcfetch.catalogue.pages.advertiser import AdvertiserPage, PaidDomain
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.text.folding import folded_words
from ppcfetch.tracking.brands.cases import Standing, read_standings
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.rule import Account, Verdict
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
class DomainRow:
    """A domain in the advertiser's table."""

    domain: DomainName
    verdict: Verdict | None
    ads: int
    active: int
    last_shown: datetime | None
    usual: str | None
    is_confirmed: bool
    """Whether the figures are from a check of the domain, rather than from the words of ads."""
    is_exact: bool = True
    """False if its name was only read from pictures."""
    paid: PaidDomain | None = None
    language: str | None = None

    @property
    def countries(self) -> Sequence[str]:
        """Where its ads were shown, as far as is known."""
        return self.paid.countries if self.paid else ()

    @property
    def running(self) -> int | None:
        """The running ads that the domain's page has for it; None if they are not known."""
        return self.paid.running if self.paid and self.is_confirmed else None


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
    rows: Sequence[DomainRow] = ()
    brands: Sequence[Standing] = ()
    """The viewer's brand alerts."""

    @property
    def markable(self) -> Sequence[DomainName]:
        """The domains for which the viewer can mark it, the likeliest first."""
        cases = [one.domain for one in self.brands if one.has_case]
        listed = [row.domain for row in self.rows]
        return list(dict.fromkeys([*cases, *listed, *(one.domain for one in self.brands)]))


def paid_domains(advertiser_id: str, named: Sequence[NamedDomain] = ()) -> PaidDomains:
    """Return what to show of the domains that were looked up or are `named`. Raises: NotFound."""
    page = services().catalogue.advertiser(advertiser_id)
    dated = [paid for paid in page.domains if paid.first_shown]
    user, read = current_user(), services().catalogue.read
    confirmed = {paid.domain: paid for paid in page.domains}
    by_words = {one.domain: one for one in named}
    keys = {domain: (domain.name, advertiser_id) for domain in (*confirmed, *by_words)}
    accounts = read(read_accounts, list(keys.values()), user.id if user else None)
    return PaidDomains(
        page=page,
        sentence=sentence_of(page),
        first=min(dated, key=lambda paid: str(paid.first_shown), default=None),
        looked_up=services().catalogue.counts().domains,
        cards=fold_ads(page.newest)[:CARDS],
        accounts=accounts,
        rows=[
            _row(confirmed.get(domain), by_words.get(domain), accounts[key].verdict)
            for domain, key in keys.items()
        ],
        brands=read(read_standings, user.id, advertiser_id) if user else (),
    )


def _row(paid: PaidDomain | None, named: NamedDomain | None, verdict: Verdict | None) -> DomainRow:
    """Return the figures of the domain's check, unless more ads name it than that has found."""
    if named and (paid is None or named.ads > paid.ads):
        return DomainRow(
            domain=named.domain,
            verdict=verdict,
            ads=named.ads,
            active=named.active,
            last_shown=named.last_shown,
            usual=named.usual,
            is_confirmed=False,
            is_exact=named.is_exact or paid is not None,
            paid=paid,
        )
    assert paid is not None  # noqa: S101 -- a row comes from one of the two
    words = paid.usual.content.words if paid.usual else None
    return DomainRow(
        domain=paid.domain,
        verdict=verdict,
        ads=paid.ads,
        active=paid.figures.active,
        last_shown=paid.last_shown,
        usual=(words.headline or words.description) if words else None,
        is_confirmed=True,
        paid=paid,
        language=words.language if words else None,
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

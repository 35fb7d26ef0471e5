"""Build the section of an advertiser's page that lists the domains it advertises.

The archive does not say where an advertiser's ads lead, so there are two sources. A check of
shop.example may have found this advertiser (`PaidDomain`), or "shop.example" may appear in its ads
(`NamedDomain`). A verdict says whether the advertiser is a domain's own account, a partner or
somebody else.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from ppcfetch.brand_alerts.cases import AdvertiserStatus, read_advertiser_statuses
from ppcfetch.catalogue.named_domains import NamedDomain
from ppcfetch.catalogue.pages.advertiser import AdvertiserPage, PaidDomain
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, number
from ppcfetch.text.folding import folded_words
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.rule import AdvertiserAccount, Verdict
from ppcfetch.verdicts.store import AdvertiserKey
from web.http.visitor import current_user, services
from web.rendering.formatting import ad_text

MAX_CARDS = 8
ANY_NUMBER = "…\N{WORD JOINER}"
"""Stands for a number that differs between headlines. The joiner prevents a line break after it."""
_NUMBER_PATTERN = re.compile(r"\d+(?:[.,]\d+)*")
NGRAM_LENGTHS = range(2, 9)
"""The lengths, in words, of the phrases that are compared between headlines."""


@dataclass(frozen=True, slots=True)
class PaidDomainRow:
    """A domain in the advertiser's table."""

    domain: DomainName
    verdict: Verdict | None
    ads: int
    active: int
    """How many of the `ads` were shown in the last 30 days."""
    last_shown: datetime | None
    commonest_text: str | None
    is_confirmed: bool
    """Whether the figures come from a check of the domain, rather than from ads that name it."""
    is_exact: bool = True
    """False if the domain's name was only read from pictures, by OCR."""
    paid: PaidDomain | None = None
    """What a check of the domain has found, if there was one."""
    language: str | None = None

    @property
    def countries(self) -> Sequence[str]:
        """The countries in which the ads are known to have been shown."""
        return self.paid.countries if self.paid else ()

    @property
    def running(self) -> int | None:
        """The advertiser's running ads as counted on the domain's page; None if unknown."""
        if self.paid and self.is_confirmed:
            return self.paid.running
        return None


@dataclass(frozen=True, slots=True)
class PaidDomains:
    """The template data for the section."""

    page: AdvertiserPage
    sentence: str
    first: PaidDomain | None
    """The domain of the advertiser's oldest ad."""
    site_domain_count: int
    cards: Sequence[SameAds]
    accounts: Mapping[AdvertiserKey, AdvertiserAccount] = field(default_factory=dict)
    """The verdict and its basis, by (domain, advertiser ID)."""
    rows: Sequence[PaidDomainRow] = ()
    brands: Sequence[AdvertiserStatus] = ()
    """The advertiser's status in each of the viewer's alerts about misuse of a brand."""

    @property
    def verdict_choices(self) -> Sequence[DomainName]:
        """The domains to offer for a verdict: those with a brand alert case, then the others."""
        flagged = [brand.domain for brand in self.brands if brand.has_case]
        advertised = [row.domain for row in self.rows]
        with_alert = [brand.domain for brand in self.brands]
        return list(dict.fromkeys([*flagged, *advertised, *with_alert]))


def build_paid_domains(
    advertiser_id: str, named_domains: Sequence[NamedDomain] = ()
) -> PaidDomains:
    """Build the section from checked domains and those named in ads. Raises: NotFound."""
    page = services().catalogue.advertiser(advertiser_id)
    user, read = current_user(), services().catalogue.read
    from_checks = {paid.domain: paid for paid in page.domains}
    from_ads = {named.domain: named for named in named_domains}
    domains = list(from_checks | from_ads)
    keys = [(domain.name, advertiser_id) for domain in domains]
    accounts = read(read_accounts, keys, user.id if user else None)

    rows = []
    for domain in domains:
        verdict = accounts[domain.name, advertiser_id].verdict
        paid, named = from_checks.get(domain), from_ads.get(domain)
        # If both sources know the domain, use the one that knows more ads. The check wins a tie.
        if named and (paid is None or named.ads > paid.ads):
            rows.append(_row_from_ads(named, paid, verdict))
        else:
            rows.append(_row_from_check(from_checks[domain], verdict))

    dated = [paid for paid in page.domains if paid.first_shown]
    return PaidDomains(
        page=page,
        sentence=describe_paid_domains(page),
        first=min(dated, key=lambda paid: str(paid.first_shown), default=None),
        site_domain_count=services().catalogue.counts().domains,
        cards=group_into_cards(page.newest)[:MAX_CARDS],
        accounts=accounts,
        rows=rows,
        brands=read(read_advertiser_statuses, user.id, advertiser_id) if user else (),
    )


def _row_from_ads(
    named: NamedDomain, paid: PaidDomain | None, verdict: Verdict | None
) -> PaidDomainRow:
    return PaidDomainRow(
        domain=named.domain,
        verdict=verdict,
        ads=named.ads,
        active=named.active,
        last_shown=named.last_shown,
        commonest_text=named.usual,
        is_confirmed=False,
        is_exact=named.is_exact or paid is not None,  # A check confirms a name that OCR has read.
        paid=paid,
    )


def _row_from_check(paid: PaidDomain, verdict: Verdict | None) -> PaidDomainRow:
    commonest_text = language = None
    if paid.usual:
        words = paid.usual.content.words
        commonest_text = words.headline or words.description
        language = words.language
    return PaidDomainRow(
        domain=paid.domain,
        verdict=verdict,
        ads=paid.ads,
        active=paid.figures.active,
        last_shown=paid.last_shown,
        commonest_text=commonest_text,
        is_confirmed=True,
        paid=paid,
        language=language,
    )


def describe_paid_domains(page: AdvertiserPage) -> str:
    """Return the opening sentence: which of the checked domains the advertiser pays for now."""
    # `page.domains` has only the largest domains, whereas `page.active_domains` counts them all.
    active = [paid for paid in page.domains if paid.figures.active]
    if not page.domains:
        return _("Pays for no ads to domains that were looked up here.")
    if not page.active_domains:
        if any(paid.extent.may_lack_running_ads for paid in page.domains):
            return _("No recent ads were found to domains known here, but some may be missing.")
        return _("Its ads to domains known here have all gone quiet.")
    if page.active_domains == 1 and active:
        [paid] = active
        template = _("Pays for ads to one domain known here: {}.")
        if paid.has_its_name:
            template = _("Pays for ads to one domain known here: {}, which has the same name.")
        return template.format(paid.domain.unicode)
    count = number(page.active_domains)
    phrase, sharing_domains = find_shared_phrase(active)
    if not phrase:
        return _("Pays for ads to {} domains that were looked up here.").format(count)
    if sharing_domains == page.active_domains:
        return _("Pays for ads to {} domains, usually with “{}”.").format(count, phrase)
    return _("Pays for ads to {} domains, for {} of them usually with “{}”.").format(
        count, number(sharing_domains), phrase
    )


def find_shared_phrase(domains: Sequence[PaidDomain]) -> tuple[str, int]:
    """Find the phrase that most domains' commonest headlines share. Return (phrase, domain count).

    At least two domains, and at least half of all, must share it; otherwise return `("", 0)`. The
    longest phrase wins a tie.

    Numbers may differ: "Save 20 today" and "Save 30 today" give "Save … today".
    """
    occurrences: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for paid in domains:
        if not paid.usual:
            continue
        headline = ad_text(paid.usual.content.words.headline)
        # The dict counts a phrase only once, even if the headline repeats it.
        for key, phrase in dict(_ngrams(headline)).items():
            occurrences[key].append(phrase)
    shared = {
        key: phrases
        for key, phrases in occurrences.items()
        if len(phrases) > 1 and len(phrases) * 2 >= len(domains)
    }
    if not shared:
        return "", 0
    # Prefer the phrase of the most domains, then the longest. The words themselves break a tie.
    best_key = max(shared, key=lambda key: (len(shared[key]), len(key), key))
    spellings = shared[best_key]
    if len(set(spellings)) == 1:
        return spellings[0], len(spellings)
    return _NUMBER_PATTERN.sub(ANY_NUMBER, spellings[0]), len(spellings)


def _ngrams(text: str) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield each sequence of 2 to 8 adjacent words, as (normalised words, original text)."""
    words = list(folded_words(text))
    for length in NGRAM_LENGTHS:
        for first in range(len(words) - length + 1):
            ngram = words[first : first + length]
            normalised = tuple(_NUMBER_PATTERN.sub("0", word) for word, _begin, _end in ngram)
            _first_word, start, _end = ngram[0]
            _last_word, _start, end = ngram[-1]
            yield normalised, text[start:end]

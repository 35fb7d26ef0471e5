"""Remove from each part of a client report whatever would reveal a hidden domain.

A hidden domain, say ash.example, is one of the author's domains that this client must not learn of.
Its advertiser, Ash Ltd, may also pay for ads to a domain that the report shows, say elm.example.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import combinations

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.news.event import Event
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.reports.brand_use import BrandUse
from ppcfetch.reports.current_offers import CurrentOffer, Shop
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.saved_ads import SavedAd
from ppcfetch.text.folding import fold_text
from ppcfetch.verdicts.names import Likeness, likeness


def redact_events(hidden: HiddenDomains, events: Sequence[Event]) -> list[Event]:
    """Drop the news about Ash Ltd, and keep the news about Elm without naming Ash Ltd."""
    revealing = hidden.revealing_advertisers(event.advertiser_id for event in events)
    kept = []
    for event in events:
        if event.advertiser_id not in revealing:
            kept.append(event)
        elif event.volume_change:
            # "Elm launched 25 ads" stays. "Ash Ltd launched 25 ads to Elm's site" is dropped.
            kept += without_third_parties([replace(event, payer="")])
        elif event.copy_change and event.is_by_owner:
            # "Elm cut a price, paid for by Ash Ltd" becomes "Elm cut a price".
            kept.append(replace(event, payer=""))
    return kept


def redact_facts(
    hidden: HiddenDomains, by_domain: Mapping[DomainName, Facts]
) -> dict[DomainName, Facts]:
    """Remove "paid for by Ash Ltd" from each domain's example ads."""
    payer_ids = (payer_id for facts in by_domain.values() for payer_id in facts.payers)
    revealing = hidden.revealing_advertisers(payer_ids)
    redacted = {}
    for domain, facts in by_domain.items():
        payers = {key: name for key, name in facts.payers.items() if key not in revealing}
        redacted[domain] = replace(facts, payers=payers)
    return redacted


def redact_shops(hidden: HiddenDomains, shops: Sequence[Shop]) -> list[Shop]:
    """Remove "paid for by Ash Ltd" from the table of offers, which has a shop for each domain."""
    offers = (current.offer for shop in shops for current in shop.offers)
    revealing = hidden.revealing_advertisers(
        offer.advertiser_id for offer in offers if offer.agency_name
    )

    def redact(current: CurrentOffer) -> CurrentOffer:
        if current.offer.advertiser_id not in revealing:
            return current
        return replace(current, offer=replace(current.offer, agency_name=""))

    return [replace(shop, offers=tuple(map(redact, shop.offers))) for shop in shops]


def redact_stored_page(hidden: HiddenDomains, texts: Sequence[str]) -> Sequence[str]:
    """Replace "Ash Ltd" with "[…]" in the texts of a report that has been sent already."""
    options = hidden.options
    # These stay, because the author may be the very agency that pays for the ads.
    authors_texts = {options.title, options.sender, options.client_name, options.comment}
    names = {sanitise_text(name) for name in hidden.names_to_redact()} - {""}

    redacted = list(texts)
    for name in sorted(names, key=len, reverse=True):  # "Ash Ltd" must go before "Ash".
        # "Oak Ltd" begins with the brand of oak.fr. If that is shown, it does not reveal oak.de.
        if any(likeness(name, domain) >= Likeness.BEGINS for domain in hidden.shown_domains):
            continue
        whole_name = re.compile(rf"(?<!\w){re.escape(name)}(?!\w)")
        for index, text in enumerate(redacted):
            if text not in authors_texts:
                redacted[index] = whole_name.sub("[…]", text)
    return redacted


def redact_brand_uses(hidden: HiddenDomains, uses: Sequence[BrandUse]) -> list[BrandUse]:
    """Drop the uses of the client's brand by Ash Ltd or ash.example, and mentions of Ash."""
    revealing = set(hidden.revealing_advertisers(use.target for use in uses))
    revealing |= {use.target for use in uses if use.target in hidden.domains}

    # A text may contain a hidden brand by chance, as "next day" does for next.example. The author
    # can overrule such a removal in the form, but not in a sent link, so sent links skip this step.
    if uses and not hidden.options.is_sent:
        # If oak.de is hidden and oak.fr is shown, the word "Oak" is no secret.
        shown_brands = {_brand_of(domain) for domain in hidden.shown_domains}
        secret_brands = {_brand_of(DomainName(domain)) for domain in hidden.domains} - shown_brands
        for use in uses:
            if secret_brands & _word_runs(f"{use.name} {use.quote}"):
                revealing.add(use.target)

    return [use for use in uses if use.target not in revealing]


def redact_saved_ads(hidden: HiddenDomains, ads: Sequence[SavedAd]) -> list[SavedAd]:
    """Drop the author's saved ads that Ash Ltd ran as a third party."""
    if not ads:
        return []
    revealing = hidden.domains_revealed_by_ads(ads, hidden.domains)
    return [ad for ad in ads if ad.id not in revealing]


def read_revealing_targets(
    connection: Connection,
    options: ReportOptions,
    findings: Mapping[str, BrandUse],
    saved_ads: Mapping[str, SavedAd],
) -> set[str]:
    """Return the findings and saved ads that redaction would remove."""
    hidden = HiddenDomains(connection, options)
    harmless = {finding.target for finding in redact_brand_uses(hidden, list(findings.values()))}
    harmless |= {str(ad.id) for ad in redact_saved_ads(hidden, list(saved_ads.values()))}
    return {*findings, *saved_ads} - harmless


def _brand_of(domain: DomainName) -> str:
    """Return the letters of a domain's first label: `fernhill` for fern-hill.example."""
    first_label = domain.unicode.partition(".")[0]
    return "".join(fold_text(first_label).split())


def _word_runs(text: str) -> set[str]:
    """Return each run of adjacent words, joined: "Fern Hill" gives fern, hill and fernhill."""
    words = fold_text(text).split()
    return {"".join(words[start:end]) for start, end in combinations(range(len(words) + 1), 2)}

"""Keep the domains that an author has not ticked out of the other parts of a client report.

A *hidden domain* is in the report's list, but is neither its client nor one of its ticked rivals.
It is a rival that the author has unticked, or another client. Its advertisers may also pay for ads
to the client's site or to a ticked rival's, and would give it away there.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import listed_domains_sql
from ppcfetch.news.event import Event
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.reports.brand_use import BrandUse
from ppcfetch.reports.current_offers import CurrentOffer, Shop
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.saved_ads import SavedAd
from ppcfetch.text.folding import fold_text
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import read_given_verdicts

_SELECT_HIDDEN_DOMAINS = text(f"""
SELECT domain FROM ({listed_domains_sql(":user")}) listed
WHERE list_id = :list AND domain <> :client AND domain <> ALL(CAST(:rivals AS text[]))
""")

_SELECT_ADVERTISED_DOMAINS = text("""
SELECT domain, advertiser_id FROM domain_advertisers
WHERE advertiser_id = ANY(CAST(:advertisers AS text[])) AND domain = ANY(CAST(:domains AS text[]))
""")


@dataclass(frozen=True)
class HiddenDomains:
    """The hidden domains of one report, and filters for the parts that could reveal them."""

    connection: Connection
    options: ReportOptions

    def revealing_uses(self, uses: Sequence[BrandUse]) -> set[str]:
        """Return the targets of the brand uses that belong to a hidden domain, or name one."""
        if not uses:
            return set()
        advertisers = self._hidden_among(use.target for use in uses)
        # The client's own name reveals nothing, even if oak.de is hidden in a report to oak.fr.
        labels = {_label_of(DomainName(domain)) for domain in self._domains}
        labels -= set(map(_label_of, (self.options.client, *(self.options.rivals or ()))))
        return {
            use.target
            for use in uses
            if use.target in advertisers or labels & _word_runs(f"{use.name} {use.quote}")
        }

    def revealing_ads(self, saved: Sequence[SavedAd]) -> set[str]:
        """Return the IDs of the saved ads that a hidden domain's advertiser ran as a third party.

        If an agency works for both the hidden domain and the ad's, the ad reveals nothing.
        """
        accounts = {str(ad.id): ad.key[:2] for ad in saved}  # Each is (domain, advertiser ID).
        hidden = self._hidden_among(advertiser for _domain, advertiser in accounts.values())
        shared = {
            (domain, advertiser) for domain, advertiser in accounts.values() if advertiser in hidden
        }
        _verdicts, owners = read_verdicts_and_owners(self.connection, shared, self.options.user_id)
        third_parties = shared.difference(owners)
        return {ad_id for ad_id, account in accounts.items() if account in third_parties}

    def filter_events(self, events: Sequence[Event]) -> list[Event]:
        """Return the news about ticked rivals without the advertisers of hidden domains.

        "Oak Ltd started 25 ads for elm.example" is dropped, whereas "Elm cut a price, paid for by
        Oak Ltd" only loses its last words.
        """
        advertisers = self._hidden_among(event.advertiser_id for event in events)
        filtered = []
        for event in events:
            if event.advertiser_id not in advertisers:
                filtered.append(event)
            elif event.volume_change:
                filtered += without_third_parties([replace(event, payer="")])
            elif event.copy_change and event.is_owners:
                filtered.append(replace(event, payer=""))
        return filtered

    def filter_facts(self, by_domain: Mapping[DomainName, Facts]) -> dict[DomainName, Facts]:
        """Return the facts without "paid for by" where it would name a hidden advertiser."""
        hidden = self._hidden_among(key for entry in by_domain.values() for key in entry.payers)
        return {
            domain: replace(
                entry, payers={key: name for key, name in entry.payers.items() if key not in hidden}
            )
            for domain, entry in by_domain.items()
        }

    def filter_shops(self, shops: Sequence[Shop]) -> list[Shop]:
        """Return the offer table without "paid for by" where it would name a hidden advertiser."""
        offers = (current.offer for shop in shops for current in shop.offers)
        hidden = self._hidden_among(offer.advertiser_id for offer in offers if offer.payer)

        def without_payer(current: CurrentOffer) -> CurrentOffer:
            if current.offer.advertiser_id not in hidden:
                return current
            return replace(current, offer=replace(current.offer, payer=""))

        return [replace(shop, offers=tuple(map(without_payer, shop.offers))) for shop in shops]

    @cached_property
    def _domains(self) -> Sequence[str]:
        if self.options.listed_by or self.options.rivals is None:
            return []  # A legacy link stays as it was sent.
        return self.connection.scalars(_SELECT_HIDDEN_DOMAINS, self.options.values).all()

    def _hidden_among(self, advertiser_ids: Iterable[str | None]) -> Collection[str]:
        """Return those advertisers that have ads to a hidden domain.

        One that is marked as "somebody else" there, such as a coupon site, does not count.
        """
        candidates = list(set(filter(None, advertiser_ids)))
        if not (candidates and self._domains):
            return ()
        parameters = {"advertisers": candidates, "domains": self._domains}
        rows = self.connection.execute(_SELECT_ADVERTISED_DOMAINS, parameters)
        accounts = [(row.domain, row.advertiser_id) for row in rows]
        verdicts = read_given_verdicts(self.connection, accounts, self.options.user_id)
        related = (account for account in accounts if verdicts.get(account) is not Verdict.OTHER)
        return {advertiser for _domain, advertiser in related}


def read_revealing(
    connection: Connection,
    options: ReportOptions,
    uses: Sequence[BrandUse],
    saved: Sequence[SavedAd],
) -> set[str]:
    """Return the brand uses (by target) and saved ads (by ID) that would reveal a hidden domain."""
    hidden = HiddenDomains(connection, options)
    return hidden.revealing_uses(uses) | hidden.revealing_ads(saved)


def _label_of(domain: DomainName) -> str:
    """Return the letters of a domain's first label: `fernhill` for fern-hill.example."""
    return "".join(fold_text(domain.unicode.partition(".")[0]).split())


def _word_runs(words: str) -> set[str]:
    """Return each run of adjacent words, joined: "Fern Hill" gives fern, hill and fernhill."""
    folded = fold_text(words).split()
    return {"".join(folded[start:end]) for start, end in combinations(range(len(folded) + 1), 2)}

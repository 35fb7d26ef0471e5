"""Load a domain page's data as the current visitor may see it.

Users get their own verdicts on advertisers (own account, partner or somebody else). Visitors who
may not browse the site must not learn which other domains were looked up here.
"""

from collections.abc import Iterable
from dataclasses import replace

from ppcfetch.accounts.users import User
from ppcfetch.catalogue.payers import PayingAdvertiser, with_own_verdicts
from ppcfetch.catalogue.reader import Read
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from ppcfetch.verdicts.rule import VerdictBasis
from web.domain_page.cache import page_cache
from web.http.visitor import current_user, may_browse, services


def read_domain(query: DomainQuery, state: DomainPage | None = None) -> DomainPage:
    """Return the page data for this visitor. Pass the domain's `state` if it was just read."""
    page, user = page_cache().page(query, state), current_user()
    with services().catalogue.snapshot() as read:
        return for_visitor(read, page, user)


def for_visitor(read: Read, page: DomainPage, user: User | None) -> DomainPage:
    """Adapt the page data that everybody shares to this visitor."""
    if user and page.payers:
        payers = read(with_own_verdicts, page.domain, page.payers, user.id)
        page = replace(page, payers=tuple(payers))
    if may_browse():
        return page
    return replace(page, payers=as_visible(page.payers))


def as_visible(payers: Iterable[PayingAdvertiser]) -> tuple[PayingAdvertiser, ...]:
    """Return the advertisers, hiding their other domains unless the visitor may browse."""
    if may_browse():
        return tuple(payers)
    return tuple(_hide_other_domains(payer) for payer in payers)


def _hide_other_domains(advertiser: PayingAdvertiser) -> PayingAdvertiser:
    evidence = advertiser.evidence
    if evidence is VerdictBasis.OTHER_NAME:  # This reason would name another domain.
        evidence = None
    return replace(advertiser, elsewhere=(), matching_domain=None, evidence=evidence)

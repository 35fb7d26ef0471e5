"""What a visitor may read about a domain: strangers do not learn which others were looked up."""

from collections.abc import Iterable
from dataclasses import replace

from ppcfetch.catalogue.payers import Evidence, Payer, with_own_verdicts
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from web.domain_page.cache import page_cache
from web.http.visitor import current_user, may_browse, services


def read_domain(query: DomainQuery, state: DomainPage | None = None) -> DomainPage:
    """Return a domain's page for this visitor. Pass its state if that was just read."""
    page = page_cache().page(query, state)
    if (user := current_user()) and page.payers:
        payers = services().catalogue.read(with_own_verdicts, page.domain, page.payers, user.id)
        page = replace(page, payers=tuple(payers))
    return page if may_browse() else replace(page, payers=as_visible(page.payers))


def as_visible(payers: Iterable[Payer]) -> tuple[Payer, ...]:
    """Return advertisers with only what this visitor may know of them."""
    return tuple(payers if may_browse() else map(_alone, payers))


def _alone(payer: Payer) -> Payer:
    """Return an advertiser as if it paid for no other domain."""
    is_named = payer.evidence is Evidence.OTHER_NAME
    evidence = None if is_named else payer.evidence
    return replace(payer, elsewhere=(), named=None, evidence=evidence)

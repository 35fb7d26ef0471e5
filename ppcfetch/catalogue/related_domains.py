"""Find domains that share advertisers with a domain, for links on its page and in comparisons."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence

from sqlalchemy import Connection

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.rule import Verdict


def rank_other_domains(advertisers: Iterable[PayingAdvertiser]) -> Sequence[tuple[DomainName, int]]:
    """Return the advertisers' other domains, each with how many of these advertisers it has.

    The domain with the most comes first. Among equals, those of earlier advertisers come first.
    Unlisted domains are left out.
    """
    domains = (domain for advertiser in advertisers for domain in advertiser.listed_elsewhere)
    return Counter(domains).most_common()


def read_related_domains(
    connection: Connection, advertisers: Collection[PayingAdvertiser]
) -> Sequence[DomainName]:
    """Return the advertisers' other domains that a page may recommend, the closest first.

    Unlisted domains are left out. An advertiser that is marked as "somebody else" adds no domain,
    and neither does one whose name is hidden, because its domains could give the name away.
    """
    # Hiding a name deletes it, so only an advertiser without a name can be hidden.
    nameless_ids = [advertiser.advertiser_id for advertiser in advertisers if not advertiser.name]
    hidden_ids: set[str] = set()
    if nameless_ids:
        query = t"""
            SELECT advertiser_id FROM advertisers
            WHERE advertiser_id = ANY(CAST({nameless_ids} AS text[])) AND hidden
        """
        hidden_ids = set(run_sql(connection, query, plan_once=True).scalars())
    ranked = rank_other_domains(
        advertiser
        for advertiser in advertisers
        if advertiser.verdict is not Verdict.OTHER and advertiser.advertiser_id not in hidden_ids
    )
    return [domain for domain, _count in ranked]

"""Tell an operator what forgetting a domain would delete, and what would stay."""

from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class ForgettingPreview:
    """What is stored about a domain."""

    is_looked_up: bool
    ads: int
    ads_with_words: int
    pictures: int
    """The pictures that its ads show. Those that other ads show too are not deleted."""
    events: int
    checks: int
    advertisers_with_copies: list[str]
    """The advertisers that were looked up by their ID, and so hold copies of some of the ads."""
    is_formerly_listed: bool
    """Whether a list once had the domain, so that its reports hide the domain's advertisers."""


def read_preview(connection: Connection, domain: DomainName) -> ForgettingPreview:
    """Count what is stored about a domain."""
    name = domain.name
    # One row, also for a domain that is not stored.
    counts = t"""
    SELECT EXISTS (SELECT FROM domains WHERE domain = {name}) AS is_looked_up,
        coalesce((SELECT ads FROM domains WHERE domain = {name}), 0) AS ads,
        count(wording) AS ads_with_words,
        count(DISTINCT picture) AS pictures,
        (SELECT count(*) FROM events WHERE domain = {name}) AS events,
        (SELECT count(*) FROM fetches WHERE domain = {name}) AS checks,
        ARRAY(
            SELECT advertiser_id FROM domain_advertisers
            WHERE domain = {name} AND advertiser_id <> {name}
                AND advertiser_id IN (SELECT domain FROM domains WHERE ads > 0)
            ORDER BY advertiser_id
        ) AS advertisers_with_copies,
        EXISTS (SELECT FROM removed_list_domains WHERE domain = {name}) AS is_formerly_listed
    FROM ad_content WHERE domain = {name}
    """
    return ForgettingPreview(**run_sql(connection, counts).one()._asdict())

"""Say how much is known about the offers of each domain in a period.

A list's file, its rows in the API and the warning beside its offers use this, so that nobody reads
"no offer has changed" where the truth is "we could not tell".
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import end_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_knowledge import PeriodKnowledge, read_period_knowledge
from ppcfetch.watches.known_days import KnownDays


class OfferCoverage(NamedTuple):
    """What the offers of one domain in a period rest on."""

    ads: int
    """The stored ads that ran in the period."""
    read_ads: int
    """Those of them whose words were read. Only these can show offers."""
    is_compared: bool
    """Whether its offers were compared up to the period's end, or as far as its schedule allows."""


def read_offer_coverage(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    known_days: KnownDays,
) -> Mapping[str, OfferCoverage]:
    """Return the coverage of each domain by name. The cost grows with the ads of the period."""
    names = list(map(str, domains))
    formats = sorted(FORMATS_BY_CODE)
    end = end_of(period.last)
    # One row per domain, with its ads in the period, and those of them that were read.
    query = t"""
        WITH read_ads AS MATERIALIZED (
            SELECT domain, count(*) AS ads FROM (
                SELECT domain, advertiser_id, creative_id FROM ads
                -- Listing all formats lets the planner use the index `ads_by_last_shown`.
                WHERE format = ANY(CAST({formats} AS smallint[]))
                    AND domain = ANY(CAST({names} AS text[]))
                    AND last_shown >= {period.start} AND (first_shown > {end}) IS NOT true
                -- With a join instead, the planner scans the ads of the whole site.
                INTERSECT
                SELECT domain, advertiser_id, creative_id FROM ad_content
                WHERE domain = ANY(CAST({names} AS text[]))
                    -- The state 'none' means that the ad has nothing to read. A picture also needs
                    -- OCR.
                    AND state IN ('read', 'none') AND NOT to_transcribe AND unread IS NULL
            ) with_words
            GROUP BY domain
        )
        SELECT name, shown.active, coalesce(read_ads.ads, 0)
        FROM unnest(CAST({names} AS text[])) AS name
        LEFT JOIN read_ads ON read_ads.domain = name
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql} FROM ad_days
            WHERE domain = name AND advertiser_id = '' AND day > {period.day_before}
        ) shown
    """
    knowledge = read_period_knowledge(connection, names, period)
    with_unknown_days = known_days.with_unknown_days
    coverages = {}
    for name, ads, read_ads in run_sql(connection, query).all():
        is_compared = name not in with_unknown_days and _is_read(knowledge.get(name), period, ads)
        coverages[name] = OfferCoverage(ads, read_ads, is_compared)
    return coverages


def _is_read(known: PeriodKnowledge | None, period: ReportPeriod, ads: int) -> bool:
    """Return whether some of a period is known, and the words of its `ads` are known as far."""
    if known is None or known.ads_until is None or known.ads_until < period.first:
        return False
    if not ads:
        return True
    if known.offers_until is None:
        return False
    return known.offers_until >= min(period.last, known.ads_until)

"""Name the data on which each part of a client report relies.

A shared report says that a rival cut its price, and later that price turns out to be misread. The
stored page must then lose the claim, and also the ad that illustrates it. So each part of the page
lists its *dependencies*: keys such as `event:12`, or a rival's domain. An HTML attribute holds
them, separated by spaces.
"""

from collections.abc import Collection, Iterable

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.reports.brand_use import BrandUse
from ppcfetch.reports.changes import ReportRow
from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.offers import Offer
from web.reports.clauses import opening_dependencies, quoted_dependencies


def of_rows(domain: DomainName, rows: Iterable[ReportRow]) -> str:
    """Return the dependencies of a group of rows: the rival, and each row's opening claim."""
    keys = [domain.name]
    for row in rows:
        keys.extend(opening_dependencies(domain, row))
    return " ".join(dict.fromkeys(keys))


def of_offer(report: CompetitorReport, offer: Offer) -> str:
    """Tie an offer in the table to the rows that report it, since its price may be misread."""
    keys = []
    for rival in report.all_changes:
        if rival.domain != offer.domain:
            continue
        for parent in rival.rows:
            for row in parent.nested_rows or (parent,):  # A row may group several others under it.
                if list(row.topics) == [offer.topic]:
                    keys.append(_of_example(rival.domain, row, offer.headline))
    return " ".join(keys)


def of_ad(report: CompetitorReport, stored: StoredAd) -> str:
    """Return the dependencies that an ad takes from the rows that it illustrates."""
    ad_key = stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    headline = sanitise_text(stored.content.words.headline)
    keys = []
    for rival in report.ticked_changes:
        for row in rival.main_rows:
            if row.ad_key == ad_key:
                keys.append(_of_example(rival.domain, row, headline))
    return " ".join(keys)


def of_brand_use(report: CompetitorReport, use: BrandUse) -> list[str]:
    """Return the key of a use of the client's brand, and its domain if that is a rival."""
    keys = [f"use:{use.target}"]
    for rival in report.options.rivals or ():
        if rival.name == use.target:
            keys.append(rival.name)
    return keys


def of_rivals_except(report: CompetitorReport, shown: Collection[DomainName]) -> str:
    """Return the dependencies of a text about the rivals that a table does not show."""
    rivals = report.options.rivals or ()
    return " ".join(rival.name for rival in rivals if rival not in shown)


def _of_example(domain: DomainName, row: ReportRow, words: str) -> str:
    """Return what an ad or offer depends on: the row's phrases in it, or else the opening claim.

    An offer's ending is no dependency, since withdrawing the ending leaves the example true.
    """
    if not row.nested_rows and (quoted := quoted_dependencies(row, words)):
        return " ".join(quoted)
    if not row.is_ended_offer and (opening := opening_dependencies(domain, row)):
        return " ".join(opening)
    return domain.name

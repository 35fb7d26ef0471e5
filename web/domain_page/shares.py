"""Build the "Who pays" box of a domain page: how the running ads divide among advertisers.

Each advertiser (`PayingAdvertiser`) may have a verdict: the domain's owner, a partner, or a third
party (`WARNING_VERDICT`). Third parties are shown as warnings. Active ads are those shown in the
last 30 days.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.news.grouping.ranking import WARNING_VERDICT

_MAX_ROWS = 8
"""The maximum number of advertisers with running ads that the box names."""
_MAX_WARNING_ROWS = 3
"""Warnings have priority for this many rows, however few ads they have."""
_MAX_IDLE = 3
"""The maximum number of advertisers without running ads that the box names."""


@dataclass(frozen=True, slots=True)
class _Shares:
    """The box's contents. The ad counts in `rows`, plus `other_ads`, add up to `total`."""

    total: int
    rows: Sequence[tuple[PayingAdvertiser, int]]
    other_payers: int
    other_ads: int
    other_warnings: int
    """How many of the `other_payers`, the advertisers without a row, are warnings."""
    idle: Sequence[PayingAdvertiser]
    """Active advertisers without running ads: warnings, unclassified or due for review.

    If no ads run at all, the most recent other advertiser is added."""
    more_idle: int
    warnings: int
    """The number of warnings in the last 30 days, whether or not their ads still run."""


def shares_of(page: DomainPage, *, is_signed_in: bool) -> _Shares:
    """Count running ads by advertiser; for a past day, count the ads that were active then."""
    running = page.as_of and page.as_of.running
    if running:
        ad_counts, total, payer_count = (
            running.by_advertiser,
            running.total,
            len(running.by_advertiser),
        )
    else:
        ad_counts = {payer.advertiser_id: payer.figures.active for payer in page.payers}
        total, payer_count = (
            sum(figures.active for figures in page.figures.values()),
            page.active_payers,
        )
    paying = sorted(
        (payer for payer in page.payers if ad_counts.get(payer.advertiser_id)),
        key=lambda payer: (-ad_counts[payer.advertiser_id], payer.advertiser_id),
    )
    warnings = [payer for payer in paying if payer.verdict is WARNING_VERDICT]
    reserved = warnings[:_MAX_WARNING_ROWS]
    selected = [*reserved, *(payer for payer in paying if payer not in reserved)][:_MAX_ROWS]
    rows = [(payer, ad_counts[payer.advertiser_id]) for payer in paying if payer in selected]
    stopped = [
        payer
        for payer in page.payers
        if payer.figures.active and not ad_counts.get(payer.advertiser_id)
    ]
    unloaded_count = max(page.active_payers - payer_count - len(stopped), 0)
    idle = [
        payer
        for payer in stopped
        if payer.verdict in {WARNING_VERDICT, None}
        or (is_signed_in and payer.account.is_for_review)
    ]
    if not total:  # Nothing is running, so name the most recent advertiser.
        dated = [payer for payer in page.payers if payer.last_shown and payer not in idle]
        idle += sorted(dated, key=lambda payer: str(payer.last_shown))[-1:]
    idle.sort(key=lambda payer: payer.verdict is not WARNING_VERDICT)
    return _Shares(
        total=total,
        rows=rows,
        other_payers=payer_count - len(rows),
        other_ads=total - sum(ad_count for _payer, ad_count in rows),
        other_warnings=sum(payer not in selected for payer in warnings),
        idle=idle[:_MAX_IDLE],
        more_idle=len(idle[_MAX_IDLE:]) + unloaded_count,
        warnings=sum(payer.verdict is WARNING_VERDICT for payer in (*paying, *stopped)),
    )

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
    running = page.as_of.running if page.as_of else None
    if running:
        ad_counts = running.by_advertiser
        total = running.total
        paying_count = len(running.by_advertiser)
    else:
        ad_counts = {
            advertiser.advertiser_id: advertiser.figures.active for advertiser in page.payers
        }
        total = sum(figures.active for figures in page.figures.values())
        paying_count = page.active_payers

    paying = [advertiser for advertiser in page.payers if ad_counts.get(advertiser.advertiser_id)]
    paying.sort(
        key=lambda advertiser: (-ad_counts[advertiser.advertiser_id], advertiser.advertiser_id)
    )
    warnings = [advertiser for advertiser in paying if advertiser.verdict is WARNING_VERDICT]
    prioritised = warnings[:_MAX_WARNING_ROWS]
    others = [advertiser for advertiser in paying if advertiser not in prioritised]
    selected = [*prioritised, *others][:_MAX_ROWS]
    rows = [
        (advertiser, ad_counts[advertiser.advertiser_id])
        for advertiser in paying
        if advertiser in selected
    ]

    active = [advertiser for advertiser in page.payers if advertiser.figures.active]
    stopped = [advertiser for advertiser in active if not ad_counts.get(advertiser.advertiser_id)]
    # `page.payers` is limited in size, so it may lack some advertisers whose ads have stopped.
    unloaded_count = max(page.active_payers - paying_count - len(stopped), 0)
    idle = [
        advertiser
        for advertiser in stopped
        if _needs_attention(advertiser, is_signed_in=is_signed_in)
    ]
    if not total:  # Nothing is running, so name the most recent advertiser.
        dated = [
            advertiser
            for advertiser in page.payers
            if advertiser.last_shown and advertiser not in idle
        ]
        idle += sorted(dated, key=lambda advertiser: str(advertiser.last_shown))[-1:]
    idle.sort(key=lambda advertiser: advertiser.verdict is not WARNING_VERDICT)

    return _Shares(
        total=total,
        rows=rows,
        other_payers=paying_count - len(rows),
        other_ads=total - sum(ad_count for _advertiser, ad_count in rows),
        other_warnings=sum(advertiser not in selected for advertiser in warnings),
        idle=idle[:_MAX_IDLE],
        more_idle=len(idle[_MAX_IDLE:]) + unloaded_count,
        warnings=sum(advertiser.verdict is WARNING_VERDICT for advertiser in (*paying, *stopped)),
    )


def _needs_attention(advertiser: PayingAdvertiser, *, is_signed_in: bool) -> bool:
    """Return whether an advertiser is a third party, has no verdict, or is due for review."""
    is_for_review = is_signed_in and advertiser.account.is_for_review
    return advertiser.verdict in {WARNING_VERDICT, None} or is_for_review

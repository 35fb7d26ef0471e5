"""Build the "Who pays" box of a domain page: how the running ads divide among advertisers.

For example: Shop Ltd 40, Agency Ltd 12, and 3 more advertisers with 5. Below these rows, the box
names a few "idle" advertisers, whose ads no longer run. An advertiser that is marked as somebody
else, rather than as the owner or a partner, is a third party and is shown as a warning.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.news.grouping.ranking import WARNING_VERDICT

_MAX_ROWS = 8
"""The maximum number of advertisers with running ads that the box names."""
_MAX_RESERVED_ROWS = 3
"""Third parties have priority for this many rows, however few ads they have."""
_MAX_IDLE = 3
"""The maximum number of advertisers without running ads that the box names."""


@dataclass(frozen=True, slots=True)
class Shares:
    """The box's contents. The ad counts in `rows`, plus `other_ads`, add up to `total`."""

    total: int
    rows: Sequence[tuple[PayingAdvertiser, int]]
    """Each named advertiser with its number of ads, the largest first."""
    other_payers: int
    other_ads: int
    other_warnings: int
    """How many of the `other_payers`, the advertisers without a row, are third parties."""
    idle: Sequence[PayingAdvertiser]
    """Active advertisers without running ads: third parties, unclassified or due for review.

    If no ads run at all, the most recent other advertiser is added."""
    more_idle: int
    """How many further advertisers without running ads the box counts but does not name."""
    warnings: int
    """The number of third parties in the last 30 days, whether or not their ads still run."""


def shares_of(page: DomainPage, *, is_signed_in: bool) -> Shares:
    """Count running ads by advertiser; for a past day, count the ads of the 30 days up to then."""
    if page.as_of and page.as_of.running:
        ad_counts = page.as_of.running.by_advertiser
        total = page.as_of.running.total
        paying_count = len(ad_counts)
    else:
        ad_counts = {payer.advertiser_id: payer.figures.active for payer in page.payers}
        total = sum(figures.active for figures in page.figures.values())
        paying_count = page.active_payers

    paying, stopped = [], []
    for payer in page.payers:
        if ad_counts.get(payer.advertiser_id):
            paying.append(payer)
        elif payer.figures.active:  # It had ads in the last 30 days.
            stopped.append(payer)
    paying.sort(key=lambda payer: (-ad_counts[payer.advertiser_id], payer.advertiser_id))

    named = _choose_named(paying)
    rows = [(payer, ad_counts[payer.advertiser_id]) for payer in named]
    idle = _choose_idle(page, stopped, is_signed_in=is_signed_in, has_running_ads=bool(total))
    # `page.payers` is limited in size, so it may lack some advertisers whose ads have stopped.
    stopped_count = page.active_payers - paying_count
    unloaded_count = max(stopped_count - len(stopped), 0)
    return Shares(
        total=total,
        rows=rows,
        other_payers=paying_count - len(rows),
        other_ads=total - sum(ad_count for _payer, ad_count in rows),
        other_warnings=len(_third_parties(paying)) - len(_third_parties(named)),
        idle=idle[:_MAX_IDLE],
        more_idle=len(idle[_MAX_IDLE:]) + unloaded_count,
        warnings=len(_third_parties(paying + stopped)),
    )


def _third_parties(payers: Sequence[PayingAdvertiser]) -> list[PayingAdvertiser]:
    return [payer for payer in payers if payer.verdict is WARNING_VERDICT]


def _choose_named(largest_first: Sequence[PayingAdvertiser]) -> list[PayingAdvertiser]:
    """Give the first few third parties a row each, and the other rows to the largest payers."""
    reserved = _third_parties(largest_first)[:_MAX_RESERVED_ROWS]
    others = [payer for payer in largest_first if payer not in reserved]
    chosen = (reserved + others)[:_MAX_ROWS]
    return [payer for payer in largest_first if payer in chosen]


def _choose_idle(
    page: DomainPage,
    stopped: Sequence[PayingAdvertiser],
    *,
    is_signed_in: bool,
    has_running_ads: bool,
) -> list[PayingAdvertiser]:
    """Return the advertisers without running ads that are worth naming, third parties first."""
    idle = []
    for payer in stopped:
        is_for_review = is_signed_in and payer.account.is_for_review
        if payer.verdict in {WARNING_VERDICT, None} or is_for_review:
            idle.append(payer)

    if not has_running_ads:  # Also name the advertiser who paid last.
        candidates = [payer for payer in page.payers if payer.last_shown and payer not in idle]
        if candidates:
            candidates.sort(key=lambda payer: str(payer.last_shown))  # ISO dates sort as text.
            idle.append(candidates[-1])
    return sorted(idle, key=lambda payer: payer.verdict is not WARNING_VERDICT)

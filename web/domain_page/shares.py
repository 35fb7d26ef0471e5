"""The box *Who pays*: the advertisers' shares of the running ads, and who else stays in sight."""

from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.payers import Payer
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.tracking.news.rows.ranking import WARNS

_MAX_ROWS = 8
"""Advertisers with running ads that are named."""
_MAX_WARNING_ROWS = 3
"""So many of those rows go first to advertisers who are somebody else, however small they are."""
_NAMED = 3
"""Advertisers without running ads that are named."""


@dataclass(frozen=True, slots=True)
class _Shares:
    """The ads of `rows` and of the other advertisers add up to `total`."""

    total: int
    rows: Sequence[tuple[Payer, int]]
    other_payers: int
    other_ads: int
    other_warnings: int
    """How many of the other advertisers are known to be somebody else."""
    idle: Sequence[Payer]
    """Advertisers of the last 30 days without running ads: somebody else, or to review."""
    more_idle: int
    warnings: int
    """How many advertisers of the 30 days are somebody else, whether or not their ads still run."""


def shares_of(page: DomainPage, *, is_signed_in: bool) -> _Shares:
    """Return who pays for the running ads; on a past day, for the ads of its 30 days."""
    running = page.as_of and page.as_of.running
    if running:
        ads, total, count = running.by_advertiser, running.total, len(running.by_advertiser)
    else:
        ads = {one.advertiser_id: one.figures.active for one in page.payers}
        total, count = sum(one.active for one in page.figures.values()), page.active_payers
    paying = sorted(
        (one for one in page.payers if ads.get(one.advertiser_id)),
        key=lambda one: (-ads[one.advertiser_id], one.advertiser_id),
    )
    warnings = [payer for payer in paying if payer.verdict is WARNS]
    reserved = warnings[:_MAX_WARNING_ROWS]
    named = [*reserved, *(payer for payer in paying if payer not in reserved)][:_MAX_ROWS]
    rows = [(payer, ads[payer.advertiser_id]) for payer in paying if payer in named]
    resting = [one for one in page.payers if one.figures.active and not ads.get(one.advertiser_id)]
    unlisted = max(page.active_payers - count - len(resting), 0)
    idle = [
        one
        for one in resting
        if one.verdict in {WARNS, None} or (is_signed_in and one.account.is_for_review)
    ]
    if not total:  # Whoever paid last is then the answer.
        dated = [one for one in page.payers if one.last_shown and one not in idle]
        idle += sorted(dated, key=lambda one: str(one.last_shown))[-1:]
    idle.sort(key=lambda one: one.verdict is not WARNS)
    return _Shares(
        total=total,
        rows=rows,
        other_payers=count - len(rows),
        other_ads=total - sum(own for _payer, own in rows),
        other_warnings=sum(payer not in named for payer in warnings),
        idle=idle[:_NAMED],
        more_idle=len(idle[_NAMED:]) + unlisted,
        warnings=sum(payer.verdict is WARNS for payer in (*paying, *resting)),
    )

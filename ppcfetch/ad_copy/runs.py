"""Decide when an offer is running and when it has ended, for both news and tables of offers.

An *offer run* is a period in which an offer was shown, such as "$80" from 1 to 9 March.
"""

from collections.abc import Iterable
from datetime import date, timedelta
from typing import NamedTuple

from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD


class OfferRun(NamedTuple):
    """The days on which one ad, or an advertiser's ads together, showed an offer."""

    first_day: date
    last_day: date
    longest_pause: int = 0
    """The most days in a row on which the offer is known not to have been shown."""

    @property
    def ends_on(self) -> date:
        """The day from which the offer counts as ended, unless an ad shows it again.

        That is after 7 days. An offer that came back after 6 days without being shown is rarely
        shown, and gets twice as long: 12 days. No offer gets more than 30.
        """
        wait = max(RECENT_PERIOD, timedelta(days=2 * self.longest_pause))
        return self.last_day + min(ACTIVE_PERIOD, wait)


def join_runs(ads: Iterable[OfferRun]) -> list[OfferRun]:
    """Merge an offer's periods in single ads into runs, the earliest first."""
    runs: list[OfferRun] = []
    for ad in sorted(ads):
        pause = ad.longest_pause
        if runs:
            # The days since the previous run count as a pause too, unless they are 30 or more.
            gap = (ad.first_day - runs[-1].last_day).days - 1
            if gap < ACTIVE_PERIOD.days:
                pause = max(pause, gap)
        if not runs or ad.first_day > runs[-1].ends_on:
            runs.append(OfferRun(ad.first_day, ad.last_day, pause))
        elif ad.last_day > runs[-1].last_day:
            run = runs.pop()
            runs.append(OfferRun(run.first_day, ad.last_day, max(pause, run.longest_pause)))
    return runs

"""Invented shops, each with one story, and what the archive lists for them on any day.

Days are numbers here: 0 is the first check.
"""

from dataclasses import dataclass, field
from datetime import date, timedelta
from itertools import pairwise
from random import Random

from fixtures.emulator.listings import DomainListing, ListedAd

AGENCY = "Bright Media Agency"
_NEVER = 9_999
_FORMATS = ("text", "image", "video")


@dataclass
class _Plan:
    first: int
    last: int
    by: str
    format: str
    late: int
    """The archive lists the ad this many days after its first showing."""
    removed: int


@dataclass
class Story:
    name: str
    start: date
    random: Random
    lag: int = 0
    """The archive knows a showing after this many days."""
    stop: int | None = None
    """The last day with an ad, if the shop stops advertising."""
    plans: list[_Plan] = field(default_factory=list)

    @property
    def domain(self):
        return f"{self.name.lower()}.example"

    def month_ends(self, first, last):
        """Return the last days of months among some days."""
        days = range(first, last + 1)
        return [day for day in days if (self.start + timedelta(day + 1)).day == 1]

    def runs(self, ads, first=None, last=_NEVER, *, by=None, form=None, late=0, removed=_NEVER):
        """Plan some ads. Without a first day they are over a year old."""
        for _ in range(ads):
            began = self.random.randint(-500, -400) if first is None else first
            shape = form or self.random.choice(_FORMATS[:2])
            self.plans.append(_Plan(began, last, by or f"{self.name} Ltd", shape, late, removed))

    def listing(self, day):
        ads = (
            ListedAd(
                number=number,
                advertiser=one.by,
                format=one.format,
                first_day=self.start + timedelta(one.first),
                last_day=self.start + timedelta(min(one.last, day - self.lag)),
            )
            for number, one in enumerate(self.plans)
            if one.first + max(one.late, self.lag) <= day < one.removed
        )
        return DomainListing(domain=self.domain, ads=tuple(ads))


def _launch(shop, between, by=None):
    """Start ads on up to three days. Some are listed late, and a few old ones may end."""
    first, form = between(-3, 16), shop.random.choice([None, *_FORMATS])
    shop.runs(between(6, 12))
    shop.runs(between(0, 2), last=first + between(-5, 12))
    for after in shop.random.choice([(0, 1, 2), (0, 2), (0, 1), (0, 1, 4)]):
        shop.runs(between(7, 11), first + after, by=by, form=form, late=between(0, 2))
    shop.runs(between(0, 2), first + 1, by=by, form=form, late=between(5, 12))


def _agency(shop, between):
    shop.runs(between(0, 3), by=AGENCY)
    shop.runs(between(25, 40), last=between(-300, -200))
    _launch(shop, between, AGENCY)


def _replacements(shop, between):
    """Replace a set of ads every few weeks, and rotate others every two days."""
    ads, every = between(4, 9), between(18, 30)
    shop.runs(between(0, 3))
    for first in range(between(-130, -100), 60, every):
        shop.runs(ads, first, first + every - between(0, 1), late=between(0, 2))
    for first in range(-20, 60, 2):
        shop.runs(1, first, first + between(0, 2))


def _cutback(shop, between):
    """End most ads in up to three steps."""
    first = between(-12, 6)
    shop.runs(between(3, 7))
    shop.runs(between(0, 1), removed=between(2, 25))
    shop.runs(between(9, 16), last=first)
    for _ in range(between(0, 2)):
        shop.runs(between(1, 6), last=first + between(-7, 7))


def _stop(shop, between):
    """End all ads, of which the archive then drops one. New ones may follow much later."""
    shop.stop = between(-2, 5)
    shop.runs(between(4, 20), last=shop.stop)
    shop.runs(between(0, 3), last=shop.stop - between(1, 3))
    shop.runs(between(0, 1) * 24, last=shop.stop - between(20, 60))
    shop.runs(1, last=shop.stop, removed=max(shop.stop, 0) + between(1, 4))
    shop.runs(between(0, 1) * between(1, 8), shop.stop + between(27, 30))


def _vanished_account(shop, between):
    account = {"by": f"{shop.name} Retail Ltd", "removed": between(3, 24)}
    shop.runs(between(3, 9))
    shop.runs(between(6, 12), **account)
    shop.runs(between(0, 1) * 20, between(-45, -10), **account)


def _takedown(shop, between):
    removed = between(3, 24)
    shop.runs(between(20, 28), removed=removed)
    shop.runs(between(0, 1) * 25, between(-45, -10), form="video", removed=removed)


def _monthly_swaps(shop, between):
    """Replace all ads on each month's last day, on which both sets are shown."""
    ads = between(6, 12)
    for first, last in pairwise(shop.month_ends(-200, 90)):
        shop.runs(ads + between(0, 1), first, last)


def _idle_month(shop, between):
    """Stop on a month's last day before tracking begins, and show nothing in the next month."""
    stop, idle_until = shop.month_ends(-100, -9)[-2:]
    shop.runs(between(8, 16), last=stop)
    shop.runs(between(4, 9), idle_until + 1)


_STORIES = {
    "Oak": _launch,
    "Alder": _agency,
    "Rowan": _replacements,
    "Cedar": _cutback,
    "Spruce": _stop,
    "Elm": _vanished_account,
    "Teak": _takedown,
    "Hazel": _monthly_swaps,
    "Larch": _idle_month,
}


def invent(random, start):
    """Return a shop for each story."""
    shops = [Story(name, start, random, lag=random.choice((0, 0, 1, 2))) for name in _STORIES]
    for shop in shops:
        _STORIES[shop.name](shop, random.randint)
    return shops
